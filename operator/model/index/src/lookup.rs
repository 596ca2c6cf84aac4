//! Finds an object of any kind by its key.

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

    /// The keys of the CRDs that have been read.
    pub fn crd_keys(&self) -> impl Iterator<Item = ObjectKey> {
        let names = self.crds.keys();
        names.map(|name| Kind::CustomResourceDefinition.object("", name))
    }
}
