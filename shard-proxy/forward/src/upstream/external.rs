//! A backend for the host of a URL, for calls to issuers. It has no fact, and ends with its call.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api::{BackendKey, TenantId};
use api_snapshot::config::{BackendTls, Trust};
use api_snapshot::facts::{BackendProtocol, Endpoint as EndpointFact, EndpointAddress};
use http::Uri;

use super::choose::{Endpoints, Place};
use super::endpoint::Endpoint;
use super::tls::UpstreamTls;
use super::{BackendHandle, Backends};
use crate::tenancy::shares::Share;

impl Backends {
    /// `None` unless the URL uses https with a public certificate, so that a tenant cannot reach the Services of others with it. The
    /// exception is this machine, which the shards of a cluster refuse anyway.
    pub(crate) fn external(&self, namespace: &str, url: &Uri) -> Option<BackendHandle> {
        let host = url.host()?.trim_matches(['[', ']']).to_ascii_lowercase();
        let ip = host.parse::<IpAddr>().ok();
        let is_tls = url.scheme_str() == Some("https");
        (is_tls || host == "localhost" || ip.is_some_and(|ip| ip.is_loopback())).then_some(())?;
        let port = url.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
        let key = BackendKey::new(namespace, &host, port);
        let fact = EndpointFact::new(
            ip.map_or_else(|| EndpointAddress::Host(host.clone()), EndpointAddress::Ip),
            port,
        );
        let settings = BackendTls {
            server_name: host,
            names: Vec::new(),
            trust: Trust::System,
            client_certificate: None,
        };
        let tls =
            is_tls.then(|| UpstreamTls::new(key.clone(), settings, Arc::clone(&self.credentials)));
        let (id, protocol) = (
            self.next_id.fetch_add(1, Ordering::Relaxed),
            BackendProtocol::Http1,
        );
        let share = Share::new(
            &self.connections,
            &TenantId::Namespace(namespace.to_owned()),
        );
        // Its ejections are not counted with those of backends.
        let plain = Endpoint::new(
            id,
            fact.address.clone(),
            port,
            protocol,
            share,
            Arc::default(),
        );
        let endpoint = plain.variant(id, protocol, tls.as_ref());
        Some(BackendHandle::new(
            &key,
            Endpoints::new(&[fact], vec![endpoint], &Place::default(), None),
        ))
    }
}
