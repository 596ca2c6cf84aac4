//! Requests for the objects of one Gateway, and for the zones of nodes.

use api::PoolKey;
use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::DynamicObject;
use kube::{Api, Client};

use crate::cluster_state::{Write, Written};
use crate::desired::Departure;
use crate::labels::is_managed;
use crate::requests::{Failure, apply, delete, with_timeout};
use crate::store::ObjectRef;

/// Label of a node with its zone.
const ZONE: &str = "topology.kubernetes.io/zone";

/// The result of the writes for one Gateway.
pub(super) struct WriteResult {
    pub(super) service: ObjectRef,
    pub(super) written: Vec<Written>,
    pub(super) failure: Option<Failure>,
}

/// Executes writes in order until one fails. With a `departure`, the API server must confirm it first.
pub(super) async fn write_all(
    client: Client,
    pool: PoolKey,
    service: ObjectRef,
    departure: Option<Departure>,
    writes: Vec<Write>,
) -> WriteResult {
    let mut result = WriteResult {
        service,
        written: Vec::with_capacity(writes.len()),
        failure: None,
    };
    if let Some(departure) = departure
        && !api::mutation::Mutation::DeleteUnknownServices.is_active()
        && let Err(failure) = confirm(&client, &departure).await
    {
        result.failure = Some(failure);
        return result;
    }
    for write in writes {
        match execute(&client, &pool, write).await {
            Ok(written) => result.written.push(written),
            Err(failure) => {
                result.failure = Some(failure);
                break;
            }
        }
    }
    result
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

async fn execute(client: &Client, pool: &PoolKey, write: Write) -> Result<Written, Failure> {
    let is_managed = |meta: &ObjectMeta| is_managed(pool, meta);
    Ok(match write {
        Write::ApplyService(service, uid) => {
            let service = apply(client, is_managed, *service, uid).await?;
            Written::Service(Box::new(service))
        }
        Write::ApplySlice(slice, uid) => {
            let slice = apply(client, is_managed, *slice, uid).await?;
            Written::Slice(Box::new(slice))
        }
        Write::DeleteService(object, uid) => {
            match delete::<Service>(client, &object, &uid).await? {
                Some(service) => Written::Service(Box::new(service)),
                None => Written::DeletedService(object, uid),
            }
        }
        Write::DeleteSlice(object, uid) => {
            match delete::<EndpointSlice>(client, &object, &uid).await? {
                Some(slice) => Written::Slice(Box::new(slice)),
                None => Written::DeletedSlice(object, uid),
            }
        }
    })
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
