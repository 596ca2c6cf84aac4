//! Refuses requests that another site has caused, and adds the headers that confine the page.

use std::sync::Arc;

use api_telemetry::admin::CDN_LOOP;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header::{CACHE_CONTROL, ORIGIN};
use http::{HeaderMap, HeaderValue, Uri};

use crate::failure::{Failure, Result};
use crate::hosts::{host, is_loopback, origin};
use crate::state;

const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'self'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    // With `no-referrer`, some browsers send `Origin: null` to the console itself.
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
];

pub(crate) async fn check(
    State(state): State<Arc<state::State>>,
    request: Request,
    next: Next,
) -> Response {
    let url = state.login.as_ref().and_then(|login| login.url.as_ref());
    let checked = check_head(
        request.headers(),
        request.uri().path(),
        url,
        state.login.is_some(),
    );
    let mut response = match checked {
        Ok(()) => next.run(request).await,
        Err(failure) => failure.into_response(),
    };
    let headers = response.headers_mut();
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers
        .entry(CACHE_CONTROL)
        .or_insert(HeaderValue::from_static("no-store"));
    state.metrics.responded(response.status());
    response
}

fn check_head(headers: &HeaderMap, path: &str, url: Option<&Uri>, has_login: bool) -> Result<()> {
    // A page of any site can reach 127.0.0.1 under a name of its own.
    let host =
        host(headers).ok_or_else(|| Failure::invalid("the request has no valid Host header"))?;
    let is_public = url
        .and_then(Uri::host)
        .is_some_and(|own| own.eq_ignore_ascii_case(host.host()));
    if !is_public && !is_loopback(host.host()) {
        return Err(Failure::forbidden(match has_login {
            true => {
                "the console does not have this host name; set --url, or console.url in the chart"
            }
            false => "open the console as http://localhost:PORT/",
        }));
    }
    // Without a login, a route to the console's port would give the clients of a Gateway this user's rights.
    if !has_login && headers.contains_key(CDN_LOOP) {
        return Err(Failure::forbidden(
            "routes must not reach a console without a login",
        ));
    }
    // Any site can link to a page, and the issuer redirects to the callback. Neither changes anything by itself.
    if !path.starts_with("/api") {
        return Ok(());
    }
    let own_origins = [
        url.filter(|_| is_public).map(origin),
        is_loopback(host.host()).then(|| format!("http://{host}")),
    ];
    let is_own = |value: &HeaderValue| own_origins.iter().flatten().any(|own| value == own);
    let is_from_page = |value: &HeaderValue| value == "same-origin" || value == "none";
    match headers.get_all(ORIGIN).iter().all(is_own)
        && headers.get_all("sec-fetch-site").iter().all(is_from_page)
    {
        true => Ok(()),
        false => Err(Failure::forbidden("the request comes from another site")),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn only_the_console_s_own_page_reaches_the_api() {
        let url = Uri::from_static("https://Console.test:443/");
        for (lines, url, expected) in [
            ("host localhost:7180", None, true),
            (
                "host [::1]:7180|origin http://[::1]:7180|sec-fetch-site same-origin",
                None,
                true,
            ),
            ("host rebound.test:7180", None, false),
            ("host shop.localhost:7180", None, false),
            (
                "host localhost:7180|origin http://localhost:7080",
                None,
                false,
            ),
            ("host localhost:7180|origin null", None, false),
            ("host localhost:7180|sec-fetch-site same-site", None, false),
            ("host localhost:7180|cdn-loop shardway", None, false),
            ("origin http://localhost", None, false),
            (
                "host console.test|origin https://console.test|cdn-loop shardway",
                Some(&url),
                true,
            ),
            (
                "host console.test|origin http://console.test",
                Some(&url),
                false,
            ),
            (
                "host localhost:1|origin http://localhost:1",
                Some(&url),
                true,
            ),
            (
                "host localhost:1|origin https://console.test",
                Some(&url),
                false,
            ),
        ] {
            let pairs = lines.split('|').map(|line| line.split_once(' ').unwrap());
            let headers = HeaderMap::from_iter(
                pairs.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())),
            );
            let checked = check_head(&headers, "/api/v1/save", url, url.is_some());
            assert_eq!(checked.is_ok(), expected, "{lines}");
        }
    }
}
