//! References to objects of any kind.

use api::{Kind, ObjectKey, TrustBundleKey};

use super::group_kind::GroupKind;

/// A reference to an object. The field that contains it determines which kinds are valid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectRef {
    /// API group and kind.
    pub kind: GroupKind,
    /// Namespace; by default the referring object's, if that has one.
    pub namespace: Option<String>,
    /// Name.
    pub name: String,
}

impl ObjectRef {
    /// The object as one with certificates of certificate authorities; `None` if its kind cannot contain them. `own` is the namespace of the
    /// referring object.
    pub fn trust_bundle(&self, own: &str) -> Option<TrustBundleKey> {
        let namespace = match self.kind == Kind::ClusterTrustBundle {
            true => "",
            false => self.namespace.as_deref().unwrap_or(own),
        };
        TrustBundleKey::of(&ObjectKey::new(
            self.kind.group(),
            self.kind.kind(),
            namespace,
            &self.name,
        ))
    }
}
