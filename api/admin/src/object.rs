//! The name of an object in a view.

use std::fmt;

use api::{GatewayKey, Kind, ObjectKey, RouteKey};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// An object of one of the kinds that Shardway reads.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct ObjectRef {
    /// `HTTPRoute`.
    pub kind: String,
    /// Empty for a cluster-scoped kind.
    pub namespace: String,
    /// Its name.
    pub name: String,
}

impl ObjectRef {
    /// `None` for a kind that Shardway does not read.
    pub fn key(&self) -> Option<ObjectKey> {
        Some(Kind::by_any_name(&self.kind)?.object(&self.namespace, &self.name))
    }

    /// Returns `KIND/NAMESPACE/NAME`, as in the paths and parameters of the admin API.
    pub fn path(&self) -> String {
        let namespace = Some(&*self.namespace).filter(|name| !name.is_empty());
        format!("{}/{}/{}", self.kind, namespace.unwrap_or("-"), self.name)
    }

    /// Outside the scope, only its kind.
    pub fn within(scope: &crate::Scope, key: &ObjectKey) -> Self {
        let mut object = Self::from(key);
        if !scope.contains(&key.namespace) {
            (object.namespace, object.name) = Default::default();
        }
        object
    }
}

impl From<&ObjectKey> for ObjectRef {
    fn from(key: &ObjectKey) -> Self {
        let ingress = key.source_ingress();
        let key = ingress.as_ref().unwrap_or(key);
        Self {
            kind: key.kind.to_string(),
            namespace: key.namespace.to_string(),
            name: key.name.to_string(),
        }
    }
}

impl From<&GatewayKey> for ObjectRef {
    fn from(key: &GatewayKey) -> Self {
        Self::from(&Kind::Gateway.object(&key.namespace, &key.name))
    }
}

impl From<&RouteKey> for ObjectRef {
    fn from(key: &RouteKey) -> Self {
        Self::from(&key.object())
    }
}

impl fmt::Display for ObjectRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ObjectKey::new("", &self.kind, &self.namespace, &self.name).fmt(f)
    }
}
