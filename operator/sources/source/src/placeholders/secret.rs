//! Valid Secrets in place of those whose content a preview or a plan cannot have.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use api::ObjectKey;
use operator_objects::spec::{Authorities, Meta, Object, Secret};

/// Its key protects nothing: only scratch indexes get it.
static CERTIFICATE: LazyLock<Vec<(&str, String)>> = LazyLock::new(|| {
    let generated = rcgen::generate_simple_self_signed(["draft.invalid".to_owned()]);
    let fields = generated.map(|of| {
        vec![
            ("tls.crt", of.cert.pem()),
            ("tls.key", of.signing_key.serialize_pem()),
        ]
    });
    fields.unwrap_or_default()
});

/// A Secret that serves a listener, or any field of a policy.
pub fn placeholder_secret(key: &ObjectKey, is_certificate: bool) -> Object {
    let credentials = [
        ("auth", "draft:{PLAIN}draft"),
        ("client-id", "draft"),
        ("client-secret", "draft-secret"),
    ];
    let (kind, fields) = match is_certificate {
        true => ("kubernetes.io/tls", CERTIFICATE.clone()),
        false => (
            "Opaque",
            credentials
                .map(|(name, value)| (name, value.to_owned()))
                .into(),
        ),
    };
    Object::Secret(Secret {
        meta: Meta {
            namespace: key.namespace.to_string(),
            name: key.name.to_string(),
            ..Meta::default()
        },
        kind: kind.into(),
        data: BTreeMap::from_iter(
            fields
                .into_iter()
                .map(|(name, value)| (name.to_owned(), value.into_bytes())),
        ),
        authorities: Authorities::default(),
    })
}
