//! Reads PEM files (RFC 7468) as people assemble them, and never loses a part silently.
//!
//! The usual readers need each marker on a line of its own, and skip all other text. After `cat` has joined two markers, they return half of
//! a chain. Here, markers can be anywhere, and one without its partner is an error. No message contains data of the file.

use base64::Engine;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig};
use rustls_pki_types::PrivateKeyDer;
use x509_parser::asn1_rs::{Any, Class, FromDer, Tag};

const BEGIN: &str = "-----BEGIN ";
const DASHES: &str = "-----";
const LABEL_BYTES_MAX: usize = 40;
/// serverAuth, clientAuth and anyExtendedKeyUsage in DER (RFC 5280 section 4.2.1.12).
const USES_FOR_TLS: [&[u8]; 3] = [
    b"\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x01",
    b"\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x02",
    b"\x06\x04\x55\x1d\x25\x00",
];
/// As tolerant as OpenSSL.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// A certificate of a file.
pub(super) struct Certificate {
    pub(super) der: Vec<u8>,
    /// Whether the file lists uses for which it must not be trusted, or trusts it only for others than TLS.
    pub(super) is_distrusted: bool,
}

/// The text between two markers.
struct Section<'a> {
    label: &'a str,
    body: &'a str,
    /// Counted from 1.
    position: usize,
}

/// The certificates of a file without a damaged block, at least one.
pub(super) fn certificates(file: &[u8]) -> Result<Vec<Certificate>, String> {
    each_certificate(file).into_iter().collect()
}

/// Each certificate of a file, or why it cannot be read. The result is never empty. Keys, parameters and revocation lists are left out.
pub(super) fn each_certificate(file: &[u8]) -> Vec<Result<Certificate, String>> {
    let text = without_comments(file);
    let (mut found, mut others) = (Vec::new(), Vec::new());
    for section in sections(&text) {
        match section {
            Ok(section) => match section.certificate() {
                Some(certificate) => found.push(certificate),
                None => others.push(section),
            },
            Err(error) => found.push(Err(error)),
        }
    }
    if found.is_empty() {
        found.push(Err(format!(
            "it contains no certificate{}",
            instead(file, &others)
        )));
    }
    found
}

/// The first private key of a file.
pub(super) fn private_key(file: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let text = without_comments(file);
    let sections = sections(&text).into_iter().collect::<Result<Vec<_>, _>>()?;
    let Some(key) = sections.iter().find(|of| of.label.ends_with("PRIVATE KEY")) else {
        return Err(format!(
            "it contains no private key{}",
            instead(file, &sections)
        ));
    };
    if key.label.starts_with("ENCRYPTED") || key.body.contains("Proc-Type:") {
        return Err("it is encrypted; remove the passphrase with `openssl pkey`".into());
    }
    if !["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"].contains(&key.label) {
        return Err(format!(
            "its form, {}, is not supported; use PKCS #8",
            key.label
        ));
    }
    // The content decides, as in OpenSSL and in shards: some tools write the wrong label.
    PrivateKeyDer::try_from(key.bytes()?).map_err(|_| {
        format!(
            "block {} is damaged, or is RSA with more than two primes",
            key.position
        )
    })
}

/// People disable a block by putting `#` before its lines, and OpenSSL then skips it.
fn without_comments(file: &[u8]) -> String {
    let text = String::from_utf8_lossy(file);
    let lines = text.trim_start_matches('\u{feff}').split_inclusive('\n');
    lines
        .filter(|line| !line.trim_start().starts_with('#'))
        .collect()
}

/// A damaged block ends at the next BEGIN line, so it does not affect the others.
fn sections(text: &str) -> Vec<Result<Section<'_>, String>> {
    let remains = [
        "-----END",
        "-----BEGIN",
        "BEGIN CERTIFICATE",
        "END CERTIFICATE",
    ];
    let mut sections = Vec::new();
    for (index, mut rest) in text.split(BEGIN).enumerate() {
        if index > 0 {
            let read = section(rest, sections.len() + 1);
            rest = read.as_ref().map_or("", |(_, after)| *after);
            sections.push(read.map(|(section, _)| section));
        }
        if remains.iter().any(|marker| rest.contains(marker)) {
            sections.push(Err(damaged_begin(sections.len() + 1)));
        }
    }
    sections
}

/// Reads the text that follows [`BEGIN`]. Also returns the text after the block.
fn section(text: &str, position: usize) -> Result<(Section<'_>, &str), String> {
    let labelled = text.split_once(DASHES).filter(|(label, _)| is_label(label));
    let (label, after) = labelled.ok_or_else(|| damaged_begin(position))?;
    let (body, rest) = after
        .split_once(&format!("{DASHES}END {label}{DASHES}"))
        .ok_or_else(|| format!("block {position} has no line END {label}; it is cut off"))?;
    Ok((
        Section {
            label,
            body,
            position,
        },
        rest,
    ))
}

fn damaged_begin(position: usize) -> String {
    format!("the BEGIN line of block {position} is missing or damaged")
}

fn is_label(text: &str) -> bool {
    let is_allowed =
        |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || b" .#".contains(&byte);
    text.len() <= LABEL_BYTES_MAX && text.bytes().all(is_allowed)
}

/// Says what a file contains that lacks what was searched.
fn instead(file: &[u8], sections: &[Section<'_>]) -> String {
    match (sections.first(), file) {
        (Some(first), _) => format!(", but a block {}", first.label),
        (None, [b'0', 0x80..=0xff, ..]) => "; convert it from DER or PKCS #12 to PEM".into(),
        (None, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) => "; convert it from UTF-16 to UTF-8".into(),
        // The beginning of a marker in base64.
        (None, _) if file.starts_with(b"LS0tLS1CRUdJT") => {
            "; it is encoded in base64 once too often".into()
        }
        (None, _) => String::new(),
    }
}

impl Section<'_> {
    /// `None` for a block of another type.
    fn certificate(&self) -> Option<Result<Certificate, String>> {
        Some(match self.label {
            "CERTIFICATE" | "X509 CERTIFICATE" => self.bytes().map(|der| Certificate {
                der,
                is_distrusted: false,
            }),
            "TRUSTED CERTIFICATE" => self.with_trust_settings(),
            "PKCS7" | "CMS" => {
                Err("it contains PKCS #7; convert it with `openssl pkcs7 -print_certs`".into())
            }
            _ => return None,
        })
    }

    fn bytes(&self) -> Result<Vec<u8>, String> {
        let body: String = self.body.split_whitespace().collect();
        BASE64.decode(&body).map_err(|_| {
            let position = self.position;
            match body.contains(r"\n") {
                true => format!(r"block {position} contains \n instead of line breaks"),
                false => format!("block {position} is not valid base64"),
            }
        })
    }

    /// In this form of OpenSSL, a sequence of settings follows the certificate. Its inner sequence lists the permitted uses, and its element with the tag
    /// 0 the rejected ones.
    fn with_trust_settings(&self) -> Result<Certificate, String> {
        let bytes = self.bytes()?;
        let damaged = |_| format!("block {} is damaged", self.position);
        let (settings, _) = Any::from_der(&bytes).map_err(damaged)?;
        let mut elements = match settings {
            [] => settings,
            _ => Any::from_der(settings).map_err(damaged)?.1.data,
        };
        let mut is_distrusted = false;
        while !elements.is_empty() {
            let element;
            (elements, element) = Any::from_der(elements).map_err(damaged)?;
            is_distrusted |= element.class() == Class::ContextSpecific && element.tag().0 == 0;
            if element.class() == Class::Universal && element.tag() == Tag::Sequence {
                let lists = |id: &&[u8]| element.data.windows(id.len()).any(|part| part == *id);
                is_distrusted |= !USES_FOR_TLS.iter().any(lists);
            }
        }
        Ok(Certificate {
            der: bytes[..bytes.len() - settings.len()].to_vec(),
            is_distrusted,
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    const ONE: &str = "-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----";

    #[test]
    fn no_certificate_is_lost_between_others() {
        for separator in [
            "",
            "\n",
            "\r\n",
            " ",
            "\n\u{feff}",
            "\n# issuer\n  ",
            "\n-----\n",
        ] {
            let file = format!("\u{feff}{ONE}{separator}{ONE}");
            let read = certificates(file.as_bytes()).unwrap();
            let read = Vec::from_iter(read.into_iter().map(|of| of.der));
            assert_eq!(read, [[1, 2, 3]; 2], "{separator:?}");
        }
    }

    #[test]
    fn a_certificate_that_is_trusted_only_for_mail_is_distrusted() {
        // An empty sequence stands for the certificate. The last byte selects serverAuth or emailProtection.
        for (purpose, is_distrusted) in [(1, false), (4, true)] {
            let der = [
                b"\x30\x00\x30\x0c\x30\x0a\x06\x08\x2b\x06\x01\x05\x05\x07\x03".as_slice(),
                &[purpose],
            ]
            .concat();
            let file = ONE
                .replace("CERTIFICATE", "TRUSTED CERTIFICATE")
                .replace("AQID", &BASE64.encode(der));
            assert_eq!(
                certificates(file.as_bytes()).unwrap()[0].is_distrusted,
                is_distrusted
            );
        }
    }

    #[test]
    fn a_block_in_comments_is_not_read() {
        let disabled = format!("# {}", ONE.replace('\n', "\n# "));
        let read = certificates(format!("{ONE}\n{disabled}").as_bytes());
        assert_eq!(read.unwrap().len(), 1);
        assert!(certificates(format!("{ONE}\n#{ONE}").as_bytes()).is_err());
    }

    #[test]
    fn a_file_that_lacks_any_byte_of_a_marker_or_its_end_is_refused() {
        for at in 0..ONE.len() {
            let (before, after) = ONE.split_at(at);
            if !after.starts_with(['\n']) && !(28..32).contains(&at) {
                let file = format!("{ONE}\n{before}{}", &after[1..]);
                assert!(certificates(file.as_bytes()).is_err(), "{file}");
            }
            let cut = format!("{ONE}\n{before}");
            assert!(
                at < BEGIN.len() || certificates(cut.as_bytes()).is_err(),
                "{cut}"
            );
        }
    }
}
