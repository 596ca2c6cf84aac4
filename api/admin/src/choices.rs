//! What a form can offer in one namespace.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Listener, ObjectRef};

/// The values for the fields of a form. Each list has at most 500 items, and a user can always type another value.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Choices {
    /// The Gateways of the namespace, and those that serve its routes.
    pub gateways: Vec<ParentChoice>,
    /// Its Services; empty if the user may not list them.
    pub services: Vec<ServiceChoice>,
    /// The names of its Secrets of the type `kubernetes.io/tls`; empty if the user may not list them.
    pub certificates: Vec<String>,
    /// The GatewayClasses of this installation.
    pub classes: Vec<String>,
    /// Those of them that have a shared address.
    #[serde(default)]
    pub shared_classes: Vec<String>,
    /// Those of HTTPRoute, Gateway, SecurityPolicy, TrafficPolicy, Secret and RoleBinding that the user may create here. The console adds them.
    pub creatable: Vec<String>,
}

/// A Gateway to which a route can attach.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct ParentChoice {
    /// The Gateway.
    pub object: ObjectRef,
    /// As in the list of Gateways.
    pub listeners: Vec<Listener>,
}

/// A Service that a route can use.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct ServiceChoice {
    /// Its name.
    pub name: String,
    /// Its TCP ports.
    pub ports: Vec<u16>,
}
