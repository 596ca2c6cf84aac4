//! Requests of web pages from other origins, for rules with the filter CORS or the field `cors`.
//!
//! Source: Fetch standard, "CORS protocol"; gateway-api v1 `HTTPCORSFilter`; GEP-1767.

use std::collections::BTreeSet;
use std::sync::Arc;

use http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE,
    ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN, SET_COOKIE,
};
use http::{HeaderName, HeaderValue, Method};

use super::cors::{Allowed, Cors};
use super::head::{RequestHead, ResponseHead};
use super::{Flow, Reply, refuse};
use crate::head::{Name, Value};
use crate::message::Cause;

/// The headers that a backend or a filter may have set. Those of the filter CORS replace them: browsers reject a response that
/// has two of them.
const RESPONSE_HEADERS: [HeaderName; 6] = [
    ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_ALLOW_CREDENTIALS,
    ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_HEADERS,
    ACCESS_CONTROL_EXPOSE_HEADERS,
    ACCESS_CONTROL_MAX_AGE,
];

/// What the response to a request needs. Only rules with the filter have it.
#[derive(Debug)]
pub(super) struct CrossOrigin {
    cors: Arc<Cors>,
    /// The origin of the page, if it is allowed.
    origin: Option<HeaderValue>,
    preflight: Option<Preflight>,
}

/// What a preflight request asks for.
#[derive(Debug)]
struct Preflight {
    method: HeaderValue,
    headers: Option<HeaderValue>,
}

/// Answers a preflight request, or refuses it if its origin is not allowed.
pub(super) fn on_request<'s, B>(
    cors: &Arc<Cors>,
    head: &RequestHead<'_>,
    noted: &mut Option<CrossOrigin>,
) -> Flow<'s, B> {
    let is_allowed = |origin: &Value<'_>| origin.to_str().is_ok_and(|origin| cors.allows(origin));
    let origin = head.single(&ORIGIN).filter(is_allowed).map(Value::to_owned);
    let first = |name| head.values(name).next().map(Value::to_owned);
    let can_be_preflight = head.method() == Method::OPTIONS && head.has(&ORIGIN);
    let method = can_be_preflight
        .then(|| first(&ACCESS_CONTROL_REQUEST_METHOD))
        .flatten();
    let preflight = method.map(|method| Preflight {
        method,
        headers: first(&ACCESS_CONTROL_REQUEST_HEADERS),
    });
    let flow = match (&preflight, &origin) {
        (Some(_), Some(_)) => Flow::Respond(Reply::Preflight),
        (Some(_), None) => refuse(Cause::OriginDenied),
        (None, _) => Flow::Next,
    };
    *noted = Some(CrossOrigin {
        cors: Arc::clone(cors),
        origin,
        preflight,
    });
    flow
}

impl CrossOrigin {
    /// Sets the headers of a response, also of those of the proxy itself: without them, a script cannot see that the request has
    /// failed.
    ///
    /// Requests with credentials get the headers too if credentials are not allowed. Browsers then reject responses to requests
    /// with cookies; but scripts can set `Authorization`, which does not need `allowCredentials`.
    pub(super) fn on_response(self, headers: &mut ResponseHead<'_>) {
        for name in &RESPONSE_HEADERS {
            headers.remove(name);
        }
        let cors = &self.cors;
        let origin = match cors.is_public() {
            // Equal for all requests, so that caches need only one response.
            true => Some(HeaderValue::from_static("*")),
            false => {
                // Also without an origin: a cache must not use this response for a request that has one.
                headers.add_vary("Origin");
                self.origin
            }
        };
        let Some(origin) = origin else {
            return;
        };
        headers.set(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        if cors.allow_credentials {
            let allowed = HeaderValue::from_static("true");
            headers.set(ACCESS_CONTROL_ALLOW_CREDENTIALS, allowed);
        }
        let exposed = match &cors.expose_headers {
            Allowed::Default => None,
            // With credentials, `*` is an ordinary name.
            Allowed::Any if cors.allow_credentials => names(headers),
            Allowed::Any => Some(HeaderValue::from_static("*")),
            Allowed::Listed(names) => Some(names.clone()),
        };
        if let Some(exposed) = exposed {
            headers.set(ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
        }
        if let Some(asked) = self.preflight {
            if let Some(methods) = allowed(&cors.allow_methods, Some(asked.method)) {
                headers.set(ACCESS_CONTROL_ALLOW_METHODS, methods);
            }
            if let Some(names) = allowed(&cors.allow_headers, asked.headers) {
                headers.set(ACCESS_CONTROL_ALLOW_HEADERS, names);
            }
            headers.set(ACCESS_CONTROL_MAX_AGE, cors.max_age.clone());
        }
    }
}

/// The values that the response to a preflight request lists. If all are allowed, it repeats those that the request asks for.
fn allowed(list: &Allowed, asked: Option<HeaderValue>) -> Option<HeaderValue> {
    match list {
        Allowed::Default => None,
        Allowed::Any => asked,
        Allowed::Listed(values) => Some(values.clone()),
    }
}

/// Names of all headers of a response that scripts are permitted to read.
fn names(headers: &ResponseHead<'_>) -> Option<HeaderValue> {
    let names = headers.names().filter(|name| *name != SET_COOKIE);
    let mut seen = BTreeSet::new();
    let names: Vec<&str> = names
        .filter(|name| seen.insert(*name))
        .map(Name::as_str)
        .collect();
    HeaderValue::try_from(names.join(", ")).ok()
}
