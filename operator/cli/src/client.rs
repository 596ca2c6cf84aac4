//! Sends requests to the admin endpoint of an operator: at an address, or in a cluster through the API server.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail};
use http::StatusCode;
use http_body_util::{BodyExt, Empty};
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::cluster::Cluster;

/// Time for a request.
const TIMEOUT: Duration = Duration::from_secs(10);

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
    /// The kubeconfig, instead of the usual files.
    pub(crate) kubeconfig: Option<PathBuf>,
    /// Context of the kubeconfig.
    pub(crate) context: Option<String>,
    /// Namespace of the operator.
    pub(crate) namespace: Option<String>,
}

/// A client for one operator.
#[derive(Clone)]
pub(crate) struct Client {
    target: Target,
}

#[derive(Clone)]
enum Target {
    Address(SocketAddr),
    /// A replica, by the name of its pod.
    Pod(Box<Cluster>, String),
}

impl Client {
    /// Finds the operator at an address, or through its data folder, or in the kubeconfig's cluster. There it selects the leader,
    /// because only the leader has all statuses.
    pub(crate) async fn find(finder: &Finder) -> anyhow::Result<Self> {
        if let Some(admin) = finder.address {
            return Ok(Self::at(admin));
        }
        let file: PathBuf = finder.data.join("operator.json");
        if !finder.is_in_cluster && (file.exists() || !has_kubeconfig()) {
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
        let cluster = Cluster::find(finder.kubeconfig.as_deref(), context, namespace).await?;
        Self::leader(cluster).await
    }

    /// The operator at an address.
    pub(crate) fn at(admin: SocketAddr) -> Self {
        Self {
            target: Target::Address(admin),
        }
    }

    /// The leader, or without one the first replica that answers.
    async fn leader(cluster: Cluster) -> anyhow::Result<Self> {
        let mut first = None;
        let mut error = anyhow::anyhow!("no replica of the operator is running");
        for replica in &cluster.replicas {
            let target = Target::Pod(Box::new(cluster.clone()), replica.clone());
            let client = Self { target };
            match client.json::<Value>("/api/v1/info").await {
                Ok(info) if info["raft"]["role"] == "leader" => return Ok(client),
                Ok(_) => first = first.or(Some(client)),
                Err(failed) => error = failed,
            }
        }
        first.ok_or(error)
    }

    /// A client for each other replica in the cluster.
    pub(crate) fn others(&self) -> Vec<Self> {
        let Target::Pod(cluster, own) = &self.target else {
            return Vec::new();
        };
        let others = cluster.replicas.iter().filter(|name| *name != own);
        others
            .map(|name| Self {
                target: Target::Pod(cluster.clone(), name.clone()),
            })
            .collect()
    }

    /// The cluster of the operator.
    pub(crate) fn cluster(&self) -> Option<&Cluster> {
        match &self.target {
            Target::Pod(cluster, _) => Some(cluster),
            Target::Address(_) => None,
        }
    }

    /// The body of `GET path`.
    pub(crate) async fn bytes(&self, path: &str) -> anyhow::Result<Bytes> {
        let (status, body) = self.get(path).await?;
        if !status.is_success() {
            bail!(
                "the operator returned {status}: {}",
                String::from_utf8_lossy(&body).trim()
            );
        }
        Ok(body)
    }

    /// The body of `GET path`, or `None` for a 404.
    pub(crate) async fn bytes_if_any(&self, path: &str) -> anyhow::Result<Option<Bytes>> {
        match self.get(path).await? {
            (StatusCode::NOT_FOUND, _) => Ok(None),
            (status, body) if status.is_success() => Ok(Some(body)),
            (status, body) => bail!(
                "the operator returned {status}: {}",
                String::from_utf8_lossy(&body).trim()
            ),
        }
    }

    async fn get(&self, path: &str) -> anyhow::Result<(StatusCode, Bytes)> {
        let request = async {
            match &self.target {
                Target::Address(admin) => answer(TcpStream::connect(admin).await?, path).await,
                Target::Pod(cluster, replica) => {
                    let (stream, forwarder) = cluster.connect(replica).await?;
                    let answer = answer(stream, path).await;
                    forwarder.abort();
                    answer
                }
            }
        };
        tokio::time::timeout(TIMEOUT, request)
            .await
            .context("no answer within 10 seconds")
            .and_then(|answer| answer)
            .with_context(|| format!("get {path} from the operator at {}", self.target))
    }

    /// The JSON of `GET path`.
    pub(crate) async fn json<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
    ) -> anyhow::Result<T> {
        let body = self.bytes(path).await?;
        serde_json::from_slice(&body)
            .with_context(|| format!("parse the operator's response to {path}"))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(address) => address.fmt(f),
            Self::Pod(_, name) => write!(f, "pod {name}"),
        }
    }
}

/// Whether there is a kubeconfig to use.
fn has_kubeconfig() -> bool {
    let default = std::env::home_dir().map(|home| home.join(".kube/config"));
    std::env::var_os("KUBECONFIG").is_some() || default.is_some_and(|path| path.exists())
}

/// Sends one request on a new connection.
async fn answer(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    path: &str,
) -> anyhow::Result<(StatusCode, Bytes)> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let driver = tokio::task::spawn(connection);
    let request = http::Request::get(path)
        .header(http::header::HOST, "operator")
        .body(Empty::<Bytes>::new())?;
    let response = sender.send_request(request).await?;
    let status = response.status();
    let body = response.into_body().collect().await?.to_bytes();
    driver.abort();
    Ok((status, body))
}
