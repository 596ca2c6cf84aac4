//! The fields of `envoy.service.ext_proc.v3` that we use. `cargo xtask suites processors` checks these numbers with Envoy's own library.

use prost::encoding::{DecodeContext, WireType, decode_key, skip_field};
use prost::{Message, decode_length_delimiter};

use crate::request::envoy::{HeaderValueOption, KeyValue, Status};

/// Without `request_body`, which [`super::encode::request_body`] writes.
#[derive(Message)]
pub(super) struct ProcessingRequest {
    #[prost(message, optional, tag = "2")]
    pub(super) request_headers: Option<HttpHeaders>,
    #[prost(message, optional, tag = "3")]
    pub(super) response_headers: Option<HttpHeaders>,
    #[prost(message, optional, tag = "8")]
    pub(super) metadata_context: Option<Metadata>,
    #[prost(message, repeated, tag = "9")]
    pub(super) attributes: Vec<NamedStruct>,
    #[prost(message, optional, tag = "11")]
    pub(super) protocol_config: Option<ProtocolConfiguration>,
}

#[derive(Message)]
pub(super) struct HttpHeaders {
    #[prost(message, optional, tag = "1")]
    pub(super) headers: Option<HeaderMap>,
    #[prost(bool, tag = "3")]
    pub(super) end_of_stream: bool,
}

#[derive(Message)]
pub(super) struct HeaderMap {
    #[prost(message, repeated, tag = "1")]
    pub(super) headers: Vec<KeyValue>,
}

#[derive(Message)]
pub(super) struct Metadata {
    #[prost(message, repeated, tag = "1")]
    pub(super) filter_metadata: Vec<NamedStruct>,
}

/// An entry of a map of `google.protobuf.Struct`. A map is encoded as the list of its entries.
#[derive(Message)]
pub(super) struct NamedStruct {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(message, optional, tag = "2")]
    pub(super) value: Option<Struct>,
}

#[derive(Message)]
pub(super) struct Struct {
    #[prost(message, repeated, tag = "1")]
    pub(super) fields: Vec<NamedValue>,
}

#[derive(Message)]
pub(super) struct NamedValue {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(message, optional, tag = "2")]
    pub(super) value: Option<Value>,
}

#[derive(Message)]
pub(super) struct Value {
    #[prost(string, optional, tag = "3")]
    pub(super) string_value: Option<String>,
}

#[derive(Message)]
pub(super) struct ProtocolConfiguration {
    #[prost(int32, tag = "1")]
    pub(super) request_body_mode: i32,
}

#[derive(Message)]
pub(super) struct ProcessingResponse {
    #[prost(message, optional, tag = "1")]
    pub(super) request_headers: Option<PhaseResponse>,
    #[prost(message, optional, tag = "2")]
    pub(super) response_headers: Option<PhaseResponse>,
    #[prost(message, optional, tag = "3")]
    pub(super) request_body: Option<PhaseResponse>,
    #[prost(message, optional, tag = "7")]
    pub(super) immediate_response: Option<ImmediateResponse>,
    #[prost(message, optional, tag = "8")]
    pub(super) dynamic_metadata: Option<StructKeys>,
    #[prost(message, optional, tag = "9")]
    pub(super) mode_override: Option<ProcessingMode>,
    #[prost(message, optional, tag = "10")]
    pub(super) override_message_timeout: Option<()>,
    #[prost(message, optional, tag = "11")]
    pub(super) streamed_immediate_response: Option<()>,
}

/// A `google.protobuf.Struct` of which only the number of fields is read.
#[derive(Message)]
pub(super) struct StructKeys {
    #[prost(message, repeated, tag = "1")]
    pub(super) fields: Vec<()>,
}

#[derive(Message)]
pub(super) struct ProcessingMode {
    #[prost(int32, tag = "2")]
    pub(super) response_header_mode: i32,
    #[prost(int32, tag = "3")]
    pub(super) request_body_mode: i32,
    #[prost(int32, tag = "4")]
    pub(super) response_body_mode: i32,
    #[prost(int32, tag = "5")]
    pub(super) request_trailer_mode: i32,
    #[prost(int32, tag = "6")]
    pub(super) response_trailer_mode: i32,
}

/// `HeadersResponse`, and `BodyResponse`.
#[derive(Message)]
pub(super) struct PhaseResponse {
    #[prost(message, optional, tag = "1")]
    pub(super) response: Option<CommonResponse>,
}

#[derive(Message)]
pub(super) struct CommonResponse {
    #[prost(int32, tag = "1")]
    pub(super) status: i32,
    #[prost(message, optional, tag = "2")]
    pub(super) header_mutation: Option<HeaderMutation>,
    #[prost(message, optional, tag = "3")]
    pub(super) body_mutation: Option<BodyMutation>,
    #[prost(bool, tag = "5")]
    pub(super) clear_route_cache: bool,
}

#[derive(Message)]
pub(super) struct HeaderMutation {
    #[prost(message, repeated, tag = "1")]
    pub(super) set_headers: Vec<HeaderValueOption>,
    #[prost(string, repeated, tag = "2")]
    pub(super) remove_headers: Vec<String>,
}

#[derive(Message)]
pub(super) struct BodyMutation {
    #[prost(bytes = "vec", optional, tag = "1")]
    pub(super) body: Option<Vec<u8>>,
    #[prost(bool, tag = "2")]
    pub(super) clear_body: bool,
    #[prost(message, optional, tag = "3")]
    pub(super) streamed_response: Option<()>,
}

#[derive(Message)]
pub(super) struct ImmediateResponse {
    #[prost(message, optional, tag = "1")]
    pub(super) status: Option<Status>,
    #[prost(message, optional, tag = "2")]
    pub(super) headers: Option<HeaderMutation>,
    #[prost(bytes = "vec", tag = "3")]
    pub(super) body: Vec<u8>,
    #[prost(message, optional, tag = "4")]
    pub(super) grpc_status: Option<Status>,
}

/// The bytes of an encoded `ProcessingResponse` that are not in a body. Decoding them can need fifty
/// times their size, but a body needs only its own.
pub(super) fn bytes_beside_bodies(message: &[u8]) -> usize {
    const BODIES: [&[u32]; 4] = [&[1, 1, 3, 1], &[2, 1, 3, 1], &[3, 1, 3, 1], &[7, 3]];
    let in_bodies = BODIES.iter().map(|tags| bytes_at(message, tags));
    message.len() - in_bodies.sum::<usize>()
}

/// The size of the values at a path of nested fields. It stops at a malformed field.
fn bytes_at(mut message: &[u8], tags: &[u32]) -> usize {
    let Some((wanted, inner)) = tags.split_first() else {
        return message.len();
    };
    let mut bytes = 0;
    while !message.is_empty()
        && let Ok((tag, wire_type)) = decode_key(&mut message)
    {
        if tag == *wanted && wire_type == WireType::LengthDelimited {
            let length = decode_length_delimiter(&mut message).unwrap_or(usize::MAX);
            let Some(value) = message.split_off(..length) else {
                break;
            };
            bytes += bytes_at(value, inner);
        } else if skip_field(wire_type, tag, &mut message, DecodeContext::default()).is_err() {
            break;
        }
    }
    bytes
}
