//! Finds an object of any kind by its key.

use std::collections::BTreeMap;

use api::{CertificateKey, GatewayKey, Kind, ListenerSetKey, ObjectKey, PoolKey, RouteKey};
use operator_objects::spec::Object;

use crate::{Index, ServiceKey};

impl Index {
    /// A copy of the last valid version of an object. Applying it to another index stores it there.
    pub fn copy_of(&self, key: &ObjectKey) -> Option<Object> {
        fn copy<T: Clone>(stored: Option<&std::sync::Arc<T>>) -> Option<T> {
            stored.map(|object| T::clone(object))
        }
        let (namespace, name) = (key.namespace.as_str(), key.name.as_str());
        match Kind::of(key)? {
            Kind::GatewayClass => copy(self.class(name)).map(Object::GatewayClass),
            Kind::Gateway => {
                copy(self.gateway(&GatewayKey::new(namespace, name))).map(Object::Gateway)
            }
            Kind::ListenerSet => copy(self.listener_set(&ListenerSetKey::new(namespace, name)))
                .map(Object::ListenerSet),
            Kind::HttpRoute
            | Kind::GrpcRoute
            | Kind::TlsRoute
            | Kind::TcpRoute
            | Kind::UdpRoute => copy(self.route(&RouteKey::of(key)?).as_ref()).map(Object::Route),
            Kind::ReferenceGrant => {
                copy(self.grants.get(namespace)?.get(name)).map(Object::ReferenceGrant)
            }
            Kind::Namespace => copy(self.namespace(name)).map(Object::Namespace),
            Kind::Service => {
                copy(self.service(&ServiceKey::new(namespace, name))).map(Object::Service)
            }
            Kind::EndpointSlice => copy(self.slices.get(key)).map(Object::EndpointSlice),
            Kind::Secret => {
                copy(self.secret(&CertificateKey::new(namespace, name))).map(Object::Secret)
            }
            Kind::ConfigMap => copy(self.config_map(key)).map(Object::ConfigMap),
            Kind::ClusterTrustBundle => copy(self.config_map(key)).map(Object::ClusterTrustBundle),
            Kind::ShardPool => {
                copy(self.pool(&PoolKey::new(namespace, name))).map(Object::ShardPool)
            }
            Kind::Tenant => copy(self.tenant(name)).map(|tenant| Object::Tenant(Box::new(tenant))),
            Kind::CustomResourceDefinition => copy(self.crds.get(name)).map(Object::Crd),
            Kind::Rollback => self.rollbacks.get(key).cloned().map(Object::Rollback),
            Kind::Ingress => self.ingress(key).cloned().map(Object::Ingress),
            Kind::IngressClass => self
                .ingresses
                .classes
                .get(key)
                .cloned()
                .map(Object::IngressClass),
            Kind::XBackend
            | Kind::BackendTlsPolicy
            | Kind::TelemetryPolicy
            | Kind::BackendTrafficPolicy
            | Kind::ClientPolicy
            | Kind::SecurityPolicy
            | Kind::TrafficPolicy
            | Kind::BackendPolicy
            | Kind::RouteFilter => self.extension(key).cloned(),
        }
    }

    /// Whether a namespace has an object of any kind, also a rejected or an unread one. Cost: O(kinds × log objects).
    pub(crate) fn has_objects_in(&self, namespace: &str) -> bool {
        let has_kind = |kind: &Kind| {
            let from = kind.object(namespace, "");
            let next = [
                key_from(&self.slices, &from),
                key_from(&self.config_maps, &from),
                key_from(&self.extensions.objects, &from),
                key_from(&self.ingresses.objects, &from),
                key_from(&self.rollbacks, &from),
                key_from(&self.rejected, &from),
                self.unread.range(&from..).next(),
            ];
            let mut next = next.into_iter().flatten();
            next.any(|key| key.namespace == namespace)
        };
        let set = key_from(&self.listener_sets, &ListenerSetKey::new(namespace, ""));
        let pool = key_from(&self.pools, &PoolKey::new(namespace, ""));
        self.routes_in(namespace).next().is_some()
            || self.gateways_with_listeners_in(namespace).next().is_some()
            || self.services_in(namespace).next().is_some()
            || self.secrets_in(namespace).next().is_some()
            || self.grants.contains_key(namespace)
            || set.is_some_and(|key| key.namespace == namespace)
            || pool.is_some_and(|key| key.namespace == namespace)
            || Kind::ALL.iter().any(has_kind)
    }

    /// The keys of the CRDs that have been read.
    pub fn crd_keys(&self) -> impl Iterator<Item = ObjectKey> {
        let names = self.crds.keys();
        names.map(|name| Kind::CustomResourceDefinition.object("", name))
    }
}

/// The first key that is not less than `from`.
fn key_from<'m, K: Ord, V>(map: &'m BTreeMap<K, V>, from: &K) -> Option<&'m K> {
    map.range(from..).next().map(|(key, _)| key)
}
