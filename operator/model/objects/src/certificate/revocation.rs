//! The revocation lists in `ca.crl` (RFC 5280 section 5).
//!
//! They come from the same object as the authorities, so their signatures prove nothing more. A list also applies after its `nextUpdate`.

use api_snapshot::facts::Revoked;
use rustls_pki_types::CertificateRevocationListDer;
use rustls_pki_types::pem::PemObject;

/// Reads lists in PEM, or one in DER.
///
/// # Errors
/// If any list is damaged: the others would admit its certificates.
pub(super) fn revoked(text: &[u8]) -> Result<Vec<Revoked>, String> {
    let fix = "write each list as PEM with the label X509 CRL";
    let pem = String::from_utf8_lossy(text);
    let lines = Vec::from_iter(
        pem.lines()
            .map(|line| line.trim_start_matches('\u{feff}').trim()),
    )
    .join("\n");
    let lists: Result<Vec<_>, _> =
        CertificateRevocationListDer::pem_slice_iter(lines.as_bytes()).collect();
    let mut lists = lists.map_err(|_| format!("ca.crl has a damaged block; {fix}"))?;
    // The reader skips a block whose marker is damaged.
    if pem.matches("X509 CRL").count() != 2 * lists.len() {
        return Err(format!("ca.crl has a damaged block; {fix}"));
    }
    if lists.is_empty() {
        lists.push(text.into());
    }
    let parse = |der: &CertificateRevocationListDer<'_>| {
        let (_, list) = x509_parser::parse_x509_crl(der)
            .ok()
            .filter(|(rest, _)| rest.is_empty())
            .ok_or_else(|| format!("ca.crl is not a revocation list; {fix}"))?;
        Ok(Revoked {
            issuer: list.issuer().as_raw().to_vec(),
            serials: list
                .iter_revoked_certificates()
                .map(|one| one.raw_serial().to_vec())
                .collect(),
        })
    };
    lists.iter().map(parse).collect()
}
