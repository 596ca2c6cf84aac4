//! Finds the Gateways that a request can reach, and builds their tables.

use anyhow::{Context, bail, ensure};
use api::{GatewayKey, Kind, PortKey, Revision};
use api_snapshot::EntrySet;
use api_snapshot::policy_facts::PolicyDataKey;
use api_snapshot::reach::{self, Destination, PublicPorts, Reach, Reached, Scope, Search};
use api_snapshot::view::ActiveGateway;
use serde_json::Value;
use shard_proxy_table::SubTable;

use super::question::Question;
use super::target::Target;
use crate::client::{Client, with_query};
use crate::objects::{list, text};

/// A port of a Gateway.
pub(super) struct Port {
    pub(super) table: SubTable<Target>,
    /// The port of its listeners.
    pub(super) own: u16,
    /// The port to which clients connect.
    pub(super) public: u16,
    /// Each listener port at the Gateway's address, with the port to which clients connect.
    all: PublicPorts,
    /// Number of matches for other hosts that the table lacks.
    pub(super) omitted_matches: usize,
    /// The Secrets and ConfigMaps that the shards lack.
    pub(super) unusable_data: Vec<PolicyDataKey>,
}

impl Port {
    fn new(reached: Reached, active: &ActiveGateway) -> anyhow::Result<Self> {
        let Reached {
            gateway,
            port,
            public_port,
            ports,
        } = reached;
        let table = SubTable::empty(gateway.clone())
            .apply(
                Revision(0),
                active.revision,
                true,
                &active.entries,
                active.hash,
                &mut |key, _, tls| Target {
                    key: key.clone(),
                    tls: tls.cloned(),
                },
            )
            .with_context(|| format!("build the table of gateway {gateway}"))?;
        Ok(Self {
            table,
            own: port,
            public: public_port,
            all: ports,
            omitted_matches: active.omitted_matches,
            unusable_data: active.unusable_data.clone(),
        })
    }

    /// The port in a redirect to a port and host, which may be those of another listener.
    pub(super) fn public_port(&self, port: u16, host: &str) -> u16 {
        let found = self.all.iter().find(|(own, _)| *own == PortKey::tcp(port));
        let found = found.filter(|_| self.table.listener_for(port, host).is_some());
        found.map_or(port, |(_, public)| *public)
    }

    /// The Gateway that has the address, if this one shares it.
    pub(super) fn front(&self) -> Option<&GatewayKey> {
        self.table.spec()?.sharing.as_ref()?.front()
    }
}

/// The port of the named Gateway, or of the Gateways with the URL's address. For a host name, the ports that serve it most specifically.
/// Also returns the number of further Gateways that take the request equally.
pub(super) async fn ports(
    client: &Client,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<(Vec<Port>, usize)> {
    if let Some(name) = gateway {
        let (namespace, name) = name
            .split_once('/')
            .context("write --gateway NAMESPACE/NAME")?;
        let key = GatewayKey::new(namespace, name);
        let mut search = Search::new(destination(question), Scope::Named);
        let active = add(client, question, &key, &mut search).await?;
        let active = active
            .with_context(|| format!("gateway {key} is not served; see `shardway get gateway`"))?;
        let reached = checked(search.finish(), question)?.gateways.into_iter();
        return Ok((
            reached
                .map(|of| Port::new(of, &active))
                .collect::<Result<_, _>>()?,
            0,
        ));
    }
    let reach = match search_in_operator(client, question).await? {
        Some(reach) => reach,
        None => search_here(client, question).await?,
    };
    let Reach {
        gateways, omitted, ..
    } = checked(reach, question)?;
    let mut ports = Vec::new();
    for reached in gateways {
        let active = entries(client, question, &reached.gateway).await?;
        let active = active.with_context(|| {
            format!(
                "gateway {} has just been removed; try again",
                reached.gateway
            )
        })?;
        ports.push(Port::new(reached, &active)?);
    }
    Ok((ports, omitted))
}

/// Fails with the reason if a search has found no Gateway.
fn checked(reach: Reach, question: &Question) -> anyhow::Result<Reach> {
    let Question {
        connects_to,
        transport,
        port,
        ..
    } = question;
    ensure!(
        reach.has_address,
        "no Gateway has the address {connects_to}; see `shardway get gateway`, or select one with --gateway NAMESPACE/NAME"
    );
    if !reach.has_port {
        // Only the proxy for browsers removes this suffix from the name of a route.
        let host = connects_to
            .strip_suffix(".localhost")
            .filter(|host| host.contains('.'));
        let host = host.unwrap_or(connects_to);
        let others = reach
            .other_ports
            .iter()
            .map(|(port, scheme)| format!("{scheme}://{host}:{port}"));
        let hint = match Vec::from_iter(others).join(", ") {
            others if others.is_empty() => "see `shardway get gateway`".into(),
            others => format!("try {others}"),
        };
        let tls = if question.is_tls { "with" } else { "without" };
        bail!("no Gateway has {transport} port {port} {tls} TLS; {hint}");
    }
    ensure!(
        !reach.gateways.is_empty(),
        "no Gateway has a listener for {} on port {port} that is served; `shardway status` lists those that cannot be served, for example without their Secret",
        question.name()
    );
    Ok(reach)
}

fn destination(question: &Question) -> Destination {
    Destination {
        port: PortKey {
            port: question.port,
            transport: question.transport,
        },
        is_tls: question.is_tls,
        host: question.name(),
    }
}

/// `None` if the operator is too old.
async fn search_in_operator(client: &Client, question: &Question) -> anyhow::Result<Option<Reach>> {
    let parameters = [
        ("address", question.connects_to.clone()),
        ("port", question.port.to_string()),
        ("udp", (!question.transport.is_tcp()).to_string()),
        ("tls", question.is_tls.to_string()),
        ("host", question.name()),
    ];
    let path = with_query(
        "/api/v1/reach",
        parameters.iter().map(|(name, value)| (*name, &**value)),
    );
    let bytes = client.bytes_if_any(&path).await?;
    Ok(bytes
        .map(|bytes| api_snapshot::decode("search", &bytes))
        .transpose()?)
}

/// Cost: for a host name, one request for each Gateway.
async fn search_here(client: &Client, question: &Question) -> anyhow::Result<Reach> {
    let statuses: Vec<Value> = client.json("/api/v1/statuses").await?;
    let gateways = statuses
        .iter()
        .filter(|item| item["kind"] == Kind::Gateway.name());
    let gateways = gateways.map(|item| {
        let addresses = list(&item["status"]["addresses"]).map(|address| text(&address["value"]));
        (
            GatewayKey::new(&text(&item["namespace"]), &text(&item["name"])),
            addresses.collect(),
        )
    });
    let Some((gateways, scope)) = reach::at_address(&question.connects_to, gateways.collect())
    else {
        return Ok(Reach::default());
    };
    let mut search = Search::new(destination(question), scope);
    for gateway in &gateways {
        add(client, question, gateway, &mut search).await?;
    }
    Ok(search.finish())
}

/// Adds a Gateway to a search, and returns its entries. `None` if it is not served.
async fn add(
    client: &Client,
    question: &Question,
    gateway: &GatewayKey,
    search: &mut Search,
) -> anyhow::Result<Option<ActiveGateway>> {
    let Some(active) = entries(client, question, gateway).await? else {
        return Ok(None);
    };
    let all = EntrySet::from_iter(&active.entries);
    let ports = match reach::front(&all) {
        Some(front) => entries(client, question, &front)
            .await?
            .map(|of| of.public_ports),
        None => Some(active.public_ports.clone()),
    };
    search.add(gateway, &all, ports.unwrap_or_default());
    Ok(Some(active))
}

/// The entries that the request can depend on. `None` if the Gateway is not served.
async fn entries(
    client: &Client,
    question: &Question,
    gateway: &GatewayKey,
) -> anyhow::Result<Option<ActiveGateway>> {
    let path = format!("/api/v1/entries/{}/{}", gateway.namespace, gateway.name);
    let hosts = question.hosts();
    let path = with_query(&path, hosts.iter().map(|host| ("host", &**host)));
    let bytes = client.bytes_if_any(&path).await?;
    Ok(bytes
        .map(|bytes| api_snapshot::decode("entries", &bytes))
        .transpose()?)
}
