//! Label selectors, in the forms of Kubernetes, Istio, Cilium and Calico. [pure]

use serde_json::Value;

use crate::objects::list;

/// All requirements must hold. What cannot be read is left out, so that the selector gets wider.
#[derive(Default)]
pub(super) struct Selector<'a>(Vec<Requirement<'a>>);

struct Requirement<'a> {
    key: &'a str,
    /// `None` for any value.
    values: Option<Vec<&'a str>>,
    is_negated: bool,
}

impl<'a> Selector<'a> {
    pub(super) fn read(value: &'a Value) -> Self {
        if let Some(text) = value.as_str() {
            let terms = text.split("&&").filter(|_| !text.contains(['|', '!']));
            let pairs = terms.filter_map(|term| term.split_once("=="));
            let bare = |text: &'a str| text.trim_matches([' ', '\'', '"', '(', ')']);
            return Self(
                pairs
                    .map(|(key, value)| Requirement::equal(bare(key), bare(value)))
                    .collect(),
            );
        }
        let is_structured = ["kind", "matchExpressions"]
            .iter()
            .any(|key| value.get(key).is_some());
        let labels = ["matchLabels", "labels"]
            .iter()
            .find_map(|key| value.get(key));
        let labels = labels.or((!is_structured).then_some(value));
        let pairs = labels.and_then(Value::as_object).into_iter().flatten();
        let equal = pairs.filter_map(|(key, value)| Some(Requirement::equal(key, value.as_str()?)));
        let expressions = list(&value["matchExpressions"]).filter_map(|expression| {
            let operator = expression["operator"].as_str()?;
            let values = list(&expression["values"]).filter_map(Value::as_str);
            Some(Requirement {
                key: without_source(expression["key"].as_str()?),
                values: operator.ends_with("In").then(|| values.collect()),
                is_negated: operator.contains("Not"),
            })
        });
        Self(equal.chain(expressions).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn matches(&self, labels: &Value) -> bool {
        self.0
            .iter()
            .all(|requirement| requirement.accepts(labels[requirement.key].as_str()))
    }

    /// Whether it selects pods that have these labels and unknown further ones: a known label is
    /// required, and none is excluded.
    pub(super) fn may_match(&self, known: &Value) -> bool {
        let mut judged = self
            .0
            .iter()
            .filter(|requirement| known.get(requirement.key).is_some())
            .peekable();
        (judged.peek().is_some() || self.0.iter().all(|requirement| requirement.is_negated))
            && judged.all(|requirement| requirement.accepts(known[requirement.key].as_str()))
    }

    /// Whether it accepts a value for the labels whose keys end with `end`. `None` if it names no such label.
    pub(super) fn accepts(&self, end: &str, value: &str) -> Option<bool> {
        let named = self
            .0
            .iter()
            .filter(|requirement| requirement.key.ends_with(end));
        named
            .map(|requirement| requirement.accepts(Some(value)))
            .min()
    }

    /// The keys and the values that it requires.
    pub(super) fn words(&self) -> impl Iterator<Item = &'a str> {
        let required = self.0.iter().filter(|requirement| !requirement.is_negated);
        required.flat_map(|requirement| {
            requirement
                .values
                .iter()
                .flatten()
                .copied()
                .chain([requirement.key])
        })
    }
}

impl<'a> Requirement<'a> {
    fn equal(key: &'a str, value: &'a str) -> Self {
        Self {
            key: without_source(key),
            values: Some(vec![value]),
            is_negated: false,
        }
    }

    fn accepts(&self, label: Option<&str>) -> bool {
        let is_listed = |label| self.values.as_ref().is_none_or(|all| all.contains(&label));
        label.is_some_and(is_listed) != self.is_negated
    }
}

/// Cilium writes `k8s:app`.
fn without_source(key: &str) -> &str {
    key.split_once(':').map_or(key, |(_, rest)| rest)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_selector_selects_only_the_objects_that_meet_its_expressions() {
        let labels = json!({"tier": "public"});
        for (operator, expected) in [
            ("In", false),
            ("NotIn", true),
            ("Exists", true),
            ("DoesNotExist", false),
        ] {
            let expressions = json!([{"key": "tier", "operator": operator, "values": ["staff"]}]);
            let selector = json!({"kind": "HTTPRoute", "matchExpressions": expressions});
            assert_eq!(
                Selector::read(&selector).matches(&labels),
                expected,
                "{operator}"
            );
        }
    }
}
