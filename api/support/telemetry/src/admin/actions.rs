//! Requests that change something or return more than every reader may see. They need a token.

use std::pin::Pin;
use std::time::Duration;

use http::{Request, StatusCode, header};
use http_body_util::{BodyExt, Limited};
use hyper::body::{Bytes, Incoming};

use super::Reply;

/// Time for the body of a request.
const BODY_TIMEOUT: Duration = Duration::from_secs(300);
/// Time and size for a query in a body. Percent-encoding can triple the size of the objects of a preview.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
const QUERY_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A future of a method of [`Actions`].
pub type PendingAction<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The POST requests of an admin endpoint.
pub trait Actions: Send + Sync + 'static {
    /// Whether the bearer of this token may act, or why that is unknown. The body is read only afterwards.
    fn permits<'a>(&'a self, token: &'a str) -> PendingAction<'a, Result<bool, String>>;

    /// Whether a POST to this path is a GET whose query is too long for a URL. Its body is the query, and it needs no token.
    fn is_query(&self, path: &str) -> bool;

    /// Largest size of a body, bytes.
    fn body_bytes_max(&self) -> usize;

    /// Runs the action at a path.
    fn run<'a>(&'a self, path: &'a str, body: Bytes) -> PendingAction<'a, Reply>;
}

/// The body of a POST for which [`Actions::is_query`] holds.
pub(super) async fn query(body: Incoming) -> Result<String, Reply> {
    let body = tokio::time::timeout(QUERY_TIMEOUT, Limited::new(body, QUERY_BYTES_MAX).collect());
    let text = body.await.ok().and_then(Result::ok);
    let text = text.and_then(|body| String::from_utf8(body.to_bytes().into()).ok());
    text.ok_or_else(|| {
        let text = format!("the query is incomplete, or has more than {QUERY_BYTES_MAX} bytes\n");
        Reply::text(StatusCode::BAD_REQUEST, text)
    })
}

pub(super) async fn run(actions: &dyn Actions, request: Request<Incoming>) -> Reply {
    let (head, body) = request.into_parts();
    let token = head.headers.get(header::AUTHORIZATION);
    let token = token.and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    let Some(token) = token else {
        return Reply::text(
            StatusCode::METHOD_NOT_ALLOWED,
            "use GET, or a command of `shardway`\n",
        );
    };
    match actions.permits(token).await {
        Ok(true) => {}
        Ok(false) => {
            return Reply::text(
                StatusCode::FORBIDDEN,
                "the token is not permitted; another command may have run at the same time\n",
            );
        }
        Err(cause) => {
            return Reply::text(
                StatusCode::SERVICE_UNAVAILABLE,
                format!("the token cannot be checked: {cause}\n"),
            );
        }
    }
    let bytes_max = actions.body_bytes_max();
    match tokio::time::timeout(BODY_TIMEOUT, Limited::new(body, bytes_max).collect()).await {
        Ok(Ok(body)) => actions.run(head.uri.path(), body.to_bytes()).await,
        _ => Reply::text(
            StatusCode::BAD_REQUEST,
            format!("the body is incomplete, or has more than {bytes_max} bytes\n"),
        ),
    }
}
