//! Creates, applies and deletes objects of any kind, with the rights of the user.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, anyhow, ensure};
use api::Kind;
use futures::{StreamExt, stream};
use http::{Method, StatusCode};
use operator_objects::Document;
use percent_encoding::utf8_percent_encode;
use serde_json::{Value, json};

use super::Verb;
use crate::cluster::{Cluster, SEGMENT};
use crate::objects::{list, text};
use crate::terminal::{line, report};

/// Requests at the same time.
const REQUESTS_MAX: usize = 16;
/// The field manager is the author in `shardway revisions`.
const PARAMETERS: &str = "fieldManager=shardway-cli&fieldValidation=Strict";

pub(super) struct ApiServer {
    cluster: Cluster,
    verb: Verb,
    /// The APIResourceList at each path of a version.
    versions: BTreeMap<String, Value>,
}

impl ApiServer {
    pub(super) fn new(cluster: Cluster, verb: Verb) -> Self {
        Self {
            cluster,
            verb,
            versions: BTreeMap::new(),
        }
    }

    pub(super) async fn check(&mut self, documents: &[Document]) -> anyhow::Result<()> {
        self.discover(documents).await?;
        let namespaces =
            BTreeSet::from_iter(documents.iter().filter(is_namespace).map(|one| &one.name));
        for_each(documents.iter(), async |document| {
            let result = self.send(self.verb, document, true).await;
            if status(&result) != Some(StatusCode::NOT_FOUND)
                || !namespaces.contains(&document.namespace)
            {
                return result;
            }
            // A dry run does not create the Namespace. The schema is the same in another one, but names, rights and quotas are not.
            let mut moved = document.clone();
            moved.namespace = "default".into();
            moved.object["metadata"]["namespace"] = json!(moved.namespace);
            let result = self.send(Verb::Create, &moved, true).await;
            match status(&result) {
                Some(StatusCode::CONFLICT | StatusCode::FORBIDDEN) => Ok(()),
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
                missing if status(&missing) == Some(StatusCode::NOT_FOUND) => Value::Null,
                result => result.with_context(|| format!("read {path}"))?,
            };
            self.versions.insert(path, resources);
        }
        Ok(())
    }

    async fn send(&self, verb: Verb, document: &Document, is_dry_run: bool) -> anyhow::Result<()> {
        ensure!(
            !["", ".", ".."].contains(&document.name.as_str()),
            "metadata.name is missing or invalid"
        );
        let collection = self.collection(document)?;
        let own = format!(
            "{collection}/{}",
            utf8_percent_encode(&document.name, SEGMENT)
        );
        let (method, path, format) = match verb {
            Verb::Create => (
                Method::POST,
                format!("{collection}?{PARAMETERS}"),
                "application/json",
            ),
            Verb::Apply { forces_conflicts } => (
                Method::PATCH,
                format!("{own}?{PARAMETERS}&force={forces_conflicts}"),
                "application/apply-patch+yaml",
            ),
            Verb::Delete => (
                Method::DELETE,
                format!("{own}?propagationPolicy=Background"),
                "application/json",
            ),
        };
        // With a body, a deletion would ignore the parameter `dryRun`.
        let body = if verb == Verb::Delete {
            Vec::new()
        } else {
            serde_json::to_vec(&document.object)?
        };
        let request = http::Request::builder()
            .method(method)
            .uri(path + if is_dry_run { "&dryRun=All" } else { "" })
            .header(http::header::CONTENT_TYPE, format);
        self.cluster.send(request.body(body)?).await.map(drop)
    }

    fn collection(&self, document: &Document) -> anyhow::Result<String> {
        let mut path = version_path(document);
        let resource = list(&self.versions[&path]["resources"])
            .find(|one| one["kind"] == document.kind && !text(&one["name"]).contains('/'))
            .with_context(|| {
                format!(
                    "the cluster lacks this kind in version {}; install its CRD first",
                    document.version
                )
            })?;
        if resource["namespaced"] == true {
            let namespace = Some(document.namespace.as_str()).filter(|name| !name.is_empty());
            path += &format!(
                "/namespaces/{}",
                utf8_percent_encode(namespace.unwrap_or("default"), SEGMENT)
            );
        }
        Ok(format!("{path}/{}", text(&resource["name"])))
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
        let Err(error) = result else { continue };
        let error = match error.downcast_ref() {
            Some(kube::Error::Api(status)) if status.message.starts_with("Apply failed with") => {
                anyhow!(
                    "{}; take the fields over with --force-conflicts",
                    status.message
                )
            }
            Some(kube::Error::Api(status)) => anyhow!("{}", status.message),
            _ => error,
        };
        report(&line("error:", &format!("{}: {error:#}", document.key())));
        failures += 1;
    }
    ensure!(
        failures == 0,
        "objects that the API server has not accepted: {failures}"
    );
    Ok(())
}

fn status<T>(result: &anyhow::Result<T>) -> Option<StatusCode> {
    match result.as_ref().err()?.downcast_ref()? {
        kube::Error::Api(status) => StatusCode::from_u16(status.code).ok(),
        _ => None,
    }
}

fn is_namespace(document: &&Document) -> bool {
    Kind::Namespace.is(&document.group, &document.kind)
}

fn version_path(document: &Document) -> String {
    let version = utf8_percent_encode(&document.version, SEGMENT);
    match document.group.as_str() {
        "" => format!("/api/{version}"),
        group => format!("/apis/{}/{version}", utf8_percent_encode(group, SEGMENT)),
    }
}
