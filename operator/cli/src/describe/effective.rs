//! The fields of policies that are in effect for Gateways, ListenerSets, routes and Services.
//!
//! They come from the entries that the shards serve, and not from the policies themselves. So they include those of a Tenant, and
//! the last valid version of a policy with a mistake.

mod backends;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context;
use api::{BackendKey, GatewayKey, Kind, ListenerKey, ListenerOwner, ObjectKey, Revision};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::view::ActiveGateway;
use api_snapshot::{GatewayEntry, GatewayEntryKey, decode};
use futures::{StreamExt, stream};
use operator_explain::fields::{self, Field};
use shard_proxy_table::{Listener, Rule, SubTable};

use super::sections::section;
use crate::client::Client;
use crate::objects::{own_entries, parent_key};
use crate::query::{Id, Objects, Query};
use crate::store::Store;

/// Requests to the operator at the same time.
const REQUESTS_MAX: usize = 8;
/// Listeners or rules in a row. A Gateway can have thousands of listeners.
const PLACES_MAX: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Effective {
    /// For each object that is served.
    pub(super) sections: BTreeMap<ObjectKey, String>,
    /// Why there are none.
    pub(super) note: Option<String>,
}

/// A listener, or a rule on one of its listeners.
struct Place {
    rule: Option<u16>,
    /// As the description names it.
    listener: String,
    fields: Vec<Field>,
    backends: Vec<BackendKey>,
}

type Row = Vec<String>;
type Places = BTreeMap<ObjectKey, Vec<Place>>;

impl Effective {
    /// Cost: the entries of each Gateway that serves one of the objects.
    pub(super) async fn read(store: &Store<'_>, objects: &Objects) -> anyhow::Result<Self> {
        let gateways = gateways(store, objects).await?;
        // A tenant can describe its objects without the right to reach the operator.
        Ok(match sections(store.client, &gateways, objects).await {
            Ok(sections) => Self {
                sections,
                note: None,
            },
            Err(error) => Self {
                sections: BTreeMap::new(),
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

async fn sections(
    client: &Client,
    gateways: &BTreeSet<GatewayKey>,
    objects: &Objects,
) -> anyhow::Result<BTreeMap<ObjectKey, String>> {
    let places = places(client, gateways, &objects.keys().map(Id::key).collect()).await?;
    let used = objects.iter().map(|(id, object)| {
        let of_rules = places
            .get(&id.key())
            .into_iter()
            .flatten()
            .flat_map(|place| place.backends.clone());
        (
            id.key(),
            BTreeSet::from_iter(of_rules.chain(backends::of_service(id, object))),
        )
    });
    let used = Vec::from_iter(used);
    let of_backends = backends::rows(
        client,
        used.iter().flat_map(|(_, keys)| keys.clone()).collect(),
    )
    .await?;
    let sections = used.into_iter().filter_map(|(key, backends)| {
        let own = places.get(&key);
        let mut all = own.map_or_else(Vec::new, |own| rows(own));
        all.extend(
            backends
                .iter()
                .flat_map(|backend| of_backends[backend].clone()),
        );
        (own.is_some() || !all.is_empty()).then(|| {
            (
                key,
                section(
                    "effective fields",
                    &["FIELD", "FOR", "FROM", "VALUE"],
                    all.into_iter(),
                ),
            )
        })
    });
    Ok(sections.collect())
}

async fn places(
    client: &Client,
    gateways: &BTreeSet<GatewayKey>,
    objects: &BTreeSet<ObjectKey>,
) -> anyhow::Result<Places> {
    let read = async |gateway: GatewayKey| {
        let path = format!("/api/v1/entries/{gateway}");
        (gateway, client.bytes_if_any(&path).await)
    };
    let mut answers = stream::iter(gateways.iter().cloned())
        .map(read)
        .buffered(REQUESTS_MAX);
    let mut places = Places::new();
    while let Some((gateway, bytes)) = answers.next().await {
        if let Some(bytes) = bytes? {
            add_places(&gateway, &decode("entries", &bytes)?, objects, &mut places)
                .with_context(|| format!("build the table of gateway {gateway}"))?;
        }
    }
    Ok(places)
}

/// Adds the listeners and rules of the objects in one Gateway.
fn add_places(
    gateway: &GatewayKey,
    active: &ActiveGateway,
    objects: &BTreeSet<ObjectKey>,
    places: &mut Places,
) -> anyhow::Result<()> {
    let ActiveGateway {
        revision,
        entries,
        hash,
        ..
    } = active;
    let table = SubTable::empty(gateway.clone()).apply(
        Revision(0),
        *revision,
        true,
        entries,
        *hash,
        &mut |_, _, _| (),
    )?;
    let listeners: BTreeMap<&ListenerKey, _> = table.listeners().map(|of| (&of.key, of)).collect();
    let owner = |listener: &ListenerKey| match &listener.owner {
        ListenerOwner::Gateway => Kind::Gateway.object(&gateway.namespace, &gateway.name),
        ListenerOwner::ListenerSet(set) => Kind::ListenerSet.object(&set.namespace, &set.name),
    };
    for (key, listener) in listeners
        .iter()
        .filter(|(key, _)| objects.contains(&owner(key)))
    {
        places.entry(owner(key)).or_default().push(Place {
            rule: None,
            listener: key.name.clone(),
            fields: in_effect(&table, listener, None),
            backends: Vec::new(),
        });
    }
    let rules = BTreeMap::from_iter(
        table
            .rules()
            .map(|rule| ((&*rule.route, rule.index), &**rule)),
    );
    for op in entries {
        let (GatewayEntryKey::Rule(route, index), Some(value)) =
            (decode("entry key", &op.key)?, &op.value)
        else {
            continue;
        };
        if !objects.contains(&route.object()) {
            continue;
        }
        let entry: GatewayEntry = decode("entry", value)?;
        let attached = BTreeSet::from_iter(entry.attachments().iter().flat_map(|of| &of.listeners));
        for listener in attached.into_iter().filter_map(|key| listeners.get(key)) {
            let parent = owner(&listener.key);
            places.entry(route.object()).or_default().push(Place {
                rule: Some(index),
                backends: backends::of_rule(&entry),
                listener: format!("{}/{}/{}", parent.namespace, parent.name, listener.key.name),
                fields: in_effect(&table, listener, rules.get(&(&route, index)).copied()),
            });
        }
    }
    Ok(())
}

/// A policy cannot target the route of a connection, so such a route has the fields of its listener.
fn in_effect(table: &SubTable<()>, listener: &Listener, rule: Option<&Rule<()>>) -> Vec<Field> {
    let mut all = fields::of_clients(listener);
    if let Some(policies) = table.policies(&listener.key, rule) {
        all.extend(match listener.spec.protocol {
            ListenerProtocol::Http | ListenerProtocol::Https => fields::of_requests(policies, rule),
            _ => fields::of_connections(policies),
        });
    }
    all
}

/// One row for each field and source.
fn rows(places: &[Place]) -> Vec<Row> {
    let mut by_field: BTreeMap<&Field, Vec<&Place>> = BTreeMap::new();
    for place in places {
        for field in &place.fields {
            by_field.entry(field).or_default().push(place);
        }
    }
    let fields = by_field.into_iter();
    fields
        .map(|(field, own)| row(field, scope(&own, places)))
        .collect()
}

fn row(field: &Field, scope: String) -> Row {
    vec![
        field.name.into(),
        scope,
        field.source(),
        field.value.clone(),
    ]
}

/// Names some of the places of an object as briefly as possible.
fn scope(own: &[&Place], all: &[Place]) -> String {
    if own.len() == all.len() {
        let is_route = all.iter().any(|place| place.rule.is_some());
        return if is_route {
            "all rules"
        } else {
            "all listeners"
        }
        .into();
    }
    let own_keys = BTreeSet::from_iter(own.iter().map(|place| (place.rule, &place.listener)));
    let others = all.iter().map(|place| (place.rule, &place.listener));
    let (other_rules, other_listeners): (BTreeSet<_>, BTreeSet<_>) =
        others.filter(|key| !own_keys.contains(key)).unzip();
    let names = own_keys.iter().map(|(rule, listener)| match rule {
        Some(index) if !other_rules.contains(rule) => format!("rules[{index}]"),
        Some(index) if other_listeners.contains(listener) => {
            format!("rules[{index}] on {listener}")
        }
        _ => format!("listener {listener}"),
    });
    let names = Vec::from_iter(BTreeSet::from_iter(names));
    match names.split_at_checked(PLACES_MAX) {
        Some((shown, others @ [_, ..])) => {
            format!("{} and {} more", shown.join(", "), others.len())
        }
        _ => names.join(", "),
    }
}
