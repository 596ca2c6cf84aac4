//! The admin endpoint of one process, at an address or in a pod, and the permits for its actions.

use std::fmt;
use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use api_snapshot::permit::{self, PERMIT_ANNOTATION, PERMIT_FILE};
use futures::future::BoxFuture;
use http::StatusCode;
use hyper::body::Bytes;
use kube::api::Portforwarder;
use operator_client::{Connector, Limits, Link};

use crate::cluster::Pods;

/// Time for an action, which can carry a backup.
const ACTION_TIMEOUT: Duration = Duration::from_secs(420);

/// It has one connection for all requests.
#[derive(Clone)]
pub(crate) struct Endpoint {
    queries: operator_client::Endpoint,
    /// The program, for errors.
    program: &'static str,
    pod: Option<Arc<Pod>>,
}

/// A pod to which the API server forwards connections.
pub(crate) struct Pod {
    pub(crate) pods: Arc<Pods>,
    pub(crate) name: String,
}

/// Ends the forwarding when it is dropped.
struct Forwarding(Portforwarder);

impl Endpoint {
    pub(crate) fn at(program: &'static str, address: SocketAddr) -> Self {
        Self {
            queries: operator_client::Endpoint::new(program, Arc::new(address), Limits::COMMAND),
            program,
            pod: None,
        }
    }

    pub(crate) fn in_pod(program: &'static str, pods: Arc<Pods>, name: &str) -> Self {
        let name = name.into();
        let pod = Arc::new(Pod { pods, name });
        Self {
            queries: operator_client::Endpoint::new(program, pod.clone(), Limits::COMMAND),
            program,
            pod: Some(pod),
        }
    }

    /// The body of `POST path`, which needs a [`permit`].
    pub(crate) async fn act(&self, path: &str, body: Vec<u8>) -> anyhow::Result<Bytes> {
        let mut random = [0; 32];
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        provider
            .secure_random
            .fill(&mut random)
            .map_err(|_| anyhow!("draw a token"))?;
        let token = random.map(|byte| format!("{byte:02x}")).concat();
        self.set_permit(Some(&permit::digest(&token))).await?;
        let request = http::Request::post(path)
            .header(http::header::AUTHORIZATION, format!("Bearer {token}"));
        let exchange = self.send_once(request, body.into());
        let response = tokio::time::timeout(ACTION_TIMEOUT, exchange).await;
        // Without the token, a permit that stays is harmless.
        let _ = self.set_permit(None).await;
        let response = response
            .context("no answer in time")
            .and_then(|response| response);
        match response
            .with_context(|| format!("post {path} to {} at {}", self.program, self.place()))?
        {
            (StatusCode::CONFLICT, refusal) => bail!("{}", String::from_utf8_lossy(&refusal)),
            (StatusCode::METHOD_NOT_ALLOWED, _) => {
                bail!("the operator's release does not have this command; upgrade it")
            }
            response => self.body(response),
        }
    }

    async fn set_permit(&self, digest: Option<&str>) -> anyhow::Result<()> {
        if let Some(Pod { pods, name }) = self.pod.as_deref() {
            let annotated = pods.annotate(name, PERMIT_ANNOTATION, digest).await;
            return annotated.with_context(|| {
                format!(
                    "annotate pod {name}; this command needs the right to patch the operator's pods"
                )
            });
        }
        let info: serde_json::Value = self.json("/api/v1/info").await?;
        let file =
            std::path::Path::new(info["data"].as_str().unwrap_or_default()).join(PERMIT_FILE);
        let written = digest.map_or_else(
            || std::fs::remove_file(&file),
            |digest| std::fs::write(&file, digest),
        );
        written.with_context(|| {
            format!(
                "write {}; this command needs access to the operator's data folder, or --cluster",
                file.display()
            )
        })
    }
}

impl Deref for Endpoint {
    type Target = operator_client::Endpoint;

    fn deref(&self) -> &Self::Target {
        &self.queries
    }
}

impl Connector for Pod {
    fn connect(&self) -> BoxFuture<'_, anyhow::Result<Link>> {
        Box::pin(async {
            let (stream, forwarder) = self.pods.connect(&self.name).await?;
            Ok(Link::new(stream, Forwarding(forwarder)))
        })
    }

    /// A fixed minute would delay each command while the node of one pod is down.
    fn extra_time(&self) -> Duration {
        2 * self.pods.latency
    }
}

impl fmt::Display for Pod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "pod {}", self.name)
    }
}

impl Drop for Forwarding {
    fn drop(&mut self) {
        self.0.abort();
    }
}
