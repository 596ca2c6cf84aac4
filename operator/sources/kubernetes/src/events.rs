//! Kubernetes Events, which `kubectl describe` shows. The operator never waits for them: they are dropped under load, or sent later.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::{ObjectKey, TenantDirectory};
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::{Api, Client};
use parking_lot::Mutex;
use tokio::sync::mpsc;

use crate::clock::Clock;
use crate::event_filter::{EventFilter, Verdict};

/// Events that wait to be sent. When the queue is full, new ones are dropped.
const QUEUE_MAX: usize = 256;
/// Objects whose warnings wait for the rate limit. The warnings of further objects are dropped.
const DEFERRED_OBJECTS_MAX: usize = 10_000;
/// Timeout for sending an Event.
const SEND_TIMEOUT: Duration = Duration::from_secs(10);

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
    deferred: Arc<Mutex<BTreeMap<ObjectKey, Vec<Record>>>>,
    clock: Clock,
    counts: Arc<Counts>,
}

#[derive(Debug, Clone)]
struct Record {
    regarding: Regarding,
    type_: EventType,
    reason: String,
    note: String,
}

impl Record {
    fn new(regarding: Regarding, type_: EventType, reason: &str, note: &str) -> Self {
        Self {
            regarding,
            type_,
            reason: truncated(reason, REASON_MAX).to_owned(),
            note: truncated(note, NOTE_BYTES_MAX).to_owned(),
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
        let counts = Arc::<Counts>::default();
        let sending = send_all(client, instance.to_owned(), records, Arc::clone(&counts));
        api_telemetry::task::spawn("events", sending);
        let recorder = Self::new(queue, counts, tenants);
        api_telemetry::task::spawn("deferred events", recorder.clone().send_deferred());
        recorder
    }

    fn new(queue: mpsc::Sender<Record>, counts: Arc<Counts>, tenants: TenantDirectory) -> Self {
        let clock = Clock::start();
        Self {
            queue,
            deferred: Arc::default(),
            filter: Arc::new(Mutex::new(EventFilter::new(tenants, clock.now()))),
            clock,
            counts,
        }
    }

    /// Events by result.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.counts) as Arc<dyn Source>
    }

    /// Records an Event. Never waits: repetitions and Events above the rate limit are counted and dropped.
    pub fn record(&self, regarding: Regarding, type_: EventType, reason: &str, note: &str) {
        if !self.try_send(&Record::new(regarding, type_, reason, note)) {
            self.counts.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Records all current warnings of an object that has no conditions, as reasons and notes. Those above the rate limit are sent later.
    pub(crate) fn set_warnings<'a>(
        &self,
        regarding: &Regarding,
        warnings: impl Iterator<Item = (&'a str, &'a str)>,
    ) {
        let records = warnings
            .map(|(reason, note)| Record::new(regarding.clone(), EventType::Warning, reason, note));
        let unsent = Vec::from_iter(records.filter(|record| !self.try_send(record)));
        let mut deferred = self.deferred.lock();
        deferred.remove(&regarding.object);
        if deferred.len() >= DEFERRED_OBJECTS_MAX {
            self.counts
                .dropped
                .fetch_add(unsent.len() as u64, Ordering::Relaxed);
        } else if !unsent.is_empty() {
            deferred.insert(regarding.object.clone(), unsent);
        }
    }

    async fn send_deferred(self) {
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            let mut limited_namespace = None;
            self.deferred.lock().retain(|object, records| {
                if limited_namespace.as_ref() != Some(&object.namespace) {
                    records.retain(|record| !self.try_send(record));
                    limited_namespace = (!records.is_empty()).then(|| object.namespace.clone());
                }
                !records.is_empty()
            });
        }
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

async fn send_all(
    client: Client,
    instance: String,
    mut records: mpsc::Receiver<Record>,
    counts: Arc<Counts>,
) {
    while let Some(record) = records.recv().await {
        // Events of cluster-scoped objects belong to the default namespace.
        let namespace = match record.regarding.object.namespace.as_str() {
            "" => "default",
            namespace => namespace,
        };
        let api: Api<Event> = Api::namespaced(client.clone(), namespace);
        let event = event(&record, namespace, &instance, Timestamp::now());
        let parameters = PostParams::default();
        let sent = tokio::time::timeout(SEND_TIMEOUT, api.create(&parameters, &event)).await;
        // There is no retry: the status has the same information.
        let count = match sent {
            Ok(Ok(_)) => &counts.written,
            Ok(Err(error)) => {
                tracing::debug!(object = %record.regarding.object, %error, "event was not written");
                &counts.failed
            }
            Err(_) => &counts.failed,
        };
        count.fetch_add(1, Ordering::Relaxed);
    }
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
    use api::Kind;

    use super::*;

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
            recorder.set_warnings(&ingress(number), [("Invalid", "no")].into_iter());
        }
        recorder.set_warnings(&ingress(199), [].into_iter());
        assert!(records.len() < 100);
        let _ = tokio::time::timeout(Duration::from_secs(300), recorder.send_deferred()).await;
        assert_eq!(records.len(), 199);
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
