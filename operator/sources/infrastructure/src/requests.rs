//! Writes of single objects to the API server.

use std::fmt::{Debug, Display};
use std::time::Duration;

use api::condition::Reason;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::serde::de::DeserializeOwned;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use kube::{Api, Client, Resource};
use operator_kubernetes::REQUEST_TIMEOUT;
use serde::Serialize;

use crate::store::ObjectRef;

/// Field manager of our server-side apply requests.
pub(crate) const FIELD_MANAGER: &str = "shardway";
/// Interval between retries while another owner's object has the name. Our watches do not report its deletion.
const NAME_TAKEN_RETRY: Duration = Duration::from_secs(30);
/// The longest `Retry-After` that is followed. Any proxy on the way can send this header, and the
/// EndpointSlices are stale meanwhile.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(30);

/// A failed request.
#[derive(Debug)]
pub(crate) struct Failure {
    /// Text for the log and for statuses.
    pub(crate) error: String,
    /// The reason for a Gateway's status if the write was refused; `None` if a retry may succeed.
    pub(crate) refusal: Option<Reason>,
    /// Minimum delay before the next attempt.
    pub(crate) retry_after: Duration,
}

impl Failure {
    pub(crate) fn temporary(error: String) -> Self {
        Self {
            error,
            refusal: None,
            retry_after: Duration::ZERO,
        }
    }

    /// Puts the attempted action, such as `write Service a/b`, before the text.
    pub(crate) fn during(self, action: impl Display) -> Self {
        let error = format!("cannot {action}: {}", self.error);
        Self { error, ..self }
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
    let kind = K::kind(&());
    let failed = |failure: Failure| failure.during(format_args!("write {kind} {namespace}/{name}"));
    if uid.is_none()
        && let Some(existing) = with_timeout(api.get_metadata_opt(&name))
            .await
            .map_err(failed)?
        && !is_managed(&existing.metadata)
    {
        return Err(Failure {
            error: format!(
                "{kind} {namespace}/{name} already exists and was not created by Shardway; delete it, or choose another name"
            ),
            refusal: Some(Reason::AddressNotAssigned),
            retry_after: NAME_TAKEN_RETRY,
        });
    }
    // The API server rejects the request if the name belongs to a different object by now.
    object.meta_mut().uid = uid;
    let params = PatchParams::apply(FIELD_MANAGER).force();
    with_timeout(api.patch(&name, &params, &Patch::Apply(&object)))
        .await
        .map_err(failed)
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
    let deleted =
        match tokio::time::timeout(REQUEST_TIMEOUT, api.delete(&object.name, &params)).await {
            Ok(Ok(response)) => Ok(response.left().filter(|object| {
                let finalizers = object.meta().finalizers.as_ref();
                finalizers.is_some_and(|finalizers| !finalizers.is_empty())
            })),
            // The object was deleted already, and its name may belong to a different object.
            Ok(Err(kube::Error::Api(status))) if [404, 409].contains(&status.code) => Ok(None),
            Ok(Err(error)) => Err(failure(error)),
            Err(_) => Err(timed_out()),
        };
    let (kind, ObjectRef { namespace, name }) = (K::kind(&()), object);
    deleted.map_err(|failure| failure.during(format_args!("delete {kind} {namespace}/{name}")))
}

pub(crate) async fn with_timeout<T>(
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, Failure> {
    match tokio::time::timeout(REQUEST_TIMEOUT, request).await {
        Ok(response) => response.map_err(failure),
        Err(_) => Err(timed_out()),
    }
}

fn timed_out() -> Failure {
    Failure::temporary(format!(
        "no response within {} s",
        REQUEST_TIMEOUT.as_secs()
    ))
}

pub(crate) fn failure(error: kube::Error) -> Failure {
    let kube::Error::Api(status) = &error else {
        return Failure::temporary(api_telemetry::Chain(&error).to_string());
    };
    let refusal = match status.code {
        // A quota, an admission policy or missing permissions.
        403 => Some(Reason::NoResources),
        422 if status.message.contains("clusterIP") => Some(Reason::AddressNotUsable),
        400 | 422 => Some(Reason::Invalid),
        _ => None,
    };
    let details = status.details.as_ref();
    let retry_after = details.map_or(0, |details| details.retry_after_seconds);
    Failure {
        refusal,
        error: status.message.clone(),
        retry_after: Duration::from_secs(retry_after.into()).min(RETRY_AFTER_MAX),
    }
}
