//! The web server of the training.

use std::convert::Infallible;

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;

/// Serves until it is cancelled.
pub(super) async fn serve(listener: TcpListener) {
    while let Ok((stream, _)) = listener.accept().await {
        let _ = stream.set_nodelay(true);
        let mut builder = http1::Builder::new();
        // Most servers spell names so.
        builder.title_case_headers(true);
        tokio::spawn(builder.serve_connection(TokioIo::new(stream), service_fn(respond)));
    }
}

/// The query ends with the size of the response, and contains `chunked` for that coding.
async fn respond(request: Request<Incoming>) -> Result<Response<Full<Bytes>>, Infallible> {
    let (head, body) = request.into_parts();
    let _ = body.collect().await;
    let query = head.uri.query().unwrap_or_default();
    let size = query.rsplit('=').next().and_then(|size| size.parse().ok());
    let mut response = Response::builder().header("content-type", "application/json");
    if query.contains("chunked") {
        response = response.header("transfer-encoding", "chunked");
    }
    if head.headers.contains_key("cookie") {
        response = response
            .header("cache-control", "private, max-age=60")
            .header("set-cookie", "seen=1; Path=/; HttpOnly")
            .header("x-served-by", "shop-7d9f8b6c5-x2k4q");
    }
    let body = Full::from(vec![b'a'; size.unwrap_or(0)]);
    Ok(response.body(body).unwrap_or_default())
}
