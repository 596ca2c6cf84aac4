//! The namespaces that the reader of a view may see.

use std::collections::BTreeSet;

/// The namespaces that a view can show. The console derives it from the rights of its user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Scope {
    /// All namespaces, and cluster-scoped objects.
    All,
    /// Only these.
    Namespaces(BTreeSet<String>),
}

impl Scope {
    /// The query parameter of the operator's API. Its value is a list with commas, so that an empty scope differs from none.
    pub const PARAMETER: &str = "visible";

    /// The scope for a value of [`Scope::PARAMETER`].
    pub fn parse(value: Option<&str>) -> Self {
        value.map_or(Self::All, |list| {
            let names = list.split(',').filter(|name| !name.is_empty());
            Self::Namespaces(names.map(str::to_owned).collect())
        })
    }

    /// The value of [`Scope::PARAMETER`], if it needs one.
    pub fn value(&self) -> Option<String> {
        match self {
            Self::All => None,
            Self::Namespaces(names) => Some(Vec::from_iter(names.iter().cloned()).join(",")),
        }
    }

    /// Whether it contains a namespace. Only [`Scope::All`] contains the empty one of cluster-scoped objects.
    pub fn contains(&self, namespace: &str) -> bool {
        match self {
            Self::All => true,
            Self::Namespaces(names) => names.contains(namespace),
        }
    }

    /// The part of it that is one namespace.
    #[must_use]
    pub fn only(&self, namespace: &str) -> Self {
        let kept = self.contains(namespace).then(|| namespace.to_owned());
        Self::Namespaces(kept.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_scope_stays_empty_on_its_way_to_the_operator() {
        let two = Scope::parse(Some("a,b"));
        for scope in [Scope::All, two.clone(), two.only("a"), two.only("c")] {
            assert_eq!(Scope::parse(scope.value().as_deref()), scope);
        }
        assert!(!two.only("c").contains("c") && !two.only("c").contains(""));
    }
}
