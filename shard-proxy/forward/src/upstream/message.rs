//! What the requests of clients, the calls of the shard and health checks do alike with a message.

use std::future::poll_fn;

use bytes::Bytes;
use http::header::HOST;
use http::uri::Scheme;
use http::{Uri, Version};
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::{Headers, Response};

use super::outcome::EndpointResponse;
use crate::base::cause::Cause;
use crate::protocol::request_body::Buffer;

/// Makes the host a part of the target (RFC 9113 section 8.3.1).
pub(crate) fn convert_to_http2(parts: &mut Parts) -> Result<(), Cause> {
    if parts.version == Version::HTTP_2 {
        return Ok(());
    }
    parts.version = Version::HTTP_2;
    let host = parts.headers.get(HOST).ok_or(Cause::BadRequest)?;
    let mut target = std::mem::take(&mut parts.uri).into_parts();
    // A target with a host needs a scheme. The connection sends its own.
    target.scheme = Some(Scheme::HTTP);
    target.authority = Some(host.as_bytes().try_into().map_err(|_| Cause::BadRequest)?);
    parts.headers.remove(HOST);
    parts.uri = Uri::from_parts(target).map_err(|_| Cause::BadRequest)?;
    Ok(())
}

/// Returns the complete response and its trailers.
pub(crate) async fn receive(
    response: EndpointResponse,
    mut buffer: Buffer,
) -> Result<(Response<Bytes>, Headers), Cause> {
    let EndpointResponse { head, mut body } = response;
    let mut trailers = Headers::new();
    while let Some(frame) = poll_fn(|cx| body.poll_frame(cx)).await {
        match frame.map_err(|_| Cause::UpstreamTruncated)?.into_data() {
            Ok(data) => buffer.push(&data)?,
            Err(frame) => trailers = Headers::from(&frame.into_trailers().unwrap_or_default()),
        }
    }
    body.finish();
    Ok((Response::from_parts(head, buffer.freeze()), trailers))
}
