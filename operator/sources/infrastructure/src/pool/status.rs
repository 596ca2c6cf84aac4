//! The number of shards, and the status of a ShardPool. [pure]

use std::time::Duration;

use api::condition::{Reason, types};
use api_pool::{PoolSize, ServiceSettings, ShardPool, ShardPoolStatus, Sizing};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use crate::failures::FailedWrite;
use crate::pool::stateful_set::{PoolError, pod_selector};
use crate::pool::update_order::Update;
use crate::shards::StaleSlices;

/// Failed writes whose messages are in the status.
pub(super) const FAILURES_MAX: usize = 8;

/// The settings of a ShardPool that concern Gateways.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PoolSpec {
    /// What determines the number of shards.
    pub sizing: Sizing,
    /// Settings of the Service of each Gateway.
    pub service: ServiceSettings,
    /// `loadBalancerDelaySeconds`.
    pub load_balancer_delay: Option<Duration>,
    /// `staleEndpointsWaitSeconds`.
    pub stale_endpoints_wait: Option<Duration>,
    /// `formatLevel`.
    pub format_level: Option<u32>,
}

impl PoolSpec {
    pub(crate) fn of(pool: &ShardPool) -> Self {
        Self {
            sizing: Sizing::of(&pool.spec),
            service: pool.spec.service.clone(),
            load_balancer_delay: pool.spec.load_balancer_delay(),
            stale_endpoints_wait: pool.spec.stale_endpoints_wait(),
            format_level: pool.spec.format_level(),
        }
    }
}

/// The number of shards that the pool must have. With autoscaling, the `current` number stays until the leader has decided.
pub(crate) fn target(pool: &ShardPool, size: Option<&PoolSize>, current: Option<i32>) -> u32 {
    let decided = size.map(|size| size.shards);
    let scaled = pool.spec.autoscaling.and(current).map(i32::unsigned_abs);
    let sizing = Sizing::of(&pool.spec);
    if sizing.scales_to_zero {
        return decided.or(current.map(i32::unsigned_abs)).unwrap_or(0);
    }
    sizing.shards.max(decided.or(scaled).unwrap_or(0))
}

/// Returns the number of shards to run.
///
/// Scale-in waits for shards that are in use. `in_use` is their number, counted up to the highest one; while it is unknown, no
/// shard is deleted. Shards in use never increase the number, so that a wrong value cannot create shards.
pub(crate) fn replicas(desired: u32, in_use: Option<u32>, current: Option<i32>) -> i32 {
    let current = current.and_then(|of| u32::try_from(of).ok()).unwrap_or(0);
    let needed = in_use.unwrap_or(current).min(current);
    i32::try_from(desired.max(needed)).unwrap_or(i32::MAX)
}

/// The input of a ShardPool's status.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Facts<'a> {
    pub(crate) pool: &'a ShardPool,
    pub(crate) stateful_set: Option<&'a StatefulSet>,
    pub(crate) gateways: Option<u32>,
    pub(crate) size: Option<&'a PoolSize>,
    pub(crate) update: Update,
    /// An error in the spec.
    pub(crate) error: Option<&'a PoolError>,
    pub(crate) writes: WriteFacts<'a>,
}

/// What failed writes mean for a ShardPool's status.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct WriteFacts<'a> {
    /// Why the StatefulSet or its Service cannot be written.
    pub(crate) of_shards: Option<&'a str>,
    /// The failed writes that no Gateway reports, including that of the StatefulSet.
    pub(crate) failed: &'a [FailedWrite],
    pub(crate) stale: Option<&'a StaleSlices>,
    /// Whether a new leader does not know yet which slices are stale.
    pub(crate) is_taking_over: bool,
}

/// Returns the status of a ShardPool. `now` is the transition time of conditions that change.
pub(crate) fn status(facts: Facts<'_>, now: &Time) -> ShardPoolStatus {
    let Facts {
        pool,
        stateful_set,
        gateways,
        error,
        size,
        update,
        writes,
    } = facts;
    let desired = target(
        pool,
        size,
        stateful_set.and_then(|set| set.spec.as_ref()?.replicas),
    ) as i32;
    let current = stateful_set.and_then(|set| set.status.as_ref());
    let replicas = current.map_or(0, |current| current.replicas);
    let ready_replicas = current
        .and_then(|current| current.ready_replicas)
        .unwrap_or(0);
    let old = pool.status.as_ref();
    let old = old.map_or(&[][..], |status| &status.conditions);
    let observed_generation = pool.metadata.generation;
    let condition = |type_: &str, (is_true, reason, message): ConditionContent| {
        let status = if is_true { "True" } else { "False" };
        let unchanged = old
            .iter()
            .find(|old| old.type_ == type_ && old.status == status);
        Condition {
            type_: type_.into(),
            status: status.into(),
            reason: reason.to_string(),
            message,
            observed_generation,
            last_transition_time: unchanged
                .map_or_else(|| now.clone(), |old| old.last_transition_time.clone()),
        }
    };
    let name = pool.metadata.name.as_deref().unwrap_or_default();
    let unwritten = || {
        writes
            .of_shards
            .map(|message| (false, Reason::WriteFailed, message.to_owned()))
    };
    let inherited = || {
        let mut old = old.iter().filter(|_| writes.is_taking_over);
        let old =
            old.find(|old| Reason::parse(&old.reason) == Some(Reason::WaitingForEndpoints))?;
        Some((true, Reason::WaitingForEndpoints, old.message.clone()))
    };
    let progress = unwritten()
        .or_else(|| {
            pool.metadata
                .deletion_timestamp
                .as_ref()
                .map(|_| waiting_for_gateways(gateways))
        })
        .or_else(|| writes.stale.map(waiting_for_endpoints))
        .or_else(inherited)
        .or_else(|| held(name, update))
        .unwrap_or_else(|| progressing(desired, stateful_set, error));
    let readiness = unwritten().unwrap_or_else(|| ready(desired, ready_replicas, error));
    let mut conditions = vec![
        condition(types::READY, readiness),
        condition(types::PROGRESSING, progress),
        condition(types::SCALING_LIMITED, scaling_limited(size)),
    ];
    let unapplied = || Some((true, Reason::UnsupportedValue, size?.unapplied.clone()?));
    let defect = degraded(writes.failed).or_else(unapplied);
    conditions.extend(defect.map(|content| condition(types::DEGRADED, content)));
    ShardPoolStatus {
        observed_generation,
        replicas,
        ready_replicas,
        gateways: gateways.map(|count| i32::try_from(count).unwrap_or(i32::MAX)),
        target: Some(desired),
        load_percent: size.map(|size| size.load_percent as i32),
        reason: size.map(|size| size.reason.clone()),
        selector: Some(pod_selector(name)),
        conditions,
    }
}

/// Returns the status of a ShardPool whose operator cannot start because of failed writes. Returns
/// `None` if no write fails, or a leader has written a status.
pub(crate) fn status_without_leader(
    pool: &ShardPool,
    failed: &[FailedWrite],
    now: &Time,
) -> Option<ShardPoolStatus> {
    let (_, reason, message) = degraded(failed)?;
    let condition = |type_: &str, status: &str| Condition {
        type_: type_.into(),
        status: status.into(),
        reason: reason.to_string(),
        message: message.clone(),
        observed_generation: pool.metadata.generation,
        last_transition_time: now.clone(),
    };
    // Only a leader writes the selector.
    let is_of_leader = |status: &ShardPoolStatus| status.selector.is_some();
    (!pool.status.as_ref().is_some_and(is_of_leader)).then(|| ShardPoolStatus {
        conditions: vec![
            condition(types::READY, "False"),
            condition(types::DEGRADED, "True"),
        ],
        ..ShardPoolStatus::default()
    })
}

/// Whether the condition is true, its reason and its message.
type ConditionContent = (bool, Reason, String);

fn degraded(failed: &[FailedWrite]) -> Option<ConditionContent> {
    let shown = failed.iter().take(FAILURES_MAX);
    let mut messages: Vec<String> = shown.map(|write| write.message.clone()).collect();
    if failed.len() > FAILURES_MAX {
        let more = failed.len() - FAILURES_MAX;
        messages.push(format!("the operator's log has {more} more"));
    }
    (!failed.is_empty()).then(|| (true, Reason::WriteFailed, messages.join("; ")))
}

fn waiting_for_gateways(gateways: Option<u32>) -> ConditionContent {
    if gateways == Some(0) {
        let message = "the ShardPool is deleted when its shards have dropped the Gateways that have left. If this lasts, a pod runs without contact to the operator; see `shardway shards`";
        return (true, Reason::ScaleInPending, message.to_owned());
    }
    let message = format!(
        "the ShardPool is deleted when its Gateways have left; it has {}. Give them the class of another pool, or delete them",
        gateways.unwrap_or_default()
    );
    (true, Reason::ScaleInPending, message)
}

fn waiting_for_endpoints(stale: &StaleSlices) -> ConditionContent {
    let message = format!(
        "updates, scale-ins and drains wait for {}; remove the cause, or limit the wait with spec.staleEndpointsWaitSeconds",
        stale.message
    );
    (true, Reason::WaitingForEndpoints, message)
}

fn scaling_limited(size: Option<&PoolSize>) -> ConditionContent {
    match size.and_then(|size| size.shortage.clone()) {
        Some(shortage) => (true, Reason::TooFewShards, shortage),
        None if size.is_some_and(|size| size.is_scale_in_delayed) => {
            let message = "the leader has changed or its clock has jumped, so the pool does not shrink for scaleInAfterSeconds; no action is needed";
            (true, Reason::ScaleInDelayed, message.into())
        }
        None => (
            false,
            Reason::EnoughShards,
            "no setting limits the size".into(),
        ),
    }
}

fn ready(desired: i32, ready: i32, error: Option<&PoolError>) -> ConditionContent {
    if let Some(error) = error {
        return (false, Reason::Invalid, error.to_string());
    }
    let message = format!("{ready} of {desired} shards are ready");
    if ready >= desired {
        (true, Reason::ShardsReady, message)
    } else {
        (false, Reason::ShardsNotReady, message)
    }
}

fn held(pool: &str, update: Update) -> Option<ConditionContent> {
    let (Update::Hold { down, .. } | Update::Repair(down)) = update else {
        return None;
    };
    let pod = api_pool::shard_name(pool, down.0);
    let message = format!("the update replaces no working shard until pod {pod} is ready");
    Some((true, Reason::WaitingForShard, message))
}

fn progressing(
    desired: i32,
    stateful_set: Option<&StatefulSet>,
    error: Option<&PoolError>,
) -> ConditionContent {
    if error.is_some() {
        let message = "the shards do not change until the spec is valid";
        return (false, Reason::Invalid, message.into());
    }
    let spec = stateful_set.and_then(|set| set.spec.as_ref());
    let status = stateful_set.and_then(|set| set.status.as_ref());
    let (Some(spec), Some(status)) = (spec, status) else {
        return (true, Reason::Creating, "creating shards".into());
    };
    let replicas = spec.replicas.unwrap_or(1);
    if replicas > desired {
        let message = format!(
            "{} shards still serve Gateways; they are deleted after the Gateways have moved to other shards",
            replicas - desired
        );
        return (true, Reason::ScaleInPending, message);
    }
    let is_updating = status.update_revision != status.current_revision;
    // During an update, a pod is missing between its deletion and its replacement.
    if status.replicas != replicas && !is_updating {
        let message = format!("scaling from {} to {replicas} shards", status.replicas);
        return (true, Reason::Scaling, message);
    }
    let generation = stateful_set.and_then(|set| set.metadata.generation);
    // After a rollout, Kubernetes may omit `updatedReplicas`; both revisions are then equal.
    let updated = status.updated_replicas.unwrap_or(0);
    if status.observed_generation < generation || is_updating && updated < replicas {
        let message = format!("{updated} of {replicas} shards have the newest revision");
        return (true, Reason::RollingOut, message);
    }
    let message = format!("all {replicas} shards have the newest revision");
    (false, Reason::Complete, message)
}
