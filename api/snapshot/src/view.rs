//! A readable form of the snapshot: typed, ordered, without secrets. Golden tests, `shardway translate` and `/dump`
//! print it.

use std::collections::BTreeMap;

use api::{PortKey, Revision};
use minicbor::{Decode, Encode};
use serde::Serialize;

use crate::policy_facts::PolicyDataKey;
use crate::{
    DecodeError, EntrySet, Fact, FactKey, GatewayEntry, GatewayEntryKey, Op, RoutingSnapshot,
    SetHash, decode,
};

/// All facts and Gateways, decoded.
#[derive(Debug, Serialize)]
pub struct SnapshotView {
    /// Facts in canonical order.
    pub facts: Vec<(FactKey, Fact)>,
    /// Gateways by `namespace/name`.
    pub gateways: BTreeMap<String, GatewayView>,
    /// Number of facts and entries that are omitted, because this version cannot read them.
    #[serde(skip_serializing_if = "is_zero")]
    pub unreadable: usize,
}

/// One Gateway, decoded.
#[derive(Debug, Serialize)]
pub struct GatewayView {
    /// Active revision.
    pub revision: Revision,
    /// Entries in canonical order.
    pub entries: Vec<(GatewayEntryKey, GatewayEntry)>,
}

/// The active entries of one Gateway, as a shard gets them. The operator's admin endpoint returns them in CBOR.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ActiveGateway {
    /// The active revision.
    #[n(0)]
    pub revision: Revision,
    /// All entries, unless the request has named hosts.
    #[n(1)]
    pub entries: Vec<Op>,
    /// Hash of the entries.
    #[n(2)]
    pub hash: SetHash,
    /// The ports of its listeners, with the port that clients use.
    #[n(3)]
    pub public_ports: Vec<(PortKey, u16)>,
    /// Number of matches in the rules for other hosts that `entries` omits.
    #[cbor(n(4), default)]
    pub omitted_matches: usize,
    /// The Secrets and ConfigMaps of its policies that are missing or unusable.
    #[cbor(n(5), default)]
    pub unusable_data: Vec<PolicyDataKey>,
}

/// The Secrets and ConfigMaps that the policies among some entries use.
pub fn policy_data(entries: &[Op]) -> std::collections::BTreeSet<PolicyDataKey> {
    let is_policy = |op: &&Op| {
        matches!(
            decode("entry key", &op.key),
            Ok(GatewayEntryKey::Policy(..))
        )
    };
    let values = entries
        .iter()
        .filter(is_policy)
        .filter_map(|op| op.value.as_deref());
    let policies: Vec<GatewayEntry> = values
        .filter_map(|value| decode("entry", value).ok())
        .collect();
    let fields = policies.iter().flat_map(GatewayEntry::policy_fields);
    fields.flat_map(|field| field.data()).cloned().collect()
}

/// Decodes the entries of a Gateway.
///
/// # Errors
/// [`DecodeError`] at the first entry that this version cannot read.
pub fn gateway_entries(
    entries: &EntrySet,
) -> Result<Vec<(GatewayEntryKey, GatewayEntry)>, DecodeError> {
    entries
        .iter()
        .map(|(k, v)| Ok((decode("entry key", k)?, decode("entry", v)?)))
        .collect()
}

/// Decodes the facts that this version can read. One of an unknown kind must not hide the others.
pub fn facts(entries: &EntrySet) -> Vec<(FactKey, Fact)> {
    readable(entries)
}

fn readable<K, V>(entries: &EntrySet) -> Vec<(K, V)>
where
    K: for<'b> Decode<'b, ()>,
    V: for<'b> Decode<'b, ()>,
{
    let decoded = entries
        .iter()
        .map(|(key, value)| (decode("key", key), decode("value", value)));
    decoded
        .filter_map(|(key, value)| key.ok().zip(value.ok()))
        .collect()
}

impl SnapshotView {
    /// Decodes all facts and the active entries of all Gateways, and counts those that this version cannot read.
    pub fn of(snapshot: &RoutingSnapshot) -> Self {
        let facts = facts(snapshot.facts());
        let mut unreadable = snapshot.facts().len() - facts.len();
        let gateways = snapshot.gateways().map(|(key, chain)| {
            let (revision, entries) = (chain.active(), readable(chain.entries()));
            unreadable += chain.entries().len() - entries.len();
            (key.to_string(), GatewayView { revision, entries })
        });
        let gateways = gateways.collect();
        Self {
            facts,
            gateways,
            unreadable,
        }
    }
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}
