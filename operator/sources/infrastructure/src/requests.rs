//! Writes of single objects to the API server.

use std::fmt::Debug;
use std::time::Duration;

use api::condition::Reason;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::serde::de::DeserializeOwned;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use kube::{Api, Client, Resource};
use serde::Serialize;

use crate::observed::Problem;
use crate::store::ObjectRef;

/// Field manager of our server-side apply requests.
pub(crate) const FIELD_MANAGER: &str = "shardway";
/// Timeout of a request. Without it, a request could wait forever on a connection that was lost silently.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between retries while another owner's object has the name. Our watches do not report its deletion.
const NAME_TAKEN_RETRY: Duration = Duration::from_secs(30);

/// A failed request.
#[derive(Debug)]
pub(crate) struct Failure {
    /// Text for the log.
    pub(crate) error: String,
    /// For the Gateway's status; `None` for a temporary failure.
    pub(crate) problem: Option<Problem>,
    /// Minimum delay before the next attempt.
    pub(crate) retry_after: Duration,
}

impl Failure {
    pub(crate) fn temporary(error: String) -> Self {
        Self {
            error,
            problem: None,
            retry_after: Duration::ZERO,
        }
    }
}

/// Applies an object. `uid` identifies the existing object; `None` creates one.
///
/// Does not change an existing object unless `is_managed` returns true for it. A new object is applied too, not created with
/// POST: server-side apply never removes a field that was set by POST.
pub(crate) async fn apply<K>(
    client: &Client,
    is_managed: impl Fn(&ObjectMeta) -> bool,
    mut object: K,
    uid: Option<String>,
) -> Result<K, Failure>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + DeserializeOwned
        + Serialize
        + Debug,
{
    let ObjectRef { namespace, name } = ObjectRef::of(object.meta());
    let api: Api<K> = Api::namespaced(client.clone(), &namespace);
    if uid.is_none()
        && let Some(existing) = with_timeout(api.get_metadata_opt(&name)).await?
        && !is_managed(&existing.metadata)
    {
        let kind = K::kind(&());
        let message = format!(
            "{kind} {namespace}/{name} already exists and was not created by Shardway; delete it, or choose another name"
        );
        return Err(Failure {
            error: message.clone(),
            problem: Some(Problem {
                reason: Reason::AddressNotAssigned,
                message,
            }),
            retry_after: NAME_TAKEN_RETRY,
        });
    }
    // The API server rejects the request if the name belongs to a different object by now.
    object.meta_mut().uid = uid;
    let params = PatchParams::apply(FIELD_MANAGER).force();
    with_timeout(api.patch(&name, &params, &Patch::Apply(&object))).await
}

/// Deletes an object. Returns the object if it still exists because it has finalizers.
pub(crate) async fn delete<K>(
    client: &Client,
    object: &ObjectRef,
    uid: &str,
) -> Result<Option<K>, Failure>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + DeserializeOwned
        + Debug,
{
    let api: Api<K> = Api::namespaced(client.clone(), &object.namespace);
    let params = DeleteParams::default().preconditions(Preconditions {
        uid: Some(uid.to_owned()),
        resource_version: None,
    });
    match tokio::time::timeout(TIMEOUT, api.delete(&object.name, &params)).await {
        Ok(Ok(response)) => Ok(response.left().filter(|object| {
            let finalizers = object.meta().finalizers.as_ref();
            finalizers.is_some_and(|finalizers| !finalizers.is_empty())
        })),
        // The object was deleted already, and its name may belong to a different object.
        Ok(Err(kube::Error::Api(status))) if [404, 409].contains(&status.code) => Ok(None),
        Ok(Err(error)) => Err(failure(error)),
        Err(_) => Err(timed_out()),
    }
}

pub(crate) async fn with_timeout<T>(
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, Failure> {
    match tokio::time::timeout(TIMEOUT, request).await {
        Ok(response) => response.map_err(failure),
        Err(_) => Err(timed_out()),
    }
}

fn timed_out() -> Failure {
    Failure::temporary(format!("no response within {} s", TIMEOUT.as_secs()))
}

fn failure(error: kube::Error) -> Failure {
    let kube::Error::Api(status) = &error else {
        return Failure::temporary(api_telemetry::Chain(&error).to_string());
    };
    let reason = match status.code {
        // A quota, an admission policy or missing permissions.
        403 => Some(Reason::NoResources),
        422 if status.message.contains("clusterIP") => Some(Reason::AddressNotUsable),
        400 | 422 => Some(Reason::Invalid),
        _ => None,
    };
    let details = status.details.as_ref();
    let retry_after = details.map_or(0, |details| details.retry_after_seconds);
    Failure {
        problem: reason.map(|reason| Problem {
            reason,
            message: format!(
                "the API server rejected the Gateway's Service or EndpointSlices: {}",
                status.message
            ),
        }),
        error: status.message.clone(),
        retry_after: Duration::from_secs(u64::from(retry_after)),
    }
}
