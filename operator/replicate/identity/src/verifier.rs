//! Verification of client certificates.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, SignatureScheme};
use rustls_pki_types::{CertificateDer, UnixTime};

use crate::{Identity, Remote};

/// Which clients can complete the handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Admission {
    /// Only replicas of the operator.
    Replicas,
    /// Every client: without a certificate, or with any certificate whose private key it has. The server must call
    /// [`ClientVerifier::authenticate`] after the handshake. A shard with an expired certificate can thus connect and request a
    /// new one with its token; after a failed handshake it would not know why.
    Everyone,
}

/// Verifies client certificates with the trust bundle.
#[derive(Debug)]
pub(crate) struct ClientVerifier {
    webpki: Arc<dyn ClientCertVerifier>,
    admission: Admission,
}

impl ClientVerifier {
    pub(crate) fn new(webpki: Arc<dyn ClientCertVerifier>, admission: Admission) -> Self {
        Self { webpki, admission }
    }

    /// Verifies a chain at the current time.
    ///
    /// # Errors
    /// The reason why the chain does not authenticate the client.
    pub(crate) fn authenticate(
        &self,
        chain: &[CertificateDer<'_>],
    ) -> Result<Remote, rustls::Error> {
        let (end_entity, intermediates) = chain
            .split_first()
            .ok_or(rustls::Error::NoCertificatesPresented)?;
        self.webpki
            .verify_client_cert(end_entity, intermediates, UnixTime::now())?;
        Remote::from_verified(chain)
            .ok_or_else(|| CertificateError::ApplicationVerificationFailure.into())
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.admission == Admission::Replicas
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.webpki.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        if self.admission == Admission::Everyone {
            return Ok(ClientCertVerified::assertion());
        }
        let verified = self
            .webpki
            .verify_client_cert(end_entity, intermediates, now)?;
        match Identity::of(end_entity) {
            Some(Identity::Operator(_)) => Ok(verified),
            _ => Err(CertificateError::ApplicationVerificationFailure.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.webpki
            .verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.webpki
            .verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.webpki.supported_verify_schemes()
    }
}
