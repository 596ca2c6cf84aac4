//! The Gateways, entries and backends for a request, for `shardway explain`. All responses are CBOR.

use api::{BackendKey, GatewayKey, PortKey, Transport};
use api_snapshot::policy_facts::PolicyDataKey;
use api_snapshot::reach::{self, Destination, Reach, Scope, Search};
use api_snapshot::{Fact, FactKey};
use api_telemetry::admin::Reply;
use http::StatusCode;
use operator_planner::committed_fact;
use operator_views::{active_gateway, public_ports};

use super::parameters::Parameters;
use super::views::busy;
use super::{AdminApi, paths};

impl AdminApi {
    /// The Gateways that a request can reach, as a [`Reach`]. Cost: O(Gateways), and O(routes) if no Gateway has the address; O(rules) if no route names the host either.
    pub(super) fn reach(&self, parameters: &Parameters) -> Result<Reply, Reply> {
        let address: String = parameters.required("address", "the host of the URL")?;
        let port = parameters.required("port", "a number up to 65535")?;
        let is_udp = parameters.value("udp", "true or false")?;
        let destination = Destination {
            port: match is_udp {
                Some(true) => PortKey::udp(port),
                _ => PortKey::tcp(port),
            },
            is_tls: parameters.value("tls", "true or false")? == Some(true),
            host: parameters.required("host", "the server name or the Host header")?,
        };
        let mut gateways = self.statuses.read().addresses();
        if let Some(visible) = self
            .inspector
            .visible_gateways(&parameters.scope())
            .map_err(busy)?
        {
            gateways.retain(|(gateway, _)| visible.contains(gateway));
        }
        let Some((gateways, scope)) = reach::at_address(&address, gateways) else {
            return Ok(Reply::bytes(api_snapshot::encode(&Reach::default())));
        };
        let naming =
            (scope == Scope::All).then(|| self.inspector.gateways_naming(&destination.host).ok());
        // A rule that names the host beats the rules of all other Gateways, unless it is for another port.
        let quick = naming
            .flatten()
            .filter(|naming| !naming.is_empty())
            .and_then(|naming| {
                let reach = self.search(&destination, scope, &gateways, &|gateway| {
                    naming.contains(gateway)
                });
                let are_naming = reach
                    .gateways
                    .iter()
                    .all(|found| naming.contains(&found.gateway));
                (are_naming && reach.has_port && reach.omitted == 0).then_some(reach)
            });
        let mut reach =
            quick.unwrap_or_else(|| self.search(&destination, scope, &gateways, &|_| true));
        if scope == Scope::All && parameters.scope() != api_admin::Scope::All {
            // Suggestions from rules would reveal the hosts of routes that the reader may not see.
            let by_listeners = self.search(&destination, Scope::Address, &gateways, &|_| false);
            reach.other_ports = by_listeners.other_ports;
            reach
                .other_ports
                .retain(|(_, scheme)| scheme.starts_with("http"));
        }
        Ok(Reply::bytes(api_snapshot::encode(&reach)))
    }

    /// Of a Gateway that is not selected by `reads_rules`, it reads only the listeners.
    fn search(
        &self,
        destination: &Destination,
        scope: Scope,
        gateways: &[GatewayKey],
        reads_rules: &(dyn Fn(&GatewayKey) -> bool + Sync),
    ) -> Reach {
        let snapshot = self.state.snapshot_copy();
        let search_in = |gateways: &[GatewayKey]| {
            let mut search = Search::new(destination.clone(), scope);
            for gateway in gateways {
                let Some(chain) = snapshot.whole(gateway) else {
                    continue;
                };
                // With a pending change, the active rules differ from the routes.
                let reads_rules = reads_rules(gateway) || chain.has_pending();
                let mut own = Search::new(
                    destination.clone(),
                    if reads_rules { scope } else { Scope::Address },
                );
                own.add(gateway, &chain.entries(), public_ports(&snapshot, gateway));
                search.append(own);
            }
            search
        };
        // A user waits for the result, and the halves share nothing.
        let (first, second) = gateways.split_at(gateways.len() / 2);
        std::thread::scope(|threads| {
            let second = threads.spawn(|| search_in(second));
            let mut search = search_in(first);
            search.append(
                second
                    .join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            );
            search.finish()
        })
    }

    /// The active entries of a Gateway, as an `ActiveGateway`. With the parameter `host`, it omits most rules for other hosts.
    pub(super) fn entries(
        &self,
        gateway: &GatewayKey,
        parameters: &Parameters,
    ) -> Result<Reply, Reply> {
        let scope = parameters.scope();
        let visible = self.inspector.visible_gateways(&scope).map_err(busy)?;
        let is_visible = visible.is_none_or(|visible| visible.contains(gateway));
        let snapshot = self.state.snapshot_copy();
        let Some(chain) = snapshot.whole(gateway).filter(|_| is_visible) else {
            return Err(Reply::text(
                StatusCode::NOT_FOUND,
                format!("gateway {gateway} is not served\n"),
            ));
        };
        let (revision, all) = (chain.active(), chain.entries());
        let ports = public_ports(&snapshot, gateway);
        drop(snapshot);
        let hosts = Vec::from_iter(parameters.all("host").cloned());
        let data = |key: &PolicyDataKey| match committed_fact(
            &self.state.snapshot.read(),
            &FactKey::PolicyData(key.clone()),
        )? {
            Fact::PolicyData(data) => Some(data),
            _ => None,
        };
        let active = active_gateway((revision, &all), ports, (&hosts, &scope), data);
        Ok(Reply::bytes(api_snapshot::encode(&active)))
    }

    /// The fact of one backend, `NAMESPACE/NAME/PORT[/UDP|/XBackend]`.
    pub(super) fn backend(&self, path: &str) -> Reply {
        let (path, transport) = match path.strip_suffix("/UDP") {
            Some(path) => (path, Transport::Udp),
            None => (path, Transport::Tcp),
        };
        let parts: Vec<&str> = path.split('/').collect();
        let key = match parts[..] {
            [namespace, name, port, "XBackend"] => port
                .parse()
                .ok()
                .map(|port| BackendKey::new(namespace, name, port).of_xbackend()),
            [namespace, name, port] => port
                .parse()
                .ok()
                .map(|port| BackendKey::new(namespace, name, port).with(transport)),
            _ => None,
        };
        let Some(key) = key else {
            return paths::not_found();
        };
        let snapshot = self.state.snapshot.read();
        let fact = api_snapshot::encode(&FactKey::Backend(key));
        match snapshot.facts().value(&fact) {
            Some(value) => Reply::bytes(value.to_vec()),
            None => Reply::text(StatusCode::NOT_FOUND, "no route refers to this backend\n"),
        }
    }
}
