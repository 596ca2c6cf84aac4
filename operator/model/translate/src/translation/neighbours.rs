//! The entries of single routes, for a comparison that must not decode all rules of a Gateway.

use api::{GatewayKey, RouteKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use super::Translation;
use super::policy_entries::Scope;

impl Translation {
    /// False if no request of a Gateway has a restriction other than TLS.
    pub fn has_restrictions(&self, key: &GatewayKey) -> bool {
        self.gateways.get(key).is_some_and(|gateway| {
            !gateway.policies.is_empty()
                || !gateway.with_restrictions.is_empty()
                || gateway.has_restricted_listener()
        })
    }

    /// The routes of a Gateway of which `selects` accepts an encoded rule.
    pub fn routes_with_rule<'a>(
        &'a self,
        key: &GatewayKey,
        selects: impl Fn(&[u8]) -> bool + 'a,
    ) -> impl Iterator<Item = &'a RouteKey> {
        let routes = self
            .gateways
            .get(key)
            .into_iter()
            .flat_map(|gateway| &gateway.rules);
        routes.filter_map(move |(route, rules)| {
            rules
                .split()
                .any(|(_, rule)| selects(&rule))
                .then_some(route)
        })
    }

    /// The rules of a route in a Gateway, and the policies on them.
    pub fn entries_of_route<'a>(
        &'a self,
        key: &GatewayKey,
        route: &'a RouteKey,
    ) -> impl Iterator<Item = (GatewayEntryKey, GatewayEntry)> + use<'a> {
        self.gateways.get(key).into_iter().flat_map(move |gateway| {
            let rules = gateway
                .rules
                .get(route)
                .into_iter()
                .flat_map(|rules| rules.decode());
            let rules = rules
                .map(|(position, rule)| (GatewayEntryKey::Rule(route.clone(), position), rule));
            rules.chain(gateway.policies.entries_in(&Scope::Route(route.clone())))
        })
    }

    /// The policies that a namespace has in a Gateway of another tenant.
    pub fn entries_of_guest(
        &self,
        key: &GatewayKey,
        namespace: &api::Name,
    ) -> impl Iterator<Item = (GatewayEntryKey, GatewayEntry)> + use<'_> {
        let scope = Scope::Guest(namespace.clone());
        let gateway = self.gateways.get(key).into_iter();
        gateway.flat_map(move |gateway| gateway.policies.entries_in(&scope))
    }

    /// The rules of a route in a Gateway.
    pub fn rules_of_route(
        &self,
        key: &GatewayKey,
        route: &RouteKey,
    ) -> impl Iterator<Item = GatewayEntry> + use<> {
        let rules = self
            .gateways
            .get(key)
            .and_then(|gateway| gateway.rules.get(route));
        rules
            .map(|rules| rules.decode())
            .unwrap_or_default()
            .into_iter()
            .map(|(_, rule)| rule)
    }
}
