//! The operator's version records: which generation of an object is served, since when, and why.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use api_admin::ObjectRef;
use api_admin::rollout::Rollouts;
use api_admin::version::VersionRecord;
use jiff::Timestamp;

use crate::client::{Client, with_query};

/// Objects that a query names. For more, the lists of `rollout` cost less.
const NAMED_MAX: usize = 64;

pub(crate) type Records = BTreeMap<ObjectKey, VersionRecord>;

/// Returns the records of these objects, and possibly of others. An older operator has none. For
/// many objects, it returns at most the first 1,000 of the installation.
pub(crate) async fn read(client: &Client, mut keys: Vec<ObjectKey>) -> anyhow::Result<Records> {
    keys.retain(|key| Kind::of(key).is_some());
    let records = if keys.is_empty() {
        Vec::new()
    } else if keys.len() <= NAMED_MAX {
        let paths: Vec<_> = keys.iter().map(|key| ObjectRef::from(key).path()).collect();
        let parameters = paths.iter().map(|path| ("object", path.as_str()));
        let path = with_query("/api/v1/versions", parameters);
        client.json_if_any(&path).await?.unwrap_or_default()
    } else {
        let rollouts: Option<Rollouts> = client.json_if_any("/api/v1/rollouts").await?;
        rollouts.map_or_else(Vec::new, |all| [all.earlier, all.ended].concat())
    };
    let keyed = records
        .into_iter()
        .filter_map(|record| Some((record.object.key()?, record)));
    Ok(keyed.collect())
}

/// Formats the time of a record.
pub(crate) fn since(record: &VersionRecord) -> Option<String> {
    let time = Timestamp::from_millisecond(record.since_ms?.cast_signed());
    Some(time.ok()?.to_string())
}
