//! The API server of a kubeconfig. Each request has the rights of the user.

mod lists;
mod pods;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use operator_objects::Document;
use operator_write::Refusal;
use serde_json::Value;

use crate::objects::{list, text};
use tokio::sync::OnceCell;

pub(crate) use self::lists::{Change, Listing, Lists, Position, Unreadable};
pub(crate) use self::pods::{MAIN_POOL_LABEL, OPERATOR_PODS, POOL_LABEL, Pods, SHARD_PODS};

/// Time to connect to the API server.
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub(crate) struct Cluster {
    client: Client,
    server: Arc<str>,
    /// Namespace of the operator; `None` searches all.
    namespace: Option<String>,
    pods: Arc<OnceCell<Arc<Pods>>>,
}

impl Cluster {
    /// The cluster of the kubeconfig (`file`, `KUBECONFIG`, `~/.kube/config`) or of one of its contexts. Sends no request.
    pub(crate) async fn open(
        file: Option<&Path>,
        context: Option<&str>,
        namespace: Option<&str>,
    ) -> anyhow::Result<Self> {
        let mut config = operator_kubeconfig::load(file, context).await?;
        config.connect_timeout = Some(TIMEOUT);
        let url = &config.cluster_url;
        // The part before an `@` can have a password.
        let address = url
            .authority()
            .and_then(|of| of.as_str().rsplit('@').next());
        let (scheme, path) = (
            url.scheme_str().unwrap_or("https"),
            url.path().trim_end_matches('/'),
        );
        Ok(Self {
            server: format!("{scheme}://{}{path}", address.unwrap_or_default()).into(),
            client: operator_kubeconfig::client(config, "shardway-cli")?,
            namespace: namespace.map(str::to_owned),
            pods: Arc::default(),
        })
    }

    /// The pods of the operator. The first call lists them.
    pub(crate) async fn operator(&self) -> anyhow::Result<Arc<Pods>> {
        let find = || async { self.operator_now().await.map(Arc::new) };
        self.pods.get_or_try_init(find).await.cloned()
    }

    /// Lists the pods of the operator again.
    pub(crate) async fn operator_now(&self) -> anyhow::Result<Pods> {
        Box::pin(Pods::find(&self.client, self.namespace.as_deref())).await
    }

    /// The URL of the API server.
    pub(crate) fn server(&self) -> &str {
        &self.server
    }

    pub(crate) fn context_namespace(&self) -> &str {
        self.client.default_namespace()
    }

    /// The namespace that the user has named as the operator's.
    pub(crate) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// Sends a GET, or with a body a POST.
    pub(crate) async fn request(&self, path: &str, body: Option<&Value>) -> anyhow::Result<Value> {
        let request = match body {
            None => http::Request::get(path),
            Some(_) => {
                http::Request::post(path).header(http::header::CONTENT_TYPE, "application/json")
            }
        };
        let request = request.body(body.map(Value::to_string).unwrap_or_default().into_bytes())?;
        let answer = in_time(self.client.request(request)).await?;
        answer.map_err(lists::readable)
    }

    /// All pages of a list of any kind. `url` ends where another parameter can follow.
    pub(crate) async fn documents(
        &self,
        group: &str,
        kind: &str,
        url: &str,
    ) -> anyhow::Result<Vec<Document>> {
        let (mut documents, mut token) = (Vec::new(), String::new());
        loop {
            let query = form_urlencoded::Serializer::new(String::new())
                .extend_pairs([("limit", "500"), ("continue", &token)])
                .finish();
            let page = self.request(&format!("{url}{query}"), None).await?;
            documents.extend(list(&page["items"]).map(|item| Document {
                line: 1,
                group: group.into(),
                version: "v1".into(),
                kind: kind.into(),
                namespace: text(&item["metadata"]["namespace"]),
                name: text(&item["metadata"]["name"]),
                object: item.clone(),
            }));
            token = text(&page["metadata"]["continue"]);
            if token.is_empty() {
                return Ok(documents);
            }
        }
    }

    /// Sends any request. A refusal is a [`Refusal`].
    pub(crate) async fn send(&self, request: http::Request<Vec<u8>>) -> anyhow::Result<Value> {
        match in_time(self.client.request(request)).await? {
            Err(kube::Error::Api(status)) => {
                let code = http::StatusCode::from_u16(status.code)?;
                Err(Refusal::read(code, &serde_json::to_value(status)?).into())
            }
            answer => Ok(answer?),
        }
    }

    /// Sends any request, and returns the status and the body of each response. A body that is not
    /// JSON is null.
    pub(crate) async fn exchange(
        &self,
        request: http::Request<Vec<u8>>,
    ) -> anyhow::Result<(http::StatusCode, Value)> {
        let exchange = async {
            let (head, body) = self
                .client
                .send(request.map(Into::into))
                .await?
                .into_parts();
            let body = serde_json::from_slice(&body.collect_bytes().await?);
            Ok((head.status, body.unwrap_or_default()))
        };
        in_time(exchange).await?
    }

    pub(crate) fn lists(&self) -> Lists {
        Lists::new(self.client.clone())
    }
}

/// Waits for a request as long as the API server can work on it.
async fn in_time<T>(request: impl Future<Output = T>) -> anyhow::Result<T> {
    let limit = operator_kubeconfig::REQUEST_TIMEOUT;
    let answer = tokio::time::timeout(limit, request).await;
    answer.map_err(|_| {
        anyhow::anyhow!(
            "the API server has not answered within {} s",
            limit.as_secs()
        )
    })
}
