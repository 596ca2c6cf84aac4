//! The table, and how it routes a request.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::{CertificateKey, GatewayKey, ListenerKey, ListenerOwner, Revision, RouteKey};
use api_snapshot::SetHash;
use api_snapshot::config::{
    ClientValidation, GatewaySpec, HostOwners, ListenerProtocol, ListenerSpec, PortProtocol,
};

use crate::client_policy::ClientPolicy;
use crate::condition::PathCondition;
use crate::extensions::ListenerExtensions;
use crate::host::RouteTable;
use crate::host_map::HostMap;
use crate::listener_log::ListenerLog;
use crate::ownership::Ownership;
use crate::policy::{Policies, PolicyTable};
use crate::request::{Lookup, RequestView};
use crate::rule::{NamedRule, Rule, RuleName};
use crate::small_map::{Map, SmallMap};
use crate::step::{Logins, Step};
use crate::stream::{StreamRule, StreamTable};

/// gateway-api v1 `HTTPRouteSpec.rules`.
const RULES_MAX: u16 = 16;

/// The configuration of one Gateway at one revision. Cloning only increments a reference count.
#[derive(Debug)]
pub struct SubTable<B>(pub(crate) Arc<Inner<B>>);

impl<B> Clone for SubTable<B> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

/// Rules by route and position. This is a set, not a map: each rule already contains its key, and a copy of the key for each of
/// 100,000 rules needs more memory than all nodes of the set.
pub(crate) type Rules<B> = SmallMap<NamedRule<B>, (), 64>;

#[derive(Debug)]
pub(crate) struct Inner<B> {
    pub(crate) gateway: GatewayKey,
    pub(crate) revision: Revision,
    pub(crate) hash: SetHash,
    pub(crate) spec: Option<(SetHash, GatewaySpec)>,
    pub(crate) listeners: SmallMap<ListenerKey, Arc<Listener>>,
    pub(crate) listener_extensions: Map<ListenerKey, Arc<ListenerExtensions<B>>>,
    pub(crate) listener_log: ListenerLog,
    /// Only for TCP ports with such listeners.
    pub(crate) port_counts: SmallMap<u16, PortCounts>,
    /// TCP ports.
    pub(crate) ports: SmallMap<u16, Arc<PortTable>>,
    /// UDP ports. They have no hosts.
    pub(crate) udp_ports: imbl::OrdMap<u16, Arc<Listener>>,
    pub(crate) rules: Rules<B>,
    pub(crate) routes: RouteTable<B>,
    pub(crate) stream_rules: Map<(RouteKey, u16), Arc<StreamRule<B>>>,
    pub(crate) streams: StreamTable<B>,
    pub(crate) policies: PolicyTable<B>,
}

impl<B: Clone> Clone for Inner<B> {
    fn clone(&self) -> Self {
        Self {
            gateway: self.gateway.clone(),
            revision: self.revision,
            hash: self.hash,
            spec: self.spec.clone(),
            listeners: self.listeners.clone(),
            listener_extensions: self.listener_extensions.clone(),
            listener_log: self.listener_log.clone(),
            port_counts: self.port_counts.clone(),
            ports: self.ports.clone(),
            udp_ports: self.udp_ports.clone(),
            rules: self.rules.clone(),
            routes: self.routes.clone(),
            stream_rules: self.stream_rules.clone(),
            streams: self.streams.clone(),
            policies: self.policies.clone(),
        }
    }
}

/// A listener.
#[derive(Debug)]
pub struct Listener {
    /// Its owner and name.
    pub key: ListenerKey,
    /// Its snapshot entry.
    pub spec: ListenerSpec,
    pub(crate) hash: SetHash,
}

impl Listener {
    /// Its certificates.
    pub fn certificates(&self) -> &[CertificateKey] {
        &self.spec.certificates
    }
}

/// Listeners of one port by host name (listener isolation, gateway-api v1 `GatewaySpec.listeners`).
pub(crate) type PortTable = HostMap<Arc<Listener>>;

/// Numbers of the listeners of a port. A connection must not visit thousands of them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct PortCounts {
    pub(crate) of_protocol_tls: i32,
    pub(crate) with_client_validation: i32,
}

/// The result of routing a request.
#[derive(Debug)]
pub enum Outcome<'t, B> {
    /// No listener of the port matches the host.
    NoListener,
    /// The listener has no route for the request.
    NoRoute {
        /// The listener.
        listener: &'t Arc<Listener>,
    },
    /// A rule matches.
    Matched(Match<'t, B>),
}

/// The rule for a request.
#[derive(Debug)]
pub struct Match<'t, B> {
    /// The listener.
    pub listener: &'t Arc<Listener>,
    /// The rule.
    pub rule: &'t Arc<Rule<B>>,
    /// Position of the match in the rule.
    pub index: u16,
}

impl<'t, B> Match<'t, B> {
    /// The prefix that matched, for `ReplacePrefixMatch`; `None` for other path conditions.
    pub fn prefix(&self) -> Option<&'t str> {
        match &self.rule.matches[usize::from(self.index)].path {
            PathCondition::Prefix(prefix) => Some(prefix),
            _ => None,
        }
    }
}

impl<B> SubTable<B> {
    /// A table without entries.
    pub fn empty(gateway: GatewayKey) -> Self {
        Self(Arc::new(Inner {
            gateway,
            revision: Revision(0),
            hash: SetHash::default(),
            spec: None,
            listeners: SmallMap::default(),
            listener_extensions: Map::default(),
            listener_log: ListenerLog::default(),
            port_counts: SmallMap::default(),
            ports: SmallMap::default(),
            udp_ports: imbl::OrdMap::new(),
            rules: Rules::default(),
            routes: RouteTable::default(),
            stream_rules: Map::default(),
            streams: StreamTable::default(),
            policies: PolicyTable::default(),
        }))
    }

    /// The Gateway.
    pub fn gateway(&self) -> &GatewayKey {
        &self.0.gateway
    }

    /// The revision.
    pub fn revision(&self) -> Revision {
        self.0.revision
    }

    /// Hash of its entries.
    pub fn hash(&self) -> SetHash {
        self.0.hash
    }

    /// The Gateway's own entry.
    pub fn spec(&self) -> Option<&GatewaySpec> {
        self.0.spec.as_ref().map(|(_, spec)| spec)
    }

    /// Its listeners, in no order.
    pub fn listeners(&self) -> impl Iterator<Item = &Arc<Listener>> {
        self.0.listeners.values()
    }

    /// One of its listeners.
    pub fn listener(&self, key: &ListenerKey) -> Option<&Arc<Listener>> {
        self.0.listeners.get(key)
    }

    /// The listeners that may differ from those of another table. Cost: O(changes) if this table was built from that one by a few deltas,
    /// otherwise O(listeners).
    pub fn listeners_changed_since<'t>(&'t self, earlier: &'t Self) -> BTreeSet<&'t ListenerKey> {
        match self.0.listener_log.since(&earlier.0.listener_log) {
            Some(changed) => changed.collect(),
            None => self
                .0
                .listeners
                .keys()
                .chain(earlier.0.listeners.keys())
                .collect(),
        }
    }

    /// TCP ports of its listeners, ascending.
    pub fn ports(&self) -> impl Iterator<Item = u16> {
        BTreeSet::from_iter(self.0.ports.keys().copied()).into_iter()
    }

    /// UDP ports of its listeners, ascending.
    pub fn udp_ports(&self) -> impl Iterator<Item = u16> {
        self.0.udp_ports.keys().copied()
    }

    /// The listener of a UDP port.
    pub fn datagram_listener(&self, port: u16) -> Option<&Arc<Listener>> {
        self.0.udp_ports.get(&port)
    }

    /// The rule for the datagrams of a UDP port.
    pub fn datagram_rule(&self, port: u16) -> Option<&Arc<StreamRule<B>>> {
        self.stream_rule(&self.datagram_listener(port)?.key, "")
    }

    /// How many rules of all kinds it has.
    pub fn rule_count(&self) -> usize {
        self.0.rules.len() + self.0.stream_rules.len()
    }

    /// Its HTTP rules, in no order.
    pub fn rules(&self) -> impl Iterator<Item = &Arc<Rule<B>>> {
        self.0.rules.keys().map(|named| &named.0)
    }

    /// The HTTP rules of one route.
    pub(crate) fn rules_of<'t>(&'t self, route: &'t RouteKey) -> impl Iterator<Item = &'t Rule<B>> {
        let entries =
            (0..RULES_MAX).filter_map(|index| self.0.rules.entry(&RuleName(route, index)));
        entries.map(|(rule, ())| &*rule.0)
    }

    /// The rules of TCPRoutes, TLSRoutes and UDPRoutes.
    pub fn stream_rules(&self) -> impl Iterator<Item = &Arc<StreamRule<B>>> {
        self.0.stream_rules.values()
    }

    /// How the connections of a TCP port begin; `None` if it has no listener. Listeners of one port agree on this.
    pub fn port_protocol(&self, port: u16) -> Option<PortProtocol> {
        let mut listeners = self.0.ports.get(&port)?.values();
        listeners
            .next()
            .map(|listener| listener.spec.protocol.port_protocol())
    }

    /// Whether a port has a listener of protocol TLS, whose connections carry any protocol.
    pub fn has_tls_listener(&self, port: u16) -> bool {
        self.0
            .port_counts
            .get(&port)
            .is_some_and(|counts| counts.of_protocol_tls > 0)
    }

    /// How the certificates of clients are validated on a TCP port. Its listeners agree on this.
    pub fn client_validation(&self, port: u16) -> Option<&ClientValidation> {
        self.0
            .port_counts
            .get(&port)
            .filter(|counts| counts.with_client_validation > 0)?;
        let mut listeners = self.0.ports.get(&port)?.values();
        listeners.find_map(|listener| listener.spec.client_validation.as_ref())
    }

    /// The rule for a connection of a listener that does not carry HTTP. `server_name` is the one of the TLS handshake,
    /// empty if there is none.
    pub fn stream_rule(
        &self,
        listener: &ListenerKey,
        server_name: &str,
    ) -> Option<&Arc<StreamRule<B>>> {
        self.permitted_stream_rules(listener, server_name).next()
    }

    pub(crate) fn permitted_stream_rules(
        &self,
        listener: &ListenerKey,
        server_name: &str,
    ) -> impl Iterator<Item = &Arc<StreamRule<B>>> {
        let rules = self.0.streams.rules(listener, server_name);
        rules.filter(|rule| self.permits_route(listener, server_name, &rule.route.namespace))
    }

    /// The listener of a port for a host or a TLS server name.
    pub fn listener_for(&self, port: u16, host: &str) -> Option<&Arc<Listener>> {
        let port = self.0.ports.get(&port)?;
        match self.host_owners() {
            None => port.get(host),
            Some(_) => self.permitted_listener(port, host),
        }
    }

    /// Whether a request over TLS belongs to another listener than the server name of its handshake (gateway-api v1
    /// `GatewaySpec.listeners`). With an empty server name, the handshake has selected the listener for all hosts.
    #[inline]
    pub fn is_misdirected(
        &self,
        port: u16,
        server_name: &str,
        host: &str,
        listener: &Listener,
    ) -> bool {
        server_name != host
            && self
                .listener_for(port, server_name)
                .is_none_or(|of| of.key != listener.key)
    }

    /// The ClientPolicy of [`SubTable::listener_for`], if that listener *routes by host*: as in
    /// nginx, a TLS connection to one such listener can carry the requests of all others.
    ///
    /// A listener that validates clients never does. Its clients must pass its own handshake, and
    /// their certificates must mean nothing to other listeners.
    pub fn policy_if_routed_by_host(&self, port: u16, host: &str) -> Option<&ClientPolicy> {
        let policy = &self.listener_extensions(port, host)?.client_policy;
        let spec = &self.listener_for(port, host)?.spec;
        let routes_by_host = policy.nginx.is_some()
            && spec.protocol == ListenerProtocol::Https
            && spec.client_validation.is_none();
        routes_by_host.then_some(policy)
    }

    /// The filters and the ClientPolicy of [`SubTable::listener_for`], if it has any.
    #[inline]
    pub fn listener_extensions(&self, port: u16, host: &str) -> Option<&ListenerExtensions<B>> {
        if self.0.listener_extensions.is_empty() {
            return None;
        }
        self.0
            .listener_extensions
            .get(&self.listener_for(port, host)?.key)
            .map(AsRef::as_ref)
    }

    /// The policy of any listener of a TCP port. Use only the fields that are equal for all of them;
    /// see `ClientFieldKind::is_of_port`.
    pub fn port_policy(&self, port: u16) -> Option<&Arc<ClientPolicy>> {
        if self.0.listener_extensions.is_empty() {
            return None;
        }
        let listener = self.0.ports.get(&port)?.values().next()?;
        Some(&self.0.listener_extensions.get(&listener.key)?.client_policy)
    }

    /// The settings for HTTP/3 of a TCP port. A kept listener can lag behind the others, so the port can have a UDP listener or the PROXY protocol; these win.
    pub fn http3(&self, port: u16) -> Option<api_snapshot::config::Http3> {
        let policy = self.port_policy(port)?;
        policy
            .http3
            .filter(|_| policy.proxy_protocol.is_none() && !self.0.udp_ports.contains_key(&port))
    }

    /// The policies for a request of a listener, with the rule that it matches.
    #[inline]
    pub fn policies<'t>(
        &'t self,
        listener: &ListenerKey,
        rule: Option<&'t Rule<B>>,
    ) -> Option<&'t Arc<Policies<B>>> {
        let own = rule.and_then(|rule| rule.policies.of(listener));
        own.or_else(|| self.0.policies.of_listener(listener))
    }

    /// The address lists that run before the filters of a listener, and before the answer of a
    /// login. `policies` are those of the listener.
    ///
    /// A filter can answer, so it must not get the clients that the listener's Tenant refuses. But
    /// that list must not reach the routes of another tenant. So the request decides as it arrives;
    /// the policies of its rule apply after the filters in any case.
    pub fn early_addresses<'p>(
        &self,
        port: u16,
        request: &RequestView<'_>,
        policies: &'p Policies<B>,
    ) -> &'p [Step<B>] {
        let (all, for_guests) = (
            &policies.enforced_addresses,
            &policies.enforced_addresses_for_guests,
        );
        if !self.0.policies.has_guests() || all.len() == for_guests.len() {
            return all;
        }
        let extensions = self.listener_extensions(port, request.host);
        // Only a login answers then. Its path needs no rule, and its callback gets the lists of
        // the page at which it has begun.
        if extensions.is_none_or(|extensions| extensions.steps.is_empty()) {
            return for_guests;
        }
        let asked = self.preflight(port, request);
        let request = RequestView {
            method: asked.as_ref().unwrap_or(request.method),
            ..*request
        };
        let is_for_guest = matches!(self.route(port, &request), Outcome::Matched(found)
            if !self.0.policies.has_tenant_of(&found.listener.key, &found.rule.route.namespace));
        if is_for_guest { for_guests } else { all }
    }

    /// The policies for a connection of a listener that does not carry HTTP.
    pub fn stream_policies<'t>(
        &'t self,
        listener: &ListenerKey,
        rule: &'t StreamRule<B>,
    ) -> Option<&'t Arc<Policies<B>>> {
        rule.policies
            .of(listener)
            .or_else(|| self.0.policies.of_listener(listener))
    }

    /// Whether it has any policy.
    #[inline]
    pub fn has_policies(&self) -> bool {
        !self.0.policies.is_empty()
    }

    /// The logins of its policies, if it has any.
    #[inline]
    pub fn logins(&self) -> Option<&Logins<B>> {
        self.0.policies.logins.as_deref()
    }

    /// Whether the rule of a match answers preflight requests.
    pub fn answers_preflight(&self, found: &Match<'_, B>) -> bool {
        let policies = self.policies(&found.listener.key, Some(found.rule));
        policies.is_some_and(|policies| policies.has_cors())
    }

    /// Routes a request that arrived on a listener port. Allocates only for rules with body conditions.
    ///
    /// Cost: see the crate's invariants; 100 to 250 ns with 10,000 hosts or with 5,000 paths of one host, plus about 30 ns for each
    /// match with the same host and path whose other conditions do not hold.
    pub fn route<'t>(&'t self, port: u16, request: &RequestView<'_>) -> Outcome<'t, B> {
        let Some(listener) = self.listener_for(port, request.host) else {
            return Outcome::NoListener;
        };
        let mut lookup = Lookup::new(request);
        lookup.ownership = self.ownership(&listener.key);
        match self.0.routes.route(&listener.key, &lookup) {
            // A rule with lower precedence could have fewer restrictions.
            _ if lookup.is_exhausted() => Outcome::NoRoute { listener },
            Some(candidate) => Outcome::Matched(Match {
                listener,
                rule: &candidate.rule,
                index: candidate.index,
            }),
            None => Outcome::NoRoute { listener },
        }
    }

    /// Whether a listener has an HTTP rule for this host, whatever its path.
    pub fn has_rule_for(&self, listener: &ListenerKey, host: &str) -> bool {
        let ownership = self.ownership(listener);
        self.0.routes.serves(listener, host, ownership)
    }

    /// Whether a policy of this Gateway refuses its requests because it is invalid.
    pub fn has_invalid_policy(&self) -> bool {
        self.0.policies.invalid > 0
    }

    /// Whether a policy of this Gateway reads a key or a token from a header.
    pub fn is_credential_header(&self, name: &http::HeaderName) -> bool {
        self.0.policies.credential_headers.contains_key(name)
    }
}

/// The owners of hostnames.
impl<B> SubTable<B> {
    /// `None` if each route can get each host that it matches.
    #[inline]
    pub fn host_owners(&self) -> Option<&HostOwners> {
        self.spec()?.host_owners.as_deref()
    }

    #[inline]
    pub(crate) fn ownership<'t>(&'t self, listener: &'t ListenerKey) -> Option<Ownership<'t>> {
        Some(Ownership {
            owners: self.host_owners()?,
            listener_namespace: self.namespace_of(listener),
        })
    }

    pub(crate) fn permits_route(
        &self,
        listener: &ListenerKey,
        host: &str,
        namespace: &str,
    ) -> bool {
        self.ownership(listener)
            .is_none_or(|ownership| ownership.permits(host, namespace))
    }

    /// The listener of another tenant gets an owned host only if a route that may have the host is attached to it.
    pub(crate) fn permits_listener(&self, listener: &ListenerKey, host: &str) -> bool {
        let is_own = |owners: &HostOwners| {
            owners.permits(
                host,
                self.namespace_of(listener),
                self.gateway().namespace_of_whole(),
            )
        };
        self.host_owners().is_none_or(is_own)
            || self
                .0
                .routes
                .serves(listener, host, self.ownership(listener))
            || self.stream_rule(listener, host).is_some()
    }

    #[cold]
    pub(crate) fn permitted_listener<'t>(
        &self,
        port: &'t PortTable,
        host: &str,
    ) -> Option<&'t Arc<Listener>> {
        port.matching(host)
            .find(|listener| self.permits_listener(&listener.key, host))
    }

    /// The namespace of the Gateway or the ListenerSet that has a listener.
    pub fn namespace_of<'t>(&'t self, listener: &'t ListenerKey) -> &'t str {
        match &listener.owner {
            ListenerOwner::Gateway => &self.gateway().namespace,
            ListenerOwner::ListenerSet(set) => &set.namespace,
        }
    }
}
