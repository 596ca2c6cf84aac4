//! The messages that a processor gets. [pure]
//!
//! Bytes of a client go only into fields of the type `bytes`. With invalid UTF-8 in a string, a client could make the call fail.

use std::net::SocketAddr;

use api::RouteKey;
use api_snapshot::config::{NameValue, ProcessedBody};
use bytes::Bytes;
use http::StatusCode;
use http::header::HOST;
use prost::encoding::encode_varint;
use shard_proxy_table::head::Headers;

use super::messages::{
    HeaderMap, HttpHeaders, Metadata, NamedStruct, NamedValue, ProcessingRequest,
    ProtocolConfiguration, Struct, Value,
};
use crate::request::envoy::{KeyValue, framed, prefix};
use crate::request::log::X_REQUEST_ID;

/// What the first message has beside the head.
pub(crate) struct RequestContext<'a> {
    pub(crate) client: SocketAddr,
    pub(crate) protocol: &'a str,
    /// `None` if no rule matches the request.
    pub(crate) route: Option<&'a RouteKey>,
    pub(crate) tenant: &'a str,
    pub(crate) gateway: &'a str,
    pub(crate) metadata: &'a [NameValue],
    pub(crate) body: Option<ProcessedBody>,
    /// Replaces the client's `x-request-id`. Processors keep their state by it, so no client may
    /// choose it.
    pub(crate) request_id: Option<&'a str>,
}

pub(crate) fn request_head(
    pseudo_headers: &[(&str, String)],
    headers: &Headers,
    has_body: bool,
    context: &RequestContext<'_>,
) -> Bytes {
    const NONE: i32 = 0;
    const BUFFERED: i32 = 2;
    const BUFFERED_PARTIAL: i32 = 3;
    let route = context.route.map(ToString::to_string);
    let attributes = [
        ("source.address", context.client.to_string()),
        ("request.protocol", context.protocol.to_owned()),
        ("xds.route_name", route.unwrap_or_default()),
    ];
    // The owner of a policy must not be able to name another tenant, so its settings have their own name.
    let own = [("tenant", context.tenant), ("gateway", context.gateway)];
    let settings = context.metadata.iter();
    let settings = settings.map(|pair| (pair.name.as_str(), pair.value.as_str()));
    let mut head = head(pseudo_headers, headers, has_body);
    if let Some((id, lines)) = context.request_id.zip(head.headers.as_mut()) {
        replace_request_id(&mut lines.headers, id);
    }
    let message = ProcessingRequest {
        request_headers: Some(head),
        response_headers: None,
        metadata_context: Some(Metadata {
            filter_metadata: vec![
                named_struct("shardway.dev/request", own),
                named_struct("shardway.dev/policy", settings),
            ],
        }),
        attributes: vec![named_struct("envoy.filters.http.ext_proc", attributes)],
        protocol_config: Some(ProtocolConfiguration {
            request_body_mode: match context.body {
                None => NONE,
                Some(ProcessedBody::Whole(_)) => BUFFERED,
                Some(ProcessedBody::Prefix(_)) => BUFFERED_PARTIAL,
            },
        }),
    };
    framed(&message).into()
}

/// The backend gets the client's value, so a firewall must still see it.
fn replace_request_id(lines: &mut Vec<KeyValue>, id: &str) {
    for line in lines
        .iter_mut()
        .filter(|line| line.key == X_REQUEST_ID.as_str())
    {
        "x-original-request-id".clone_into(&mut line.key);
    }
    lines.push(KeyValue {
        key: X_REQUEST_ID.as_str().to_owned(),
        value: String::new(),
        raw_value: id.into(),
    });
}

/// The two pieces of the message. It is encoded by hand, because a library would copy the body.
pub(crate) fn request_body(body: Bytes, is_whole: bool) -> [Bytes; 2] {
    // Each is the number of a field, shifted by three bits, with its wire type.
    const REQUEST_BODY: u8 = 4 << 3 | 2;
    const END_OF_STREAM: u8 = 2 << 3;
    const BODY: u8 = 1 << 3 | 2;
    let mut inner = vec![END_OF_STREAM, is_whole.into(), BODY];
    encode_varint(body.len() as u64, &mut inner);
    let mut outer = vec![REQUEST_BODY];
    encode_varint((inner.len() + body.len()) as u64, &mut outer);
    let prefix = prefix(outer.len() + inner.len() + body.len());
    [[&prefix[..], &outer, &inner].concat().into(), body]
}

pub(crate) fn response_head(status: StatusCode, headers: &Headers, has_body: bool) -> Bytes {
    let status = [(":status", status.as_str().to_owned())];
    let message = ProcessingRequest {
        response_headers: Some(head(&status, headers, has_body)),
        ..ProcessingRequest::default()
    };
    framed(&message).into()
}

fn head(pseudo_headers: &[(&str, String)], headers: &Headers, has_body: bool) -> HttpHeaders {
    let first = pseudo_headers.iter();
    let first = first.map(|(name, value)| (*name, value.as_bytes()));
    let others = headers.iter().filter(|(name, _)| *name != HOST);
    let lines = first.chain(others.map(|(name, value)| (name.as_str(), value.as_bytes())));
    let mut all = Vec::with_capacity(pseudo_headers.len() + headers.len() + 1);
    all.extend(lines.map(|(name, value)| KeyValue {
        key: name.to_owned(),
        value: String::new(),
        raw_value: value.to_vec(),
    }));
    HttpHeaders {
        headers: Some(HeaderMap { headers: all }),
        end_of_stream: !has_body,
    }
}

fn named_struct<'a>(
    name: &str,
    fields: impl IntoIterator<Item = (&'a str, impl Into<String>)>,
) -> NamedStruct {
    let fields = fields.into_iter().map(|(name, value)| NamedValue {
        name: name.to_owned(),
        value: Some(Value {
            string_value: Some(value.into()),
        }),
    });
    NamedStruct {
        name: name.to_owned(),
        value: Some(Struct {
            fields: fields.collect(),
        }),
    }
}
