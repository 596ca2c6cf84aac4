//! The Gateways whose statuses report an unfinished move to another pool. [pure]

use std::collections::BTreeMap;
use std::time::Duration;

use api::GatewayKey;
use operator_planner::Planner;
use parking_lot::Mutex;

use crate::stuck::{LINES_MAX, STUCK_AFTER};

/// Each Gateway with the time of the first check that found it. Bound: the number of Gateways.
#[derive(Debug, Default)]
pub(crate) struct PoolMoves(Mutex<BTreeMap<GatewayKey, Option<Duration>>>);

impl PoolMoves {
    /// Returns the message for the status of a Gateway that is not in the pool of its class yet, and
    /// remembers that Gateway.
    pub(super) fn describe(&self, planner: &Planner, gateway: &GatewayKey) -> Option<String> {
        let [from, to] = planner.unfinished_pool_move(gateway)?;
        self.0.lock().entry(gateway.clone()).or_default();
        Some(format!(
            "the Gateway has not moved to pool {to} yet; pool {from} still serves it"
        ))
    }

    /// Takes the Gateways whose moves have ended. Render their statuses next. Cost: O(moves).
    pub(crate) fn take_ended(&mut self, planner: &Planner) -> Vec<GatewayKey> {
        let has_ended =
            |gateway: &GatewayKey, _: &mut _| planner.unfinished_pool_move(gateway).is_none();
        let ended = self.0.get_mut().extract_if(.., has_ended);
        ended.map(|(gateway, _)| gateway).collect()
    }

    /// Returns a line for each of the first moves that are stuck.
    pub(crate) fn problems(&mut self, planner: &Planner, now: Duration) -> Vec<String> {
        let moves = self.0.get_mut().iter_mut();
        let mut stuck = moves.filter_map(|(gateway, since)| {
            (now >= *since.get_or_insert(now) + STUCK_AFTER).then_some(gateway)
        });
        let lines = stuck.by_ref().take(LINES_MAX).filter_map(|gateway| {
            let [from, to] = planner.unfinished_pool_move(gateway)?;
            Some(format!(
                "Gateway {gateway}: its move to pool {to} has waited for more than 10 s, and pool {from} still serves it; see its status and `shardway shards`"
            ))
        });
        let mut lines: Vec<String> = lines.collect();
        let more = stuck.count();
        lines.extend((more > 0).then(|| format!("{more} more Gateways wait for another pool")));
        lines
    }
}
