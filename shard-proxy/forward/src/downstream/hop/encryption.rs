//! TLS on a hop with requests that a shard has decrypted, so that HTTPS does not become clear text
//! between the shards.
//!
//! Both shards derive one key pair from the secret of the front (raw public keys, RFC 7250). The
//! handshake of the hop has already authenticated the shard that opens it.

use std::io;
use std::sync::Arc;

use api_snapshot::policy_facts::GatewaySecret;
use aws_lc_rs::signature::Ed25519KeyPair;
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::crypto::aws_lc_rs::sign::any_eddsa_type;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::server::AlwaysResolvesServerRawPublicKeys;
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, ServerConfig, SignatureScheme,
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::protocol::tcp_socket::TcpSocket;
use crate::protocol::transport::Transport;

/// Secures a hop on the shard that has opened it. The caller must limit the time.
pub(super) async fn connect(stream: TcpSocket, secret: &GatewaySecret) -> io::Result<Transport> {
    let provider = default_provider();
    let verifier = FrontKeyVerifier {
        key: front_key(secret)?,
        algorithms: provider.signature_verification_algorithms,
    };
    let mut config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&[&TLS13])
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.resumption = Resumption::disabled();
    let name = ServerName::from(stream.peer_addr()?.ip());
    let connector = TlsConnector::from(Arc::new(config));
    let stream = connector.connect(name, stream).await?;
    Ok(Transport::Tls(Box::new(stream.into())))
}

/// Secures a hop on the serving shard. The caller must limit the time.
pub(crate) async fn accept(stream: TcpSocket, secret: &GatewaySecret) -> io::Result<Transport> {
    let key = AlwaysResolvesServerRawPublicKeys::new(Arc::new(front_key(secret)?));
    let mut config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_protocol_versions(&[&TLS13])
        .map_err(io::Error::other)?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(key));
    config.send_tls13_tickets = 0;
    let stream = TlsAcceptor::from(Arc::new(config)).accept(stream).await?;
    Ok(Transport::Tls(Box::new(stream.into())))
}

/// The key pair of a front. The public key takes the place of the certificate.
fn front_key(secret: &GatewaySecret) -> io::Result<CertifiedKey> {
    let seed = blake3::derive_key("shardway hop key", &secret.0);
    let pair = Ed25519KeyPair::from_seed_unchecked(&seed).map_err(io::Error::other)?;
    let document = pair.to_pkcs8v1().map_err(io::Error::other)?;
    let key = any_eddsa_type(&document.as_ref().into()).map_err(io::Error::other)?;
    let public = key.public_key().ok_or(io::ErrorKind::Unsupported)?.to_vec();
    Ok(CertifiedKey::new(vec![public.into()], key))
}

/// Accepts only a peer with the key of the front.
#[derive(Debug)]
struct FrontKeyVerifier {
    key: CertifiedKey,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for FrontKeyVerifier {
    fn verify_server_cert(
        &self,
        public_key: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.key.end_entity_cert()? == public_key {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(CertificateError::UnknownIssuer.into())
        }
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(rustls::PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        public_key: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let public_key = public_key.as_ref().into();
        verify_tls13_signature_with_raw_key(message, &public_key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    async fn connects(own: u8, of_peer: u8) -> bool {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let opened = TcpSocket::connect(listener.local_addr().unwrap()).await;
        let (accepted, _) = listener.accept().unwrap();
        accepted.set_nonblocking(true).unwrap();
        let secrets = [own, of_peer].map(|byte| GatewaySecret([byte; 32]));
        let (client, _server) = tokio::join!(
            connect(opened.unwrap(), &secrets[0]),
            accept(TcpSocket::accepted(accepted).unwrap(), &secrets[1]),
        );
        client.is_ok()
    }

    #[tokio::test]
    async fn only_a_shard_with_the_secret_of_the_front_gets_the_requests() {
        assert!(connects(1, 1).await);
        assert!(!connects(1, 2).await);
    }
}
