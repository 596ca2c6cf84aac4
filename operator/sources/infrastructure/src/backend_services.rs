//! Writes a headless Service for each XBackend with a selector, so that Kubernetes finds its pods. Kubernetes deletes it with its owner.

use std::collections::BTreeMap;
use std::time::Duration;

use api::{EXPERIMENTAL_GROUP, MANAGED_BY_LABEL, ObjectKey, TenantDirectory, TenantId};
use k8s_openapi::api::core::v1::{ObjectReference, Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::Client;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::failures::FailedWrite;
use crate::requests::{Failure, apply};
use crate::shared_failures::SharedFailures;
use crate::tasks::Tasks;

/// Pause after each write: at most 20 per second.
const PAUSE: Duration = Duration::from_millis(50);
/// Time before the same Service is written again, if it is still missing.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The Service that an XBackend needs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackendService {
    /// The XBackend.
    pub owner: ObjectKey,
    /// Its `metadata.uid`.
    pub uid: String,
    /// Name of the Service.
    pub name: String,
    /// A label that identifies this version.
    pub generation_label: (&'static str, String),
    /// Labels of the pods.
    pub selector: BTreeMap<String, String>,
    /// Port of the pods.
    pub port: u16,
}

/// A handle of the task, which stops when the handle is dropped.
pub struct BackendServices {
    work: watch::Sender<Work>,
    failures: SharedFailures<BackendService>,
    _tasks: Tasks,
}

#[derive(Default)]
struct Work {
    /// Set while this replica leads.
    client: Option<Client>,
    missing: Vec<BackendService>,
}

impl BackendServices {
    /// Starts the task.
    pub fn start(tenants: TenantDirectory) -> Self {
        let (work, receiver) = watch::channel(Work::default());
        let mut tasks = Tasks::default();
        let failures = SharedFailures::default();
        tasks.spawn("backend services", run(receiver, tenants, failures.clone()));
        Self {
            work,
            failures,
            _tasks: tasks,
        }
    }

    /// Sets the client of a leader's term, or stops to write.
    pub fn lead(&self, client: Option<Client>) {
        self.work.send_replace(Work {
            client,
            missing: Vec::new(),
        });
    }

    /// Replaces the Services that are missing or outdated. Call it regularly: only a call causes a retry.
    pub fn set_missing(&self, missing: Vec<BackendService>) {
        self.work.send_modify(|work| work.missing = missing);
    }

    /// Returns the writes that keep failing.
    pub fn failures(&self) -> Vec<FailedWrite> {
        self.failures.failed(|service| {
            Some(ObjectReference {
                api_version: Some(format!("{EXPERIMENTAL_GROUP}/v1alpha1")),
                kind: Some(service.owner.kind.to_string()),
                namespace: Some(service.owner.namespace.to_string()),
                name: Some(service.owner.name.to_string()),
                uid: Some(service.uid.clone()),
                ..ObjectReference::default()
            })
        })
    }
}

/// Each round writes one Service of each tenant: one that has not been tried yet, or the one that was tried longest ago.
async fn run(
    mut work: watch::Receiver<Work>,
    tenants: TenantDirectory,
    failures: SharedFailures<BackendService>,
) {
    let mut tried: BTreeMap<BackendService, Option<Instant>> = BTreeMap::new();
    let mut client = None;
    loop {
        if let current = work.borrow_and_update()
            && current.has_changed()
        {
            client.clone_from(&current.client);
            tried = current
                .missing
                .iter()
                .map(|service| (service.clone(), tried.get(service).copied().flatten()))
                .collect();
            failures.retain(|service| tried.contains_key(service));
        }
        let mut due: Vec<_> = tried
            .iter_mut()
            .filter(|(_, at)| at.is_none_or(|at| at.elapsed() >= RETRY_AFTER))
            .collect();
        due.sort_by_key(|(_, at)| std::cmp::Reverse(**at));
        let round: BTreeMap<TenantId, _> = due
            .into_iter()
            .map(|entry| (tenants.tenant_of(&entry.0.owner.namespace), entry))
            .collect();
        let Some(client) = client.as_ref().filter(|_| !round.is_empty()) else {
            if work.changed().await.is_err() {
                return;
            }
            work.mark_changed();
            continue;
        };
        for (service, tried_at) in round.into_values() {
            let write = write(client, service);
            if let Err(failure) = failures.attempt(service.clone(), write).await {
                tracing::warn!(object = %service.owner, error = failure.error, "cannot write the Service of a backend; retrying");
            }
            *tried_at = Some(Instant::now());
            tokio::time::sleep(PAUSE).await;
        }
    }
}

async fn write(client: &Client, desired: &BackendService) -> Result<(), Failure> {
    let BackendService {
        owner,
        uid,
        name,
        generation_label,
        selector,
        port,
    } = desired.clone();
    let labels = [
        (MANAGED_BY_LABEL.0.to_owned(), MANAGED_BY_LABEL.1.to_owned()),
        (generation_label.0.to_owned(), generation_label.1),
    ];
    let reference = OwnerReference {
        api_version: format!("{EXPERIMENTAL_GROUP}/v1alpha1"),
        kind: owner.kind.into(),
        name: owner.name.into(),
        uid,
        controller: Some(true),
        block_owner_deletion: None,
    };
    let service = Service {
        metadata: ObjectMeta {
            namespace: Some(owner.namespace.into()),
            name: Some(name),
            labels: Some(labels.into()),
            owner_references: Some(vec![reference]),
            ..ObjectMeta::default()
        },
        spec: Some(ServiceSpec {
            cluster_ip: Some("None".into()),
            selector: Some(selector),
            ports: Some(vec![ServicePort {
                port: port.into(),
                target_port: Some(IntOrString::Int(port.into())),
                ..ServicePort::default()
            }]),
            ..ServiceSpec::default()
        }),
        status: None,
    };
    let is_ours = |existing: &ObjectMeta| {
        existing
            .owner_references
            .iter()
            .flatten()
            .any(|owner| owner.uid == desired.uid)
    };
    apply(client, is_ours, service, None).await.map(drop)
}
