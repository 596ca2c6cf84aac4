//! Compares what the operator has read with what its folder contains now.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use api::{Kind, ObjectKey};
use operator_objects::Document;
use operator_source::spec_hash;
use serde_json::Value;

use super::goal::Observation;
use crate::client::Client;
use crate::notes::missing_parents;
use crate::query::Id;
use crate::store::{documents, records, rollback_documents, seen};

/// Interval at which the folder is read again, because it may change meanwhile.
const READ_AGAIN: Duration = Duration::from_secs(1);
/// Shortest pause between two requests to the operator.
const PAUSE_MIN: Duration = Duration::from_millis(20);

pub(super) struct Folder<'c> {
    client: &'c Client,
    /// The versions of each object, with their hashes. There are several if two files define it.
    documents: BTreeMap<Id, Vec<(Document, String)>>,
    /// For each object, a parent that no document defines.
    missing_parents: BTreeMap<ObjectKey, ObjectKey>,
    read_at: Option<Instant>,
    /// Four times as long as the last requests took, so that many objects do not keep the operator busy.
    pause: Duration,
}

impl<'c> Folder<'c> {
    pub(super) fn new(client: &'c Client) -> Self {
        Self {
            client,
            documents: BTreeMap::new(),
            missing_parents: BTreeMap::new(),
            read_at: None,
            pause: Duration::ZERO,
        }
    }

    pub(super) async fn observe(&mut self, ids: &[&Id]) -> anyhow::Result<Vec<(Id, Observation)>> {
        tokio::time::sleep(std::mem::replace(&mut self.pause, PAUSE_MIN)).await;
        if self.read_at.is_none_or(|at| at.elapsed() > READ_AGAIN) {
            self.replace(match ids.iter().all(|id| id.is(Kind::Rollback)) {
                true => rollback_documents(self.client).await?,
                false => documents(self.client).await?,
            });
        }
        let began = Instant::now();
        let records = records(self.client, ids).await?;
        self.pause = (4 * began.elapsed()).clamp(PAUSE_MIN, READ_AGAIN);
        let observed = ids
            .iter()
            .map(|id| ((*id).clone(), self.observation(id, records.get(id))));
        Ok(observed.collect())
    }

    /// Whether the operator has read the current version of each object. Then no missing object is on its way.
    pub(super) async fn is_read(&self) -> anyhow::Result<bool> {
        let seen = seen(self.client, self.documents.keys()).await?;
        // The operator serves nothing from the CRDs in a folder.
        let mut used = self
            .documents
            .iter()
            .filter(|(id, _)| !id.is(Kind::CustomResourceDefinition));
        Ok(used.all(|(id, versions)| {
            let is_current = |seen: &Value, (document, hash): &(Document, String)| {
                // The key of a placeholder Secret is known only to the operator.
                let labels = &document.object["metadata"]["labels"];
                labels.get(operator_source::PLACEHOLDER_LABEL).is_some() || seen["spec"] == **hash
            };
            seen.get(id)
                .is_some_and(|seen| versions.iter().any(|version| is_current(seen, version)))
        }))
    }

    fn replace(&mut self, documents: Vec<Document>) {
        let missing = missing_parents(&documents).into_iter().rev();
        self.missing_parents = missing
            .map(|missing| (missing.child, missing.parent))
            .collect();
        self.documents.clear();
        for document in documents {
            if let Some(id) = Id::of_document(&document) {
                let hash = spec_hash(&document.object);
                self.documents.entry(id).or_default().push((document, hash));
            }
        }
        self.read_at = Some(Instant::now());
    }

    fn observation(&self, id: &Id, record: Option<&Value>) -> Observation {
        let Some(versions) = self.documents.get(id) else {
            return Observation::Absent {
                reason: self.not_found(id),
                is_gone: record.is_none(),
            };
        };
        let is_read =
            |(_, hash): &&(Document, String)| record.is_some_and(|of| of["seen"]["spec"] == **hash);
        let Some(((document, _), record)) = versions.iter().find(is_read).zip(record) else {
            return Observation::Unread;
        };
        let mut object = document.object.clone();
        object["metadata"]["generation"] = record["seen"]["generation"].clone();
        object["metadata"]["uid"] = record["seen"]["uid"].clone();
        object["status"] = record["status"].clone();
        Observation::Present {
            object,
            missing_parent: self.missing_parents.get(&id.key()).cloned(),
        }
    }

    fn not_found(&self, id: &Id) -> String {
        let mut others = self.documents.keys();
        match others.find(|other| other.resource == id.resource && other.name == id.name) {
            Some(other) => format!("not found; did you mean -n {}?", other.namespace),
            None => {
                "not found in the folder; `shardway status` lists the documents that cannot be read"
                    .into()
            }
        }
    }
}
