//! What the verification of backends and of clients adds to that of rustls: the dates and rights of trusted issuers, certificates that are
//! trusted themselves, revocation, and readable reasons.

mod reason;

use std::sync::Arc;

use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error};
use rustls_pki_types::{CertificateDer, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, KeyUsage};

pub(crate) use self::reason::{explained, plain_reason};
use crate::protocol::credentials::{Authorities, Issuer, Validity};

/// The side of the connection that a certificate is for.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Role {
    Server,
    Client,
}

/// What a peer has presented in a handshake.
pub(crate) struct PeerChain<'a> {
    pub(crate) certificate: &'a CertificateDer<'a>,
    pub(crate) intermediates: &'a [CertificateDer<'a>],
    pub(crate) role: Role,
    pub(crate) now: UnixTime,
    pub(crate) algorithms: WebPkiSupportedAlgorithms,
}

impl PeerChain<'_> {
    /// Corrects the verdict of rustls. The caller checks the name.
    ///
    /// A certificate without a valid chain is accepted if it is itself among the authorities, byte for byte. rustls needs an issuer, and
    /// refuses a peer with `CA:TRUE`, which `openssl req -x509` sets in each self-signed certificate.
    pub(crate) fn verify(
        &self,
        by_rustls: Result<(), Error>,
        authorities: &[Arc<Authorities>],
    ) -> Result<(), Error> {
        let mut sent = self.intermediates.iter().chain([self.certificate]);
        if sent.any(|certificate| authorities.iter().any(|one| one.revokes(certificate))) {
            return Err(CertificateError::Revoked.into());
        }
        let issued = by_rustls.and_then(|()| Ok(self.check_issuer(authorities)?));
        if issued.is_ok() || !Authorities::contain(authorities, self.certificate) {
            return issued;
        }
        self.check_listed()
    }

    /// rustls lets each trusted certificate issue others, also an expired one or that of a peer. It does not say which one it has used, so
    /// the chain is verified again if there is such a certificate.
    fn check_issuer(&self, authorities: &[Arc<Authorities>]) -> Result<(), CertificateError> {
        let all = || authorities.iter().flat_map(|one| &one.issuers);
        let is_fit = |issuer: &&Issuer| issuer.check(self.now).is_ok();
        if all().all(|issuer| is_fit(&issuer))
            || all().filter(is_fit).any(|of| self.leads_to(&of.anchor))
        {
            return Ok(());
        }
        let used = all().find(|issuer| !is_fit(issuer) && self.leads_to(&issuer.anchor));
        used.ok_or(CertificateError::UnknownIssuer)?.check(self.now)
    }

    fn leads_to(&self, anchor: &TrustAnchor<'_>) -> bool {
        let is_named = |der: &CertificateDer<'_>| {
            EndEntityCert::try_from(der).is_ok_and(|of| of.issuer() == anchor.subject.as_ref())
        };
        // Otherwise, the signatures of the intermediates would be verified once for each authority.
        if !is_named(self.certificate) && !self.intermediates.iter().any(is_named) {
            return false;
        }
        let usage = match self.role {
            Role::Server => KeyUsage::server_auth(),
            Role::Client => KeyUsage::client_auth(),
        };
        let (algorithms, anchors) = (self.algorithms.all, std::slice::from_ref(anchor));
        EndEntityCert::try_from(self.certificate).is_ok_and(|leaf| {
            leaf.verify_for_usage(
                algorithms,
                anchors,
                self.intermediates,
                self.now,
                usage,
                None,
                None,
            )
            .is_ok()
        })
    }

    /// Checks the dates and the purpose of a certificate that is trusted itself.
    fn check_listed(&self) -> Result<(), Error> {
        // It refuses unknown critical extensions.
        ParsedCertificate::try_from(self.certificate)?;
        let parsed = x509_parser::parse_x509_certificate(self.certificate);
        let (_, parsed) = parsed.map_err(|_| CertificateError::BadEncoding)?;
        Validity::of(&parsed).check(self.now)?;
        let purposes = parsed
            .extended_key_usage()
            .map_err(|_| CertificateError::BadEncoding)?;
        let has_purpose = purposes.is_none_or(|purposes| match self.role {
            Role::Server => purposes.value.server_auth,
            Role::Client => purposes.value.client_auth,
        });
        match has_purpose {
            true => Ok(()),
            false => Err(CertificateError::InvalidPurpose.into()),
        }
    }
}
