//! Whether shards serve the new versions of objects without a status, such as Secrets.
//!
//! Most of these objects become facts, which no shard acknowledges. But each shard reports the
//! revision up to which it has processed its stream.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, Revision, ShardId};
use api_admin::rollout::Receipt;
use api_admin::version::VersionRecord;
use api_snapshot::stage::Stage;
use api_snapshot::{Fact, FactKey};
use operator_planner::committed_fact;

use crate::inspector::{Busy, Inspector, Objects};

/// What a client has written.
#[derive(Debug)]
pub struct Written {
    /// Each object with its version in the source.
    pub objects: Vec<(ObjectKey, String)>,
    /// A revision from before the write. A stage that began earlier does not count.
    pub since: Revision,
    /// The revision of an earlier receipt. Without it, further changes would move the goal.
    pub until: Option<Revision>,
}

impl Inspector {
    /// `reported` has the revision in the last report of each shard. `newest_change` returns the
    /// last revision that can concern a shard. Cost: O(Gateways + routes of the namespaces).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn receipt(
        &self,
        written: Written,
        reported: BTreeMap<ShardId, Revision>,
        newest_change: impl FnOnce() -> Revision + Send + 'static,
    ) -> Result<Receipt, Busy> {
        self.inspect(move |objects| {
            let namespaces = using_namespaces(objects, &written);
            if let Some(receipt) = uncommitted(objects, &written, &namespaces) {
                return receipt;
            }
            let until = written.until.unwrap_or_else(newest_change);
            let tables = using_tables(objects, &namespaces, written.since);
            match obstacle(objects, &tables, written.since, until, reported) {
                Some(reason) => Receipt::Pending {
                    reason,
                    revision: Some(until.0),
                },
                None => Receipt::Served,
            }
        })
    }
}

/// The namespaces of the objects, and those that refer to them, with or without a grant. An empty
/// name stands for all: any Gateway can use an object of the cluster or of the platform.
fn using_namespaces(objects: &Objects<'_>, written: &Written) -> BTreeSet<String> {
    let own = written.objects.iter().map(|(key, _)| {
        if Kind::of(key) == Some(Kind::Namespace) {
            key.name.to_string()
        } else {
            key.namespace.to_string()
        }
    });
    let mut namespaces: BTreeSet<String> = own.collect();
    for namespace in namespaces.clone() {
        let grant = Kind::ReferenceGrant.object(&namespace, "");
        let users = objects.index().dependents(&grant, None);
        namespaces.extend(users.map(|user| user.namespace.to_string()));
    }
    if namespaces.contains(objects.translation().settings().platform_namespace()) {
        namespaces.insert(String::new());
    }
    namespaces
}

/// `None` if the versions and all their effects are committed.
fn uncommitted(
    objects: &Objects<'_>,
    written: &Written,
    namespaces: &BTreeSet<String>,
) -> Option<Receipt> {
    let pending = |reason| Receipt::Pending {
        reason,
        revision: None,
    };
    for (key, version) in &written.objects {
        // Later, the object can have another version, and its tenant other changes that wait.
        if written.until.is_none() && !(objects.has_planned)(key, version) {
            return Some(pending(format!(
                "the leader has not read this version of {key} yet"
            )));
        }
        let record = objects.planner.records().of(objects.snapshot, key);
        if let Some((_, hold)) = record.as_ref().and_then(VersionRecord::hold) {
            let reason = format!("{key}: {}", hold.message);
            return Some(if hold.is_problem || hold.rollback.is_some() {
                Receipt::Refused { reason }
            } else {
                pending(reason)
            });
        }
    }
    let translation = objects.translation();
    let is_busy = |namespace: &String| {
        translation.is_busy(namespace)
            || namespace.is_empty() && translation.large_changes().len() > 0
    };
    (written.until.is_none() && namespaces.iter().any(is_busy))
        .then(|| pending("the operator still translates the affected routes".to_owned()))
}

/// The Gateways, and parts of Gateways, with listeners or routes of these namespaces.
fn using_tables<'o>(
    objects: &Objects<'o>,
    namespaces: &BTreeSet<String>,
    since: Revision,
) -> Vec<&'o GatewayKey> {
    let index = objects.index();
    let mut gateways: BTreeSet<&GatewayKey> = BTreeSet::new();
    for namespace in namespaces {
        gateways.extend(index.gateways_with_listeners_in(namespace));
        let routes = index.routes_in(namespace);
        let statuses = routes.filter_map(|(route, _)| objects.translation().route_status(route));
        let parents = statuses.flat_map(|status| &status.parents);
        gateways.extend(parents.map(|parent| &parent.gateway));
    }
    let is_for_all = namespaces.contains("");
    let tables = objects.snapshot.gateways().filter(|(table, chain)| {
        // No reference leads to the ConfigMap of ingress-nginx, so only its effect shows its users.
        let may_be_effect = gateways.is_empty() && chain.tip() > since;
        is_for_all || may_be_effect || gateways.contains(&table.whole())
    });
    tables.map(|(table, _)| table).collect()
}

/// Why a shard of these tables does not serve `until` yet.
fn obstacle(
    objects: &Objects<'_>,
    tables: &[&GatewayKey],
    since: Revision,
    until: Revision,
    mut processed: BTreeMap<ShardId, Revision>,
) -> Option<String> {
    let missing = |shard: ShardId, revision: Revision| {
        format!("{shard} has not acknowledged revision {revision}; see `shardway shards`")
    };
    let mut all_shards = BTreeSet::new();
    for &table in tables {
        let chain = objects.snapshot.gateway(table);
        let Some(chain) = chain.filter(|chain| !chain.removed_at_tip()) else {
            continue;
        };
        // Another earlier revision can be that of the same write, from an attempt that has timed out.
        let is_staged = Stage::of(objects.snapshot.facts(), table).is_some();
        let after = if is_staged { since } else { Revision(0) };
        let mut pending = chain.pending().iter().map(|pending| pending.revision);
        if let Some(revision) = pending.find(|revision| after < *revision && *revision <= until) {
            return Some(format!(
                "revision {revision} of Gateway {} is not active yet; see `shardway status`",
                table.whole()
            ));
        }
        let shards = match committed_fact(objects.snapshot, &FactKey::Placement(table.clone())) {
            Some(Fact::Placement(placement)) => placement.shards,
            _ => Vec::new(),
        };
        let (propagated, coverage, _) = (objects.propagated)(table).unwrap_or_default();
        let goal = chain.active().min(until);
        for &shard in &shards {
            let acknowledged = if coverage.serving.contains(&shard) {
                propagated
            } else {
                Revision(0)
            };
            if acknowledged < goal {
                return Some(missing(shard, goal));
            }
            // A shard gets facts before a table, and an acknowledgement is faster than a report.
            let known = processed.entry(shard).or_default();
            *known = acknowledged.max(*known);
        }
        all_shards.extend(shards);
    }
    let late = all_shards
        .into_iter()
        .find(|shard| processed[shard] < until);
    late.map(|shard| missing(shard, until))
}
