//! The page with the fields of our CRDs. [pure]

use anyhow::{Context, bail, ensure};
use serde_json::Value;

use crate::markdown::{code, head, link, list, plain, table};

/// The command that rewrites this page.
pub const COMMAND: &str = "REWRITE=1 cargo test --package perf-reference crds";

const INTRODUCTION: &str = "
In a path, `[]` is each item of a list and `*` each value of a map. A required field is required only if its parent is present. The \
column \"default\" has the values that the API server fills in; a description can name a default that Shardway applies. \
[Conditions](conditions.md) explains the conditions in a status.
";

/// The keywords of a schema that the page shows or that do not concern users. Any other keyword may restrict a field, so it is an error.
#[rustfmt::skip] // a table
const KEYWORDS: &[&str] = &[
    "additionalProperties", "default", "description", "enum", "format", "items", "maxItems", "maxLength", "maxProperties", "maximum",
    "minItems", "minLength", "minProperties", "minimum", "nullable", "pattern", "properties", "required", "title", "type",
    "x-kubernetes-int-or-string", "x-kubernetes-list-map-keys", "x-kubernetes-list-type", "x-kubernetes-map-type",
    "x-kubernetes-preserve-unknown-fields", "x-kubernetes-validations",
];

/// Descriptions for the fields of standard types, whose schemas have none, by the end of their path.
#[rustfmt::skip] // a table
const STANDARD_FIELDS: &[(&str, &str)] = &[
    (".ancestorRef",                     "The target that this entry describes."),
    (".ancestorRef.group",               "API group of the target."),
    (".ancestorRef.kind",                "Kind of the target."),
    (".ancestorRef.name",                "Name of the target."),
    (".ancestorRef.namespace",           "Namespace of the target, if the kind has namespaces."),
    (".ancestorRef.sectionName",         "Name of the listener, if the target is one listener."),
    (".ancestors[].conditions",          "The conditions of the policy for this target."),
    (".ancestors[].controllerName",      "The controller that wrote this entry."),
    (".conditions[].lastTransitionTime", "When the status last changed."),
    (".conditions[].message",            "Details for people."),
    (".conditions[].observedGeneration", "The `metadata.generation` that the condition describes."),
    (".conditions[].reason",             "The cause, as one word for programs."),
    (".conditions[].status",             "Whether the condition holds."),
    (".conditions[].type",               "Name of the condition."),
    (".resources.limits",                "Upper limits, such as `cpu` and `memory`."),
    (".resources.requests",              "Reserved amounts, such as `cpu` and `memory`."),
];

/// The fields and the CEL rules of one version of a kind.
#[derive(Default)]
struct Rows {
    fields: Vec<[String; 5]>,
    rules: Vec<[String; 2]>,
}

/// Renders the page from the YAML of each CRD.
///
/// # Errors
/// If there is no CRD, or if a CRD cannot be read or has a keyword that the page would omit.
pub fn page(crds: &[String]) -> anyhow::Result<String> {
    let (mut overview, mut sections) = (Vec::new(), String::new());
    for crd in crds {
        let crd: Value = serde_saphyr::from_str(crd).context("parse a CRD")?;
        let spec = &crd["spec"];
        let kind = text(&spec["names"]["kind"]);
        for version in entries(&spec["versions"]) {
            let schema = &version["schema"]["openAPIV3Schema"];
            overview.push([
                link(kind, kind),
                code(&format!(
                    "{}/{}",
                    text(&spec["group"]),
                    text(&version["name"])
                )),
                text(&spec["scope"]).to_owned(),
                list(entries(&spec["names"]["shortNames"]).map(literal)),
                plain(text(&schema["description"])),
            ]);
            sections +=
                &section(kind, schema).with_context(|| format!("render the kind {kind}"))?;
        }
    }
    ensure!(!overview.is_empty(), "there is no CRD");
    let head = head(
        "CRD fields",
        "the CRDs of the chart, which are generated from `api/pool`",
        COMMAND,
    );
    let overview = table(
        ["kind", "apiVersion", "scope", "short name", "purpose"],
        &overview,
    );
    Ok(format!("{head}{overview}{INTRODUCTION}{sections}"))
}

fn section(kind: &str, schema: &Value) -> anyhow::Result<String> {
    let mut section = format!("\n## {kind}\n\n{}\n", plain(text(&schema["description"])));
    let mut rules = Vec::from_iter(rules("", schema));
    for (name, part) in properties(schema) {
        let mut rows = Rows::default();
        rows.add_children(name, part)?;
        rules.append(&mut rows.rules);
        section += &format!("\n### {kind} {name}\n");
        if let Some(description) = part["description"].as_str() {
            section += &format!("\n{}\n", plain(description));
        }
        section += &table(
            ["field", "type", "default", "allowed", "description"],
            &rows.fields,
        );
    }
    if !rules.is_empty() {
        section += &format!(
            "\n### {kind} rules\n\nThe API server refuses an object that breaks a rule, with this message.\n"
        );
        section += &table(["field", "message"], &rules);
    }
    Ok(section)
}

impl Rows {
    /// Adds the rules of the schema at `path`, and all fields and rules below it.
    fn add_children(&mut self, path: &str, schema: &Value) -> anyhow::Result<()> {
        let mut keywords = schema
            .as_object()
            .into_iter()
            .flat_map(|schema| schema.keys());
        if let Some(keyword) = keywords.find(|keyword| !KEYWORDS.contains(&keyword.as_str())) {
            bail!("{path} has the keyword {keyword}; show it in perf/tools/reference/src/crds.rs");
        }
        self.rules.extend(rules(path, schema));
        for (name, field) in properties(schema) {
            let path = format!("{path}.{name}");
            let is_required = entries(&schema["required"]).any(|required| required == name);
            let default = match field.get("default") {
                Some(default) => literal(default),
                None if is_required => "**required**".to_owned(),
                None => String::new(),
            };
            let description = field
                .get("description")
                .or_else(|| element(field)?.1.get("description"));
            let standard = STANDARD_FIELDS.iter().find(|(end, _)| path.ends_with(end));
            let description =
                plain(description.map_or(standard.map_or("", |(_, text)| text), text));
            self.fields.push([
                code(&path),
                type_name(field),
                default,
                allowed(field),
                description,
            ]);
            self.add_children(&path, field)?;
        }
        match element(schema) {
            Some((step, element)) => self.add_children(&format!("{path}{step}"), element),
            None => Ok(()),
        }
    }
}

fn rules(path: &str, schema: &Value) -> impl Iterator<Item = [String; 2]> {
    entries(&schema["x-kubernetes-validations"]).map(move |rule| {
        let field = if path.is_empty() {
            "the object".to_owned()
        } else {
            code(path)
        };
        [
            field,
            rule["message"]
                .as_str()
                .map_or_else(|| code(text(&rule["rule"])), plain),
        ]
    })
}

/// Sorted, because the order of a `serde_json` map depends on the features that other packages of the build enable.
fn properties(schema: &Value) -> Vec<(&String, &Value)> {
    let mut properties = Vec::from_iter(schema["properties"].as_object().into_iter().flatten());
    properties.sort_by_key(|(name, _)| *name);
    properties
}

/// The step in a path to the items of a list or the values of a map, and their schema.
fn element(schema: &Value) -> Option<(&'static str, &Value)> {
    [
        ("[]", &schema["items"]),
        (".*", &schema["additionalProperties"]),
    ]
    .into_iter()
    .find(|(_, element)| element.is_object())
}

fn type_name(schema: &Value) -> String {
    match (text(&schema["type"]), element(schema)) {
        _ if schema["x-kubernetes-int-or-string"] == true => "integer or string".to_owned(),
        ("array", Some((_, item))) => format!("list of {}", type_name(item)),
        (_, Some((_, value))) => format!("map of {}", type_name(value)),
        ("", None) => "any".to_owned(),
        ("string", None) if schema["format"] == "date-time" => "time".to_owned(),
        (name, None) => name.to_owned(),
    }
}

fn allowed(schema: &Value) -> String {
    let keys = list(entries(&schema["x-kubernetes-list-map-keys"]).map(literal));
    let each = element(schema).map(|(_, element)| allowed(element));
    let parts = [
        Some(list(
            entries(&schema["enum"])
                .filter(|value| !value.is_null())
                .map(literal),
        )),
        range(&schema["minimum"], &schema["maximum"], ""),
        range(&schema["minLength"], &schema["maxLength"], " character"),
        range(&schema["minItems"], &schema["maxItems"], " item"),
        range(&schema["minProperties"], &schema["maxProperties"], " key"),
        schema["pattern"]
            .as_str()
            .map(|pattern| format!("matches {}", code(pattern))),
        (!keys.is_empty()).then(|| format!("one item for each {keys}")),
        (schema["x-kubernetes-list-type"] == "set").then(|| "no duplicates".to_owned()),
        (schema["x-kubernetes-preserve-unknown-fields"] == true).then(|| "any fields".to_owned()),
        each.filter(|each| !each.is_empty())
            .map(|each| format!("each: {each}")),
    ];
    Vec::from_iter(parts.into_iter().flatten().filter(|part| !part.is_empty())).join("; ")
}

/// `unit` is in the singular, after a space.
fn range(min: &Value, max: &Value, unit: &str) -> Option<String> {
    let (start, last) = match (min.as_f64(), max.as_f64()) {
        (Some(min), Some(max)) => (format!("{min} to"), max),
        (Some(min), None) => ("at least".to_owned(), min),
        (None, Some(max)) => ("at most".to_owned(), max),
        (None, None) => return None,
    };
    let plural = if unit.is_empty() || last == 1.0 {
        ""
    } else {
        "s"
    };
    Some(format!("{start} {last}{unit}{plural}"))
}

/// A value as a manifest must have it: with quotes if YAML would read a number or a boolean.
fn literal(value: &Value) -> String {
    let needs_quotes = |text: &str| {
        text.is_empty()
            || text.parse::<f64>().is_ok()
            || text.to_lowercase().parse::<bool>().is_ok()
    };
    match value.as_str() {
        Some(text) if !needs_quotes(text) => code(text),
        _ => {
            let mut value = value.clone();
            value.sort_all_objects();
            code(&value.to_string())
        }
    }
}

fn entries(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(field: &str) -> anyhow::Result<String> {
        let spec = format!("{{required: [a], properties: {{a: {field}}}}}");
        let version = format!("{{schema: {{openAPIV3Schema: {{properties: {{spec: {spec}}}}}}}}}");
        page(&[format!(
            "spec: {{names: {{kind: K}}, versions: [{version}]}}"
        )])
    }

    #[test]
    fn fields_and_rules_within_lists_and_maps_are_shown() {
        let page = render(
            "{type: array, maxItems: 8, items: {type: object, additionalProperties: {type: object, \
             x-kubernetes-validations: [{rule: r, message: set b}], properties: {\
             b: {type: integer, minimum: 1.0, maximum: 16.0, default: 2, description: Hops.}, \
             c: {type: string, enum: ['1.2', Auto, null]}}}}}",
        )
        .unwrap();
        for row in [
            "| `spec.a` | list of map of object | **required** | at most 8 items |  |",
            "| `spec.a[].*.b` | integer | `2` | 1 to 16 | Hops. |",
            "| `spec.a[].*.c` | string |  | `\"1.2\"`, `Auto` |  |",
            "| `spec.a[].*` | set b |",
        ] {
            assert!(page.contains(row), "{row}\n{page}");
        }
    }

    #[test]
    fn a_keyword_that_the_page_would_omit_is_an_error() {
        let error = render("{oneOf: [{properties: {b: {}}}]}").unwrap_err();
        assert!(format!("{error:#}").contains("spec.a has the keyword oneOf"));
    }
}
