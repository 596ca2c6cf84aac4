//! A HelmRelease of Flux: its chart, its values and its patches.
//!
//! Source: fluxcd/helm-controller, `api/v2`, and fluxcd/pkg, `chartutil/values.go`.

use std::path::PathBuf;

use operator_objects::Document;
use serde_json::{Value, json};

use super::{Content, Deployment, Part, Surroundings, file_at, take};
use crate::input::chart::Release;
use crate::input::kustomization::DOWNLOAD;
use crate::input::programs::Job;
use crate::input::remote::Chart;
use crate::input::tree::{Tree, parse_settings};
use crate::objects::{list, text};

/// The result of `valuesFrom`.
#[derive(Default)]
struct Referenced {
    texts: Vec<String>,
    /// The flags for single values, which override all others.
    parameters: Vec<String>,
    /// All that decides the values for which the chart gets a variable.
    hidden: Vec<Value>,
}

pub(super) fn read(
    document: &Document,
    mut spec: Value,
    around: Surroundings<'_>,
) -> Option<Deployment> {
    let referenced = referenced_values(document, &mut spec, around);
    let mut rest = spec.clone();
    // The values of earlier versions stay in force, and only the cluster has them.
    let is_cumulative = document.object["spec"]["upgrade"]["preserveValues"] == true;
    let settings = referenced
        .zip(patches(&take(&mut rest, "postRenderers")))
        .filter(|_| !is_cumulative);
    let mut archive = None;
    let (chart, source) = if rest["chart"]["spec"]["sourceRef"]["kind"] == "GitRepository" {
        (local_chart(&mut rest, around.tree), None)
    } else {
        let (chart, source) = remote_chart(document, &mut rest, around)
            .filter(|_| settings.is_some())
            .unzip();
        let release = around.archive(document, chart.as_ref());
        let file = release.as_ref().and_then(|release| release.archive.clone());
        archive = chart.map(|chart| chart.repository).zip(file);
        (release, source)
    };
    let Some((mut release, (referenced, patches))) = chart.zip(settings) else {
        return Some(Deployment::unrendered(spec));
    };
    let target = take(&mut rest, "targetNamespace")
        .as_str()
        .map(str::to_owned);
    release.name = match (take(&mut rest, "releaseName"), &target) {
        (Value::String(name), _) => name,
        (_, Some(target)) => format!("{target}-{}", document.name),
        (_, None) => document.name.clone(),
    };
    release.namespace = target.unwrap_or_else(|| document.namespace.clone());
    rest["valuesFrom"] = referenced.hidden.into();
    let inline = take(&mut rest, "values");
    release.values = referenced.texts;
    release
        .values
        .extend((!inline.is_null()).then(|| inline.to_string()));
    release.parameters = referenced.parameters;
    release.patches = patches;
    if let Value::Object(mut metadata) = take(&mut rest, "commonMetadata") {
        metadata.insert("name".into(), "any".into());
        let patch = json!({"apiVersion": "v1", "kind": "Any", "metadata": metadata});
        release
            .patches
            .push(json!({"patch": patch.to_string(), "target": {"name": ".*"}}));
    }
    Some(Deployment {
        parts: vec![Part {
            folder: release.chart.clone(),
            namespace: Some(release.namespace.clone()),
            content: Content::Rendered(Job::Helm(release)),
            variables: Value::Null,
        }],
        rest,
        source,
        archive,
        ..Deployment::default()
    })
}

/// Also puts the content of each ConfigMap into `spec`. Returns `None` if values are missing that
/// can switch objects on or off.
fn referenced_values(
    release: &Document,
    spec: &mut Value,
    around: Surroundings<'_>,
) -> Option<Referenced> {
    let (mut all, mut is_complete) = (Referenced::default(), true);
    let references = spec.get_mut("valuesFrom").and_then(Value::as_array_mut);
    for reference in references.into_iter().flatten() {
        let key = reference["valuesKey"].as_str().unwrap_or("values.yaml");
        let source = around.find(reference, release);
        // A plan would print the content of a Secret.
        let map = source.filter(|map| {
            map.kind == "ConfigMap"
                && map.object["sops"].is_null()
                && !text(&map.object["data"][key]).starts_with(DOWNLOAD)
        });
        let content = map.and_then(|map| map.object["data"][key].as_str());
        match (content, reference["targetPath"].as_str()) {
            (Some(content), None) => {
                all.texts.push(content.to_owned());
                *reference = json!({"values": parse_settings(content)});
            }
            (Some(content), Some(path)) => {
                all.parameters
                    .push(parameter(path, content, reference["literal"] == true));
                reference["value"] = content.into();
            }
            (None, Some(path)) if !path.to_lowercase().ends_with("enabled") => {
                let name = format!("{}_{key}", text(&reference["name"]));
                let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
                all.parameters
                    .push(format!("--set-string={path}=${{{name}}}"));
                let fields = source.map(|source| {
                    [
                        &source.object["data"][key],
                        &source.object["stringData"][key],
                    ]
                });
                all.hidden.push(json!([reference, fields]));
            }
            // The repository has this ConfigMap, so it is certain that Flux finds no values.
            (None, _) if map.is_some() && reference["optional"] == true => {}
            (None, _) => is_complete = false,
        }
    }
    is_complete.then_some(all)
}

fn parameter(path: &str, value: &str, is_literal: bool) -> String {
    let quotes = ['"', '\''];
    let is_quoted = |quote: char| value.starts_with(quote) && value.ends_with(quote);
    if is_literal {
        format!("--set-literal={path}={value}")
    } else if quotes.into_iter().any(is_quoted) {
        format!("--set-string={path}={}", value.trim_matches(quotes))
    } else {
        format!("--set={path}={value}")
    }
}

/// The patches of `postRenderers`, without any field that could name a file. Returns `None` for
/// other renderers.
fn patches(renderers: &Value) -> Option<Vec<Value>> {
    let mut all = Vec::new();
    for renderer in list(renderers) {
        let mut fields = renderer["kustomize"].as_object()?.keys();
        fields
            .all(|name| name == "patches" || name == "images")
            .then_some(())?;
        let patches = list(&renderer["kustomize"]["patches"]);
        all.extend(
            patches.map(|patch| json!({"patch": text(&patch["patch"]), "target": patch["target"]})),
        );
    }
    Some(all)
}

fn local_chart(spec: &mut Value, tree: &Tree) -> Option<Release> {
    let chart = spec.pointer_mut("/chart/spec")?;
    let folder = tree.folder(take(chart, "chart").as_str()?)?;
    folder.join("Chart.yaml").is_file().then_some(())?;
    let is_optional = take(chart, "ignoreMissingValuesFiles") == true;
    let value_files: Vec<PathBuf> = list(&take(chart, "valuesFiles"))
        .map(|file| file_at(tree, file.as_str()?))
        .filter(|file| file.is_some() || !is_optional)
        .collect::<Option<_>>()?;
    Some(Release {
        chart: folder,
        replaces_defaults: !value_files.is_empty(),
        value_files,
        ..Release::default()
    })
}

/// Returns the chart of a HelmRelease, and the spec of the object that it names as its source.
fn remote_chart(
    release: &Document,
    spec: &mut Value,
    around: Surroundings<'_>,
) -> Option<(Chart, Value)> {
    let (own, reference) = (take(spec, "chart"), take(spec, "chartRef"));
    if own["kind"] == "OCIRepository" {
        return Some((artifact(&own["spec"])?, own["spec"].clone()));
    }
    let reference = if reference.is_null() {
        &own["spec"]["sourceRef"]
    } else {
        &reference
    };
    let source = around.find(reference, release)?;
    let settings = &source.object["spec"];
    let chart = match &*source.kind {
        "OCIRepository" => artifact(settings)?,
        "HelmRepository" => listed_chart(&own["spec"], source)?,
        "HelmChart" => listed_chart(settings, around.find(&settings["sourceRef"], source)?)?,
        _ => return None,
    };
    Some((chart, settings.clone()))
}

/// The chart of an OCIRepository. A digest is taken to be that of the tag beside it.
fn artifact(settings: &Value) -> Option<Chart> {
    let (repository, name) = settings["url"].as_str()?.rsplit_once('/')?;
    let selected = &settings["ref"];
    selected["semverFilter"].is_null().then_some(())?;
    let tag = selected["tag"].as_str().unwrap_or("latest");
    let (tag, pinned) = tag
        .split_once('@')
        .map_or((tag, None), |(tag, digest)| (tag, Some(digest)));
    let digest = selected["digest"].as_str().or(pinned);
    let range = selected["semver"].as_str().filter(|_| digest.is_none());
    let chart = Chart {
        repository: repository.into(),
        name: name.into(),
        // A tag cannot have a plus sign, so Helm writes an underscore.
        version: range.map_or_else(|| tag.replace('_', "+"), str::to_owned),
        digest: digest.map(str::to_owned),
    };
    (range.is_some() || chart.is_exact()).then_some(chart)
}

fn listed_chart(chart: &Value, repository: &Document) -> Option<Chart> {
    (repository.kind == "HelmRepository" && chart["valuesFiles"].is_null()).then(|| Chart {
        repository: text(&repository.object["spec"]["url"]),
        name: text(&chart["chart"]),
        version: chart["version"].as_str().unwrap_or("*").to_owned(),
        digest: None,
    })
}
