//! The content of Raft entries.

use std::collections::BTreeMap;
use std::mem;

use api::{GatewayKey, Kind, ObjectKey, Revision};
use minicbor::{Decode, Encode};
use serde::Serialize;

use crate::config::{GatewayEntry, GatewayEntryKey, PolicySpec, PolicyTarget};
use crate::entries::{DecodeError, Op, decode, encode};
use crate::entry_set::EntrySet;
use crate::facts::FactKey;
use crate::hash::SetHash;
use crate::level_number::Level;

/// A change of one Gateway's entries, as the leader proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct GatewayDelta {
    /// The Gateway.
    #[n(0)]
    pub gateway: GatewayKey,
    /// The Gateway's newest revision before this one; 0 for a new Gateway. `None` if `ops` are all entries of the
    /// Gateway: only delta streams use this, replicas reject such a proposal.
    #[n(1)]
    pub base: Option<Revision>,
    /// At most one operation for each key.
    #[n(2)]
    pub ops: Vec<Op>,
    /// Hash of the Gateway's entries after `ops`.
    #[n(3)]
    pub hash: SetHash,
    /// Activating this delta removes the Gateway; `ops` is empty.
    #[n(4)]
    pub removed: bool,
}

impl GatewayDelta {
    /// All entries of a Gateway, for a receiver that holds other entries or none.
    pub fn full(gateway: GatewayKey, entries: &EntrySet) -> Self {
        Self {
            gateway,
            base: None,
            ops: entries.to_ops(),
            hash: entries.hash(),
            removed: false,
        }
    }

    /// Splits the operations into parts of at most `bytes_max` bytes, or of one larger operation. All parts have the base and the hash of the
    /// whole delta; [`RoutingSnapshot::rebase`](crate::RoutingSnapshot::rebase) corrects both.
    ///
    /// If a SecurityPolicy changes, the Gateway refuses all clients from the first part to the last. No order is safe then: an old rule needs the
    /// old version of an entry, and a new rule the new one.
    fn split(mut self, bytes_max: usize, level: Level) -> Vec<Self> {
        if self.ops.iter().map(size).sum::<usize>() <= bytes_max {
            return vec![self];
        }
        let gateway = Kind::Gateway.object(&self.gateway.namespace, &self.gateway.name);
        // The delta removes the guard if an earlier leader has stopped between two parts.
        let needs_guard = self
            .ops
            .iter()
            .any(|op| match decode("entry key", &op.key) {
                Ok(GatewayEntryKey::Policy(policy, _)) => {
                    policy == gateway || Kind::of(&policy) == Some(Kind::SecurityPolicy)
                }
                _ => false,
            });
        let guard = GatewayEntryKey::Policy(gateway, 0);
        let removal = Op::remove(&guard);
        self.ops.retain(|op| *op != removal);
        self.ops.sort_by_cached_key(position);
        let mut parts: Vec<Self> = Vec::new();
        let mut bytes = 0;
        for op in self.ops {
            bytes += size(&op);
            match parts.last_mut() {
                Some(part) if bytes <= bytes_max => part.ops.push(op),
                _ => {
                    bytes = size(&op);
                    parts.push(Self {
                        gateway: self.gateway.clone(),
                        ops: vec![op],
                        ..self
                    });
                }
            }
        }
        if needs_guard && let Some((last, earlier)) = parts.split_last_mut() {
            last.ops.push(removal);
            if let Some(first) = earlier.first_mut() {
                let refusal = PolicySpec::refusal(PolicyTarget::Gateway, level);
                first
                    .ops
                    .push(Op::put(&guard, &GatewayEntry::Policy(refusal)));
            }
        }
        parts
    }
}

/// The position of an operation in a delta that is split. A policy is added before its rules, and removed after them.
fn position(op: &Op) -> u8 {
    match decode("entry key", &op.key) {
        Ok(GatewayEntryKey::Gateway | GatewayEntryKey::Listener(_)) | Err(_) => 0,
        Ok(GatewayEntryKey::Policy(..)) if op.value.is_some() => 1,
        Ok(GatewayEntryKey::Rule(..)) => 2,
        Ok(GatewayEntryKey::Policy(..)) => 3,
    }
}

/// Specs, facts and Gateways in one part of a delta. A deletion has few bytes, but applying it hashes the old value.
const PART_CHANGES_MAX: usize = 1024;

fn retires_port(op: &Op) -> bool {
    op.value.is_some() && matches!(decode("fact key", &op.key), Ok(FactKey::RetiredPort(..)))
}

/// Size of an operation in bytes.
fn size(op: &Op) -> usize {
    op.key.len() + op.value.as_ref().map_or(0, Vec::len)
}

/// A delta with the revision that it was committed at. The log, the delta streams and the shards' copies on disk hold it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CommittedDelta {
    /// The Gateway's revision after this delta.
    #[n(0)]
    pub revision: Revision,
    /// The change.
    #[n(1)]
    pub delta: GatewayDelta,
    /// When the operator saw the cause, in microseconds since the Unix epoch; 0 if unknown. Merged deltas keep the oldest
    /// time.
    #[n(2)]
    pub seen_at_us: u64,
    /// W3C `traceparent` of the cause, or empty. Merged deltas keep the newest.
    #[n(3)]
    pub traceparent: String,
}

/// Changes of facts. They take effect at the revision that commits them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct FactsDelta {
    /// At most one operation for each key.
    #[n(0)]
    pub ops: Vec<Op>,
}

/// The cause of a change, for history, logs and traces. Not part of any hash.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Origin {
    /// When the operator saw the first of the changed objects, in microseconds since the Unix epoch.
    #[n(0)]
    pub seen_at_us: u64,
    /// Objects that changed, at most [`Origin::OBJECTS_MAX`].
    #[n(1)]
    pub objects: Vec<ObjectKey>,
    /// Number of all objects that changed.
    #[n(2)]
    pub objects_total: u32,
    /// W3C `traceparent` of the span that saw the change, or empty.
    #[n(3)]
    pub traceparent: String,
    /// The resource versions that the leader has seen since its last commit, by the name of their watch.
    #[cbor(n(4), default, skip_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<String, u64>,
    /// One for each of `objects`, or none. They are only displayed, so they need no format level.
    #[cbor(n(5), default, skip_if = "Vec::is_empty")]
    pub notes: Vec<ChangeNote>,
    /// The Tenant of each namespace with a changed spec, if it has one. It decides whose share of the history the old spec uses.
    #[cbor(n(6), default, skip_if = "BTreeMap::is_empty")]
    pub tenants: BTreeMap<String, String>,
    /// Earlier revisions that have reached their shards since the last commit, with the milliseconds that each took.
    #[cbor(n(7), default, skip_if = "Vec::is_empty")]
    pub live: Vec<(Revision, u32)>,
}

/// How an object has changed, and who has changed it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct ChangeNote {
    /// `+` if it is new, `-` if it was deleted, otherwise `~`.
    #[n(0)]
    pub mark: char,
    /// The field manager of the change, if the API server has recorded one.
    #[n(1)]
    pub author: Option<String>,
}

impl Origin {
    /// Maximum number of objects that one revision lists.
    pub const OBJECTS_MAX: usize = 16;
}

/// Identifies one history of revisions. A new history begins at revision 1 when the operator's data folder was lost or
/// moved; revisions of two epochs cannot be compared.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize,
)]
#[cbor(transparent)]
pub struct Epoch(#[n(0)] pub u64);

impl Epoch {
    /// No history has begun.
    pub const NONE: Self = Self(0);
}

/// 16 hexadecimal digits. JSON cannot represent all numbers of 64 bits.
impl std::fmt::Display for Epoch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// One commit. Facts are applied first, because the Gateways can refer to them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Delta {
    /// Changes of facts.
    #[n(0)]
    pub facts: FactsDelta,
    /// Changes of configuration; at most one for each Gateway.
    #[n(1)]
    pub gateways: Vec<GatewayDelta>,
    /// The cause.
    #[n(2)]
    pub origin: Origin,
    /// Changes of specs, by encoded [`ObjectKey`]; at most one for each key.
    #[cbor(n(3), default, skip_if = "Vec::is_empty")]
    pub specs: Vec<Op>,
}

impl Delta {
    /// Whether it changes nothing.
    pub fn is_empty(&self) -> bool {
        !self.concerns_shards() && self.specs.is_empty()
    }

    /// Whether it changes facts or entries.
    pub fn concerns_shards(&self) -> bool {
        !self.facts.ops.is_empty() || !self.gateways.is_empty()
    }

    /// The level that it needs. Cost: O(operations).
    pub fn level(&self) -> Level {
        // The stage that writes a fact checks its level, and older programs can ignore the origin.
        let Self {
            facts: _,
            gateways,
            origin: _,
            specs,
        } = self;
        let entries = gateways.iter().map(|gateway| Level::of_ops(&gateway.ops));
        let specs = (!specs.is_empty()).then_some(Level::SPECS);
        entries.chain(specs).max().unwrap_or_default()
    }

    /// Splits a large delta, so that each part has about `bytes_max` bytes or a single change that is larger. Facts stay before
    /// the Gateways that refer to them. Changes of one Gateway stay together up to `gateway_bytes_max`: shards can activate the parts one after
    /// the other, and then serve an incomplete table in between. `level` is the active one.
    ///
    /// A part also has a limited number of changes. Facts depend on each other, so they count as one change up to `bytes_max`. If they
    /// retire a port, they do so up to `gateway_bytes_max`: a new leader between the parts could give that port to another tenant.
    ///
    /// Call [`RoutingSnapshot::rebase`](crate::RoutingSnapshot::rebase) for each part before it is proposed.
    pub fn split(self, bytes_max: usize, gateway_bytes_max: usize, level: Level) -> Vec<Self> {
        let empty = || Self {
            origin: self.origin.clone(),
            ..Self::default()
        };
        let mut parts = Vec::new();
        let mut part = empty();
        let mut bytes = 0;
        let mut make_room = |part: &mut Self, change: usize| {
            // This minimum size limits the number of changes.
            let change = change.max(bytes_max / PART_CHANGES_MAX);
            if bytes > 0 && bytes + change > bytes_max {
                bytes = 0;
                parts.push(mem::replace(part, empty()));
            }
            bytes += change;
        };
        for op in self.specs {
            make_room(&mut part, size(&op));
            part.specs.push(op);
        }
        let facts = self.facts.ops;
        let facts_bytes: usize = facts.iter().map(size).sum();
        let stay_together = facts_bytes <= bytes_max
            || facts_bytes <= gateway_bytes_max && facts.iter().any(retires_port);
        if stay_together && !facts.is_empty() {
            make_room(&mut part, facts_bytes);
            part.facts.ops = facts;
        } else {
            for op in facts {
                make_room(&mut part, size(&op));
                part.facts.ops.push(op);
            }
        }
        let gateways = self.gateways.into_iter();
        for delta in gateways {
            // Together, two parts exceed the limit, so they are never in one delta.
            for delta in delta.split(gateway_bytes_max, level) {
                make_room(&mut part, delta.ops.iter().map(size).sum());
                part.gateways.push(delta);
            }
        }
        parts.push(part);
        parts
    }
}

/// A Raft entry.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
#[allow(clippy::large_enum_variant)] // a command lives only until it is encoded or applied
pub enum Command {
    /// Commits a delta. Its revision is the index of the Raft entry.
    #[n(0)]
    Commit(#[n(0)] Delta),
    /// Activates the pending deltas of each Gateway up to the given revision.
    #[n(1)]
    Activate(#[n(0)] Vec<(GatewayKey, Revision)>),
    /// Begins the history. The proposer draws a random epoch; only the first such entry has an effect.
    #[n(2)]
    Begin(#[n(0)] Epoch),
    /// Changes the active level. A program that does not read the new level must stop at this entry.
    #[n(3)]
    SetLevel(#[n(0)] Level),
    /// Adds the revisions of an earlier history to the operator's list. The snapshot does not change.
    #[n(4)]
    RestoreHistory(#[cbor(n(0), with = "minicbor::bytes")] Vec<u8>),
}

impl Command {
    /// Canonical bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        encode(self)
    }

    /// Decodes an entry.
    ///
    /// # Errors
    /// [`DecodeError`] if this version cannot read the bytes.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeError> {
        decode("command", bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_deletions_are_split_although_they_are_small() {
        let deletion = |number: u32| Op {
            key: number.to_string().into(),
            value: None,
        };
        let delta = Delta {
            specs: (0..1500).map(deletion).collect(),
            facts: FactsDelta {
                ops: (0..1500).map(deletion).collect(),
            },
            ..Delta::default()
        };
        let parts = delta.split(1 << 20, 1 << 20, Level::MAX);
        let sizes = Vec::from_iter(
            parts
                .iter()
                .map(|part| (part.specs.len(), part.facts.ops.len())),
        );
        assert_eq!(sizes, [(1024, 0), (476, 1500)]);
    }

    #[test]
    fn a_port_is_retired_in_the_same_part_as_the_other_facts() {
        let mut delta = Delta::default();
        delta.facts.ops = (0..500_u32).map(|key| Op::put(&key, &key)).collect();
        assert!(delta.clone().split(100, 10_000, Level::MAX).len() > 1);
        let retired = FactKey::RetiredPort(20_000, api::ShardId(1));
        delta.facts.ops.push(Op::put(&retired, &0_u32));
        assert_eq!(delta.clone().split(100, 10_000, Level::MAX), [delta]);
    }

    #[test]
    fn a_large_delta_is_split_between_changes() {
        let op = |name: &str, bytes: usize| Op {
            key: name.into(),
            value: Some(vec![0; bytes]),
        };
        let gateway = |name: &str, sizes: &[usize]| GatewayDelta {
            gateway: GatewayKey::new("a", name),
            base: None,
            ops: sizes.iter().map(|size| op("r", *size)).collect(),
            hash: SetHash::default(),
            removed: false,
        };
        let delta = Delta {
            facts: FactsDelta {
                ops: vec![op("a", 40), op("b", 40), op("c", 40)],
            },
            gateways: vec![
                gateway("x", &[30]),
                gateway("y", &[300, 30, 60, 20]),
                gateway("z", &[10]),
            ],
            ..Delta::default()
        };
        let names = |parts: &[Delta]| {
            let names = parts.iter().map(|part| {
                let facts = part.facts.ops.iter();
                let facts = facts.map(|op| String::from_utf8_lossy(&op.key).into_owned());
                let gateways = part.gateways.iter().map(|of| of.gateway.name.to_string());
                facts.chain(gateways).collect::<String>()
            });
            names.collect::<Vec<_>>().join(" ")
        };
        assert_eq!(
            names(&delta.clone().split(100, 100, Level::MAX)),
            "ab cx y y yz"
        );
        assert_eq!(
            names(&delta.clone().split(100, 1000, Level::MAX)),
            "ab cx y z"
        );
        assert_eq!(delta.clone().split(10_000, 10_000, Level::MAX), [delta]);
        assert_eq!(
            Delta::default().split(100, 100, Level::MAX),
            [Delta::default()]
        );
    }

    /// The entries after each part of a delta that needs one part for each operation.
    fn states(before: &[Op], ops: Vec<Op>) -> Vec<EntrySet> {
        let mut entries = EntrySet::from_iter(before);
        let delta = GatewayDelta {
            ops,
            ..GatewayDelta::full(GatewayKey::new("a", "web"), &entries)
        };
        let parts = delta.split(1, Level::MAX).into_iter();
        Vec::from_iter(parts.map(|part| {
            for op in &part.ops {
                entries.apply(op);
            }
            entries.clone()
        }))
    }

    fn rule_and_policy(kind: Kind) -> [GatewayEntryKey; 2] {
        [
            GatewayEntryKey::Rule(api::RouteKey::http("a", "shop"), 0),
            GatewayEntryKey::Policy(kind.object("a", "p"), 0),
        ]
    }

    #[test]
    fn no_part_has_a_rule_without_its_policy() {
        let keys = rule_and_policy(Kind::TrafficPolicy);
        let puts = Vec::from_iter(keys.iter().map(|key| Op::put(key, &1)));
        let removals = keys.iter().rev().map(Op::remove).collect();
        for states in [states(&[], puts.clone()), states(&puts, removals)] {
            assert_eq!(states[0].to_ops(), puts[1..]);
        }
    }

    #[test]
    fn a_gateway_is_closed_between_the_parts_that_change_a_security_policy() {
        let keys = rule_and_policy(Kind::SecurityPolicy);
        let [old, new] =
            [1, 2].map(|version| Vec::from_iter(keys.iter().map(|key| Op::put(key, &version))));
        let refusal = encode(&GatewayEntry::Policy(PolicySpec::refusal(
            PolicyTarget::Gateway,
            Level::MAX,
        )));
        let is_closed = |state: &EntrySet| state.iter().any(|(_, value)| value[..] == refusal);
        let first = states(&old, new.clone());
        assert!(is_closed(&first[0]));
        assert_eq!(first[1].to_ops(), new);

        // The next leader continues after the first part.
        let mut desired = EntrySet::from_iter(&new);
        desired.apply(&Op::put(&GatewayEntryKey::Gateway, &1));
        let second = states(&first[0].to_ops(), crate::diff(&first[0], &desired));
        assert!(is_closed(&second[0]));
        assert_eq!(second[1].hash(), desired.hash());
    }
}
