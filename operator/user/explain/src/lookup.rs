//! What an explanation reads from the operator.

use api::{BackendKey, GatewayKey};
use api_admin::Scope;
use api_snapshot::Fact;
use api_snapshot::draft::Draft;
use api_snapshot::facts::Backend;
use api_snapshot::view::ActiveGateway;
use bytes::Bytes;
use futures::future::BoxFuture;
use operator_client::with_query;

/// The admin API of the leader.
pub trait Operator: Sync {
    /// The body for a path with its query, or `None` for a 404.
    fn get<'a>(&'a self, path: &'a str) -> BoxFuture<'a, anyhow::Result<Option<Bytes>>>;
}

/// The served state, as one reader may see it.
#[derive(Clone, Copy)]
pub struct Lookup<'a> {
    /// Has the entries and the facts.
    pub operator: &'a dyn Operator,
    /// The namespaces of the reader.
    pub scope: &'a Scope,
    /// Its Gateways and backends replace those of the operator.
    pub draft: Option<&'a Draft>,
}

impl<'a> Lookup<'a> {
    /// For a reader of all namespaces.
    pub fn all(operator: &'a dyn Operator) -> Self {
        Self {
            operator,
            scope: &Scope::All,
            draft: None,
        }
    }

    /// The endpoints that the shards use for a backend; `None` if no route refers to it.
    ///
    /// # Errors
    /// If the operator does not answer.
    pub async fn backend(self, key: &BackendKey) -> anyhow::Result<Option<Backend>> {
        if let Some(backend) = self.draft.and_then(|draft| draft.backends.get(key)) {
            return Ok(Some(backend.clone()));
        }
        let suffix = match (key.kind.is_service(), key.transport.is_tcp()) {
            (false, _) => "/XBackend",
            (true, true) => "",
            (true, false) => "/UDP",
        };
        let BackendKey {
            namespace,
            name,
            port,
            ..
        } = key;
        let path = format!("/api/v1/backends/{namespace}/{name}/{port}{suffix}");
        let Some(bytes) = self.operator.get(&path).await? else {
            return Ok(None);
        };
        Ok(match api_snapshot::decode("fact", &bytes)? {
            Fact::Backend(backend) => Some(backend),
            _ => None,
        })
    }

    /// The entries that requests for some hosts can depend on. `None` if the Gateway is not served, or the reader may not see it.
    pub(crate) async fn entries(
        self,
        gateway: &GatewayKey,
        hosts: &[String],
    ) -> anyhow::Result<Option<ActiveGateway>> {
        if let Some(drafted) = self.draft.and_then(|draft| draft.gateways.get(gateway)) {
            return Ok(drafted.after.clone());
        }
        let path = format!("/api/v1/entries/{}/{}", gateway.namespace, gateway.name);
        let hosts = Vec::from_iter(hosts.iter().map(|host| ("host", host.as_str())));
        let bytes = self.get(&path, hosts).await?;
        Ok(bytes
            .map(|bytes| api_snapshot::decode("entries", &bytes))
            .transpose()?)
    }

    /// Asks the operator within the scope.
    pub(crate) async fn get(
        self,
        path: &str,
        parameters: Vec<(&str, &str)>,
    ) -> anyhow::Result<Option<Bytes>> {
        let scope = self.scope.value();
        let scope = scope.as_deref().map(|value| (Scope::PARAMETER, value));
        let path = with_query(path, parameters.into_iter().chain(scope));
        self.operator.get(&path).await
    }
}
