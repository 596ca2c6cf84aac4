//! Finds the Gateways that a request can reach, and builds their tables.

use anyhow::{Context, bail, ensure};
use api::{GatewayKey, Kind, PortKey, Revision, RouteKey};
use api_admin::Scope as Namespaces;
use api_snapshot::config::{PolicySpec, PolicyTarget};
use api_snapshot::policy_facts::PolicyDataKey;
use api_snapshot::reach::{self, Destination, PublicPorts, Reach, Reached, Scope, Search};
use api_snapshot::view::ActiveGateway;
use api_snapshot::{EntrySet, GatewayEntry, GatewayEntryKey, Op, decode};
use serde::Deserialize;
use shard_proxy_table::SubTable;

use crate::lookup::Lookup;
use crate::question::Question;
use crate::target::Target;

/// A port of a Gateway.
pub(crate) struct Port {
    pub(crate) table: SubTable<Target>,
    entries: Vec<Op>,
    /// The port of its listeners.
    pub(crate) own: u16,
    /// The port to which clients connect.
    pub(crate) public: u16,
    /// Each listener port at the Gateway's address, with the port to which clients connect.
    all: PublicPorts,
    /// Number of matches for other hosts that the table lacks.
    pub(crate) omitted_matches: usize,
    /// The Secrets and ConfigMaps that the shards lack.
    pub(crate) unusable_data: Vec<PolicyDataKey>,
}

impl Port {
    fn new(reached: Reached, active: &ActiveGateway) -> anyhow::Result<Self> {
        let Reached {
            gateway,
            port,
            public_port,
            ports,
        } = reached;
        Ok(Self {
            table: table(&gateway, active.revision, &active.entries)?,
            entries: active.entries.clone(),
            own: port,
            public: public_port,
            all: ports,
            omitted_matches: active.omitted_matches,
            unusable_data: active.unusable_data.clone(),
        })
    }

    /// The same port without the routes of other namespaces, and without the policies on them.
    pub(crate) fn within(&self, scope: &Namespaces) -> anyhow::Result<Self> {
        let mut entries = self.entries.clone();
        entries.retain(|op| route_of(op).is_none_or(|route| scope.contains(&route.namespace)));
        Ok(Self {
            table: table(self.table.gateway(), self.table.revision(), &entries)?,
            entries,
            all: self.all.clone(),
            unusable_data: self.unusable_data.clone(),
            ..*self
        })
    }

    /// The port in a redirect to a port and host, which may be those of another listener.
    pub(crate) fn public_port(&self, port: u16, host: &str) -> u16 {
        let found = self.all.iter().find(|(own, _)| *own == PortKey::tcp(port));
        let found = found.filter(|_| self.table.listener_for(port, host).is_some());
        found.map_or(port, |(_, public)| *public)
    }

    /// The Gateway that has the address, if this one shares it.
    pub(crate) fn front(&self) -> Option<&GatewayKey> {
        self.table.spec()?.sharing.as_ref()?.front()
    }
}

/// The port of the named Gateway, or of the Gateways with the URL's address. For a host name, the ports that serve it most specifically.
/// Also returns the number of further Gateways that take the request equally.
pub(crate) async fn ports(
    lookup: Lookup<'_>,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<(Vec<Port>, usize)> {
    if let Some(name) = gateway {
        let (namespace, name) = name
            .split_once('/')
            .filter(|(namespace, name)| is_name(namespace) && is_name(name))
            .context("write --gateway NAMESPACE/NAME")?;
        let key = GatewayKey::new(namespace, name);
        let mut search = Search::new(destination(question), Scope::Named);
        let active = add(lookup, question, &key, &mut search).await?;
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
    let reach = match search_in_operator(lookup, question).await? {
        Some(reach) => reach,
        None => search_here(lookup, question).await?,
    };
    let Reach {
        gateways, omitted, ..
    } = checked(reach, question)?;
    let mut ports = Vec::new();
    for reached in gateways {
        let active = lookup.entries(&reached.gateway, &question.hosts()).await?;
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

/// The route whose rule or policy an entry is.
fn route_of(op: &Op) -> Option<RouteKey> {
    match decode("entry key", &op.key).ok()? {
        GatewayEntryKey::Rule(route, _) => Some(route),
        GatewayEntryKey::Policy(..) => match decode("entry", op.value.as_ref()?).ok()? {
            GatewayEntry::Policy(PolicySpec {
                target: PolicyTarget::Route(route) | PolicyTarget::Rule(route, _),
                ..
            }) => Some(route),
            _ => None,
        },
        _ => None,
    }
}

/// Whether a text can be a segment of a path without an encoding.
fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._:".contains(&byte);
    !text.is_empty() && text.bytes().all(is_allowed)
}

/// The table that a shard builds from these entries.
pub(crate) fn table(
    gateway: &GatewayKey,
    revision: Revision,
    entries: &[Op],
) -> anyhow::Result<SubTable<Target>> {
    let hash = EntrySet::from_iter(entries).hash();
    let mut target = |key: &api::BackendKey, _, tls: Option<&_>| Target {
        key: key.clone(),
        tls: tls.cloned(),
    };
    SubTable::empty(gateway.clone())
        .apply(Revision(0), revision, true, entries, hash, &mut target)
        .with_context(|| format!("build the table of gateway {gateway}"))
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
        let host = reach::without_browser_suffix(connects_to);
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
async fn search_in_operator(
    lookup: Lookup<'_>,
    question: &Question,
) -> anyhow::Result<Option<Reach>> {
    let parameters = [
        ("address", question.connects_to.clone()),
        ("port", question.port.to_string()),
        ("udp", (!question.transport.is_tcp()).to_string()),
        ("tls", question.is_tls.to_string()),
        ("host", question.name()),
    ];
    let parameters = Vec::from_iter(parameters.iter().map(|(name, value)| (*name, &**value)));
    let bytes = lookup.get("/api/v1/reach", parameters).await?;
    Ok(bytes
        .map(|bytes| api_snapshot::decode("search", &bytes))
        .transpose()?)
}

/// An item of `/api/v1/statuses`.
#[derive(Deserialize)]
struct Status {
    kind: String,
    namespace: String,
    name: String,
    status: serde_json::Value,
}

/// Cost: for a host name, one request for each Gateway.
async fn search_here(lookup: Lookup<'_>, question: &Question) -> anyhow::Result<Reach> {
    const PATH: &str = "/api/v1/statuses";
    let body = lookup.get(PATH, Vec::new()).await?;
    let statuses: Vec<Status> = operator_client::parse(PATH, &body.unwrap_or_default())?;
    let gateways = statuses
        .into_iter()
        .filter(|item| item.kind == Kind::Gateway.name());
    let gateways = Vec::from_iter(gateways.map(|item| {
        let addresses = item.status["addresses"].as_array().into_iter().flatten();
        let addresses = addresses.filter_map(|address| Some(address["value"].as_str()?.to_owned()));
        (
            GatewayKey::new(&item.namespace, &item.name),
            addresses.collect(),
        )
    }));
    let Some((gateways, scope)) = reach::at_address(&question.connects_to, gateways) else {
        return Ok(Reach::default());
    };
    let mut search = Search::new(destination(question), scope);
    for gateway in &gateways {
        add(lookup, question, gateway, &mut search).await?;
    }
    Ok(search.finish())
}

/// Adds a Gateway to a search, and returns its entries. `None` if it is not served.
async fn add(
    lookup: Lookup<'_>,
    question: &Question,
    gateway: &GatewayKey,
    search: &mut Search,
) -> anyhow::Result<Option<ActiveGateway>> {
    let Some(active) = lookup.entries(gateway, &question.hosts()).await? else {
        return Ok(None);
    };
    let all = EntrySet::from_iter(&active.entries);
    // An older operator does not add the ports of the front to those of a member.
    let ports = match reach::front(&all).filter(|_| active.public_ports.is_empty()) {
        Some(front) => lookup
            .entries(&front, &question.hosts())
            .await?
            .map(|of| of.public_ports),
        None => Some(active.public_ports.clone()),
    };
    search.add(gateway, &all, ports.unwrap_or_default());
    Ok(Some(active))
}
