//! Writes to the pods of the shards.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client};
use serde_json::json;

use super::gates::GateChange;
use crate::requests::{Failure, delete, with_timeout};
use crate::shards::{GATE, ShardPod, ZONE};
use crate::store::ObjectRef;

/// Gives a pod the zone of its node, if it lacks it.
pub(super) async fn write_zone(client: &Client, pod: &ShardPod) -> Result<(), Failure> {
    if pod.zone.is_none() || pod.zone == pod.marks.zone || pod.terminating {
        return Ok(());
    }
    // With the uid, a patch fails for a newer pod with the same name.
    let patch = json!({"metadata": {"uid": pod.uid, "annotations": {ZONE: pod.zone}}});
    let api: Api<Pod> = Api::namespaced(client.clone(), &pod.namespace);
    let (params, patch) = (PatchParams::default(), Patch::Merge(patch));
    with_timeout(api.patch_metadata(&pod.name, &params, &patch))
        .await
        .map(drop)
        .map_err(|failure| failure.during(format_args!("write the zone of pod {}", pod.name)))
}

pub(super) async fn change_gate(
    client: &Client,
    pod: &ShardPod,
    change: GateChange,
) -> Result<(), Failure> {
    if change == GateChange::OpenOverdue {
        tracing::warn!(
            pod = pod.name,
            "a shard counts as ready, although some EndpointSlices still lack it"
        );
    }
    let status = if change == GateChange::Close {
        "False"
    } else {
        "True"
    };
    let condition = json!({"type": GATE, "status": status, "lastTransitionTime": Timestamp::now().strftime("%FT%TZ").to_string()});
    let patch = json!({"metadata": {"uid": pod.uid}, "status": {"conditions": [condition]}});
    let api: Api<Pod> = Api::namespaced(client.clone(), &pod.namespace);
    let (params, patch) = (PatchParams::default(), Patch::Strategic(patch));
    with_timeout(api.patch_status(&pod.name, &params, &patch))
        .await
        .map(drop)
        .map_err(|failure| {
            failure.during(format_args!("write the readiness gate of pod {}", pod.name))
        })
}

pub(super) async fn replace(client: &Client, pod: &ShardPod) -> Result<(), Failure> {
    tracing::warn!(
        pod = pod.name,
        "a shard does not start, so it gets the update before the others"
    );
    let object = ObjectRef::new(&pod.namespace, &pod.name);
    delete::<Pod>(client, &object, &pod.uid).await.map(drop)
}
