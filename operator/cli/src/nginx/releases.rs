//! Finds the values of each release of the chart of ingress-nginx. [pure]

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Component, Path};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::Source;
use crate::helm_values::{parameter, set};
use crate::input::parse_settings;
use crate::objects::{list, plain};

const CHART: &str = "ingress-nginx";
/// Fields of `controller` by which a file of values is recognised, whatever its name is.
const TYPICAL_FIELDS: [&str; 6] = [
    "ingressClassResource",
    "admissionWebhooks",
    "allowSnippetAnnotations",
    "watchIngressWithoutClass",
    "publishService",
    "ingressClassByName",
];

/// The fields of a Kustomization that change other objects.
const PATCHES: [&str; 4] = [
    "patches",
    "patchesStrategicMerge",
    "patchesJson6902",
    "replacements",
];
const IN_REPOSITORY: &str =
    "its chart is a folder of a repository, which can have other defaults and must be rendered";

/// One installation of the chart.
#[derive(Debug, PartialEq)]
pub(crate) struct Release {
    /// The object or the file that describes it.
    pub(crate) origin: String,
    /// The path of the file with its deployer. `None` for a file of values, and for Kustomize.
    pub(crate) deployed_in: Option<String>,
    /// `None` if the input does not tell.
    pub(crate) name: Option<String>,
    /// Likewise.
    pub(crate) namespace: Option<String>,
    /// The error says what the input lacks.
    pub(super) values: Result<Value, String>,
}

struct Finder<'a> {
    sources: &'a [Source<'a>],
    /// The files of values that a release names.
    used: RefCell<BTreeSet<&'a str>>,
}

/// Cost: O(r · s) for r releases and s sources.
pub(crate) fn releases(sources: &[Source<'_>]) -> Vec<Release> {
    let finder = Finder {
        sources,
        used: RefCell::default(),
    };
    let (mut found, mut unknown) = (Vec::new(), Vec::<&Source<'_>>::new());
    for source in sources {
        match finder.of_deployer(*source) {
            Some(releases) => found.extend(releases),
            None => unknown.extend(names_chart(source.object).then_some(source)),
        }
    }
    let used = finder.used.take();
    let files = sources.iter().filter(|source| !used.contains(source.path));
    let of_files: Vec<_> = files.filter_map(of_values_file).collect();
    // Such a tool probably passes these files.
    if of_files.is_empty() {
        found.extend(unknown.into_iter().map(|source| Release {
            origin: source.path.to_owned(),
            deployed_in: None,
            name: None,
            namespace: None,
            values: Err("its values have a form that this program does not read".into()),
        }));
    }
    found.extend(of_files);
    found.dedup();
    found
}

impl<'a> Finder<'a> {
    /// `None` for an object of another kind.
    fn of_deployer(&self, source: Source<'a>) -> Option<Vec<Release>> {
        let (object, spec) = (source.object, &source.object["spec"]);
        let group = object["apiVersion"].as_str().unwrap_or_default();
        let group = group.split('/').next().unwrap_or_default();
        let own_name = string(&object["metadata"]["name"]);
        let release = |name: Option<String>, namespace: Option<String>, values| Release {
            origin: format!("{} in {}", title(object), source.path),
            deployed_in: own_name.is_some().then(|| source.path.to_owned()),
            name: name.or_else(|| own_name.clone()),
            namespace,
            values,
        };
        let target = string(&spec["targetNamespace"]);
        let namespace = target
            .clone()
            .or_else(|| string(&object["metadata"]["namespace"]));
        let found = match (group, object["kind"].as_str()) {
            ("helm.toolkit.fluxcd.io", Some("HelmRelease")) => {
                let prefixed = target.zip(own_name.clone());
                let prefixed = prefixed.map(|(target, name)| format!("{target}-{name}"));
                let name = string(&spec["releaseName"]).or(prefixed);
                let values = self.is_of_flux(spec).then(|| {
                    let values = self.of_flux(source)?;
                    self.charts_of_flux(spec).try_for_each(ensure_original)?;
                    Ok(values)
                });
                values
                    .map(|values| release(name, namespace, values))
                    .into_iter()
                    .collect()
            }
            ("argoproj.io", Some("Application")) => {
                let all = list(&spec["sources"]).chain(spec.get("source"));
                let is_wrapper = |own: &Value| {
                    !own["helm"].is_null() && (is_repository(own) || is_chart(&own["path"]))
                };
                let own = all
                    .filter(|own| is_chart(&own["chart"]) || is_upstream(own) || is_wrapper(own));
                own.map(|own| {
                    let (helm, namespace) = (&own["helm"], &spec["destination"]["namespace"]);
                    let is_known = is_chart(&own["chart"]) || is_upstream(own);
                    let values = if is_known {
                        ensure_original(own.get("chart").unwrap_or(&own["repoURL"]))
                            .and_then(|()| self.of_argo(helm))
                    } else {
                        Err(IN_REPOSITORY.into())
                    };
                    release(string(&helm["releaseName"]), string(namespace), values)
                })
                .collect()
            }
            ("helm.cattle.io", Some("HelmChart")) if is_chart(&spec["chart"]) => {
                let values = ensure_original(&spec["chart"]).and_then(|()| self.of_k3s(object));
                vec![release(None, namespace, values)]
            }
            // Its chart has other defaults.
            ("helm.cattle.io", _) if own_name.as_deref() == Some("rke2-ingress-nginx") => {
                let values = Err("it changes a chart of the distribution".into());
                vec![release(None, namespace, values)]
            }
            _ if object["helmCharts"].is_array() => {
                let own = list(&object["helmCharts"]).filter(|chart| is_chart(&chart["name"]));
                own.map(|chart| {
                    let namespace = string(&chart["namespace"]).or(string(&object["namespace"]));
                    let values = ensure_original(&chart["name"])
                        .and_then(|()| self.of_kustomize(source, chart));
                    release(string(&chart["releaseName"]), namespace, values)
                })
                .collect()
            }
            // The source of a HelmRelease.
            ("source.toolkit.fluxcd.io", _) => Vec::new(),
            _ => return None,
        };
        Some(found)
    }

    fn is_of_flux(&self, spec: &Value) -> bool {
        let reference = &spec["chartRef"];
        let source = self.objects(&reference["kind"], &reference["name"]).next();
        match source.map(|source| &source["spec"]) {
            Some(source) => is_chart(&source["url"]) || is_chart(&source["chart"]),
            None => {
                is_chart(&spec["chart"]["spec"]["chart"])
                    || is_chart(&reference["name"])
                    || !reference.is_null() && has_typical_field(&spec["values"])
            }
        }
    }

    /// The fields that can name the chart of a HelmRelease.
    fn charts_of_flux<'s>(&'s self, spec: &'s Value) -> impl Iterator<Item = &'s Value> {
        let reference = &spec["chartRef"];
        let source: Option<&'s Value> = self.objects(&reference["kind"], &reference["name"]).next();
        let of_source = source.map(|source| [&source["spec"]["url"], &source["spec"]["chart"]]);
        of_source
            .into_iter()
            .flatten()
            .chain([&spec["chart"]["spec"]["chart"]])
    }

    /// Source: fluxcd/pkg, `chartutil/values.go`.
    fn of_flux(&self, release: Source<'a>) -> Result<Value, String> {
        let (mut values, spec) = (json!({}), &release.object["spec"]);
        let chart = &spec["chart"]["spec"];
        if chart["sourceRef"]["kind"] == "GitRepository"
            || chart["chart"]
                .as_str()
                .is_some_and(|name| name.contains('/'))
        {
            return Err(IN_REPOSITORY.into());
        }
        if !chart["valuesFiles"].is_null() || !chart["valuesFile"].is_null() {
            return Err("its valuesFiles are not read".into());
        }
        let mut parameters = Vec::new();
        for reference in list(&spec["valuesFrom"]) {
            let content = self.referenced(release, reference);
            match (reference["targetPath"].as_str(), content) {
                (None, content) => add(&mut values, &content?)?,
                (Some(path), Ok(content)) => parameters.push((path, parameter(&plain(&content)))),
                // No request depends on it.
                (Some("controller.maxmindLicenseKey"), Err(_)) => {}
                (Some(_), Err(error)) => return Err(error),
            }
        }
        add(&mut values, &spec["values"])?;
        for (path, value) in parameters {
            set(&mut values, path, value)?;
        }
        if list(&spec["postRenderers"]).next().is_some() {
            return Err("its postRenderers can change any object".into());
        }
        Ok(values)
    }

    fn referenced(&self, release: Source<'a>, reference: &Value) -> Result<Value, String> {
        // With --render, the content is there already.
        if let Some(content) = reference.get("values").or(reference.get("value")) {
            return Ok(content.clone());
        }
        let (kind, name) = (&reference["kind"], &reference["name"]);
        let key = reference["valuesKey"].as_str().unwrap_or("values.yaml");
        let namespace = &release.object["metadata"]["namespace"];
        let plain_text = self.objects(kind, name).filter(|own| {
            let other = &own["metadata"]["namespace"];
            own["sops"].is_null() && (other == namespace || other.is_null() || namespace.is_null())
        });
        let content = |own: &Value| {
            if *kind != "Secret" {
                return own["data"].get(key).cloned();
            }
            own["stringData"].get(key).cloned().or_else(|| {
                let bytes = STANDARD.decode(own["data"][key].as_str()?.replace('\n', ""));
                String::from_utf8(bytes.ok()?).ok().map(Value::String)
            })
        };
        let mut written: Vec<_> = plain_text.filter_map(content).collect();
        written.dedup();
        match &written[..] {
            [only] => Ok(only.clone()),
            [] => self.generated(release, name, key).ok_or_else(|| {
                format!(
                    "the input lacks the key {key} of the {} {}",
                    plain(kind),
                    plain(name)
                )
            }),
            _ => Err(format!(
                "the input has the {} {} twice",
                plain(kind),
                plain(name)
            )),
        }
    }

    /// The file from which a Kustomization beside the release makes a key of a ConfigMap.
    fn generated(&self, release: Source<'a>, name: &Value, key: &str) -> Option<Value> {
        let folder = Path::new(release.path).parent()?;
        let beside = |source: &&Source<'_>| Path::new(source.path).parent() == Some(folder);
        let kustomizations = self.sources.iter().filter(beside);
        let mut generators = kustomizations.flat_map(|own| list(&own.object["configMapGenerator"]));
        let generator = generators.find(|generator| generator["name"] == *name)?;
        let file = list(&generator["files"]).find_map(|entry| {
            let entry = entry.as_str()?;
            let (own_key, file) = entry.split_once('=').unwrap_or((entry, entry));
            Path::new(own_key).ends_with(key).then_some(file)
        })?;
        self.file(&folder.join(file)).ok()
    }

    fn of_argo(&self, helm: &Value) -> Result<Value, String> {
        let mut values = json!({});
        for file in list(&helm["valueFiles"]) {
            match file.as_str() {
                // With --render, the content is there already.
                None => add(&mut values, &file["values"])?,
                // The defaults of the chart.
                Some("values.yaml") => {}
                Some(name) => {
                    let path = name.strip_prefix('$').and_then(|rest| rest.split_once('/'));
                    let (_, path) = path.ok_or_else(|| format!("the input lacks {name}"))?;
                    add(&mut values, &self.file(Path::new(path))?)?;
                }
            }
        }
        add(
            &mut values,
            helm.get("valuesObject").unwrap_or(&helm["values"]),
        )?;
        for entry in list(&helm["parameters"]) {
            set(
                &mut values,
                &plain(&entry["name"]),
                parameter(&plain(&entry["value"])),
            )?;
        }
        if !helm["fileParameters"].is_null() {
            return Err("its fileParameters are not read".into());
        }
        Ok(values)
    }

    fn of_kustomize(&self, kustomization: Source<'a>, chart: &Value) -> Result<Value, String> {
        let mut values = json!({});
        let file =
            |name: &Value| self.file(&Path::new(kustomization.path).with_file_name(plain(name)));
        if chart
            .get("valuesMerge")
            .is_some_and(|mode| mode != "override")
        {
            return Err("its valuesMerge is not read".into());
        }
        if PATCHES
            .iter()
            .any(|field| !kustomization.object[field].is_null())
        {
            return Err("the Kustomization patches its objects; pass the output of `kustomize build --enable-helm`".into());
        }
        if let Some(name) = chart.get("valuesFile") {
            add(&mut values, &file(name)?)?;
        }
        add(&mut values, &chart["valuesInline"])?;
        for name in list(&chart["additionalValuesFiles"]) {
            add(&mut values, &file(name)?)?;
        }
        Ok(values)
    }

    fn of_k3s(&self, chart: &Value) -> Result<Value, String> {
        let (mut values, spec, kind) = (json!({}), &chart["spec"], json!("HelmChartConfig"));
        let configs = self.objects(&kind, &chart["metadata"]["name"]);
        for own in [spec]
            .into_iter()
            .chain(configs.map(|config| &config["spec"]))
        {
            if !own["valuesSecrets"].is_null() {
                return Err("its valuesSecrets are not read".into());
            }
            add(&mut values, &own["valuesContent"])?;
            add(&mut values, &own["values"])?;
        }
        for (path, value) in spec["set"].as_object().into_iter().flatten() {
            set(&mut values, path, parameter(&plain(value)))?;
        }
        Ok(values)
    }

    fn objects<'s>(
        &'s self,
        kind: &'s Value,
        name: &'s Value,
    ) -> impl Iterator<Item = &'a Value> + use<'s, 'a> {
        let all = self.sources.iter().map(|source| source.object);
        all.filter(move |own| {
            name.is_string() && own["kind"] == *kind && own["metadata"]["name"] == *name
        })
    }

    /// The only file whose path ends with this one.
    fn file(&self, path: &Path) -> Result<Value, String> {
        let wanted = names(path);
        let mut found = self
            .sources
            .iter()
            .filter(|source| names(Path::new(source.path)).ends_with(&wanted));
        match (found.next(), found.next()) {
            (Some(only), None) => {
                self.used.borrow_mut().insert(only.path);
                Ok(only.object.clone())
            }
            (None, _) => Err(format!(
                "the input lacks {}, or it is not YAML",
                path.display()
            )),
            (Some(_), Some(_)) => Err(format!("the input has {} twice", path.display())),
        }
    }
}

/// A file that nothing names: the values of the chart, or those of a chart that depends on it.
fn of_values_file(source: &Source<'_>) -> Option<Release> {
    let object = Some(source.object).filter(|object| object["kind"].is_null())?;
    let controller = &object["controller"];
    // The chart of F5 has the same top level.
    let is_of_f5 =
        !controller["nginxplus"].is_null() || controller["config"]["entries"].is_object();
    let is_named = controller.is_object() && !is_of_f5 && source.path.contains("nginx");
    let own = Some(object).filter(|object| is_named || has_typical_field(object));
    let values = own.or(object
        .get(CHART)
        .filter(|own| own["controller"].is_object()))?;
    Some(Release {
        origin: source.path.to_owned(),
        deployed_in: None,
        name: None,
        namespace: None,
        values: Ok(values.clone()),
    })
}

/// Merges values, or their text.
fn add(values: &mut Value, more: &Value) -> Result<(), String> {
    match more.as_str().map_or_else(|| more.clone(), parse_settings) {
        Value::Null => {}
        more @ Value::Object(_) => overlay(values, more),
        _ => return Err("a part of its values is not a map in YAML".into()),
    }
    Ok(())
}

/// Unlike a merge patch, it keeps each null, because that removes a default of the chart.
fn overlay(values: &mut Value, more: Value) {
    match (values.as_object_mut(), more) {
        (Some(fields), Value::Object(more)) => {
            for (name, value) in more {
                overlay(fields.entry(name).or_insert(Value::Null), value);
            }
        }
        (_, more) => *values = more,
    }
}

/// Whether a Kustomization, or a second manifest, can change the deployer of a release.
pub(super) fn may_be_patched(release: &Release, sources: &[Source<'_>]) -> bool {
    let Some((title_of_release, _)) = release
        .origin
        .split_once(" in ")
        .filter(|_| release.deployed_in.is_some())
    else {
        return false;
    };
    let kind = title_of_release.split(' ').next().unwrap_or_default();
    let has_patch = |object: &Value| {
        let patches = PATCHES.iter().map(|field| object[field].to_string());
        patches
            .into_iter()
            .any(|text| text.contains(kind) && text.contains("values"))
    };
    let namesakes = sources
        .iter()
        .filter(|source| title(source.object) == title_of_release);
    namesakes.count() > 1
        || sources
            .iter()
            .any(|source| has_patch(source.object) || has_patch(&source.object["spec"]))
}

fn has_typical_field(values: &Value) -> bool {
    let controller = &values["controller"];
    let is_of_other = ["haproxy", "kong", "traefik"].iter().any(|name| {
        controller["ingressClassResource"]
            .to_string()
            .contains(name)
    });
    !is_of_other
        && TYPICAL_FIELDS
            .iter()
            .any(|field| controller.get(field).is_some())
}

fn is_chart(name: &Value) -> bool {
    name.as_str().is_some_and(|name| name.ends_with(CHART))
}

/// Fails for a chart that is derived from that of ingress-nginx, such as `rke2-ingress-nginx`.
fn ensure_original(chart: &Value) -> Result<(), String> {
    let name = chart.as_str().and_then(|path| path.rsplit('/').next());
    match name.filter(|name| is_chart(chart) && *name != CHART) {
        Some(name) => Err(format!(
            "its chart {name} can have other defaults than {CHART}"
        )),
        None => Ok(()),
    }
}

/// Whether a source of Argo CD is a repository or an artifact with the name of the chart.
fn is_repository(source: &Value) -> bool {
    let url = source["repoURL"].as_str().unwrap_or_default();
    source["chart"].is_null() && url.trim_end_matches(".git").ends_with(CHART)
}

/// Whether it is the chart in a registry, or in the repository of ingress-nginx.
fn is_upstream(source: &Value) -> bool {
    let url = source["repoURL"].as_str().unwrap_or_default();
    is_repository(source) && (url.starts_with("oci://") || url.contains("kubernetes/ingress-nginx"))
}

/// Whether a field `chart` at any depth names the chart.
fn names_chart(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(names_chart),
        Value::Object(fields) => fields.iter().any(|(name, field)| match name.as_str() {
            "chart" if is_chart(field) => true,
            // Rendered objects have a label with that name.
            "labels" | "matchLabels" => false,
            _ => names_chart(field),
        }),
        _ => false,
    }
}

/// The names in a path, without `.` and `..`.
fn names(path: &Path) -> Vec<&std::ffi::OsStr> {
    let mut names = Vec::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => names.push(name),
            Component::ParentDir => drop(names.pop()),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    names
}

fn title(object: &Value) -> String {
    let kind = object["kind"].as_str().unwrap_or("Kustomization");
    format!("{kind} {}", plain(&object["metadata"]["name"]))
        .trim_end()
        .to_owned()
}

fn string(value: &Value) -> Option<String> {
    value
        .as_str()
        .filter(|text| !text.is_empty())
        .map(str::to_owned)
}
