//! The fields of policies that are in effect for Gateways, ListenerSets, routes and Services.

mod backends;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey};
use api_snapshot::decode;
use api_snapshot::view::ActiveGateway;
use futures::{StreamExt, stream};
use operator_explain::fields::Field;
use operator_explain::served::{self, EffectiveConfig};

use super::sections::section;
use crate::client::Client;
use crate::objects::{own_entries, parent_key};
use crate::query::{Id, Objects, Query};
use crate::store::Store;

/// Requests to the operator at the same time.
const REQUESTS_MAX: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Effective {
    /// For each object that is served.
    pub(super) rows: BTreeMap<ObjectKey, Vec<Row>>,
    /// Why there are none.
    pub(super) note: Option<String>,
}

/// The field, where it applies, its source and its value.
type Row = [String; 4];

impl Effective {
    pub(super) fn section(&self, key: &ObjectKey) -> Option<String> {
        let rows = self.rows.get(key)?.iter().map(|row| row.to_vec());
        Some(section(
            "effective fields",
            &["FIELD", "FOR", "FROM", "VALUE"],
            rows,
        ))
    }

    /// Cost: the entries of each Gateway that serves one of the objects.
    pub(super) async fn read(store: &Store<'_>, objects: &Objects) -> anyhow::Result<Self> {
        let gateways = gateways(store, objects).await?;
        // A tenant can describe its objects without the right to reach the operator.
        Ok(match rows(store.client, &gateways, objects).await {
            Ok(rows) => Self { rows, note: None },
            Err(error) => Self {
                rows: BTreeMap::new(),
                note: Some(format!(
                    "the effective fields of policies are not shown: {error:#}"
                )),
            },
        })
    }
}

/// The Gateways among the objects, and those above them.
async fn gateways(store: &Store<'_>, objects: &Objects) -> anyhow::Result<BTreeSet<GatewayKey>> {
    let mut above = BTreeSet::new();
    for (id, object) in objects {
        if id.is(Kind::Gateway) || id.is(Kind::ListenerSet) {
            above.insert(id.key());
        }
        // Unlike the spec, the status also has the default Gateways.
        let parents = own_entries(&object["status"]).map(|entry| &entry["parentRef"]);
        above.extend(parents.filter_map(|parent| parent_key(parent, &id.namespace)));
    }
    let sets = above
        .iter()
        .filter(|key| Kind::of(key) == Some(Kind::ListenerSet));
    let sets = sets.map(|key| Id::new(Kind::ListenerSet.into(), &key.namespace, &key.name));
    let queries = sets.map(|id| Query::one(&id).optional());
    let sets = store.find(Query::merged(queries)).await?.objects;
    above.extend(
        sets.iter()
            .filter_map(|(id, set)| parent_key(&set["spec"]["parentRef"], &id.namespace)),
    );
    let gateways = above
        .iter()
        .filter(|key| Kind::of(key) == Some(Kind::Gateway));
    Ok(gateways
        .map(|key| GatewayKey::new(&key.namespace, &key.name))
        .collect())
}

async fn rows(
    client: &Client,
    gateways: &BTreeSet<GatewayKey>,
    objects: &Objects,
) -> anyhow::Result<BTreeMap<ObjectKey, Vec<Row>>> {
    let served = served(client, gateways, &objects.keys().map(Id::key).collect()).await?;
    let used = Vec::from_iter(objects.iter().map(|(id, object)| {
        let mut backends = served
            .get(&id.key())
            .map(EffectiveConfig::backends)
            .unwrap_or_default();
        backends.extend(backends::of_service(id, object));
        (id.key(), backends)
    }));
    let of_backends = backends::rows(
        client,
        used.iter().flat_map(|(_, keys)| keys.clone()).collect(),
    )
    .await?;
    let rows = used.into_iter().filter_map(|(key, backends)| {
        let own = served.get(&key);
        let fields = own.into_iter().flat_map(EffectiveConfig::fields);
        let mut all = Vec::from_iter(fields.map(|(field, scope)| row(field, scope)));
        all.extend(
            backends
                .iter()
                .flat_map(|backend| of_backends[backend].clone()),
        );
        (own.is_some() || !all.is_empty()).then_some((key, all))
    });
    Ok(rows.collect())
}

async fn served(
    client: &Client,
    gateways: &BTreeSet<GatewayKey>,
    objects: &BTreeSet<ObjectKey>,
) -> anyhow::Result<BTreeMap<ObjectKey, EffectiveConfig>> {
    let read = async |gateway: GatewayKey| {
        let path = format!("/api/v1/entries/{gateway}");
        (gateway, client.bytes_if_any(&path).await)
    };
    let mut answers = stream::iter(gateways.iter().cloned())
        .map(read)
        .buffered(REQUESTS_MAX);
    let mut all = BTreeMap::new();
    while let Some((gateway, bytes)) = answers.next().await {
        if let Some(bytes) = bytes? {
            let active: ActiveGateway = decode("entries", &bytes)?;
            served::collect_from_gateway(&gateway, &active.entries, objects, &mut all)?;
        }
    }
    Ok(all)
}

fn row(field: &Field, scope: String) -> Row {
    [
        field.name.into(),
        scope,
        field.source(),
        field.written().to_owned(),
    ]
}
