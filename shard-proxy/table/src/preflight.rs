//! Preflight requests: which rule responds to them.

use crate::head::{Headers, Value};
use http::Method;
use http::header::{ACCESS_CONTROL_REQUEST_METHOD, ORIGIN};

use crate::request::RequestView;
use crate::table::{Outcome, SubTable};

/// The method that a preflight request asks about; `None` for other requests.
#[inline]
pub fn preflight_method<'r>(method: &Method, headers: &'r Headers) -> Option<Value<'r>> {
    if *method != Method::OPTIONS || !headers.contains_key(ORIGIN) {
        return None;
    }
    headers.get(ACCESS_CONTROL_REQUEST_METHOD)
}

impl<B> SubTable<B> {
    /// The method under which a preflight request is routed. `None`: as any other request.
    ///
    /// If the rule for the requested method has the filter CORS, it responds, although it may not match OPTIONS. If it has no such
    /// filter, its backend responds: a rule for OPTIONS must not permit a request that another rule serves. Without the filter in
    /// either rule, the request is routed as OPTIONS, so that backends can respond to preflight requests themselves.
    #[inline]
    pub fn preflight(&self, port: u16, request: &RequestView<'_>) -> Option<Method> {
        let method = preflight_method(request.method, request.headers)?;
        let method = Method::from_bytes(method.as_bytes()).ok()?;
        let requested = RequestView {
            method: &method,
            ..*request
        };
        let has_filter =
            |outcome| matches!(outcome, Outcome::Matched(found) if self.answers_preflight(&found));
        let Outcome::Matched(found) = self.route(port, &requested) else {
            return None;
        };
        let is_decided = self.answers_preflight(&found) || has_filter(self.route(port, request));
        is_decided.then_some(method)
    }
}
