//! The installations of ingress-nginx in a cluster or a repository.
//!
//! ```text
//!   HelmRelease, Application, values file --releases--> Release --chart--> objects --\
//!                                                                                     +--> Controller
//!   the objects of a cluster, or plain manifests ------------------------------------/
//! ```
//!
//! **Invariant:** values that the input lacks are an error, and never count as empty.

mod chart;
mod controller;
mod releases;

use anyhow::Context;
use api::ObjectKey;
use operator_objects::{Document, ManifestError, manifest};
use operator_source::Manifests;
use serde_json::Value;

pub(crate) use self::controller::{Controller, address_limits, is_of_tool, is_true};
pub(crate) use self::releases::{Release, releases};
use crate::cluster::Cluster;

/// A YAML document of any kind, such as a file of values.
#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    pub(crate) path: &'a str,
    pub(crate) object: &'a Value,
}

impl<'a> Source<'a> {
    /// The documents of a file that have a valid syntax.
    pub(crate) fn all_in(
        path: &'a str,
        documents: &'a [Result<Document, ManifestError>],
    ) -> impl Iterator<Item = Self> {
        documents.iter().filter_map(move |document| {
            let object = match document {
                Ok(document) => &document.object,
                Err(error) => &error.fragment.as_ref()?.object,
            };
            Some(Self { path, object })
        })
    }
}

/// The releases of the chart of ingress-nginx that some files describe, as they are written.
pub(crate) fn releases_in(manifests: &Manifests) -> Vec<Release> {
    let may_have = |text: &str| text.contains("ingress-nginx") || text.contains("controller");
    if !manifests.texts().any(|(_, text)| may_have(text)) {
        return Vec::new();
    }
    let files: Vec<_> = manifests
        .texts()
        .map(|(path, text)| (path.display().to_string(), manifest::parse(text)))
        .collect();
    let sources = files
        .iter()
        .flat_map(|(path, documents)| Source::all_in(path, documents));
    let sources: Vec<_> = sources.collect();
    let mut found = releases(&sources);
    for release in &mut found {
        if releases::may_be_patched(release, &sources) {
            release.values = Err("a patch can change its values, so it must be rendered".into());
        }
    }
    found
}

/// Adds those of the ConfigMaps that exist, unless `documents` has them.
pub(crate) async fn add_config_maps(
    cluster: &Cluster,
    keys: Vec<ObjectKey>,
    documents: &mut Vec<Document>,
) -> anyhow::Result<()> {
    for key in keys {
        if documents.iter().all(|known| known.key() != key) {
            let url = format!(
                "/api/v1/namespaces/{}/configmaps?fieldSelector=metadata.name%3D{}&",
                key.namespace, key.name
            );
            let found = cluster.documents("", "ConfigMap", &url).await;
            documents.extend(found.with_context(|| format!("read {key}"))?);
        }
    }
    Ok(())
}
