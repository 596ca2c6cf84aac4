//! The names of the objects.

use api::ingress::{is_derived_name, name_prefix};
use api::{Kind, ObjectKey};
use operator_index::host_names::{NAME_BYTES_MAX, shortened};
use serde_json::Value;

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
