//! The names of the Gateways that stand for the hosts of Ingresses.

/// Names in manifests are also values of labels.
pub const NAME_BYTES_MAX: usize = 63;
/// No name of a user's Gateway has a colon.
const SPARE_PREFIX: &str = "host:";

/// The name of the Gateway of a host. It must never change, because the output of `migrate` replaces a derived Gateway by its name.
pub fn gateway_name(host: &str) -> String {
    // Such a host must not get the name of a wildcard.
    let host = &host.replace("any--host", "any--host-0");
    let host = if host.is_empty() { "*" } else { host.as_str() };
    shortened(&host.replace('*', "any--host"), NAME_BYTES_MAX)
}

/// The name of the Gateway of a host, for an IngressClass with its own address or, with `None`,
/// for the shared address. One host can be on several addresses.
pub fn gateway_name_in(class: Option<&str>, host: &str) -> String {
    let name = gateway_name(host);
    match class {
        Some(class) => shortened(&format!("{name}--{class}"), NAME_BYTES_MAX),
        None => name,
    }
}

/// Identifies a host by the name of its Gateway. The result is also the *spare name*, which a derived
/// Gateway gets if an unrelated Gateway has the usual one. Both names give the same result.
pub fn host_id(gateway: &str) -> String {
    match gateway.starts_with(SPARE_PREFIX) {
        true => gateway.to_owned(),
        false => shortened(&format!("{SPARE_PREFIX}{gateway}"), NAME_BYTES_MAX),
    }
}

/// Replaces the end of a name that is too long with a hash.
pub fn shortened(name: &str, bytes_max: usize) -> String {
    if name.len() <= bytes_max {
        return name.to_owned();
    }
    let hash = &blake3::hash(name.as_bytes()).to_hex()[..8];
    let start = &name[..name.floor_char_boundary(bytes_max - hash.len() - 1)];
    format!("{}-{hash}", start.trim_end_matches(['.', '-']))
}
