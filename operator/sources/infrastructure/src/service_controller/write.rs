//! Requests for the objects of one Gateway, and for the zones of nodes.

use api::PoolKey;
use futures::future::join_all;
use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;
use tokio::time::Instant;

use crate::cluster_state::{Lane, Write, Written};
use crate::desired::Departure;
use crate::labels::is_managed;
use crate::requests::{Failure, apply, delete, with_timeout};
use crate::slices::kept_pod;
use crate::store::ObjectRef;

/// Label of a node with its zone.
const ZONE: &str = "topology.kubernetes.io/zone";

/// The result of the writes of one lane for one Gateway.
pub(super) struct WriteResult {
    pub(super) lane: Lane,
    pub(super) service: ObjectRef,
    pub(super) began: Instant,
    pub(super) written: Vec<Written>,
    /// The first failure.
    pub(super) failure: Option<Failure>,
    /// The slices that could not be applied.
    pub(super) unwritten: Vec<ObjectRef>,
}

/// Executes writes at the same time, so that none waits for one that hangs or fails. With a
/// `departure`, the API server must confirm it first.
pub(super) async fn write_all(
    client: Client,
    pool: PoolKey,
    (lane, service): (Lane, ObjectRef),
    departure: Option<Departure>,
    writes: Vec<Write>,
) -> WriteResult {
    let mut result = WriteResult {
        lane,
        service,
        began: Instant::now(),
        written: Vec::with_capacity(writes.len()),
        failure: None,
        unwritten: Vec::new(),
    };
    if let Some(departure) = departure
        && !api::mutation::Mutation::DeleteUnknownServices.is_active()
        && let Err(failure) = confirm(&client, &departure).await
    {
        let action = format!("delete the objects of Gateway {}", departure.gateway);
        result.failure = Some(failure.during(action));
        return result;
    }
    let slices: Vec<Option<ObjectRef>> = writes.iter().map(applied_slice).collect();
    let outcomes = join_all(
        writes
            .into_iter()
            .map(|write| execute(&client, &pool, write)),
    )
    .await;
    for ((written, failure), slice) in outcomes.into_iter().zip(slices) {
        result.written.extend(written);
        if let Some(failure) = failure {
            result.unwritten.extend(slice);
            result.failure.get_or_insert(failure);
        }
    }
    result
}

fn applied_slice(write: &Write) -> Option<ObjectRef> {
    match write {
        Write::ApplySlice(slice, _) => Some(ObjectRef::of(&slice.metadata)),
        Write::ApplyService(..) | Write::DeleteService(..) | Write::DeleteSlice { .. } => None,
    }
}

/// A deleted Service loses its address for good, so a watch is not enough evidence.
async fn confirm(client: &Client, Departure { gateway, class }: &Departure) -> Result<(), Failure> {
    let resource = operator_kubernetes::resource(api::Kind::Gateway, "v1");
    let api: Api<DynamicObject> =
        Api::namespaced_with(client.clone(), &gateway.namespace, &resource);
    match with_timeout(api.get_opt(&gateway.name)).await? {
        Some(found) if found.data["spec"]["gatewayClassName"].as_str() != class.as_deref() => Err(
            Failure::temporary(format!("Gateway {gateway} exists, so its Service stays")),
        ),
        _ => Ok(()),
    }
}

/// What a write has changed, and why it has not reached its goal. It can have both.
type Executed = (Option<Written>, Option<Failure>);

async fn execute(client: &Client, pool: &PoolKey, write: Write) -> Executed {
    let is_managed = |meta: &ObjectMeta| is_managed(pool, meta);
    let result = match write {
        Write::ApplyService(service, uid) => {
            let answer = apply(client, is_managed, (*service).clone(), uid).await;
            answer.map(|answer| Written::Service(Box::new(answer), Some(service)))
        }
        Write::ApplySlice(slice, uid) => {
            match apply(client, is_managed, (*slice).clone(), uid).await {
                Ok(answer) => return admitted_slice(pool, slice, answer),
                Err(failure) => Err(failure),
            }
        }
        Write::DeleteService(object, uid, replacement) => {
            if let Some(replacement) = replacement
                && let Err(failure) = try_creation(client, &object, &replacement).await
            {
                return (None, Some(failure));
            }
            let remaining = delete::<Service>(client, &object, &uid).await;
            remaining.map(|remaining| match remaining {
                Some(service) => Written::Service(Box::new(service), None),
                None => Written::DeletedService(object, uid),
            })
        }
        Write::DeleteSlice {
            slice,
            uid,
            has_endpoints,
        } => match delete::<EndpointSlice>(client, &slice, &uid).await {
            Ok(None) => Ok(Written::DeletedSlice(slice, uid)),
            Ok(Some(_)) if has_endpoints => empty_slice(client, &slice, &uid).await,
            Ok(Some(remaining)) => Ok(Written::Slice(Box::new(remaining), None)),
            Err(failure) if has_endpoints => {
                // If this fails too, the failed deletion is still the thing to report and to repeat.
                return (empty_slice(client, &slice, &uid).await.ok(), Some(failure));
            }
            Err(failure) => Err(failure),
        },
    };
    match result {
        Ok(written) => (Some(written), None),
        Err(failure) => (None, Some(failure)),
    }
}

/// Sends a replacement as a dry run. If it were refused later, the Gateway would have no Service.
async fn try_creation(
    client: &Client,
    object: &ObjectRef,
    service: &Service,
) -> Result<(), Failure> {
    let api: Api<Service> = Api::namespaced(client.clone(), &object.namespace);
    let params = kube::api::PostParams {
        dry_run: true,
        field_manager: Some(crate::requests::FIELD_MANAGER.into()),
    };
    let trial = async {
        match api.create(&params, service).await {
            Ok(_) => Ok(()),
            // The API server checks the name after admission.
            Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
            Err(error) => Err(error),
        }
    };
    let ObjectRef { namespace, name } = object;
    let action = format!("replace Service {namespace}/{name}, so it stays until you delete it");
    with_timeout(trial)
        .await
        .map_err(|failure| failure.during(action))
}

/// Accepts what admission has made of a slice, unless it still sends connections to a removed shard.
fn admitted_slice(pool: &PoolKey, sent: Box<EndpointSlice>, answer: EndpointSlice) -> Executed {
    let failure = kept_pod(pool, &sent, &answer).map(|pod| {
        Failure::temporary(format!(
            "admission keeps pod {pod} ready in EndpointSlice {}/{}; exempt the slices of Shardway from the mutation",
            answer.namespace().unwrap_or_default(),
            answer.name_any()
        ))
    });
    let sent = failure.is_none().then_some(sent);
    (Some(Written::Slice(Box::new(answer), sent)), failure)
}

/// Removes the endpoints of a slice that outlives its deletion. Other pods can get their addresses.
async fn empty_slice(client: &Client, slice: &ObjectRef, uid: &str) -> Result<Written, Failure> {
    let ObjectRef { namespace, name } = slice;
    let api: Api<EndpointSlice> = Api::namespaced(client.clone(), namespace);
    let patch = Patch::Merge(json!({"metadata": {"uid": uid}, "endpoints": []}));
    match with_timeout(api.patch(name, &PatchParams::default(), &patch)).await {
        Ok(slice) => Ok(Written::Slice(Box::new(slice), None)),
        Err(failure) => Err(failure.during(format_args!("empty EndpointSlice {namespace}/{name}"))),
    }
}

/// Reads the zone of a node. Returns the name of the node, and `None` if it has no zone.
///
/// # Errors
/// Returns the name of the node if it cannot be read. Its shards have no zone until a retry succeeds.
pub(super) async fn read_zone(
    client: Client,
    node: String,
) -> Result<(String, Option<String>), String> {
    let api: Api<Node> = Api::all(client);
    match with_timeout(api.get_metadata_opt(&node)).await {
        Ok(found) => {
            let labels = found.and_then(|found| found.metadata.labels);
            let zone = labels.and_then(|mut labels| labels.remove(ZONE));
            Ok((node, zone))
        }
        Err(Failure { error, .. }) => {
            tracing::warn!(
                node,
                error,
                "cannot read the zone of a node; the endpoints of its shards have no zone"
            );
            Err(node)
        }
    }
}
