//! The JSONPath templates of kubectl: text, `{.path}`, `{"text"}` and `{range .path}...{end}`. Paths follow RFC 9535.

use anyhow::{Context, anyhow, ensure};
use jsonpath_rust::JsonPath;
use serde_json::Value;

enum Part<'a> {
    Text(String),
    Path(&'a str),
    Range(&'a str, Vec<Part<'a>>),
}

pub(super) fn render(mut template: &str, value: &Value) -> anyhow::Result<String> {
    expand(&parse(&mut template, false)?, value)
}

/// Consumes the template up to its end, or up to the end of the current range.
fn parse<'a>(template: &mut &'a str, is_in_range: bool) -> anyhow::Result<Vec<Part<'a>>> {
    let mut parts = Vec::new();
    while let Some((text, rest)) = template.split_once('{') {
        parts.push(Part::Text(text.into()));
        let action;
        (action, *template) = rest.split_once('}').context("jsonpath: a { has no }")?;
        parts.push(
            match (action.trim(), action.trim().strip_prefix("range ")) {
                ("end", _) if is_in_range => return Ok(parts),
                (_, Some(path)) => Part::Range(path, parse(template, true)?),
                (text, _) if text.starts_with('"') => Part::Text(serde_json::from_str(text)?),
                (path, _) => Part::Path(path),
            },
        );
    }
    ensure!(!is_in_range, "jsonpath: a range has no end");
    parts.push(Part::Text((*template).into()));
    Ok(parts)
}

fn expand(parts: &[Part<'_>], value: &Value) -> anyhow::Result<String> {
    let query = |path: &str| {
        value.query(&format!("${}", path.trim_start_matches(['$', '@']))).map_err(|_| anyhow!("jsonpath: {path} is not a valid path; write names with special characters as ['a.b/c']"))
    };
    let text = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    parts
        .iter()
        .map(|part| match part {
            Part::Text(text) => Ok(text.clone()),
            Part::Path(path) => Ok(Vec::from_iter(query(path)?.into_iter().map(text)).join(" ")),
            Part::Range(path, body) => query(path)?
                .into_iter()
                .map(|item| expand(body, item))
                .collect(),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_have_paths_filters_and_ranges() {
        let value = serde_json::json!({"items": [{"name": "a", "ports": [1, 2]}, {"name": "b", "ports": []}]});
        for (template, expected) in [
            ("{.items[*].name}!", Some("a b!")),
            (r#"{.items[?(@.name=="a")].ports}{.missing}"#, Some("[1,2]")),
            (
                r#"{range .items[*]}{.name}{range .ports[*]}:{@}{end}{"\n"}{end}"#,
                Some("a:1:2\nb\n"),
            ),
            ("{range .items[*]}", None),
            ("{end}", None),
            ("{.items", None),
        ] {
            assert_eq!(
                render(template, &value).ok().as_deref(),
                expected,
                "{template}"
            );
        }
    }
}
