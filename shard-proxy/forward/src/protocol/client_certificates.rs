//! The validated certificates of a client, as the values of headers.

use base64::prelude::{BASE64_STANDARD, Engine};
use http::HeaderValue;
use rustls_pki_types::CertificateDer;
use shard_proxy_table::{ClientCertificate, ClientPolicy};

use api_snapshot::config::ForwardedCertificates;

pub(crate) struct ForwardedChain {
    /// Byte sequences (RFC 9440 section 2.1), the leaf first.
    pub(crate) chain: Box<[HeaderValue]>,
    pub(crate) for_nginx: Option<ClientCertificate>,
}

impl ForwardedChain {
    /// `None` if the policy forwards nothing of it.
    pub(crate) fn new(policy: &ClientPolicy, chain: &[CertificateDer<'_>]) -> Option<Box<Self>> {
        let has_nginx_headers = policy
            .nginx
            .is_some_and(|nginx| nginx.certificate.is_some());
        (has_nginx_headers || policy.certificates != ForwardedCertificates::None).then(|| {
            let sequences = chain
                .iter()
                .filter_map(|der| format!(":{}:", BASE64_STANDARD.encode(der)).try_into().ok());
            Box::new(Self {
                chain: sequences.collect(),
                for_nginx: chain
                    .first()
                    .filter(|_| has_nginx_headers)
                    .and_then(|leaf| for_nginx(leaf)),
            })
        })
    }
}

/// As the variables `$ssl_client_s_dn`, `$ssl_client_i_dn` and `$ssl_client_escaped_cert`.
fn for_nginx(der: &[u8]) -> Option<ClientCertificate> {
    let [subject, issuer] = api_certificate::names_as_in_openssl(der)?;
    let mut escaped = "-----BEGIN%20CERTIFICATE-----%0A".to_owned();
    // 48 bytes are one line of PEM.
    for line in der.chunks(48) {
        escaped.extend(form_urlencoded::byte_serialize(
            BASE64_STANDARD.encode(line).as_bytes(),
        ));
        escaped += "%0A";
    }
    escaped += "-----END%20CERTIFICATE-----%0A";
    Some(ClientCertificate {
        subject: subject.try_into().ok()?,
        issuer: issuer.try_into().ok()?,
        escaped: escaped.try_into().ok()?,
    })
}
