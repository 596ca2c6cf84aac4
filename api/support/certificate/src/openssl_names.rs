//! Distinguished names as OpenSSL prints them with `-nameopt RFC2253`. Backends compare them with the text that nginx has sent.

use std::fmt::Write;

use x509_parser::der_parser::asn1_rs::Tag;
use x509_parser::prelude::{AttributeTypeAndValue, X509Name};

const KEYS: [(&str, &str); 18] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.4", "SN"),
    ("2.5.4.5", "serialNumber"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "street"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("2.5.4.12", "title"),
    ("2.5.4.13", "description"),
    ("2.5.4.15", "businessCategory"),
    ("2.5.4.17", "postalCode"),
    ("2.5.4.42", "GN"),
    ("2.5.4.97", "organizationIdentifier"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
    ("1.2.840.113549.1.9.1", "emailAddress"),
];

/// The subject and the issuer of a certificate, in printable ASCII.
pub fn names_as_in_openssl(certificate: &[u8]) -> Option<[String; 2]> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    Some([parsed.subject(), parsed.issuer()].map(name))
}

fn name(name: &X509Name<'_>) -> String {
    let joined = |mut parts: Vec<String>, separator| {
        parts.reverse();
        parts.join(separator)
    };
    joined(
        name.iter()
            .map(|set| joined(set.iter().map(attribute).collect(), "+"))
            .collect(),
        ",",
    )
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let (id, bytes) = (attribute.attr_type().to_id_string(), attribute.as_slice());
    let key = KEYS
        .iter()
        .find(|(known, _)| *known == id)
        .map_or(&*id, |(_, key)| key);
    let value = match attribute.attr_value().tag() {
        Tag::BmpString => String::from_utf16_lossy(&Vec::from_iter(
            bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes),
        ))
        .into_bytes(),
        Tag::TeletexString => String::from_iter(bytes.iter().copied().map(char::from)).into_bytes(),
        _ => bytes.to_vec(),
    };
    let mut text = format!("{key}=");
    for (position, byte) in value.iter().enumerate() {
        let is_at_edge =
            position == 0 && b" #".contains(byte) || position + 1 == value.len() && *byte == b' ';
        let _ = match byte {
            _ if is_at_edge || b",+\"\\<>;".contains(byte) => {
                write!(text, "\\{}", char::from(*byte))
            }
            b' '..=b'~' => write!(text, "{}", char::from(*byte)),
            _ => write!(text, "\\{byte:02X}"),
        };
    }
    text
}
