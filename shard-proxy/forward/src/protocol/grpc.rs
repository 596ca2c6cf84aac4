//! gRPC: the status of calls, and the time limits of clients.
//!
//! A call has its own status, in the trailers of the response, next to the one of HTTP. Sources: gRPC over HTTP/2; "HTTP to gRPC Status Code
//! Mapping"; "Status codes and their use in gRPC".

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};
use shard_proxy_table::head::{Headers, Response};

use crate::base::cause::Cause;
use crate::protocol::http2::Reason;

static GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");
static GRPC_MESSAGE: HeaderName = HeaderName::from_static("grpc-message");
static GRPC_TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");

const ESCAPED_IN_MESSAGE: &AsciiSet = &CONTROLS.add(b'%');
/// The part of a body that becomes a message. Many clients accept only 8 KiB of metadata, and the encoding can triple it.
const MESSAGE_BYTES_MAX: usize = 1024;

/// The status of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Code {
    Cancelled = 1,
    Unknown = 2,
    DeadlineExceeded = 4,
    PermissionDenied = 7,
    ResourceExhausted = 8,
    Unimplemented = 12,
    Internal = 13,
    Unavailable = 14,
    Unauthenticated = 16,
}

impl Code {
    /// The status for a failure: that of its HTTP status, unless another one is more precise.
    pub(crate) fn of(cause: Cause) -> Self {
        match cause {
            // gateway-api v1 `GRPCRouteRule.backendRefs`.
            Cause::InvalidBackend | Cause::NoBackend => Self::Unavailable,
            Cause::CallDeadline
            | Cause::UpstreamTimeout
            | Cause::ClientTimeout
            | Cause::WakeTimeout => Self::DeadlineExceeded,
            Cause::Overflow
            | Cause::OverBudget
            | Cause::RateLimited
            | Cause::Resolving
            | Cause::HeadTooLarge
            | Cause::UpstreamOverloaded
            | Cause::BodyTooLarge => Self::ResourceExhausted,
            Cause::NotServed | Cause::NoUpgrade => Self::Unimplemented,
            Cause::FilterFailed
            | Cause::PolicyFailed
            | Cause::UpstreamProtocol
            | Cause::UpstreamReset
            | Cause::Loop => Self::Internal,
            Cause::DownstreamClosed | Cause::UpstreamCancelled => Self::Cancelled,
            other => Self::of_http(other.status()),
        }
    }

    /// Source: "HTTP to gRPC Status Code Mapping", which clients apply to responses without a status of their own.
    fn of_http(status: StatusCode) -> Self {
        match status.as_u16() {
            400 => Self::Internal,
            401 => Self::Unauthenticated,
            403 => Self::PermissionDenied,
            404 => Self::Unimplemented,
            429 | 502..=504 => Self::Unavailable,
            _ => Self::Unknown,
        }
    }
}

/// The cause for an endpoint's RST_STREAM; `None` if the endpoint has not processed the request. Source: gRPC over HTTP/2, "Errors".
pub(crate) fn cause_of_reset(reason: Reason) -> Option<Cause> {
    match reason {
        Reason::REFUSED_STREAM => None,
        Reason::CANCEL => Some(Cause::UpstreamCancelled),
        Reason::ENHANCE_YOUR_CALM => Some(Cause::UpstreamOverloaded),
        _ => Some(Cause::UpstreamReset),
    }
}

/// The trailers for a response that fails after its head was sent.
pub(crate) fn trailers(cause: Cause) -> HeaderMap {
    let mut trailers = Headers::new();
    set_status(&mut trailers, cause);
    trailers.to_map().unwrap_or_default()
}

/// Sets the status of a call that has failed, and its message.
pub(crate) fn set_status(headers: &mut Headers, cause: Cause) {
    headers.insert(&GRPC_STATUS, HeaderValue::from(Code::of(cause) as u16));
    let text = match cause.text().trim_end() {
        "" => "the response is not complete",
        text => text,
    };
    // The message is percent-encoded. Our texts are ASCII.
    if let Ok(text) = HeaderValue::try_from(text.replace('%', "%25")) {
        headers.insert(&GRPC_MESSAGE, text);
    }
}

/// Sets the status of a call that corresponds to an HTTP status.
pub(crate) fn set_http_status(headers: &mut Headers, status: StatusCode) {
    headers.insert(
        &GRPC_STATUS,
        HeaderValue::from(Code::of_http(status) as u16),
    );
}

/// Sets the status and the message of a call that a processor has answered, as Envoy does. The status is `code`, the header, or that of
/// the HTTP status. The message is the body, the header, or our text.
pub(crate) fn set_status_of_reply(reply: &mut Response<Bytes>, code: Option<u8>) {
    let code = code.or_else(|| status(reply.headers()));
    let code = code.unwrap_or(Code::of_http(reply.status()) as u8);
    let body = &reply.body()[..reply.body().len().min(MESSAGE_BYTES_MAX)];
    let message = percent_encode(body, ESCAPED_IN_MESSAGE).to_string();
    let headers = reply.headers_mut();
    match HeaderValue::try_from(message.trim()) {
        Ok(message) if !message.is_empty() => headers.insert(&GRPC_MESSAGE, message),
        _ if headers.contains_key(&GRPC_MESSAGE) => {}
        _ => set_status(headers, Cause::ProcessorAnswered),
    }
    headers.insert(&GRPC_STATUS, HeaderValue::from(u16::from(code)));
}

/// The status of a call in the trailers of an endpoint.
pub(crate) fn status_of_trailers(trailers: &HeaderMap) -> Option<u8> {
    trailers.get(&GRPC_STATUS)?.to_str().ok()?.parse().ok()
}

/// The status of a call in the headers of a response that has no trailers.
pub(crate) fn status(headers: &Headers) -> Option<u8> {
    headers.get(&GRPC_STATUS)?.to_str().ok()?.parse().ok()
}

/// The time that the client gives the call; `None` without a valid limit.
pub(crate) fn timeout(headers: &Headers) -> Option<Duration> {
    let text = headers.get(&GRPC_TIMEOUT)?.to_str().ok()?;
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    if !(1..=8).contains(&digits.len()) || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let count: u64 = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(count * 3600),
        "M" => Duration::from_secs(count * 60),
        "S" => Duration::from_secs(count),
        "m" => Duration::from_millis(count),
        "u" => Duration::from_micros(count),
        "n" => Duration::from_nanos(count),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_parsed_as_specified() {
        let of = |text: &'static str| {
            let value = HeaderValue::from_static(text);
            timeout(&Headers::from_iter([(GRPC_TIMEOUT.clone(), value)]))
        };
        for (text, expected) in [
            ("1H", Some(Duration::from_secs(3600))),
            ("99999999H", Some(Duration::from_secs(99_999_999 * 3600))),
            ("2M", Some(Duration::from_secs(120))),
            ("0S", Some(Duration::ZERO)),
            ("250m", Some(Duration::from_millis(250))),
            ("7u", Some(Duration::from_micros(7))),
            ("7n", Some(Duration::from_nanos(7))),
            ("123456789S", None),
            ("S", None),
            ("", None),
            ("+1S", None),
            ("1", None),
            ("1s", None),
        ] {
            assert_eq!(of(text), expected, "{text}");
        }
    }

    #[test]
    fn each_cause_has_a_status_and_a_message() {
        for cause in Cause::ALL {
            let trailers = trailers(*cause);
            assert!(status_of_trailers(&trailers).is_some_and(|code| (1..=16).contains(&code)));
            let message = trailers.get(&GRPC_MESSAGE).map(HeaderValue::as_bytes);
            assert!(message.is_some_and(|text| !text.is_empty()), "{cause:?}");
        }
        assert_eq!(Code::of(Cause::NoRoute), Code::Unimplemented);
        assert_eq!(Code::of(Cause::NoEndpoint), Code::Unavailable);
        assert_eq!(Code::of(Cause::AddressDenied), Code::PermissionDenied);
    }
}
