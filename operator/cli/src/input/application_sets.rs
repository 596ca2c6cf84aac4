//! Generates the Applications of an ApplicationSet, if the repository alone decides them.
//!
//! Source: Argo CD, `docs/operator-manual/applicationset/Generators*.md`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use operator_objects::{Document, manifest};
use serde_json::{Value, json};

use super::patterns;
use super::templates::{Syntax, normalize};
use super::tree::{Tree, parse_settings};
use crate::helm_values::merge;
use crate::objects::{list, text};

/// Applications of one set. A matrix multiplies them.
const APPLICATIONS_MAX: usize = 2_000;

/// The result of an ApplicationSet.
pub(super) struct Generated {
    pub(super) applications: Vec<Document>,
    /// The files that its generators have read.
    pub(super) files: Vec<PathBuf>,
    /// The settings that the generation does not apply.
    pub(super) rest: Value,
}

struct Generators<'a> {
    tree: &'a Tree,
    syntax: Syntax,
    files: Vec<PathBuf>,
    /// The revisions that git generators read, if they are not those of the template.
    revisions: BTreeSet<String>,
}

/// Returns `None` for any other object, and for a set that needs a cluster or another service.
pub(super) fn generate(document: &Document, tree: &Tree) -> Option<Generated> {
    if (&*document.group, &*document.kind) != ("argoproj.io", "ApplicationSet") {
        return None;
    }
    let spec = &document.object["spec"];
    let syntax = if spec["goTemplate"] == true {
        Syntax::Go
    } else {
        Syntax::Plain
    };
    let mut generators = Generators {
        tree,
        syntax,
        files: Vec::new(),
        revisions: BTreeSet::new(),
    };
    let mut applications = Vec::new();
    for generator in spec["generators"].as_array()? {
        for parameters in generators.parameters(generator)? {
            (applications.len() < APPLICATIONS_MAX).then_some(())?;
            applications.push(application(document, syntax, &parameters)?);
        }
    }
    // A change of a source's revision is reported for its Application.
    let template = &spec["template"]["spec"];
    for source in list(&template["sources"]).chain(template.get("source")) {
        let revision = format!("{} {}", source["repoURL"], source["targetRevision"]);
        generators.revisions.remove(&revision);
    }
    Some(Generated {
        applications,
        files: generators.files,
        rest: json!(generators.revisions),
    })
}

fn application(set: &Document, syntax: Syntax, parameters: &Value) -> Option<Document> {
    let template = &set.object["spec"]["template"];
    let mut application = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {
            "name": syntax.fill(&template["metadata"]["name"], parameters)?,
            "namespace": set.namespace,
        },
        "spec": syntax.fill(&template["spec"], parameters)?,
    });
    let patch = text(&set.object["spec"]["templatePatch"]);
    if let Some(filled) = syntax.fill_text(&patch, parameters) {
        if !filled.trim().is_empty() {
            let patch = Some(parse_settings(&filled)).filter(Value::is_object)?;
            merge(&mut application, &patch);
        }
    } else if !has_only_labels(&patch) {
        return None;
    }
    manifest::parse(&application.to_string()).pop()?.ok()
}

/// Whether a patch sets nothing but labels and annotations, whatever its conditions select.
fn has_only_labels(patch: &str) -> bool {
    let mut lines = patch.lines().filter(|line| !line.trim().is_empty());
    lines.all(|line| {
        let action = line.trim().strip_prefix("{{").unwrap_or_default();
        let keyword = action.trim_start_matches(['-', ' ']).split(' ').next();
        line.starts_with("    ")
            || ["metadata:", "  labels:", "  annotations:"].contains(&line.trim_end())
            || matches!(keyword, Some("if" | "else" | "end" | "range" | "with"))
    })
}

impl Generators<'_> {
    fn parameters(&mut self, generator: &Value) -> Option<Vec<Value>> {
        // A second field is a selector.
        let fields = generator.as_object().filter(|fields| fields.len() == 1)?;
        let (kind, settings) = fields.iter().next()?;
        if !settings["template"].is_null() || !settings["elementsYaml"].is_null() {
            return None;
        }
        match &**kind {
            "list" => settings["elements"].as_array().cloned(),
            "git" => self.git(settings),
            "matrix" => self.matrix(settings["generators"].as_array()?),
            _ => None,
        }
    }

    fn matrix(&mut self, generators: &[Value]) -> Option<Vec<Value>> {
        let [first, second] = generators else {
            return None;
        };
        let mut all = Vec::new();
        for outer in self.parameters(first)? {
            let second = self.syntax.fill(second, &outer)?;
            for mut inner in self.parameters(&second)? {
                (all.len() < APPLICATIONS_MAX).then_some(())?;
                merge(&mut inner, &outer);
                all.push(inner);
            }
        }
        Some(all)
    }

    fn git(&mut self, settings: &Value) -> Option<Vec<Value>> {
        let revision = format!("{} {}", settings["repoURL"], settings["revision"]);
        self.revisions.insert(revision);
        let has_files = !settings["files"].is_null();
        let selected = self.select(settings, has_files)?;
        let prefix = text(&settings["pathParamPrefix"]);
        let mut all = Vec::new();
        for (name, file) in selected {
            let contents = if has_files {
                let content = parse_settings(&self.tree.text(&file).ok()?);
                self.files.push(file);
                content.as_array().cloned().unwrap_or_else(|| vec![content])
            } else {
                vec![json!({})]
            };
            let path = json!({"path": path_parameters(&name, has_files)});
            for mut parameters in contents {
                parameters.as_object()?;
                if prefix.is_empty() {
                    merge(&mut parameters, &path);
                } else {
                    parameters[&prefix] = path.clone();
                }
                if let Some(values) = settings.get("values") {
                    parameters["values"] = self.syntax.fill(values, &parameters)?;
                }
                all.push(parameters);
            }
        }
        Some(all)
    }

    /// The files or folders of a git generator, each with its path in the repository.
    fn select(&self, settings: &Value, has_files: bool) -> Option<BTreeSet<(String, PathBuf)>> {
        let (field, matches): (_, fn(&str, &str) -> bool) = if has_files {
            ("files", patterns::matches)
        } else {
            ("directories", patterns::matches_each_segment)
        };
        let (mut selected, mut excluded) = (BTreeSet::new(), Vec::new());
        for item in settings[field].as_array()? {
            let pattern = item["path"]
                .as_str()
                .filter(|path| patterns::is_supported(path))?;
            if item["exclude"] == true {
                excluded.push(pattern);
                continue;
            }
            // Without this folder, the generator is probably for another repository.
            let literal = pattern.split(['*', '?']).next().unwrap_or_default();
            let start = literal.rsplit_once('/').map_or("", |(start, _)| start);
            let folder = self.tree.folder(start)?;
            for file in self.tree.files_below(&folder).ok()? {
                let candidates = file.ancestors().filter(|path| (*path == file) == has_files);
                for path in candidates.take_while(|path| *path != folder) {
                    let name = Path::new(start).join(path.strip_prefix(&folder).ok()?);
                    let name = name.to_str()?;
                    if matches(pattern, name) {
                        selected.insert((name.to_owned(), path.to_owned()));
                    }
                }
            }
        }
        selected.retain(|(name, _)| !excluded.iter().any(|pattern| matches(pattern, name)));
        Some(selected)
    }
}

fn path_parameters(name: &str, is_file: bool) -> Value {
    let (folder, file) = if is_file {
        name.rsplit_once('/').unwrap_or((".", name))
    } else {
        (name, "")
    };
    let segments: Vec<&str> = folder.split('/').collect();
    let base = segments.last().copied().unwrap_or_default();
    json!({
        "path": folder,
        "segments": segments,
        "basename": base,
        "basenameNormalized": normalize(base),
        "filename": file,
        "filenameNormalized": normalize(file),
    })
}
