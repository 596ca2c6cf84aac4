//! Verifies the certificate of an endpoint.

use std::sync::Arc;

use api_snapshot::config::CertificateName;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};

use crate::protocol::credentials::Authorities;
use crate::protocol::peer_certificate::{PeerChain, Role, explained};

/// Accepts a trusted certificate that has one of `names`. Without `names`, it must have the server name of the handshake.
///
/// Source: gateway-api v1 `BackendTLSPolicyValidation.subjectAltNames`.
#[derive(Debug)]
pub(super) struct EndpointVerifier {
    pub(super) roots: Arc<RootCertStore>,
    /// The objects that contain `roots`; none for those of the system.
    pub(super) authorities: Vec<Arc<Authorities>>,
    pub(super) names: Vec<CertificateName>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl EndpointVerifier {
    fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let issued = verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &self.roots,
            intermediates,
            now,
            self.algorithms.all,
        );
        let chain = PeerChain {
            certificate,
            intermediates,
            role: Role::Server,
            now,
            algorithms: self.algorithms,
        };
        chain.verify(issued, &self.authorities)?;
        if self.names.is_empty() {
            return verify_server_name(&parsed, server_name);
        }
        let has_name = |name: &CertificateName| match name {
            // The certificate must have the same wildcard.
            CertificateName::Dns(name) if name.starts_with("*.") => has_dns(certificate, name),
            CertificateName::Dns(name) => ServerName::try_from(name.as_str())
                .is_ok_and(|name| verify_server_name(&parsed, &name).is_ok()),
            CertificateName::Uri(uri) => has_uri(certificate, uri),
            // A kind of name that this version does not know.
            _ => false,
        };
        match self.names.iter().any(has_name) {
            true => Ok(()),
            false => Err(CertificateError::NotValidForName.into()),
        }
    }
}

impl ServerCertVerifier for EndpointVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verified = self.verify(certificate, intermediates, server_name, now);
        verified.map_err(|error| explained(error, certificate))?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
            .map_err(|error| explained(error, certificate))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
            .map_err(|error| explained(error, certificate))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn has_dns(certificate: &CertificateDer<'_>, name: &str) -> bool {
    let parsed = webpki::EndEntityCert::try_from(certificate);
    parsed.is_ok_and(|parsed| {
        let mut names = parsed.valid_dns_names();
        names.any(|of| of.eq_ignore_ascii_case(name))
    })
}

fn has_uri(certificate: &CertificateDer<'_>, uri: &str) -> bool {
    let parsed = webpki::EndEntityCert::try_from(certificate);
    parsed.is_ok_and(|parsed| parsed.valid_uri_names().any(|name| name == uri))
}
