//! Applies the ClientPolicy of a listener to a request.

use std::net::IpAddr;

use api_snapshot::config::{ClientIp, ForwardedCertificates};
use http::HeaderValue;
use shard_proxy_table::ClientPolicy;
use shard_proxy_table::head::Headers;
use shard_proxy_table::head::request::Parts;

use crate::base::cause::Cause;
use crate::headers::{
    ForwardedHeaders, Found, X_FORWARDED_HOST, X_FORWARDED_PORT, X_FORWARDED_PROTO,
    of_trusted_proxy, remove_with_aliases, sanitize_request,
};
use crate::host::Authority;
use crate::request::log::X_REQUEST_ID;
use crate::request::record::RequestRecord;
use crate::request::span::Origin;
use crate::state::context::Connection;

/// A DNS name with a port.
const HOST_BYTES_MAX: usize = 259;

/// As [`sanitize_request`], with a policy. Returns the client, if trusted proxies name it.
#[inline(never)]
pub(super) fn sanitize(
    connection: &Connection,
    policy: &ClientPolicy,
    parts: &mut Parts,
    found: Found,
    authority: &Authority,
    record: &mut RequestRecord,
) -> Result<Option<IpAddr>, Cause> {
    policy.check_as_nginx(parts)?;
    let client = policy.forwarded_client(connection.peer.ip(), &parts.headers);
    let mut forwarded = connection.forwarded.clone();
    // As ingress-nginx: a load balancer that has taken the connection at port 443 has ended its TLS.
    if let Some(port) = connection
        .state
        .proxied_port
        .get()
        .filter(|_| policy.nginx.is_some())
    {
        forwarded.port = port;
        forwarded.is_https |= port == 443;
    }
    let is_trusted = client.is_some() || policy.lists_as_trusted(connection.peer.ip());
    let trusts_origin = is_trusted && policy.trusts_origin();
    policy.keep_original_headers(&mut parts.headers);
    if trusts_origin {
        forwarded.take_scheme(&parts.headers);
    }
    if let Some(span) = &mut record.span {
        let of_proxy = trusts_origin.then_some(&parts.headers);
        span.set_origin(origin(connection, &forwarded, of_proxy));
    }
    if let Some(client) = client {
        forwarded.client = client
            .to_string()
            .try_into()
            .map_err(|_| Cause::BadRequest)?;
        if let Some(line) = &mut record.line {
            line.peer = (client, 0).into();
        }
    }
    if let ClientIp::Header(name, _) = &policy.client_ip {
        // The backend may trust it too.
        remove_with_aliases(&mut parts.headers, name);
        if let (Some(_), Ok(name)) = (client, http::HeaderName::try_from(name)) {
            parts.headers.insert(name, &forwarded.client);
        }
    }
    let of_proxy = trusts_origin.then(|| of_trusted_proxy(&parts.headers));
    let request_id = parts
        .headers
        .get(&X_REQUEST_ID)
        .filter(|_| is_trusted || policy.nginx.is_some_and(|nginx| nginx.keeps_request_id))
        .map(|id| id.to_owned());
    let all_addresses = policy.full_forwarded_for(&parts.headers, &connection.forwarded.client);
    sanitize_request(parts, found, &forwarded, authority);
    if let Some(addresses) = all_addresses {
        parts.headers.insert("x-forwarded-for", addresses);
    }
    if policy.headers.request_id {
        remove_with_aliases(&mut parts.headers, X_REQUEST_ID.as_str());
        let id = request_id.or_else(random_id).ok_or(Cause::NoResources)?;
        if let Some(line) = &mut record.line {
            line.set_request_id(id.as_bytes());
        }
        parts.headers.insert(&X_REQUEST_ID, id);
    }
    if let Some(of_proxy) = of_proxy {
        parts.headers.replace_from(&of_proxy);
    }
    if policy.headers.real_ip || is_trusted {
        // The proxy's X-Real-IP is not used, because most proxies forward the value that the client sent.
        parts.headers.insert("x-real-ip", &forwarded.client);
    }
    let certificates = connection.state.certificates.get();
    policy.add_nginx_headers(
        &mut parts.headers,
        forwarded.is_https,
        certificates.and_then(|all| all.for_nginx.as_ref()),
    );
    if let Some([leaf, chain @ ..]) = certificates.map(|all| &*all.chain)
        && policy.certificates != ForwardedCertificates::None
    {
        parts.headers.insert("client-cert", leaf);
        if policy.certificates == ForwardedCertificates::Chain {
            for certificate in chain {
                parts.headers.append("client-cert-chain", certificate);
            }
        }
    }
    policy.change_path(parts)?;
    Ok(client)
}

/// What the client has asked for. `of_proxy` are the headers of a trusted proxy.
#[cold]
fn origin(
    connection: &Connection,
    forwarded: &ForwardedHeaders,
    of_proxy: Option<&Headers>,
) -> Origin {
    let text = |name| of_proxy?.get(name)?.to_str().ok();
    // Each proxy appends the host of its own request.
    let host = text(&X_FORWARDED_HOST).and_then(|hosts| hosts.split(',').next());
    let host = host.filter(|host| host.len() <= HOST_BYTES_MAX && !host.contains('@'));
    let has_port = text(&X_FORWARDED_PROTO)
        .and(text(&X_FORWARDED_PORT))
        .is_some()
        || of_proxy.is_none() && forwarded.port != connection.forwarded.port;
    Origin {
        is_https: forwarded.is_https,
        host: host.and_then(|host| host.trim().parse().ok()),
        port: has_port.then_some(forwarded.port),
    }
}

/// 32 hexadecimal digits, as `$request_id` of nginx.
fn random_id() -> Option<HeaderValue> {
    let mut bytes = [0; 16];
    aws_lc_rs::rand::fill(&mut bytes).ok()?;
    format!("{:032x}", u128::from_le_bytes(bytes))
        .try_into()
        .ok()
}
