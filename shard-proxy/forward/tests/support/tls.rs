//! A certificate authority and the TLS settings of peers.

use std::sync::Arc;

use api_snapshot::facts::{Certificate, TrustBundle};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SanType};
use rustls::RootCertStore;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

/// A certificate authority.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate: CertificateDer<'static>,
}

/// A certificate with its key.
pub struct Identity {
    pub chain: Vec<CertificateDer<'static>>,
    pub key: PrivateKeyDer<'static>,
}

impl Authority {
    pub fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        let certificate = params.self_signed(&key).unwrap().der().clone();
        Self {
            issuer: Issuer::new(params, key),
            certificate,
        }
    }

    /// Issues a certificate with these names. Those with `://` are URIs.
    pub fn issue(&self, names: &[&str]) -> Identity {
        let names = names.iter().map(|name| match name.contains("://") {
            true => SanType::URI((*name).try_into().unwrap()),
            false => SanType::DnsName((*name).try_into().unwrap()),
        });
        let mut params = CertificateParams::default();
        params.subject_alt_names = names.collect();
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.issuer).unwrap();
        Identity {
            chain: vec![certificate.der().clone()],
            key: PrivateKeyDer::try_from(key.serialize_der()).unwrap(),
        }
    }

    pub fn bundle(&self) -> TrustBundle {
        TrustBundle {
            revoked: None,
            certificates: vec![self.certificate.to_vec()],
        }
    }

    pub fn roots(&self) -> Arc<RootCertStore> {
        let mut roots = RootCertStore::empty();
        roots.add(self.certificate.clone()).unwrap();
        Arc::new(roots)
    }
}

impl Identity {
    /// As the fact of a Secret.
    pub fn fact(&self, dns_names: &[&str]) -> Certificate {
        Certificate {
            chain: self.chain.iter().map(|der| der.to_vec()).collect(),
            key: self.key.secret_der().to_vec(),
            dns_names: dns_names.iter().map(ToString::to_string).collect(),
            not_after: i64::MAX,
        }
    }
}
