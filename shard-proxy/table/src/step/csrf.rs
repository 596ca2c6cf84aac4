//! `csrf`: refuses requests with which a page of another origin could change something in the name of its visitor.
//!
//! Browsers state the source of each such request, and scripts cannot change these headers. A request without them is not from a browser.
//! Sources: Fetch Metadata Request Headers; Fetch standard, "Origin header".

use api_snapshot::config::canonical_origin;
use http::header::{ORIGIN, UPGRADE};
use http::{HeaderName, Method};

use super::cors::lists_origin;
use super::head::RequestHead;

static SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// The field.
#[derive(Debug)]
pub struct Csrf {
    pub(crate) trusted_origins: Vec<String>,
}

impl Csrf {
    pub(super) fn admits(&self, head: &RequestHead<'_>) -> bool {
        // A WebSocket begins with a GET, and CORS does not apply to it.
        let is_safe = matches!(*head.method(), Method::GET | Method::HEAD | Method::OPTIONS)
            && !head.has(&UPGRADE);
        let origin = head.text(&ORIGIN);
        if is_safe || origin.is_some_and(|origin| lists_origin(&self.trusted_origins, origin)) {
            return true;
        }
        if head.has(&SEC_FETCH_SITE) {
            return matches!(head.text(&SEC_FETCH_SITE), Some("same-origin" | "none"));
        }
        // The scheme is not compared: a load balancer can end TLS without telling the shard.
        let is_own = |origin: &str| {
            let own = head.authority();
            let own = own
                .strip_suffix(":443")
                .or(own.strip_suffix(":80"))
                .unwrap_or(own);
            let authority = canonical_origin(origin).split_once("://");
            authority.is_some_and(|(_, authority)| authority.eq_ignore_ascii_case(own))
        };
        !head.has(&ORIGIN) || origin.is_some_and(is_own)
    }
}
