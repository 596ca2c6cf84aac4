//! Variables of the form `${NAME}`, which Flux and `envsubst` replace before objects are applied.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use operator_objects::Document;
use serde_json::Value;

use crate::objects::{lacks_namespace, list, plain};

/// The variables of a Kustomization of Flux.
#[derive(Default)]
pub(super) struct Values {
    known: BTreeMap<String, String>,
    /// Whether no other variable is set, so that defaults apply.
    is_complete: bool,
    /// Whether Flux substitutes at all, and so turns `$$` into `$`.
    is_active: bool,
}

/// What takes the place of a variable whose value is not known.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    Name,
    Address,
    Network,
}

/// The texts that stand for variables, each with its variable.
#[derive(Default)]
pub(crate) struct StandIns(BTreeMap<String, String>);

impl Values {
    /// Reads `postBuild`, whose references have a namespace. Secrets are not read, because a plan
    /// would print their content.
    ///
    /// Source: fluxcd/pkg, `kustomize/kustomize_varsub.go`.
    pub(super) fn of<'a>(
        post_build: &Value,
        rendered: impl Iterator<Item = &'a Document> + Clone,
        written: &'a [Document],
    ) -> Self {
        let mut values = Self {
            known: BTreeMap::new(),
            is_complete: true,
            is_active: post_build["substituteStrategy"] == "Always",
        };
        for source in list(&post_build["substituteFrom"]) {
            match candidates(source, rendered.clone(), written)[..] {
                [map] if source["kind"] == "ConfigMap" && map.object["sops"].is_null() => {
                    values.add(&map.object["data"]);
                }
                ref hidden => {
                    (values.is_complete, values.is_active) = (false, true);
                    // A later source overrides an earlier one, also with a value that is hidden.
                    values.known.retain(|name, _| {
                        hidden.iter().all(|source| {
                            source.object["data"][name].is_null()
                                && source.object["stringData"][name].is_null()
                        })
                    });
                }
            }
        }
        values.add(&post_build["substitute"]);
        // Without any variable, Flux does not apply defaults either.
        values.is_active |= !values.known.is_empty();
        values
    }

    fn add(&mut self, values: &Value) {
        let all = values.as_object().into_iter().flatten();
        self.known
            .extend(all.map(|(name, value)| (name.clone(), plain(value).replace('\n', ""))));
    }

    /// Replaces the variables whose values are known, in the output of Kustomize.
    pub(super) fn substitute(&self, text: &str) -> String {
        let documents = text.split_inclusive("\n---\n").map(|document| {
            // A label or an annotation of the object itself.
            let opts_out =
                document.contains("\n    kustomize.toolkit.fluxcd.io/substitute: disabled\n");
            if opts_out || !self.is_active {
                return document.to_owned();
            }
            let parts = document.split("$$").map(|part| self.substitute_in(part));
            parts.collect::<Vec<_>>().join("$")
        });
        documents.collect()
    }

    fn substitute_in(&self, text: &str) -> String {
        replace(text, &mut |name, rest| {
            let default = [":=", ":-", "=", "-"]
                .iter()
                .find_map(|sign| rest.strip_prefix(sign));
            match (self.known.get(name), default) {
                (Some(value), None) => rest.is_empty().then(|| value.clone()),
                (Some(value), Some(default)) if value.is_empty() => Some(default.to_owned()),
                (Some(value), Some(_)) => Some(value.clone()),
                (None, default) => default.filter(|_| self.is_complete).map(str::to_owned),
            }
        })
    }
}

impl StandIns {
    /// Replaces each variable. One that is a whole value gets `shape`, and any other a name.
    pub(super) fn fill(&mut self, value: &mut Value, shape: Shape) {
        match value {
            Value::String(text) => {
                let is_whole = variables(text)
                    .next()
                    .is_some_and(|(at, ..)| at == (0..text.len()));
                *text = replace(text, &mut |name, rest| {
                    Some(self.add(
                        format!("${{{name}{rest}}}"),
                        if is_whole { shape } else { Shape::Name },
                    ))
                });
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.fill(item, shape)),
            Value::Object(fields) => fields
                .values_mut()
                .for_each(|field| self.fill(field, shape)),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    /// Replaces each variable by a name.
    pub(crate) fn fill_names(&mut self, value: &mut Value) {
        self.fill(value, Shape::Name);
    }

    /// The text depends only on the variable, so both sides get the same.
    fn add(&mut self, variable: String, shape: Shape) -> String {
        let digest = blake3::hash(variable.as_bytes());
        // Three digits each, so that no address is the start of another one.
        let [a, b, c] = [0, 1, 2].map(|at| 100 + digest.as_bytes()[at] % 150);
        let text = match shape {
            Shape::Name => format!("var-{}", &digest.to_hex()[..8]),
            Shape::Address => format!("100.{a}.{b}.{c}"),
            Shape::Network => format!("101.{a}.{b}.{c}/32"),
        };
        self.0.insert(text.clone(), variable);
        text
    }

    /// Puts the variables back into a text for the user.
    pub(crate) fn restore(&self, text: &mut String) {
        for (stand_in, variable) in &self.0 {
            if text.contains(stand_in) {
                *text = text.replace(stand_in, variable);
            }
        }
    }

    /// [`Self::restore`] for each string.
    pub(crate) fn restore_all(&self, value: &mut Value) {
        match value {
            Value::String(text) => self.restore(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.restore_all(item)),
            Value::Object(fields) => fields
                .values_mut()
                .for_each(|field| self.restore_all(field)),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
}

/// The objects that a reference can mean: the rendered one in its namespace, or else those of its
/// name that are written without another namespace.
fn candidates<'a>(
    reference: &Value,
    mut rendered: impl Iterator<Item = &'a Document>,
    written: &'a [Document],
) -> Vec<&'a Document> {
    let is_named = |source: &&Document| {
        source.group.is_empty()
            && reference["kind"] == source.kind
            && reference["name"] == source.name
            && (reference["namespace"].is_null()
                || reference["namespace"] == source.namespace
                || lacks_namespace(source))
    };
    match rendered.find(is_named) {
        Some(source) => vec![source],
        None => written.iter().filter(is_named).collect(),
    }
}

/// The names of the variables in a document.
pub(crate) fn names(document: &Value) -> BTreeSet<String> {
    match document {
        Value::String(text) => names_in(text),
        Value::Array(items) => items.iter().flat_map(names).collect(),
        Value::Object(fields) => fields.values().flat_map(names).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => BTreeSet::new(),
    }
}

/// The names of the variables in a text.
pub(super) fn names_in(text: &str) -> BTreeSet<String> {
    variables(text)
        .map(|(_, name, _)| name.to_owned())
        .collect()
}

/// Turns the placeholders of Argo CD's plugins, such as `<path:shop#domain>`, into variables.
pub(super) fn from_placeholders(document: &mut Value) {
    match document {
        Value::String(text) => {
            let mut parts = text.split('<');
            let mut result = parts.next().unwrap_or_default().to_owned();
            for part in parts {
                match part.split_once('>') {
                    Some((name, rest)) if name.contains(':') && !name.contains(' ') => {
                        let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
                        result += &format!("${{{name}}}{rest}");
                    }
                    _ => result += &format!("<{part}"),
                }
            }
            *text = result;
        }
        Value::Array(items) => items.iter_mut().for_each(from_placeholders),
        Value::Object(fields) => fields.values_mut().for_each(from_placeholders),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

fn replace(text: &str, value_of: &mut dyn FnMut(&str, &str) -> Option<String>) -> String {
    let (mut result, mut copied) = (String::new(), 0);
    for (place, name, rest) in variables(text) {
        if let Some(value) = value_of(name, rest) {
            result += &text[copied..place.start];
            result += &value;
            copied = place.end;
        }
    }
    result + &text[copied..]
}

/// Each variable with its place, its name, and what follows the name: `:=default` or `/./-`.
fn variables(text: &str) -> impl Iterator<Item = (Range<usize>, &str, &str)> {
    /// Bounds the search for the closing brace.
    const BYTES_MAX: usize = 256;
    text.match_indices("${").filter_map(|(start, _)| {
        let after = &text[start + 2..];
        let length = after
            .bytes()
            .take(BYTES_MAX)
            .position(|byte| b"}$\n".contains(&byte))?;
        let inner = &after[..length];
        let name = inner
            .split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
            .next()?;
        let is_variable = after[length..].starts_with('}')
            && !text[..start].ends_with('$')
            && name.starts_with(|c: char| !c.is_ascii_digit())
            && !inner[name.len()..].starts_with('.');
        is_variable.then(|| (start..start + length + 3, name, &inner[name.len()..]))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_known_values_are_substituted() {
        let text = "${A}.${B:=b} ${C} $${A} ${A/./-} ${request.path} ${A:-x} ${";
        let mut settings = json!({"substitute": {"A": "a"}});
        let result = |settings: &Value| Values::of(settings, [].iter(), &[]).substitute(text);
        assert_eq!(
            result(&settings),
            "a.b ${C} ${A} ${A/./-} ${request.path} a ${"
        );
        settings["substituteFrom"] = json!([{"kind": "Secret", "name": "cluster"}]);
        assert!(result(&settings).starts_with("a.${B:=b} "));
    }
}
