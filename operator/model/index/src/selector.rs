//! Selects namespaces by their labels.

use std::collections::BTreeSet;

use operator_objects::spec::LabelSelector;

use crate::Index;

/// Label that every namespace has, even without a manifest.
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// The key and the value of a label.
pub(crate) type Label = (String, String);

/// Each namespace that a selector matches has one of these labels. `None` if the selector requires no value.
pub(crate) fn required_labels(selector: &LabelSelector) -> Option<BTreeSet<Label>> {
    if let Some((key, value)) = selector.match_labels.last_key_value() {
        return Some([(key.clone(), value.clone())].into());
    }
    let listed = selector
        .match_expressions
        .iter()
        .find(|requirement| requirement.operator == "In")?;
    let values = listed.values.iter();
    Some(
        values
            .map(|value| (listed.key.clone(), value.clone()))
            .collect(),
    )
}

impl Index {
    /// All labels by which a selector can match a namespace.
    pub(crate) fn labels_of(&self, namespace: &str) -> BTreeSet<Label> {
        let written = self
            .namespace(namespace)
            .into_iter()
            .flat_map(|object| object.meta.labels.clone());
        written
            .chain([(NAME_LABEL.into(), namespace.into())])
            .collect()
    }

    /// Whether a selector matches the labels of a namespace.
    pub fn selects_namespace(&self, selector: &LabelSelector, namespace: &str) -> bool {
        let object = self.namespace(namespace);
        selects(selector, |key| match key {
            NAME_LABEL => Some(namespace),
            _ => object?.meta.labels.get(key).map(String::as_str),
        })
    }
}

/// Evaluates a label selector. An empty one selects everything; one with an unknown operator selects nothing.
///
/// Source: Kubernetes `metav1.LabelSelector`.
pub(crate) fn selects<'a>(
    selector: &LabelSelector,
    label: impl Fn(&str) -> Option<&'a str>,
) -> bool {
    let matches = selector
        .match_labels
        .iter()
        .all(|(key, value)| label(key) == Some(value.as_str()));
    matches
        && selector.match_expressions.iter().all(|requirement| {
            let value = label(&requirement.key);
            let listed = value.is_some_and(|value| requirement.values.iter().any(|v| v == value));
            match requirement.operator.as_str() {
                "In" => listed,
                "NotIn" => !listed,
                "Exists" => value.is_some(),
                "DoesNotExist" => value.is_none(),
                _ => false,
            }
        })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use operator_objects::spec::LabelRequirement;

    use super::*;

    #[test]
    fn operators() {
        let label = |key: &str| (key == "team").then_some("red");
        let check = |key: &str, operator: &str, values: &[&str]| {
            let requirement = LabelRequirement {
                key: key.into(),
                operator: operator.into(),
                values: values.iter().map(ToString::to_string).collect(),
            };
            selects(
                &LabelSelector {
                    match_labels: BTreeMap::new(),
                    match_expressions: vec![requirement],
                },
                label,
            )
        };
        assert!(
            check("team", "In", &["red", "blue"])
                && !check("team", "In", &["blue"])
                && !check("x", "In", &["red"])
        );
        assert!(
            !check("team", "NotIn", &["red"])
                && check("team", "NotIn", &["blue"])
                && check("x", "NotIn", &["red"])
        );
        assert!(check("team", "Exists", &[]) && !check("x", "Exists", &[]));
        assert!(!check("team", "DoesNotExist", &[]) && check("x", "DoesNotExist", &[]));
        assert!(!check("team", "Gt", &["1"]));
        assert!(selects(&LabelSelector::default(), label));
    }
}
