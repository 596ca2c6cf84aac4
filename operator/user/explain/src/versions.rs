//! The records of the objects in an answer that are served in an earlier version.

use std::collections::BTreeSet;

use api::Kind;
use api_admin::ObjectRef;
use api_admin::version::VersionRecord;

use crate::answer::Answer;
use crate::lookup::Lookup;

const PATH: &str = "/api/v1/versions";

/// Returns no records if the operator is older, and an error if it is busy.
pub(crate) async fn find(
    lookup: Lookup<'_>,
    answer: &Answer,
) -> anyhow::Result<Vec<VersionRecord>> {
    let (namespace, name) = answer.gateway.split_once('/').unwrap_or_default();
    let gateway = Kind::Gateway.object(namespace, name);
    let route = answer.rule.iter().map(|rule| &rule.route);
    let policies = answer.fields().map(|field| &field.from);
    let objects: BTreeSet<_> = route
        .chain([&gateway])
        .chain(policies)
        .map(|key| ObjectRef::from(key).path())
        .collect();
    let parameters = objects.iter().map(|path| ("object", path.as_str()));
    let Some(body) = lookup.get(PATH, parameters.collect()).await? else {
        return Ok(Vec::new());
    };
    let mut records: Vec<VersionRecord> = operator_client::parse(PATH, &body)?;
    records.retain(|record| !record.causes.is_empty());
    Ok(records)
}
