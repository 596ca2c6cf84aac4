//! What Envoy's protocols ext_authz and ext_proc have in common: the head of a call, and the messages for headers.

use api::BackendKey;
use api_snapshot::config::BackendTarget;
use http::header::{CONTENT_TYPE, HOST, TE};
use http::{HeaderName, HeaderValue, Request};
use prost::Message;

use crate::header_change::{Action, HeaderChange};

/// Entries of each list in a response.
pub(crate) const ENTRIES_MAX: usize = 100;
/// The flag for compression, and the length of a gRPC message.
pub(crate) const PREFIX_BYTES: usize = 5;

/// `google.rpc.Status`, `envoy.type.v3.HttpStatus`, and `GrpcStatus`.
#[derive(Message)]
pub(crate) struct Status {
    #[prost(int32, tag = "1")]
    pub(crate) code: i32,
}

#[derive(Message)]
pub(crate) struct HeaderValueOption {
    #[prost(message, optional, tag = "1")]
    pub(crate) header: Option<KeyValue>,
    #[prost(message, optional, tag = "2")]
    pub(crate) append: Option<bool>,
    #[prost(int32, tag = "3")]
    pub(crate) append_action: i32,
}

/// `HeaderValue`, and `QueryParameter`.
#[derive(Message)]
pub(crate) struct KeyValue {
    #[prost(string, tag = "1")]
    pub(crate) key: String,
    #[prost(string, tag = "2")]
    pub(crate) value: String,
    #[prost(bytes = "vec", tag = "3")]
    pub(crate) raw_value: Vec<u8>,
}

impl KeyValue {
    /// The value, from whichever field has it.
    pub(crate) fn bytes(&self) -> &[u8] {
        if self.raw_value.is_empty() {
            self.value.as_bytes()
        } else {
            &self.raw_value
        }
    }
}

/// The head of a gRPC call.
pub(crate) fn call_head(
    method: &'static str,
    target: &BackendTarget,
    backend: &BackendKey,
) -> http::request::Builder {
    let authority = match target.tls() {
        Some(tls) => tls.server_name.clone(),
        None => format!(
            "{}.{}.svc:{}",
            backend.name, backend.namespace, backend.port
        ),
    };
    Request::post(http::Uri::from_static(method))
        .header(HOST, authority)
        .header(CONTENT_TYPE, HeaderValue::from_static("application/grpc"))
        .header(TE, HeaderValue::from_static("trailers"))
}

/// What precedes a gRPC message with this length.
pub(crate) fn prefix(length: usize) -> [u8; PREFIX_BYTES] {
    let [a, b, c, d] = (length as u32).to_be_bytes();
    // The message is not compressed.
    [0, a, b, c, d]
}

/// A message with its prefix.
pub(crate) fn framed(message: &impl Message) -> Vec<u8> {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(PREFIX_BYTES + length);
    bytes.extend(prefix(length));
    // A vector grows, so this cannot fail.
    let _ = message.encode(&mut bytes);
    bytes
}

/// `default` applies without `append` and `append_action`. Envoy then replaces a header of the request, and appends one to the response
/// (`ext_authz_grpc_impl.cc`).
pub(crate) fn header_changes(
    options: &[HeaderValueOption],
    default: Action,
) -> Option<Vec<HeaderChange>> {
    const UNSET: i32 = 0;
    const ADD_IF_ABSENT: i32 = 1;
    const OVERWRITE_IF_EXISTS_OR_ADD: i32 = 2;
    const OVERWRITE_IF_EXISTS: i32 = 3;
    let changes = headers(options)?
        .into_iter()
        .zip(options)
        .map(|((name, value), option)| {
            let action = match (option.append, option.append_action) {
                (Some(true), _) => Action::Append,
                (None, UNSET) => default,
                (Some(false), _) | (None, OVERWRITE_IF_EXISTS_OR_ADD) => Action::Replace,
                (None, ADD_IF_ABSENT) => Action::AddIfAbsent,
                (None, OVERWRITE_IF_EXISTS) => Action::ReplaceIfPresent,
                (None, _) => return None,
            };
            Some(HeaderChange {
                action,
                name,
                value,
            })
        });
    changes.collect()
}

pub(crate) fn headers(options: &[HeaderValueOption]) -> Option<Vec<(HeaderName, HeaderValue)>> {
    let parse = |option: &HeaderValueOption| {
        let header = option.header.as_ref()?;
        Some((header.key.parse().ok()?, header.bytes().try_into().ok()?))
    };
    limited(options)?.iter().map(parse).collect()
}

pub(crate) fn limited<T>(list: &[T]) -> Option<&[T]> {
    (list.len() <= ENTRIES_MAX).then_some(list)
}
