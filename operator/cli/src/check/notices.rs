//! Notes about valid objects. They are not warnings, because `--strict` must pass the input that it has passed in a release.

use api::Problem;
use api::{CertificateKey, Kind};
use operator_index::Index;
use operator_objects::Document;

use super::locator::Locator;
use crate::compatibility::{short_name, trusted_proxy};

pub(super) fn of(document: &Document, index: &Index, locator: &Locator<'_>) -> Option<Problem> {
    let kind = Kind::named(&document.group, &document.kind)?;
    let is_service =
        |namespace: &str, name: &str| locator.contains(&Kind::Service.object(namespace, name));
    short_name(kind, &document.object, &is_service)
        .or_else(|| trusted_proxy(kind, &document.object))
        .map(|notice| {
            Problem::invalid(format!("{}; {}", notice.message, notice.fix)).at(notice.field)
        })
        .or_else(|| skipped_authorities(kind, document, index).map(Problem::invalid))
}

fn skipped_authorities(kind: Kind, document: &Document, index: &Index) -> Option<String> {
    let authorities = match kind {
        Kind::ConfigMap | Kind::ClusterTrustBundle => {
            index.config_map(&document.key())?.authorities()
        }
        Kind::Secret => index
            .secret(&CertificateKey::new(&document.namespace, &document.name))?
            .authorities(),
        _ => None,
    };
    authorities?.ok()?.skipped.clone()
}
