//! The Gateways, entries and backends for a request, for `shardway explain`. All responses are CBOR.

use std::collections::BTreeSet;

use api::{BackendKey, GatewayKey, PortKey, Transport};
use api_snapshot::policy_facts::PolicyData;
use api_snapshot::reach::{self, Destination, PublicPorts, Reach, Search};
use api_snapshot::view::{ActiveGateway, policy_data};
use api_snapshot::{EntrySet, Fact, FactKey, RoutingSnapshot};
use api_telemetry::admin::Reply;
use http::StatusCode;
use operator_planner::committed_fact;

use super::parameters::Parameters;
use super::{AdminApi, paths};

impl AdminApi {
    /// The Gateways that a request can reach, as a [`Reach`]. Cost: O(Gateways), and O(rules) if no Gateway has the address.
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
        let gateways = self.statuses.read().addresses();
        let Some((gateways, scope)) = reach::at_address(&address, gateways) else {
            return Ok(Reply::bytes(api_snapshot::encode(&Reach::default())));
        };
        let mut search = Search::new(destination, scope);
        for gateway in &gateways {
            // Raft waits for this lock, so it is held for one Gateway at a time.
            let snapshot = self.state.snapshot.read();
            if let Some(entries) = snapshot.gateway(gateway).map(|chain| chain.entries()) {
                let front = reach::front(entries);
                let ports = public_ports(&snapshot, front.as_ref().unwrap_or(gateway));
                search.add(gateway, entries, ports);
            }
        }
        Ok(Reply::bytes(api_snapshot::encode(&search.finish())))
    }

    /// The active entries of a Gateway, as an [`ActiveGateway`]. With the parameter `host`, it omits most rules for other hosts.
    pub(super) fn entries(&self, gateway: &GatewayKey, parameters: &Parameters) -> Reply {
        let snapshot = self.state.snapshot.read();
        let Some(chain) = snapshot.gateway(gateway) else {
            return Reply::text(
                StatusCode::NOT_FOUND,
                format!("gateway {gateway} is not served\n"),
            );
        };
        let (revision, all) = (chain.active(), chain.entries().clone());
        let public_ports = public_ports(&snapshot, gateway);
        drop(snapshot);
        let (entries, omitted_matches) = match &Vec::from_iter(parameters.all("host").cloned())[..]
        {
            [] => (all.to_ops(), 0),
            hosts => reach::for_hosts(&all, hosts),
        };
        let unusable_data = policy_data(&entries).into_iter().filter(|key| {
            let fact = committed_fact(
                &self.state.snapshot.read(),
                &FactKey::PolicyData(key.clone()),
            );
            matches!(fact, None | Some(Fact::PolicyData(PolicyData::Unusable)))
        });
        Reply::bytes(api_snapshot::encode(&ActiveGateway {
            unusable_data: unusable_data.collect(),
            revision,
            hash: match entries.len() == all.len() {
                true => all.hash(),
                false => EntrySet::from_iter(&entries).hash(),
            },
            entries,
            public_ports,
            omitted_matches,
        }))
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

fn public_ports(snapshot: &RoutingSnapshot, gateway: &GatewayKey) -> PublicPorts {
    let chain = snapshot.gateway(gateway).into_iter();
    let listeners = chain.flat_map(|chain| reach::listeners(chain.entries()));
    let ports = BTreeSet::from_iter(listeners.map(|(_, listener)| listener.port_key()));
    let public = |port| match committed_fact(snapshot, &FactKey::Binding(gateway.clone(), port))? {
        Fact::Binding(binding) => Some((port, binding.public_port)),
        _ => None,
    };
    ports.into_iter().filter_map(public).collect()
}
