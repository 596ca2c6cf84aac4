//! Finds the Gateways that a request can reach, and builds their tables.

use std::collections::BTreeSet;
use std::net::IpAddr;

use anyhow::{Context, bail, ensure};
use api::{GatewayKey, Kind, PortKey, Revision, Transport};
use api_snapshot::config::PortProtocol;
use api_snapshot::view::ActiveGateway;
use serde_json::Value;
use shard_proxy_table::SubTable;

use super::question::Question;
use super::target::Target;
use crate::client::Client;
use crate::objects::{list, text};

/// Ports that an error suggests.
const SUGGESTIONS_MAX: usize = 8;

/// A port of a Gateway.
pub(super) struct Port {
    pub(super) table: SubTable<Target>,
    /// The port of its listeners.
    pub(super) own: u16,
    /// The port to which clients connect.
    pub(super) public: u16,
    /// These two for all ports of the Gateway.
    all: PublicPorts,
}

type PublicPorts = Vec<(PortKey, u16)>;

impl Port {
    /// The port in a redirect to a port and host, which may be those of another listener.
    pub(super) fn public_port(&self, port: u16, host: &str) -> u16 {
        let found = self.all.iter().find(|(own, _)| *own == PortKey::tcp(port));
        let found = found.filter(|_| self.table.listener_for(port, host).is_some());
        found.map_or(port, |(_, public)| *public)
    }

    /// The Gateway that has the address, if this one shares it.
    pub(super) fn front(&self) -> Option<&GatewayKey> {
        front(&self.table)
    }
}

/// The port of the named Gateway, or of the Gateways with the URL's address. For a host name, the ports that serve it most specifically.
pub(super) async fn ports(
    client: &Client,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<Vec<Port>> {
    let (keys, is_by_name) = match gateway {
        Some(name) => {
            let (namespace, name) = name
                .split_once('/')
                .context("write --gateway NAMESPACE/NAME")?;
            (vec![GatewayKey::new(namespace, name)], false)
        }
        None => candidates(client, question).await?,
    };
    let name = question.name();
    let (mut ports, mut others) = (Vec::new(), BTreeSet::new());
    for key in keys {
        let Some((table, mut all)) = table(client, &key).await? else {
            ensure!(
                gateway.is_none(),
                "gateway {key} is not served; see `shardway get gateway`"
            );
            continue;
        };
        if let Some(front) = front(&table) {
            all = self::table(client, front)
                .await?
                .map(|(_, all)| all)
                .unwrap_or_default();
        }
        let is_asked = |own: &PortKey, public: u16| {
            own.transport == question.transport
                && [own.port, public].contains(&question.port)
                && accepts(&table, *own, question)
        };
        match all.iter().find(|(own, public)| is_asked(own, *public)) {
            Some(&(own, public)) => ports.push(Port {
                table,
                own: own.port,
                public,
                all,
            }),
            None => others.extend(
                all.iter()
                    .filter_map(|(own, public)| Some((*public, scheme(&table, *own)?))),
            ),
        }
    }
    if ports.is_empty() {
        let others = others
            .iter()
            .take(SUGGESTIONS_MAX)
            .map(|(port, scheme)| format!("{scheme}://{}:{port}", question.connects_to));
        let others = Vec::from_iter(others).join(", ");
        let hint = if others.is_empty() {
            "see `shardway get gateway`".into()
        } else {
            format!("try {others}")
        };
        let tls = if question.is_tls { "with" } else { "without" };
        bail!(
            "no Gateway has {} port {} {tls} TLS; {hint}",
            question.transport,
            question.port
        );
    }
    let host_use = |port: &Port| port.table.host_use(port.own, &name);
    if gateway.is_none() {
        // On a shared address, the member with the most specific listener for the host replaces the Gateway that has the address.
        ports.retain(|port| port.front().is_none() || host_use(port).is_some());
        let replaced = Vec::from_iter(ports.iter().filter_map(Port::front).cloned());
        let hostname = |port: &Port| {
            let pattern = port
                .table
                .listener_for(port.own, &name)?
                .spec
                .hostname
                .as_deref()?;
            Some(pattern.trim_start_matches('*').len())
        };
        let best = ports
            .iter()
            .filter(|port| port.front().is_some())
            .filter_map(hostname)
            .max();
        ports.retain(|port| port.front().is_none() || hostname(port) == best);
        ports.retain(|port| !replaced.contains(port.table.gateway()));
    }
    let best = ports.iter().filter_map(host_use).max();
    if is_by_name && question.transport.is_tcp() {
        ports.retain(|port| best.is_some() && host_use(port) == best);
    }
    ensure!(
        !ports.is_empty(),
        "no Gateway has a listener for {name} on port {}; see `shardway get gateway`",
        question.port
    );
    Ok(ports)
}

fn front(table: &SubTable<Target>) -> Option<&GatewayKey> {
    table.spec()?.sharing.as_ref()?.front()
}

/// How clients use a port. `None` if it has no listener.
fn scheme(table: &SubTable<Target>, port: PortKey) -> Option<&'static str> {
    if port.transport == Transport::Udp {
        return table.datagram_listener(port.port).map(|_| "udp");
    }
    Some(match table.port_protocol(port.port)? {
        PortProtocol::Http => "http",
        PortProtocol::Tls => "https",
        _ => "tcp",
    })
}

fn accepts(table: &SubTable<Target>, port: PortKey, question: &Question) -> bool {
    match scheme(table, port) {
        Some("http") => !question.is_tls,
        Some("https") => question.is_tls,
        other => other.is_some(),
    }
}

/// The Gateways with the URL's address. For a host name that is not an address of a Gateway, all of them and `true`.
async fn candidates(
    client: &Client,
    question: &Question,
) -> anyhow::Result<(Vec<GatewayKey>, bool)> {
    let statuses: Vec<Value> = client.json("/api/v1/statuses").await?;
    let gateways = Vec::from_iter(
        statuses
            .iter()
            .filter(|status| status["kind"] == Kind::Gateway.name()),
    );
    let key =
        |status: &&Value| GatewayKey::new(&text(&status["namespace"]), &text(&status["name"]));
    let is_asked = |address: &Value| match (
        text(&address["value"]).parse::<IpAddr>(),
        question.address(),
    ) {
        (Ok(own), Some(asked)) => own == asked || own.is_unspecified(),
        _ => address["value"] == *question.connects_to,
    };
    let with_address = gateways
        .iter()
        .filter(|status| list(&status["status"]["addresses"]).any(is_asked));
    let with_address = Vec::from_iter(with_address.map(key));
    if !with_address.is_empty() {
        return Ok((with_address, false));
    }
    // 127.0.0.1 is the address of port forwards and of names such as shop.localhost.
    let is_forwarded = |address: IpAddr| {
        address == IpAddr::from([127, 0, 0, 1]) || address.is_ipv6() && address.is_loopback()
    };
    ensure!(
        question.address().is_none_or(is_forwarded),
        "no Gateway has the address {}; see `shardway get gateway`, or select one with --gateway NAMESPACE/NAME",
        question.connects_to
    );
    Ok((gateways.iter().map(key).collect(), true))
}

/// The table of a Gateway and the public ports of its listeners. `None` if it is not served.
async fn table(
    client: &Client,
    gateway: &GatewayKey,
) -> anyhow::Result<Option<(SubTable<Target>, PublicPorts)>> {
    let path = format!("/api/v1/entries/{}/{}", gateway.namespace, gateway.name);
    let Some(bytes) = client.bytes_if_any(&path).await? else {
        return Ok(None);
    };
    let ActiveGateway {
        revision,
        entries,
        hash,
        public_ports,
    } = api_snapshot::decode("entries", &bytes)?;
    let table = SubTable::empty(gateway.clone())
        .apply(
            Revision(0),
            revision,
            true,
            &entries,
            hash,
            &mut |key, _, tls| Target {
                key: key.clone(),
                tls: tls.cloned(),
            },
        )
        .with_context(|| format!("build the table of gateway {gateway}"))?;
    Ok(Some((table, public_ports)))
}
