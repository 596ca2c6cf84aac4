//! Finds out where Gateways are served that the state does not know as active: from EndpointSlices, or without a cluster from the shards.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use api::{GatewayKey, Kind, ShardId};
use api_snapshot::facts::Binding;
use api_snapshot::{Fact, FactKey, decode};
use operator_distribute::LostShard;
use operator_infrastructure::Served;
use operator_objects::Batch;
use operator_planner::{Holders, Location};
use operator_versions::Input;

use crate::pipeline::Pipeline;
use crate::proposer::Cause;

/// How long a new leader waits for the first list of EndpointSlices from a fast API server. It may lack the right for a namespace.
const LIST_TIMEOUT: Duration = Duration::from_secs(10);
const LIST_INTERVAL: Duration = Duration::from_millis(50);
/// How long the first leader waits for the shards that serve Gateways outside the pools of their
/// classes. A shard tries each replica for 3 s.
const HELLO_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a shard from a lost history waits for the other shards, whose addresses must not be given away either.
const GATHER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long such a shard keeps its own tables while objects are unread. The new state lacks these objects.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(120);

impl Pipeline {
    /// Adopts the shards and ports in the EndpointSlices. Call it before the first plan of a term.
    pub(crate) async fn adopt_slices(&mut self, is_new_history: bool) {
        let Some(services) = &self.services else {
            return;
        };
        let gateways = self.planner.inactive_gateways(&self.state.snapshot_copy());
        let began = Instant::now();
        let served = loop {
            let served = services.service_controller.served(gateways.clone()).await;
            let limit = self
                .api
                .as_ref()
                .map_or(LIST_TIMEOUT, |api| api.server.allowance(LIST_TIMEOUT));
            // Otherwise, the watches have caught up with the last commit.
            if !is_new_history || served.iter().all(Option::is_some) || began.elapsed() >= limit {
                break served;
            }
            tokio::time::sleep(LIST_INTERVAL).await;
        };
        let mut listed = services.service_controller.listed_ports().await;
        listed.retain(|of| {
            !self
                .unread
                .contains(&Kind::Gateway.object(&of.gateway.namespace, &of.gateway.name))
        });
        // A new number could be that of another pool's pods, which would then get this pool's keys.
        let must_know_pods = self
            .planner
            .has_unnumbered_pool(&self.state.snapshot_copy());
        let term = self.leadership.borrow().own_term();
        while must_know_pods
            && services.additional_pools_with_pods().is_none()
            && term.is_some()
            && self.leadership.borrow().own_term() == term
        {
            tokio::time::sleep(LIST_INTERVAL).await;
        }
        let pools = services.additional_pools_with_pods().unwrap_or_default();
        if !pools.is_empty() {
            let plan = self
                .planner
                .adopt_pool_numbers(&self.state.snapshot_copy(), pools);
            if !plan.delta.is_empty() {
                let cause = Cause::internal("numbers of pools adopted");
                self.proposer.commit(plan.delta, cause, |_| {}).await;
            }
        }
        let served = gateways.into_iter().zip(served);
        let served = served.filter_map(|((gateway, _), served)| Some((gateway, location(served?))));
        let locations = served
            .filter(|(_, location)| !location.shards.is_empty())
            .collect();
        if is_new_history {
            self.await_hellos(&locations).await;
        }
        let hellos = self.distributor.early_hellos();
        let hellos = hellos.iter().map(|(shard, gateways)| (*shard, &**gateways));
        self.adopt(locations, &holders(hellos)).await;
        let plan = self
            .planner
            .retire_orphans(&self.state.snapshot_copy(), listed);
        if !plan.delta.is_empty() {
            let cause = Cause::internal("ports of deleted Gateways retired");
            self.proposer.commit(plan.delta, cause, |_| {}).await;
        }
    }

    /// Waits for the hellos without which a Gateway could not stay at its location.
    async fn await_hellos(&mut self, locations: &BTreeMap<GatewayKey, Location>) {
        if locations.is_empty() {
            return;
        }
        self.planner.versions_mut().translate_all();
        let needed = self
            .planner
            .shards_to_confirm(&self.state.snapshot_copy(), locations);
        for _ in 0..HELLO_TIMEOUT.as_millis() / LIST_INTERVAL.as_millis() {
            let hellos = self.distributor.early_hellos();
            if needed.iter().all(|shard| hellos.contains_key(shard)) {
                return;
            }
            tokio::time::sleep(LIST_INTERVAL).await;
        }
        tracing::warn!(shards = ?needed, "some shards have not connected; Gateways that they serve outside their pools count as new");
    }

    /// Adopts the addresses of shards from a lost history, and lets the distributor answer them. Call it each second.
    pub(crate) async fn admit_lost_shards(&mut self) {
        let (lost, now) = (self.distributor.lost_shards(), self.started.elapsed());
        let shards = Vec::from_iter(lost.iter().map(|of| of.shard));
        self.metrics
            .overview
            .write()
            .lost_shards
            .clone_from(&shards);
        if lost.is_empty() {
            self.admission.since = None;
            self.admission.adopted.clear();
            return;
        }
        let locations = locations(&lost, |gateway| self.planner.is_sharded_member(gateway));
        let connected = self
            .distributor
            .shards()
            .into_iter()
            .filter(|view| view.connected)
            .count();
        let are_all_here = connected + lost.len() >= self.planner.expected_shards().count();
        let since = *self.admission.since.get_or_insert(now);
        let is_gathering = !locations.is_empty() && !are_all_here && now < since + GATHER_TIMEOUT;
        let is_incomplete = !self.unread.is_empty() && now < since + UNREAD_TIMEOUT;
        // At once: an empty shard could activate a Gateway at another address.
        if self.admission.adopted != shards {
            self.admission.adopted.clone_from(&shards);
            let hellos = lost.iter().map(|lost| (lost.shard, &*lost.gateways));
            if self.adopt(locations, &holders(hellos)).await {
                self.proposer.request_resync();
            }
        }
        if self.proposer.needs_resync() || is_incomplete {
            // The next attempt can know more Gateways.
            self.admission.adopted.clear();
        } else if !is_gathering {
            // One shard that returns after a long time says nothing about this state.
            if lost.len() > connected
                && let Some(step) = self.plan(Input::OldCopy)
            {
                self.commit_step(step).await;
                self.advance_versions().await;
            }
            self.distributor.admit(shards);
        }
    }

    /// Takes the objects that were unread when the history began. They must be adopted before their first plan.
    pub(crate) fn adopt_late(&mut self, batch: Batch) {
        let waiting = self.all_steps();
        self.follow(waiting);
        self.follow(batch);
        self.admission.awaits_objects = !self.unread.is_empty();
        self.proposer.request_resync();
    }

    /// Returns whether facts have changed.
    async fn adopt(
        &mut self,
        locations: BTreeMap<GatewayKey, Location>,
        holders: &Holders,
    ) -> bool {
        if locations.is_empty() {
            return false;
        }
        self.planner.versions_mut().translate_all();
        let plan = self
            .planner
            .adopt(&self.state.snapshot_copy(), locations, holders);
        let cause = Cause::internal("addresses and ports adopted");
        !plan.delta.is_empty()
            && self
                .proposer
                .commit(plan.delta, cause, |_| {})
                .await
                .is_some()
    }
}

fn holders<'a>(hellos: impl Iterator<Item = (ShardId, &'a [GatewayKey])>) -> Holders {
    let mut holders = Holders::new();
    for (shard, gateways) in hellos {
        for gateway in gateways {
            holders.entry(gateway.clone()).or_default().insert(shard);
        }
    }
    holders
}

fn location(served: Served) -> Location {
    let bindings = served.target_ports.into_iter().map(|(port, target_port)| {
        let binding = Binding {
            addresses: Vec::new(),
            public_port: port.port,
            target_port,
        };
        (port, binding)
    });
    Location {
        shards: served.shards,
        bindings: bindings.collect(),
    }
}

fn locations(
    shards: &[LostShard],
    is_sharded_member: impl Fn(&GatewayKey) -> bool,
) -> BTreeMap<GatewayKey, Location> {
    let mut locations: BTreeMap<GatewayKey, Location> = BTreeMap::new();
    for lost in shards {
        for member in lost.gateways.iter().filter(|key| is_sharded_member(key)) {
            let location = locations.entry(member.clone()).or_default();
            location.shards.insert(lost.shard);
        }
    }
    let ops = shards
        .iter()
        .flat_map(|lost| lost.bindings.iter().map(|op| (lost.shard, op)));
    for (shard, op) in ops {
        let fact = decode("fact", op.value.as_deref().unwrap_or_default());
        if let (Ok(FactKey::Binding(gateway, port)), Ok(Fact::Binding(binding))) =
            (decode("fact key", &op.key), fact)
        {
            let location = locations.entry(gateway).or_default();
            location.shards.insert(shard);
            location.bindings.entry(port).or_insert(binding);
        }
    }
    locations
}
