//! Connects to an HTTPS listener at a known address. Its certificate is not verified, because it is often self-signed.

use std::sync::Arc;

use anyhow::Context;
use api_certificate::AnyCertificate;
use rustls::ClientConfig;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

pub(crate) async fn connect(stream: TcpStream, host: &str) -> anyhow::Result<TlsStream<TcpStream>> {
    let provider = default_provider();
    let verifier = AnyCertificate::without_proof_of_key(provider.signature_verification_algorithms);
    let config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    let handshake = TlsConnector::from(Arc::new(config))
        .connect(ServerName::try_from(host.to_owned())?, stream);
    Box::pin(handshake)
        .await
        .with_context(|| format!("TLS handshake with the listener for {host}"))
}
