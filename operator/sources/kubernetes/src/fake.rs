//! A fake API server for tests.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::sync::Arc;
use std::time::Duration;

use http::{Method, Response};
use http_body_util::{BodyExt, Full};
use kube::Client;
use kube::client::Body;
use parking_lot::Mutex;
use serde_json::{Value, json};

/// Method, path with query, and body.
pub(crate) type Request = (Method, String, Value);

/// Status code and body; `None` if the server is unreachable.
pub(crate) type Reply = Option<(u16, Value)>;

/// A client whose requests are answered by `handle`.
pub(crate) fn client(mut handle: impl FnMut(&Request) -> Reply + Send + 'static) -> Client {
    slow_client(move |request| (Duration::ZERO, handle(request)))
}

/// A client whose requests are answered by `handle`, after the time that it returns.
pub(crate) fn slow_client(
    handle: impl FnMut(&Request) -> (Duration, Reply) + Send + 'static,
) -> Client {
    let handle = Arc::new(Mutex::new(handle));
    let service = tower::service_fn(move |request: http::Request<Body>| {
        let handle = Arc::clone(&handle);
        async move {
            let (parts, body) = request.into_parts();
            let body = body.collect().await.unwrap().to_bytes();
            let body = serde_json::from_slice(&body).unwrap_or_default();
            let request = (parts.method, parts.uri.to_string(), body);
            let (delay, reply) = handle.lock()(&request);
            if !delay.is_zero() {
                tokio::time::sleep(delay).await;
            }
            let Some((status, body)) = reply else {
                return Err(std::io::Error::other("connection refused"));
            };
            let response = Response::builder().status(status);
            let body = match body {
                // A watch without events, which the server closes after a while.
                Value::Null => {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                    Full::default()
                }
                body => Full::new(body.to_string().into_bytes().into()),
            };
            Ok::<_, std::io::Error>(response.body(body).unwrap())
        }
    });
    Client::new(service, "default")
}

/// An error response of the API server.
pub(crate) fn error(code: u16, reason: &str) -> Reply {
    let status = json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
        "message": reason, "reason": reason, "code": code});
    Some((code, status))
}
