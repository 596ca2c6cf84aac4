//! Read access to the results.

use std::collections::{BTreeMap, BTreeSet};

use api::{
    BackendKey, CertificateKey, GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey,
    ObjectKey, PortKey, RouteKey, TenantId, TrustBundleKey,
};
use api_snapshot::config::{ListenerSpec, PolicyField};
use api_snapshot::facts::{Backend, Certificate};
use api_snapshot::{GatewayEntry, GatewayEntryKey, encode};

use super::Translation;
use super::encoded::EncodedRules;
use crate::GatewayInfrastructure;
use crate::status::{
    ClassStatus, GatewayStatus, ListenerSetStatus, ObjectStatus, RouteStatus, class_object,
    gateway_object, listener_set_object,
};

impl Translation {
    /// Status of an object; `None` if this controller does not set one.
    pub fn status(&self, object: &ObjectKey) -> Option<ObjectStatus<'_>> {
        let (namespace, name) = (object.namespace.as_str(), object.name.as_str());
        match Kind::of(object)? {
            Kind::GatewayClass => self.class_status(name).map(ObjectStatus::Class),
            Kind::Gateway => self
                .gateway_status(&GatewayKey::new(namespace, name))
                .map(ObjectStatus::Gateway),
            Kind::HttpRoute
            | Kind::GrpcRoute
            | Kind::TlsRoute
            | Kind::TcpRoute
            | Kind::UdpRoute => self
                .route_status(&RouteKey::of(object)?)
                .map(ObjectStatus::Route),
            Kind::ListenerSet => self
                .listener_set_status(&ListenerSetKey::new(namespace, name))
                .map(ObjectStatus::ListenerSet),
            Kind::BackendTlsPolicy | Kind::TelemetryPolicy
            | Kind::ClientPolicy
            | Kind::SecurityPolicy
            | Kind::TrafficPolicy
            | Kind::BackendPolicy
            | Kind::XBackend
            | Kind::BackendTrafficPolicy => self.policies.get(object).map(ObjectStatus::Policy),
            Kind::ReferenceGrant
            | Kind::RouteFilter
            | Kind::ClusterTrustBundle
            | Kind::Namespace
            | Kind::Service
            | Kind::EndpointSlice
            | Kind::Secret
            | Kind::ConfigMap
            | Kind::ShardPool | Kind::Rollback
            | Kind::Ingress
            | Kind::IngressClass
            // Its status depends on the placement, so the planner has it.
            | Kind::Tenant
            | Kind::CustomResourceDefinition => None,
        }
    }

    /// Whether an earlier version of a route is served, because the newest one has rules that cannot be served.
    pub fn falls_back(&self, route: &RouteKey) -> bool {
        self.routes.get(route).is_some_and(|route| route.falls_back)
    }

    /// All statuses: of GatewayClasses, Gateways, ListenerSets, policies and routes, each sorted by key.
    pub fn statuses(&self) -> impl Iterator<Item = (ObjectKey, ObjectStatus<'_>)> {
        let classes = self
            .classes
            .iter()
            .map(|(name, status)| (class_object(name), ObjectStatus::Class(status)));
        let gateways = self.gateways.iter().map(|(key, gateway)| {
            let status = ObjectStatus::Gateway(&gateway.output.status);
            (gateway_object(key), status)
        });
        let sets = self.listener_sets.keys().filter_map(|key| {
            let status = ObjectStatus::ListenerSet(self.listener_set_status(key)?);
            Some((listener_set_object(key), status))
        });
        let routes = self
            .routes
            .iter()
            .map(|(key, route)| (key.object(), ObjectStatus::Route(&route.attachment.status)));
        classes
            .chain(gateways)
            .chain(sets)
            .chain(
                self.policies
                    .iter()
                    .map(|(key, status)| (key.clone(), ObjectStatus::Policy(status))),
            )
            .chain(routes)
    }

    /// Status of a GatewayClass of this controller.
    pub fn class_status(&self, name: &str) -> Option<&ClassStatus> {
        self.classes.get(name)
    }

    /// Status of a Gateway of this controller.
    pub fn gateway_status(&self, key: &GatewayKey) -> Option<&GatewayStatus> {
        self.gateways.get(key).map(|gateway| &gateway.output.status)
    }

    /// Status of a ListenerSet that refers to a Gateway of this controller.
    pub fn listener_set_status(&self, key: &ListenerSetKey) -> Option<&ListenerSetStatus> {
        let gateway = self.gateways.get(self.listener_sets.get(key)?)?;
        Some(&gateway.sets.outputs.get(key)?.status)
    }

    /// Number of routes that are refused because their namespace or their tenant exceeds its limit.
    pub fn refused_routes(&self) -> usize {
        self.budgets.refused() + self.routes_without_room()
    }

    /// Status of a route. It contains no parents if no parentRef refers to a Gateway of this controller.
    pub fn route_status(&self, key: &RouteKey) -> Option<&RouteStatus> {
        self.routes.get(key).map(|route| &route.attachment.status)
    }

    /// The routes of which no parentRef refers to a Gateway of this controller.
    pub fn routes_without_parent(&self) -> impl Iterator<Item = &RouteKey> {
        self.routes_without_parent.iter()
    }

    /// Gateways with entries, by key.
    pub fn gateways(&self) -> impl Iterator<Item = &GatewayKey> {
        self.gateways
            .iter()
            .filter(|(_, gateway)| gateway.output.spec.is_some())
            .map(|(key, _)| key)
    }

    /// The tenant that owns a Gateway.
    pub fn tenant(&self, key: &GatewayKey) -> TenantId {
        let output = self.gateways.get(key).map(|gateway| &gateway.output);
        output.and_then(|output| output.spec.as_ref()).map_or_else(
            || TenantId::Namespace(key.namespace.to_string()),
            |spec| spec.tenant.clone(),
        )
    }

    /// Whether a Gateway presents this certificate to backends, also if its Secret has not been read yet. Cost: O(Gateways).
    pub fn is_client_certificate(&self, key: &CertificateKey) -> bool {
        let mut gateways = self.gateways.values();
        gateways.any(|of| of.output.attachable.client_certificate.as_ref() == Some(key))
            || self
                .xbackend_secrets
                .values()
                .any(|(secret, _)| secret == key)
    }

    /// All entries of a Gateway, by key.
    pub fn entries(&self, key: &GatewayKey) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
        let mut entries = self.entries_without_rules(key);
        for (route, rules) in self.rules(key) {
            for (position, rule) in rules.decode() {
                entries.insert(GatewayEntryKey::Rule(route.clone(), position), rule);
            }
        }
        entries
    }

    /// The encoded key and value of each rule of a Gateway. A new leader compares them with the committed ones.
    pub fn encoded_rules(&self, key: &GatewayKey) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        self.rules(key).flat_map(|(route, rules)| {
            rules.split().map(|(position, rule)| {
                (
                    encode(&GatewayEntryKey::Rule(route.clone(), position)),
                    rule,
                )
            })
        })
    }

    fn rules(&self, key: &GatewayKey) -> impl Iterator<Item = (&RouteKey, &EncodedRules)> {
        let gateway = self.gateways.get(key).filter(|of| of.output.spec.is_some());
        gateway.into_iter().flat_map(|gateway| &gateway.rules)
    }

    /// The other entries of a Gateway, by key.
    pub fn entries_without_rules(
        &self,
        key: &GatewayKey,
    ) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
        let mut out = BTreeMap::new();
        let Some(gateway) = self.gateways.get(key) else {
            return out;
        };
        let Some(spec) = &gateway.output.spec else {
            return out;
        };
        out.insert(
            GatewayEntryKey::Gateway,
            GatewayEntry::Gateway(spec.clone()),
        );
        for (name, listener) in self.listeners(key) {
            out.insert(
                GatewayEntryKey::Listener(name.clone()),
                GatewayEntry::Listener(listener.clone()),
            );
        }
        out.extend(gateway.policies.entries());
        out
    }

    /// The served and the closed listeners of a Gateway, then those of its ListenerSets by name.
    pub fn listeners(
        &self,
        key: &GatewayKey,
    ) -> impl Iterator<Item = &(ListenerKey, ListenerSpec)> + use<'_> {
        let groups = self
            .gateways
            .get(key)
            .into_iter()
            .flat_map(|gateway| gateway.groups());
        groups.flat_map(|group| &group.entries)
    }

    /// Those of [`Translation::listeners`] that one object has.
    pub fn listeners_of(
        &self,
        key: &GatewayKey,
        owner: &ListenerOwner,
    ) -> &[(ListenerKey, ListenerSpec)] {
        let group = self
            .gateways
            .get(key)
            .and_then(|gateway| gateway.group(owner));
        group.map_or(&[], |group| &group.entries)
    }

    /// A translated or waiting listener on a port. All of them have the same settings for the port.
    pub fn listener_on(
        &self,
        key: &GatewayKey,
        owner: &ListenerOwner,
        port: PortKey,
    ) -> Option<&ListenerSpec> {
        self.gateways.get(key)?.listener_on(port, owner)
    }

    /// The ports of [`Translation::listeners`]. The cost does not depend on the number of ListenerSets.
    pub fn ports(&self, key: &GatewayKey) -> BTreeSet<PortKey> {
        self.gateways
            .get(key)
            .map(|gateway| gateway.ports())
            .unwrap_or_default()
    }

    /// Listeners with a Secret that has not been read yet, or that became invalid before the operator started. A committed one must
    /// stay as it is. For a new one, [`Translation::entries`] contains at most a closed listener.
    pub fn waiting_listeners(&self, key: &GatewayKey) -> impl Iterator<Item = &ListenerKey> {
        let gateway = self.gateways.get(key).into_iter();
        gateway.flat_map(|gateway| gateway.waiting_listeners())
    }

    /// Whether a listener is one of [`Translation::waiting_listeners`].
    pub fn is_waiting(&self, key: &GatewayKey, listener: &ListenerKey) -> bool {
        let group = self
            .gateways
            .get(key)
            .and_then(|gateway| gateway.group(&listener.owner));
        group.is_some_and(|group| group.waiting.contains(listener))
    }

    /// Gateways with [`Translation::waiting_listeners`]. Cost: O(Gateways).
    pub fn waiting_gateways(&self) -> impl Iterator<Item = &GatewayKey> {
        let waiting = self.gateways.iter();
        let waiting = waiting.filter(|(_, gateway)| gateway.waiting_listeners().next().is_some());
        waiting.map(|(key, _)| key)
    }

    /// The ConfigMap with the parameters of a Gateway, even if it does not exist.
    pub fn config_map(&self, key: &GatewayKey) -> Option<&ObjectKey> {
        self.gateways.get(key)?.output.config_map.as_ref()
    }

    /// A backend, if an entry refers to it.
    pub fn backend(&self, key: &BackendKey) -> Option<&Backend> {
        self.backends.value(key).map(|counted| &counted.backend)
    }

    /// A certificate, if an entry refers to it.
    pub fn certificate(&self, key: &CertificateKey) -> Option<&Certificate> {
        self.certificates.value(key).map(AsRef::as_ref)
    }

    /// Secrets and ConfigMaps to which the Gateways and policies refer. A source that reads single objects must read these. Cost: O(references).
    pub fn named_objects(&self) -> BTreeSet<ObjectKey> {
        let outputs = self.gateways.values().map(|gateway| &gateway.output);
        let secrets = self
            .gateways
            .values()
            .flat_map(|gateway| gateway.groups())
            .flat_map(|group| &group.secrets)
            .chain(self.xbackend_secrets.values().map(|(secret, _)| secret));
        let secrets = secrets.map(|key| Kind::Secret.object(&key.namespace, &key.name));
        let config_maps = outputs.filter_map(|output| output.config_map.clone());
        let bundles = self
            .trust_bundles
            .keys()
            .filter(|key| key.kind.kind().is_namespaced())
            .map(TrustBundleKey::object);
        let policies = self.resolved_policies.iter();
        let fields = policies
            .filter(|(key, _)| self.policy_budgets.may_read(key))
            .flat_map(|(_, policy)| &policy.content.fields);
        let data = fields
            .flat_map(PolicyField::data)
            .map(|key| key.object.clone());
        secrets
            .chain(config_maps)
            .chain(bundles)
            .chain(data)
            .collect()
    }

    /// Whether [`Translation::named_objects`] may contain other objects than at the last call, apart from those of
    /// [`Translation::take_added_secrets`].
    pub fn take_named_objects_changed(&mut self) -> bool {
        std::mem::take(&mut self.named_objects_changed)
    }

    /// The Secrets that Gateways and ListenerSets have added to [`Translation::named_objects`] since the last call.
    pub fn take_added_secrets(&mut self) -> BTreeSet<ObjectKey> {
        let added = std::mem::take(&mut self.added_secrets).into_iter();
        added
            .map(|key| Kind::Secret.object(&key.namespace, &key.name))
            .collect()
    }

    /// The settings of the installation.
    pub fn settings(&self) -> &crate::Settings {
        &self.settings
    }

    /// Number of namespaces with a SecurityPolicy or a TrafficPolicy that exceeds their limits.
    pub fn namespaces_at_policies_limit(&self) -> usize {
        let namespaces = self.policy_budgets.namespaces_at_limit();
        let namespaces = namespaces.chain(self.namespaces_of_policies_without_room());
        namespaces.collect::<BTreeSet<_>>().len()
    }

    /// Namespaces whose backends have more endpoints than [`Settings::namespace_endpoints_max`](crate::Settings).
    pub fn namespaces_at_endpoints_limit(&self) -> impl ExactSizeIterator<Item = &String> {
        self.endpoint_budgets.namespaces_at_limit()
    }

    /// Number of Gateways that refer to as many Secrets as they can, or have such a ListenerSet.
    pub fn gateways_at_secrets_limit(&self) -> usize {
        BTreeSet::from_iter(self.at_secrets_limit.iter().map(|(gateway, _)| gateway)).len()
    }

    /// The desired properties of a Gateway's Service. `None` if this controller does not manage the Gateway, and if the properties
    /// are invalid: then an existing Service must stay unchanged, and no Service is created.
    pub fn infrastructure(&self, key: &GatewayKey) -> Option<&GatewayInfrastructure> {
        self.gateways.get(key)?.output.infrastructure.as_ref()
    }

    /// All backends to which an entry refers.
    pub fn backends(&self) -> impl Iterator<Item = (&BackendKey, &Backend)> {
        let backends = self.backends.iter();
        backends.map(|(key, counted)| (key, &counted.backend))
    }

    /// All certificates to which an entry refers.
    pub fn certificates(&self) -> impl Iterator<Item = (&CertificateKey, &Certificate)> {
        self.certificates
            .iter()
            .map(|(key, certificate)| (key, certificate.as_ref()))
    }
}
