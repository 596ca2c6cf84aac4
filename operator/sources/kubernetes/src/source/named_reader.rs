//! Reads the objects to which others refer, a limited number at a time.

use std::collections::BTreeSet;

use api::ObjectKey;
use operator_objects::Problem;
use operator_objects::spec::Event;
use tokio::sync::mpsc;

use crate::ApiServer;
use crate::named_objects::{NamedObjects, Scope};
use crate::read::{ReadError, read};
use crate::reflector::Item;
use crate::watch::{Report, WatchId};

/// Objects that are read at the same time. Each read needs a connection to the API server.
const READS_MAX: usize = 16;
/// The id of reports that do not belong to a watch.
const NO_WATCH: WatchId = WatchId::MAX;

/// The reads of single objects.
pub(super) struct NamedReader {
    api_server: ApiServer,
    report: mpsc::Sender<(WatchId, Report)>,
    objects: NamedObjects,
    reading: usize,
}

impl NamedReader {
    pub(super) fn new(api_server: ApiServer, report: mpsc::Sender<(WatchId, Report)>) -> Self {
        Self {
            api_server,
            report,
            objects: NamedObjects::default(),
            reading: 0,
        }
    }

    /// Replaces the set of referenced objects. Returns those that are no longer referenced.
    pub(super) fn refer_to(&mut self, wanted: &BTreeSet<ObjectKey>) -> Vec<ObjectKey> {
        let unused = self.objects.refer_to(wanted);
        self.start_reads();
        unused
    }

    /// Adds to the set of referenced objects.
    pub(super) fn add(&mut self, wanted: &BTreeSet<ObjectKey>) {
        self.objects.add(wanted);
        self.start_reads();
    }

    /// See [`NamedObjects::forget_outdated`].
    pub(super) fn forget_outdated(&mut self) -> Vec<ObjectKey> {
        self.objects.forget_outdated()
    }

    /// See [`NamedObjects::version_of`].
    pub(super) fn version_of(&self, key: &ObjectKey) -> Option<&str> {
        self.objects.version_of(key)
    }

    /// Number of objects that were never read, or were forgotten as outdated.
    pub(super) fn unread(&self) -> usize {
        self.objects.unread()
    }

    /// Applies a report and starts the next reads. `scope` is that of the watch. Returns the change of the object.
    pub(super) fn apply(&mut self, scope: Option<Scope>, report: &Report) -> Option<Event> {
        let event = match (report, scope) {
            (Report::Metadata(event), Some(scope)) => {
                self.objects.apply(&scope, event.clone());
                None
            }
            (Report::Read(key, result), _) => {
                self.reading -= 1;
                self.finish(key, result)
            }
            (Report::Retry(key), _) => {
                self.objects.retry(key);
                None
            }
            _ => return None,
        };
        self.start_reads();
        event
    }

    fn finish(
        &mut self,
        key: &ObjectKey,
        result: &Result<Option<Box<Item>>, ReadError>,
    ) -> Option<Event> {
        match result {
            Ok(item) => {
                let version = item.as_ref().map_or("", |item| &item.resource_version);
                if !self.objects.read(key, version) {
                    return None;
                }
                let event = item.as_ref().and_then(|item| item.event.clone());
                Some(event.unwrap_or_else(|| Event::Delete(key.clone())))
            }
            Err(error) => {
                if self.objects.failure().is_none() {
                    let unread = self.objects.unread();
                    tracing::warn!(object = %key, error = error.message, unread, "cannot read an object; listeners that refer to it stay as they are");
                }
                let failures = self.objects.failed(key, error.message.clone());
                let (delay, report, key) =
                    (error.delay(failures), self.report.clone(), key.clone());
                api_telemetry::task::spawn("read again", async move {
                    tokio::time::sleep(delay).await;
                    let _ = report.send((NO_WATCH, Report::Retry(key))).await;
                });
                None
            }
        }
    }

    fn start_reads(&mut self) {
        while self.reading < READS_MAX
            && let Some(key) = self.objects.take_next()
        {
            self.reading += 1;
            let (client, report) = (self.api_server.client(), self.report.clone());
            api_telemetry::task::spawn("read", async move {
                let result = read(client, &key).await.map(|item| item.map(Box::new));
                let _ = report.send((NO_WATCH, Report::Read(key, result))).await;
            });
        }
    }

    /// The problem with the first object that cannot be read, if there is one.
    pub(super) fn problem(&self) -> Option<Problem> {
        let (key, error, count) = self.objects.failure()?;
        let others = match count {
            1 => String::new(),
            _ => format!("; {count} objects cannot be read in total"),
        };
        Some(Problem {
            origin: None,
            object: Some(key.clone()),
            message: format!("cannot be read: {error}{others}"),
            is_error: false,
        })
    }
}
