//! The table of kinds as the Kubernetes client needs it.

use api::Kind;
use api::kind::{Presence, Watch};
use kube::core::{ApiResource, GroupVersionKind};

/// A kind in one of its versions.
pub fn resource(kind: Kind, version: &str) -> ApiResource {
    let info = kind.info();
    let gvk = GroupVersionKind::gvk(info.group, version, info.kind);
    ApiResource::from_gvk_with_plural(&gvk, info.plural)
}

/// Kinds whose objects are all watched.
pub(crate) fn watched() -> impl Iterator<Item = Kind> {
    let all = Kind::ALL.iter().copied();
    all.filter(|kind| kind.info().watch == Watch::All)
}

/// Whether objects of a kind are read only when another object refers to them.
pub(crate) fn is_read_by_name(kind: Kind) -> bool {
    kind.info().watch == Watch::Referenced
}

/// Names of the CRDs that define watched kinds.
pub(crate) fn crds() -> impl Iterator<Item = String> {
    let custom = watched().filter(|kind| {
        matches!(
            kind.info().presence,
            Presence::Required | Presence::Optional
        )
    });
    custom.map(|kind| format!("{}.{}", kind.info().plural, kind.info().group))
}
