//! The objects that are related to some objects: their parents, routes, backends and policies.
//!
//! An object contains its own references. The operator knows what refers to it; without that answer, all routes are listed.

mod graph;
mod references;

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use serde_json::Value;

pub(crate) use self::graph::Graph;
pub(crate) use self::references::{Link, LinkType, links_of};
use crate::client::selecting;
use crate::objects::is_policy;
use crate::query::{Id, Objects, Query};
use crate::store::Store;

/// The kinds to which a policy can attach.
fn is_target(kind: Kind) -> bool {
    matches!(kind, Kind::GatewayClass | Kind::Tenant) || kind.route().is_some() || has_routes(kind)
}

/// The kinds for which the operator knows the routes.
fn has_routes(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Gateway | Kind::ListenerSet | Kind::Service | Kind::XBackend
    )
}

/// The links around some objects.
#[derive(Debug, Default)]
pub(crate) struct Related {
    pub(crate) graph: Graph,
    /// Why some links may be missing.
    pub(crate) notes: BTreeSet<String>,
}

impl Related {
    pub(crate) async fn read(store: &Store<'_>, objects: &Objects) -> anyhow::Result<Self> {
        let mut related = Self::default();
        related.add_objects(objects);
        let ids = Vec::from_iter(objects.keys());
        let mut unanswered = Vec::new();
        for of_kind in ids.chunk_by(|a, b| a.resource == b.resource) {
            let needs_list = match of_kind[0].resource.kind() {
                Some(kind) if has_routes(kind) => !related.ask_operator(store, of_kind).await,
                // The operator does not report the routes that use a filter.
                Some(Kind::RouteFilter) => true,
                _ => false,
            };
            if needs_list {
                unanswered.extend(of_kind);
            }
        }
        related.list_routes(store, &unanswered).await?;
        related.list_policies(store, &ids).await?;
        Ok(related)
    }

    /// Adds the Gateways of the GatewayClasses among the objects.
    pub(crate) async fn add_gateways(
        &mut self,
        store: &Store<'_>,
        objects: &Objects,
    ) -> anyhow::Result<()> {
        if objects.keys().any(|id| id.is(Kind::GatewayClass)) {
            self.list(store, vec![Query::new(Kind::Gateway, None)])
                .await?;
        }
        Ok(())
    }

    fn add_objects(&mut self, objects: &Objects) {
        for link in objects.iter().flat_map(|(id, object)| links_of(id, object)) {
            self.graph.add(link);
        }
    }

    /// Returns false if the operator is too old, or if the user cannot reach it.
    async fn ask_operator(&mut self, store: &Store<'_>, ids: &[&Id]) -> bool {
        let path = selecting("/api/v1/links", ids.iter().copied());
        let Ok(Some(links)) = store.client.json_if_any::<Vec<Value>>(&path).await else {
            return false;
        };
        for link in links.iter().filter_map(link_of_operator) {
            self.graph.add(link);
        }
        true
    }

    /// Lists all that can refer to these objects. A user who must not list all namespaces gets those of the objects.
    async fn list_routes(&mut self, store: &Store<'_>, ids: &[&Id]) -> anyhow::Result<()> {
        let kinds = Kind::ALL
            .iter()
            .filter(|kind| kind.route().is_some() || **kind == Kind::ListenerSet);
        // Only routes of its own namespace can use a RouteFilter.
        if ids.iter().any(|id| !id.is(Kind::RouteFilter)) {
            let everywhere = kinds.clone().map(|kind| Query::new(*kind, None).optional());
            let found = store.find(everywhere.collect()).await?;
            self.add_objects(&found.objects);
            if found.refusals.is_empty() {
                return Ok(());
            }
            self.notes.insert("routes of other namespaces are not shown, because you can neither list them nor reach the operator".into());
        }
        let own =
            kinds.flat_map(|kind| ids.iter().map(|id| Query::new(*kind, Some(&id.namespace))));
        self.list(store, Query::merged(own)).await
    }

    /// A policy is in the namespace of its target. Those of a GatewayClass or a Tenant are in the namespace of the operator.
    async fn list_policies(&mut self, store: &Store<'_>, ids: &[&Id]) -> anyhow::Result<()> {
        let targets = ids
            .iter()
            .filter(|id| id.resource.kind().is_some_and(is_target));
        let keys = Vec::from_iter(targets.map(|id| id.key()));
        let nodes = keys.iter().flat_map(|key| self.graph.policy_targets(key));
        let mut namespaces = BTreeSet::from_iter(nodes.map(|node| node.namespace.clone()));
        let mut queries = Vec::new();
        // The empty namespace is that of a GatewayClass or a Tenant.
        if namespaces.remove("") {
            let in_namespace = |name| Kind::INHERITED_POLICIES.map(|kind| Query::new(kind, name));
            match store.client.cluster() {
                None => queries.extend(in_namespace(None)),
                Some(cluster) => match cluster.operator().await {
                    Ok(pods) => queries.extend(in_namespace(Some(&pods.namespace))),
                    Err(error) => self.notes.extend([format!(
                        "the policies of classes and Tenants are not shown: {error:#}"
                    )]),
                },
            }
        }
        for kind in Kind::ALL.iter().filter(|kind| is_policy(**kind)) {
            queries.extend(namespaces.iter().map(|name| Query::new(*kind, Some(name))));
        }
        self.list(store, Query::merged(queries)).await
    }

    async fn list(&mut self, store: &Store<'_>, queries: Vec<Query>) -> anyhow::Result<()> {
        let found = store
            .find(queries.into_iter().map(Query::optional).collect())
            .await?;
        self.add_objects(&found.objects);
        self.notes.extend(found.refusals);
        Ok(())
    }
}

/// An item of `/api/v1/links`.
fn link_of_operator(item: &Value) -> Option<Link> {
    let key = |field: &str| -> Option<ObjectKey> { Some(Id::of_key(&item[field])?.key()) };
    Some(Link {
        from: key("from")?,
        to: key("to")?,
        type_: match item["type"].as_str()? {
            "parent" => LinkType::Parent,
            "backend" => LinkType::Backend,
            _ => return None,
        },
        section: item["section"].as_str().map(str::to_owned),
        is_accepted: item["accepted"].as_bool(),
        problem: item["problem"].as_str().map(str::to_owned),
    })
}
