//! Finds the operator, and sends requests to its admin endpoint: at an address, or in a cluster through the API server.

mod endpoint;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, bail};
use api_admin::installation::Info;
use futures::future::BoxFuture;
use hyper::body::Bytes;
pub(crate) use operator_client::with_query;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::OnceCell;
use tokio::task::JoinSet;

pub(crate) use self::endpoint::{Endpoint, Pod};
use crate::cluster::Cluster;
use crate::query::{Id, SEPARATE_MAX};

/// The file in which a running operator writes its address.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct OperatorFile {
    /// Admin endpoint.
    pub(crate) admin: SocketAddr,
}

/// How to find the operator.
#[derive(Debug, Clone, Default)]
pub(crate) struct Finder {
    /// Its admin address.
    pub(crate) address: Option<SocketAddr>,
    /// Its data folder.
    pub(crate) data: PathBuf,
    /// Search in a cluster, even if the data folder exists.
    pub(crate) is_in_cluster: bool,
    /// Never fall back from the data folder to a cluster.
    pub(crate) is_local: bool,
    /// The kubeconfig, instead of the usual files.
    pub(crate) kubeconfig: Option<PathBuf>,
    /// Context of the kubeconfig.
    pub(crate) context: Option<String>,
    /// Namespace of the operator.
    pub(crate) namespace: Option<String>,
}

/// A client for one operator.
#[derive(Clone)]
pub(crate) struct Client(Target);

#[derive(Clone)]
enum Target {
    Address(Endpoint),
    /// The first request finds the replicas. Many commands need only the API server, and no right to forward ports.
    Cluster(Cluster, Arc<OnceCell<Replicas>>),
}

struct Replicas {
    /// The leader, or without one the first replica that has answered.
    chosen: Endpoint,
    others: Vec<Endpoint>,
}

impl Client {
    /// Finds the operator at an address, or through its data folder, or in the kubeconfig's cluster. There it uses the leader,
    /// because only the leader has all statuses.
    pub(crate) async fn find(finder: &Finder) -> anyhow::Result<Self> {
        if let Some(admin) = finder.address {
            return Ok(Self::at(admin));
        }
        let file: PathBuf = finder.data.join("operator.json");
        if !finder.is_in_cluster && (finder.is_local || file.exists() || !has_kubeconfig()) {
            if finder.is_local && !file.exists() {
                bail!(
                    "no operator runs with the data folder {}; start it, or add --cluster for a cluster",
                    finder.data.display()
                );
            }
            if !file.exists() {
                bail!(
                    "no `shardway up` runs with the data folder {}; start it or change to its directory, or set KUBECONFIG for a cluster",
                    finder.data.display()
                );
            }
            let text = std::fs::read_to_string(&file)
                .with_context(|| format!("read {}", file.display()))?;
            let file: OperatorFile =
                serde_json::from_str(&text).with_context(|| format!("parse {}", file.display()))?;
            return Ok(Self::at(file.admin));
        }
        let (context, namespace) = (finder.context.as_deref(), finder.namespace.as_deref());
        let cluster = Cluster::open(finder.kubeconfig.as_deref(), context, namespace).await?;
        Ok(Self::in_cluster(cluster))
    }

    /// The operator in a cluster.
    pub(crate) fn in_cluster(cluster: Cluster) -> Self {
        Self(Target::Cluster(cluster, Arc::default()))
    }

    /// The operator at an address.
    pub(crate) fn at(admin: SocketAddr) -> Self {
        Self(Target::Address(Endpoint::at("the operator", admin)))
    }

    /// The leader, or without one a replica that answers.
    pub(crate) async fn chosen(&self) -> anyhow::Result<&Endpoint> {
        Ok(self.endpoints().await?.0)
    }

    /// The other replicas in the cluster.
    pub(crate) async fn others(&self) -> anyhow::Result<&[Endpoint]> {
        Ok(self.endpoints().await?.1)
    }

    /// The cluster of the operator.
    pub(crate) fn cluster(&self) -> Option<&Cluster> {
        match &self.0 {
            Target::Cluster(cluster, _) => Some(cluster),
            Target::Address(_) => None,
        }
    }

    /// The body of `GET path`, or `None` for a 404.
    pub(crate) async fn bytes_if_any(&self, path: &str) -> anyhow::Result<Option<Bytes>> {
        self.endpoints().await?.0.bytes_if_any(path).await
    }

    /// The JSON of `GET path`.
    pub(crate) async fn json<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        self.endpoints().await?.0.json(path).await
    }

    /// The JSON of `GET path`, or `None` for a 404. An older operator answers so for a path that it does not have.
    pub(crate) async fn json_if_any<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> anyhow::Result<Option<T>> {
        let body = self.bytes_if_any(path).await?;
        body.map(|body| operator_client::parse(path, &body))
            .transpose()
    }

    /// As [`Client::json`], for a path whose parameters come from the user. The operator explains a wrong one.
    pub(crate) async fn view<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        let endpoint = self.chosen().await?;
        match endpoint.get(path).await? {
            (http::StatusCode::BAD_REQUEST, cause) => bail!("{}", String::from_utf8_lossy(&cause)),
            (http::StatusCode::NOT_FOUND, _) => {
                bail!("the operator's release does not have this command; upgrade it")
            }
            response => operator_client::parse(path, &endpoint.body(response)?),
        }
    }

    async fn endpoints(&self) -> anyhow::Result<(&Endpoint, &[Endpoint])> {
        match &self.0 {
            Target::Address(endpoint) => Ok((endpoint, &[])),
            Target::Cluster(cluster, replicas) => {
                let found = Box::pin(replicas.get_or_try_init(|| Replicas::find(cluster))).await?;
                Ok((&found.chosen, &found.others))
            }
        }
    }
}

impl Replicas {
    /// Asks all replicas at once: each forwarded port takes a tenth of a second, and a replica may hang.
    async fn find(cluster: &Cluster) -> anyhow::Result<Self> {
        let pods = cluster.operator().await?;
        let endpoint = |name: &String| Endpoint::in_pod("the operator", pods.clone(), name);
        let mut others = Vec::from_iter(pods.replicas.iter().map(endpoint));
        let mut answers = JoinSet::new();
        for (at, replica) in others.iter().cloned().enumerate() {
            answers.spawn(async move { (at, replica.json::<Info>("/api/v1/info").await) });
        }
        let mut chosen = Err(anyhow::anyhow!("no replica of the operator is running"));
        while let Some(answer) = answers.join_next().await {
            match answer? {
                (at, Ok(info)) if info.leads() => {
                    chosen = Ok(at);
                    break;
                }
                (at, answer) => chosen = chosen.or(answer.map(|_| at)),
            }
        }
        // The command may still need their connections.
        answers.detach_all();
        Ok(Self {
            chosen: others.remove(chosen?),
            others,
        })
    }
}

impl operator_explain::Operator for Client {
    fn get<'a>(&'a self, path: &'a str) -> BoxFuture<'a, anyhow::Result<Option<Bytes>>> {
        Box::pin(self.bytes_if_any(path))
    }
}

/// A path with a query that selects these objects. It can select others too.
pub(crate) fn selecting<'a>(path: &str, ids: impl IntoIterator<Item = &'a Id>) -> String {
    let mut parts = ["kind", "namespace", "name"].map(|part| (part, BTreeSet::new()));
    for id in ids {
        let values = [id.resource.info().kind, &id.namespace, &id.name];
        for ((_, all), value) in parts.iter_mut().zip(values) {
            all.insert(value);
        }
    }
    let few = parts.iter().filter(|(_, all)| all.len() <= SEPARATE_MAX);
    with_query(
        path,
        few.flat_map(|(part, all)| all.iter().map(|value| (*part, *value))),
    )
}

/// Whether there is a kubeconfig to use.
fn has_kubeconfig() -> bool {
    let default = std::env::home_dir().map(|home| home.join(".kube/config"));
    std::env::var_os("KUBECONFIG").is_some() || default.is_some_and(|path| path.exists())
}
