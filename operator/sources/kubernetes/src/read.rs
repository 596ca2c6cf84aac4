//! Reads one object from the API server.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use api::{Kind, ObjectKey};
use kube::core::DynamicObject;
use kube::{Api, Client};
use operator_objects::manifest::is_dns_subdomain;

use crate::client::{describe, retry_after};
use crate::convert::item;
use crate::kinds::resource;
use crate::reflector::Item;

/// Delays before an object is read again after a failure. Many objects can fail together.
const RETRY: api::Backoff = if cfg!(test) {
    api::Backoff::new(Duration::from_millis(1), Duration::from_millis(20))
} else {
    api::Backoff::new(Duration::from_millis(200), Duration::from_secs(60))
};

/// An object could not be read.
#[derive(Debug)]
pub(crate) struct ReadError {
    pub(crate) message: String,
    /// How long the API server wants the client to wait.
    retry_after: Duration,
}

impl ReadError {
    /// The delay before the next attempt, after this number of earlier failures.
    pub(crate) fn delay(&self, failures: u32) -> Duration {
        let random = RandomState::new().hash_one(failures);
        let delay = RETRY.delay_with_jitter(failures, random);
        delay.max(self.retry_after)
    }
}

/// Reads a Secret or a ConfigMap; `None` if it does not exist.
pub(crate) async fn read(client: Client, key: &ObjectKey) -> Result<Option<Item>, ReadError> {
    let Some(kind) = Kind::of(key) else {
        return Ok(None);
    };
    // A reference can contain any text, which would become a part of the URL.
    if !is_dns_subdomain(&key.name) || !is_dns_subdomain(&key.namespace) {
        return Ok(None);
    }
    let version = kind.info().versions.first().copied().unwrap_or("v1");
    let api: Api<DynamicObject> =
        Api::namespaced_with(client, &key.namespace, &resource(kind, version));
    match api.get_opt(&key.name).await {
        Ok(object) => Ok(object.map(|object| item(kind, version, object))),
        Err(error) => Err(ReadError {
            message: describe(&error),
            retry_after: match &error {
                kube::Error::Api(status) => retry_after(status),
                _ => Duration::ZERO,
            },
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_name_never_changes_the_url() {
        for (namespace, name) in [
            ("a", "../../b/secrets/x"),
            ("a", "x?watch=1"),
            ("a/b", "x"),
            ("a", ""),
        ] {
            let client = crate::fake::client(|request| panic!("request: {request:?}"));
            let found = read(client, &Kind::Secret.object(namespace, name)).await;
            assert!(matches!(found, Ok(None)), "{namespace}/{name}");
        }
    }
}
