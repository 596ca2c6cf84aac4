//! Reads the objects of a survey, from a cluster or from files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, anyhow, bail, ensure};
use api::{Kind, ObjectKey};
use operator_ingress::{config_maps_of, header_maps, is_ingress};
use operator_objects::{Document, Unused};
use serde_json::Value;

use super::Decisions;
use crate::cluster::Cluster;
use crate::foreign::list_policies;
use crate::input::variables::StandIns;
use crate::input::{File, Invalid, Repository, Role, load, parse_settings};
use crate::nginx::{Controller, Source, add_config_maps, address_limits, releases};
use crate::objects::{list, plain, text};

#[derive(Default)]
pub(super) struct Input {
    pub(super) documents: Vec<Document>,
    /// Whether an object that `documents` lacks does not exist.
    pub(super) is_complete: bool,
    /// The texts in `documents` that stand for variables.
    pub(super) stand_ins: StandIns,
    /// The objects that are invalid or defined twice, each with its message.
    unreadable: BTreeMap<ObjectKey, String>,
}

impl Input {
    pub(super) async fn from_cluster(
        cluster: &Cluster,
        decisions: &mut Decisions,
    ) -> anyhow::Result<Self> {
        let mut documents = Vec::new();
        for (group, kind, path) in [
            ("apps", "Deployment", "/apis/apps/v1/deployments?"),
            ("apps", "DaemonSet", "/apis/apps/v1/daemonsets?"),
            ("", "Service", "/api/v1/services?"),
            (
                api::ingress::GROUP,
                "IngressClass",
                "/apis/networking.k8s.io/v1/ingressclasses?",
            ),
            (
                api::ingress::GROUP,
                "Ingress",
                "/apis/networking.k8s.io/v1/ingresses?",
            ),
        ] {
            let listed = cluster.documents(group, kind, path).await;
            documents
                .extend(listed.with_context(|| format!("list the kind {kind} in all namespaces"))?);
        }
        let controllers = Controller::all_in(&documents);
        let named = controllers
            .iter()
            .filter_map(Controller::config_map)
            .collect();
        add_config_maps(cluster, named, &mut documents).await?;
        let named = documents.iter().flat_map(|document| {
            if is_ingress(document) {
                config_maps_of(&document.namespace, &document.object)
            } else {
                header_maps(document)
            }
        });
        let named = named.collect();
        add_config_maps(cluster, named, &mut documents).await?;
        let policies = Box::pin(list_policies(cluster, None, crate::foreign::Kinds::All)).await;
        if !policies.unread.is_empty() {
            decisions.problem(format!(
                "these cannot be listed, and can restrict requests: {}; use an account that can list them",
                policies.unread.join(", ")
            ));
        }
        documents.extend(policies.documents);
        Ok(Self {
            documents,
            is_complete: true,
            ..Self::default()
        })
    }

    pub(super) fn from_files(
        repository: &Repository,
        paths: &[PathBuf],
        decisions: &mut Decisions,
    ) -> anyhow::Result<Self> {
        let (_, read) = repository.read(&[], paths)?;
        for (name, error) in &read.failures {
            let unread = read.unread.iter().find(|unread| unread.name == *name);
            let folder = unread.map_or(name, |unread| &unread.shown);
            let is_unrelated =
                |files: &Vec<File>| !files.is_empty() && !files.iter().any(may_lead_to_ingress);
            ensure!(
                read.sources.get(name).is_some_and(is_unrelated),
                "{folder} cannot be rendered, and may have Ingresses or a controller; survey the cluster, or only the other folders. A chart may need --values: {error}"
            );
            decisions.ask(format!("{folder} cannot be rendered, so it is not examined; its own files name no Ingress, but a remote base can have one"));
        }
        let files: Vec<&File> = read.files().collect();
        if let Some(file) = files.iter().find(|file| needs_rendering(file)) {
            bail!(
                "Kustomize or Helm decides what becomes of {}; pass --render",
                file.shown
            );
        }
        let mut deployers = files.iter().flat_map(|file| file.objects());
        if let Some(deployer) = deployers.find(|own| !repository.renders() && changes_folder(own)) {
            bail!(
                "{} changes the manifests of its folder; pass --render",
                deployer.key()
            );
        }
        if let Some((folder, _)) = read.omitted.iter().find(|(_, settings)| {
            ["\"ingress-nginx\"", "/ingress-nginx"]
                .iter()
                .any(|name| settings.contains(name))
        }) {
            bail!(
                "{folder} is rendered without the remote chart or base of ingress-nginx; survey the cluster, or pass --charts or --pull-from for a chart"
            );
        }
        let applications = read.followed.iter().map(|followed| &followed.document);
        ensure_one_cluster(applications.chain(files.iter().flat_map(|file| file.objects())))?;
        let mut input = Self::default();
        let loaded = load(&files, &mut input.stand_ins);
        for invalid in loaded.invalid {
            let fix = if invalid.content["sops"].is_object() {
                "; decrypt the file, or survey the cluster"
            } else {
                ""
            };
            ensure!(!may_matter(&invalid), "{}{fix}", invalid.problem);
            let message = invalid.problem.to_string();
            input
                .unreadable
                .extend(invalid.problem.object.map(|key| (key, message)));
        }
        input.documents = loaded.documents.into_values().collect();
        let written = files.iter().flat_map(|file| file.objects());
        for document in written.filter(|own| Unused::of(&own.group, &own.kind).is_some()) {
            input.add(document.clone())?;
        }
        input.add_releases(&files, decisions)?;
        super::deployed::examine(&files, decisions);
        let hidden = files
            .iter()
            .flat_map(|file| file.objects())
            .filter(|own| may_make_ingresses(own));
        let hidden: Vec<String> = hidden.map(|release| release.key().to_string()).collect();
        if let Some(first) = hidden
            .first()
            .or(read.omitted.first().map(|(folder, _)| folder))
        {
            decisions.ask(format!(
                "the Ingresses of charts that are not rendered are not examined, such as those of {first}; pass --charts or --pull-from, or survey the cluster"
            ));
        }
        let unused = read
            .unread
            .iter()
            .filter(|file| file.text().is_some_and(|text| has_ingress(&text)));
        let unused: Vec<&str> = unused.map(|file| file.shown.as_str()).collect();
        if !unused.is_empty() {
            decisions.ask(format!(
                "no rendered folder uses these files with Ingresses, so they are not examined: {}; if they are deployed, survey the cluster",
                unused.join(", ")
            ));
        }
        Ok(input)
    }

    /// Fails if the files have an object only in an invalid form, or in two forms.
    pub(super) fn ensure_readable(&self, key: &ObjectKey) -> anyhow::Result<()> {
        let message = self.unreadable.get(key);
        message.map_or(Ok(()), |message| Err(anyhow!("{message}")))
    }

    fn add_releases(&mut self, files: &[&File], decisions: &mut Decisions) -> anyhow::Result<()> {
        let sources = files
            .iter()
            .flat_map(|file| Source::all_in(&file.shown, &file.documents));
        let written: Vec<ObjectKey> = self.documents.iter().map(Document::key).collect();
        for release in releases(&sources.collect::<Vec<_>>()) {
            let mut unrendered = files.iter().filter(|file| file.role != Role::Applied);
            ensure!(
                !unrendered.any(|file| release.deployed_in.as_ref() == Some(&file.shown)),
                "Kustomize or Helm decides what becomes of {}; pass --render",
                release.origin
            );
            let made = release.documents().map_err(|error| {
                anyhow!("{error}; add the missing part, pass --render, or survey the cluster")
            })?;
            if release.name.is_none() || release.namespace.is_none() {
                decisions.ask(format!(
                    "{} does not tell the name or the namespace of its release, so ingress-nginx is assumed; check configMap in the values",
                    release.origin
                ));
            }
            for document in made {
                let key = document.key();
                if !written.contains(&key) {
                    self.add(document)?;
                } else if self
                    .documents
                    .iter()
                    .any(|own| own.key() == key && lacks_settings_of(own, &document))
                {
                    decisions.problem(format!(
                        "{} gives {key} settings that its manifest lacks, and the survey has used the manifest; remove the one that is not deployed, or survey the cluster",
                        release.origin
                    ));
                }
            }
        }
        Ok(())
    }

    /// Fails for a second version of a controller.
    fn add(&mut self, document: Document) -> anyhow::Result<()> {
        let is_part = Controller::of(&document).is_some() || document.group.is_empty();
        let key = document.key();
        let first = is_part.then(|| {
            self.documents
                .iter()
                .find(|own| own.name == document.name && own.key() == key)
        });
        match first.flatten() {
            Some(first) if first.object == document.object => {}
            Some(_) if Controller::of(&document).is_some() || Kind::of(&key).is_some() => {
                bail!("{key} has two versions; survey one environment at a time, or pass --render");
            }
            _ => self.documents.push(document),
        }
        Ok(())
    }
}

/// Whether a manifest lacks a setting that the Helm values give the same Service or ConfigMap.
fn lacks_settings_of(manifest: &Document, of_values: &Document) -> bool {
    let limits = address_limits(manifest);
    let mut keys = of_values.object["data"].as_object().into_iter().flatten();
    address_limits(of_values)
        .iter()
        .any(|limit| !limits.contains(limit))
        || keys.any(|(key, _)| manifest.object["data"][key].is_null())
}

/// The controllers of several clusters would look like those of one, with one set of Ingresses.
fn ensure_one_cluster<'a>(objects: impl Iterator<Item = &'a Document>) -> anyhow::Result<()> {
    let mut clusters = BTreeSet::new();
    for object in objects.filter(|object| object.kind == "Application") {
        let spec = &object.object["spec"];
        let mut sources = list(&spec["sources"]).chain(spec.get("source"));
        let names_controller = |source: &Value| {
            ["chart", "path"]
                .iter()
                .any(|field| text(&source[field]).contains("ingress-nginx"))
        };
        if sources.any(names_controller) {
            let destination = &spec["destination"];
            let cluster = text(destination.get("name").unwrap_or(&destination["server"]));
            let is_local = cluster == "in-cluster" || cluster.contains("kubernetes.default.svc");
            clusters.insert(if is_local {
                "in-cluster".to_owned()
            } else {
                cluster
            });
        }
    }
    let clusters: Vec<String> = clusters.into_iter().collect();
    ensure!(
        clusters.len() <= 1,
        "Argo CD installs ingress-nginx in several clusters: {}; survey each cluster itself",
        clusters.join(", ")
    );
    Ok(())
}

/// Whether a file has an Ingress or a controller that a renderer can change.
fn needs_rendering(file: &File) -> bool {
    file.role != Role::Applied
        && (has_ingress(&file.text) || file.objects().any(|own| Controller::of(own).is_some()))
}

/// Whether a file mentions Ingresses or their controller, or can apply other folders.
fn may_lead_to_ingress(file: &File) -> bool {
    let text = file.text.to_ascii_lowercase();
    text.contains("ingress")
        || text.contains("fluxcd.io/")
        || words_after("kind", &text).any(|kind| kind.starts_with("application"))
}

/// Whether an object of Flux or Argo CD applies a folder with settings of its own.
fn changes_folder(deployer: &Document) -> bool {
    let spec = &deployer.object["spec"];
    let has_any = |fields: &Value, names: &[&str]| names.iter().any(|name| !fields[name].is_null());
    match (deployer.group.as_str(), deployer.kind.as_str()) {
        ("kustomize.toolkit.fluxcd.io", "Kustomization") => has_any(
            spec,
            &[
                "patches",
                "components",
                "targetNamespace",
                "namePrefix",
                "nameSuffix",
            ],
        ),
        ("argoproj.io", "Application") => {
            let mut sources = list(&spec["sources"]).chain(spec.get("source"));
            sources
                .any(|source| source["chart"].is_null() && has_any(source, &["helm", "kustomize"]))
        }
        _ => false,
    }
}

/// Whether an unreadable document can be an Ingress, a class, or a release of ingress-nginx.
fn may_matter(invalid: &Invalid) -> bool {
    let kind = invalid.problem.object.as_ref().and_then(Kind::of);
    match &invalid.content {
        Value::String(text) => {
            has_ingress(text)
                || words_after("chart", text).any(|chart| chart.contains("ingress-nginx"))
        }
        content => {
            matches!(kind, Some(Kind::Ingress | Kind::IngressClass)) || content["kind"] == "Ingress"
        }
    }
}

/// In a text that cannot be parsed, such as a template, a field `kind` counts at any depth.
fn has_ingress(text: &str) -> bool {
    fn is_or_lists_ingress(value: &Value) -> bool {
        let mut items = list(value).chain(list(&value["items"]));
        value["kind"] == "Ingress" || items.any(is_or_lists_ingress)
    }
    text.contains("Ingress")
        && match parse_settings(text) {
            Value::String(_) => words_after("kind", text).any(|kind| kind == "Ingress"),
            documents => is_or_lists_ingress(&documents),
        }
}

/// The first word in the value of each field with this name, in any style of YAML or JSON.
fn words_after<'a>(name: &'a str, text: &'a str) -> impl Iterator<Item = &'a str> {
    let is_padding = |letter: char| letter.is_whitespace() || ['"', '\''].contains(&letter);
    text.split(name).skip(1).filter_map(move |rest| {
        let value = rest.trim_start_matches(is_padding).strip_prefix(':')?;
        let is_end = |letter: char| is_padding(letter) || [',', '}'].contains(&letter);
        value.trim_start_matches(is_padding).split(is_end).next()
    })
}

/// Whether an object installs a chart whose values mention an Ingress.
fn may_make_ingresses(document: &Document) -> bool {
    let is_deployer = ["HelmRelease", "Application", "HelmChart"].contains(&document.kind.as_str());
    is_deployer && {
        let spec = plain(&document.object["spec"]);
        spec.contains("\"ingress\":") || spec.contains("ingress:")
    }
}
