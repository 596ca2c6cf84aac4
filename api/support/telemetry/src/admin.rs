//! The admin endpoint of a process: a small HTTP/1.1 server for probes, metrics and the CLI.

mod actions;

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderValue, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

pub use self::actions::{Actions, PendingAction};

/// Connections that are served at the same time. Further connections wait in the backlog of the socket.
const CONNECTIONS_MAX: usize = 256;
/// Connections of one client address. Further ones are closed, so that a client cannot block the probes of the kubelet.
const CONNECTIONS_PER_CLIENT_MAX: usize = 64;
/// Requests below `/api/` that are answered at the same time. Some of them read all objects. Further ones wait.
const QUERIES_MAX: usize = 4;
/// Time for the head of a request. It also closes idle connections.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Header that each shard adds to the requests that it forwards (RFC 8586). No route can remove it.
pub const CDN_LOOP: &str = "cdn-loop";

/// A response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    /// Status code.
    pub status: StatusCode,
    /// `Content-Type`.
    pub content_type: &'static str,
    /// Body.
    pub body: Vec<u8>,
}

impl Reply {
    /// Plain text.
    pub fn text(status: StatusCode, text: impl Into<String>) -> Self {
        Self {
            status,
            content_type: "text/plain; charset=utf-8",
            body: text.into().into_bytes(),
        }
    }

    /// Encoded JSON.
    pub fn json(body: Vec<u8>) -> Self {
        Self {
            status: StatusCode::OK,
            content_type: "application/json",
            body,
        }
    }

    /// Binary data.
    pub fn bytes(body: Vec<u8>) -> Self {
        Self {
            status: StatusCode::OK,
            content_type: "application/octet-stream",
            body,
        }
    }

    /// 404 with a list of the paths that exist.
    pub fn not_found(paths: &[&str]) -> Self {
        Self::text(
            StatusCode::NOT_FOUND,
            format!("path not found; available: {}\n", paths.join(", ")),
        )
    }
}

/// Serves GET requests with `answer(path, query)` until it is cancelled. Requests that a shard has forwarded get 403. `answer` runs on the
/// caller's runtime and must not block. Scrapes of `/metrics`, one at a time, and requests below `/api/` run on other threads, so that they
/// do not delay rollouts.
///
/// # Errors
/// Returns an error of the listening socket. Errors of single connections are ignored.
pub async fn serve<F>(listener: TcpListener, answer: F) -> io::Result<()>
where
    F: Fn(&str, &str) -> Reply + Send + Sync + 'static,
{
    serve_with_actions(listener, answer, None).await
}

/// As [`serve`], and passes POST requests to `actions`, one at a time.
///
/// # Errors
/// As [`serve`].
pub async fn serve_with_actions<F>(
    listener: TcpListener,
    answer: F,
    actions: Option<Arc<dyn Actions>>,
) -> io::Result<()>
where
    F: Fn(&str, &str) -> Reply + Send + Sync + 'static,
{
    let answer = Arc::new(answer);
    let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let clients = Clients::default();
    let scrapes = Arc::new(Semaphore::new(1));
    let queries = Arc::new(Semaphore::new(QUERIES_MAX));
    let actions = actions.map(|actions| (actions, Arc::new(tokio::sync::Mutex::new(()))));
    loop {
        let Ok(permit) = Arc::clone(&permits).acquire_owned().await else {
            return Ok(());
        };
        let (stream, client) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) if is_connection_error(&error) => continue,
            Err(error) => return Err(error),
        };
        let Some(slot) = clients.connect(client.ip()) else {
            continue;
        };
        // The end of a response must not wait for an acknowledgement, because the command line reuses its connection.
        let _ = stream.set_nodelay(true);
        let (answer, scrapes) = (Arc::clone(&answer), Arc::clone(&scrapes));
        let (queries, actions) = (Arc::clone(&queries), actions.clone());
        crate::task::spawn("admin connection", async move {
            let _permits = (permit, slot);
            let service = service_fn(move |request: Request<Incoming>| {
                let answer = Arc::clone(&answer);
                let turns = match request.uri().path() {
                    "/metrics" => Some(Arc::clone(&scrapes)),
                    path => path.starts_with("/api/").then(|| Arc::clone(&queries)),
                };
                let is_action = request.method() == http::Method::POST
                    && !request.headers().contains_key(CDN_LOOP);
                let actions = actions.clone().filter(|_| is_action);
                async move {
                    let is_query = |(actions, _): &(Arc<dyn Actions>, _)| {
                        actions.is_query(request.uri().path())
                    };
                    let has_query_in_body = actions.as_ref().is_some_and(is_query);
                    if let Some((actions, turn)) = actions.filter(|_| !has_query_in_body) {
                        let _turn = turn.lock().await;
                        return Ok(response(actions::run(&*actions, request).await));
                    }
                    let Some(turns) = turns else {
                        return Ok(respond(&request, &*answer));
                    };
                    // Before the body is read, so that the turns also bound the memory for bodies.
                    let turn = turns.acquire_owned().await;
                    let (head, body) = request.into_parts();
                    let query = match has_query_in_body {
                        true => Some(actions::query(body).await),
                        false => None,
                    };
                    tokio::task::spawn_blocking(move || {
                        let _turn = turn;
                        match query {
                            Some(Ok(query)) => response(answer(head.uri.path(), &query)),
                            Some(Err(refusal)) => response(refusal),
                            None => respond(&Request::from_parts(head, ()), &*answer),
                        }
                    })
                    .await
                }
            });
            let mut builder = http1::Builder::new();
            builder
                .timer(TokioTimer::new())
                .header_read_timeout(HEAD_TIMEOUT)
                .max_buf_size(16 * 1024);
            // An error means that the client closed the connection.
            let _ = builder
                .serve_connection(TokioIo::new(stream), service)
                .await;
        });
    }
}

/// Open connections by client address.
#[derive(Clone, Default)]
struct Clients(Arc<Mutex<HashMap<IpAddr, usize>>>);

/// An open connection of a client.
struct ClientSlot {
    clients: Clients,
    client: IpAddr,
}

impl Clients {
    /// `None` if the client has too many connections.
    fn connect(&self, client: IpAddr) -> Option<ClientSlot> {
        let mut clients = self.0.lock();
        let count = clients.entry(client).or_default();
        if *count == CONNECTIONS_PER_CLIENT_MAX {
            return None;
        }
        *count += 1;
        Some(ClientSlot {
            clients: self.clone(),
            client,
        })
    }
}

impl Drop for ClientSlot {
    fn drop(&mut self) {
        let mut clients = self.clients.0.lock();
        if let Some(count) = clients.get_mut(&self.client) {
            *count -= 1;
            if *count == 0 {
                clients.remove(&self.client);
            }
        }
    }
}

fn respond<B, F: Fn(&str, &str) -> Reply>(
    request: &Request<B>,
    answer: &F,
) -> Response<Full<Bytes>> {
    let reply = if request.headers().contains_key(CDN_LOOP) {
        // The last defence: shards also refuse to connect to the admin endpoints that they know.
        Reply::text(
            StatusCode::FORBIDDEN,
            "routes must not reach the admin endpoint\n",
        )
    } else if request.method() == http::Method::GET || request.method() == http::Method::HEAD {
        answer(
            request.uri().path(),
            request.uri().query().unwrap_or_default(),
        )
    } else {
        Reply::text(StatusCode::METHOD_NOT_ALLOWED, "use GET\n")
    };
    response(reply)
}

fn response(reply: Reply) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::from(reply.body)));
    *response.status_mut() = reply.status;
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static(reply.content_type),
    );
    response
}

fn is_connection_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionRefused
    ) || error
        .raw_os_error()
        .is_some_and(|code| code == 24 || code == 23) // EMFILE, ENFILE: temporary
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpSocket, TcpStream};

    use super::*;

    #[tokio::test]
    async fn requests_that_a_gateway_has_forwarded_are_refused() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let answer = |_: &str, _: &str| Reply::text(StatusCode::OK, "secret");
        tokio::spawn(serve(listener, answer));
        for (header, expected) in [("", "200 OK"), ("CDN-Loop: shardway\r\n", "403 Forbidden")] {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let request = format!("GET /dump HTTP/1.1\r\nConnection: close\r\n{header}\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).await.unwrap();
            assert!(response.starts_with(&format!("HTTP/1.1 {expected}")));
            assert_eq!(response.ends_with("secret"), header.is_empty());
        }
    }
    #[tokio::test]
    async fn idle_connections_of_a_client_leave_room_for_probes() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(serve(listener, |_: &str, _: &str| {
            Reply::text(StatusCode::OK, "ready")
        }));
        let connect = async |from: &str| {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(from.parse().unwrap()).unwrap();
            socket.connect(address).await.unwrap()
        };
        let mut idle = Vec::new();
        for _ in 0..CONNECTIONS_MAX + 10 {
            idle.push(connect("127.0.0.2:0").await);
        }
        let mut probe = connect("127.0.0.3:0").await;
        let request = b"GET /readyz HTTP/1.1\r\nConnection: close\r\n\r\n";
        probe.write_all(request).await.unwrap();
        let mut response = String::new();
        let read = probe.read_to_string(&mut response);
        // Less than the timeout of idle connections.
        let read = tokio::time::timeout(HEAD_TIMEOUT / 2, read).await;
        read.unwrap().unwrap();
        assert!(response.ends_with("ready"), "{response}");
    }
}
