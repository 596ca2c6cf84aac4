//! The verifier for TLS connections that accept any certificate of a server.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use webpki::RawPublicKeyEntity;

/// A verifier that checks neither the issuer nor the names nor the validity of a certificate.
#[derive(Debug)]
pub struct AnyCertificate {
    algorithms: WebPkiSupportedAlgorithms,
    needs_proof: bool,
}

impl AnyCertificate {
    /// Creates a verifier that demands that the server has the key of its certificate.
    ///
    /// It checks the signature of the handshake with the bare public key. The usual functions
    /// would refuse a certificate of version 1, which many backends create for themselves.
    pub fn with_proof_of_key(algorithms: WebPkiSupportedAlgorithms) -> Self {
        Self {
            algorithms,
            needs_proof: true,
        }
    }

    /// Creates a verifier that does not even check the signature of the handshake, so that a
    /// diagnosis also reaches a server whose key is too weak for `algorithms`.
    pub fn without_proof_of_key(algorithms: WebPkiSupportedAlgorithms) -> Self {
        Self {
            algorithms,
            needs_proof: false,
        }
    }
}

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if !self.needs_proof {
            return Ok(HandshakeSignatureValid::assertion());
        }
        let key = public_key(certificate)?;
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let schemes = self
            .algorithms
            .mapping
            .iter()
            .filter(|(scheme, _)| *scheme == signature.scheme);
        let mut algorithms = schemes.flat_map(|(_, algorithms)| *algorithms);
        match algorithms.any(|algorithm| {
            key.verify_signature(*algorithm, message, signature.signature())
                .is_ok()
        }) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if !self.needs_proof {
            return Ok(HandshakeSignatureValid::assertion());
        }
        let key = public_key(certificate)?;
        verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn public_key<'c>(
    certificate: &'c CertificateDer<'_>,
) -> Result<SubjectPublicKeyInfoDer<'c>, CertificateError> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate)
        .map_err(|_| CertificateError::BadEncoding)?;
    Ok(parsed.tbs_certificate.subject_pki.raw.into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::sync::Arc;

    use rcgen::{CertificateParams, KeyPair};
    use rustls::crypto::aws_lc_rs::{default_provider, sign::any_supported_type};
    use rustls::sign::{CertifiedKey, SingleCertAndKey};
    use rustls::version::{TLS12, TLS13};
    use rustls::{
        ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection,
        SupportedProtocolVersion,
    };
    use rustls_pki_types::PrivateKeyDer;

    use super::*;

    /// Runs a handshake in memory, with a server that shows a self-signed certificate for
    /// `certified` and for another name, and signs with `signer`.
    fn handshake(
        verifier: AnyCertificate,
        version: &'static SupportedProtocolVersion,
        certified: &KeyPair,
        signer: &KeyPair,
    ) -> Result<(), Error> {
        let certificate = CertificateParams::new(["other.test".into()])
            .unwrap()
            .self_signed(certified)
            .unwrap();
        let signer = any_supported_type(&PrivateKeyDer::Pkcs8(signer.serialize_der().into()))?;
        let shown = SingleCertAndKey::from(CertifiedKey::new(vec![certificate.into()], signer));
        let server = ServerConfig::builder_with_provider(default_provider().into())
            .with_protocol_versions(&[version])?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(shown));
        let client = ClientConfig::builder_with_provider(default_provider().into())
            .with_protocol_versions(&[version])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth();
        let name = ServerName::try_from("a.test").unwrap();
        let mut sender = Connection::from(ClientConnection::new(client.into(), name)?);
        let mut receiver = Connection::from(ServerConnection::new(server.into())?);
        while sender.is_handshaking() || receiver.is_handshaking() {
            let mut flight = Vec::new();
            sender.write_tls(&mut flight).unwrap();
            let mut rest = &flight[..];
            assert!(!rest.is_empty(), "the handshake is stuck");
            while !rest.is_empty() {
                receiver.read_tls(&mut rest).unwrap();
                receiver.process_new_packets()?;
            }
            std::mem::swap(&mut sender, &mut receiver);
        }
        Ok(())
    }

    #[test]
    fn only_the_proof_of_the_key_can_refuse_a_server() {
        let algorithms = default_provider().signature_verification_algorithms;
        let with = || AnyCertificate::with_proof_of_key(algorithms);
        let without = || AnyCertificate::without_proof_of_key(algorithms);
        let [key, other] = [(); 2].map(|()| KeyPair::generate().unwrap());
        for version in [&TLS12, &TLS13] {
            assert_eq!(handshake(with(), version, &key, &key), Ok(()));
            let refused = handshake(with(), version, &key, &other);
            assert_eq!(refused, Err(CertificateError::BadSignature.into()));
            assert_eq!(handshake(without(), version, &key, &other), Ok(()));
        }
    }
}
