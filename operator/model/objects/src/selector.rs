//! Label selectors.

use std::collections::BTreeMap;

/// `metav1.LabelSelector`.
#[derive(
    Debug,
    Clone,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
)]
#[serde(default, rename_all = "camelCase")]
pub struct LabelSelector {
    /// Labels that must have these values.
    pub match_labels: BTreeMap<String, String>,
    /// Requirements that must all be met.
    pub match_expressions: Vec<LabelRequirement>,
}

/// As `kubectl get -l` takes it; `*` if it selects everything.
impl std::fmt::Display for LabelSelector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let labels = self
            .match_labels
            .iter()
            .map(|(key, value)| format!("{key}={value}"));
        let expressions = self.match_expressions.iter().map(
            |LabelRequirement {
                 key,
                 operator,
                 values,
             }| match operator.as_str() {
                "Exists" => key.clone(),
                "DoesNotExist" => format!("!{key}"),
                _ => format!(
                    "{key} {} ({})",
                    operator.to_ascii_lowercase(),
                    values.join(",")
                ),
            },
        );
        match Vec::from_iter(labels.chain(expressions)) {
            parts if parts.is_empty() => f.write_str("*"),
            parts => f.write_str(&parts.join(",")),
        }
    }
}

/// One of `matchExpressions`.
#[derive(
    Debug,
    Clone,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
)]
#[serde(default)]
pub struct LabelRequirement {
    /// Label.
    pub key: String,
    /// `In`, `NotIn`, `Exists` or `DoesNotExist`.
    pub operator: String,
    /// Values.
    pub values: Vec<String>,
}
