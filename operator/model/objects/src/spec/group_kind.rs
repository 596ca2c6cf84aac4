//! API group and kind in a reference.

use std::fmt;

use api::Kind;
use serde::{Deserialize, Serialize};

/// API group and kind in a reference. Compares with [`Kind`], and needs no heap memory for those.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(String, String)", into = "(String, String)")]
pub struct GroupKind(Repr);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Repr {
    Known(Kind),
    /// Group and kind.
    Other(Box<(String, String)>),
}

impl GroupKind {
    /// Builds it from its parts; `group` is empty for core.
    pub fn new(group: &str, kind: &str) -> Self {
        Self(match Kind::named(group, kind) {
            Some(kind) => Repr::Known(kind),
            None => Repr::Other(Box::new((group.to_owned(), kind.to_owned()))),
        })
    }

    /// API group; empty for core.
    pub fn group(&self) -> &str {
        match &self.0 {
            Repr::Known(kind) => kind.info().group,
            Repr::Other(other) => &other.0,
        }
    }

    /// Name of the kind.
    pub fn kind(&self) -> &str {
        match &self.0 {
            Repr::Known(kind) => kind.name(),
            Repr::Other(other) => &other.1,
        }
    }
}

impl From<(String, String)> for GroupKind {
    fn from((group, kind): (String, String)) -> Self {
        Self::new(&group, &kind)
    }
}

impl From<GroupKind> for (String, String) {
    fn from(of: GroupKind) -> Self {
        (of.group().to_owned(), of.kind().to_owned())
    }
}

impl From<Kind> for GroupKind {
    fn from(kind: Kind) -> Self {
        Self(Repr::Known(kind))
    }
}

impl PartialEq<Kind> for GroupKind {
    fn eq(&self, other: &Kind) -> bool {
        self.0 == Repr::Known(*other)
    }
}

/// Writes the name of the kind.
impl fmt::Display for GroupKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_parts_are_equal_however_they_are_built() {
        assert_eq!(
            GroupKind::new("", "Service"),
            GroupKind::from(Kind::Service)
        );
        assert_eq!(GroupKind::new("", "Service"), Kind::Service);
        assert_ne!(GroupKind::new("apps", "Service"), Kind::Service);
        let other = GroupKind::new("apps", "Deployment");
        assert_eq!((other.group(), other.kind()), ("apps", "Deployment"));
    }
}
