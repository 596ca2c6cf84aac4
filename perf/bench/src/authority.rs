//! A certificate authority in this process, and TLS clients that trust it.

use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustls::client::Resumption;
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use serde_json::json;

use crate::manifests::{GATEWAY_API_VERSION, object};

/// Issues ECDSA P-256 certificates.
pub(crate) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    clients: Arc<ClientConfig>,
}

impl Authority {
    pub(crate) fn new() -> anyhow::Result<Self> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
        let mut roots = RootCertStore::empty();
        roots.add(issuer.der().clone())?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let mut clients = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        clients.resumption = Resumption::disabled();
        Ok(Self {
            issuer,
            clients: Arc::new(clients),
        })
    }

    /// A Gateway with an HTTPS listener and a Secret for each host.
    pub(crate) fn gateway(
        &self,
        namespace: &str,
        name: &str,
        hosts: impl IntoIterator<Item = String>,
    ) -> anyhow::Result<String> {
        let (mut secrets, mut listeners) = (String::new(), Vec::new());
        for host in hosts {
            secrets += &self.secret(namespace, &host)?;
            listeners.push(json!({"name": host, "hostname": host, "port": 8443, "protocol": "HTTPS", "tls": {"certificateRefs": [{"name": host}]}}));
        }
        let spec = json!({"gatewayClassName": "shardway", "listeners": listeners});
        Ok(secrets
            + &object(
                GATEWAY_API_VERSION,
                "Gateway",
                namespace,
                name,
                &spec.to_string(),
            ))
    }

    /// A Secret that has the name of its host.
    pub(crate) fn secret(&self, namespace: &str, host: &str) -> anyhow::Result<String> {
        let (certificate, key) = self.issue(host)?;
        Ok(tls_secret(namespace, host, &certificate, &key))
    }

    /// A new certificate and its key, as PEM.
    pub(crate) fn issue(&self, host: &str) -> anyhow::Result<(String, String)> {
        let key = KeyPair::generate()?;
        let certificate =
            CertificateParams::new([host.to_owned()])?.signed_by(&key, &self.issuer)?;
        Ok((certificate.pem(), key.serialize_pem()))
    }

    /// The settings of a client that speaks only HTTP/2, and never resumes a session.
    pub(crate) fn http2_client(&self) -> Arc<ClientConfig> {
        let mut config = ClientConfig::clone(&self.clients);
        config.alpn_protocols = vec![b"h2".to_vec()];
        Arc::new(config)
    }

    /// A client for a full handshake.
    pub(crate) fn client(&self, host: &str) -> anyhow::Result<ClientConnection> {
        Ok(ClientConnection::new(
            Arc::clone(&self.clients),
            host.to_owned().try_into()?,
        )?)
    }
}

/// A Secret with a certificate and its key, both as PEM.
pub(crate) fn tls_secret(namespace: &str, name: &str, certificate: &str, key: &str) -> String {
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"namespace": namespace, "name": name},
        "type": "kubernetes.io/tls",
        "stringData": {"tls.crt": certificate, "tls.key": key},
    });
    format!("---\n{secret}\n")
}
