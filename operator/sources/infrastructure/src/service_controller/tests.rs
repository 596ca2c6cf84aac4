#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::time::Duration;

use api::PortKey;
use api::condition::Reason;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::*;
use crate::tests::{desired, pool};
use fake::FakeApiServer;

mod admission;
mod fake;
mod pools;

const SERVICES: &str = "services";
const SLICES: &str = "endpointslices";
const PODS: &str = "pods";
/// The clock is paused, so that a test reaches this time only if all tasks are idle.
const TIMEOUT: Duration = Duration::from_secs(600);

fn start(fake: &Arc<FakeApiServer>) -> (ServiceController, mpsc::Receiver<ObservedService>) {
    ServiceController::start(&ApiServer::with_client(fake.client()), pool(), &[])
}

/// Waits for an observed state for which `check` returns a value.
async fn wait_for<T>(
    observed: &mut mpsc::Receiver<ObservedService>,
    check: impl Fn(&ObservedService) -> Option<T>,
) -> T {
    let waiting = async {
        loop {
            let next = observed.recv().await.unwrap();
            if let Some(found) = check(&next) {
                return found;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, waiting).await.unwrap()
}

/// Writes the objects of a Gateway, then begins a term in which the Gateway is not set.
async fn write_then_lead_again(
    fake: &Arc<FakeApiServer>,
) -> (ServiceController, mpsc::Receiver<ObservedService>) {
    let (controller, mut observed) = start(fake);
    controller.lead(Some(fake.client()));
    controller.set(desired());
    wait_for(&mut observed, has_slices).await;
    controller.lead(None);
    controller.lead(Some(fake.client()));
    controller.complete();
    (controller, observed)
}

fn has_slices(of: &ObservedService) -> Option<()> {
    of.endpoint_shards.as_ref().map(|_| ())
}

fn pod(shard: u32) -> Value {
    json!({
        "metadata": {
            "name": format!("default-shard-{shard}"), "namespace": pool().namespace,
            "labels": {"shardway.dev/pool": "default"},
        },
        "spec": {"nodeName": "node-1", "containers": []},
        "status": {
            "podIPs": [{"ip": format!("10.244.0.{}", shard + 1)}],
            "conditions": [{"type": "Ready", "status": "True"}],
        },
    })
}

#[tokio::test(start_paused = true)]
async fn only_the_leader_writes() {
    let fake = FakeApiServer::new();
    fake.put(PODS, pod(0));
    let (controller, mut observed) = start(&fake);
    controller.set(desired());
    let reason = wait_for(&mut observed, |of| Some(of.problem.as_ref()?.reason)).await;
    assert_eq!(reason, Reason::AddressNotAssigned);
    assert_eq!(fake.writes(), [""; 0]);
    controller.lead(Some(fake.client()));
    wait_for(&mut observed, has_slices).await;
    let written = [
        "PATCH services/shardway-web",
        "PATCH endpointslices/shardway-web-v4",
    ];
    assert_eq!(fake.writes(), written);
    let zone = fake.get(SLICES, "shardway-web-v4")["endpoints"][0]["zone"].clone();
    assert_eq!(zone, "zone-a");
    fake.assign_address("shardway-web", "10.98.0.1");
    let address = wait_for(&mut observed, |of| of.addresses.first().cloned()).await;
    assert_eq!(address.value, "10.98.0.1");
    // The same desired state causes no write, a different one does.
    controller.set(desired());
    let mut other = desired();
    other.ports.remove(&PortKey::tcp(443));
    controller.set(other);
    wait_for(&mut observed, has_slices).await;
    assert_eq!(fake.writes()[2..], written);
    assert_eq!(
        fake.get(SERVICES, "shardway-web")["spec"]["ports"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
}

/// Otherwise, the slices would lose their endpoints.
#[tokio::test(start_paused = true)]
async fn nothing_is_written_before_all_lists_are_complete() {
    let fake = FakeApiServer::new();
    fake.hold(PODS, true);
    fake.put(PODS, pod(0));
    let (controller, mut observed) = start(&fake);
    controller.lead(Some(fake.client()));
    controller.set(desired());
    fake.wait_for_list(PODS).await;
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert_eq!(fake.writes(), [""; 0]);
    assert!(observed.try_recv().is_err());
    fake.hold(PODS, false);
    wait_for(&mut observed, has_slices).await;
    let endpoints = fake.get(SLICES, "shardway-web-v4")["endpoints"].clone();
    assert_eq!(endpoints.as_array().unwrap().len(), 1);
}

/// For example, because the operator lacks the permission for it.
#[tokio::test(start_paused = true)]
async fn a_namespace_that_cannot_be_listed_does_not_delay_the_others() {
    let fake = FakeApiServer::new();
    let (mut here, mut there) = (desired(), desired());
    here.gateway.namespace = "here".into();
    there.gateway.namespace = "there".into();
    there.gateway.name = "other".into();
    fake.hold("there/services", true);
    let namespaces = ["here".to_owned(), "there".to_owned()];
    let (controller, mut observed) =
        ServiceController::start(&ApiServer::with_client(fake.client()), pool(), &namespaces);
    controller.lead(Some(fake.client()));
    controller.set(here);
    controller.set(there);
    wait_for(&mut observed, has_slices).await;
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert_eq!(fake.writes()[0], "PATCH services/shardway-web");
    assert_eq!(fake.writes().len(), 2);
    fake.hold("there/services", false);
    wait_for(&mut observed, has_slices).await;
    assert_eq!(fake.writes()[2], "PATCH services/shardway-other");
}

#[tokio::test(start_paused = true)]
async fn failed_writes_are_retried_and_rejections_are_observed() {
    let fake = FakeApiServer::new();
    let (controller, mut observed) = start(&fake);
    controller.lead(Some(fake.client()));
    fake.fail(503, "etcd is unavailable", 2);
    controller.set(desired());
    wait_for(&mut observed, has_slices).await;
    assert_eq!(fake.writes().len(), 4);
    fake.fail(422, "spec.ports: Invalid value", 1);
    let mut other = desired();
    other.ports.insert(PortKey::tcp(81), 2003);
    controller.set(other);
    let problem = wait_for(&mut observed, |of| {
        of.problem.clone().filter(|of| of.reason == Reason::Invalid)
    });
    assert!(problem.await.message.contains("spec.ports"));
    // The retry succeeded.
    wait_for(&mut observed, has_slices).await;
    let service = fake.get(SERVICES, "shardway-web");
    assert_eq!(service["spec"]["ports"].as_array().unwrap().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn objects_of_other_owners_are_not_changed() {
    let fake = FakeApiServer::new();
    let theirs = json!({
        "metadata": {"name": "shardway-web", "namespace": "team-a", "labels": {"app": "theirs"}},
        "spec": {"ports": [{"port": 80}]},
    });
    fake.put_unlabelled(SERVICES, theirs);
    let (controller, mut observed) = start(&fake);
    controller.lead(Some(fake.client()));
    controller.set(desired());
    let problem = wait_for(&mut observed, |of| {
        of.problem
            .clone()
            .filter(|of| of.message.contains("not created by Shardway"))
    });
    problem.await;
    controller.complete();
    controller.delete(desired().gateway, None);
    tokio::time::sleep(Duration::from_secs(120)).await;
    assert_eq!(fake.writes(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_leads_again_forgets_earlier_gateways() {
    let fake = FakeApiServer::new();
    let _running = write_then_lead_again(&fake).await;
    // The Gateway was not set again.
    fake.wait_for_deletion(SERVICES, "shardway-web").await;
    fake.wait_for_deletion(SLICES, "shardway-web-v4").await;
}

/// More Gateways than plans in one turn. Only one of them needs writes.
#[tokio::test(start_paused = true)]
async fn a_new_leader_writes_only_differences() {
    let fake = FakeApiServer::new();
    let gateways: Vec<DesiredService> = (0..300)
        .map(|number| {
            let mut desired = desired();
            desired.gateway.name = format!("web-{number}").into();
            desired
        })
        .collect();
    let (controller, mut observed) = start(&fake);
    controller.lead(Some(fake.client()));
    for desired in &gateways {
        controller.set(desired.clone());
    }
    for _ in &gateways {
        wait_for(&mut observed, has_slices).await;
    }
    let before = fake.writes().len();
    assert_eq!(before, 2 * gateways.len());
    drop(controller);
    let (controller, mut observed) = start(&fake);
    controller.lead(Some(fake.client()));
    for desired in &gateways {
        controller.set(desired.clone());
    }
    let mut last = gateways[299].clone();
    last.gateway.name = "one-more".into();
    controller.set(last);
    for _ in 0..=gateways.len() {
        wait_for(&mut observed, has_slices).await;
    }
    assert_eq!(fake.writes().len(), before + 2);
}

#[tokio::test(start_paused = true)]
async fn a_service_stays_until_the_api_server_confirms_the_departure_of_its_gateway() {
    let fake = FakeApiServer::new();
    let put_gateway = |class| {
        fake.put(
            "gateways",
            json!({"metadata": {"name": "web"}, "spec": {"gatewayClassName": class}}),
        );
    };
    put_gateway("shardway");
    // A leader with an old view: it does not know the Gateway, or knows an earlier class.
    let (controller, _observed) = write_then_lead_again(&fake).await;
    for class in [None, Some("other".to_owned())] {
        tokio::time::sleep(Duration::from_secs(60)).await;
        controller.delete(desired().gateway, class);
    }
    tokio::time::sleep(Duration::from_secs(60)).await;
    assert_eq!(fake.writes()[2..], [""; 0]);
    put_gateway("other");
    fake.wait_for_deletion(SERVICES, "shardway-web").await;
}
