//! Verifies the certificates of clients.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use rustls_pki_types::{CertificateDer, UnixTime};

use crate::protocol::credentials::Authorities;
use crate::protocol::peer_certificate::{PeerChain, Role, explained};

/// Requires a certificate that one of the authorities has issued, or that is one of them.
#[derive(Debug)]
pub(crate) struct TrustedClient {
    /// Whether the handshake only proves that the client has the key of its certificate, if it sends one. See [`TrustedClient::validate`].
    pub(crate) is_optional: bool,
    pub(crate) by_issuer: Arc<dyn ClientCertVerifier>,
    pub(crate) authorities: Vec<Arc<Authorities>>,
    pub(crate) algorithms: WebPkiSupportedAlgorithms,
}

impl TrustedClient {
    /// Checks the chain of a certificate.
    pub(crate) fn validate(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let issued = self
            .by_issuer
            .verify_client_cert(certificate, intermediates, now);
        let chain = PeerChain {
            certificate,
            intermediates,
            role: Role::Client,
            now,
            algorithms: self.algorithms,
        };
        match chain.verify(issued.map(drop), &self.authorities) {
            Ok(()) => Ok(ClientCertVerified::assertion()),
            // The other errors have their own alert for the client, which a text would replace.
            Err(error @ Error::InvalidCertificate(CertificateError::Other(_))) => {
                Err(explained(error, certificate))
            }
            Err(error) => Err(error),
        }
    }
}

impl ClientCertVerifier for TrustedClient {
    fn client_auth_mandatory(&self) -> bool {
        !self.is_optional
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.by_issuer.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        match self.is_optional {
            true => Ok(ClientCertVerified::assertion()),
            false => self.validate(certificate, intermediates, now),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = self
            .by_issuer
            .verify_tls12_signature(message, certificate, signature);
        verified.map_err(|error| explained(error, certificate))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let verified = self
            .by_issuer
            .verify_tls13_signature(message, certificate, signature);
        verified.map_err(|error| explained(error, certificate))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.by_issuer.supported_verify_schemes()
    }
}

/// Accepts every certificate, and clients without one. Nothing may use the identity of such a client, because not even its signature is verified.
///
/// Source: gateway-api v1 `FrontendValidationModeType`, `AllowInsecureFallback`.
#[derive(Debug)]
pub(crate) struct AnyClient(WebPkiSupportedAlgorithms);

impl AnyClient {
    pub(crate) fn new(provider: &CryptoProvider) -> Self {
        Self(provider.signature_verification_algorithms)
    }
}

impl ClientCertVerifier for AnyClient {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _certificate: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
