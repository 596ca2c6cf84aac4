//! The names of the objects.

use api::ingress::{is_derived_name, name_prefix};
use api::{Kind, ObjectKey};
use serde_json::Value;

/// Names in manifests are also values of labels.
const NAME_BYTES_MAX: usize = 63;
/// A reference can have 253 bytes, and the other parts of a derived name need up to 103.
const INGRESS_NAME_BYTES_MAX: usize = 150;

/// Who gets the objects.
#[derive(Clone, Copy)]
pub(crate) enum Naming<'a> {
    /// A user, who applies them.
    Manifests,
    /// The index, in which they must differ from all objects of users and of other hosts; see [`api::ingress`].
    Derived { gateway: &'a str },
}

impl Naming<'_> {
    pub(crate) fn name(
        self,
        ingress: &ObjectKey,
        kind: Kind,
        wanted: &str,
        spec: &Value,
    ) -> String {
        let Self::Derived { gateway } = self else {
            return shortened(wanted, NAME_BYTES_MAX);
        };
        match kind {
            Kind::Gateway => gateway.to_owned(),
            Kind::ClientPolicy => format!("host:{gateway}"),
            // All hosts with equal needs use one object.
            Kind::ReferenceGrant => format!(
                "ingresses:{}",
                &blake3::hash(spec.to_string().as_bytes()).to_hex()[..16]
            ),
            // A policy has the name of its route.
            _ if is_derived_name(wanted) => wanted.to_owned(),
            _ => format!(
                "{}{gateway}:{wanted}",
                name_prefix(&shortened(&ingress.name, INGRESS_NAME_BYTES_MAX))
            ),
        }
    }
}

/// The name of the Gateway of a host. It must never change, because the output of `migrate` replaces a derived Gateway by its name.
pub(crate) fn gateway_name(host: &str) -> String {
    // Such a host must not get the name of a wildcard.
    let host = &host.replace("any--host", "any--host-0");
    let host = if host.is_empty() { "*" } else { host.as_str() };
    shortened(&host.replace('*', "any--host"), NAME_BYTES_MAX)
}

/// The name of the derived Gateway if an unrelated Gateway has the usual one.
pub(crate) fn spare_gateway_name(host: &str) -> String {
    shortened(&format!("host:{}", gateway_name(host)), NAME_BYTES_MAX)
}

fn shortened(name: &str, bytes_max: usize) -> String {
    if name.len() <= bytes_max {
        return name.to_owned();
    }
    let hash = &blake3::hash(name.as_bytes()).to_hex()[..8];
    let start = &name[..name.floor_char_boundary(bytes_max - hash.len() - 1)];
    format!("{}-{hash}", start.trim_end_matches(['.', '-']))
}
