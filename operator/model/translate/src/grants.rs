//! Checks references to other namespaces. This is the only place that reads ReferenceGrants.

use api::condition::Reason;
use api::{BackendKey, CertificateKey, GatewayKey, Kind, ListenerOwner, ObjectKey};
use operator_index::Index;
use operator_objects::spec::{GroupKind, Meta, ObjectRef, ReferenceGrant};

use crate::problem::Problem;

/// The referring object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RefFrom<'a> {
    pub(crate) kind: Kind,
    pub(crate) namespace: &'a str,
    pub(crate) name: &'a str,
}

impl<'a> RefFrom<'a> {
    pub(crate) fn new(kind: Kind, meta: &'a Meta) -> Self {
        Self {
            kind,
            namespace: &meta.namespace,
            name: &meta.name,
        }
    }

    /// The grants that can permit its references into a namespace.
    pub(crate) fn grants(
        self,
        view: &'a Index,
        namespace: &'a str,
    ) -> impl Iterator<Item = &'a ReferenceGrant> {
        view.grants_for(
            move || self.kind.object(self.namespace, self.name),
            namespace,
        )
    }
}

/// The target of the reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RefTo<'a> {
    pub(crate) kind: Kind,
    pub(crate) namespace: &'a str,
    pub(crate) name: &'a str,
}

/// No ReferenceGrant in the target's namespace permits the reference.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "reference from {from_kind} in namespace {from} to {kind} {namespace}/{name} is not permitted; \
     a ReferenceGrant in namespace {namespace} must allow it"
)]
pub(crate) struct RefNotPermitted {
    from_kind: Kind,
    from: String,
    kind: Kind,
    namespace: String,
    name: String,
}

/// Checks whether a reference is permitted.
///
/// All references within a namespace are, and those to cluster-scoped objects. For others, one ReferenceGrant in the target's namespace must contain both the
/// referring object in `from` and the target in `to`. The check does not depend on whether the target exists.
///
/// Source: gateway-api v1 `ReferenceGrantSpec`.
///
/// # Errors
/// [`RefNotPermitted`] if no grant permits it.
pub(crate) fn resolve_ref<'g>(
    from: RefFrom<'_>,
    to: RefTo<'_>,
    grants: impl IntoIterator<Item = &'g ReferenceGrant>,
) -> Result<(), RefNotPermitted> {
    let permits = |grant: &ReferenceGrant| {
        grant.meta.namespace == to.namespace
            && grant
                .from
                .iter()
                .any(|g| g.kind == from.kind && g.namespace == from.namespace)
            && grant
                .to
                .iter()
                .any(|g| g.kind == to.kind && g.name.as_deref().is_none_or(|n| n == to.name))
    };
    if from.namespace == to.namespace || !to.kind.is_namespaced() || grants.into_iter().any(permits)
    {
        return Ok(());
    }
    Err(RefNotPermitted {
        from_kind: from.kind,
        from: from.namespace.into(),
        kind: to.kind,
        namespace: to.namespace.into(),
        name: to.name.into(),
    })
}

/// The message for a reference that names one of the `expected` kinds, but not its group.
pub(crate) fn wrong_group(kind: &GroupKind, expected: &[Kind]) -> Option<String> {
    let named = expected.iter().find(|of| kind.kind() == of.name());
    let named = named.filter(|named| *kind != **named)?;
    let group = match named.info().group {
        "" => "\"\"",
        group => group,
    };
    Some(format!(
        "{named} is not in group {:?}; set group: {group}",
        kind.group()
    ))
}

/// The message for a reference that leads to none of the `expected` kinds.
pub(crate) fn wrong_kind(kind: &GroupKind, expected: &[Kind], fix: &str) -> String {
    wrong_group(kind, expected).unwrap_or_else(|| {
        let group = kind.group();
        format!("kind {kind} of group {group:?} is not supported; {fix}")
    })
}

/// The Secret to which a reference leads. `invalid_kind` is the reason for references to other kinds.
pub(crate) fn resolve_secret(
    view: &Index,
    from: RefFrom<'_>,
    secret: &ObjectRef,
    invalid_kind: Reason,
) -> Result<CertificateKey, Problem> {
    if secret.kind != Kind::Secret {
        let message = wrong_kind(&secret.kind, &[Kind::Secret], "use a Secret");
        return Err(Problem::new(invalid_kind, message));
    }
    let namespace = secret.namespace.as_deref().unwrap_or(from.namespace);
    let to = RefTo {
        kind: Kind::Secret,
        namespace,
        name: &secret.name,
    };
    resolve_ref(from, to, from.grants(view, namespace))
        .map_err(|error| Problem::new(Reason::RefNotPermitted, error.to_string()))?;
    Ok(CertificateKey::new(namespace, &secret.name))
}

/// Whether a route or a policy may refer to the backend now. For committed entries of objects that cannot be read.
pub fn permits_backend(view: &Index, object: &ObjectKey, backend: &BackendKey) -> bool {
    let Some(kind) = Kind::of(object) else {
        return false;
    };
    let from = RefFrom {
        kind,
        namespace: &object.namespace,
        name: &object.name,
    };
    let to = RefTo {
        kind: backend.kind.kind(),
        namespace: &backend.namespace,
        name: &backend.name,
    };
    permits(view, from, to)
}

/// Whether the owner of a listener may refer to the Secret now. For committed listeners whose next Secret has not been read yet.
pub fn permits_certificate(
    view: &Index,
    gateway: &GatewayKey,
    owner: &ListenerOwner,
    secret: &CertificateKey,
) -> bool {
    let (namespace, name) = match owner {
        ListenerOwner::Gateway => (&gateway.namespace, &gateway.name),
        ListenerOwner::ListenerSet(set) => (&set.namespace, &set.name),
    };
    let from = RefFrom {
        kind: owner.kind(),
        namespace,
        name,
    };
    let to = RefTo {
        kind: Kind::Secret,
        namespace: &secret.namespace,
        name: &secret.name,
    };
    permits(view, from, to)
}

fn permits(view: &Index, from: RefFrom<'_>, to: RefTo<'_>) -> bool {
    resolve_ref(from, to, from.grants(view, to.namespace)).is_ok()
}

/// The key, unless the object exists, validly or not.
pub(crate) fn absent(view: &Index, key: &ObjectKey) -> Option<ObjectKey> {
    (view.rejected(key).is_none() && view.copy_of(key).is_none()).then(|| key.clone())
}

/// The problem of a reference to an object without a valid version.
pub(crate) fn missing_object(view: &Index, reason: Reason, key: &ObjectKey) -> Problem {
    let text = Kind::of(key).map(|kind| why_missing(view, kind, &key.namespace, &key.name));
    Problem::new(reason, text.unwrap_or_default()).lacking(absent(view, key))
}

/// Why a core object is missing: it does not exist, or it is rejected.
pub(crate) fn why_missing(view: &Index, kind: Kind, namespace: &str, name: &str) -> String {
    let key = kind.object(namespace, name);
    match view.rejected(&key) {
        Some(rejected) => format!("{key} is rejected: {}", rejected.message()),
        None => format!("{key} does not exist"),
    }
}

#[cfg(test)]
mod tests {
    use operator_objects::spec::{GrantFrom, GrantTo, GroupKind, Meta};

    use super::*;

    const FROM: RefFrom<'static> = RefFrom {
        kind: Kind::HttpRoute,
        namespace: "a",
        name: "route",
    };
    const TO: RefTo<'static> = RefTo {
        kind: Kind::Service,
        namespace: "b",
        name: "app",
    };

    fn grant(
        namespace: &str,
        from: &[(&str, &str)],
        to: &[(&str, Option<&str>)],
    ) -> ReferenceGrant {
        let from = from.iter().map(|(kind, namespace)| GrantFrom {
            kind: GroupKind::new(api::GATEWAY_GROUP, kind),
            namespace: (*namespace).into(),
        });
        let to = to.iter().map(|(kind, name)| GrantTo {
            kind: GroupKind::new("", kind),
            name: name.map(Into::into),
        });
        let meta = Meta {
            namespace: namespace.into(),
            ..Meta::default()
        };
        ReferenceGrant {
            meta,
            from: from.collect(),
            to: to.collect(),
        }
    }

    #[test]
    fn one_grant_must_contain_both_sides() {
        let permitting = grant(
            "b",
            &[("Gateway", "a"), ("HTTPRoute", "a")],
            &[("Secret", None), ("Service", Some("app"))],
        );
        assert_eq!(resolve_ref(FROM, TO, [&permitting]), Ok(()));
        let others = [
            grant("b", &[("HTTPRoute", "z")], &[("Service", None)]),
            grant("b", &[("HTTPRoute", "a")], &[("Service", Some("other"))]),
            grant("b", &[("HTTPRoute", "a")], &[("Secret", None)]),
            // Each of these two grants contains one side.
            grant("b", &[("HTTPRoute", "a")], &[]),
            grant("b", &[], &[("Service", None)]),
            grant("a", &[("HTTPRoute", "a")], &[("Service", None)]),
        ];
        assert!(resolve_ref(FROM, TO, &others).is_err());
        assert_eq!(
            resolve_ref(FROM, TO, others.iter().chain([&permitting])),
            Ok(())
        );
        assert_eq!(
            resolve_ref(
                FROM,
                RefTo {
                    namespace: "a",
                    ..TO
                },
                []
            ),
            Ok(()),
            "within a namespace"
        );
    }
}
