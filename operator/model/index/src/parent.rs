//! The parents of routes: Gateways, and ListenerSets that add listeners to them.

use std::fmt;

use api::{GatewayKey, Kind, ListenerOwner, ListenerSetKey};
use operator_objects::spec::ParentRef;

use crate::Index;

/// An object with listeners to which a route can refer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Parent {
    /// A Gateway. The route attaches only to its own listeners, not to those of its ListenerSets.
    Gateway(GatewayKey),
    /// A ListenerSet.
    ListenerSet(ListenerSetKey),
}

impl Parent {
    /// The object to which a parentRef of a route in `namespace` refers; `None` for other kinds.
    ///
    /// This is the only place that resolves parentRefs.
    pub fn of(parent: &ParentRef, namespace: &str) -> Option<Self> {
        let namespace = parent.namespace.as_deref().unwrap_or(namespace);
        if parent.kind == Kind::Gateway {
            Some(Self::Gateway(GatewayKey::new(namespace, &parent.name)))
        } else if parent.kind == Kind::ListenerSet {
            let set = ListenerSetKey::new(namespace, &parent.name);
            Some(Self::ListenerSet(set))
        } else {
            None
        }
    }

    /// Its namespace.
    pub fn namespace(&self) -> &str {
        match self {
            Self::Gateway(gateway) => &gateway.namespace,
            Self::ListenerSet(set) => &set.namespace,
        }
    }

    /// Whether it has the listeners of this owner in its Gateway.
    pub fn owns(&self, owner: &ListenerOwner) -> bool {
        match (self, owner) {
            (Self::Gateway(_), ListenerOwner::Gateway) => true,
            (Self::ListenerSet(set), ListenerOwner::ListenerSet(other)) => set == other,
            _ => false,
        }
    }
}

impl fmt::Display for Parent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Gateway(gateway) => write!(f, "Gateway {gateway}"),
            Self::ListenerSet(set) => write!(f, "ListenerSet {set}"),
        }
    }
}

impl Index {
    /// The Gateway that serves the listeners of a parent; `None` for a ListenerSet that does not exist or refers to no Gateway.
    pub fn gateway_of(&self, parent: &Parent) -> Option<GatewayKey> {
        match parent {
            Parent::Gateway(gateway) => Some(gateway.clone()),
            Parent::ListenerSet(set) => self.listener_set(set)?.gateway.clone(),
        }
    }
}
