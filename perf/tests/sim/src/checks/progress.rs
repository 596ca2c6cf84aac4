//! The checks that changes arrive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, Kind};
use api_snapshot::hold::Pin;
use api_snapshot::{Fact, FactKey, GatewayEntry, RoutingSnapshot, decode, view};
use operator_planner::committed_fact;

use super::{Checked, edit_after, ensure, fronts, pools, served_edit, slices};
use crate::api_server::key;
use crate::determinism::now;
use crate::network::Host;
use crate::shard::{BAD, Served};
use crate::users::{GUEST, NAMESPACES, ROUTES, Users};
use crate::world::{POOLS, SHARDS_PER_POOL, World};

/// The operator reports a change that has waited for 10 s at its next check.
const WINDOW: Duration = Duration::from_secs(12);

/// What each shard has been late with.
#[derive(Default)]
pub(crate) struct Freshness {
    /// When it was last unreachable, or a problem was reported.
    troubled_at: [Duration; POOLS.len() * SHARDS_PER_POOL],
    /// Since when it has had something of each Gateway that is not placed on it.
    strays: [BTreeMap<GatewayKey, Duration>; POOLS.len() * SHARDS_PER_POOL],
}

impl Freshness {
    pub(crate) fn check(&mut self, world: &World, users: &Users) -> Checked {
        // No client of an API server can notice a frozen watch cache within seconds.
        let leader = world.leader().filter(|leader| {
            world.operators[leader.ordinal].reports_no_problem()
                && !world.paused.contains(&Host::Operator(leader.ordinal))
                && !world.api.lock().stale.contains(&leader.ordinal)
        });
        let state = leader.as_ref().map(|leader| leader.state.snapshot_copy());
        for (number, troubled_at) in self.troubled_at[..world.shards.len()]
            .iter_mut()
            .enumerate()
        {
            let is_reachable = !world.paused.contains(&Host::Shard(number))
                && leader.as_ref().is_some_and(|leader| {
                    !world
                        .network
                        .is_cut(Host::Shard(number), Host::Operator(leader.ordinal))
                });
            let Some((_, plane)) = world.shards[number]
                .running
                .as_ref()
                .filter(|_| is_reachable)
            else {
                *troubled_at = now();
                continue;
            };
            let known = std::mem::take(&mut self.strays[number]);
            for (gateway, what) in state
                .iter()
                .flat_map(|state| pools::strays(number, world, state))
            {
                let since = known.get(&gateway).copied().unwrap_or_else(now);
                ensure(now() <= since.max(*troubled_at) + WINDOW, || {
                    format!("strays: shard {number} keeps {what} of {gateway}")
                })?;
                self.strays[number].insert(gateway, since);
            }
            if let Some(due) = now().checked_sub(WINDOW).filter(|due| due > troubled_at) {
                let is_direct = |namespace: &str, route: &str| {
                    namespace == "direct" && ROUTES[..3].contains(&route) && !users.has_rolled_back
                };
                serves_edits(&plane.0.lock(), users, due, is_direct).map_err(|lack| {
                    format!("freshness: no problem is reported, but shard {number} {lack}")
                })?;
            }
        }
        Ok(())
    }
}

/// Whether a shard has the edits up to a time: those of all endpoints, and of the selected routes.
fn serves_edits(
    served: &Served,
    users: &Users,
    due: Duration,
    selects: impl Fn(&str, &str) -> bool,
) -> Checked {
    for ((namespace, name), edits) in &users.history {
        let expected = edits
            .iter()
            .rfind(|(_, at)| *at <= due)
            .map(|(edit, _)| *edit);
        let found = match *name {
            "app" => served
                .backends
                .iter()
                .find(|(key, _)| key.namespace == *namespace && key.name == "app")
                .map(|(_, backend)| edit_after(&format!("{:?}", backend.endpoints), "10.9.9.")),
            _ => served
                .tables
                .get(&GatewayKey::new(namespace, "g"))
                .filter(|_| selects(namespace, name))
                .map(|(table, _)| served_edit(table, name)),
        };
        ensure(found.is_none_or(|found| found >= expected), || {
            format!(
                "has edit {:?} of {namespace}/{name} instead of {expected:?}",
                found.flatten()
            )
        })?;
    }
    Ok(())
}

/// `Err` says what is still missing.
pub(crate) fn at_rest(world: &World, users: &Users) -> Checked {
    let leader = world
        .leader()
        .filter(|leader| world.operators[leader.ordinal].reports_no_problem())
        .ok_or("there is no leader, or it reports a problem")?;
    let (state, api) = (leader.state.snapshot_copy(), world.api.lock());
    let is_current = |ordinal| {
        world
            .network
            .endpoint(ordinal)
            .is_some_and(|other| other.state.snapshot.read().revision() == state.revision())
    };
    ensure(
        (0..3).all(is_current) && leader.node.members().voters.len() == 3,
        || "a replica is behind".into(),
    )?;
    let slices = slices(&api);
    let is_sharded = fronts::at_rest(&state, &api, &slices, users.has_guest)?;
    check_facts(&state, is_sharded)?;
    // The host of each Ingress has a Gateway too, if the level permits Ingresses.
    let hosts = api
        .all("ingresses")
        .filter(|_| state.level() >= api_snapshot::Level::POLICIES);
    // A refused Gateway is served only if it was served before.
    let gateways: Vec<GatewayKey> = api
        .all("gateways")
        .map(|((_, namespace, name), _)| GatewayKey::new(namespace, name))
        .filter(|gateway| {
            state.gateway(gateway).is_some()
                || users.wishes.pool(gateway, &api, users.level).is_some()
        })
        .collect();
    ensure(
        state.wholes().count() == gateways.len() + hosts.count(),
        || "the Gateways differ".into(),
    )?;
    // A canary that crashes also fails a good version.
    let is_reverted = |namespace: &str, name: &str| {
        matches!(
            committed_fact(
                &state,
                &FactKey::Pin(Kind::HttpRoute.object(namespace, name))
            ),
            Some(Fact::Pin(Pin::Reverted { .. }, _))
        )
    };
    pools::at_rest(world, users, &state, &api, &slices)?;
    for gateway in gateways {
        let chain = state
            .gateway(&gateway)
            .filter(|chain| chain.pending().is_empty())
            .ok_or_else(|| format!("{gateway} is not active"))?;
        let own = Vec::from_iter(slices.iter().filter(|(other, ..)| *other == gateway));
        ensure(own.len() >= 2, || {
            format!("{gateway} has {} endpoints", own.len())
        })?;
        for (_, number, port) in own {
            let served = world.shards[*number]
                .running
                .as_ref()
                .ok_or("a shard is down")?
                .1
                .0
                .lock();
            let is_served = served.tables.get(&gateway).is_some_and(|(table, ports)| {
                table.hash() == chain.tip_hash() && ports.contains(port)
            });
            ensure(is_served, || {
                format!("shard {number} does not serve the active revision of {gateway}")
            })?;
            serves_edits(&served, users, now(), |namespace, name| {
                !is_reverted(namespace, name)
            })
            .map_err(|lack| format!("shard {number} {lack}"))?;
        }
    }
    for (namespace, name) in NAMESPACES
        .into_iter()
        .flat_map(|namespace| ROUTES.map(|name| (namespace, name)))
    {
        let route = api
            .get(&key("httproutes", namespace, name))
            .ok_or("a route is missing")?;
        let mut conditions = route["status"]["parents"][0]["conditions"]
            .as_array()
            .into_iter()
            .flatten();
        let propagated = conditions.find(|one| {
            one["type"] == api::condition::types::PROPAGATED
                && one["observedGeneration"] == route["metadata"]["generation"]
        });
        let reason = if is_reverted(namespace, name) {
            api::condition::Reason::Reverted
        } else {
            api::condition::Reason::Propagated
        };
        ensure(
            propagated.is_some_and(|one| one["reason"] == reason),
            || format!("{namespace}/{name} has the status {propagated:?}"),
        )?;
        let is_blamed = propagated.is_some_and(|one| {
            one["reason"] != api::condition::Reason::Propagated
                && one["message"]
                    .as_str()
                    .is_some_and(|text| text.contains("requests failed"))
        });
        ensure(
            !is_blamed || route["spec"].to_string().contains(BAD),
            || format!("{namespace}/{name} is blamed for errors"),
        )?;
    }
    Ok(())
}

fn check_facts(state: &RoutingSnapshot, is_sharded: bool) -> Checked {
    let mut needed = BTreeSet::new();
    if is_sharded {
        needed.extend([FactKey::ShardedFront(fronts::front()), FactKey::Peers]);
    }
    if fronts::has_guest_in_front(state) {
        needed.insert(FactKey::Guest(fronts::front(), GUEST.into()));
    }
    for (gateway, chain) in state.gateways() {
        needed.insert(FactKey::Placement(gateway.clone()));
        needed.extend(
            chain
                .entries()
                .iter()
                .flat_map(|(_, value)| decode::<GatewayEntry>("entry", value))
                .flat_map(|entry| entry.facts(gateway))
                // The Gateway of an Ingress uses the ports of the shared address.
                .filter(|fact| {
                    gateway.name == "g"
                        || gateway.name == "shared"
                        || !matches!(fact, FactKey::Binding(..))
                }),
        );
    }
    for (key, fact) in view::facts(state.facts()) {
        let is_lasting = matches!(
            fact,
            Fact::Pool(_)
                | Fact::FirstLevel(_)
                | Fact::AdditionalPool(_)
                | Fact::Tenant(_)
                | Fact::Requests(_)
                | Fact::RetiredPort(_)
                | Fact::VersionNote(_)
                | Fact::Pin(Pin::Reverted { .. }, _)
        );
        ensure(needed.remove(&key) || is_lasting, || {
            format!("the fact {key:?} is not needed")
        })?;
    }
    ensure(needed.is_empty(), || {
        format!("the facts {needed:?} are missing")
    })
}
