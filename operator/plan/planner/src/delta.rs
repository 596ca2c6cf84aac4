//! The difference between desired and committed entries and facts.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use api::{GatewayKey, ListenerKey, PortKey, RouteKey};
use api_snapshot::config::ListenerSpec;
use api_snapshot::tenancy::Sharing;
use api_snapshot::{
    Fact, FactKey, FactsDelta, GatewayChain, GatewayDelta, GatewayEntry, GatewayEntryKey, Op,
    RoutingSnapshot, SetHash, decode, encode,
};
use operator_index::Index;
use operator_placement::{AddressRequest, Request};
use operator_translate::{TenantSettings, Translation};

/// Entries of a Gateway, without its rules and the listeners of excluded ports.
pub(crate) fn servable_entries(
    translation: &Translation,
    gateway: &GatewayKey,
    excluded: &BTreeSet<PortKey>,
) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
    let mut entries = translation.entries_without_rules(gateway);
    if !excluded.is_empty() {
        entries.retain(|_, entry| match entry {
            GatewayEntry::Listener(listener) => !excluded.contains(&listener.port_key()),
            _ => true,
        });
    }
    entries
}

/// Turns HTTP/3 off where its UDP port is excluded. The listeners keep serving over TCP, and no shard advertises the port.
pub(crate) fn remove_excluded_http3(
    entries: &mut BTreeMap<GatewayEntryKey, GatewayEntry>,
    excluded: &BTreeSet<PortKey>,
) {
    for entry in entries.values_mut() {
        if let GatewayEntry::Listener(listener) = entry
            && listener
                .http3_port()
                .is_some_and(|port| excluded.contains(&port))
        {
            listener.set_http3(None);
        }
    }
}

/// A delta with those `ops` that change the newest committed entries. `None` when none does.
pub(crate) fn gateway_delta(
    snapshot: &RoutingSnapshot,
    gateway: &GatewayKey,
    ops: impl IntoIterator<Item = impl Borrow<(GatewayEntryKey, Option<GatewayEntry>)>>,
) -> Option<GatewayDelta> {
    let ops = ops.into_iter().map(|op| {
        let (key, entry) = op.borrow();
        Op {
            key: encode(key),
            value: entry.as_ref().map(encode),
        }
    });
    if snapshot.has_parts(gateway) {
        // `Planner::divide_gateways` compares them with the tables that have them.
        return on_top(
            gateway,
            snapshot
                .gateway(gateway)
                .unwrap_or(&GatewayChain::default()),
            ops.collect(),
        );
    }
    encoded_delta(snapshot, gateway, ops)
}

/// A delta with those `ops` that change one table. `None` when none does.
pub(crate) fn encoded_delta(
    snapshot: &RoutingSnapshot,
    table: &GatewayKey,
    ops: impl Iterator<Item = Op>,
) -> Option<GatewayDelta> {
    let none = GatewayChain::default();
    let chain = snapshot.gateway(table).unwrap_or(&none);
    let ops = ops.filter(|op| chain.tip_value(&op.key) != op.value.as_deref());
    on_top(table, chain, ops.collect())
}

/// A delta that brings one table to exactly these entries. `None` when they are committed.
pub(crate) fn table_delta_to(
    snapshot: &RoutingSnapshot,
    table: &GatewayKey,
    entries: &BTreeMap<Vec<u8>, &[u8]>,
) -> Option<GatewayDelta> {
    let none = GatewayChain::default();
    let chain = snapshot.gateway(table).unwrap_or(&none);
    let ops = api_snapshot::diff_encoded(&chain.tip_entries(), entries);
    on_top(table, chain, ops)
}

/// A delta that leads to exactly these entries and these encoded rules, which take precedence. `None` when they are committed. Cost: O(entries).
pub(crate) fn gateway_delta_to(
    snapshot: &RoutingSnapshot,
    gateway: &GatewayKey,
    entries: BTreeMap<GatewayEntryKey, GatewayEntry>,
    rules: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
) -> Option<GatewayDelta> {
    let none = GatewayChain::default();
    let chain = snapshot.gateway(gateway).unwrap_or(&none);
    let entries = entries
        .into_iter()
        .map(|(key, entry)| (encode(&key), encode(&entry)));
    let whole = snapshot.whole(gateway);
    let before = whole.map(|whole| whole.tip_entries()).unwrap_or_default();
    let ops = api_snapshot::diff_encoded(&before, &entries.chain(rules).collect());
    on_top(gateway, chain, ops)
}

fn on_top(gateway: &GatewayKey, chain: &GatewayChain, ops: Vec<Op>) -> Option<GatewayDelta> {
    (!ops.is_empty()).then(|| GatewayDelta {
        gateway: gateway.clone(),
        base: Some(chain.tip()),
        hash: chain.tip_hash_after(&ops),
        ops,
        removed: false,
    })
}

/// A delta that removes a Gateway. `None` when it is not committed or its removal is.
pub(crate) fn removal(snapshot: &RoutingSnapshot, gateway: &GatewayKey) -> Option<GatewayDelta> {
    let chain = snapshot
        .gateway(gateway)
        .filter(|chain| !chain.removed_at_tip())?;
    Some(GatewayDelta {
        gateway: gateway.clone(),
        base: Some(chain.tip()),
        ops: Vec::new(),
        hash: SetHash::default(),
        removed: true,
    })
}

/// Writes a fact unless it is committed already.
pub(crate) fn put_fact(
    snapshot: &RoutingSnapshot,
    facts: &mut FactsDelta,
    key: &FactKey,
    fact: &Fact,
) {
    let op = Op::put(key, fact);
    if snapshot.facts().value(&op.key) != op.value.as_deref() {
        facts.ops.push(op);
    }
}

/// Removes a fact if it is committed.
pub(crate) fn remove_fact(snapshot: &RoutingSnapshot, facts: &mut FactsDelta, key: &FactKey) {
    let op = Op::remove(key);
    if snapshot.facts().value(&op.key).is_some() {
        facts.ops.push(op);
    }
}

/// The allocator request of a Gateway. `kept` contains committed listeners that stay as they are.
pub(crate) fn placement_request(
    index: &Index,
    translation: &Translation,
    gateway: &GatewayKey,
    pool: Option<api::PoolNumber>,
    kept: &[(ListenerKey, ListenerSpec)],
) -> Request {
    let kept = kept.iter().flat_map(|(_, listener)| listener.bound_ports());
    let ports = translation.ports(gateway).into_iter().chain(kept);
    let addresses = index.gateway(gateway).into_iter();
    let addresses: Vec<IpAddr> = addresses
        .flat_map(|gateway| &gateway.addresses)
        .filter_map(|address| address.value.as_deref()?.parse().ok())
        .collect();
    let tenant = translation.tenant(gateway);
    let sharing = translation.sharing(gateway).cloned();
    let is_member = matches!(sharing, Some(Sharing::Member(_))) || gateway.is_part();
    Request {
        tier: TenantSettings::of(index, &tenant).tier(),
        tenant,
        pool,
        sharing,
        address: if is_member {
            AddressRequest::Static(Vec::new())
        } else if addresses.is_empty() {
            AddressRequest::Any
        } else {
            AddressRequest::Static(addresses)
        },
        ports: ports.filter(|_| !is_member).collect(),
    }
}

/// Routes whose rules a delta writes or removes.
pub fn routes_of(delta: &GatewayDelta) -> BTreeSet<RouteKey> {
    delta
        .ops
        .iter()
        .filter_map(|op| match decode("entry key", &op.key) {
            Ok(GatewayEntryKey::Rule(route, _)) => Some(route),
            _ => None,
        })
        .collect()
}
