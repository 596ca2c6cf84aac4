//! The page with annotations and labels. [pure]
//!
//! A key is a constant anywhere in production code, with a comment of this form. `Label on` or `TLS option on` can replace `Annotation on`, and `Shardway`
//! can replace `user`.
//!
//! ```text
//! /// How long a request waits for an endpoint.
//! ///
//! /// - Annotation on: Service
//! /// - Set by: user
//! /// - Value: a duration
//! const TIMEOUT: &str = "shardway.dev/wake-timeout";
//! ```

use anyhow::{Context, bail};

use crate::conditions::condition_types;
use crate::markdown::{code, head, link, table};
use crate::source::{Item, Source};

/// The command that rewrites this page.
pub const COMMAND: &str = "REWRITE=1 cargo test --package perf-reference annotations";

const DOMAIN: &str = "shardway.dev/";
/// The constant with our domain.
const DOMAIN_CONSTANT: &str = "POOL_GROUP";

/// The names in our domain that the programs do not use as annotations, labels or condition types.
const OTHER_NAMES: [&str; 9] = [
    "shardway.dev/gateways-exist", // the finalizer of an additional pool
    "shardway.dev/policy",         // filter metadata for processors
    "shardway.dev/request",        // the same
    "shardway.dev/load-balancers-ready", // the readiness gate of the shards
    "shardway.dev/chart-shards",   // how the chart remembers its own value
    "shardway.dev/gateway-controller", // the controller name
    "shardway.dev/status",         // the apiVersion of status files
    "shardway.dev/token",          // the end of a path in the pod of a shard
    "shardway.dev/v1alpha1",       // the apiVersion of our CRDs
];

/// Each value of `Set by`, with the title and the first sentence of its section.
#[rustfmt::skip] // a table
const SECTIONS: [(&str, &str, &str); 2] = [
    ("user", "Set by users", "Shardway reads these keys."),
    ("Shardway", "Set by Shardway", "Use these keys in selectors or for diagnosis, but do not change them."),
];

struct Key {
    name: String,
    /// `annotation` or `label`.
    class: &'static str,
    objects: String,
    author: String,
    value: String,
    meaning: String,
}

/// Renders the page. `templates` are the path and the text of each template of the chart.
///
/// # Errors
/// If a comment is incomplete, or if a source or a template has an unknown name in our domain.
pub fn page(sources: &[Source], templates: &[(String, String)]) -> anyhow::Result<String> {
    let mut keys = Vec::new();
    for item in sources.iter().flat_map(|source| source.items(" on: ")) {
        keys.extend(Key::parse(&item).with_context(|| item.place.clone())?);
    }
    keys.sort_by_key(|key| {
        (
            key.author != SECTIONS[0].0,
            !key.name.contains(DOMAIN),
            key.name.clone(),
        )
    });
    let conditions = condition_types(sources);
    let is_known = |name: &str| {
        OTHER_NAMES.contains(&name)
            || conditions.iter().any(|type_| type_.name == name)
            || keys.iter().any(|key| key.name == name)
    };
    let mut problems = Vec::new();
    for (place, text) in sources
        .iter()
        .flat_map(texts)
        .chain(templates.iter().cloned())
    {
        problems.extend(names(&text).filter(|name| !is_known(name)).map(|name| {
            format!("{place}: {name} is not documented; define a constant with a comment as in perf/tools/reference/src/annotations.rs")
        }));
    }
    crate::ensure_none(&problems)?;
    Ok(render(&keys))
}

fn render(keys: &[Key]) -> String {
    let mut page = head(
        "Annotations and labels",
        "the comments of their constants in the code",
        COMMAND,
    );
    let rows = keys.iter().map(|key| {
        [
            link(&code(&key.name), &key.name),
            key.class.to_owned(),
            key.author.clone(),
            key.objects.clone(),
        ]
    });
    page += &table(["key", "is", "set by", "on"], &Vec::from_iter(rows));
    page += "\nNames with a capital, such as `shardway.dev/Propagated`, are [conditions](conditions.md).\n";
    for (author, title, introduction) in SECTIONS {
        page += &format!("\n## {title}\n\n{introduction}\n");
        for key in keys.iter().filter(|key| key.author == author) {
            let Key {
                name,
                class,
                objects,
                value,
                meaning,
                ..
            } = key;
            page += &format!(
                "\n### {name}\n\n{meaning}\n\n- {class} on: {objects}\n- value: {value}\n"
            );
        }
    }
    page
}

impl Key {
    /// `None` if the comment does not describe a key.
    fn parse(item: &Item) -> anyhow::Result<Option<Self>> {
        let entry = |start: &str| {
            item.entries
                .iter()
                .find_map(|entry| entry.strip_prefix(start))
        };
        let (class, objects) = match (entry("Annotation on: "), entry("Label on: ")) {
            (None, None) if let Some(objects) = entry("TLS option on: ") => ("TLS option", objects),
            (Some(objects), _) => ("annotation", objects),
            (None, Some(objects)) => ("label", objects),
            (None, None) => return Ok(None),
        };
        let author =
            entry("Set by: ").filter(|author| SECTIONS.iter().any(|(known, ..)| known == author));
        let (Some(name), Some(author), Some(value), false) = (
            item.value.as_deref(),
            author,
            entry("Value: "),
            item.summary.is_empty(),
        ) else {
            bail!(
                "a key must be a constant whose comment has a meaning, `Set by: user` or `Set by: Shardway`, and `Value: `"
            );
        };
        Ok(Some(Self {
            name: name.to_owned(),
            class,
            objects: objects.to_owned(),
            author: author.to_owned(),
            value: value.to_owned(),
            meaning: item.summary.clone(),
        }))
    }
}

/// The place and the text of each string literal that has our domain, or a placeholder for it.
fn texts(source: &Source) -> Vec<(String, String)> {
    let mut literals = source.literals(DOMAIN);
    let placeholder = format!("{{{DOMAIN_CONSTANT}}}/");
    for mut literal in source.literals(&placeholder) {
        literal.text = literal.text.replace(&placeholder, DOMAIN);
        literals.push(literal);
    }
    for mut literal in source.literals("{}/") {
        let has_domain = literal
            .words_after
            .iter()
            .any(|word| word == DOMAIN_CONSTANT);
        if has_domain && literal.text.starts_with("{}/") {
            literal.text = literal.text.replacen("{}/", DOMAIN, 1);
            literals.push(literal);
        }
    }
    literals
        .into_iter()
        .map(|literal| (literal.place, literal.text))
        .collect()
}

/// The names in our domain or a subdomain. A name that a placeholder completes includes the brace, so that the name is unknown.
fn names(text: &str) -> impl Iterator<Item = &str> {
    let is_part = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
    text.match_indices(DOMAIN).map(move |(at, _)| {
        let start = text[..at].trim_end_matches(is_part).len();
        let rest = text[at + DOMAIN.len()..].trim_start_matches(is_part);
        let end = text.len() - rest.len() + usize::from(rest.starts_with('{'));
        // A name can end a sentence.
        text[start..end].trim_end_matches('.')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = r#"
        /// Wakes
        /// the pods.
        ///
        /// - Label on: Service
        /// - Set by: user
        /// - Value: a
        ///   name
        pub(crate) const WAKE: &str = "shardway.dev/wake";"#;

    fn check(added: &str, template: &str) -> anyhow::Result<String> {
        let sources = [Source::new("a.rs", KEY), Source::new("b.rs", added)];
        page(&sources, &[("c.yaml".into(), template.into())])
    }

    #[test]
    fn a_documented_key_is_shown_and_can_be_used() {
        let page = check(
            r#"f("set shardway.dev/wake."); #[cfg(test)] const T: &str = "shardway.dev/t";"#,
            "shardway.dev/wake: x",
        )
        .unwrap();
        assert!(
            page.contains(
                "### shardway.dev/wake\n\nWakes the pods.\n\n- label on: Service\n- value: a name\n"
            ),
            "{page}"
        );
    }

    #[test]
    fn a_new_key_is_an_error_in_each_spelling() {
        for (added, name) in [
            (
                r#"const NEW: &str = "shardway.dev/new";"#,
                "shardway.dev/new",
            ),
            (
                "/// Only a summary.\nconst NEW: &str = \"shardway.dev/new\";",
                "shardway.dev/new",
            ),
            (
                r#"json!({"labels": {"shardway.dev/wake-up": 1}})"#,
                "shardway.dev/wake-up",
            ),
            (
                r##"parse(r#"{"shardway.dev/new": 1}"#)"##,
                "shardway.dev/new",
            ),
            (r#"get("beta.shardway.dev/wake")"#, "beta.shardway.dev/wake"),
            (r#"format!("{POOL_GROUP}/new")"#, "shardway.dev/new"),
            (r#"format!("{}/new", api::POOL_GROUP)"#, "shardway.dev/new"),
            (
                r#"format!("shardway.dev/wake{suffix}")"#,
                "shardway.dev/wake{",
            ),
        ] {
            let error = check(added, "").unwrap_err().to_string();
            assert!(
                error.starts_with("b.rs:") && error.contains(&format!(" {name} ")),
                "{added}: {error}"
            );
        }
        assert!(check("", "shardway.dev/new: x").is_err());
    }

    #[test]
    fn an_incomplete_comment_is_an_error() {
        assert!(check(&KEY.replace("- Value", "- Values"), "").is_err());
    }
}
