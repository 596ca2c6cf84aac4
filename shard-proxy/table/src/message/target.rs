//! The target of a request: its validation, and the filters that change it or answer the request.

use crate::head::request::Parts;
use api::expression::RewriteError;
use api::path::{RequestPath, normalise_request};
use api_snapshot::config::Redirect;
use bytes::Bytes;
use http::{HeaderValue, StatusCode, Uri};

use super::Cause;
use super::filters::{change_request, changed_path};
use crate::{CompiledFilter, HeaderOps};

/// Validates the target of a request.
#[inline]
pub fn normal_path(parts: &Parts) -> Result<RequestPath<'_>, Cause> {
    let path = match parts.uri.path() {
        // `OPTIONS *` concerns the whole server, so no route matches it.
        "*" => return Err(Cause::NoRoute),
        raw => {
            let path = if raw.is_empty() { "/" } else { raw };
            normalise_request(path).ok_or(Cause::InvalidPath)?
        }
    };
    // As in the path: servers read other characters in different ways.
    if parts.uri.query().is_some_and(|query| !query.is_ascii()) {
        return Err(Cause::InvalidPath);
    }
    Ok(path)
}

/// The response of a filter.
#[derive(Debug, Clone, Copy)]
pub enum FilterAnswer<'f> {
    /// A redirect; see [`location`](super::filters::location).
    Redirect(&'f Redirect),
    /// A status with headers and a body.
    Direct(StatusCode, &'f HeaderOps, &'f Bytes),
    /// Only a status.
    Status(StatusCode),
}

/// The form of its path in which a request reaches the backend, unless a filter rewrites it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PathForm {
    /// The form that rules match.
    #[default]
    Normal,
    /// As the client wrote it. Signatures cover this form (RFC 9110 section 7.7).
    Sent,
}

/// The path of a request while filters run.
#[derive(Debug, Clone, Default)]
pub struct FilteredPath {
    /// The normal form, if it differs from the path in the request.
    pub normalised: Option<String>,
    /// Length of the prefix that matched; none for other matches.
    pub prefix: Option<usize>,
    /// The result of the last rewrite.
    pub rewritten: Option<String>,
    /// What the endpoint gets without a rewrite.
    pub form: PathForm,
}

impl FilteredPath {
    /// The path that the endpoint would get now, if it differs from the path in the request.
    #[inline]
    pub fn forwarded(&self) -> Option<&str> {
        match self.form {
            PathForm::Normal => self.changed(),
            PathForm::Sent => self.rewritten.as_deref(),
        }
    }

    /// The path that filters see now, if it differs from the path in the request.
    #[inline]
    pub fn changed(&self) -> Option<&str> {
        self.rewritten.as_deref().or(self.normalised.as_deref())
    }

    /// The path that the rule has matched.
    #[inline]
    pub fn matched<'a>(&'a self, parts: &'a Parts) -> &'a str {
        self.normalised.as_deref().unwrap_or(parts.uri.path())
    }

    /// The prefix that the rule has matched.
    #[inline]
    pub fn matched_prefix<'a>(&'a self, parts: &'a Parts) -> Option<&'a str> {
        self.matched(parts).get(..self.prefix?)
    }

    /// Applies the filters that concern the request, until one of them answers it.
    ///
    /// # Errors
    /// If a filter cannot be served, or cannot rewrite this path.
    #[inline]
    pub fn apply<'f>(
        &mut self,
        filters: &'f [CompiledFilter],
        parts: &mut Parts,
    ) -> Result<Option<FilterAnswer<'f>>, Cause> {
        for filter in filters {
            match filter {
                CompiledFilter::RequestHeaders(ops) => change_request(&mut parts.headers, ops),
                CompiledFilter::ResponseHeaders(_) => {}
                CompiledFilter::Redirect(to) => return Ok(Some(FilterAnswer::Redirect(to))),
                CompiledFilter::Rewrite(rewrite) => {
                    if let Some(hostname) = &rewrite.hostname {
                        let value =
                            HeaderValue::from_str(hostname).map_err(|_| Cause::FilterFailed)?;
                        parts.headers.insert(http::header::HOST, value);
                    }
                    if let Some(change) = &rewrite.path {
                        let (path, prefix) = (self.matched(parts), self.matched_prefix(parts));
                        self.rewritten = Some(changed_path(change, path, prefix));
                    }
                }
                CompiledFilter::PathRewrite(rewrite) => {
                    let path = rewrite.apply(self.changed().unwrap_or(parts.uri.path()));
                    self.rewritten = Some(path.map_err(|error| match error {
                        RewriteError::TooLong => Cause::PathTooLong,
                        RewriteError::NotNormal => Cause::BadRequest,
                    })?);
                }
                CompiledFilter::DirectResponse(status, headers, body) => {
                    return Ok(Some(FilterAnswer::Direct(*status, headers, body)));
                }
                CompiledFilter::Fail(status) => {
                    return match StatusCode::from_u16(*status) {
                        Ok(StatusCode::INTERNAL_SERVER_ERROR) | Err(_) => Err(Cause::FilterFailed),
                        Ok(status) => Ok(Some(FilterAnswer::Status(status))),
                    };
                }
            }
        }
        Ok(None)
    }
}

/// A target in origin form with the query of `uri`.
#[inline]
pub fn with_path(uri: &Uri, path: &str) -> Result<Uri, Cause> {
    let text = match uri.query() {
        Some(query) if !path.contains('?') => format!("{path}?{query}"),
        _ if path.is_empty() => "/".to_owned(),
        _ => path.to_owned(),
    };
    Uri::try_from(text).map_err(|_| Cause::BadRequest)
}
