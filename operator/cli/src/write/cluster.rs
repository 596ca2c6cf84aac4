//! Creates, applies and deletes objects of any kind, with the rights of the user.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use api::{Kind, ObjectKey};
use futures::{StreamExt, stream};
use operator_objects::Document;
use operator_write::{Cause, Collection, Refusal, Run, Write};
use serde_json::{Value, json};

use super::Verb;
use super::leftovers::leftovers;
use crate::cluster::Cluster;
use crate::objects::{list, text};
use crate::terminal::{line, report};

/// Requests at the same time.
const REQUESTS_MAX: usize = 16;
/// The field manager is the author in `shardway revisions`.
const MANAGER: &str = "shardway-cli";

pub(super) struct ApiServer {
    cluster: Cluster,
    verb: Verb,
    /// The APIResourceList at each path of a version.
    versions: BTreeMap<String, Value>,
    /// The `metadata.resourceVersion` of each written object.
    written: RefCell<BTreeMap<ObjectKey, String>>,
}

impl ApiServer {
    pub(super) fn new(cluster: Cluster, verb: Verb) -> Self {
        Self {
            cluster,
            verb,
            versions: BTreeMap::new(),
            written: RefCell::default(),
        }
    }

    pub(super) fn written_versions(&self) -> BTreeMap<ObjectKey, String> {
        self.written.borrow().clone()
    }

    pub(super) async fn check(&mut self, documents: &[Document]) -> anyhow::Result<()> {
        self.discover(documents).await?;
        let namespaces =
            BTreeSet::from_iter(documents.iter().filter(is_namespace).map(|one| &one.name));
        for_each(documents.iter(), async |document| {
            let result = self.send(self.verb, document, true).await;
            if !is_missing(&result) || !namespaces.contains(&document.namespace) {
                return result;
            }
            // A dry run does not create the Namespace. The schema is the same in another one, but names, rights and quotas are not.
            let mut moved = document.clone();
            moved.namespace = "default".into();
            moved.object["metadata"]["namespace"] = json!(moved.namespace);
            let result = self.send(Verb::Create, &moved, true).await;
            match cause(&result) {
                Some(Cause::Conflict | Cause::Forbidden) => Ok(()),
                _ => result,
            }
        })
        .await
    }

    pub(super) async fn write(&mut self, documents: &[Document]) -> anyhow::Result<()> {
        self.discover(documents).await?;
        let (namespaces, others): (Vec<_>, Vec<_>) = documents.iter().partition(is_namespace);
        for some in [namespaces, others] {
            for_each(some.into_iter(), async |document| {
                self.send(self.verb, document, false).await
            })
            .await?;
        }
        Ok(())
    }

    async fn discover(&mut self, documents: &[Document]) -> anyhow::Result<()> {
        let mut paths = BTreeSet::from_iter(documents.iter().map(version_path));
        paths.retain(|path| !self.versions.contains_key(path));
        for path in paths {
            let resources = match self
                .cluster
                .send(http::Request::get(&path).body(Vec::new())?)
                .await
            {
                missing if is_missing(&missing) => Value::Null,
                result => result.with_context(|| format!("read {path}"))?,
            };
            self.versions.insert(path, resources);
        }
        Ok(())
    }

    async fn send(&self, verb: Verb, document: &Document, is_dry_run: bool) -> anyhow::Result<()> {
        let object = &document.object;
        let write = match verb {
            Verb::Create => Write::Create(object),
            Verb::Apply { forces_conflicts } => Write::Apply {
                object,
                forces_conflicts,
            },
            Verb::Delete(_) => Write::Delete { seen: None },
        };
        let run = Run {
            manager: MANAGER,
            is_dry: is_dry_run,
        };
        let request = self
            .collection(document)?
            .request(&document.name, write, run);
        let request = request.context("metadata.name is missing or invalid")?;
        let stored = self.cluster.send(request).await?;
        if !is_dry_run {
            let version = text(&stored["metadata"]["resourceVersion"]);
            self.written.borrow_mut().insert(document.key(), version);
        }
        // Each write has a dry run before it, so the user reads this once.
        if is_dry_run && matches!(verb, Verb::Apply { .. }) {
            let fields = leftovers(object, &stored).join(", ");
            if !fields.is_empty() {
                let message = format!(
                    "{}: these fields stay, because kubectl has set them: {fields}; to remove them, apply the manifest once with kubectl apply",
                    document.key()
                );
                report(&line("warning:", &message));
            }
        }
        Ok(())
    }

    fn collection(&self, document: &Document) -> anyhow::Result<Collection> {
        let path = version_path(document);
        let resource = list(&self.versions[&path]["resources"])
            .find(|one| one["kind"] == document.kind && !text(&one["name"]).contains('/'))
            .with_context(|| {
                format!(
                    "the cluster lacks this kind in version {}; install its CRD first",
                    document.version
                )
            })?;
        let namespace = Some(document.namespace.as_str()).filter(|name| !name.is_empty());
        let namespace = (resource["namespaced"] == true).then(|| namespace.unwrap_or("default"));
        Ok(Collection::new(
            &document.group,
            &document.version,
            &text(&resource["name"]),
            namespace,
        ))
    }
}

/// Reports each object that fails.
async fn for_each<'d>(
    documents: impl Iterator<Item = &'d Document>,
    send: impl AsyncFn(&'d Document) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let send = &send;
    let mut results = stream::iter(documents)
        .map(|one| async move { (one, send(one).await) })
        .buffered(REQUESTS_MAX);
    let mut failures = 0;
    while let Some((document, result)) = results.next().await {
        let fix = match cause(&result) {
            Some(Cause::FieldOwned) => "; take the fields over with --force-conflicts",
            _ => "",
        };
        let Err(error) = result else { continue };
        report(&line(
            "error:",
            &format!("{}: {error:#}{fix}", document.key()),
        ));
        failures += 1;
    }
    ensure!(
        failures == 0,
        "objects that the API server has not accepted: {failures}"
    );
    Ok(())
}

fn cause<T>(result: &anyhow::Result<T>) -> Option<Cause> {
    Some(result.as_ref().err()?.downcast_ref::<Refusal>()?.cause)
}

fn is_missing<T>(result: &anyhow::Result<T>) -> bool {
    matches!(cause(result), Some(Cause::NotFound | Cause::NotServed))
}

fn is_namespace(document: &&Document) -> bool {
    Kind::Namespace.is(&document.group, &document.kind)
}

fn version_path(document: &Document) -> String {
    operator_write::version_path(&document.group, &document.version)
}
