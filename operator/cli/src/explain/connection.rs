//! Connections that a listener forwards as they are, for TCPRoutes, TLSRoutes and UDPRoutes.

use std::fmt::Write as _;

use api_snapshot::config::{ListenerProtocol, TlsMode};
use shard_proxy_table::{Listener, SubTable};

use super::endpoints;
use super::text::{self, Target};
use crate::client::Client;

/// The listener that forwards a client's connections to a port, if one does. `host` is the server name of a TLS client.
pub(super) fn listener<'t>(
    table: &'t SubTable<Target>,
    port: u16,
    host: &str,
    is_tls: bool,
) -> Option<&'t Listener> {
    let listener = table.listener_for(port, host)?;
    let forwards = match listener.spec.protocol {
        ListenerProtocol::Tcp => true,
        ListenerProtocol::Tls(_) => is_tls,
        _ => false,
    };
    forwards.then_some(listener)
}

/// The listener, the route and the backends of a connection.
pub(super) async fn explain(
    client: &Client,
    table: &SubTable<Target>,
    listener: &Listener,
    host: &str,
) -> anyhow::Result<String> {
    let (name, action) = match listener.spec.protocol {
        ListenerProtocol::Tls(TlsMode::Terminate) => (host, "ends TLS and forwards the bytes"),
        ListenerProtocol::Tls(TlsMode::Passthrough) => (host, "forwards the bytes, TLS included"),
        ListenerProtocol::Udp => ("", "forwards the datagrams"),
        _ => ("", "forwards the bytes"),
    };
    let refusal = match listener.spec.protocol {
        ListenerProtocol::Udp => "the datagrams are dropped",
        _ => "the connection is closed",
    };
    let mut out = String::new();
    // Writing to a String cannot fail.
    let _ = writeln!(out, "listener   {} {action}", listener.key);
    let Some(rule) = table.stream_rule(&listener.key, name) else {
        let _ = writeln!(out, "route      none: {refusal}");
        return Ok(out);
    };
    let _ = writeln!(out, "route      {} rules[{}]", rule.route, rule.index);
    for (backend, weight) in rule.backends() {
        let Some(Target { key, tls }) = backend else {
            let _ = writeln!(
                out,
                "backend    invalid reference: {refusal}, weight {weight}"
            );
            continue;
        };
        let endpoints = match endpoints(client, key).await? {
            Some(fact) if fact.endpoints.is_empty() => {
                format!("no endpoints: {refusal}")
            }
            Some(fact) => text::backend_text(&fact),
            None => "no endpoints are known".to_owned(),
        };
        let _ = writeln!(out, "backend    {key} weight {weight}: {endpoints}");
        out.extend(tls.as_ref().map(text::tls_line));
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::collections::BTreeMap;

    use api::{GatewayKey, Revision, RouteKey, RouteKind, Timestamp};
    use api_snapshot::config::{
        AttachedHost, Attachment, BackendTarget, ListenerSpec, StreamBackend, StreamRuleSpec,
    };
    use api_snapshot::{EntrySet, GatewayEntry, GatewayEntryKey};

    use super::super::tests::operator;
    use super::*;

    /// A table with the listener `l` on port 443, and a rule for `a.test`.
    fn table(protocol: ListenerProtocol) -> SubTable<Target> {
        let host = matches!(protocol, ListenerProtocol::Tls(_)).then(|| "a.test".to_owned());
        let listener = ListenerSpec {
            client_settings: Vec::new(),
            filters: Vec::new(),
            port: 443,
            protocol,
            hostname: None,
            certificates: Vec::new(),
            client_validation: None,
        };
        let rule = StreamRuleSpec {
            name: None,
            created_at: Timestamp(1),
            attachments: vec![Attachment {
                listeners: vec!["l".into()],
                hosts: vec![AttachedHost {
                    host: host.clone(),
                    route_host: host,
                }],
            }],
            backends: vec![StreamBackend {
                target: BackendTarget::Invalid,
                weight: 3,
            }],
        };
        let route = RouteKey::new(RouteKind::TlsRoute, "a", "db");
        let entries = BTreeMap::from([
            (
                GatewayEntryKey::Listener("l".into()),
                GatewayEntry::Listener(listener),
            ),
            (
                GatewayEntryKey::Rule(route, 0),
                GatewayEntry::StreamRule(rule),
            ),
        ]);
        let ops = api_snapshot::diff_typed(&EntrySet::default(), entries);
        let mut set = EntrySet::default();
        for op in &ops {
            set.apply(op);
        }
        let (hash, empty) = (set.hash(), SubTable::empty(GatewayKey::new("a", "web")));
        let clone = &mut |key: &api::BackendKey, _, _: Option<&_>| Target {
            key: key.clone(),
            tls: None,
        };
        let table = empty.apply(Revision(0), Revision(1), true, &ops, hash, clone);
        table.unwrap()
    }

    #[tokio::test]
    async fn the_listener_and_the_server_name_select_the_route() {
        let client = operator(BTreeMap::new()).await;
        let tls = table(ListenerProtocol::Tls(TlsMode::Passthrough));
        let tcp = table(ListenerProtocol::Tcp);
        assert!(listener(&tls, 443, "a.test", false).is_none());
        for (table, host, is_tls, route) in [
            (&tls, "a.test", true, "TLSRoute a/db rules[0]"),
            (&tls, "b.test", true, "none: the connection is closed"),
            (&tcp, "b.test", false, "TLSRoute a/db rules[0]"),
        ] {
            let listener = listener(table, 443, host, is_tls).unwrap();
            let text = explain(&client, table, listener, host).await.unwrap();
            assert!(text.contains(&format!("route      {route}\n")), "{text}");
            let has_backend = text.contains("the connection is closed, weight 3");
            assert_eq!(has_backend, route.contains("rules"), "{text}");
        }
    }
}
