//! Stages a Kustomization, so that Kustomize needs neither the network nor another program.
//!
//! Kustomize itself keeps files inside the folder of their Kustomization. It does not restrict
//! folders and URLs, so this module checks these.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use serde_json::{Map, Value, json};

use super::chart::Release;
use super::remote::Chart;
use super::stage::{Omitted, Stage};
use super::tree::{Tree, normalized};
use crate::objects::{list, text};

pub(super) const NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
/// The fields that can name files, but no folder and no program. Kustomize ignores their case.
#[rustfmt::skip] // a list
const PLAIN: [&str; 25] = [
    "apiVersion", "kind", "metadata", "openapi", "namePrefix", "nameSuffix", "namespace",
    "commonLabels", "labels", "commonAnnotations", "patchesStrategicMerge", "patchesJson6902",
    "patches", "images", "imageTags", "replacements", "replicas", "vars", "sortOptions", "crds",
    "configMapGenerator", "secretGenerator", "generatorOptions", "configurations", "buildMetadata",
];
/// The fields, at any depth, below which no text is a path.
#[rustfmt::skip] // a list
const DATA: [&str; 7] = [
    "metadata", "annotations", "commonAnnotations", "commonLabels", "labels", "literals", "sourceValue",
];
/// The fields that change only pods, or add only ConfigMaps and Secrets.
#[rustfmt::skip] // a list
const WITHOUT_ROUTING: [&str; 6] = [
    "images", "imagetags", "replicas", "configmapgenerator", "secretgenerator", "generatoroptions",
];
/// The settings of a chart that the plan applies, or that change no route.
#[rustfmt::skip] // a list
const CHART_FIELDS: [&str; 13] = [
    "apiVersion", "kind", "metadata", "name", "repo", "version", "releaseName", "namespace",
    "valuesFile", "valuesInline", "additionalValuesFiles", "includeCRDs", "skipTests",
];
/// The start of the variable that takes the place of a downloaded file.
pub(super) const DOWNLOAD: &str = "${download_";
/// The subfolder for files that a Kustomization takes from other folders.
const BORROWED: &str = ".borrowed";

/// The arguments of `kustomize build`.
#[derive(Default)]
pub(super) struct Build {
    pub(super) folder: PathBuf,
    /// For a folder without a Kustomization.
    pub(super) resources: Vec<PathBuf>,
    /// What Flux or Argo CD adds to the Kustomization.
    pub(super) fields: Map<String, Value>,
}

/// What a Kustomization reads, with those that it includes.
pub(super) struct Inputs<'a> {
    pub(super) stage: Stage,
    /// The Kustomizations and the folders of charts.
    pub(super) folders: BTreeSet<PathBuf>,
    /// Whether the output can differ from the manifests among the inputs.
    pub(super) transforms: bool,
    /// Whether remote charts are looked up.
    has_charts: bool,
    /// The charts whose output a Kustomization expects at a place.
    releases: BTreeMap<PathBuf, Release>,
    /// The Kustomization that is being read.
    current: Level,
    levels: BTreeMap<PathBuf, Level>,
    /// For each Kustomization, those that can change its output: its users and its components.
    above: BTreeMap<PathBuf, BTreeSet<PathBuf>>,
    waiting: Vec<PathBuf>,
    tree: &'a Tree,
}

/// One Kustomization.
#[derive(Default)]
struct Level {
    /// Its omitted parts, and its settings that can change such parts.
    omitted: Omitted,
    /// Whether a value of one object can go into another one.
    copies_values: bool,
    /// The files that take the place of its charts and generators.
    resources: Vec<String>,
}

pub(super) fn file_in(folder: &Path) -> Option<PathBuf> {
    let mut files = NAMES.iter().map(|name| folder.join(name));
    files.find(|file| file.is_file())
}

pub(super) fn is_component(folder: &Path, tree: &Tree) -> bool {
    let settings = file_in(folder).and_then(|file| tree.settings(&file).ok());
    settings.is_some_and(|settings| settings["kind"] == "Component")
}

impl Build {
    pub(super) fn of(folder: &Path) -> Self {
        Self {
            folder: folder.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn inputs<'a>(&self, tree: &'a Tree) -> Inputs<'a> {
        let mut inputs = Inputs::new(tree);
        inputs.add_all(self);
        inputs
    }

    /// The files for a run, with the remote charts that the user provides.
    pub(super) fn stage(&self, tree: &Tree) -> (Stage, BTreeMap<PathBuf, Release>) {
        let mut inputs = Inputs {
            has_charts: true,
            ..Inputs::new(tree)
        };
        inputs.add_all(self);
        let levels = inputs.levels.iter();
        let lacking = levels.filter(|(_, level)| !level.omitted.names.is_empty());
        inputs.stage.omitted = lacking
            .map(|(folder, _)| (folder.clone(), inputs.omitted_in(folder)))
            .collect();
        (inputs.stage, inputs.releases)
    }
}

impl<'a> Inputs<'a> {
    fn new(tree: &'a Tree) -> Self {
        Self {
            stage: Stage::default(),
            folders: BTreeSet::new(),
            transforms: false,
            has_charts: false,
            releases: BTreeMap::new(),
            current: Level::default(),
            levels: BTreeMap::new(),
            above: BTreeMap::new(),
            waiting: Vec::new(),
            tree,
        }
    }

    fn add_all(&mut self, build: &Build) {
        self.folders.insert(build.folder.clone());
        self.add_level(build);
        while let Some(folder) = self.waiting.pop() {
            self.add_level(&Build::of(&folder));
        }
    }

    fn add_level(&mut self, build: &Build) {
        let result = self.add(build);
        self.stage.refuse_on(result);
        let level = std::mem::take(&mut self.current);
        self.levels.insert(build.folder.clone(), level);
    }

    /// The omitted parts of a Kustomization, with the settings of all that can change them.
    fn omitted_in(&self, folder: &Path) -> Omitted {
        let mut all = Omitted {
            names: self.levels[folder].omitted.names.clone(),
            ..Omitted::default()
        };
        let (mut waiting, mut seen) = (vec![folder], BTreeSet::from([folder]));
        while let Some(folder) = waiting.pop() {
            let level = &self.levels[folder];
            all.settings.extend(level.omitted.settings.iter().cloned());
            all.files.extend(level.omitted.files.iter().cloned());
            if level.copies_values {
                all.files.extend(self.stage.inputs.iter().cloned());
            }
            let above = self.above.get(folder).into_iter().flatten();
            waiting.extend(
                above
                    .map(PathBuf::as_path)
                    .filter(|above| seen.insert(*above)),
            );
        }
        all
    }

    fn add(&mut self, build: &Build) -> anyhow::Result<()> {
        let mut checked = Map::new();
        for (name, value) in self.fields(build)? {
            let result = self.add_field(&build.folder, &name, value);
            checked.extend(
                self.stage
                    .refuse_on(result)
                    .flatten()
                    .map(|value| (name, value)),
            );
        }
        // Kustomize refuses a Kustomization without fields, so the list is always there.
        let name = checked
            .keys()
            .find(|name| name.eq_ignore_ascii_case("resources"));
        let name = name.cloned().unwrap_or_else(|| "resources".into());
        if let Value::Array(resources) = checked.entry(name).or_insert(json!([])) {
            resources.extend(self.current.resources.drain(..).map(Value::from));
        }
        let place = build.folder.join(NAMES[0]);
        self.stage.add_settings(place, checked.into());
        Ok(())
    }

    fn fields(&mut self, build: &Build) -> anyhow::Result<Map<String, Value>> {
        let mut fields = Map::new();
        if let Some(file) = file_in(&build.folder) {
            self.stage.depend_on(&file, self.tree)?;
            fields = serde_json::from_value(self.tree.settings(&file)?)?;
        } else {
            let paths = build.resources.iter().map(|path| path.to_string_lossy());
            fields.insert("resources".into(), paths.collect());
        }
        for (name, added) in &build.fields {
            match (fields.get_mut(name), added.clone()) {
                (Some(Value::Array(own)), Value::Array(added)) => own.extend(added),
                (Some(Value::Object(own)), Value::Object(added)) => own.extend(added),
                (_, added) => _ = fields.insert(name.clone(), added),
            }
        }
        Ok(fields)
    }

    /// Returns the value that Kustomize gets.
    fn add_field(
        &mut self,
        folder: &Path,
        name: &str,
        mut value: Value,
    ) -> anyhow::Result<Option<Value>> {
        let field = name.to_ascii_lowercase();
        if !["apiversion", "kind", "metadata", "resources"].contains(&&*field) {
            self.transforms = true;
            if field != "helmcharts" && !WITHOUT_ROUTING.contains(&&*field) {
                self.current.omitted.settings.push(json!({name: value}));
            }
        }
        self.current.copies_values |= ["replacements", "vars", "transformers"].contains(&&*field);
        let add_item = match &*field {
            "resources" | "bases" => Self::add_resource,
            "components" => Self::add_component,
            "generators" => Self::add_generators,
            "transformers" | "validators" => Self::add_transformers,
            "helmcharts" | "helmchartinflationgenerator" => {
                ensure!(value.is_array() || value.is_null(), "{name} must be a list");
                list(&value).for_each(|chart| self.add_chart(folder, chart));
                return Ok(None);
            }
            "helmglobals" => {
                self.current.omitted.names.insert("helmGlobals".into());
                return Ok(None);
            }
            _ if WITHOUT_ROUTING.contains(&&*field) => {
                let files = self.current.omitted.files.clone();
                self.add_named_files(folder, name, &mut value)?;
                self.current.omitted.files = files;
                return Ok(Some(value));
            }
            _ if PLAIN.iter().any(|plain| plain.eq_ignore_ascii_case(name)) => {
                self.add_named_files(folder, name, &mut value)?;
                return Ok(Some(value));
            }
            _ => bail!("a Kustomization has the unknown field {name:?}"),
        };
        ensure!(value.is_array() || value.is_null(), "{name} must be a list");
        let mut items = Vec::new();
        for item in list(&value).filter(|item| !item.is_null()) {
            let result = add_item(self, folder, &text(item));
            items.extend(self.stage.refuse_on(result).into_iter().flatten());
        }
        Ok(Some(items.into()))
    }

    fn add_resource(&mut self, folder: &Path, item: &str) -> anyhow::Result<Vec<String>> {
        let path = normalized(&folder.join(item));
        if is_remote(item) && !path.exists() {
            self.transforms = true;
            self.current.omitted.names.insert(item.to_owned());
            self.current.omitted.settings.push(item.into());
            Ok(Vec::new())
        } else if path.is_file() {
            Ok(vec![self.add_file(folder, &path)?])
        } else {
            self.add_folder(folder, item)
        }
    }

    /// A component changes the other objects, so it cannot be omitted.
    fn add_component(&mut self, folder: &Path, item: &str) -> anyhow::Result<Vec<String>> {
        ensure!(!is_remote(item), "the plan does not download {item}");
        let items = self.add_folder(folder, item)?;
        let component = normalized(&folder.join(item)).canonicalize()?;
        self.above
            .entry(folder.to_owned())
            .or_default()
            .insert(component);
        Ok(items)
    }

    fn add_folder(&mut self, folder: &Path, item: &str) -> anyhow::Result<Vec<String>> {
        let path = normalized(&folder.join(item));
        let path = path.canonicalize().with_context(|| {
            format!(
                "read {item} of the Kustomization in {}",
                self.tree.shown(folder)
            )
        })?;
        self.tree.ensure_contains(&path)?;
        ensure!(
            file_in(&path).is_some(),
            "{} has no Kustomization",
            self.tree.shown(&path)
        );
        self.folders.insert(path.clone());
        if !self.levels.contains_key(&path) && !self.waiting.contains(&path) && path != folder {
            self.waiting.push(path.clone());
        }
        self.above
            .entry(path.clone())
            .or_default()
            .insert(folder.to_owned());
        Ok(vec![relative(folder, &path)])
    }

    /// Another program, such as KSOPS, only adds objects here, so the others can do without it.
    fn add_generators(&mut self, folder: &Path, item: &str) -> anyhow::Result<Vec<String>> {
        let mut files = Vec::new();
        for plugin in self.plugins(folder, item)? {
            if is_built_in(&plugin) {
                files.push(self.add_plugin(folder, plugin)?);
            } else if plugin["kind"] == "HelmChartInflationGenerator" {
                self.add_chart(folder, &plugin);
            } else if let Some(encrypted) = self.encrypted_files(folder, &plugin) {
                for file in encrypted {
                    let name = self.add_file(folder, &file)?;
                    self.current.resources.push(name);
                }
            } else {
                self.current.omitted.settings.push(plugin.clone());
                let name = format!("the generator {}", text(&plugin["kind"]));
                self.current.omitted.names.insert(name);
                self.add_omitted_files(folder, &plugin);
            }
        }
        Ok(files)
    }

    fn add_transformers(&mut self, folder: &Path, item: &str) -> anyhow::Result<Vec<String>> {
        let plugins = self.plugins(folder, item)?;
        self.current
            .omitted
            .settings
            .extend(plugins.iter().cloned());
        plugins
            .into_iter()
            .map(|plugin| self.add_plugin(folder, plugin))
            .collect()
    }

    /// An item is a file, or the text of one. A folder could compute URLs for its plugins.
    fn plugins(&mut self, folder: &Path, item: &str) -> anyhow::Result<Vec<Value>> {
        let path = normalized(&folder.join(item));
        let content = if path.is_file() {
            self.stage.depend_on(&path, self.tree)?;
            self.tree.text(&path)?
        } else {
            ensure!(
                item.contains("apiVersion"),
                "{item} is not a file; the plan takes plugins only from files"
            );
            item.to_owned()
        };
        let documents = operator_objects::manifest::parse(&content).into_iter();
        documents
            .map(|document| match document {
                Ok(document) => Ok(document.object),
                Err(error) => bail!("a plugin of a Kustomization: {}", error.message),
            })
            .collect()
    }

    fn add_plugin(&mut self, folder: &Path, mut plugin: Value) -> anyhow::Result<String> {
        ensure!(
            is_built_in(&plugin),
            "the plan does not run the plugin {}",
            text(&plugin["kind"])
        );
        self.add_named_files(folder, "", &mut plugin)?;
        let name = format!("./{BORROWED}/{}.json", self.stage.len());
        self.stage
            .add_settings(normalized(&folder.join(&name)), plugin);
        Ok(name)
    }

    /// The files of KSOPS, if it only decrypts the values of Secrets. The plan can do without those.
    fn encrypted_files(&self, folder: &Path, plugin: &Value) -> Option<Vec<PathBuf>> {
        let mut fields = plugin.as_object()?.keys();
        let is_plain =
            fields.all(|name| ["apiVersion", "kind", "metadata", "files"].contains(&&**name));
        (plugin["kind"] == "ksops" && is_plain).then_some(())?;
        let files = list(&plugin["files"]).map(|name| {
            let file = normalized(&folder.join(name.as_str()?));
            let text = self.tree.text(&file).ok()?;
            let documents = operator_objects::manifest::parse(&text);
            let is_secret = |document: &Result<operator_objects::Document, _>| {
                document.as_ref().is_ok_and(|document| {
                    document.kind == "Secret" && !document.object["sops"].is_null()
                })
            };
            // These annotations ask Kustomize to merge or to rename the Secret.
            let is_final = !text.contains("kustomize.config.k8s.io/");
            (is_final && !documents.is_empty() && documents.iter().all(is_secret)).then_some(file)
        });
        files.collect()
    }

    /// With `--enable-helm`, a Kustomization could make Helm load plugins from the repository. So
    /// the plan runs Helm itself, or leaves the chart out.
    fn add_chart(&mut self, folder: &Path, settings: &Value) {
        if let Some(release) = self.release(folder, settings) {
            let name = format!("./{BORROWED}/chart-{}.yaml", self.releases.len());
            self.releases
                .insert(normalized(&folder.join(&name)), release);
            self.current.resources.push(name);
            return;
        }
        let name = text(&settings["name"]);
        let local = folder.join("charts").join(&name).canonicalize();
        if let Ok(local) = local
            && self.tree.contains(&local)
        {
            let files = self.tree.files_below(&local).unwrap_or_default();
            self.stage.inputs.extend(files.iter().cloned());
            self.current.omitted.files.extend(files);
            self.folders.insert(local);
        }
        self.current
            .omitted
            .names
            .insert(format!("the chart {name}"));
        self.current.omitted.settings.push(settings.clone());
        self.add_omitted_files(folder, settings);
    }

    fn release(&mut self, folder: &Path, settings: &Value) -> Option<Release> {
        self.has_charts.then_some(())?;
        let chart = Chart {
            repository: text(&settings["repo"]),
            name: text(&settings["name"]),
            version: text(&settings["version"]),
            digest: None,
        };
        let mut read = |name: &Value| {
            let file = normalized(&folder.join(name.as_str()?));
            self.stage.depend_on(&file, self.tree).ok()?;
            self.tree.text(&file).ok()
        };
        let mut values: Vec<_> = settings
            .get("valuesFile")
            .map(&mut read)
            .into_iter()
            .collect();
        values.extend(
            settings
                .get("valuesInline")
                .map(|inline| Some(inline.to_string())),
        );
        values.extend(list(&settings["additionalValuesFiles"]).map(read));
        let values: Option<Vec<String>> = values.into_iter().collect();
        let is_complete = values.is_some()
            && !folder.join("charts").exists()
            && settings
                .as_object()?
                .keys()
                .all(|name| CHART_FIELDS.contains(&&**name));
        let user = format!("{} in {}", chart.name, self.tree.name(folder));
        let archive = self
            .tree
            .charts
            .archive(&user, is_complete.then_some(&chart))?;
        Some(Release {
            name: settings["releaseName"]
                .as_str()
                .unwrap_or("release-name")
                .into(),
            namespace: settings["namespace"].as_str().unwrap_or("default").into(),
            values: values?,
            ..Release::of_archive(&chart, archive)
        })
    }

    /// Records each file that a text in the settings of an omitted part names.
    fn add_omitted_files(&mut self, folder: &Path, settings: &Value) {
        if let Some(name) = settings.as_str() {
            let file = normalized(&folder.join(name));
            if file.is_file() && self.stage.depend_on(&file, self.tree).is_ok() {
                self.current.omitted.files.insert(file);
            }
        }
        let fields = settings.as_object().into_iter().flat_map(Map::values);
        for inner in fields.chain(list(settings)) {
            self.add_omitted_files(folder, inner);
        }
    }

    /// Stages each file that a text in `value` names, and refuses URLs. `field` has the value.
    fn add_named_files(
        &mut self,
        folder: &Path,
        field: &str,
        value: &mut Value,
    ) -> anyhow::Result<()> {
        // Go takes some other letters for ASCII ones.
        ensure!(
            field.is_ascii(),
            "a Kustomization has the unknown field {field:?}"
        );
        match value {
            _ if DATA.contains(&field) => {}
            Value::String(text) => {
                let has_key = field.eq_ignore_ascii_case("files");
                let start = text.find('=').filter(|_| has_key).map_or(0, |at| at + 1);
                let name = text[start..].to_owned();
                let scheme = name
                    .split_once(':')
                    .map(|(scheme, _)| scheme.to_ascii_lowercase());
                if matches!(scheme.as_deref(), Some("http" | "https")) {
                    ensure!(has_key, "the plan does not download {name}");
                    *text = self.add_download(folder, &text[..start], &name)?;
                    return Ok(());
                }
                let path = normalized(&folder.join(&name));
                if path.is_file() {
                    let staged = self.add_file(folder, &path)?;
                    self.current.omitted.files.insert(path);
                    // Any other text may be a name that only happens to be that of a file.
                    if name.contains("..") {
                        text.replace_range(start.., &staged);
                    }
                }
            }
            Value::Array(items) => {
                for item in items {
                    self.add_named_files(folder, field, item)?;
                }
            }
            Value::Object(fields) => {
                for (name, inner) in fields {
                    self.add_named_files(folder, name, inner)?;
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
        Ok(())
    }

    /// Returns an entry of a generator's `files` that has a variable in place of the content of a
    /// URL. `key` is empty, or ends with its `=`.
    fn add_download(&mut self, folder: &Path, key: &str, url: &str) -> anyhow::Result<String> {
        let key = key
            .strip_suffix('=')
            .or(url.rsplit('/').next())
            .unwrap_or_default();
        ensure!(
            key.chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)),
            "the plan does not download {url}"
        );
        let name = format!("./{BORROWED}/{}.txt", self.stage.len());
        let digest = blake3::hash(url.as_bytes()).to_hex();
        let content = format!("{DOWNLOAD}{}}}", &digest[..12]);
        self.stage
            .add_text(normalized(&folder.join(&name)), content);
        Ok(format!("{key}={name}"))
    }

    /// Returns its path for the Kustomization. As in Flux, it can be in any folder.
    fn add_file(&mut self, folder: &Path, file: &Path) -> anyhow::Result<String> {
        let name = file.file_name().unwrap_or_default();
        // So each Kustomization in the stage is a checked one, also where case does not count.
        let upper_case = name.to_string_lossy().to_uppercase();
        ensure!(
            NAMES
                .iter()
                .all(|own| own.to_lowercase() != upper_case.to_lowercase()),
            "{} is used as a plain file; name its folder",
            self.tree.shown(file)
        );
        let place = if file.starts_with(folder) {
            file.to_owned()
        } else {
            // The name becomes a key of a generated ConfigMap.
            folder
                .join(BORROWED)
                .join(self.stage.len().to_string())
                .join(name)
        };
        let name = relative(folder, &place);
        self.stage.copy(file, place, self.tree)?;
        Ok(name)
    }
}

fn is_built_in(plugin: &Value) -> bool {
    plugin["apiVersion"] == "builtin" && plugin["kind"] != "HelmChartInflationGenerator"
}

fn is_remote(item: &str) -> bool {
    item.contains([':', '?']) || item.starts_with("github.com/")
}

/// The result begins with a dot, so Kustomize does not take it for a URL.
fn relative(folder: &Path, path: &Path) -> String {
    let mut steps = folder.ancestors().enumerate();
    let found = steps.find_map(|(up, above)| Some((up, path.strip_prefix(above).ok()?)));
    let (up, rest) = found.unwrap_or((0, path));
    format!("./{}{}", "../".repeat(up), rest.display())
}
