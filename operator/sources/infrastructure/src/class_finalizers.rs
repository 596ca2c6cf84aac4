//! Keeps a GatewayClass from being deleted while Gateways use it.
//!
//! Source: gateway-api v1 `GatewayClassFinalizerGatewaysExist`.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::TryFutureExt;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;
use tokio::sync::watch;

use crate::failures::FailedWrite;
use crate::requests::{Failure, with_timeout};
use crate::shared_failures::SharedFailures;
use crate::tasks::Tasks;

const FINALIZER: &str = "gateway-exists-finalizer.gateway.networking.k8s.io";
/// Interval at which failed writes are repeated, and the changes of other clients are corrected.
const INTERVAL: Duration = Duration::from_secs(30);

/// A handle of the task, which stops when the handle is dropped.
pub struct ClassFinalizers {
    inputs: watch::Sender<Inputs>,
    failures: SharedFailures<String>,
    _tasks: Tasks,
}

#[derive(Default, Clone)]
struct Inputs {
    /// Set while this replica leads.
    client: Option<Client>,
    is_used: BTreeMap<String, bool>,
}

impl ClassFinalizers {
    /// Starts the task. It writes nothing before [`ClassFinalizers::lead`].
    pub fn start() -> Self {
        let (inputs, receiver) = watch::channel(Inputs::default());
        let mut tasks = Tasks::default();
        let failures = SharedFailures::default();
        tasks.spawn("class finalizers", run(receiver, failures.clone()));
        Self {
            inputs,
            failures,
            _tasks: tasks,
        }
    }

    /// Sets the client of a leader's term, or stops to write.
    pub fn lead(&self, client: Option<Client>) {
        let is_used = BTreeMap::new();
        self.inputs.send_replace(Inputs { client, is_used });
    }

    /// Sets for each class of this controller whether a Gateway uses it.
    pub fn set(&self, is_used: BTreeMap<String, bool>) {
        self.inputs.send_if_modified(|inputs| {
            std::mem::replace(&mut inputs.is_used, is_used) != inputs.is_used
        });
    }

    /// Returns the writes that keep failing.
    pub fn failures(&self) -> Vec<FailedWrite> {
        self.failures.failed(|_| None)
    }
}

async fn run(mut inputs: watch::Receiver<Inputs>, failures: SharedFailures<String>) {
    while let Ok(Ok(())) | Err(_) = tokio::time::timeout(INTERVAL, inputs.changed()).await {
        let Inputs { client, is_used } = inputs.borrow_and_update().clone();
        failures.retain(|class| is_used.contains_key(class));
        let Some(client) = client else { continue };
        for (class, is_used) in is_used {
            let action = format!("write the finalizer of GatewayClass {class}");
            let write = write(&client, &class, is_used).map_err(|failure| failure.during(action));
            if let Err(failure) = failures.attempt(class.clone(), write).await {
                tracing::warn!(
                    class,
                    error = failure.error,
                    "cannot write the finalizer of a GatewayClass; retrying"
                );
            }
        }
    }
}

async fn write(client: &Client, class: &str, is_used: bool) -> Result<(), Failure> {
    let resource = operator_kubernetes::resource(api::Kind::GatewayClass, "v1");
    let api: Api<DynamicObject> = Api::all_with(client.clone(), &resource);
    let Some(current) = with_timeout(api.get_opt(class)).await? else {
        return Ok(());
    };
    let mut finalizers = current.finalizers().to_vec();
    let is_present = finalizers.iter().any(|name| name == FINALIZER);
    match (is_used, is_present) {
        (true, false) if current.metadata.deletion_timestamp.is_none() => {
            finalizers.push(FINALIZER.into());
        }
        (false, true) => finalizers.retain(|name| name != FINALIZER),
        _ => return Ok(()),
    }
    // With the version, so that the finalizers of others are not lost.
    let patch = json!({"metadata": {"resourceVersion": current.resource_version(), "finalizers": finalizers}});
    let (params, patch) = (PatchParams::default(), Patch::Merge(patch));
    with_timeout(api.patch(class, &params, &patch))
        .await
        .map(drop)
}
