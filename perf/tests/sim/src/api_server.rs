//! An API server in memory, with versions, uids, conflicts, finalizers and watches that can fall behind. It validates nothing.

mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};
use tokio::sync::mpsc;

pub(crate) use self::requests::client;
use crate::determinism::now;
use crate::network::{Host, Network};

/// The plural of a kind, a namespace and a name.
pub(crate) type Key = (String, String, String);

#[derive(Default)]
pub(crate) struct ApiServer {
    objects: BTreeMap<Key, Arc<Value>>,
    /// The version of a change is its position, from 1.
    pub(crate) changes: Vec<(&'static str, Key, Arc<Value>)>,
    watches: Vec<Watch>,
    flushed: Option<(usize, Duration)>,
    /// Operators whose watch cache is frozen. Their lists are current.
    pub(crate) stale: BTreeSet<usize>,
    /// Writes of this plural fail, as with a webhook that is down.
    pub(crate) refused_plural: Option<&'static str>,
    /// The Raft group and the term of each write by an operator.
    pub(crate) writers: Vec<(String, u64)>,
}

struct Selector {
    plural: String,
    namespace: String,
    name: Option<String>,
    labels: String,
}

struct Watch {
    client: usize,
    selector: Selector,
    version: usize,
    ends_at: Duration,
    needs_bookmark: bool,
    lines: mpsc::UnboundedSender<Bytes>,
}

impl Selector {
    fn selects(&self, (plural, namespace, name): &Key, object: &Value) -> bool {
        let has = |term: &str| match term.split_once('=') {
            Some((label, value)) => {
                (object["metadata"]["labels"][label.trim_end_matches('!')] == value)
                    != label.ends_with('!')
            }
            None => {
                object["metadata"]["labels"][term.trim_start_matches('!')].is_null()
                    == term.starts_with('!')
            }
        };
        *plural == self.plural
            && (self.namespace.is_empty() || *namespace == self.namespace)
            && self.name.as_ref().is_none_or(|only| only == name)
            && self.labels.split_terminator(',').all(has)
    }
}

impl Watch {
    fn send(&self, type_: &str, object: &Value) {
        let _ = self.lines.send(line(type_, object));
    }

    fn send_bookmark(&self, annotations: &str) {
        let line = format!(
            r#"{{"type":"BOOKMARK","object":{{"apiVersion":"v1","kind":"Any","metadata":{{"resourceVersion":"{}","annotations":{{{annotations}}}}}}}}}"#,
            self.version
        );
        let _ = self.lines.send((line + "\n").into());
    }
}

fn line(type_: &str, object: &Value) -> Bytes {
    format!("{{\"type\":\"{type_}\",\"object\":{object}}}\n").into()
}

fn has_finalizer(object: &Value) -> bool {
    object["metadata"]["finalizers"][0].is_string()
}

fn is_terminating(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
}

pub(crate) fn key(plural: &str, namespace: &str, name: &str) -> Key {
    (plural.into(), namespace.into(), name.into())
}

impl ApiServer {
    pub(crate) fn get(&self, key: &Key) -> Option<&Value> {
        self.objects.get(key).map(AsRef::as_ref)
    }

    pub(crate) fn all<'a>(
        &'a self,
        plural: &'a str,
    ) -> impl Iterator<Item = (&'a Key, &'a Arc<Value>)> {
        self.objects
            .range(key(plural, "", "")..)
            .take_while(move |(key, _)| key.0 == plural)
    }

    /// Creates or replaces an object. Without a status or finalizers, the old ones stay.
    pub(crate) fn put(&mut self, key: Key, mut object: Value) {
        let (old, version) = (self.objects.get(&key).cloned(), self.changes.len() + 1);
        if key.0 == "services" && object["spec"]["clusterIP"].is_null() {
            object["spec"]["clusterIP"] = json!("10.96.0.9");
            object["spec"]["ipFamilies"] = json!(["IPv4"]);
            object["spec"]["clusterIPs"] = json!(["10.96.0.9"]);
        }
        let first = json!({"uid": format!("uid-{version}"), "generation": 0, "creationTimestamp": format!("{:.0}", jiff::Timestamp::now())});
        let metadata = old.as_ref().map_or(&first, |old| &old["metadata"]);
        for field in ["uid", "creationTimestamp", "resourceVersion"] {
            object["metadata"][field] = metadata[field].clone();
        }
        for field in ["finalizers", "deletionTimestamp"] {
            if let Some(value) = metadata.get(field)
                && object["metadata"][field].is_null()
            {
                object["metadata"][field] = value.clone();
            }
        }
        if is_terminating(&object) && !has_finalizer(&object) {
            return self.remove(&key);
        }
        let is_new_spec = old.as_ref().is_none_or(|old| old["spec"] != object["spec"]);
        object["metadata"]["generation"] =
            json!(metadata["generation"].as_i64().unwrap_or_default() + i64::from(is_new_spec));
        if let Some(status) = old
            .as_ref()
            .and_then(|old| old.get("status"))
            .filter(|_| object["status"].is_null())
        {
            object["status"] = status.clone();
        }
        if old.as_deref() != Some(&object) {
            let object = self.record(
                if old.is_some() { "MODIFIED" } else { "ADDED" },
                &key,
                object,
            );
            self.objects.insert(key, object);
        }
    }

    pub(crate) fn delete(&mut self, key: &Key) {
        match self.get(key).filter(|object| has_finalizer(object)) {
            Some(object) if is_terminating(object) => {}
            Some(object) => {
                let mut object = object.clone();
                let metadata = &mut object["metadata"];
                metadata["deletionTimestamp"] = json!(format!("{:.0}", jiff::Timestamp::now()));
                metadata["generation"] = json!(metadata["generation"].as_i64().map(|old| old + 1));
                let object = self.record("MODIFIED", key, object);
                self.objects.insert(key.clone(), object);
            }
            None => self.remove(key),
        }
    }

    fn remove(&mut self, key: &Key) {
        if let Some(object) = self.objects.remove(key) {
            self.record("DELETED", key, Arc::unwrap_or_clone(object));
        }
    }

    fn record(&mut self, type_: &'static str, key: &Key, mut object: Value) -> Arc<Value> {
        object["metadata"]["resourceVersion"] = json!((self.changes.len() + 1).to_string());
        let object = Arc::new(object);
        self.changes.push((type_, key.clone(), Arc::clone(&object)));
        object
    }

    /// Sends the new changes to the watches, and ends those whose time is over.
    pub(crate) fn flush(&mut self, network: &Network) {
        let state @ (version, second) = (self.changes.len(), Duration::from_secs(now().as_secs()));
        if self.flushed.replace(state) == Some(state) {
            return;
        }
        let cut = [0, 1, 2].map(|client| network.is_cut(Host::Operator(client), Host::ApiServer));
        let mut lines = BTreeMap::new();
        self.watches.retain_mut(|watch| {
            if cut[watch.client] {
                return true;
            }
            if !self.stale.contains(&watch.client) {
                for (at, (type_, key, object)) in
                    self.changes.iter().enumerate().skip(watch.version)
                {
                    if watch.selector.selects(key, object) {
                        let _ = watch.lines.send(
                            lines
                                .entry(at)
                                .or_insert_with(|| line(type_, object))
                                .clone(),
                        );
                    }
                }
                watch.version = version;
                if std::mem::take(&mut watch.needs_bookmark) {
                    watch.send_bookmark("");
                }
            }
            second < watch.ends_at && !watch.lines.is_closed()
        });
    }
}
