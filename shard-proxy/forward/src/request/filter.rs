//! Applies the filters of a request and writes its new target.

use api::expression::RewriteError;
use http::request::Parts;
use http::{HeaderValue, Method, Response, StatusCode, Uri, Version};
use shard_proxy_table::CompiledFilter;

use crate::cause::Cause;
use crate::context::Connection;
use crate::filters::{RedirectFrom, change_request, change_response, changed_path, location};
use crate::http1::has_body;
use crate::respond;
use crate::response_body::ResponseBody;

/// The path of a request while filters run.
#[derive(Default)]
pub(super) struct FilteredPath {
    /// The normal form, if it differs from the path in the request.
    pub(super) normalised: Option<String>,
    /// Length of the prefix that matched; none for other matches.
    pub(super) prefix: Option<usize>,
    /// The result of the last rewrite.
    pub(super) rewritten: Option<String>,
}

impl FilteredPath {
    /// The path that the endpoint would get now, if it differs from the path in the request.
    pub(super) fn changed(&self) -> Option<&str> {
        self.rewritten.as_deref().or(self.normalised.as_deref())
    }
}

/// Applies the filters that concern the request. A redirect, a direct response or a failed filter answers it.
pub(super) fn filter(
    connection: &Connection,
    filters: &[CompiledFilter],
    target: &mut FilteredPath,
    host: &str,
    parts: &mut Parts,
) -> Result<Option<Response<ResponseBody>>, Cause> {
    for filter in filters {
        match filter {
            CompiledFilter::RequestHeaders(ops) => change_request(&mut parts.headers, ops),
            CompiledFilter::ResponseHeaders(_) => {}
            CompiledFilter::Redirect(redirect) => {
                let path = target.normalised.as_deref().unwrap_or(parts.uri.path());
                let from = RedirectFrom {
                    tls: connection.server_name.is_some() || connection.tls,
                    host,
                    public_port: connection.public_port,
                    bound: &|port, host| connection.gateway.public_port(port, host),
                    path,
                    query: parts.uri.query(),
                    prefix: target.prefix.and_then(|length| path.get(..length)),
                };
                let location = location(redirect, &from).ok_or(Cause::FilterFailed)?;
                return Ok(Some(respond::redirect(redirect.status, location)));
            }
            CompiledFilter::Rewrite(rewrite) => {
                if let Some(hostname) = &rewrite.hostname {
                    let value = HeaderValue::from_str(hostname).map_err(|_| Cause::FilterFailed)?;
                    parts.headers.insert(http::header::HOST, value);
                }
                if let Some(change) = &rewrite.path {
                    let path = target.normalised.as_deref().unwrap_or(parts.uri.path());
                    let prefix = target.prefix.and_then(|length| path.get(..length));
                    target.rewritten = Some(changed_path(change, path, prefix));
                }
            }
            CompiledFilter::PathRewrite(rewrite) => {
                let path = rewrite.apply(target.changed().unwrap_or(parts.uri.path()));
                target.rewritten = Some(path.map_err(|error| match error {
                    RewriteError::TooLong => Cause::PathTooLong,
                    RewriteError::NotNormal => Cause::BadRequest,
                })?);
            }
            CompiledFilter::DirectResponse(status, headers, body) => {
                let mut response = respond::status(*status);
                change_response(response.headers_mut(), headers);
                if has_body(parts.method == Method::HEAD, *status) {
                    *response.body_mut() = ResponseBody::full(body.clone());
                }
                return Ok(Some(response));
            }
            CompiledFilter::Fail(status) => {
                let status =
                    StatusCode::from_u16(*status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
                if status == StatusCode::INTERNAL_SERVER_ERROR {
                    return Err(Cause::FilterFailed);
                }
                return Ok(Some(respond::status(status)));
            }
        }
    }
    Ok(None)
}

/// Writes the request target for the endpoint in origin form: the matched path or its rewritten form.
pub(super) fn write_request_target(parts: &mut Parts, path: &FilteredPath) -> Result<(), Cause> {
    let new = path.changed();
    parts.version = Version::HTTP_11;
    if new.is_none() && parts.uri.scheme().is_none() && parts.uri.authority().is_none() {
        return Ok(());
    }
    parts.uri = with_path(&parts.uri, new.unwrap_or(parts.uri.path()))?;
    Ok(())
}

/// A target in origin form with the query of `uri`.
pub(super) fn with_path(uri: &Uri, path: &str) -> Result<Uri, Cause> {
    let text = match uri.query() {
        Some(query) if !path.contains('?') => format!("{path}?{query}"),
        _ if path.is_empty() => "/".to_owned(),
        _ => path.to_owned(),
    };
    Uri::try_from(text).map_err(|_| Cause::BadRequest)
}
