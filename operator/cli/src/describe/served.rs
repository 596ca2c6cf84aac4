//! The served version of an object, if it is not the newest one.

use std::collections::BTreeMap;

use api::ObjectKey;
use api_admin::RouteDetail;
use api_admin::version::{Cause, VersionRecord};
use futures::{StreamExt, stream};
use serde_json::{Value, json};

use crate::client::Client;
use crate::query::{Id, Objects};
use crate::terminal::line;
use crate::versions::{self, Records};

/// Requests to the operator at the same time.
const REQUESTS_MAX: usize = 4;

/// The version records of some objects, and the specs that shards serve instead of the newest ones.
#[derive(Default)]
pub(super) struct Served {
    records: Records,
    specs: BTreeMap<ObjectKey, Value>,
}

impl Served {
    pub(super) async fn read(client: &Client, objects: &Objects) -> anyhow::Result<Self> {
        let keys: Vec<_> = objects.keys().map(Id::key).collect();
        let records = versions::read(client, keys.clone()).await?;
        let stored = keys.into_iter().filter_map(|key| {
            let record = records.get(&key).filter(|record| has_stored_spec(record))?;
            Some((key, format!("/api/v1/manifests/{}", record.object.path())))
        });
        // The operator keeps no manifests of some kinds, such as Services.
        let read = async |(key, path): (ObjectKey, String)| {
            let mut manifest: Value = client.json(&path).await.ok()?;
            Some((key, manifest.get_mut("spec")?.take()))
        };
        let stored: Vec<_> = stored.collect();
        let specs = stream::iter(stored).map(read).buffered(REQUESTS_MAX);
        let specs = specs.filter_map(std::future::ready).collect().await;
        Ok(Self { records, specs })
    }

    pub(super) fn record(&self, key: &ObjectKey) -> Option<&VersionRecord> {
        self.records.get(key)
    }

    /// Returns the objects with the references that get requests.
    pub(super) fn objects(
        &self,
        objects: &Objects,
        routes: &BTreeMap<ObjectKey, RouteDetail>,
    ) -> Objects {
        let mut served = objects.clone();
        for (id, object) in &mut served {
            let key = id.key();
            let record = self.records.get(&key);
            let is_earlier = record.is_some_and(|record| !record.causes.is_empty());
            if let Some(spec) = self.specs.get(&key) {
                object["spec"] = spec.clone();
            } else if is_earlier && let Some(rules) = object.pointer_mut("/spec/rules") {
                // No manifest has the served rules, so only the view of the route has their backends.
                let served = routes.get(&key).into_iter();
                let backends = served
                    .flat_map(|detail| &detail.rules)
                    .flat_map(|rule| &rule.backends);
                let references = backends.filter_map(|backend| {
                    let key = backend.object.key()?;
                    Some(json!({
                        "group": key.group, "kind": key.kind, "namespace": key.namespace,
                        "name": key.name, "port": backend.port,
                    }))
                });
                *rules = json!([{"backendRefs": references.collect::<Vec<_>>()}]);
            }
        }
        served
    }

    /// Returns the lines below the name of an object.
    pub(super) fn lines(&self, key: &ObjectKey) -> String {
        let Some(record) = self.records.get(key) else {
            return String::new();
        };
        let mut text = line("version:", &record.generations());
        for one in &record.causes {
            let cause = format!("{}: {}", one.cause.as_str(), one.message);
            text += &line("cause:", &cause);
        }
        text.extend(
            record
                .end_of_hold
                .iter()
                .map(|end| line("hold ended:", end)),
        );
        text.extend(versions::since(record).map(|time| line("since:", &time)));
        text
    }

    pub(super) fn spec(&self, key: &ObjectKey) -> Option<&Value> {
        self.specs.get(key)
    }
}

/// Whether the committed spec of the object is an earlier version, and the served one.
fn has_stored_spec(record: &VersionRecord) -> bool {
    let mut is_stored = false;
    for one in &record.causes {
        match one.cause {
            Cause::Pinned
            | Cause::Reverted
            | Cause::Staged
            | Cause::BatchIncomplete
            | Cause::LastValid
            | Cause::Unread => is_stored = record.is_served,
            Cause::Fallback | Cause::KeptRules | Cause::LastCertificate => return false,
            Cause::PreviousTargets => {}
        }
    }
    is_stored
}
