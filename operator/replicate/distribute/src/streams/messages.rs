//! Messages to shards, from the snapshot and from applied entries. [pure]

use api::{GatewayKey, Revision};
use api_snapshot::stage::Stage;
use api_snapshot::{
    CommittedDelta, Epoch, GatewayChain, GatewayDelta, Op, RoutingSnapshot, SetHash,
};
use api_wire::delivery::{self, ToShard, to_shard};
use api_wire::{delta_to_wire, ops_to_wire, parts};

/// A shard's state of one Gateway.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Held {
    /// It does not serve the Gateway.
    Nothing,
    /// It serves a revision of another epoch, and must keep serving it until a revision of this epoch is active.
    OtherEpoch,
    /// It has no active revision of this epoch, but possibly an older Gateway with this name.
    Unknown,
    /// It serves this revision; the hash of its entries is `None` if unknown.
    Revision(Revision, Option<SetHash>),
}

/// The messages that bring a shard from its state of a Gateway to the committed one.
#[derive(Debug, Default)]
pub(crate) struct CatchUp {
    pub(crate) messages: Vec<ToShard>,
    /// The active revision, if the shard serves it already.
    pub(crate) acknowledged: Option<Revision>,
}

fn wrap(message: to_shard::Message, traceparent: &str) -> ToShard {
    ToShard {
        message: Some(message),
        traceparent: traceparent.to_owned(),
    }
}

pub(crate) fn welcome(epoch: Epoch) -> ToShard {
    let welcome = delivery::Welcome { epoch: epoch.0 };
    wrap(to_shard::Message::Welcome(welcome), "")
}

pub(crate) fn drop_gateway(gateway: &GatewayKey) -> ToShard {
    let gateway = Some(gateway.into());
    wrap(to_shard::Message::Drop(delivery::Drop { gateway }), "")
}

pub(crate) fn heartbeat(heartbeat: delivery::Heartbeat) -> ToShard {
    wrap(to_shard::Message::Heartbeat(heartbeat), "")
}

pub(crate) fn synced(revision: Revision) -> ToShard {
    let revision = revision.0;
    wrap(to_shard::Message::Synced(delivery::Synced { revision }), "")
}

pub(crate) fn activate(gateway: &GatewayKey, revision: Revision, traceparent: &str) -> ToShard {
    let message = delivery::Activate {
        gateway: Some(gateway.into()),
        revision: revision.0,
    };
    wrap(to_shard::Message::Activate(message), traceparent)
}

/// Facts in as many parts as necessary; `message` contains all fields except the operations.
pub(crate) fn facts(message: &delivery::FactsDelta, ops: &[Op]) -> Vec<ToShard> {
    let parts = parts(ops_to_wire(ops));
    let last = parts.len() - 1;
    let message = |(part, ops)| delivery::FactsDelta {
        ops,
        more: part < last,
        ..message.clone()
    };
    let messages = parts.into_iter().enumerate().map(message);
    messages
        .map(|message| wrap(to_shard::Message::Facts(message), ""))
        .collect()
}

/// A committed delta in as many parts as necessary.
pub(crate) fn prepare(revision: Revision, delta: &GatewayDelta, traceparent: &str) -> Vec<ToShard> {
    let mut message = delta_to_wire(revision, delta);
    let parts = parts(std::mem::take(&mut message.ops));
    let last = parts.len() - 1;
    let message = |(part, ops)| delivery::CommittedDelta {
        ops,
        more: part < last,
        ..message.clone()
    };
    let messages = parts.into_iter().enumerate().map(message);
    messages
        .map(|message| wrap(to_shard::Message::Prepare(message), traceparent))
        .collect()
}

/// Brings a shard from its state of a Gateway to the committed one: with nothing, the pending deltas, or all entries.
pub(crate) fn catch_up(snapshot: &RoutingSnapshot, gateway: &GatewayKey, held: Held) -> CatchUp {
    let mut catch_up = CatchUp::default();
    let Some(chain) = snapshot.gateway(gateway) else {
        // The Gateway was removed, but its placement was not.
        catch_up.messages.push(drop_gateway(gateway));
        return catch_up;
    };
    let (active, entries) = (chain.active(), chain.entries());
    let mut newest_sent = active;
    match held {
        Held::Revision(revision, hash) if revision == active && hash == Some(entries.hash()) => {
            catch_up.acknowledged = Some(active);
        }
        // Another replica activated more revisions on the shard than this one has applied.
        Held::Revision(revision, _) if is_ahead(snapshot, chain, revision) => {
            newest_sent = revision;
        }
        // The active revision of a restored state is old, and can contain what has been revoked since.
        Held::OtherEpoch if !chain.pending().is_empty() => {
            catch_up.messages = prepare_tip(gateway, chain);
            return catch_up;
        }
        _ if active != Revision(0) => {
            let all = GatewayDelta::full(gateway.clone(), entries);
            catch_up.messages = prepare(active, &all, "");
            catch_up.messages.push(activate(gateway, active, ""));
        }
        // The first pending delta builds on an empty Gateway.
        Held::Nothing | Held::OtherEpoch => {}
        // The shard can only serve an older Gateway with this name.
        Held::Revision(..) | Held::Unknown => catch_up.messages.push(drop_gateway(gateway)),
    }
    for pending in chain.pending().iter().filter(|p| p.revision > newest_sent) {
        let messages = prepare(pending.revision, &pending.delta, &pending.traceparent);
        catch_up.messages.extend(messages);
    }
    catch_up
}

/// Makes the canary of a stage serve the newest committed revision.
pub(crate) fn activate_if_canary(
    snapshot: &RoutingSnapshot,
    gateway: &GatewayKey,
    shard: api::ShardId,
) -> Option<ToShard> {
    let (chain, stage) = (
        snapshot
            .gateway(gateway)
            .filter(|chain| !chain.pending().is_empty())?,
        Stage::of(snapshot.facts(), gateway)?,
    );
    (stage.canary == shard && !chain.removed_at_tip()).then(|| activate(gateway, chain.tip(), ""))
}

/// Whether a shard serves a revision that will be activated here later. Any other revision that is not active belongs to an
/// older Gateway with this name.
fn is_ahead(snapshot: &RoutingSnapshot, chain: &GatewayChain, revision: Revision) -> bool {
    let is_pending = |pending: &CommittedDelta| pending.revision == revision;
    revision > snapshot.revision() || chain.pending().iter().any(is_pending)
}

/// All entries of the newest committed revision. The shard serves them after the next activation.
fn prepare_tip(gateway: &GatewayKey, chain: &GatewayChain) -> Vec<ToShard> {
    let last = chain.pending().last();
    let traceparent = last.map_or("", |last| last.traceparent.as_str());
    let all = GatewayDelta {
        removed: chain.removed_at_tip(),
        ..GatewayDelta::full(gateway.clone(), &chain.tip_entries())
    };
    prepare(chain.tip(), &all, traceparent)
}
