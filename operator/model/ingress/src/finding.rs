//! What the conversion reports about one field.

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api::ingress::{ANNOTATION_PREFIX as PREFIX, IGNORE_ANNOTATION as IGNORE};
use serde::Serialize;
use serde_json::Value;

use crate::catalogue::Scope;

/// What happens to a field, from the best case to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// It works as in ingress-nginx.
    Equal,
    /// It works, with a difference.
    Changed,
    /// It is not needed, or its owner has accepted the loss.
    Ignored,
    /// The paths are served without it.
    Omitted,
    /// The paths answer 500.
    Refused,
}

impl Verdict {
    /// The word in reports.
    pub fn label(self) -> &'static str {
        match self {
            Self::Equal => "equal",
            Self::Changed => "changed",
            Self::Ignored => "ignored",
            Self::Omitted => "omitted",
            Self::Refused => "refused",
        }
    }
}

/// The verdict for one field of an Ingress or of the controller's ConfigMap.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    /// The object.
    pub object: ObjectKey,
    /// An annotation without its prefix, a key of the ConfigMap, or a path such as `spec.rules[0].host`.
    pub field: String,
    /// What happens.
    pub verdict: Verdict,
    /// The difference, or the cause and the fix. It can quote the object.
    pub message: String,
}

impl Finding {
    /// The field, as the owner of an Ingress needs it.
    pub fn place(&self) -> String {
        match api::Kind::of(&self.object) {
            Some(api::Kind::Ingress) => self.field.clone(),
            _ => format!("{} of {}", self.field, self.object),
        }
    }

    /// A long message is abridged.
    pub fn new(object: &ObjectKey, field: &str, verdict: Verdict, message: &str) -> Self {
        Self {
            object: object.clone(),
            field: field.to_owned(),
            verdict,
            message: operator_objects::abridge(message, 1024).to_string(),
        }
    }
}

pub(crate) type Findings = BTreeSet<Finding>;

/// The finding for the loss of a setting that protects `scope`, and what must be refused with `status`.
pub(crate) fn finding_for_loss(
    object: &ObjectKey,
    metadata: &Value,
    name: &str,
    (scope, status): (Scope, u32),
    cause: &str,
) -> (Finding, Scope) {
    let finding = |verdict, message: &str| Finding::new(object, name, verdict, message);
    let mut accepted = metadata["annotations"][IGNORE]
        .as_str()
        .unwrap_or_default()
        .split(',');
    if accepted.any(|one| one.trim().trim_start_matches(PREFIX) == name) {
        return (
            finding(Verdict::Ignored, &format!("the loss is accepted: {cause}")),
            Scope::Nothing,
        );
    }
    let part = match scope {
        Scope::Nothing => return (finding(Verdict::Omitted, cause), scope),
        Scope::Paths => "paths",
        Scope::Host => "hosts",
    };
    let message = format!(
        "{cause}. The {part} answer {status}; to accept the loss, add {name} to the annotation {IGNORE}"
    );
    (finding(Verdict::Refused, &message), scope)
}

/// Removes the findings that say that a field works, if a later step has a worse verdict for that field.
pub(crate) fn without_outdated(mut findings: Findings) -> Findings {
    let place = |finding: &Finding| (finding.object.clone(), finding.field.clone());
    // The findings of a field are sorted by their verdicts, and the last one stays in the map.
    let worst = BTreeMap::from_iter(findings.iter().map(|one| (place(one), one.verdict)));
    findings.retain(|one| one.verdict > Verdict::Changed || one.verdict == worst[&place(one)]);
    findings
}
