//! The fields of `envoy.service.ext_proc.v3` that we use. `cargo xtask suites processors` checks these numbers with Envoy's own library.

use prost::Message;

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
    #[prost(message, optional, tag = "9")]
    pub(super) mode_override: Option<()>,
    #[prost(message, optional, tag = "10")]
    pub(super) override_message_timeout: Option<()>,
    #[prost(message, optional, tag = "11")]
    pub(super) streamed_immediate_response: Option<()>,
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
