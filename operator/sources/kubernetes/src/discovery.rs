//! Finds the version in which the API server serves a kind. All watches share the answers, so the
//! number of these requests does not depend on the number of namespaces.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use api::Kind;
use api::kind::Presence;
use kube::Client;
use tokio::time::Instant;

use crate::list_watch::WatchError;

/// How long the resources of an API group are used again. It is shorter than the interval at which
/// watches look for a missing kind, so each round gets one new answer.
const ANSWER_LIFETIME: Duration = Duration::from_secs(3);
/// How long an error is used again.
const ERROR_LIFETIME: Duration = Duration::from_secs(1);

/// The plurals of the resources in one version of an API group.
type Resources = Result<Arc<[String]>, Arc<WatchError>>;
/// The last answer, with the end of its lifetime. It is locked during a request.
type LastAnswer = Arc<tokio::sync::Mutex<Option<(Instant, Resources)>>>;

/// The last answers of the API server. Memory: O(versions in the table of kinds).
pub(crate) struct Discovery {
    client: Client,
    groups: parking_lot::Mutex<HashMap<String, LastAnswer>>,
}

impl Discovery {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            client,
            groups: parking_lot::Mutex::default(),
        }
    }

    /// Returns the preferred version of a kind that the API server has.
    pub(crate) async fn served_version(
        &self,
        kind: Kind,
    ) -> Result<Option<&'static str>, Arc<WatchError>> {
        let info = kind.info();
        if info.presence == Presence::BuiltIn {
            return Ok(info.versions.first().copied());
        }
        for version in info.versions {
            let plurals = self.resources(format!("{}/{version}", info.group)).await?;
            if plurals.iter().any(|plural| plural == info.plural) {
                return Ok(Some(version));
            }
        }
        Ok(None)
    }

    async fn resources(&self, group: String) -> Resources {
        let last = Arc::clone(self.groups.lock().entry(group.clone()).or_default());
        let asked_at = Instant::now();
        let mut last = last.lock().await;
        if let Some((_, resources)) = last.as_ref().filter(|(ends_at, _)| asked_at < *ends_at) {
            return resources.clone();
        }
        let resources: Resources = match self.client.list_api_group_resources(&group).await {
            Ok(list) => Ok(list
                .resources
                .into_iter()
                .map(|resource| resource.name)
                .collect()),
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(Arc::default()),
            Err(error) => Err(Arc::new(error.into())),
        };
        let lifetime = match &resources {
            Ok(_) => ANSWER_LIFETIME,
            Err(error) => error.retry_after().max(ERROR_LIFETIME),
        };
        *last = Some((Instant::now() + lifetime, resources.clone()));
        resources
    }
}
