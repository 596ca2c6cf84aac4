//! The filters that need only the head of a message, and never wait.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

use std::sync::Arc;

use api::expression::PathRewrite;
use api_snapshot::config::{DirectResponse, Filter, HeaderChanges, NameValue, Redirect, Rewrite};
use bytes::Bytes;
use http::{HeaderName, HeaderValue, StatusCode};

use crate::invalid::{InvalidValue, invalid};

/// A parsed filter.
#[derive(Debug, Clone)]
pub enum CompiledFilter {
    /// Changes the request's headers.
    RequestHeaders(HeaderOps),
    /// Changes the response's headers.
    ResponseHeaders(HeaderOps),
    /// Answers with a redirect.
    Redirect(Redirect),
    /// Changes host or path.
    Rewrite(Rewrite),
    /// Answers with a status.
    Fail(u16),
    /// Changes the path by a regular expression.
    PathRewrite(Arc<PathRewrite>),
    /// Answers with this status, these headers and this body.
    DirectResponse(StatusCode, HeaderOps, Bytes),
}

/// Parsed header changes.
#[derive(Debug, Clone, Default)]
pub struct HeaderOps {
    /// Replaced.
    pub set: Box<[(HeaderName, HeaderValue)]>,
    /// Added.
    pub add: Box<[(HeaderName, HeaderValue)]>,
    /// Removed.
    pub remove: Box<[HeaderName]>,
}

pub(crate) fn compile_filters(filters: Vec<Filter>) -> Result<Box<[CompiledFilter]>, InvalidValue> {
    filters.into_iter().map(compile_filter).collect()
}

pub(crate) fn compile_filter(filter: Filter) -> Result<CompiledFilter, InvalidValue> {
    Ok(match filter {
        Filter::RequestHeaders(changes) => {
            CompiledFilter::RequestHeaders(compile_headers(changes)?)
        }
        Filter::ResponseHeaders(changes) => {
            CompiledFilter::ResponseHeaders(compile_headers(changes)?)
        }
        Filter::Redirect(redirect) => CompiledFilter::Redirect(redirect),
        Filter::Rewrite(rewrite) => CompiledFilter::Rewrite(rewrite),
        Filter::Fail(status) => CompiledFilter::Fail(status),
        Filter::PathRewrite {
            pattern,
            substitution,
        } => {
            let rewrite = PathRewrite::new(&pattern, &substitution);
            CompiledFilter::PathRewrite(Arc::new(
                rewrite.map_err(|_| invalid("path rewrite", pattern))?,
            ))
        }
        Filter::DirectResponse(response) => {
            let (status, headers, body) = compile_response(response)?;
            CompiledFilter::DirectResponse(status, headers, body)
        }
        // A rule takes these out of its list first. In any other place they cannot run, and
        // skipping one could expose the backend.
        Filter::Cors(_)
        | Filter::Mirror(_)
        | Filter::ExternalAuth(_)
        | Filter::SessionPersistence(_)
        | Filter::BodyMatch(_)
        | Filter::BodyLimit(_)
        | Filter::WhileAsleep { .. }
        | Filter::Actions(_) => CompiledFilter::Fail(500),
    })
}

pub(crate) fn compile_response(
    response: DirectResponse,
) -> Result<(StatusCode, HeaderOps, Bytes), InvalidValue> {
    let status = StatusCode::from_u16(response.status)
        .map_err(|_| invalid("status", response.status.to_string()))?;
    let headers = compile_headers(HeaderChanges {
        add: response.headers,
        ..HeaderChanges::default()
    })?;
    Ok((status, headers, response.body.into()))
}

pub(crate) fn compile_headers(changes: HeaderChanges) -> Result<HeaderOps, InvalidValue> {
    let pairs = |pairs: Vec<NameValue>| {
        pairs
            .into_iter()
            .map(|pair| {
                let value = HeaderValue::from_str(&pair.value)
                    .map_err(|_| invalid("header value", pair.value.clone()))?;
                Ok((header_name(pair.name)?, value))
            })
            .collect::<Result<Box<[_]>, InvalidValue>>()
    };
    Ok(HeaderOps {
        set: pairs(changes.set)?,
        add: pairs(changes.add)?,
        remove: changes
            .remove
            .into_iter()
            .map(header_name)
            .collect::<Result<_, _>>()?,
    })
}

pub(crate) fn header_name(name: String) -> Result<HeaderName, InvalidValue> {
    HeaderName::from_bytes(name.as_bytes()).map_err(|_| invalid("header name", name))
}
