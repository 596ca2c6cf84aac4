//! Scales Deployments and StatefulSets from and to zero.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::condition::Reason;
use api::wake::{CONSENT_ANNOTATION, TIMEOUT_ANNOTATION, WakeAction, Workload};
use api::{RoundRobin, TenantDirectory};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams};
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Api, Client, ResourceExt};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Notify;

use crate::failures::FailedWrite;
use crate::requests::with_timeout;
use crate::shared_failures::SharedFailures;
use crate::tasks::Tasks;

/// Workloads that are scaled at the same time.
const CONCURRENCY: usize = 8;
/// Pause after each action. With [`CONCURRENCY`], it limits the actions to 40 per second.
const PAUSE: Duration = Duration::from_millis(200);

/// A handle of the task, which stops when the handle is dropped. A failed action is not repeated: its cause submits it again.
pub struct WorkloadScaler {
    inbox: Arc<Inbox>,
    reporter: Reporter,
    _tasks: Tasks,
}

#[derive(Default)]
struct Inbox {
    queue: Mutex<Queue>,
    changed: Notify,
    tenants: TenantDirectory,
    failures: SharedFailures<Workload>,
}

/// Bound: the newest action for each workload.
#[derive(Default)]
struct Queue {
    /// Set while this replica leads.
    writer: Option<(Client, Recorder)>,
    actions: BTreeMap<Workload, WakeAction>,
    /// Workloads with an action, unless they are `running`: a wake must not overtake the scale to zero before it.
    turns: RoundRobin<Workload>,
    running: BTreeSet<Workload>,
}

impl WorkloadScaler {
    /// Starts the task. `replica` is the name of this replica, for Kubernetes Events.
    pub fn start(tenants: TenantDirectory, replica: &str) -> Self {
        let inbox = Arc::new(Inbox {
            tenants,
            ..Inbox::default()
        });
        let reporter = Reporter {
            controller: api::CONTROLLER_NAME.into(),
            instance: Some(replica.to_owned()),
        };

        let mut tasks = Tasks::default();
        tasks.spawn("workloads", run(Arc::clone(&inbox)));
        Self {
            inbox,
            reporter,
            _tasks: tasks,
        }
    }

    /// Adds actions, and returns at once.
    pub fn submit(&self, actions: Vec<(Workload, WakeAction)>) {
        let mut queue = self.inbox.queue.lock();
        for (workload, action) in actions {
            if action == WakeAction::ReportTimeout
                && queue.actions.get(&workload) == Some(&WakeAction::Wake)
            {
                continue;
            }
            if queue.actions.insert(workload.clone(), action).is_none()
                && !queue.running.contains(&workload)
            {
                queue
                    .turns
                    .push(self.inbox.tenants.tenant_of(&workload.namespace), workload);
                self.inbox.changed.notify_one();
            }
        }
    }

    /// Returns the writes that keep failing. Each workload has an Event of its own.
    pub fn failures(&self) -> Vec<FailedWrite> {
        self.inbox.failures.expire();
        self.inbox.failures.failed(|_| None)
    }

    /// Sets the client of a leader's term, or stops to write. Discards the actions that have not begun.
    pub fn lead(&self, client: Option<Client>) {
        let mut queue = self.inbox.queue.lock();
        queue.writer =
            client.map(|client| (client.clone(), Recorder::new(client, self.reporter.clone())));
        queue.actions.clear();
        queue.turns = RoundRobin::default();
    }
}

impl Inbox {
    fn begin(&self) -> Option<impl Future<Output = Workload> + use<>> {
        let mut queue = self.queue.lock();
        let (client, recorder) = queue.writer.clone()?;
        let workload = queue.turns.pop()?;
        queue.running.insert(workload.clone());
        let action = queue.actions.remove(&workload)?;
        Some(perform(
            client,
            recorder,
            self.failures.clone(),
            workload,
            action,
        ))
    }

    fn finish(&self, workload: Workload) {
        let mut queue = self.queue.lock();
        queue.running.remove(&workload);
        if queue.actions.contains_key(&workload) {
            queue
                .turns
                .push(self.tenants.tenant_of(&workload.namespace), workload);
        }
    }
}

async fn run(inbox: Arc<Inbox>) {
    let mut running = FuturesUnordered::new();
    loop {
        while running.len() < CONCURRENCY
            && let Some(action) = inbox.begin()
        {
            running.push(action);
        }
        tokio::select! {
            () = inbox.changed.notified() => {}
            Some(workload) = running.next() => inbox.finish(workload),
        }
    }
}

/// Performs an action, and reports its result in an Event of the workload.
async fn perform(
    client: Client,
    recorder: Recorder,
    failures: SharedFailures<Workload>,
    workload: Workload,
    action: WakeAction,
) -> Workload {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", workload.kind));
    let api: Api<DynamicObject> =
        Api::namespaced_with(client.clone(), &workload.namespace, &resource);
    let (uid, result) = match with_timeout(api.get(&workload.name)).await {
        Ok(object) => (
            object.uid(),
            scale(&api, &workload, &object, action, &failures).await,
        ),
        Err(failure) => (None, Err(format!("cannot read it: {}", failure.error))),
    };
    let report = match result {
        Ok(scaled) => scaled.map(|(reason, note)| (EventType::Normal, reason, note.to_owned())),
        Err(note) if action == WakeAction::Sleep => {
            Some((EventType::Warning, Reason::SleepFailed, note))
        }
        Err(note) => Some((EventType::Warning, Reason::WakeFailed, note)),
    };
    if let Some((type_, reason, mut note)) = report {
        tracing::info!(%workload, reason = reason.as_str(), note, "scaling from or to zero");
        note.truncate(note.floor_char_boundary(1024)); // the limit of the API
        let regarding = ObjectReference {
            api_version: Some(resource.api_version),
            kind: Some(resource.kind),
            namespace: Some(workload.namespace.clone()),
            name: Some(workload.name.clone()),
            uid,
            ..ObjectReference::default()
        };
        let event = Event {
            type_,
            reason: reason.to_string(),
            note: Some(note),
            action: format!("{action:?}"),
            secondary: None,
        };
        let _ = with_timeout(recorder.publish(&event, &regarding)).await; // the log has it
    }
    tokio::time::sleep(PAUSE).await;
    workload
}

/// Returns the reason and the note of an Event if it has changed the workload.
async fn scale(
    api: &Api<DynamicObject>,
    workload: &Workload,
    object: &DynamicObject,
    action: WakeAction,
    failures: &SharedFailures<Workload>,
) -> Result<Option<(Reason, &'static str)>, String> {
    if object
        .annotations()
        .get(CONSENT_ANNOTATION)
        .is_none_or(|value| value != "true")
    {
        return Err(format!(
            "a Service asks Shardway to scale it; permit this with the annotation {CONSENT_ANNOTATION}: \"true\""
        ));
    }
    let (replicas, event) = match (action, object.data["spec"]["replicas"] == 0) {
        (WakeAction::Wake, true) => (1, (Reason::Woken, "scaled to 1, because a request waits")),
        (WakeAction::Sleep, false) => {
            (0, (Reason::Idle, "scaled to 0, because it got no requests"))
        }
        (WakeAction::ReportTimeout, _) => {
            let mut conditions = object.data["status"]["conditions"]
                .as_array()
                .into_iter()
                .flatten();
            let failed = conditions.rfind(|condition| {
                (condition["status"] == "True") == (condition["type"] == "ReplicaFailure")
            });
            let message = failed
                .and_then(|condition| condition["message"].as_str())
                .unwrap_or_default();
            return Err(format!(
                "no pod became ready in time, so requests got 504; check its pods, or raise {TIMEOUT_ANNOTATION} of the Service. {message}"
            ));
        }
        _ => return Ok(None),
    };
    // With the version, so that the patch fails if a user or an HPA has scaled it meanwhile.
    let patch = Patch::Merge(
        json!({"metadata": {"resourceVersion": object.resource_version()}, "spec": {"replicas": replicas}}),
    );
    let began = tokio::time::Instant::now();
    let written =
        with_timeout(api.patch_scale(&workload.name, &PatchParams::default(), &patch)).await;
    let Err(failure) = written else {
        failures.note(workload.clone(), began, None);
        return Ok(Some(event));
    };
    let note = format!("cannot scale it to {replicas}: {}", failure.error);
    let failure = failure.during(format_args!("scale {workload} to {replicas}"));
    failures.note(workload.clone(), began, Some(&failure));
    Err(note)
}
