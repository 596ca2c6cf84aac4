//! Applies the filters of a request and writes its new target.

use bytes::Bytes;
use http::{Method, StatusCode, Version};
use shard_proxy_table::head::Response;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::target::FilterAnswer;
pub(super) use shard_proxy_table::message::target::{FilteredPath, with_path};
use shard_proxy_table::{CompiledFilter, HeaderOps};

use crate::base::cause::Cause;
use crate::filters::{RedirectFrom, change_response, location};
use crate::protocol::http1::has_body;
use crate::request::respond;
use crate::request::response_body::ResponseBody;
use crate::state::context::Connection;

/// Applies the filters that concern the request. A redirect, a direct response or a failed filter answers it.
pub(super) fn filter(
    connection: &Connection,
    filters: &[CompiledFilter],
    target: &mut FilteredPath,
    host: &str,
    parts: &mut Parts,
) -> Result<Option<Response<ResponseBody>>, Cause> {
    let answer = target.apply(filters, parts)?;
    answer
        .map(|answer| filter_response(connection, answer, target, host, parts))
        .transpose()
}

/// The response with which a filter answers a request.
pub(super) fn filter_response(
    connection: &Connection,
    answer: FilterAnswer<'_>,
    target: &FilteredPath,
    host: &str,
    parts: &Parts,
) -> Result<Response<ResponseBody>, Cause> {
    Ok(match answer {
        FilterAnswer::Redirect(redirect) => {
            let from = RedirectFrom {
                tls: connection.server_name.is_some() || connection.tls,
                host,
                public_port: connection.public_port,
                bound: &|port, host| connection.gateway.public_port(port, host),
                path: target.matched(parts),
                query: parts.uri.query(),
                prefix: target.matched_prefix(parts),
            };
            let location = location(redirect, &from).ok_or(Cause::FilterFailed)?;
            respond::redirect(redirect.status, location)
        }
        FilterAnswer::Direct(status, headers, body) => {
            direct_response(status, headers, body, parts.method == Method::HEAD)
        }
        FilterAnswer::Status(status) => respond::status(status),
    })
}

/// The fixed response of a RouteFilter.
pub(super) fn direct_response(
    status: StatusCode,
    headers: &HeaderOps,
    body: &Bytes,
    head_only: bool,
) -> Response<ResponseBody> {
    let mut response = respond::status(status);
    change_response(response.headers_mut(), headers);
    if has_body(head_only, status) {
        *response.body_mut() = ResponseBody::full(body.clone());
    }
    response
}

/// Writes the request target for the endpoint in origin form: the client's path, its normal form, or the result of a rewrite.
pub(super) fn write_request_target(parts: &mut Parts, path: &FilteredPath) -> Result<(), Cause> {
    let new = path.forwarded();
    parts.version = Version::HTTP_11;
    if new.is_none() && parts.uri.scheme().is_none() && parts.uri.authority().is_none() {
        return Ok(());
    }
    parts.uri = with_path(&parts.uri, new.unwrap_or(parts.uri.path()))?;
    Ok(())
}
