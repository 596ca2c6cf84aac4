//! Authorization by Envoy's `ext_authz` protocol. Source: gateway-api v1 `GRPCAuthConfig`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::UNIX_EPOCH;

use api::BackendKey;
use bytes::Bytes;
use http::header::HOST;
use http::{HeaderName, Request, StatusCode};
use prost::Message;
use shard_proxy_table::head::{Headers, Response};

use super::messages::{
    Address, AttributeContext, CheckRequest, CheckResponse, HttpRequest, OkHttpResponse, Peer,
    RequestAttributes, SocketAddress, Timestamp, TlsSession,
};
use super::{Changes, Question, Verdict, deny};
use crate::header_change::Action;
use crate::headers::X_FORWARDED_PROTO;
use crate::protocol::grpc;
use crate::protocol::http1::Length;
use crate::request::envoy::{call_head, framed, header_changes, headers, limited};

pub(super) fn request(
    question: &Question<'_>,
    backend: &BackendKey,
) -> http::Result<Request<Bytes>> {
    let (connection, now) = (
        question.connection,
        UNIX_EPOCH.elapsed().unwrap_or_default(),
    );
    let attributes = AttributeContext {
        source: Some(Peer {
            principal: connection
                .state
                .principal
                .get()
                .map(ToString::to_string)
                .unwrap_or_default(),
            ..peer(question.client)
        }),
        destination: Some(peer(
            (connection.socket.address.ip(), connection.listener_port).into(),
        )),
        request: Some(RequestAttributes {
            time: Some(Timestamp {
                seconds: now.as_secs() as i64,
                nanos: now.subsec_nanos() as i32,
            }),
            http: Some(http_attributes(question)),
        }),
        tls_session: connection
            .server_name
            .as_deref()
            .map(|name| TlsSession { sni: name.into() }),
    };
    let message = CheckRequest {
        attributes: Some(attributes),
    };
    let method = "/envoy.service.auth.v3.Authorization/Check";
    call_head(method, &question.filter.target, backend).body(framed(&message).into())
}

fn peer(address: SocketAddr) -> Peer {
    let socket_address = Some(SocketAddress {
        address: address.ip().to_string(),
        port_value: address.port().into(),
    });
    Peer {
        address: Some(Address { socket_address }),
        principal: String::new(),
    }
}

fn http_attributes(question: &Question<'_>) -> HttpRequest {
    let (parts, allowed) = (question.parts, &question.filter.request_headers);
    let joined = |name: &HeaderName| {
        Vec::from_iter(
            parts
                .headers
                .get_all(name)
                .map(|line| String::from_utf8_lossy(line.as_bytes())),
        )
        .join(",")
    };
    let (method, path, host, scheme) = (
        parts.method.to_string(),
        question.target.to_string(),
        joined(&HOST),
        joined(&X_FORWARDED_PROTO),
    );
    let mut headers: BTreeMap<_, _> = BTreeSet::from_iter(parts.headers.names())
        .into_iter()
        .map(|name| (name.to_string(), joined(&name.to_owned())))
        .collect();
    // Policies that were written for Envoy read the pseudo-headers.
    headers.extend(
        [
            (":method", &method),
            (":path", &path),
            (":authority", &host),
            (":scheme", &scheme),
        ]
        .map(|(name, value)| (name.to_owned(), value.clone())),
    );
    headers.retain(|name, _| allowed.is_empty() || allowed.contains(name));
    let body = String::from_utf8_lossy(&question.body).into_owned();
    HttpRequest {
        id: question.connection.worker.random().to_string(),
        size: match question.length {
            Length::Known(bytes) => bytes as i64,
            _ => -1,
        },
        protocol: question.connection.protocol_name(parts).into(),
        raw_body: if body == question.body {
            Vec::new()
        } else {
            question.body.to_vec()
        },
        method,
        path,
        host,
        scheme,
        headers,
        body,
    }
}

/// `None` unless the call has succeeded with exactly one valid message.
pub(super) fn verdict(
    question: &Question<'_>,
    response: &Response<Bytes>,
    trailers: &Headers,
) -> Option<Verdict> {
    let (length, message) = response.body().strip_prefix(&[0])?.split_first_chunk()?;
    if response.status() != StatusCode::OK
        || grpc::status(trailers)? != 0
        || u32::from_be_bytes(*length) as usize != message.len()
    {
        return None;
    }
    let CheckResponse {
        status,
        denied_response,
        ok_response,
        error_response: None,
    } = CheckResponse::decode(message).ok()?
    else {
        return None;
    };
    match (
        status.map(|status| status.code),
        ok_response,
        denied_response,
    ) {
        // Envoy allows the request after an empty message. The shard requires `status` or `ok_response`.
        (None, None, None) => None,
        (None | Some(0), changes, None) => allow(question, &changes.unwrap_or_default()),
        (_, _, denial) => {
            let denial = denial.unwrap_or_default();
            let status = denial
                .status
                .and_then(|status| StatusCode::from_u16(status.code.try_into().ok()?).ok());
            Some(deny(
                status.unwrap_or(StatusCode::FORBIDDEN),
                Headers::from_iter(headers(&denial.headers)?),
                denial.body.into(),
            ))
        }
    }
}

fn allow(question: &Question<'_>, response: &OkHttpResponse) -> Option<Verdict> {
    let mut changes = Changes {
        response_headers: header_changes(&response.response_headers_to_add, Action::Append)?,
        ..Changes::default()
    };
    for change in header_changes(&response.headers, Action::Replace)? {
        let is_present = |headers: &Headers| headers.contains_key(&change.name);
        if !change.applies(is_present(&question.parts.headers) || is_present(&changes.added)) {
            continue;
        }
        if change.action == Action::Append {
            changes.added.append(change.name, change.value);
        } else {
            changes.removed.push(change.name.to_string());
            changes.added.insert(change.name, change.value);
        }
    }
    for name in limited(&response.headers_to_remove)? {
        let name = name.to_ascii_lowercase();
        changes
            .added
            .retain(|added| added.as_bytes() != name.as_bytes());
        changes.removed.push(name);
    }
    let (set, removed) = (
        limited(&response.query_parameters_to_set)?,
        limited(&response.query_parameters_to_remove)?,
    );
    if !set.is_empty() || !removed.is_empty() {
        let is_changed = |name: &str| {
            set.iter()
                .map(|pair| &pair.key)
                .chain(removed)
                .any(|other| other == name)
        };
        let pairs = question.target.query().unwrap_or_default().split('&');
        let kept = pairs.filter(|pair| {
            form_urlencoded::parse(pair.as_bytes()).any(|(name, _)| !is_changed(&name))
        });
        let mut query = form_urlencoded::Serializer::new(Vec::from_iter(kept).join("&"));
        changes.query = Some(
            query
                .extend_pairs(set.iter().map(|pair| (&pair.key, &pair.value)))
                .finish(),
        );
    }
    Some(Verdict::Allow(changes))
}
