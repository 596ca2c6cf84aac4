//! A field in a table.

use http::{HeaderName, HeaderValue};
use shard_proxy_table::head::{AsName, AsValue};

use super::field::{Field, Kind, Pseudo};

/// Bytes that section 4.1 adds to the size of each field.
pub(super) const FIELD_OVERHEAD_BYTES: usize = 32;

#[derive(Debug)]
pub(super) struct Entry {
    /// Also of an invalid field, because a later one can have this name with a valid value.
    name: StoredName,
    pub(super) name_bytes: usize,
    value: StoredValue,
    pub(super) bytes: usize,
}

#[derive(Debug)]
enum StoredName {
    Regular(HeaderName),
    Other(Kind<'static>),
}

#[derive(Debug)]
enum StoredValue {
    Regular(HeaderValue),
    Path(Box<[u8]>),
    Pseudo(Pseudo),
    Invalid,
}

impl Entry {
    pub(super) fn new(kind: Kind<'_>, name_bytes: usize, value: &[u8]) -> Self {
        Self {
            name: match kind {
                Kind::Regular(name) => StoredName::Regular(name.to_owned()),
                Kind::Method => StoredName::Other(Kind::Method),
                Kind::Scheme => StoredName::Other(Kind::Scheme),
                Kind::Authority => StoredName::Other(Kind::Authority),
                Kind::Path => StoredName::Other(Kind::Path),
                Kind::Status => StoredName::Other(Kind::Status),
                Kind::Invalid => StoredName::Other(Kind::Invalid),
            },
            name_bytes,
            value: match kind.with_value(value) {
                Field::Regular(_, value) => StoredValue::Regular(value.to_owned()),
                Field::Path(path) => StoredValue::Path(path.into()),
                Field::Pseudo(pseudo) => StoredValue::Pseudo(pseudo),
                Field::Invalid => StoredValue::Invalid,
            },
            bytes: name_bytes + value.len() + FIELD_OVERHEAD_BYTES,
        }
    }

    #[inline]
    pub(super) fn kind(&self) -> Kind<'_> {
        match &self.name {
            StoredName::Regular(name) => Kind::Regular(name.as_name()),
            StoredName::Other(kind) => *kind,
        }
    }

    #[inline]
    pub(super) fn field(&self) -> Field<'_> {
        match (&self.value, &self.name) {
            (StoredValue::Regular(value), StoredName::Regular(name)) => {
                Field::Regular(name.as_name(), value.as_value())
            }
            (StoredValue::Path(path), _) => Field::Path(path),
            (StoredValue::Pseudo(pseudo), _) => Field::Pseudo(pseudo.clone()),
            (StoredValue::Regular(_) | StoredValue::Invalid, _) => Field::Invalid,
        }
    }
}
