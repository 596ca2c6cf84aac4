//! Validation and defaulting by the structural schemas (OpenAPI v3) of the CRDs, as in an API server.
//!
//! Source: Kubernetes, "Extend the Kubernetes API with CustomResourceDefinitions", structural schemas.

mod combine;
mod evaluate;
mod format;
mod node;
mod pattern;
mod rule;
mod shortcut;
mod validate;

use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

use api::Kind;
use api::Problem;
use api_yaml::{Budget, Scalars, Tree};
use serde_json::Value;

use self::node::Node;
use self::validate::VIOLATIONS_MAX;

/// Reserved words of CEL. In rules, a property with such a name is written `__name__`.
///
/// Source: Kubernetes, "CEL in Kubernetes", escaping.
const RESERVED: &[&str] = &[
    "true",
    "false",
    "null",
    "in",
    "as",
    "break",
    "const",
    "continue",
    "else",
    "for",
    "function",
    "if",
    "import",
    "let",
    "loop",
    "package",
    "namespace",
    "return",
    "var",
    "void",
    "while",
];

/// Schemas by kind and version. Each one is read at its first use, because reading all takes longer than a whole `shardway check`.
static SCHEMAS: LazyLock<BTreeMap<&str, (Kind, OnceLock<Versions>)>> = LazyLock::new(|| {
    let kinds = Kind::ALL.iter();
    kinds
        .map(|kind| (kind.name(), (*kind, OnceLock::new())))
        .collect()
});

type Versions = BTreeMap<String, LazyLock<Node, Box<dyn FnOnce() -> Node + Send>>>;

fn schemas(kind: &str) -> Option<&'static Versions> {
    let (kind, versions) = SCHEMAS.get(kind)?;
    Some(versions.get_or_init(|| {
        let lazy = |compile: Box<dyn FnOnce() -> Node + Send>| LazyLock::new(compile);
        let compile = |version: &Value| Node::compile(&version["schema"]["openAPIV3Schema"]);
        let plural = kind.info().plural;
        if kind.info().group == api::POOL_GROUP {
            let Some(crd) = api_pool::crd(&format!("{plural}.{}", api::POOL_GROUP)) else {
                return Versions::new();
            };
            let version = with_implicit_fields(&crd)["spec"]["versions"][0].take();
            let name = crd.spec.versions[0].name.clone();
            return Versions::from([(name, lazy(Box::new(move || compile(&version))))]);
        }
        let crds = api_gateway_types::CRDS
            .iter()
            .filter(|(of, _)| *of == plural);
        let versions = crds.flat_map(|(_, text)| version_texts(text));
        versions
            .map(|(name, text)| {
                (
                    name.to_owned(),
                    lazy(Box::new(move || compile(&read_version(text)))),
                )
            })
            .collect()
    }))
}

/// The name and the text of each item of `spec.versions`, without its first indentation. A test compares them with the parsed CRDs.
fn version_texts(crd: &str) -> impl Iterator<Item = (&str, &str)> {
    let list = crd.split_once("\n  versions:").map_or("", |(_, list)| list);
    let list = list.rsplit_once("\nstatus:").map_or(list, |(list, _)| list);
    list.split("\n  - ").filter_map(|item| {
        let name = item
            .strip_prefix("name: ")
            .or_else(|| Some(item.split_once("\n    name: ")?.1))?;
        Some((name.lines().next()?, item))
    })
}

fn read_version(text: &str) -> Value {
    let yaml = without_descriptions(&format!("    {text}\n"));
    let read = |part| Tree::parse(&part, Scalars::Typed, &mut Budget::default())?.value();
    // The CRDs are part of this program, and a test reads each of them.
    match api_yaml::split(&yaml).next().map(read) {
        Some(Ok((version, _))) => version,
        other => panic!("an embedded CRD is not readable: {other:?}"),
    }
}

/// Descriptions are most of a CRD's text, and skipping lines is much faster than parsing them.
fn without_descriptions(yaml: &str) -> String {
    let mut indent_of_description = None;
    let lines = yaml.split_inclusive('\n').filter(|line| {
        let content = line.trim_ascii_start();
        let indent = line.len() - content.len();
        if indent_of_description.is_none_or(|of| indent <= of && !content.is_empty()) {
            indent_of_description = content.starts_with("description: ").then_some(indent);
        }
        indent_of_description.is_none()
    });
    lines.collect()
}

/// One of our CRDs, with the fields that an API server adds to each schema.
fn with_implicit_fields(crd: &impl serde::Serialize) -> Value {
    let mut crd = serde_json::json!(crd);
    let fields = &mut crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"];
    for (name, type_) in [
        ("apiVersion", "string"),
        ("kind", "string"),
        ("metadata", "object"),
    ] {
        fields[name] = serde_json::json!({"type": type_});
    }
    crd
}

fn schema(kind: &str, version: &str) -> Option<&'static Node> {
    schemas(kind)?.get(version).map(LazyLock::force)
}

/// The supported versions of a Gateway API kind; empty for a kind that is not supported.
pub fn versions(kind: &str) -> Vec<&'static str> {
    let versions = schemas(kind).into_iter().flat_map(Versions::keys);
    versions.map(String::as_str).collect()
}

/// Adds defaults to an object and validates it. Removes `status`.
///
/// Accepts every object of a version that is not supported; check [`versions`] first.
///
/// # Errors
/// The violations, at most 8.
pub fn admit(kind: &str, version: &str, object: &mut Value) -> Result<(), Vec<Problem>> {
    let Some(schema) = schema(kind, version) else {
        return Ok(());
    };
    if let Some(fields) = object.as_object_mut() {
        fields.remove("status");
    }
    schema.default(object);
    let mut violations = Vec::new();
    schema.validate(object, &mut String::new(), &mut violations);
    // Rules require a valid structure.
    if violations.is_empty() {
        schema.evaluate(object, &mut String::new(), &mut violations);
    }
    violations.truncate(VIOLATIONS_MAX);
    if violations.is_empty() {
        Ok(())
    } else {
        Err(violations)
    }
}

/// The violations for which an API server would reject a status. Empty for a kind that is not supported.
pub fn check_status(kind: &str, version: &str, status: &Value) -> Vec<Problem> {
    let Some(schema) = schema(kind, version) else {
        return Vec::new();
    };
    let object = serde_json::json!({"status": status});
    let mut violations = Vec::new();
    schema.validate(&object, &mut String::new(), &mut violations);
    // The other fields are missing here.
    violations.retain(|of| of.field.outer().starts_with("status"));
    violations
}

/// The parts of the schemas that are not evaluated: `kind.field: rule` for unsupported rules and keywords, and the rule for
/// those whose evaluation has failed for an object since the start.
pub fn not_evaluated() -> Vec<String> {
    let mut rules = Vec::new();
    for kind in SCHEMAS.keys() {
        for schema in schemas(kind).into_iter().flat_map(Versions::values) {
            schema.not_evaluated(kind, &mut rules);
        }
    }
    rules.extend(rule::failed());
    rules.sort();
    rules.dedup();
    rules
}

#[cfg(test)]
mod tests;
