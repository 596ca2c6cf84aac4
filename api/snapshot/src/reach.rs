//! Finds the Gateways that a request can reach, from their entries and without building their tables.
//!
//! The operator runs the search for `shardway explain`, which then fetches only the result. For a named Gateway, and with an operator
//! that has no such path, the command runs the search itself.

use std::collections::BTreeSet;
use std::net::IpAddr;

use api::{GatewayKey, ListenerKey, PortKey};
use minicbor::{Decode, Decoder, Encode};

use crate::config::{ListenerSpec, PortProtocol};
use crate::{EntrySet, GatewayEntry, GatewayEntryKey, Op, decode};

/// Gateways in a result. Thousands can take a host equally, for example one that no route has.
pub const GATEWAYS_MAX: usize = 10;
/// Other ports in a result.
const OTHER_PORTS_MAX: usize = 8;
/// Rules for other hosts that [`for_hosts`] keeps. An explanation shows some of them, to reveal a mistyped host.
const OTHER_RULES_MAX: usize = 200;

/// The ports of listeners, each with the port that clients use.
pub type PublicPorts = Vec<(PortKey, u16)>;

/// Where a client sends a request, apart from the address.
#[derive(Debug, Clone)]
pub struct Destination {
    /// The port of a listener, or the one that clients use for it.
    pub port: PortKey,
    /// Whether the client begins with a TLS handshake.
    pub is_tls: bool,
    /// The server name or the Host header, in lower case.
    pub host: String,
}

/// How the Gateways of a search were chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The user has named the Gateway.
    Named,
    /// The Gateways that have the address of the request.
    Address,
    /// All Gateways. Those that serve the host most specifically are the result.
    All,
}

/// A port of a Gateway that a request reaches.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Reached {
    /// The Gateway.
    #[n(0)]
    pub gateway: GatewayKey,
    /// The port of its listeners.
    #[n(1)]
    pub port: u16,
    /// The port to which clients connect.
    #[n(2)]
    pub public_port: u16,
    /// Each listener port at the Gateway's address, with the port to which clients connect.
    #[n(3)]
    pub ports: PublicPorts,
}

/// The result of a search. The operator's admin endpoint returns it in CBOR.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Reach {
    /// At most [`GATEWAYS_MAX`].
    #[n(0)]
    pub gateways: Vec<Reached>,
    /// Number of further Gateways that take the request equally.
    #[n(1)]
    pub omitted: usize,
    /// False if no Gateway has the IP address of the URL. No search runs then: the caller returns the default.
    #[n(2)]
    pub has_address: bool,
    /// Whether any of those has the port.
    #[n(3)]
    pub has_port: bool,
    /// Some other ports that serve the host, each with the scheme of its URLs.
    #[n(4)]
    pub other_ports: Vec<(u16, String)>,
}

/// A search. It takes one Gateway at a time, so that the operator can release its state between them.
#[derive(Debug)]
pub struct Search {
    destination: Destination,
    scope: Scope,
    candidates: Vec<Candidate>,
    /// The members of shared addresses with a listener for the host on any port.
    owners: Vec<(HostRank, GatewayKey)>,
    other_ports: BTreeSet<(HostUse, u16, &'static str)>,
}

#[derive(Debug)]
struct Candidate {
    reached: Reached,
    front: Option<GatewayKey>,
    /// `None` if no listener takes the host.
    listener: Option<HostRank>,
    host_use: Option<HostUse>,
}

/// How specifically a port serves a host; the most specific comes last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum HostUse {
    /// A listener for all hosts takes it, but has no route for it.
    Listener,
    /// A route for all hosts takes it.
    AnyHost,
    /// The hostname of a listener or a route matches it.
    Named,
}

/// The length of the part of a hostname without the wildcard; 0 for all hosts. Of those that match a host, the longest takes it.
type HostRank = usize;

impl Search {
    /// A search without Gateways.
    pub fn new(destination: Destination, scope: Scope) -> Self {
        Self {
            destination,
            scope,
            candidates: Vec::new(),
            owners: Vec::new(),
            other_ports: BTreeSet::new(),
        }
    }

    /// Adds a Gateway. `ports` are those of its [`front`], if it has one. Cost: O(listeners), and O(rules) for [`Scope::All`].
    pub fn add(&mut self, gateway: &GatewayKey, entries: &EntrySet, ports: PublicPorts) {
        let Destination { port, is_tls, host } = &self.destination;
        let listeners = Vec::from_iter(listeners(entries));
        if let Some(best) = listeners
            .iter()
            .filter_map(|(_, spec)| rank(spec.hostname.as_deref(), host))
            .max()
            && front(entries).is_some()
        {
            self.owners.push((best, gateway.clone()));
        }
        let on = |port: PortKey| {
            let listeners = listeners.iter();
            listeners.filter(move |(_, spec)| spec.port_key() == port)
        };
        let protocol = |port| on(port).next().map(|(_, of)| of.protocol.port_protocol());
        let is_asked = |(own, public): &&(PortKey, u16)| {
            own.transport == port.transport
                && [own.port, *public].contains(&port.port)
                && protocol(*own).is_some_and(|protocol| accepts(protocol, *is_tls))
        };
        let listener_on = |port, host: &str| {
            let ranked = on(port)
                .filter_map(|(key, spec)| Some((rank(spec.hostname.as_deref(), host)?, key)));
            ranked.max()
        };
        let scope = self.scope;
        let use_by = |(rank, key): (HostRank, &ListenerKey), host: &str| match (rank, scope) {
            (1.., _) => HostUse::Named,
            (0, Scope::All) => use_by_rules(entries, key, host),
            (0, Scope::Named | Scope::Address) => HostUse::Listener,
        };
        let Some(&(own, public_port)) = ports.iter().find(is_asked) else {
            let host = without_browser_suffix(host);
            let others = ports.iter().filter_map(|(own, public)| {
                let (protocol, host_use) =
                    (protocol(*own)?, use_by(listener_on(*own, host)?, host));
                let has_hosts = matches!(protocol, PortProtocol::Http | PortProtocol::Tls);
                // Without an address, only a listener or a route ties a port to the host.
                let serves_host = scope != Scope::All || has_hosts && host_use > HostUse::Listener;
                serves_host.then_some((host_use, *public, scheme(protocol)))
            });
            self.other_ports.extend(others);
            return;
        };
        let listener = listener_on(own, host);
        let host_use = listener.map(|listener| use_by(listener, host));
        self.candidates.push(Candidate {
            reached: Reached {
                gateway: gateway.clone(),
                port: own.port,
                public_port,
                ports,
            },
            front: front(entries),
            listener: listener.map(|(rank, _)| rank),
            host_use,
        });
    }

    /// Adds the Gateways of another search for the same destination.
    pub fn append(&mut self, mut other: Self) {
        self.candidates.append(&mut other.candidates);
        self.owners.append(&mut other.owners);
        self.other_ports.append(&mut other.other_ports);
    }

    /// The Gateways that take the request, in the order in which they were added.
    pub fn finish(self) -> Reach {
        let mut candidates = self.candidates;
        let has_port = !candidates.is_empty();
        if self.scope != Scope::Named {
            // On a shared address, the member with the most specific listener for the host replaces the Gateway that has the address.
            let members = candidates.iter().filter(|of| of.front.is_some());
            let best = members.filter_map(|member| member.listener).max();
            candidates.retain(|of| of.front.is_none() || best.is_some() && of.listener == best);
            // Over TLS, a wildcard does not serve a host that another member names.
            let owner = self
                .owners
                .iter()
                .map(|(rank, _)| *rank)
                .max()
                .filter(|_| self.destination.is_tls);
            candidates.retain(|of| {
                of.front.is_none()
                    || owner.is_none_or(|rank| {
                        self.owners.contains(&(rank, of.reached.gateway.clone()))
                    })
            });
            let replaced = BTreeSet::from_iter(candidates.iter().filter_map(|of| of.front.clone()));
            candidates.retain(|of| !replaced.contains(&of.reached.gateway));
        }
        if self.scope == Scope::All && self.destination.port.transport.is_tcp() {
            let best = candidates.iter().filter_map(|of| of.host_use).max();
            candidates.retain(|of| best.is_some() && of.host_use == best);
        }
        let omitted = candidates.len().saturating_sub(GATEWAYS_MAX);
        candidates.truncate(GATEWAYS_MAX);
        // A route for all hosts can be that of any tenant, so it counts only if none names the host.
        let best = self.other_ports.last().map(|(host_use, ..)| *host_use);
        let other_ports: BTreeSet<_> = self
            .other_ports
            .into_iter()
            .filter(|(host_use, ..)| self.scope != Scope::All || Some(*host_use) == best)
            .map(|(_, port, scheme)| (port, scheme))
            .collect();
        let other_ports = other_ports.into_iter().take(OTHER_PORTS_MAX);
        Reach {
            gateways: candidates.into_iter().map(|of| of.reached).collect(),
            omitted,
            has_address: true,
            has_port,
            other_ports: Vec::from_iter(other_ports.map(|(port, scheme)| (port, scheme.into()))),
        }
    }
}

/// The host for a URL with another port. Only the proxy of `up` for browsers removes `.localhost`
/// from the name of a route.
pub fn without_browser_suffix(host: &str) -> &str {
    let name = host.strip_suffix(".localhost");
    name.filter(|name| name.contains('.')).unwrap_or(host)
}

/// The Gateways to search for the host of a URL, from all Gateways with the addresses in their statuses. `None` for an IP address that
/// no Gateway has.
pub fn at_address(
    connects_to: &str,
    mut gateways: Vec<(GatewayKey, Vec<String>)>,
) -> Option<(Vec<GatewayKey>, Scope)> {
    let asked: Option<IpAddr> = connects_to.trim_matches(['[', ']']).parse().ok();
    let is_asked = |address: &String| match (address.parse::<IpAddr>(), asked) {
        (Ok(own), Some(asked)) => own == asked || own.is_unspecified(),
        _ => address == connects_to,
    };
    let has_address = |(_, addresses): &(GatewayKey, Vec<String>)| addresses.iter().any(is_asked);
    // 127.0.0.1 is the address of port forwards and of names such as shop.localhost.
    let is_forwarded = |address: IpAddr| {
        address == IpAddr::from([127, 0, 0, 1]) || address.is_ipv6() && address.is_loopback()
    };
    let scope = if gateways.iter().any(has_address) {
        gateways.retain(has_address);
        Scope::Address
    } else {
        asked.is_none_or(is_forwarded).then_some(Scope::All)?
    };
    Some((gateways.into_iter().map(|(key, _)| key).collect(), scope))
}

/// The Gateway that has the address, if the Gateway with these entries shares it.
pub fn front(entries: &EntrySet) -> Option<GatewayKey> {
    let value = entries.value(&crate::encode(&GatewayEntryKey::Gateway))?;
    match decode("entry", value).ok()? {
        GatewayEntry::Gateway(spec) => spec.sharing?.front().cloned(),
        _ => None,
    }
}

/// The listeners of a Gateway. Cost: O(listeners), because their keys precede those of the rules.
pub fn listeners(entries: &EntrySet) -> impl Iterator<Item = (ListenerKey, ListenerSpec)> {
    let keys = entries
        .iter()
        .filter_map(|(key, value)| Some((decode("entry key", key).ok()?, value)));
    let first = keys.take_while(|(key, _)| !matches!(key, GatewayEntryKey::Rule(..)));
    first.filter_map(|(key, value)| match (key, decode("entry", value).ok()?) {
        (GatewayEntryKey::Listener(key), GatewayEntry::Listener(spec)) => Some((key, spec)),
        _ => None,
    })
}

/// The entries without most rules that cannot match these hosts, and the number of matches in the omitted rules. Such a rule is neither kept
/// nor counted unless the namespace of its route `is_visible`. Cost: O(entries).
pub fn for_hosts(
    entries: &EntrySet,
    hosts: &[String],
    is_visible: impl Fn(&str) -> bool,
) -> (Vec<Op>, usize) {
    let mut ops = entries.to_ops();
    // A filter of a listener can change the host before the rules are matched.
    if listeners(entries).any(|(_, listener)| !listener.filters.is_empty()) {
        return (ops, 0);
    }
    let (mut others, mut omitted_matches) = (0, 0);
    ops.retain(|op| {
        let Ok(entry) = decode::<GatewayEntry>("entry", op.value.as_deref().unwrap_or_default())
        else {
            return true;
        };
        let is_asked = |own: Option<&str>| hosts.iter().any(|host| rank(own, host).is_some());
        let mut attached = entry.attachments().iter().flat_map(|of| &of.hosts);
        if entry.attachments().is_empty() || attached.any(|own| is_asked(own.host.as_deref())) {
            return true;
        }
        if matches!(decode("entry key", &op.key), Ok(GatewayEntryKey::Rule(route, _)) if !is_visible(&route.namespace))
        {
            return false;
        }
        others += 1;
        if let (true, GatewayEntry::Rule(rule)) = (others > OTHER_RULES_MAX, &entry) {
            omitted_matches += rule.matches.len();
        }
        others <= OTHER_RULES_MAX
    });
    (ops, omitted_matches)
}

/// How the rules on a listener for all hosts use a host.
fn use_by_rules(entries: &EntrySet, listener: &ListenerKey, host: &str) -> HostUse {
    let mut best = HostUse::Listener;
    // The rules of a route are adjacent, and most have the same attachments.
    let mut without_host: &[u8] = &[];
    for (_, value) in entries.iter() {
        if let Ok(rest) = from_attachments(value) {
            if !without_host.is_empty() && rest.starts_with(without_host) {
                continue;
            }
            if let Ok(Some(attachments)) =
                attachments_without(rest, |own| rank(own, host).is_some())
            {
                without_host = attachments;
                continue;
            }
        }
        let Ok(entry) = decode::<GatewayEntry>("entry", value) else {
            continue;
        };
        let attachments = entry.attachments().iter();
        let hosts = attachments
            .filter(|of| of.includes(listener))
            .flat_map(|of| &of.hosts);
        match hosts.filter_map(|of| rank(of.host.as_deref(), host)).max() {
            Some(0) => best = HostUse::AnyHost,
            Some(_) => return HostUse::Named,
            None => {}
        }
    }
    best
}

/// The encoding of a rule from its attachments on. A search reads all rules of the installation, so it decodes only those with the host.
/// Other entries give any result.
fn from_attachments(rule: &[u8]) -> Result<&[u8], minicbor::decode::Error> {
    let mut decoder = Decoder::new(rule);
    // `[kind, [[name, created_at, attachments, ...]]]`, for each kind of rule.
    decoder.array()?;
    decoder.skip()?;
    decoder.array()?;
    decoder.array()?;
    decoder.skip()?;
    decoder.skip()?;
    Ok(&rule[decoder.position()..])
}

/// Whether an encoded rule has a hostname that is wanted; `None` stands for all hosts. It decodes nothing else.
pub fn has_host(rule: &[u8], is_wanted: impl Fn(Option<&str>) -> bool) -> bool {
    let others = from_attachments(rule).and_then(|rest| attachments_without(rest, is_wanted));
    !matches!(others, Ok(Some(_)))
}

/// The attachments with which `encoded` begins, or `None` if one of their hostnames is wanted.
fn attachments_without(
    encoded: &[u8],
    is_wanted: impl Fn(Option<&str>) -> bool,
) -> Result<Option<&[u8]>, minicbor::decode::Error> {
    let mut decoder = Decoder::new(encoded);
    let length = |decoder: &mut Decoder<'_>| {
        let length = decoder.array()?;
        length.ok_or_else(|| minicbor::decode::Error::message("an array has no length"))
    };
    for _ in 0..length(&mut decoder)? {
        // `[listeners, hosts]`
        let fields = length(&mut decoder)?;
        decoder.skip()?;
        for _ in 0..length(&mut decoder)? {
            // `[host, route_host]`, without absent fields at the end.
            let names = length(&mut decoder)?;
            if names == 0 || is_wanted(decoder.decode()?) {
                return Ok(None);
            }
            (1..names).try_for_each(|_| decoder.skip())?;
        }
        (2..fields).try_for_each(|_| decoder.skip())?;
    }
    Ok(Some(&encoded[..decoder.position()]))
}

/// `None` if a hostname does not match a host. A wildcard stands for at least one character.
fn rank(hostname: Option<&str>, host: &str) -> Option<HostRank> {
    let Some(hostname) = hostname else {
        return Some(0);
    };
    match hostname.strip_prefix('*') {
        Some(end) => (host.len() > end.len() && host.ends_with(end)).then_some(end.len()),
        None => (hostname == host).then_some(host.len()),
    }
}

fn accepts(protocol: PortProtocol, is_tls: bool) -> bool {
    match protocol {
        PortProtocol::Http => !is_tls,
        PortProtocol::Tls => is_tls,
        PortProtocol::Tcp | PortProtocol::Udp => true,
    }
}

fn scheme(protocol: PortProtocol) -> &'static str {
    match protocol {
        PortProtocol::Http => "http",
        PortProtocol::Tls => "https",
        PortProtocol::Tcp => "tcp",
        PortProtocol::Udp => "udp",
    }
}

#[cfg(test)]
mod tests;
