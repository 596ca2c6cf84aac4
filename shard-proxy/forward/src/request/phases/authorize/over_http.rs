//! Authorization over HTTP. Source: gateway-api v1 `HTTPAuthConfig`; for `url`, the module `auth_request` of nginx as ingress-nginx uses it.

use api_snapshot::config::CONTROL_HEADERS;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONNECTION, CONTENT_LENGTH, EXPECT, HOST, SET_COOKIE};
use http::{HeaderValue, Request, StatusCode};
use shard_proxy_table::head::{Headers, Name, Response};

use super::{Changes, Question, Verdict, deny};
use crate::header_change::{Action, HeaderChange};
use crate::headers::{is_framing, remove_with_aliases, sanitize_response};

pub(super) fn request(question: &Question<'_>, path_prefix: &str) -> http::Result<Request<Bytes>> {
    if let Some(target) = &question.values.exact_target {
        return forward_auth_request(question, target);
    }
    let is_sent = |name: Name<'_>| {
        name == HOST
            || name == AUTHORIZATION
            // With `host`, nothing else names the client's host.
            || name.as_str() == "x-forwarded-host" && question.options.is_some_and(|options| options.host.is_some())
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
        .filter(|(name, _)| is_sent(*name))
    {
        request = request.header(name.to_owned(), value.to_owned());
    }
    request
        .header(CONTENT_LENGTH, question.body.len())
        .body(question.body.clone())
}

/// A GET for one fixed target. It has the client's headers, and describes the request as nginx and Traefik do.
fn forward_auth_request(question: &Question<'_>, own_target: &str) -> http::Result<Request<Bytes>> {
    let listed = &question.filter.request_headers;
    // A condition or a range could turn the verdict into 304 or 416.
    let is_about_body = |name: &str| {
        name.starts_with("content-")
            || name.starts_with("if-")
            || matches!(name, "expect" | "range" | "accept-encoding")
    };
    let is_sent = |name: Name<'_>| match name.as_str() {
        "host" | "authorization" | "cookie" => true,
        text if text.starts_with("x-forwarded-") => true,
        text => {
            (listed.is_empty() || is_listed(listed, name))
                && !is_framing(name)
                && !is_about_body(text)
        }
    };
    let mut headers = Headers::new();
    for (name, value) in question
        .parts
        .headers
        .iter()
        .filter(|(name, _)| is_sent(*name))
    {
        headers.append(name, value);
    }
    let (method, target) = (
        question.parts.method.to_string(),
        question.target.to_string(),
    );
    for (name, value) in [
        ("x-original-url", format!("{}{target}", question.origin)),
        ("x-original-uri", target.clone()),
        ("x-forwarded-uri", target),
        ("x-original-method", method.clone()),
        ("x-forwarded-method", method),
        ("x-real-ip", question.client.ip().to_string()),
    ] {
        remove_with_aliases(&mut headers, name);
        headers.insert(name, HeaderValue::try_from(value)?);
    }
    for (name, value) in question
        .values
        .headers
        .iter()
        .filter(|(name, _)| name != HOST && !is_framing(name))
    {
        remove_with_aliases(&mut headers, name.as_str());
        if !value.is_empty() {
            headers.insert(name, value);
        }
    }
    let lines = headers.iter();
    lines
        .fold(Request::get(own_target), |request, (name, value)| {
            request.header(name.to_owned(), value.to_owned())
        })
        .body(Bytes::new())
}

/// `allowed` is `allowedResponseHeaders`. The backend trusts these headers, so the client's are removed even if the authorizer sends none.
pub(super) fn verdict(
    question: &Question<'_>,
    response: Response<Bytes>,
    allowed: &[String],
) -> Verdict {
    let ((mut head, body), options) = (response.into_parts(), question.options);
    let allows_any_success = options.is_some_and(|options| options.allows_any_success);
    if head.status != StatusCode::OK && !(allows_any_success && head.status.is_success()) {
        return deny(head.status, head.headers, body);
    }
    let (is_filter, copies_only_listed) = (options.is_none(), question.filter.copies_only_listed);
    let mut removed = allowed.to_vec();
    if copies_only_listed {
        removed.extend(stated_names(&head.headers));
    }
    let nominated = nominated_names(&head.headers);
    sanitize_response(head.status, &mut head.headers);
    let is_copied = |name: Name<'_>| match allowed {
        _ if is_filter && (is_control(name.as_str()) || is_listed(&nominated, name)) => false,
        _ if is_listed(allowed, name) => true,
        // An authorizer can echo headers such as Authorization. The request keeps what it has confirmed.
        _ if copies_only_listed => {
            is_listed(&removed, name)
                && has_same_lines(&question.parts.headers, &head.headers, name)
        }
        // These describe the body of the authorizer. They would change the meaning of the client's body.
        [] if is_filter => !name.as_str().starts_with("content-") && name != SET_COOKIE,
        _ => false,
    };
    // Authelia and oauth2-proxy renew their sessions with these.
    let is_for_client = |name: Name<'_>| {
        options.map_or(name == SET_COOKIE, |options| {
            is_listed(&options.client_headers, name)
        })
    };
    let for_client = head.headers.iter().filter(|(name, _)| is_for_client(*name));
    let for_client = for_client.map(|(name, value)| HeaderChange {
        action: Action::Append,
        name: name.to_owned(),
        value: value.to_owned(),
    });
    let mut changes = Changes {
        response_headers: for_client.collect(),
        ..Changes::default()
    };
    for (name, value) in head.headers.iter().filter(|(name, _)| is_copied(*name)) {
        changes.removed.push(name.to_string());
        changes.added.append(name, value);
    }
    changes.removed.append(&mut removed);
    Verdict::Allow(changes)
}

/// The headers in which an authorizer may have stated something about the client. A backend could
/// take the client's header of such a name for that of the authorizer.
fn stated_names(response: &Headers) -> impl Iterator<Item = String> {
    // In a request and in a response alike, these describe only their own message.
    let describes_message = |name: &str| {
        name.starts_with("content-")
            || matches!(
                name,
                "cache-control"
                    | "date"
                    | "pragma"
                    | "priority"
                    | "traceparent"
                    | "tracestate"
                    | "via"
                    | "x-request-id"
            )
    };
    let names = response.iter().map(|(name, _)| name.to_string());
    names.filter(move |name| !describes_message(name) && !is_control(name))
}

/// The lower-case names that `Connection` lists.
fn nominated_names(response: &Headers) -> Vec<String> {
    let mut names = Vec::new();
    for line in response.get_all(CONNECTION) {
        let line = String::from_utf8_lossy(line.as_bytes());
        names.extend(line.split(',').map(|name| name.trim().to_ascii_lowercase()));
    }
    names
}

/// Some servers read `_` in a name as `-`.
fn is_control(name: &str) -> bool {
    CONTROL_HEADERS.contains(&name.replace('_', "-").as_str())
}

fn has_same_lines(request: &Headers, response: &Headers, name: Name<'_>) -> bool {
    let [of_request, of_response] =
        [request, response].map(|headers| headers.get_all(name).map(|value| value.as_bytes()));
    of_request.eq(of_response)
}

fn is_listed(names: &[String], name: Name<'_>) -> bool {
    names.iter().any(|listed| listed == name.as_str())
}
