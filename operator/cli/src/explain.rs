//! `explain`: routes a request with the shard's own table, without sending it.

mod connection;
mod extensions;
mod gateways;
mod question;
mod text;

use std::fmt::Write as _;

use anyhow::bail;
use api::{BackendKey, PortKey, Transport};
use api_snapshot::Fact;
use api_snapshot::config::PortProtocol;
use shard_proxy_table::{BodyView, Match, Outcome, RequestView, preflight_method};

use self::extensions::{
    before_matching, filter_lines, policy_lines, session_text, unreadable_text,
};
use self::question::Question;
use self::text::{Target, backend_text, cors_text, filter_text, mirror_text, retry_text, tls_line};
use crate::client::Client;

/// Explains where a request would go.
pub(crate) async fn explain(
    client: &Client,
    method: &str,
    url: &str,
    headers: &[String],
    body: &str,
    gateway: Option<&str>,
) -> anyhow::Result<String> {
    let question = Question::read(method, url, headers)?;
    let Some(path) = &question.path else {
        return Ok(format!(
            "path       {} is refused by every Gateway, because other programs interpret it in different ways: 400\n",
            question.raw_path
        ));
    };
    let request = question.request(path);
    let mut out = String::new();
    let mut tried = 0;
    for (table, ports) in
        gateways::tables(client, gateway, &question.connects_to, request.host).await?
    {
        let key = table.gateway();
        let port = question.port;
        let is_asked = |(own, public): &&(PortKey, u16)| {
            own.transport == question.transport && (own.port == port || *public == port)
        };
        let Some((
            PortKey {
                port: listener_port,
                ..
            },
            public,
        )) = ports.iter().find(is_asked)
        else {
            continue;
        };
        let (host, is_tls) = (request.host, question.is_tls);
        let forwarding = match question.transport {
            Transport::Tcp => connection::listener(&table, *listener_port, host, is_tls),
            Transport::Udp => table.datagram_listener(*listener_port).map(AsRef::as_ref),
        };
        if let Some(listener) = forwarding {
            tried += 1;
            let _ = writeln!(
                out,
                "gateway    {key} (revision {}), port {listener_port} bound as {public}",
                table.revision()
            );
            out.push_str(&connection::explain(client, &table, listener, host).await?);
            out.push_str(&policy_lines(listener));
            continue;
        }
        let protocol = match question.is_tls {
            true => PortProtocol::Tls,
            false => PortProtocol::Http,
        };
        if table.port_protocol(*listener_port) != Some(protocol) {
            continue;
        }
        tried += 1;
        let (listener_lines, path) = before_matching(&table, *listener_port, request.host, path);
        let Some(path) = &path else {
            let _ = writeln!(
                out,
                "gateway    {key}\n{listener_lines}route      none: the listener answers or refuses the request"
            );
            continue;
        };
        let body = BodyView::new(body.as_bytes());
        let mut request = RequestView {
            path,
            body: preflight_method(request.method, request.headers)
                .is_none()
                .then_some(&body),
            ..request
        };
        let asked = table.preflight(*listener_port, &request);
        if let Some(method) = &asked {
            request.method = method;
        }
        let outcome = table.route(*listener_port, &request);
        let unreadable = body.error();
        let explanation = table.explain(*listener_port, &request);
        // Writing to a String cannot fail.
        let _ = writeln!(
            out,
            "gateway    {key} (revision {}), port {listener_port} bound as {public}",
            table.revision()
        );
        if *path != question.raw_path {
            let _ = writeln!(out, "path       {} is read as {path}", question.raw_path);
        }
        let _ = writeln!(
            out,
            "listener   {}",
            explanation
                .listener
                .as_deref()
                .unwrap_or("none takes this host: 404")
        );
        out.push_str(&listener_lines);
        let rule_of = match &outcome {
            Outcome::Matched(found) => Some(found.rule),
            _ => None,
        };
        let misread = table.misread(*listener_port, &request, rule_of);
        match (outcome, misread) {
            _ if let Some(error) = unreadable => {
                let _ = writeln!(out, "route      none: {}", unreadable_text(error));
            }
            (_, Some(reading)) => {
                let _ = writeln!(
                    out,
                    "route      none: 400, because a backend may read the path as {reading} and bypass a rule"
                );
            }
            (Outcome::Matched(found), None) => {
                let matched = explanation.matched.as_deref().unwrap_or_default();
                out.push_str(&rule(client, &found, matched).await?);
            }
            _ => {
                let _ = writeln!(out, "route      none: 404");
            }
        }
        if !explanation.near_misses.is_empty() {
            let _ = writeln!(out, "similar rules, of {} matches:", explanation.considered);
            for miss in &explanation.near_misses {
                let _ = writeln!(out, "  {}: {}", miss.candidate, miss.reason);
            }
        }
    }
    if tried == 0 {
        bail!(
            "no gateway has {} port {} with{} TLS; select one with --gateway NAMESPACE/NAME",
            question.transport,
            question.port,
            if question.is_tls { "" } else { "out" }
        );
    }
    Ok(out)
}

/// Filters, backends and endpoints of the matching rule.
async fn rule(client: &Client, found: &Match<'_, Target>, matched: &str) -> anyhow::Result<String> {
    let mut out = String::new();
    let name = found.rule.name.as_deref().map(|name| format!(" ({name})"));
    let _ = writeln!(
        out,
        "route      {} rules[{}]{}",
        found.rule.route,
        found.rule.index,
        name.unwrap_or_default()
    );
    let _ = writeln!(out, "match      {matched}");
    if let Some(cors) = &found.rule.cors {
        let _ = writeln!(out, "cors       {}", cors_text(cors));
    }
    let extensions = found.rule.extensions.as_deref();
    out.push_str(&filter_lines(
        "filter     ",
        &found.rule.filters,
        extensions.map_or(&[], |rule| &rule.checks),
    ));
    if let Some(session) = extensions.and_then(|rule| rule.session.as_ref()) {
        let _ = writeln!(
            out,
            "session    {} keeps backend and endpoint",
            session_text(session)
        );
    }
    if let Some(retry) = &found.rule.retry {
        let _ = writeln!(out, "retry      {}", retry_text(retry));
    }
    let mirrors = |of_backend: Option<usize>| {
        let mirrors = found.rule.mirrors.iter();
        mirrors.filter(move |mirror| mirror.of_backend == of_backend)
    };
    for mirror in mirrors(None) {
        let _ = writeln!(out, "mirror     {}", mirror_text(mirror));
    }
    for (at, backend) in found.rule.backends.iter().enumerate() {
        let Some(Target { key, tls }) = &backend.target else {
            let weight = backend.weight;
            let _ = writeln!(out, "backend    invalid reference: 500, weight {weight}");
            continue;
        };
        let endpoints = match endpoints(client, key).await? {
            Some(fact) => backend_text(&fact),
            None => "no endpoints are known".to_owned(),
        };
        let _ = writeln!(
            out,
            "backend    {key} weight {}: {endpoints}",
            backend.weight
        );
        out.extend(tls.as_ref().map(tls_line));
        if let Some(session) = extensions
            .filter(|rule| rule.session.is_none())
            .and_then(|rule| rule.backend_sessions[at].as_ref())
        {
            let _ = writeln!(
                out,
                "  session  {} keeps the endpoint",
                session_text(session)
            );
        }
        for filter in &backend.filters {
            let _ = writeln!(out, "  filter   {}", filter_text(filter));
        }
        for mirror in mirrors(Some(at)) {
            let _ = writeln!(out, "  mirror   {}", mirror_text(mirror));
        }
    }
    Ok(out)
}

async fn endpoints(
    client: &Client,
    key: &BackendKey,
) -> anyhow::Result<Option<api_snapshot::facts::Backend>> {
    let path = format!(
        "/api/v1/backends/{}/{}/{}{}",
        key.namespace,
        key.name,
        key.port,
        if !key.kind.is_service() {
            "/XBackend"
        } else if key.transport.is_tcp() {
            ""
        } else {
            "/UDP"
        }
    );
    let Some(bytes) = client.bytes_if_any(&path).await? else {
        return Ok(None);
    };
    Ok(match api_snapshot::decode("fact", &bytes)? {
        Fact::Backend(backend) => Some(backend),
        _ => None,
    })
}

#[cfg(test)]
mod tests;
