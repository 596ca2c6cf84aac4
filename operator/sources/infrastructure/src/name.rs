//! Names of a Gateway's Service and EndpointSlices, and values of labels. [pure]

use std::fmt::Write;

use sha2::{Digest, Sha256};

/// Prefix of the names of all Services. It makes conflicts with a user's Services unlikely.
const PREFIX: &str = "shardway-";
/// Maximum length of a Service's name and of a label's value.
const LABEL_MAX: usize = 63;
/// Length of a hash, in hexadecimal digits.
const HASH_DIGITS: usize = 16;

/// Returns the name of a Gateway's Service, which is a DNS label. It is unique in the namespace.
///
/// It ends with a hash of the Gateway's name if that name is too long, contains a dot, or itself ends like a hash.
pub(crate) fn service_name(gateway: &str) -> String {
    let is_unchanged = !gateway.contains('.')
        && PREFIX.len() + gateway.len() <= LABEL_MAX
        && !ends_with_hash(gateway);
    if is_unchanged {
        return format!("{PREFIX}{gateway}");
    }
    let readable = gateway.replace('.', "-");
    format!("{PREFIX}{}", shortened(&readable, gateway, PREFIX.len()))
}

/// Returns the value of a label with the name of a Gateway: the name, or its start and a hash if it is too long.
pub(crate) fn label_value(gateway: &str) -> String {
    if gateway.len() <= LABEL_MAX {
        return gateway.to_owned();
    }
    shortened(gateway, gateway, 0)
}

/// Returns a hash of `text` in hexadecimal digits.
pub(crate) fn hash(text: &[u8]) -> String {
    let digest = Sha256::digest(text);
    let mut out = String::with_capacity(HASH_DIGITS);
    for byte in &digest[..HASH_DIGITS / 2] {
        // Writing to a String does not fail.
        let _ = write!(out, "{byte:02x}");
    }
    out
}

fn shortened(readable: &str, full: &str, prefix_length: usize) -> String {
    let length_max = LABEL_MAX - prefix_length - HASH_DIGITS - 1;
    // Names of Gateways are ASCII, but other text must not cause a panic.
    let mut end = length_max.min(readable.len());
    while !readable.is_char_boundary(end) {
        end -= 1;
    }
    format!("{}-{}", &readable[..end], hash(full.as_bytes()))
}

fn ends_with_hash(name: &str) -> bool {
    let Some((_, end)) = name.rsplit_once('-') else {
        return false;
    };
    end.len() == HASH_DIGITS
        && end
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_short_name_is_not_changed() {
        assert_eq!(service_name("web"), "shardway-web");
        assert_eq!(label_value("web.example"), "web.example");
    }

    #[test]
    fn a_name_with_a_dot_or_a_long_name_ends_with_a_hash() {
        assert_eq!(
            service_name("web.example"),
            "shardway-web-example-03bbe82aa48c8fa0"
        );
        let long = "g".repeat(253);
        assert_eq!(service_name(&long).len(), LABEL_MAX);
        assert_eq!(label_value(&long).len(), LABEL_MAX);
    }

    /// A Gateway that has the name of another Gateway's Service.
    #[test]
    fn a_gateway_cannot_take_the_service_name_of_another() {
        let taken = service_name("web.example");
        let imitated = taken.strip_prefix(PREFIX).map(service_name);
        assert_ne!(imitated, Some(taken));
    }

    fn gateway() -> impl Strategy<Value = String> {
        let label = "[a-z0-9]([-a-z0-9]{0,20}[a-z0-9])?";
        let name = prop::collection::vec(label, 1..12).prop_map(|labels| labels.join("."));
        // Few letters, so that names are similar; and names of Services.
        let similar = "[ab]{1,2}[.-][ab]{1,2}";
        prop_oneof![
            name.clone(),
            similar.prop_map(|name| name),
            name.prop_map(|name| service_name(&name)),
        ]
    }

    proptest! {
        #[test]
        fn names_are_labels_and_unique(names in prop::collection::hash_set(gateway(), 1..60)) {
            let mut seen = BTreeMap::new();
            for gateway in &names {
                let name = service_name(gateway);
                prop_assert!(name.len() <= LABEL_MAX);
                prop_assert!(name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-'));
                prop_assert!(name.starts_with(PREFIX) && !name.ends_with('-'));
                prop_assert!(label_value(gateway).len() <= LABEL_MAX);
                prop_assert_eq!(seen.insert(name, gateway.clone()), None);
            }
        }
    }
}
