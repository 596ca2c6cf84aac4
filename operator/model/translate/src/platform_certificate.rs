//! The platform's wildcard certificate for the members of a shared address.
//!
//! A wildcard covers one label, so these members get the name `GATEWAY-HASH.DOMAIN`. Joined names would collide: `a-b` in `c`, and `a` in `b-c`.

use api::condition::Reason;
use api::{CertificateKey, GatewayKey, Kind};
use operator_index::Index;
use operator_objects::spec::{Gateway, Listener, ObjectRef, Protocol};

use crate::grants::{RefFrom, resolve_secret};

/// Offers the certificates of a listener to the Gateways that share its address. The chart sets it for `sharedAddress.certificate`.
///
/// - TLS option on: a listener of the Gateway that has a shared address
/// - Set by: user
/// - Value: `"true"`
pub const SHARED_CERTIFICATE_OPTION: &str = "shardway.dev/shared-certificate";
/// Enough that no tenant can search for a name with the hash of another.
const HASH_DIGITS: usize = 16;
const LABEL_BYTES_MAX: usize = 63;

/// The certificates that a front offers.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Offer<'v> {
    /// The front. Its grants apply, so members need no right to the Secrets.
    pub(crate) from: RefFrom<'v>,
    pub(crate) secrets: &'v [ObjectRef],
}

impl<'v> Offer<'v> {
    pub(crate) fn of(front: &'v Gateway) -> Option<Self> {
        let mut settings = front
            .listeners
            .iter()
            .filter_map(|listener| listener.tls.as_ref());
        let tls = settings.find(|tls| {
            tls.options
                .get(SHARED_CERTIFICATE_OPTION)
                .is_some_and(|value| value == "true")
        })?;
        let from = RefFrom {
            kind: Kind::Gateway,
            namespace: &front.meta.namespace,
            name: &front.meta.name,
        };
        Some(Self {
            from,
            secrets: &tls.certificate_refs,
        })
    }
}

/// Whether a listener needs a certificate, and names none.
pub(crate) fn is_wanted_by(listener: &Listener) -> bool {
    listener.protocol == Protocol::Https
        && listener
            .tls
            .as_ref()
            .is_none_or(|tls| tls.certificate_refs.is_empty())
}

/// Whether the front of a Gateway offers a Secret.
pub fn is_platform_certificate(view: &Index, member: &GatewayKey, secret: &CertificateKey) -> bool {
    let offer =
        || Offer::of(view.gateway(&view.class(&view.gateway(member)?.class_name)?.front()?)?);
    offer().is_some_and(|Offer { from, secrets }| {
        secrets.iter().any(|offered| {
            resolve_secret(view, from, offered, Reason::InvalidCertificateRef)
                .is_ok_and(|key| key == *secret)
        })
    })
}

/// The first label of a member's name. DNS records and bookmarks contain it, so it must never change.
pub(crate) fn label_of(member: &GatewayKey) -> String {
    let hash = blake3::hash(format!("{}/{}", member.namespace, member.name).as_bytes()).to_hex();
    let name = &member.name[..member
        .name
        .floor_char_boundary(LABEL_BYTES_MAX - 1 - HASH_DIGITS)];
    format!("{}-{}", name.replace('.', "-"), &hash[..HASH_DIGITS])
}

/// Whether a label can be that of a member. A namespace with such a name must not get `NAMESPACE.DOMAIN`.
pub(crate) fn has_form_of_label(label: &str) -> bool {
    !label.contains('.')
        && label.rsplit_once('-').is_some_and(|(_, hash)| {
            hash.len() == HASH_DIGITS && hash.bytes().all(|digit| digit.is_ascii_hexdigit())
        })
}
