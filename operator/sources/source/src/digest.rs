//! Hashes that detect changes.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::Value;

/// The first 16 bytes of a BLAKE3 hash: enough to detect changes, and half the memory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Digest([u8; 16]);

impl Digest {
    /// The hash of a value's JSON form.
    pub(crate) fn of(value: &Value) -> Self {
        Self::of_bytes(&serde_json::to_vec(value).unwrap_or_default())
    }

    /// The hash of the fields that increase the generation of an object: all except `metadata` and `status`.
    pub(crate) fn of_spec(object: &Value) -> Self {
        let fields = object.as_object().into_iter().flatten();
        let spec = fields.filter(|(name, _)| !matches!(name.as_str(), "metadata" | "status"));
        // The annotations of an Ingress are most of its configuration.
        let annotations = (object["kind"] == api::Kind::Ingress.name())
            .then_some(("annotations", &object["metadata"]["annotations"]));
        let spec = spec
            .map(|(name, value)| (name.as_str(), value))
            .chain(annotations);
        // A map of references has the same JSON form as a copy.
        Self::of_bytes(&serde_json::to_vec(&BTreeMap::from_iter(spec)).unwrap_or_default())
    }

    pub(crate) fn of_bytes(bytes: &[u8]) -> Self {
        let mut digest = [0; 16];
        digest.copy_from_slice(&blake3::hash(bytes).as_bytes()[..16]);
        Self(digest)
    }

    /// Parses the output of `Display`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let digest = u128::from_str_radix(text, 16).ok()?;
        (text.len() == 32).then_some(Self(digest.to_be_bytes()))
    }

    pub(crate) fn bytes(self) -> [u8; 16] {
        self.0
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The hash by which [`crate::ObjectRecord::spec`] identifies a version of an object.
pub fn spec_hash(object: &Value) -> String {
    Digest::of_spec(object).to_string()
}

/// The hash by which [`crate::ObjectRecords::has_loaded`] identifies a document, with its metadata.
pub fn content_hash(object: &Value) -> String {
    Digest::of(object).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_spec_hash_ignores_metadata_and_status_and_can_be_parsed() {
        let object = json!({"kind": "Service", "spec": {"a": 1}, "metadata": {"name": "a"}});
        let same = json!({"kind": "Service", "spec": {"a": 1}, "status": {}});
        let other = json!({"kind": "Service", "spec": {"a": 2}});
        assert_eq!(spec_hash(&object), spec_hash(&same));
        assert_eq!(
            Digest::of_spec(&object),
            Digest::of(&json!({"kind": "Service", "spec": {"a": 1}}))
        );
        assert_ne!(spec_hash(&object), spec_hash(&other));
        assert_eq!(
            Digest::parse(&spec_hash(&object)),
            Some(Digest::of_spec(&object))
        );
        assert_eq!(Digest::parse("+1"), None);
    }
}
