//! Objects that a source has not read, although they may exist.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};

/// Objects that may exist, although the source has not read them since its start. Their committed entries must stay.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Unread {
    /// Any object may be unread: for example, a manifest cannot be parsed.
    pub any: bool,
    /// All objects of a kind in a namespace; `None` for all namespaces.
    pub kinds: BTreeSet<(Kind, Option<String>)>,
    /// Single objects.
    pub objects: BTreeSet<ObjectKey>,
    /// Objects that the source has read, and whose file can no longer be parsed. `any` is true then.
    pub in_broken_files: std::sync::Arc<BTreeSet<ObjectKey>>,
}

impl Unread {
    /// Any object may be unread.
    pub fn any() -> Self {
        Self {
            any: true,
            ..Self::default()
        }
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether an object may exist without having been read.
    pub fn contains(&self, object: &ObjectKey) -> bool {
        self.any
            || self.objects.contains(object)
            || Kind::of(object).is_some_and(|kind| self.has_kind(kind, &object.namespace))
    }

    /// Whether an object of a kind in any namespace may exist without having been read.
    pub fn has_any(&self, kind: Kind) -> bool {
        let mut objects = self.objects.iter();
        self.any
            || self.kinds.iter().any(|(of, _)| *of == kind)
            || objects.any(|object| Kind::of(object) == Some(kind))
    }

    /// Whether objects of a kind in a namespace may exist without having been read. Single objects are not considered.
    pub fn has_kind(&self, kind: Kind, namespace: &str) -> bool {
        self.any
            || self.kinds.contains(&(kind, None))
            || (!self.kinds.is_empty() && self.kinds.contains(&(kind, Some(namespace.to_owned()))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_unread_by_its_kind_namespace_or_name() {
        let unread = Unread {
            kinds: BTreeSet::from([
                (Kind::Service, Some("a".to_owned())),
                (Kind::GatewayClass, None),
            ]),
            objects: BTreeSet::from([Kind::Gateway.object("a", "web")]),
            ..Unread::default()
        };
        for (kind, namespace, name, expected) in [
            (Kind::Service, "a", "app", true),
            (Kind::Service, "b", "app", false),
            (Kind::GatewayClass, "", "shardway", true),
            (Kind::Gateway, "a", "web", true),
            (Kind::Gateway, "a", "other", false),
        ] {
            let object = kind.object(namespace, name);
            assert_eq!(unread.contains(&object), expected, "{object}");
        }
        assert!(Unread::any().contains(&Kind::Service.object("b", "app")));
        assert!(Unread::default().is_empty());
    }
}
