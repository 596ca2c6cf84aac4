//! The pipeline with a real Raft log, a real folder of manifests, and no shards.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod released;

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::{GatewayKey, Revision};
use api_snapshot::{Delta, GatewayDelta, GatewayEntryKey, Op, SetHash, decode};
use operator_consensus::{Log, Observed};
use operator_placement::{AddressMode, PortRules};
use operator_planner::Planner;
use operator_source::DirSource;
use operator_status::Statuses;
use operator_translate::status::gateway_object;
use parking_lot::RwLock;
use tokio::sync::mpsc;

use crate::proposer::{Cause, Proposer};
use crate::{Output, Parts, Pipeline, ReplicatedState, Source, rollout};

const GATEWAY: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shardway}
spec: {controllerName: shardway.dev/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: team}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
";

const ROUTE: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: team}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
";

/// Waits for a condition, for a minute at most.
async fn until(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(Instant::now() < deadline, "{what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

fn planner() -> Planner {
    Planner::new(operator_planner::Settings {
        shards: 2,
        shards_per_gateway: 2,
        address_mode: AddressMode::Direct {
            range: "127.1.0.0/24".parse().unwrap(),
            ports: PortRules {
                privileged_below: 0,
            },
        },
        translate: operator_translate::Settings::default(),
    })
}

fn node(
    folder: &Path,
    state: &ReplicatedState,
    mut observer: impl FnMut(Observed<Output>) + Send + 'static,
) -> Arc<dyn Log<Output>> {
    let config = operator_consensus::Config::single(folder.join("raft"));
    let state = Arc::new(RwLock::new(state.clone()));
    let observer = move |applied| observer(Observed::Applied(applied));
    Arc::new(operator_consensus::start(config, state, observer).unwrap())
}

fn routes(state: &ReplicatedState) -> usize {
    let snapshot = state.snapshot.read();
    let chain = snapshot.gateway(&GatewayKey::new("team", "web"));
    let entries = chain.map(|chain| chain.tip_entries()).unwrap_or_default();
    let is_rule = |key: &[u8]| matches!(decode("key", key), Ok(GatewayEntryKey::Rule(..)));
    entries.iter().filter(|(key, _)| is_rule(key)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_committed_state_and_the_statuses_follow_a_folder() {
    let folder = tempfile::tempdir().unwrap();
    let manifests = folder.path().join("manifests");
    std::fs::create_dir(&manifests).unwrap();
    std::fs::write(manifests.join("gateway.yaml"), GATEWAY).unwrap();

    let state = ReplicatedState::default();
    let (activate, prepared) = mpsc::channel(1);
    let (report, reports) = mpsc::channel(16);
    let config = operator_distribute::Config {
        prepare_deadline: Duration::from_millis(50),
    };
    let snapshot = Arc::clone(&state.snapshot);
    let distributor = operator_distribute::start(config, snapshot, activate, report);
    let distribute = rollout::distribute_committed(distributor.clone());
    let node = node(folder.path(), &state, distribute);
    let activate = rollout::activate_prepared(Arc::clone(&node), prepared);
    api_telemetry::task::spawn("activations", activate);
    let statuses: Arc<RwLock<Statuses>> = Arc::default();

    let pipeline = Pipeline::new(Parts {
        inspections: operator_views::inspections().1,
        planner: planner(),
        node,
        state: state.clone(),
        api: None,
        distributor,
        reports,
        statuses: Arc::clone(&statuses),
        services: None,
        backups: crate::Backups {
            recovered: folder.path().join("recovered"),
            is_awaited: false,
            requests: mpsc::channel(1).1,
        },
    });
    let overview = pipeline.overview();
    let source = DirSource::open(&manifests, folder.path()).unwrap();
    api_telemetry::task::spawn("pipeline", pipeline.run(Source::Dir(source)));

    std::fs::write(manifests.join("route.yaml"), ROUTE).unwrap();
    until("the route is read", || {
        overview.read().routes.values().sum::<usize>() == 1
    })
    .await;

    until("the route is committed", || routes(&state) == 1).await;
    let gateway = gateway_object(&GatewayKey::new("team", "web"));
    until("the Gateway has a status", || {
        statuses.read().get(&gateway).is_some()
    })
    .await;

    std::fs::remove_file(manifests.join("route.yaml")).unwrap();
    until("the removal is committed", || routes(&state) == 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_delta_makes_the_planner_read_the_committed_state_again() {
    let folder = tempfile::tempdir().unwrap();
    let state = ReplicatedState::default();
    let node = node(folder.path(), &state, |_| {});
    let (_report, reports) = mpsc::channel(1);
    let mut proposer = Proposer::new(node, reports, Arc::default());
    proposer.term = proposer.node.leadership().borrow().own_term();
    let delta = |base| Delta {
        gateways: vec![GatewayDelta {
            gateway: GatewayKey::new("team", "web"),
            base: Some(base),
            ops: Vec::<Op>::new(),
            hash: SetHash::default(),
            removed: true,
        }],
        ..Delta::default()
    };
    let cause = Cause::internal("test");
    let first = proposer.commit(delta(Revision(0)), cause, |_| {}).await;
    let first = first.unwrap().revision;
    assert!(!proposer.needs_resync());
    // Made against a state that is not the newest.
    let stale = proposer.commit(delta(Revision(0)), cause, |_| {}).await;
    assert!(stale.is_none());
    assert!(proposer.take_needs_resync());
    let next = proposer.commit(delta(first), cause, |_| {}).await;
    let next = next.unwrap().revision;
    // Made in an earlier term.
    proposer.term = Some(0);
    assert!(proposer.commit(delta(next), cause, |_| {}).await.is_none());
}
