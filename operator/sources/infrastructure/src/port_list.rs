//! Lists the target ports of all Gateways in a NetworkPolicy, for network plugins that ignore the
//! port ranges of the chart's policy (`operator/design/0006-services-without-selectors.md`).
//!
//! Each pool has such a policy. The chart creates that of the main pool without rules. This task only
//! patches it, so it never isolates the shards of an installation that has no NetworkPolicies.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use api::{Backoff, PortKey, Transport};
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use futures::TryFutureExt;
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPort,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource};
use serde_json::json;
use tokio::sync::watch;

use crate::clients::Clients;
use crate::failures::FailedWrite;
use crate::requests::{FIELD_MANAGER, Failure, with_timeout};
use crate::shared_failures::SharedFailures;
use crate::tasks::Tasks;

/// Maximum length of the list. Cilium has room for about 16,000 rules for each pod.
const PORTS_MAX: usize = 4000;
/// Shortest time between two writes. Each one makes the network plugin compile the rules again.
const PAUSE: Duration = Duration::from_secs(1);
/// Interval at which the changes of other clients are corrected.
const INTERVAL: Duration = Duration::from_secs(30);
/// Delays after failures.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), INTERVAL);
/// The API of the Amazon VPC CNI. Its agent supports ranges, but only 24 entries for a source, so a
/// list could displace the ranges.
const AMAZON_CNI_API: &str = "networking.k8s.aws/v1alpha1";

/// A handle of the task that writes the list. The task stops when the handle is dropped.
pub(crate) struct PortList {
    inputs: watch::Sender<Inputs>,
    failures: SharedFailures<()>,
    policy: ObjectReference,
    _tasks: Tasks,
}

#[derive(Default, Clone)]
struct Inputs {
    /// Set while this replica leads.
    client: Option<Client>,
    ports: BTreeSet<PortKey>,
    /// Whether the leader knows all Gateways.
    is_complete: bool,
}

/// The number of ports that the policies of all pools lack.
#[derive(Default)]
pub(crate) struct Unlisted(AtomicUsize);

impl PortList {
    /// Starts the task for the NetworkPolicy `name`. It writes nothing before [`PortList::lead`].
    ///
    /// If `is_automatic`, the list stays empty in a cluster whose network plugin it would harm.
    /// Nothing is written while `clients` is `None`.
    pub(crate) fn start(
        namespace: &str,
        name: &str,
        is_automatic: bool,
        clients: watch::Receiver<Option<Clients>>,
        unlisted: Arc<Unlisted>,
    ) -> Self {
        let (inputs, receiver) = watch::channel(Inputs::default());
        let failures = SharedFailures::default();
        let writer = Writer {
            is_wanted: (!is_automatic).then_some(true),
            namespace: namespace.into(),
            name: name.into(),
            unlisted,
            own_unlisted: 0,
            listed: BTreeSet::new(),
        };
        let mut tasks = Tasks::default();
        tasks.spawn("port list", writer.run(receiver, clients, failures.clone()));
        Self {
            inputs,
            failures,
            policy: ObjectReference {
                api_version: Some(NetworkPolicy::api_version(&()).into()),
                kind: Some(NetworkPolicy::kind(&()).into()),
                namespace: Some(namespace.into()),
                name: Some(name.into()),
                ..ObjectReference::default()
            },
            _tasks: tasks,
        }
    }

    /// Sets the client of a leader's term, or stops to write. Forgets the ports.
    pub(crate) fn lead(&self, client: Option<Client>) {
        self.inputs.send_replace(Inputs {
            client,
            ..Inputs::default()
        });
    }

    /// Sets the target ports of the known Gateways. No port is removed unless `is_complete`.
    pub(crate) fn set(&self, ports: BTreeSet<PortKey>, is_complete: bool) {
        self.inputs.send_if_modified(|inputs| {
            let is_changed = inputs.ports != ports || inputs.is_complete != is_complete;
            (inputs.ports, inputs.is_complete) = (ports, is_complete);
            is_changed
        });
    }

    /// Returns the write if it keeps failing.
    pub(crate) fn failures(&self) -> Vec<FailedWrite> {
        self.failures.failed(|()| Some(self.policy.clone()))
    }
}

impl Source for Unlisted {
    fn collect(&self, sink: &mut dyn Sink) {
        let count = self.0.load(Ordering::Relaxed);
        sink.gauge(names::TARGET_PORTS_UNLISTED, &[], count as f64);
    }
}

struct Writer {
    namespace: String,
    name: String,
    unlisted: Arc<Unlisted>,
    /// The part of `unlisted` that this policy lacks.
    own_unlisted: usize,
    /// Whether the cluster gets a list; `None` until its network plugin is known.
    is_wanted: Option<bool>,
    /// The ports in the policy at its last read or write.
    listed: BTreeSet<PortKey>,
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.set_unlisted(0);
    }
}

impl Writer {
    fn set_unlisted(&mut self, count: usize) {
        self.unlisted.0.fetch_add(count, Ordering::Relaxed);
        let before = std::mem::replace(&mut self.own_unlisted, count);
        self.unlisted.0.fetch_sub(before, Ordering::Relaxed);
    }

    async fn run(
        mut self,
        mut inputs: watch::Receiver<Inputs>,
        mut clients: watch::Receiver<Option<Clients>>,
        failures: SharedFailures<()>,
    ) {
        let (mut wait, mut failures_in_row) = (INTERVAL, 0);
        loop {
            tokio::select! {
                Ok(()) = inputs.changed() => {}
                Ok(()) = clients.changed() => {}
                () = tokio::time::sleep(wait) => {}
            }
            let allowed = clients.borrow_and_update().clone();
            let Inputs {
                client,
                ports,
                is_complete,
            } = inputs.borrow_and_update().clone();
            let Some((client, allowed)) = client.zip(allowed) else {
                self.set_unlisted(0);
                failures.retain(|()| false);
                (wait, failures_in_row) = (INTERVAL, 0);
                continue;
            };
            let action = format!("write NetworkPolicy {}/{}", self.namespace, self.name);
            let write = self.write(&client, &allowed, &ports, is_complete);
            let write = Box::pin(write.map_err(|failure| failure.during(action)));
            if let Err(failure) = failures.attempt((), write).await {
                tracing::warn!(
                    error = failure.error,
                    "cannot list the target ports in a NetworkPolicy; retrying"
                );
                wait = BACKOFF.delay(failures_in_row).max(failure.retry_after);
                failures_in_row = failures_in_row.saturating_add(1);
            } else {
                (wait, failures_in_row) = (INTERVAL, 0);
            }
            if self.is_wanted != Some(false) {
                let unlisted = ports.difference(&self.listed).count();
                self.set_unlisted(unlisted);
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn write(
        &mut self,
        client: &Client,
        clients: &Clients,
        ports: &BTreeSet<PortKey>,
        is_complete: bool,
    ) -> Result<(), Failure> {
        let api: Api<NetworkPolicy> = Api::namespaced(client.clone(), &self.namespace);
        let policy = with_timeout(api.get(&self.name)).await?;
        let current = policy.spec.and_then(|spec| spec.ingress);
        self.listed = current.iter().flatten().flat_map(ports_of).collect();
        if self.is_wanted.is_none() {
            self.is_wanted = Some(!has_api(client, AMAZON_CNI_API).await?);
        }
        let selected = if self.is_wanted == Some(true) {
            select(ports, &self.listed, is_complete)
        } else {
            BTreeSet::new()
        };
        let desired = rules(&selected, clients);
        if desired == current {
            return Ok(());
        }
        if let Err(failure) = self.patch(&api, desired.as_deref()).await {
            let must_close = current.is_some_and(|current| !clients.can_keep(&current));
            if failure.refusal.is_some() && must_close {
                self.patch(&api, None).await?;
                self.listed.clear();
            }
            return Err(failure);
        }
        self.listed = desired.iter().flatten().flat_map(ports_of).collect();
        Ok(())
    }

    async fn patch(
        &self,
        api: &Api<NetworkPolicy>,
        rules: Option<&[NetworkPolicyIngressRule]>,
    ) -> Result<(), Failure> {
        let params = PatchParams {
            field_manager: Some(FIELD_MANAGER.into()),
            ..PatchParams::default()
        };
        // Unlike an apply, a merge does not create the policy.
        let patch = Patch::Merge(json!({"spec": {"ingress": rules}}));
        with_timeout(api.patch(&self.name, &params, &patch))
            .await
            .map(drop)
    }
}

async fn has_api(client: &Client, api_version: &str) -> Result<bool, Failure> {
    let discovery = async {
        match client.list_api_group_resources(api_version).await {
            Ok(_) => Ok(true),
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(false),
            Err(error) => Err(error),
        }
    };
    with_timeout(discovery).await
}

/// Chooses at most [`PORTS_MAX`] ports. A new Gateway never displaces one that is `listed`.
fn select(
    ports: &BTreeSet<PortKey>,
    listed: &BTreeSet<PortKey>,
    is_complete: bool,
) -> BTreeSet<PortKey> {
    let kept = listed
        .iter()
        .filter(|port| !is_complete || ports.contains(port));
    let by_age = kept.chain(ports.difference(listed));
    by_age.take(PORTS_MAX).copied().collect()
}

/// The rules that open exactly these ports.
fn rules(ports: &BTreeSet<PortKey>, clients: &Clients) -> Option<Vec<NetworkPolicyIngressRule>> {
    let entries = ports.iter().map(|key| NetworkPolicyPort {
        port: Some(IntOrString::Int(key.port.into())),
        protocol: Some(key.transport.as_str().into()),
        end_port: None,
    });
    clients.rules(entries.collect())
}

fn ports_of(rule: &NetworkPolicyIngressRule) -> impl Iterator<Item = PortKey> {
    rule.ports.iter().flatten().filter_map(|entry| {
        let Some(IntOrString::Int(number)) = entry.port else {
            return None;
        };
        let transport = [Transport::Tcp, Transport::Udp]
            .into_iter()
            .find(|transport| entry.protocol.as_deref() == Some(transport.as_str()))?;
        let port = number.try_into().ok()?;
        Some(PortKey { port, transport })
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_rules_open_only_the_ports_of_gateways() {
        assert_eq!(rules(&BTreeSet::new(), &Clients::All), None);
        let ports = BTreeSet::from([PortKey::tcp(2500), PortKey::udp(9000)]);
        let written = rules(&ports, &Clients::All).unwrap();
        let entries = json!([{"port": 2500, "protocol": "TCP"}, {"port": 9000, "protocol": "UDP"}]);
        assert_eq!(json!(written), json!([{"ports": entries}]));
        assert_eq!(ports_of(&written[0]).collect::<BTreeSet<_>>(), ports);
    }

    #[test]
    fn a_full_list_keeps_its_ports_until_one_is_free() {
        let listed: BTreeSet<_> = (10_000..).take(PORTS_MAX).map(PortKey::tcp).collect();
        let mut ports = listed.clone();
        ports.insert(PortKey::tcp(2000));
        assert_eq!(select(&ports, &listed, true), listed);
        ports.remove(&PortKey::tcp(10_000));
        assert_eq!(select(&ports, &listed, true), ports);
    }

    #[test]
    fn a_leader_that_does_not_know_all_gateways_only_adds_ports() {
        let [ports, listed] = [2000, 3000].map(|port| BTreeSet::from([PortKey::tcp(port)]));
        assert_eq!(select(&ports, &listed, false), &ports | &listed);
    }
}
