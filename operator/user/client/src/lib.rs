//! A client for the admin endpoint of one process, for the command line and the console.
//! They send their requests to gateways and issuers with [`http1`] too.
//!
//! ```text
//!   Endpoint --Connector--> a socket, or a port that the API server forwards --HTTP/1.1--> operator or shard
//! ```
//!
//! **Invariants**
//! - Connections are reused, because forwarding a port takes many times longer than a request.
//! - An [`Endpoint`] bounds its connections, the time of a request and the size of a response.
//!
//! It deliberately does not know: the paths of the API, how replicas are found.

mod connection;
pub mod http1;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use http::StatusCode;
use hyper::body::Bytes;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;

use self::connection::Connection;
pub use self::connection::{Connector, Link};

/// Time for a request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// A longer query is sent as the body of a POST, because the server limits the head of a request to 16 KiB.
const TARGET_BYTES_MAX: usize = 8 * 1024;

/// The bounds of an [`Endpoint`].
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Requests at the same time. Further ones wait.
    pub connections: usize,
    /// The size of a response's body.
    pub body_bytes: usize,
}

impl Limits {
    /// For a command, which can read all objects.
    pub const COMMAND: Self = Self {
        connections: 1,
        body_bytes: usize::MAX,
    };
}

/// The admin endpoint of one process. Clones share the connections.
#[derive(Clone)]
pub struct Endpoint {
    /// The program, for errors.
    program: &'static str,
    connector: Arc<dyn Connector>,
    body_bytes_max: usize,
    turns: Arc<Semaphore>,
    idle: Arc<Mutex<Vec<Connection>>>,
}

impl Endpoint {
    /// Opens no connection yet. `program` names the process in errors: `the operator`.
    pub fn new(program: &'static str, connector: Arc<dyn Connector>, limits: Limits) -> Self {
        Self {
            program,
            connector,
            body_bytes_max: limits.body_bytes,
            turns: Arc::new(Semaphore::new(limits.connections)),
            idle: Arc::default(),
        }
    }

    /// The address or the pod.
    pub fn place(&self) -> String {
        self.connector.to_string()
    }

    /// The JSON at a path.
    ///
    /// # Errors
    /// If there is no response, or it is not a success with this type.
    pub async fn json<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        parse(path, &self.body(self.get(path).await?)?)
    }

    /// The body at a path, or `None` for a 404.
    ///
    /// # Errors
    /// If there is no response, or it has another status.
    pub async fn bytes_if_any(&self, path: &str) -> anyhow::Result<Option<Bytes>> {
        match self.get(path).await? {
            (StatusCode::NOT_FOUND, _) => Ok(None),
            response => self.body(response).map(Some),
        }
    }

    /// The response for a path with its query. Cancel safety: safe; the connection is then closed.
    ///
    /// # Errors
    /// If there is no complete response in time.
    pub async fn get(&self, path: &str) -> anyhow::Result<(StatusCode, Bytes)> {
        let request = async {
            let _turn = self.turns.acquire().await?;
            let idle = self.idle.lock().pop();
            // The server closes idle connections, and a query can be repeated.
            if let Some(mut connection) = idle
                && let Ok(response) = self.query(&mut connection, path).await
            {
                self.idle.lock().push(connection);
                return Ok(response);
            }
            let mut connection = Connection::open(&*self.connector).await?;
            let response = self.query(&mut connection, path).await?;
            self.idle.lock().push(connection);
            Ok(response)
        };
        let limit = TIMEOUT + self.connector.extra_time();
        tokio::time::timeout(limit, request)
            .await
            .with_context(|| format!("no answer within {} seconds", limit.as_secs()))
            .and_then(|response| response)
            .with_context(|| {
                let shown = path.split_at_checked(200).map_or(path, |(start, _)| start);
                format!("get {shown} from {} at {}", self.program, self.connector)
            })
    }

    /// Sends a request that must not be repeated, on a new connection and without a timeout.
    ///
    /// # Errors
    /// If there is no complete response.
    pub async fn send_once(
        &self,
        request: http::request::Builder,
        body: Bytes,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let mut connection = Connection::open(&*self.connector).await?;
        connection.send(request, body, self.body_bytes_max).await
    }

    /// The body of a response.
    ///
    /// # Errors
    /// If its status is not a success.
    pub fn body(&self, (status, body): (StatusCode, Bytes)) -> anyhow::Result<Bytes> {
        ensure!(
            status.is_success(),
            "{} returned {status}: {}",
            self.program,
            String::from_utf8_lossy(&body).trim()
        );
        Ok(body)
    }

    async fn query(
        &self,
        connection: &mut Connection,
        target: &str,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let long = target
            .split_once('?')
            .filter(|_| target.len() > TARGET_BYTES_MAX);
        let (request, body) = match long {
            Some((path, query)) => (
                http::Request::post(path).header(
                    http::header::CONTENT_TYPE,
                    "application/x-www-form-urlencoded",
                ),
                Bytes::copy_from_slice(query.as_bytes()),
            ),
            None => (http::Request::get(target), Bytes::new()),
        };
        connection.send(request, body, self.body_bytes_max).await
    }
}

/// A path with a query. An older operator ignores the query, so the caller must select from the response too.
pub fn with_query<'a>(
    path: &str,
    parameters: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> String {
    let mut query = form_urlencoded::Serializer::new(String::new());
    let separator = if path.contains('?') { '&' } else { '?' };
    match query.extend_pairs(parameters).finish() {
        query if query.is_empty() => path.to_owned(),
        query => format!("{path}{separator}{query}"),
    }
}

/// Parses the response for a path.
///
/// # Errors
/// If it is not JSON of this type.
pub fn parse<T: DeserializeOwned>(path: &str, body: &[u8]) -> anyhow::Result<T> {
    serde_json::from_slice(body).with_context(|| format!("parse the response to {path}"))
}
