//! Authorization over HTTP. Source: gateway-api v1 `HTTPAuthConfig`.

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_LENGTH, EXPECT, HOST, SET_COOKIE};
use http::{HeaderName, Request, Response, StatusCode};

use super::{Changes, Question, Verdict, deny};
use crate::header_change::{Action, HeaderChange};
use crate::headers::{is_framing, sanitize_response};

pub(super) fn request(question: &Question<'_>, path_prefix: &str) -> http::Result<Request<Bytes>> {
    let is_sent = |name: &HeaderName| {
        name == HOST
            || name == AUTHORIZATION
            || is_listed(&question.filter.request_headers, name)
                && !is_framing(name)
                && name != EXPECT
    };
    let mut request = Request::builder()
        .method(&question.parts.method)
        .uri(format!("{path_prefix}{}", question.target));
    for (name, value) in question
        .parts
        .headers
        .iter()
        .filter(|(name, _)| is_sent(name))
    {
        request = request.header(name, value);
    }
    request
        .header(CONTENT_LENGTH, question.body.len())
        .body(question.body.clone())
}

/// `allowed` is `allowedResponseHeaders`. The backend trusts these headers, so the client's are removed even if the authorizer sends none.
pub(super) fn verdict(response: Response<Bytes>, allowed: &[String]) -> Verdict {
    let (mut head, body) = response.into_parts();
    if head.status != StatusCode::OK {
        return deny(head.status, head.headers, body);
    }
    sanitize_response(head.status, &mut head.headers);
    let is_copied = |name: &HeaderName| match allowed {
        // These describe the body of the authorizer. They would change the meaning of the client's body.
        [] => !name.as_str().starts_with("content-") && name != SET_COOKIE,
        _ => is_listed(allowed, name),
    };
    // Authelia and oauth2-proxy renew their sessions with these.
    let cookies = head
        .headers
        .get_all(SET_COOKIE)
        .iter()
        .map(|value| HeaderChange {
            action: Action::Append,
            name: SET_COOKIE,
            value: value.clone(),
        });
    let mut changes = Changes {
        response_headers: cookies.collect(),
        removed: allowed.to_vec(),
        ..Changes::default()
    };
    for (name, value) in head.headers.iter().filter(|(name, _)| is_copied(name)) {
        changes.removed.push(name.to_string());
        changes.added.append(name, value.clone());
    }
    Verdict::Allow(changes)
}

fn is_listed(names: &[String], name: &HeaderName) -> bool {
    names.iter().any(|listed| listed == name.as_str())
}
