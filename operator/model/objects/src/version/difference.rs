//! Says in words how two versions differ.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Version, items, items_or_any, match_text, plain};

/// Lines for one object. A further one counts the others.
const LINES_MAX: usize = 50;
const LINE_BYTES_MAX: usize = 400;

/// One line for each host, rule, backend and other field that differs. None if the versions have the same effect.
pub fn difference(old: &Version, new: &Version) -> Vec<String> {
    let (before, after, mut lines) = (parts(old), parts(new), Vec::new());
    for name in BTreeSet::from_iter(before.keys().chain(after.keys())) {
        let whole = |verb, part: &Value| format!("{name} {verb}{}", summary(part));
        match (before.get(name), after.get(name)) {
            (None, Some(part)) => lines.push(whole("added", part)),
            (Some(part), None) => lines.push(whole("removed", part)),
            (old, new) => compare(
                &format!("{name}:"),
                old.unwrap_or(&Value::Null),
                new.unwrap_or(&Value::Null),
                &mut lines,
            ),
        }
    }
    if lines.is_empty() && !old.is_like(new) {
        lines.push("the order of its rules or hosts changed".into());
    }
    let more = lines.len().saturating_sub(LINES_MAX);
    let listed = lines
        .iter()
        .take(LINES_MAX)
        .map(|line| crate::abridge(line, LINE_BYTES_MAX).into_owned());
    listed
        .chain((more > 0).then(|| format!("and {more} more")))
        .collect()
}

/// The parts of a version by a name that does not depend on their position.
fn parts(version: &Version) -> BTreeMap<String, Value> {
    let mut parts = BTreeMap::new();
    let mut add = |mut name: String, part: Value| {
        while parts.contains_key(&name) && name.len() < LINE_BYTES_MAX {
            name += " (again)";
        }
        parts.insert(name, part);
    };
    for (name, value) in version.settings() {
        add(format!("annotation {name}"), value.clone());
    }
    for (name, value) in version.labels().as_object().into_iter().flatten() {
        add(format!("label {name}"), value.clone());
    }
    for (field, value) in version.spec().as_object().into_iter().flatten() {
        let all = items(value).iter();
        match field.as_str() {
            "hostnames" => all.for_each(|host| add(format!("host {}", plain(host)), Value::Null)),
            "parentRefs" => {
                all.for_each(|one| add(format!("parent {}", reference_text(one)), Value::Null));
            }
            "targetRefs" => {
                all.for_each(|one| add(format!("target {}", reference_text(one)), Value::Null));
            }
            "listeners" => {
                all.for_each(|one| add(format!("listener {}", plain(&one["name"])), one.clone()));
            }
            "rules" => all
                .flat_map(rule_parts)
                .for_each(|(name, part)| add(name, part)),
            _ => add(field.clone(), value.clone()),
        }
    }
    parts
}

/// A rule of a route is one part. A rule of an Ingress has one for each path.
fn rule_parts(rule: &Value) -> Vec<(String, Value)> {
    if let Some(http) = rule.get("http") {
        let part = |path: &Value| {
            let service = &path["backend"]["service"];
            let backend = format!(
                "{}:{}{}",
                plain(&service["name"]),
                plain(&service["port"]["number"]),
                plain(&service["port"]["name"])
            );
            (
                format!("path {}{}", plain(&rule["host"]), plain(&path["path"])),
                json!({"backend": backend, "pathType": path["pathType"]}),
            )
        };
        return items(&http["paths"]).iter().map(part).collect();
    }
    let mut fields = rule.as_object().cloned().unwrap_or_default();
    fields.remove("matches");
    if let Some(backends) = fields.remove("backendRefs") {
        fields.insert(
            "backends".into(),
            Vec::from_iter(items(&backends).iter().map(reference_text))
                .join(", ")
                .into(),
        );
    }
    let matches = Vec::from_iter(items_or_any(&rule["matches"]).iter().map(match_text));
    vec![(format!("rule {}", matches.join(" or ")), fields.into())]
}

fn reference_text(reference: &Value) -> String {
    let is_default = |field, value: &Value| {
        field == "kind" && value == "Service" || field == "weight" && value == 1
    };
    let parts = [
        ("kind", "", " "),
        ("namespace", "", "/"),
        ("name", "", ""),
        ("port", ":", ""),
        ("sectionName", " (", ")"),
        ("weight", " (weight ", ")"),
        ("filters", " with ", ""),
    ];
    let texts = parts.into_iter().filter_map(|(field, start, end)| {
        let value = reference
            .get(field)
            .filter(|value| !is_default(field, value))?;
        Some(format!("{start}{}{end}", plain(value)))
    });
    texts.collect()
}

fn summary(part: &Value) -> String {
    let text = match part {
        Value::Object(fields) => Vec::from_iter(
            fields
                .iter()
                .map(|(name, value)| format!("{name} {}", plain(value))),
        )
        .join("; "),
        other => plain(other),
    };
    if text.is_empty() {
        text
    } else {
        format!(": {text}")
    }
}

fn compare(path: &str, old: &Value, new: &Value, lines: &mut Vec<String>) {
    let shown = |value: &Value| {
        if *value == "" {
            "\"\"".to_owned()
        } else {
            plain(value)
        }
    };
    match (old, new) {
        _ if old == new => {}
        (Value::Object(before), Value::Object(after)) => {
            let separator = if path.ends_with(':') { ' ' } else { '.' };
            for name in BTreeSet::from_iter(before.keys().chain(after.keys())) {
                compare(
                    &format!("{path}{separator}{name}"),
                    &old[name],
                    &new[name],
                    lines,
                );
            }
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            for (at, (old, new)) in before.iter().zip(after).enumerate() {
                compare(&format!("{path}[{at}]"), old, new, lines);
            }
        }
        (Value::Null, _) => lines.push(format!("{path} set to {}", shown(new))),
        (_, Value::Null) => lines.push(format!("{path} removed, was {}", shown(old))),
        _ => lines.push(format!(
            "{path} changed from {} to {}",
            shown(old),
            shown(new)
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_rules_and_backends_are_named_whatever_their_position() {
        let route = |host: &str, rules: &[(&str, &str)]| {
            let rules = rules.iter().map(|(path, name)| json!({"matches": [{"path": {"type": "PathPrefix", "value": path}}], "backendRefs": [{"kind": "Service", "name": name, "port": 80, "weight": 1}]}));
            Version(
                json!({"object": {"spec": {"hostnames": [host], "rules": Value::from_iter(rules)}}}),
            )
        };
        let old = route("a.test", &[("/cart", "v1"), ("/", "web")]);
        assert_eq!(
            difference(
                &old,
                &route("b.test", &[("/new", "web"), ("/cart", "v2"), ("/", "web")])
            ),
            [
                "host a.test removed",
                "host b.test added",
                "rule /cart: backends changed from v1:80 to v2:80",
                "rule /new added: backends web:80"
            ]
        );
        assert_eq!(
            difference(&old, &route("a.test", &[("/", "web"), ("/cart", "v1")])).len(),
            1
        );
        assert!(difference(&old, &old).is_empty());
    }
}
