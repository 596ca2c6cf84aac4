//! The client that all requests of the operator pass. It limits their time, and uses the current
//! connections.

use std::error::Error;
use std::time::Duration;

use http::header::RETRY_AFTER;
use http::{Request, Response};
use kube::Client;
use kube::client::Body;
use kube::core::Status;
use operator_kubeconfig::REQUEST_TIMEOUT;
use serde_json::json;
use tokio::sync::watch;
use tower::BoxError;

use crate::session::Session;

/// The longest `Retry-After` that is followed. Any proxy on the way can send this header.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(300);

/// A request was given up without an error of the server or of the connection.
#[derive(Debug, thiserror::Error)]
enum Unanswered {
    #[error("no response within {} s", REQUEST_TIMEOUT.as_secs())]
    TimedOut,
    #[error("the connections to the API server were replaced")]
    Reconnected,
}

/// Creates a client that sends each request on the connections of the current session.
///
/// A request fails after [`REQUEST_TIMEOUT`], or as soon as its connections are found dead. For a
/// watch, both apply only until the head of the response has arrived.
pub(crate) fn following(sessions: watch::Receiver<Session>) -> Client {
    let namespace = sessions.borrow().client.default_namespace().to_owned();
    let service = tower::service_fn(move |request| {
        let mut sessions = sessions.clone();
        async move {
            let session = sessions.borrow().clone();
            tokio::select! {
                biased;
                response = send(&session.client, request) => response,
                () = reconnected(&mut sessions, session.reconnects) => {
                    Err(Unanswered::Reconnected.into())
                }
            }
        }
    });
    Client::new(service, namespace)
}

/// Waits until the number of reconnects is no longer `reconnects`. Cancel safety: safe.
pub(crate) async fn reconnected(sessions: &mut watch::Receiver<Session>, reconnects: u64) {
    let changed = sessions.wait_for(|session| session.reconnects != reconnects);
    if changed.await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Sends a request on the connections of `client`, and waits at most [`REQUEST_TIMEOUT`].
pub(crate) async fn send(
    client: &Client,
    request: Request<Body>,
) -> Result<Response<Body>, BoxError> {
    let query = request.uri().query().unwrap_or_default();
    let is_watch = query.split('&').any(|parameter| parameter == "watch=true");
    let exchange = async {
        let response = client.send(request).await?;
        if is_watch && response.status().is_success() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let bytes = body.collect_bytes().await?;
        let body = with_retry_after(&head, &bytes).map_or_else(|| Body::from(bytes), Body::from);
        Ok(Response::from_parts(head, body))
    };
    let response = tokio::time::timeout(REQUEST_TIMEOUT, exchange).await;
    response.unwrap_or_else(|_| Err(Unanswered::TimedOut.into()))
}

/// Returns the body of an error as a `Status` that has the value of the header `Retry-After`.
///
/// API Priority and Fairness answers with plain text, and `kube` drops the headers of an error.
fn with_retry_after(head: &http::response::Parts, body: &[u8]) -> Option<Vec<u8>> {
    let header = head.headers.get(RETRY_AFTER)?;
    let seconds: u32 = header.to_str().ok()?.parse().ok()?;
    if head.status.is_success() {
        return None;
    }
    let mut status = serde_json::from_slice::<Status>(body)
        .unwrap_or_else(|_| Status::failure(String::from_utf8_lossy(body).trim(), ""));
    status.code = head.status.as_u16();
    let mut status = serde_json::to_value(status).ok()?;
    status["details"]["retryAfterSeconds"] = json!(seconds);
    Some(status.to_string().into_bytes())
}

/// Returns the pause for which the API server has asked in an error.
pub(crate) fn retry_after(status: &Status) -> Duration {
    let details = status.details.as_ref();
    let seconds = details.map_or(0, |details| details.retry_after_seconds);
    Duration::from_secs(seconds.into()).min(RETRY_AFTER_MAX)
}

/// Whether this client has given a request up.
pub(crate) fn is_unanswered(error: &kube::Error) -> bool {
    error.source().is_some_and(<dyn Error>::is::<Unanswered>)
}

/// Returns the message of the API server with its code, or else the causes of the error.
pub(crate) fn describe(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => format!("{} ({})", status.message, status.code),
        other => api_telemetry::Chain(other).to_string(),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::convert::Infallible;

    use tokio::time::{Instant, sleep};

    use super::*;
    use crate::ApiServer;

    /// An API server that rejects each request after some seconds, as a full queue does.
    fn overloaded(seconds: u64) -> ApiServer {
        let service = tower::service_fn(move |_: Request<Body>| async move {
            sleep(Duration::from_secs(seconds)).await;
            let body = Body::from(b"Too many requests, please try again later.\n".to_vec());
            let response = Response::builder().status(429).header(RETRY_AFTER, "8");
            Ok::<_, Infallible>(response.body(body).unwrap())
        });
        ApiServer::with_client(Client::new(service, "default"))
    }

    #[tokio::test(start_paused = true)]
    async fn a_late_answer_arrives_with_the_pause_from_its_header() {
        let client = overloaded(60).leased(|| Some(Duration::from_secs(1)));
        let Err(kube::Error::Api(status)) = client.apiserver_version().await else {
            panic!("no answer of the server");
        };
        assert_eq!((status.code, retry_after(&status).as_secs()), (429, 8));
        assert_eq!(status.message, "Too many requests, please try again later.");
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_ends_at_the_limit_or_with_its_connections() {
        let (api_server, began) = (overloaded(1000), Instant::now());
        let client = api_server.client();
        assert!(is_unanswered(
            &client.apiserver_version().await.unwrap_err()
        ));
        assert_eq!(began.elapsed().as_secs(), 65);
        let (answer, ()) = tokio::join!(client.apiserver_version(), async {
            sleep(Duration::from_secs(5)).await;
            api_server.reconnect();
        });
        assert!(is_unanswered(&answer.unwrap_err()));
        assert_eq!(began.elapsed().as_secs(), 70);
    }
}
