//! Reads Ingresses, Services and the ConfigMap of ingress-nginx, from files or from a cluster.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, bail, ensure};
use api::ObjectKey;
use operator_ingress::{
    CONTROLLER_LABEL as LABEL, config_maps_of, header_maps, is_config_of_controller, is_ingress,
};
use operator_objects::Document;
use operator_objects::spec::Ingress;
use operator_source::Manifests;

use super::controller::Choice;
use crate::cluster::Cluster;
use crate::input::{Repository, Role};
use crate::nginx::add_config_maps;
use crate::objects::{self, text};
use crate::terminal::{line, one_line, report};

pub(super) struct Input {
    pub(super) documents: Vec<Document>,
    pub(super) config_map: Option<Document>,
    /// What was left out or assumed.
    pub(super) notes: Vec<String>,
}

impl Input {
    pub(super) fn select(
        mut documents: Vec<Document>,
        choice: &Choice,
        namespace: Option<&str>,
    ) -> anyhow::Result<Self> {
        let config_map = find_config_map(&documents, choice)?.cloned();
        let mut notes = vec![match &config_map {
            Some(map) => format!("the defaults are from {}", map.key()),
            None => "no ConfigMap of ingress-nginx was found, so its defaults apply. Yours can contain restrictions; name it with --config-map".to_owned(),
        }];
        notes.extend(namespace.map(|_| "other namespaces are not read; their Ingresses can restrict paths of the same hosts".to_owned()));
        let streams = documents.iter().filter(|one| {
            let names = [
                "tcp-services",
                "udp-services",
                "ingress-nginx-tcp",
                "ingress-nginx-udp",
            ];
            one.kind == "ConfigMap" && names.iter().any(|name| one.name.ends_with(name))
        });
        notes.extend(streams.map(|map| {
            format!("the ports of {} are not converted; write a listener and a TCPRoute or UDPRoute for each", map.key())
        }));
        let total = documents.iter().filter(|one| is_ingress(one)).count();
        documents.retain(|document| {
            document.kind == "ConfigMap" || namespace.is_none_or(|only| document.namespace == only)
        });
        let others: Vec<Document> = documents
            .extract_if(.., |document| is_ingress(document) && !choice.has(document))
            .collect();
        notes.extend(others.iter().map(|other| {
            format!(
                "{} is left out, because its class is {}",
                other.key(),
                Ingress::class_of(&other.object).unwrap_or("not set")
            )
        }));
        let keys = unique_keys(documents.iter().filter(|one| is_ingress(one)))?;
        ensure!(
            !keys.is_empty(),
            "Ingresses in the input: {total}{}",
            why_none_is_selected(&others, choice, namespace)
        );
        Ok(Self {
            documents,
            config_map,
            notes,
        })
    }
}

/// Continues the error for an input without an Ingress to convert. `others` are the Ingresses of
/// the namespace that have another class.
fn why_none_is_selected(others: &[Document], choice: &Choice, namespace: Option<&str>) -> String {
    let place = namespace.map_or_else(String::new, |name| format!(" in the namespace {name}"));
    if others.is_empty() {
        return namespace.map_or_else(String::new, |_| format!("; none is{place}"));
    }
    let classes: BTreeSet<&str> = others
        .iter()
        .map(|other| Ingress::class_of(&other.object).unwrap_or(&choice.class_of_classless))
        .collect();
    let classes: Vec<&str> = classes.into_iter().collect();
    format!(
        "; none{place} has the class {}; pass --ingress-class with one of: {}",
        choice.classes.join(" or "),
        one_line(&classes.join(", "))
    )
}

/// Fails if two documents define the same object.
pub(super) fn unique_keys<'a>(
    documents: impl Iterator<Item = &'a Document>,
) -> anyhow::Result<BTreeSet<ObjectKey>> {
    let mut keys = BTreeSet::new();
    for key in documents.map(Document::key) {
        ensure!(
            keys.insert(key.clone()),
            "{} is defined twice; convert one environment at a time",
            one_line(&key.to_string())
        );
    }
    Ok(keys)
}

fn find_config_map<'a>(
    documents: &'a [Document],
    choice: &Choice,
) -> anyhow::Result<Option<&'a Document>> {
    // A ConfigMap in the input would be that of another class.
    if choice.needs_no_config_map && choice.options.separate_class.is_some() {
        return Ok(None);
    }
    let wanted = choice.config_map.as_ref();
    let maps = documents
        .iter()
        .filter(|one| one.group.is_empty() && one.kind == "ConfigMap");
    let found = Vec::from_iter(maps.filter(|map| match wanted {
        Some((namespace, name)) => map.namespace == *namespace && map.name == *name,
        None => is_config_of_controller(
            &map.name,
            map.object["metadata"]["labels"][LABEL.0].as_str(),
        ),
    }));
    match (&found[..], wanted) {
        ([], Some((namespace, name))) => bail!("the ConfigMap {namespace}/{name} was not found"),
        ([first, second, ..], _) => bail!(
            "both {} and {} can belong to ingress-nginx; name one with --config-map",
            first.key(),
            second.key()
        ),
        _ => Ok(found.first().copied()),
    }
}

/// As with kubectl, `namespace` is that of the manifests without one.
pub(super) fn from_files(
    manifests: Manifests,
    namespace: Option<&str>,
) -> anyhow::Result<Vec<Document>> {
    let mut documents = Vec::from_iter(manifests.documents().map(|(_, document)| document));
    if let Some(namespace) = namespace {
        objects::place(&mut documents, namespace);
    }
    let has_paths = |document: &&Document| {
        document
            .object
            .pointer("/spec/rules/0/http/paths/0/backend")
            .is_some()
    };
    if let Some(misspelt) = documents.iter().filter(has_paths).find(|one| {
        one.object["kind"] != "Ingress"
            || !text(&one.object["apiVersion"]).starts_with("networking.k8s.io/")
    }) {
        bail!(
            "{} has the rules of an Ingress; write `apiVersion: networking.k8s.io/v1` and `kind: Ingress`",
            one_line(&misspelt.key().to_string())
        );
    }
    for skipped in manifests.skipped() {
        report(&line("warning:", &skipped.to_string()));
    }
    let mut problems = manifests.load().problems;
    problems.retain(|problem| problem.is_error && problem.object.is_none());
    for problem in &problems {
        report(&line("error:", &problem.to_string()));
    }
    ensure!(
        problems.is_empty(),
        "nothing was converted, because an unreadable object could protect the paths of another one"
    );
    Ok(documents)
}

pub(super) async fn from_cluster(
    cluster: &Cluster,
    namespace: Option<&str>,
    choice: &Choice,
) -> anyhow::Result<Vec<Document>> {
    let config_map = choice.config_map.as_ref();
    let scope = namespace.map_or_else(String::new, |name| format!("/namespaces/{name}"));
    let group = "networking.k8s.io";
    let ingresses = format!("/apis/{group}/v1{scope}/ingresses?");
    let mut documents = cluster
        .documents(group, "Ingress", &ingresses)
        .await
        .context("list the Ingresses")?;
    documents.extend(
        cluster
            .documents("", "Service", &format!("/api/v1{scope}/services?"))
            .await
            .context("list the Services")?,
    );
    let maps = match config_map {
        Some((namespace, name)) => format!(
            "/api/v1/namespaces/{namespace}/configmaps?fieldSelector=metadata.name%3D{name}&"
        ),
        None => format!(
            "/api/v1/configmaps?labelSelector={}%3D{}&",
            LABEL.0, LABEL.1
        ),
    };
    let maps = cluster.documents("", "ConfigMap", &maps).await;
    documents.extend(maps.context("read the ConfigMap of ingress-nginx; name it with --config-map, or convert the output of `kubectl get ingress,service -o yaml`")?);
    let ingresses = documents.iter().filter(|one| is_ingress(one));
    let mut named =
        Vec::from_iter(ingresses.flat_map(|one| config_maps_of(&one.namespace, &one.object)));
    named.extend(
        find_config_map(&documents, choice)?
            .into_iter()
            .flat_map(header_maps),
    );
    add_config_maps(cluster, named, &mut documents).await?;
    Ok(documents)
}

/// A Kustomization or a chart can add a restriction that the file itself does not have.
pub(super) fn warn_about_unrendered(paths: &[PathBuf]) {
    // A pipe can be read only once.
    let stored: Vec<PathBuf> = paths
        .iter()
        .filter(|path| path.is_dir() || path.is_file())
        .cloned()
        .collect();
    let Ok((_, written)) = Repository::default().read(&[], &stored) else {
        return;
    };
    let mut unrendered = written
        .files()
        .filter(|file| file.role != Role::Applied && file.objects().any(is_ingress));
    if let Some(file) = unrendered.next() {
        let message = format!(
            "Kustomize or Helm can add restrictions to {}, which the result would lack; convert their output, as in `kustomize build | shardway migrate -`",
            file.shown
        );
        report(&line("warning:", &message));
    }
}
