//! What a shard reports about its load, once a second. Reports are never committed.

mod repeated;

use std::collections::BTreeMap;

use api::{BackendKey, GatewayKey, TenantId};
use minicbor::{Decode, Encode};
use serde::Serialize;

pub use self::repeated::Repeated;
use crate::slo::RequestBatch;

/// Maximum length of [`ShardUsage::gateways`].
pub const GATEWAYS_MAX: usize = 64;
/// Maximum length of each other list in a report.
pub const LIST_MAX: usize = 2048;
/// Entries of one namespace in [`ShardUsage::awake`]. At this number, none of its workloads scales to zero.
pub const AWAKE_PER_NAMESPACE_MAX: usize = 256;
/// The field of a budget that applies on each shard separately. The shards divide all other fields.
pub const UNDIVIDED_BUDGET: &str = "connectionsPerClient";

/// The load of a shard in the last second. CPU is in thousandths of a core.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShardUsage {
    /// CPU of the process.
    #[n(0)]
    pub cpu_millis: u32,
    /// Its capacity: the limit of its container, at most one core for each worker. 0 if the shard has not reported yet.
    #[n(1)]
    pub cpu_millis_max: u32,
    /// CPU that the requests would have needed which it refused because it was full.
    #[n(2)]
    pub refused_cpu_millis: u32,
    /// Open connections, in percent of their limit.
    #[n(3)]
    pub connections_percent: u32,
    /// Memory, in percent of its limit.
    #[n(4)]
    pub memory_percent: u32,
    /// Its topology zone.
    #[n(5)]
    pub zone: Option<String>,
    /// Tenants with traffic, the busiest first.
    #[n(6)]
    pub tenants: Repeated<Vec<TenantUsage>>,
    /// The busiest Gateways, with their requests and tunnels per second.
    #[n(7)]
    pub gateways: Vec<(GatewayKey, u32)>,
    /// Backends at zero for which requests wait.
    #[n(8)]
    pub waking: Vec<BackendKey>,
    /// Backends that can scale to zero, and had traffic in the last seconds.
    #[n(9)]
    pub awake: Vec<BackendKey>,
    /// The requests for the error budgets.
    #[n(10)]
    #[serde(skip)]
    pub requests: Option<Repeated<RequestBatch>>,
    /// The shard has processed all messages up to this revision; `None` before the first heartbeat of its stream.
    #[n(11)]
    pub revision: Option<api::Revision>,
    /// The target ports on which it listens after that.
    #[n(12)]
    #[cbor(default)]
    #[serde(skip)]
    pub target_ports: PortSet,
    /// The UDP address at which it receives the counts of rate limits.
    #[n(13)]
    #[serde(skip)]
    pub peer_address: Option<std::net::SocketAddr>,
    /// One for each of its Gateways that has a stage.
    #[cbor(n(14), default, skip_if = "Vec::is_empty")]
    #[serde(skip)]
    pub stages: Vec<crate::stage::Observation>,
    /// Whether it has got the signal to stop.
    #[cbor(n(15), default, skip_if = "std::ops::Not::not")]
    #[serde(skip)]
    pub is_stopping: bool,
    /// The meters that have advanced recently, and some others in turns.
    #[cbor(n(16), default, skip_if = "Vec::is_empty")]
    #[serde(skip)]
    pub meters: Repeated<Vec<(TenantId, crate::metering::MeterReading)>>,
    /// For each namespace, the last call to an issuer that has failed within [`ISSUER_FAILURE_SECS`].
    #[cbor(n(17), default, skip_if = "Vec::is_empty")]
    #[serde(skip)]
    pub issuer_failures: Vec<IssuerFailure>,
    /// Gateways that are leaving this shard, and still have QUIC connections here.
    #[cbor(n(18), default, skip_if = "Vec::is_empty")]
    #[serde(skip)]
    pub draining_quic: Vec<GatewayKey>,
    /// Its limit of memory, if it has one.
    #[n(19)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_bytes_max: Option<u64>,
    /// Its node.
    #[n(20)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Open connections, including those that count for no tenant here because they are passed on.
    #[n(21)]
    #[serde(skip)]
    pub connections: Option<u32>,
    /// What processors have asked for in vain within [`ISSUER_FAILURE_SECS`].
    #[cbor(n(22), default, skip_if = "Vec::is_empty")]
    #[serde(skip)]
    pub ignored_answers: Vec<IgnoredAnswer>,
}

/// A part of a processor's answers that a shard does not apply.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct IgnoredAnswer {
    /// The SecurityPolicy that lists the processor.
    #[n(0)]
    pub policy: api::ObjectKey,
    /// Names the processor, the part and the fix. It has no text of a client or a processor.
    #[n(1)]
    pub message: String,
}

/// Time for which a shard reports an [`IssuerFailure`] or an [`IgnoredAnswer`].
pub const ISSUER_FAILURE_SECS: u64 = 120;

/// Why an issuer has not supplied a document, or has refused a login.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct IssuerFailure {
    /// Of the policy.
    #[n(0)]
    pub namespace: String,
    /// The issuer or its document.
    #[n(1)]
    pub url: String,
    /// Without secrets.
    #[n(2)]
    pub reason: String,
    /// Whether the issuer does not accept the client's ID or secret.
    #[cbor(n(3), default)]
    pub is_client_refused: bool,
}

/// Port numbers as a bitmap of at most 8 KiB.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct PortSet(#[cbor(n(0), with = "minicbor::bytes")] Vec<u8>);

impl PortSet {
    /// Whether the port is in the set.
    pub fn contains(&self, port: u16) -> bool {
        self.0
            .get(usize::from(port / 8))
            .is_some_and(|byte| byte & (1 << (port % 8)) != 0)
    }
}

impl FromIterator<u16> for PortSet {
    fn from_iter<I: IntoIterator<Item = u16>>(ports: I) -> Self {
        let mut bytes = Vec::new();
        for port in ports {
            let at = usize::from(port / 8);
            bytes.resize(bytes.len().max(at + 1), 0);
            bytes[at] |= 1 << (port % 8);
        }
        Self(bytes)
    }
}

impl ShardUsage {
    /// An amount of CPU as a multiple of the shard's capacity.
    pub fn part_of_capacity(&self, cpu_millis: u32) -> f64 {
        f64::from(cpu_millis) / f64::from(self.cpu_millis_max.max(1))
    }
}

/// The load of a tenant on one shard.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TenantUsage {
    /// The tenant.
    #[n(0)]
    #[serde(serialize_with = "as_text")]
    pub tenant: TenantId,
    /// CPU of its connections; an estimate.
    #[n(1)]
    pub cpu_millis: u32,
    /// Requests, including refused ones.
    #[n(2)]
    pub requests_per_sec: u32,
    /// Requests, connections and datagrams that a budget or a full shard refused.
    #[n(3)]
    pub refused_per_sec: u32,
    /// Open connections.
    #[n(4)]
    pub connections: u32,
    /// Its demand on this shard, in thousandths of the whole budget, for the budget of which it needs the most.
    #[n(5)]
    pub demand_permille: u32,
    /// The field of the budget that refused or delayed the most.
    #[n(6)]
    pub limited_by: Option<String>,
    /// Its demand on this shard for each field of its budget, in thousandths of the field's value.
    #[n(7)]
    #[cbor(default)]
    pub demands: BTreeMap<String, u32>,
}

/// `tenant/NAME` or `namespace/NAME`, as in metrics and in the other paths of the admin API.
fn as_text<S: serde::Serializer>(tenant: &TenantId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(tenant)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_batch_has_the_encoding_of_a_batch() {
        let batch = RequestBatch {
            id: 7,
            gateways: vec![(GatewayKey::new("shop", "web"), Default::default())],
            ..RequestBatch::default()
        };
        let usage = ShardUsage {
            requests: Some(batch.clone().into()),
            ..ShardUsage::default()
        };
        for _ in 0..2 {
            assert_eq!(crate::encode(&usage.requests), crate::encode(&batch));
            let decoded = minicbor::decode::<ShardUsage>(&crate::encode(&usage));
            assert_eq!(decoded.ok().as_ref(), Some(&usage));
        }
    }
}
