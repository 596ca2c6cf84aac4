//! The admin endpoint of one process, with one connection for all requests.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use api_snapshot::permit::{self, PERMIT_ANNOTATION, PERMIT_FILE};
use http::StatusCode;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use kube::api::Portforwarder;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::task::AbortHandle;

use crate::cluster::Pods;

/// Time for a request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Time for an action, which can carry a backup.
const ACTION_TIMEOUT: Duration = Duration::from_secs(420);

#[derive(Clone)]
pub(crate) struct Endpoint {
    /// The program, for errors.
    program: &'static str,
    place: Place,
    /// Forwarding a port takes many times longer than a request.
    idle: Arc<Mutex<Option<Connection>>>,
}

#[derive(Clone)]
enum Place {
    Address(SocketAddr),
    Pod(Arc<Pods>, String),
}

/// It is closed when it is dropped.
struct Connection {
    sender: SendRequest<Full<Bytes>>,
    driver: AbortHandle,
    forwarder: Option<Portforwarder>,
}

impl Endpoint {
    pub(crate) fn at(program: &'static str, address: SocketAddr) -> Self {
        Self {
            program,
            place: Place::Address(address),
            idle: Arc::default(),
        }
    }

    pub(crate) fn in_pod(program: &'static str, pods: Arc<Pods>, name: &str) -> Self {
        Self {
            program,
            place: Place::Pod(pods, name.into()),
            idle: Arc::default(),
        }
    }

    /// The JSON of `GET path`.
    pub(crate) async fn json<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        parse(path, &self.body(self.get(path).await?)?)
    }

    /// The body of `GET path`, or `None` for a 404.
    pub(crate) async fn bytes_if_any(&self, path: &str) -> anyhow::Result<Option<Bytes>> {
        match self.get(path).await? {
            (StatusCode::NOT_FOUND, _) => Ok(None),
            response => self.body(response).map(Some),
        }
    }

    /// The address or the pod.
    pub(crate) fn place(&self) -> impl fmt::Display {
        &self.place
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
        let exchange = async {
            Box::pin(self.place.connect())
                .await?
                .send(request, body.into())
                .await
        };
        let response = tokio::time::timeout(ACTION_TIMEOUT, exchange).await;
        // Without the token, a permit that stays is harmless.
        let _ = self.set_permit(None).await;
        let response = response
            .context("no answer in time")
            .and_then(|response| response);
        match response
            .with_context(|| format!("post {path} to {} at {}", self.program, self.place))?
        {
            (StatusCode::CONFLICT, refusal) => bail!("{}", String::from_utf8_lossy(&refusal)),
            (StatusCode::METHOD_NOT_ALLOWED, _) => {
                bail!("the operator's release does not have this command; upgrade it")
            }
            response => self.body(response),
        }
    }

    async fn set_permit(&self, digest: Option<&str>) -> anyhow::Result<()> {
        if let Place::Pod(pods, name) = &self.place {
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

    fn body(&self, (status, body): (StatusCode, Bytes)) -> anyhow::Result<Bytes> {
        ensure!(
            status.is_success(),
            "{} returned {status}: {}",
            self.program,
            String::from_utf8_lossy(&body).trim()
        );
        Ok(body)
    }

    /// Cancel safety: safe; the connection is then closed.
    async fn get(&self, path: &str) -> anyhow::Result<(StatusCode, Bytes)> {
        let request = async {
            let mut idle = self.idle.lock().await;
            // The server closes idle connections, and a GET can be repeated.
            if let Some(mut connection) = idle.take()
                && let Ok(response) = connection.get(path).await
            {
                *idle = Some(connection);
                return Ok(response);
            }
            let mut connection = Box::pin(self.place.connect()).await?;
            let response = connection.get(path).await?;
            *idle = Some(connection);
            Ok(response)
        };
        tokio::time::timeout(TIMEOUT, request)
            .await
            .context("no answer within 10 seconds")
            .and_then(|response| response)
            .with_context(|| format!("get {path} from {} at {}", self.program, self.place))
    }
}

impl Place {
    async fn connect(&self) -> anyhow::Result<Connection> {
        match self {
            Self::Address(admin) => Connection::new(TcpStream::connect(admin).await?, None).await,
            Self::Pod(pods, name) => {
                let (stream, forwarder) = pods.connect(name).await?;
                Connection::new(stream, Some(forwarder)).await
            }
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(address) => address.fmt(f),
            Self::Pod(_, name) => write!(f, "pod {name}"),
        }
    }
}

impl Connection {
    async fn new(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        forwarder: Option<Portforwarder>,
    ) -> anyhow::Result<Self> {
        let (sender, connection) = handshake(TokioIo::new(stream)).await?;
        Ok(Self {
            sender,
            driver: tokio::task::spawn(connection).abort_handle(),
            forwarder,
        })
    }

    async fn get(&mut self, path: &str) -> anyhow::Result<(StatusCode, Bytes)> {
        self.send(http::Request::get(path), Bytes::new()).await
    }

    async fn send(
        &mut self,
        request: http::request::Builder,
        body: Bytes,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let request = request
            .header(http::header::HOST, "operator")
            .body(Full::new(body))?;
        self.sender.ready().await?;
        let response = self.sender.send_request(request).await?;
        let status = response.status();
        Ok((status, response.into_body().collect().await?.to_bytes()))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
        if let Some(forwarder) = &self.forwarder {
            forwarder.abort();
        }
    }
}

pub(super) fn parse<T: DeserializeOwned>(path: &str, body: &[u8]) -> anyhow::Result<T> {
    serde_json::from_slice(body).with_context(|| format!("parse the response to {path}"))
}
