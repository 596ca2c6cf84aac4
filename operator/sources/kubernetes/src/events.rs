//! Kubernetes Events, which `kubectl describe` shows. The operator never waits for them: they are dropped under load, or sent later.

mod lanes;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::condition::AnyReason;
use api::{Kind, ObjectKey, TenantDirectory};
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::core::DynamicObject;
use kube::{Api, Client};
use operator_objects::Problem;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use self::lanes::Lanes;
use crate::client::{describe, retry_after};
use crate::clock::Clock;
use crate::event_filter::{EventFilter, Verdict};
use crate::jitter::between;
use crate::kinds::resource;
use crate::write_failures::WriteFailures;

/// Events that wait to be sent. When the queue is full, new ones are dropped.
const QUEUE_MAX: usize = 256;
/// Objects whose warnings are sent again. Those of further objects get one attempt.
const WARNED_OBJECTS_MAX: usize = 10_000;
/// By default, the API server deletes an Event after one hour.
const RENEWAL: Duration = Duration::from_mins(45);
const RETRY: Duration = Duration::from_secs(30);
/// Attempts for an Event that the API server rejects because of its load, and the shortest pause.
const ATTEMPTS_MAX: u32 = 3;
const OVERLOAD_PAUSE_MIN: Duration = Duration::from_secs(1);
/// How long a failure is reported. Most Events are sent only once, so no success may follow.
const FAILURE_LIFETIME: Duration = Duration::from_mins(10);

/// Longest note in bytes, reason and name in characters.
///
/// Source: Kubernetes, validation of `events.k8s.io/v1` Event.
const NOTE_BYTES_MAX: usize = 1024;
const REASON_MAX: usize = 128;
const NAME_MAX: usize = 230;

/// Type of an Event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum EventType {
    /// For information.
    Normal,
    /// The user must act.
    Warning,
}

/// The object of an Event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Regarding {
    /// The object.
    pub object: ObjectKey,
    /// Version of its API group.
    pub version: String,
    /// `metadata.uid`. `kubectl describe` finds Events by it.
    pub uid: String,
}

/// Sends Events. One for each process; clones share its queue.
#[derive(Clone)]
pub struct EventRecorder {
    queue: mpsc::Sender<Record>,
    filter: Arc<Mutex<EventFilter>>,
    warnings: Arc<Mutex<Warnings>>,
    clock: Clock,
    counts: Arc<Counts>,
    failures: Arc<Mutex<WriteFailures>>,
}

/// The current warnings of objects without conditions, each with the time at which it is sent next.
type Warnings = BTreeMap<ObjectKey, Vec<(Record, Duration)>>;

#[derive(Debug, Clone)]
struct Record {
    regarding: Regarding,
    type_: EventType,
    reason: String,
    note: String,
    /// Its object may have been deleted since.
    is_renewal: bool,
}

impl Record {
    fn new(regarding: Regarding, type_: EventType, reason: &AnyReason, note: &str) -> Self {
        Self {
            regarding,
            type_,
            reason: truncated(reason.as_str(), REASON_MAX).to_owned(),
            note: truncated(note, NOTE_BYTES_MAX).to_owned(),
            is_renewal: false,
        }
    }
}

#[derive(Debug, Default)]
struct Counts {
    written: AtomicU64,
    repeated: AtomicU64,
    dropped: AtomicU64,
    failed: AtomicU64,
}

impl Source for Counts {
    fn collect(&self, sink: &mut dyn Sink) {
        for (result, count) in [
            ("written", &self.written),
            ("repeated", &self.repeated),
            ("dropped", &self.dropped),
            ("failed", &self.failed),
        ] {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::EVENTS, &[("result", result)], count);
        }
    }
}

impl EventRecorder {
    /// Starts the task that sends Events. `instance` is the name of the pod.
    pub fn start(client: Client, instance: &str, tenants: TenantDirectory) -> Self {
        let (queue, records) = mpsc::channel(QUEUE_MAX);
        let recorder = Self::new(queue, Arc::default(), tenants);
        let sending = recorder
            .clone()
            .send_all(client, instance.to_owned(), records);
        api_telemetry::task::spawn_loop("events", sending);
        api_telemetry::task::spawn_loop("deferred events", recorder.clone().send_due());
        recorder
    }

    fn new(queue: mpsc::Sender<Record>, counts: Arc<Counts>, tenants: TenantDirectory) -> Self {
        let clock = Clock::start();
        Self {
            queue,
            warnings: Arc::default(),
            filter: Arc::new(Mutex::new(EventFilter::new(tenants, clock.now()))),
            clock,
            counts,
            failures: Arc::default(),
        }
    }

    /// Events by result.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.counts) as Arc<dyn Source>
    }

    /// Returns, for each namespace, an object whose Event could not be written recently.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let failures = self.failures.lock();
        let problems = failures.samples().map(|(object, error, _)| Problem {
            origin: None,
            object: Some(object.clone()),
            message: format!(
                "an Event was not written: {error}; check the API server, its admission rules and the operator's permissions"
            ),
            is_error: false,
        });
        problems.collect()
    }

    /// Records an Event. Never waits: repetitions and Events above the rate limit are counted and dropped.
    pub fn record(&self, regarding: Regarding, type_: EventType, reason: &AnyReason, note: &str) {
        if !self.try_send(&Record::new(regarding, type_, reason, note)) {
            self.counts.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Records all current warnings of an object that has no conditions, as reasons and notes. Its user sees nothing else, so they are
    /// sent again after the rate limit, after a failure, and before the API server deletes them.
    pub(crate) fn set_warnings<'a>(
        &self,
        regarding: &Regarding,
        warnings: impl Iterator<Item = (&'a AnyReason, &'a str)>,
    ) {
        let now = self.clock.now();
        let mut all = self.warnings.lock();
        all.remove(&regarding.object);
        let has_room = all.len() < WARNED_OBJECTS_MAX;
        for (reason, note) in warnings {
            let mut record = Record::new(regarding.clone(), EventType::Warning, reason, note);
            record.is_renewal = self.try_send(&record);
            if has_room {
                let due = if record.is_renewal {
                    now + RENEWAL
                } else {
                    now
                };
                all.entry(regarding.object.clone())
                    .or_default()
                    .push((record, due));
            } else if !record.is_renewal {
                self.counts.dropped.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    /// For an object that is no longer served.
    pub(crate) fn forget_warnings(&self, object: &ObjectKey) {
        self.warnings.lock().remove(object);
    }

    /// Only the leader knows which warnings still hold.
    pub(crate) fn forget_all_warnings(&self) {
        self.warnings.lock().clear();
    }

    async fn send_due(self) {
        loop {
            api_progress::next_period(Duration::from_secs(1)).await;
            let (now, mut limited_namespace) = (self.clock.now(), None);
            self.failures
                .lock()
                .expire(now.saturating_sub(FAILURE_LIFETIME));
            for (object, records) in &mut *self.warnings.lock() {
                for (record, due) in records.iter_mut().filter(|(_, due)| *due <= now) {
                    if limited_namespace != Some(&object.namespace) && self.try_send(record) {
                        (record.is_renewal, *due) = (true, now + RENEWAL);
                    } else {
                        limited_namespace = Some(&object.namespace);
                    }
                }
            }
        }
    }

    /// Other Events get no retry, because the status of their object has the same information.
    fn retry_warning(&self, failed: &Record) {
        let mut all = self.warnings.lock();
        let records = all.get_mut(&failed.regarding.object).into_iter().flatten();
        for (record, due) in records.filter(|(record, _)| record.note == failed.note) {
            *due = self.clock.now() + RETRY;
            let mut filter = self.filter.lock();
            filter.forget(
                &record.regarding,
                record.type_,
                &record.reason,
                &record.note,
            );
        }
    }

    async fn send_all(self, client: Client, instance: String, mut records: mpsc::Receiver<Record>) {
        let (mut lanes, mut sending) = (Lanes::default(), FuturesUnordered::new());
        loop {
            while let Some(record) = lanes.take_next() {
                sending.push(self.send_one(&client, &instance, record));
            }
            tokio::select! {
                Some(record) = sending.next() => lanes.sent(&record),
                Some(record) = records.recv() => {
                    if let Some(dropped) = lanes.push(record) {
                        self.counts.dropped.fetch_add(1, Ordering::Relaxed);
                        self.retry_warning(&dropped);
                    }
                }
                else => return,
            }
        }
    }

    /// Sends an Event, records the result, and returns the Event.
    async fn send_one(&self, client: &Client, instance: &str, record: Record) -> Record {
        let object = &record.regarding.object;
        let mut sent = send(client, instance, &record).await;
        for attempt in 1..ATTEMPTS_MAX {
            let pause = match &sent {
                Err(kube::Error::Api(status)) if matches!(status.code, 429 | 503) => {
                    retry_after(status).max(attempt * OVERLOAD_PAUSE_MIN)
                }
                _ => break,
            };
            tokio::time::sleep(between(pause..2 * pause)).await;
            sent = send(client, instance, &record).await;
        }
        match sent {
            Ok(Sent::Written) => {
                self.counts.written.fetch_add(1, Ordering::Relaxed);
                self.failures.lock().remove(object);
            }
            Ok(Sent::ObjectIsGone) => self.forget_warnings(object),
            Err(error) => {
                let (error, now) = (describe(&error), self.clock.now());
                if self.failures.lock().insert(object, error.clone(), now) {
                    tracing::warn!(%object, error, "event was not written");
                } else {
                    tracing::debug!(%object, error, "event was not written");
                }
                self.counts.failed.fetch_add(1, Ordering::Relaxed);
                self.retry_warning(&record);
            }
        }
        record
    }

    /// False if the rate limit or the queue has no room.
    fn try_send(&self, record: &Record) -> bool {
        let Ok(place) = self.queue.try_reserve() else {
            return false;
        };
        let verdict = self.filter.lock().check(
            &record.regarding,
            record.type_,
            &record.reason,
            &record.note,
            self.clock.now(),
        );
        match verdict {
            Verdict::Send => place.send(record.clone()),
            Verdict::Repeated => drop(self.counts.repeated.fetch_add(1, Ordering::Relaxed)),
            Verdict::RateLimited => return false,
        }
        true
    }
}

#[derive(Debug)]
enum Sent {
    Written,
    ObjectIsGone,
}

async fn send(client: &Client, instance: &str, record: &Record) -> kube::Result<Sent> {
    let Regarding {
        object, version, ..
    } = &record.regarding;
    // Events of cluster-scoped objects belong to the default namespace.
    let namespace = match object.namespace.as_str() {
        "" => "default",
        namespace => namespace,
    };
    if let Some(kind) = Kind::of(object).filter(|_| record.is_renewal) {
        let resource = resource(kind, version);
        let objects = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource);
        if objects.get_opt(&object.name).await?.is_none() {
            return Ok(Sent::ObjectIsGone);
        }
    }
    let event = event(record, namespace, instance, Timestamp::now());
    let events: Api<Event> = Api::namespaced(client.clone(), namespace);
    match events.create(&PostParams::default(), &event).await {
        Err(kube::Error::Api(status)) if is_namespace_gone(&status) => Ok(Sent::ObjectIsGone),
        created => created.map(|_| Sent::Written),
    }
}

/// Whether the namespace of an Event was deleted, or is being deleted.
fn is_namespace_gone(status: &kube::core::Status) -> bool {
    status.details.as_ref().is_some_and(|details| {
        let mut causes = details.causes.iter();
        status.code == 404 && details.kind == "namespaces"
            || causes.any(|cause| cause.reason == "NamespaceTerminating")
    })
}

fn event(record: &Record, namespace: &str, instance: &str, now: Timestamp) -> Event {
    let Regarding {
        object,
        version,
        uid,
    } = &record.regarding;
    let type_ = match record.type_ {
        EventType::Normal => "Normal",
        EventType::Warning => "Warning",
    };
    Event {
        metadata: ObjectMeta {
            name: Some(format!(
                "{}.{:x}",
                truncated(&object.name, NAME_MAX).trim_end_matches(['.', '-']),
                now.as_nanosecond()
            )),
            namespace: Some(namespace.to_owned()),
            ..ObjectMeta::default()
        },
        event_time: Some(MicroTime(now)),
        type_: Some(type_.to_owned()),
        reason: Some(record.reason.clone()),
        action: Some("Reconcile".to_owned()),
        note: Some(record.note.clone()),
        regarding: Some(ObjectReference {
            api_version: Some(format!("{}/{version}", object.group)),
            kind: Some(object.kind.to_string()),
            name: Some(object.name.to_string()),
            namespace: Some(object.namespace.to_string()).filter(|of| !of.is_empty()),
            uid: Some(uid.clone()),
            ..ObjectReference::default()
        }),
        reporting_controller: Some(api::controller_name().to_owned()),
        reporting_instance: Some(truncated(instance, REASON_MAX).to_owned()),
        ..Event::default()
    }
}

/// The longest prefix of whole characters that has at most `bytes_max` bytes.
fn truncated(text: &str, bytes_max: usize) -> &str {
    let mut end = bytes_max.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    &text[..end]
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::condition::Reason;

    #[tokio::test(start_paused = true)]
    async fn warnings_above_the_rate_limit_are_sent_later_unless_they_have_ended() {
        let (queue, records) = mpsc::channel(QUEUE_MAX);
        let recorder = EventRecorder::new(queue, Arc::default(), TenantDirectory::default());
        let ingress = |number: u32| Regarding {
            object: Kind::Ingress.object("a", &number.to_string()),
            version: "v1".into(),
            uid: number.to_string(),
        };
        for number in 0..200 {
            recorder.set_warnings(
                &ingress(number),
                [(&Reason::Invalid.into(), "no")].into_iter(),
            );
        }
        recorder.set_warnings(&ingress(199), [].into_iter());
        assert!(records.len() < 100);
        let _ = tokio::time::timeout(Duration::from_secs(300), recorder.send_due()).await;
        assert_eq!(records.len(), 199);
    }

    #[tokio::test(start_paused = true)]
    async fn a_warning_is_sent_again_after_a_failure_and_before_it_expires() {
        let (queue, mut records) = mpsc::channel(QUEUE_MAX);
        let recorder = EventRecorder::new(queue, Arc::default(), TenantDirectory::default());
        let ingress = Regarding {
            object: Kind::Ingress.object("a", "shop"),
            version: "v1".into(),
            uid: "1".into(),
        };
        let pass = async |time| drop(tokio::time::timeout(time, recorder.clone().send_due()).await);
        recorder.set_warnings(&ingress, [(&Reason::Invalid.into(), "no")].into_iter());
        recorder.retry_warning(&records.try_recv().expect("the first attempt"));
        pass(2 * RETRY).await;
        assert_eq!(records.len(), 1);
        pass(Duration::from_mins(55)).await;
        assert_eq!(records.len(), 2);
        recorder.forget_warnings(&ingress.object);
        pass(2 * RENEWAL).await;
        assert_eq!(records.len(), 2);
    }

    #[test]
    fn an_event_respects_the_limits_of_the_api_server() {
        let record = Record {
            regarding: Regarding {
                object: Kind::Gateway.object("a", &"n".repeat(253)),
                version: "v1".into(),
                uid: "uid".into(),
            },
            type_: EventType::Warning,
            reason: "Invalid".into(),
            note: "no".into(),
            is_renewal: false,
        };
        let event = event(&record, "a", "pod-0", Timestamp::UNIX_EPOCH);
        assert!(event.metadata.name.is_some_and(|name| name.len() <= 253));
        let regarding = event.regarding.unwrap_or_default();
        assert_eq!(regarding.uid.as_deref(), Some("uid"));
        assert_eq!(
            regarding.api_version.as_deref(),
            Some("gateway.networking.k8s.io/v1")
        );
        assert_eq!(truncated("ab\u{e9}", 3), "ab");
        assert_eq!(truncated("ab", 3), "ab");
    }
}
