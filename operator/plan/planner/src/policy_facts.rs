//! The facts for logins and rate limits: the secret of each Gateway that has one, and the addresses of the shards.

use std::collections::BTreeMap;

use api::GatewayKey;
use api_snapshot::policy_facts::{GatewaySecret, Peers};
use api_snapshot::{Fact, FactKey, RoutingSnapshot};
use operator_scaling::ShardReports;

use crate::delta;
use crate::plan::Plan;
use crate::planner::Planner;
use operator_versions::committed_fact;

impl Planner {
    /// Sets the random bytes from which this replica derives new secrets. Without them, Gateways get none, and refuse logins.
    pub fn set_secret_seed(&mut self, seed: [u8; 32]) {
        self.secret_seed = Some(GatewaySecret(seed));
    }

    /// Creates or releases the secret of a Gateway. A committed one never changes, because that would end all sessions.
    pub(crate) fn sync_secret(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        plan: &mut Plan,
    ) {
        let key = FactKey::GatewaySecret(gateway.clone());
        let whole = gateway.whole();
        let secret_of_whole = || committed_fact(committed, &FactKey::GatewaySecret(whole.clone()));
        // During a large change, a part has committed policies that the translation has lost.
        let has_withheld_policies = gateway.is_part()
            && self.allocator.shards(gateway).is_some()
            && self.translation().is_withheld(&whole)
            && secret_of_whole().is_some();
        match (
            committed_fact(committed, &key),
            self.needs_secret(gateway) || has_withheld_policies,
            &self.secret_seed,
        ) {
            (None, true, Some(seed)) => {
                // A part has the secret of its Gateway, so that sessions outlast a handover.
                let derived = Fact::GatewaySecret(GatewaySecret::derive(&seed.0, &whole));
                plan.put(committed, &key, &secret_of_whole().unwrap_or(derived));
            }
            (Some(_), false, _) => _ = plan.unreferenced.insert(key),
            _ => {}
        }
    }

    pub(crate) fn needs_secret(&self, gateway: &GatewayKey) -> bool {
        self.versions.kept().needs_secret(&gateway.whole())
            && (!gateway.is_part() || self.allocator.shards(gateway).is_some())
    }

    /// Plans the addresses at which shards reach each other, while any Gateway can have a rate limit,
    /// or a front is sharded.
    ///
    /// A shard that does not report keeps its address, because it may still serve.
    pub(crate) fn put_peers(
        &self,
        committed: &RoutingSnapshot,
        reports: &ShardReports,
        plan: &mut Plan,
    ) {
        if !self.versions.translation().needs_any_secret() && self.sharded_fronts.is_empty() {
            if !self.versions.kept().keeps_entries() {
                delta::remove_fact(committed, &mut plan.delta.facts, &FactKey::Peers);
            }
            return;
        }
        let mut peers = match committed_fact(committed, &FactKey::Peers) {
            Some(Fact::Peers(Peers(peers))) => BTreeMap::from_iter(peers),
            _ => BTreeMap::new(),
        };
        peers.retain(|shard, _| {
            let pool = self.pool(shard.pool());
            pool.is_some_and(|pool| {
                pool.size()
                    .is_none_or(|size| shard.position() < size.shards)
            })
        });
        peers.extend(
            reports
                .iter()
                .filter_map(|(shard, report)| Some((*shard, report.peer_address?))),
        );
        plan.put(
            committed,
            &FactKey::Peers,
            &Fact::Peers(Peers(Vec::from_iter(peers))),
        );
    }
}
