//! Ingresses and their classes. Translate does not read them; `operator-ingress` derives Gateways and routes, and adds those to the index.

use std::collections::{BTreeMap, BTreeSet};

use api::ingress::{DERIVED_GATEWAY_UID, HOST_LABEL, is_derived_name, name_prefix};
use api::{GatewayKey, Kind, Name, ObjectKey, RouteKey, RouteKind};
use operator_objects::spec::{AllowedNamespaces, Gateway, Ingress, IngressClass};

use crate::Index;

/// Listeners of a host: HTTP and HTTPS for its name, 15 aliases and the name with `www.`.
const HOST_LISTENERS_MAX: usize = 34;
/// Certificates of one listener of such a Gateway.
pub const HOST_CERTIFICATES_MAX: usize = 17;

/// What the platform permits the Gateways that stand for the hosts of Ingresses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostRights {
    /// The GatewayClass with the shared address.
    pub class: String,
    /// The IngressClasses with their own addresses, by the GatewayClass of each address.
    pub separate_classes: BTreeMap<String, String>,
    /// Whether each namespace can take the requests for unknown hosts. Otherwise, only the platform can.
    pub can_catch_all: bool,
    /// Whether the Ingresses of all tenants serve a host together, unless a Tenant owns it.
    pub shares_hosts: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Ingresses {
    pub(crate) objects: BTreeMap<ObjectKey, Box<Ingress>>,
    pub(crate) classes: BTreeMap<ObjectKey, IngressClass>,
    rights: Option<HostRights>,
    /// The hosts whose conversion waits, by namespace.
    waiting_hosts: BTreeMap<Name, BTreeSet<String>>,
    /// Bound: the objects of one batch.
    changed_inputs: BTreeSet<ObjectKey>,
}

impl Ingresses {
    pub(crate) fn note_change(&mut self, key: &ObjectKey) {
        let is_input = match Kind::of(key) {
            Some(
                Kind::Ingress
                | Kind::IngressClass
                | Kind::ConfigMap
                | Kind::Gateway
                | Kind::Namespace
                | Kind::Tenant,
            ) => true,
            Some(Kind::Service | Kind::Secret) => !self.objects.is_empty(),
            _ => false,
        };
        if is_input && self.rights.is_some() {
            self.changed_inputs.insert(key.clone());
        }
    }
}

impl Index {
    /// An empty index for an installation that serves Ingresses, or with `None` does not.
    pub fn with_host_rights(rights: Option<HostRights>) -> Self {
        let mut index = Self::new();
        index.ingresses.rights = rights;
        index
    }

    /// `None` if the installation serves no Ingresses.
    pub fn host_rights(&self) -> Option<&HostRights> {
        self.ingresses.rights.as_ref()
    }

    /// Whether the Ingresses of all tenants serve this host together.
    pub fn is_shared_host(&self, host: &str) -> bool {
        self.host_rights().is_some_and(|rights| rights.shares_hosts)
            && self.hostname_owner(host).is_none()
    }

    /// An Ingress of any class.
    pub fn ingress(&self, key: &ObjectKey) -> Option<&Ingress> {
        self.ingresses.objects.get(key).map(AsRef::as_ref)
    }

    /// An Ingress, or the readable parts of one that has no valid version.
    pub fn ingress_or_its_parts(&self, key: &ObjectKey) -> Option<&Ingress> {
        self.ingress(key)
            .or_else(|| self.rejected(key)?.ingress.as_deref())
    }

    /// Sets the hosts of each namespace whose derived Gateways are missing, because their conversion waits. Translate all Gateways next.
    pub fn set_waiting_hosts(&mut self, hosts: BTreeMap<Name, BTreeSet<String>>) {
        self.ingresses.waiting_hosts = hosts;
    }

    /// See [`Index::set_waiting_hosts`].
    pub fn has_waiting_ingresses(&self, namespace: &Name) -> bool {
        self.ingresses.waiting_hosts.contains_key(namespace)
    }

    /// The namespaces with a waiting Ingress for a host. Cost: O(namespaces with waiting Ingresses).
    pub fn namespaces_waiting_for<'a>(&'a self, host: &'a str) -> impl Iterator<Item = &'a str> {
        let waiting = self.ingresses.waiting_hosts.iter();
        waiting.filter_map(move |(namespace, hosts)| hosts.contains(host).then_some(&**namespace))
    }

    /// The keys of the valid Ingresses in one namespace, or in all.
    pub fn ingresses<'a>(
        &'a self,
        namespace: Option<&'a str>,
    ) -> impl Iterator<Item = &'a ObjectKey> {
        let first = Kind::Ingress.object(namespace.unwrap_or_default(), "");
        let keys = self.ingresses.objects.range(first..).map(|(key, _)| key);
        keys.take_while(move |key| namespace.is_none_or(|only| key.namespace == only))
    }

    /// The IngressClasses of all controllers.
    pub fn ingress_classes(&self) -> impl Iterator<Item = &IngressClass> {
        self.ingresses.classes.values()
    }

    /// Takes the objects that have changed since the last call, and on which derived objects can depend.
    pub fn take_changed_ingress_inputs(&mut self) -> BTreeSet<ObjectKey> {
        std::mem::take(&mut self.ingresses.changed_inputs)
    }

    /// The routes that are derived from an Ingress, by key.
    pub fn routes_of_ingress<'a>(
        &'a self,
        ingress: &ObjectKey,
    ) -> impl Iterator<Item = &'a RouteKey> + use<'a> {
        let prefix = name_prefix(&ingress.name);
        let starts = [
            RouteKind::HttpRoute,
            RouteKind::GrpcRoute,
            RouteKind::TlsRoute,
        ]
        .map(|kind| RouteKey::new(kind, &ingress.namespace, &prefix));
        starts.into_iter().flat_map(move |start| {
            let keys = self.routes.range(&start..).map(|(key, _)| key);
            keys.take_while(move |key| {
                key.kind == start.kind
                    && key.namespace == start.namespace
                    && key.name.starts_with(start.name.as_str())
            })
        })
    }

    /// Whether an object exists only in the operator.
    pub fn is_derived(&self, key: &ObjectKey) -> bool {
        let gateway = || self.gateway(&GatewayKey::new(&key.namespace, &key.name));
        is_derived_name(&key.name)
            || Kind::Gateway.is(&key.group, &key.kind)
                && gateway().is_some_and(|gateway| gateway.meta.uid == DERIVED_GATEWAY_UID)
    }

    /// The Gateway, if it has the [`HostRights`].
    pub fn gateway_with_host_rights(&self, key: &GatewayKey) -> Option<&Gateway> {
        let (rights, gateway) = (self.host_rights()?, self.gateway(key)?);
        rights.apply_to(gateway).then_some(gateway)
    }
}

impl HostRights {
    /// The IngressClass whose own address a Gateway has.
    pub fn separate_class_of(&self, gateway: &Gateway) -> Option<&str> {
        let class = self.separate_classes.get(gateway.class_name.as_str());
        class.map(String::as_str)
    }

    /// Whether a Gateway is derived, or has replaced a derived one. Such a Gateway is exempt from some quotas, so it must not have more
    /// than an Ingress can.
    pub fn apply_to(&self, gateway: &Gateway) -> bool {
        let mut tls = gateway
            .listeners
            .iter()
            .filter_map(|listener| listener.tls.as_ref());
        (gateway.class_name == self.class || self.separate_class_of(gateway).is_some())
            && gateway
                .meta
                .labels
                .get(HOST_LABEL)
                .is_some_and(|value| value == "true")
            && gateway.listeners.len() <= HOST_LISTENERS_MAX
            && gateway.allowed_listeners == AllowedNamespaces::None
            && tls.all(|tls| tls.certificate_refs.len() <= HOST_CERTIFICATES_MAX)
    }
}
