//! The responses to HTTP requests.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use http_body::Frame;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use tokio::io::{AsyncRead, AsyncWrite};

type Body = BoxBody<Bytes, hyper::Error>;

/// Serves HTTP/1.1 or HTTP/2 until the connection ends.
pub(crate) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    name: Arc<str>,
) {
    let service = service_fn(move |request| {
        let name = Arc::clone(&name);
        async move { Ok::<_, Infallible>(respond(&name, request).await) }
    });
    let builder = auto::Builder::new(TokioExecutor::new());
    // Clients may close a connection at any time.
    let _ = builder
        .serve_connection(TokioIo::new(stream), service)
        .await;
}

async fn respond(name: &str, request: Request<Incoming>) -> Response<Body> {
    let path = request.uri().path().to_owned();
    let mut segments = path.split('/').skip(1);
    let number = |text: Option<&str>| text.and_then(|text| text.parse::<u64>().ok());
    match (segments.next(), number(segments.next())) {
        (Some("authorize"), _) => {
            let token = request
                .headers()
                .get(header::AUTHORIZATION)
                .and_then(|value| value.as_bytes().strip_prefix(b"Bearer ")?.try_into().ok());
            let mut response = Response::new(zeros(0));
            match token {
                Some(user) => {
                    response.headers_mut().insert("x-user", user);
                }
                None => *response.status_mut() = StatusCode::UNAUTHORIZED,
            }
            response
        }
        (Some("echo"), _) if request.method() != Method::GET => {
            Response::new(request.into_body().boxed())
        }
        (Some("bytes"), Some(count)) => Response::new(zeros(count)),
        (Some("status"), Some(code)) => {
            let mut response = describe(name, request).await;
            let code = u16::try_from(code)
                .ok()
                .and_then(|code| StatusCode::from_u16(code).ok());
            *response.status_mut() = code.unwrap_or(StatusCode::BAD_REQUEST);
            response
        }
        (Some("delay"), Some(ms)) => {
            tokio::time::sleep(Duration::from_millis(ms.min(600_000))).await;
            describe(name, request).await
        }
        _ if is_grpc(&request) => empty_message(name),
        _ => describe(name, request).await,
    }
}

fn is_grpc(request: &Request<Incoming>) -> bool {
    let content_type = request.headers().get(header::CONTENT_TYPE);
    content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/grpc"))
}

/// A message without fields is valid for each type of protobuf.
fn empty_message(name: &str) -> Response<Body> {
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from(0));
    let frames = [
        Frame::data(Bytes::from_static(&[0; 5])),
        Frame::trailers(trailers),
    ];
    let mut response = Response::new(BodyExt::boxed(StreamBody::new(futures::stream::iter(
        frames.map(Ok),
    ))));
    let headers = response.headers_mut();
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/grpc"),
    );
    if let Ok(name) = name.parse() {
        headers.insert("x-backend", name);
    }
    response
}

async fn describe(name: &str, request: Request<Incoming>) -> Response<Body> {
    let (parts, body) = request.into_parts();
    let mut headers: BTreeMap<String, String> = BTreeMap::new();
    for (header, value) in &parts.headers {
        let value = String::from_utf8_lossy(value.as_bytes());
        headers
            .entry(header.to_string())
            .and_modify(|all| {
                all.push_str(", ");
                all.push_str(&value);
            })
            .or_insert_with(|| value.into_owned());
    }
    let length = body
        .into_data_stream()
        .fold(0, |length, data| async move {
            length + data.map_or(0, |data| data.len())
        })
        .await;
    let host = parts
        .uri
        .authority()
        .map(ToString::to_string)
        .or_else(|| headers.get("host").cloned());
    let description = serde_json::json!({
        "backend": name,
        "method": parts.method.as_str(),
        "path": parts.uri.path_and_query().map_or("", |path| path.as_str()),
        "version": format!("{:?}", parts.version),
        "host": host,
        "headers": headers,
        "bodyBytes": length,
    });
    let mut text = description.to_string();
    text.push('\n');
    let mut response = Response::new(
        Full::new(Bytes::from(text))
            .map_err(|never| match never {})
            .boxed(),
    );
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    response
}

fn zeros(count: u64) -> Body {
    const CHUNK: u64 = 16 * 1024;
    static ZEROS: [u8; CHUNK as usize] = [0; CHUNK as usize];
    let chunks = count.div_ceil(CHUNK);
    let stream = futures::stream::iter(0..chunks).map(move |chunk| {
        let length = CHUNK.min(count - chunk * CHUNK) as usize;
        Ok(Frame::data(Bytes::from_static(&ZEROS[..length])))
    });
    BodyExt::boxed(StreamBody::new(stream))
}
