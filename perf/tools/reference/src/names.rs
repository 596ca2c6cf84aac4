//! The public names in the help, the chart and the sources of a checkout, one line for each: `flag operator --source`. [pure]
//!
//! The lines of each release are recorded, and a test fails if today's product lacks one. So a change of their form must record them again.

use anyhow::Context;
use api::condition::Reason;
use serde_json::Value;

use crate::flags::hidden_flags;
use crate::help::Help;
use crate::source::{Literal, Source};

/// The file that declares all metrics.
const METRICS_FILE: &str = "api/support/telemetry/src/names.rs";

/// A command, its flags, their values and their variables.
pub fn of_help(help: &Help) -> Vec<String> {
    let command = &help.command;
    let mut names = vec![format!("command {command}")];
    for flag in &help.flags {
        let spellings = flag
            .name
            .split([',', ' ', '=', '['])
            .filter(|word| word.starts_with('-'));
        for spelling in spellings.map(|word| word.trim_end_matches('.')) {
            names.push(format!("flag {command} {spelling}"));
            names.extend(
                flag.values
                    .iter()
                    .map(|(value, _)| format!("value {command} {spelling} {value}")),
            );
        }
        if !flag.variable.is_empty() {
            names.push(format!("variable {command} {}", flag.variable));
        }
    }
    names
}

/// Today's reasons, also those that the manual lacks because Shardway does not write them.
pub fn of_reasons() -> impl Iterator<Item = String> {
    Reason::ALL.iter().map(|reason| format!("reason {reason}"))
}

/// The condition types and reasons in the text of `docs/reference/conditions.md`.
pub fn of_conditions(page: &str) -> impl Iterator<Item = String> {
    let names = page.lines().filter_map(|line| {
        let reason = || Some(line.strip_prefix("| `")?.split_once('`')?.0);
        line.strip_prefix("### ").or_else(reason)
    });
    names.map(|name| format!("reason {name}"))
}

/// Metrics, and the flags and variables that no help lists.
pub fn of_sources(sources: &[Source]) -> Vec<String> {
    let mut names = Vec::new();
    for source in sources {
        for [flag, program, ..] in hidden_flags(source) {
            names.push(format!("flag {program} {flag}").replace('`', ""));
        }
        if source.path == METRICS_FILE {
            let metrics = source.assigned_literals().into_iter();
            names.extend(metrics.map(|name| format!("metric {name}")));
        }
        for Literal { text, .. } in source.literals("SHARDWAY_") {
            let is_name = |rest: &str| {
                !rest.is_empty()
                    && rest
                        .bytes()
                        .all(|byte| byte.is_ascii_uppercase() || byte == b'_')
            };
            if text.strip_prefix("SHARDWAY_").is_some_and(is_name) {
                names.push(format!("variable {text}"));
            }
        }
    }
    names
}

/// The versions, short names, fields and enumerated values of a CRD.
///
/// # Errors
/// If the text is not YAML.
pub fn of_crd(text: &str) -> anyhow::Result<Vec<String>> {
    let crd: Value = serde_saphyr::from_str(text).context("parse a CRD")?;
    let (spec, mut names) = (&crd["spec"], Vec::new());
    let kind = plain(&spec["names"]["kind"]);
    names.extend(
        items(&spec["names"]["shortNames"])
            .map(|short| format!("crd {kind} short name {}", plain(short))),
    );
    for version in items(&spec["versions"]) {
        let schema = &version["schema"]["openAPIV3Schema"];
        add_fields(
            &format!("crd {kind} {} ", plain(&version["name"])),
            schema,
            schema,
            &mut names,
        );
    }
    Ok(names)
}

/// The values that the schema of the chart accepts.
///
/// # Errors
/// If the text is not JSON.
pub fn of_chart(schema: &str) -> anyhow::Result<Vec<String>> {
    let schema: Value = serde_json::from_str(schema).context("parse the schema of the chart")?;
    let mut names = Vec::new();
    add_fields("chart ", &schema, &schema, &mut names);
    Ok(names)
}

/// Adds the paths below `schema`, which is a part of `root`.
fn add_fields(path: &str, schema: &Value, root: &Value, names: &mut Vec<String>) {
    let target = schema["$ref"]
        .as_str()
        .and_then(|to| root.pointer(to.strip_prefix('#')?));
    let alternatives = ["allOf", "anyOf", "oneOf"]
        .into_iter()
        .flat_map(|keyword| items(&schema[keyword]));
    for other in target.into_iter().chain(alternatives) {
        add_fields(path, other, root, names);
    }
    names.extend(items(&schema["enum"]).map(|value| format!("{path}={}", plain(value))));
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        add_fields(&path, field, root, names);
        names.push(path);
    }
    for (keyword, step) in [("items", "[]"), ("additionalProperties", ".*")] {
        if schema[keyword].is_object() {
            add_fields(&format!("{path}{step}"), &schema[keyword], root, names);
        }
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn plain(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}
