//! Responses of the proxy itself.

use std::cell::RefCell;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use http::{HeaderValue, StatusCode, header};
use shard_proxy_table::head::Response;

use crate::base::cause::Cause;
use crate::request::response_body::ResponseBody;

/// The response for a cause: its status and one line of text, without details of the endpoint.
pub(crate) fn failed(cause: Cause) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::full(Bytes::from_static(
        cause.text().as_bytes(),
    )));
    *response.status_mut() = cause.status();
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("text/plain; charset=utf-8"),
    );
    let seconds = match cause {
        Cause::OverBudget | Cause::PasswordsBusy => "1",
        Cause::Overloaded => "2",
        Cause::WakeOverflow => "5",
        _ => return response,
    };
    response
        .headers_mut()
        .insert(header::RETRY_AFTER, HeaderValue::from_static(seconds));
    response
}

/// A redirect.
pub(crate) fn redirect(status: u16, location: HeaderValue) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::empty());
    *response.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::FOUND);
    response.headers_mut().insert(header::LOCATION, location);
    response
}

/// A status without a body.
pub(crate) fn status(status: StatusCode) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::empty());
    *response.status_mut() = status;
    response
}

/// The response to a preflight request, without its headers. Not 204, which some old browsers reject.
pub(crate) fn preflight() -> Response<ResponseBody> {
    status(StatusCode::OK)
}

/// The current time for the Date header, which forwarded responses need (RFC 9110 section 6.6.1).
pub(crate) fn date() -> HeaderValue {
    thread_local! {
        /// The second for which the value was created.
        static LAST: RefCell<(u64, HeaderValue)> =
            const { RefCell::new((0, HeaderValue::from_static(""))) };
    }
    let now = SystemTime::now();
    let second = now
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs());
    LAST.with_borrow_mut(|last| {
        if last.0 != second
            && let Ok(value) = HeaderValue::try_from(httpdate::fmt_http_date(now))
        {
            *last = (second, value);
        }
        last.1.clone()
    })
}
