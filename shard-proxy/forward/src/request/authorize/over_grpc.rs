//! Authorization by Envoy's `ext_authz` protocol. Source: gateway-api v1 `GRPCAuthConfig`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::UNIX_EPOCH;

use api::BackendKey;
use bytes::Bytes;
use http::header::{CONTENT_TYPE, HOST, TE};
use http::{HeaderName, HeaderValue, Request, StatusCode};
use prost::Message;
use shard_proxy_table::head::{Headers, Response};

use super::messages::{
    Address, AttributeContext, CheckRequest, CheckResponse, HeaderValueOption, HttpRequest,
    OkHttpResponse, Peer, RequestAttributes, SocketAddress, Timestamp, TlsSession,
};
use super::{Changes, Question, Verdict, deny};
use crate::grpc;
use crate::header_change::{Action, HeaderChange};
use crate::headers::X_FORWARDED_PROTO;
use crate::http1::Length;

/// Entries of each list in a response.
const ENTRIES_MAX: usize = 100;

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
    }
    .encode_to_vec();
    // The first byte says that the message is not compressed.
    let body = [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat();
    let authority = match question.filter.target.tls() {
        Some(tls) => tls.server_name.clone(),
        None => format!(
            "{}.{}.svc:{}",
            backend.name, backend.namespace, backend.port
        ),
    };
    Request::post("/envoy.service.auth.v3.Authorization/Check")
        .header(HOST, authority)
        .header(CONTENT_TYPE, "application/grpc")
        .header(TE, "trailers")
        .body(body.into())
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
        protocol: if question.connection.is_http2() {
            "HTTP/2".into()
        } else {
            format!("{:?}", parts.version)
        },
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

/// `default` applies without `append` and `append_action`. Envoy then replaces a header of the request, and appends one to the response
/// (`ext_authz_grpc_impl.cc`).
fn header_changes(options: &[HeaderValueOption], default: Action) -> Option<Vec<HeaderChange>> {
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

fn headers(options: &[HeaderValueOption]) -> Option<Vec<(HeaderName, HeaderValue)>> {
    let parse = |option: &HeaderValueOption| {
        let header = option.header.as_ref()?;
        let value = if header.raw_value.is_empty() {
            header.value.as_bytes()
        } else {
            &header.raw_value
        };
        Some((header.key.parse().ok()?, value.try_into().ok()?))
    };
    limited(options)?.iter().map(parse).collect()
}

fn limited<T>(list: &[T]) -> Option<&[T]> {
    (list.len() <= ENTRIES_MAX).then_some(list)
}
