//! Chooses the writes to try. The operator's own code builds the new objects.

use std::collections::BTreeSet;

use anyhow::{Context, anyhow};
use api::condition::types;
use api_pool::ShardPool;
use api_yaml::{Budget, Scalars, Tree};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use operator::dry_run::{self, PodSettings};
use serde_json::{Value, json};

use crate::client::with_query;
use crate::cluster::Cluster;
use crate::doctor::facts::{Facts, Installation, variable};
use crate::objects::{is_true, list, text};

const NAMESPACES_MAX: usize = 10;
/// Before the installation, the dry runs use the defaults of the chart.
const CHART_VALUES: &str = include_str!("../../../../../helm/shardway/values.yaml");
/// The namespace in the installation guide.
const SYSTEM_NAMESPACE: &str = "shardway-system";

/// A kind that the operator writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) group: &'static str,
    pub(super) plural: &'static str,
}

pub(super) const SERVICE: Kind = Kind {
    name: "Service",
    group: "",
    plural: "services",
};
pub(super) const SLICE: Kind = Kind {
    name: "EndpointSlice",
    group: "discovery.k8s.io",
    plural: "endpointslices",
};
pub(super) const STATEFUL_SET: Kind = Kind {
    name: "StatefulSet",
    group: "apps",
    plural: "statefulsets",
};

impl Kind {
    pub(super) fn collection(self, namespace: &str) -> String {
        let root = match self.group {
            "" => "api".into(),
            group => format!("apis/{group}"),
        };
        format!("/{root}/v1/namespaces/{namespace}/{}", self.plural)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// An object of the shards, as the ShardPool describes it now.
    Shards,
    /// An object of a Gateway that does not exist.
    NewGateway,
    /// An existing object of a Gateway.
    Update,
}

#[derive(Debug)]
pub(super) struct Write {
    pub(super) purpose: Purpose,
    pub(super) kind: Kind,
    pub(super) namespace: String,
    pub(super) name: String,
    /// `None` writes the existing object again.
    pub(super) object: Option<Value>,
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) writes: Vec<Write>,
    /// What is not tried, each with its reason.
    pub(super) gaps: Vec<String>,
}

pub(super) async fn plan(cluster: &Cluster, facts: &Facts) -> anyhow::Result<Plan> {
    match &facts.installation {
        Some(installation) => of_installation(cluster, installation).await,
        None => before_installation(cluster).await,
    }
}

async fn before_installation(cluster: &Cluster) -> anyhow::Result<Plan> {
    let (own, system) = (cluster.context_namespace(), cluster.namespace());
    let system = system.unwrap_or(SYSTEM_NAMESPACE);
    // A dry run needs a namespace that exists.
    let path = format!("/api/v1/namespaces/{system}");
    let exists = cluster.request(&path, None).await.is_ok();
    let (pool, class, settings) = chart_defaults(if exists { system } else { own })?;
    let mut plan = Plan::default();
    plan.add_shards(&pool, Ok(settings));
    let objects = dry_run::new_gateway(&pool, &class, own, &[]);
    plan.add(Purpose::NewGateway, objects);
    Ok(plan)
}

/// The pool, the name of the GatewayClass and the settings of the shards.
fn chart_defaults(namespace: &str) -> anyhow::Result<(ShardPool, String, PodSettings)> {
    let part = api_yaml::split(CHART_VALUES).next();
    let part = part.context("the chart has no values")?;
    let tree = Tree::parse(&part, Scalars::Typed, &mut Budget::default());
    let (values, _) = tree.and_then(|tree| tree.value())?;
    let pool = serde_json::from_value(json!({
        "metadata": {"namespace": namespace, "name": values["pool"]["name"]},
        "spec": {"resources": values["pool"]["resources"]},
    }))?;
    let image = text(&values["image"]["shardProxy"]["repository"]);
    let settings = dry_run::pod_settings(|name| match name {
        "SHARDWAY_SHARD_IMAGE" => Some(format!("{image}:{}", env!("CARGO_PKG_VERSION"))),
        _ => placeholder_variable(name, namespace, "shardway-operator-0"),
    })?;
    Ok((pool, text(&values["gatewayClass"]["name"]), settings))
}

/// The variables without which no operator runs in a cluster. A pod gets some from the kubelet.
fn placeholder_variable(name: &str, namespace: &str, pod: &str) -> Option<String> {
    let value = match name {
        "SHARDWAY_SOURCE" => "kube",
        "SHARDWAY_POD_NAMESPACE" => namespace,
        "SHARDWAY_POD_NAME" => pod,
        "SHARDWAY_PEERS_SERVICE" => "shardway-operator-peers",
        _ => return None,
    };
    Some(value.into())
}

async fn of_installation(cluster: &Cluster, installation: &Installation) -> anyhow::Result<Plan> {
    let pool = installation
        .pool
        .clone()
        .map_err(|reason| anyhow!(reason))?;
    let pool: ShardPool = serde_json::from_value(pool).context("read the ShardPool")?;
    let operator = &installation.operators[0];
    let pod_name = text(&operator["metadata"]["name"]);
    let settings = dry_run::pod_settings(|name| {
        let value = Some(variable(operator, name)).filter(|value| !value.is_empty());
        value.or_else(|| placeholder_variable(name, &installation.namespace, &pod_name))
    });
    let mut plan = Plan::default();
    let settings = settings.map_err(|error| format!("{error:#}"));
    // Each pool with its pods, and with the owner of its Gateways' objects, which is the main pool.
    let mut pools = Vec::new();
    for facts in installation.pools() {
        let own: ShardPool =
            serde_json::from_value(facts.object.clone()).context("read a ShardPool")?;
        plan.add_shards(&own, settings.clone());
        let mut owner = pool.clone();
        owner.spec.service = own.spec.service;
        let pods: Vec<Pod> = facts
            .shards
            .into_iter()
            .flat_map(serde_json::from_value)
            .collect();
        let used = namespaces_with_gateways(installation, &facts.classes);
        pools.push((owner, pods, facts.classes, used));
    }

    let classes = installation.classes_with_services();
    let mut namespaces = namespaces_with_gateways(installation, &classes);
    if let Err(reason) = &installation.gateways {
        plan.gaps.push(format!("existing Gateways: {reason}"));
    }
    if namespaces.len() > NAMESPACES_MAX {
        let more = namespaces.split_off(NAMESPACES_MAX).len();
        plan.gaps
            .push(format!("{more} more namespaces with Gateways"));
    }
    if namespaces.is_empty() {
        namespaces = namespaces_without_gateways(cluster, installation);
    }
    for namespace in &namespaces {
        for (owner, pods, classes, used) in &pools {
            // A rule of a namespace can refuse the Services of a pool that it does not use.
            if used.contains(namespace) || pools.iter().all(|(.., used)| used.is_empty()) {
                let class = classes.first().map_or("shardway", String::as_str);
                plan.add(
                    Purpose::NewGateway,
                    dry_run::new_gateway(owner, class, namespace, pods),
                );
            }
        }
        for kind in [SERVICE, SLICE] {
            plan.add_existing(cluster, &pool, kind, namespace).await;
        }
    }
    Ok(plan)
}

/// Those with a Gateway that is not programmed come first.
fn namespaces_with_gateways(installation: &Installation, classes: &[String]) -> Vec<String> {
    let gateways = installation.gateways.iter().flatten();
    let mut gateways: Vec<_> = gateways
        .filter(|gateway| classes.contains(&text(&gateway["spec"]["gatewayClassName"])))
        .collect();
    gateways.sort_by_key(|gateway| is_true(&gateway["status"], types::PROGRAMMED));
    let mut seen = BTreeSet::new();
    gateways
        .iter()
        .map(|gateway| text(&gateway["metadata"]["namespace"]))
        .filter(|namespace| seen.insert(namespace.clone()))
        .collect()
}

/// Two namespaces tell a rule for the whole cluster from the quota of one namespace.
fn namespaces_without_gateways(cluster: &Cluster, installation: &Installation) -> Vec<String> {
    let watched = variable(&installation.operators[0], "SHARDWAY_NAMESPACES");
    let mut namespaces = if watched.is_empty() {
        vec![cluster.context_namespace(), &installation.namespace]
    } else {
        watched.split(',').take(NAMESPACES_MAX).collect()
    };
    namespaces.dedup();
    namespaces.into_iter().map(str::to_owned).collect()
}

impl Plan {
    fn add_shards(&mut self, pool: &ShardPool, settings: Result<PodSettings, String>) {
        match settings.and_then(|settings| dry_run::shards(pool, &settings)) {
            Ok(objects) => self.add(Purpose::Shards, objects),
            Err(reason) => {
                let pool = pool.name_any();
                self.gaps.push(format!("the shards of {pool}: {reason}"));
            }
        }
    }

    fn add(&mut self, purpose: Purpose, objects: Vec<Value>) {
        for object in objects {
            let mut kinds = [SERVICE, SLICE, STATEFUL_SET].into_iter();
            match kinds.find(|kind| object["kind"] == kind.name) {
                Some(kind) => self.writes.push(Write {
                    purpose,
                    kind,
                    namespace: text(&object["metadata"]["namespace"]),
                    name: text(&object["metadata"]["name"]),
                    object: Some(object),
                }),
                None => self.gaps.push(format!("the kind {}", object["kind"])),
            }
        }
    }

    /// Adds one existing object of a Gateway, if the namespace has one.
    async fn add_existing(
        &mut self,
        cluster: &Cluster,
        pool: &ShardPool,
        kind: Kind,
        namespace: &str,
    ) {
        let selector = dry_run::selector(pool);
        let query = [("limit", "1"), ("labelSelector", &selector)];
        let path = with_query(&kind.collection(namespace), query);
        match cluster.request(&path, None).await {
            Ok(page) => self.writes.extend(list(&page["items"]).map(|object| Write {
                purpose: Purpose::Update,
                kind,
                namespace: namespace.into(),
                name: text(&object["metadata"]["name"]),
                object: None,
            })),
            Err(error) => {
                let kinds = kind.plural;
                self.gaps.push(format!("existing {kinds}: {error:#}"));
            }
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_defaults_of_the_chart_give_objects_of_each_kind() {
        let (pool, class, settings) = chart_defaults("system").unwrap();
        let mut plan = Plan::default();
        plan.add_shards(&pool, Ok(settings));
        let objects = dry_run::new_gateway(&pool, &class, "team", &[]);
        plan.add(Purpose::NewGateway, objects);
        let kinds: Vec<_> = plan.writes.iter().map(|write| write.kind).collect();
        assert_eq!(kinds, [SERVICE, STATEFUL_SET, SERVICE, SLICE]);
        let set = plan.writes[1].object.as_ref().unwrap();
        assert_eq!(set["metadata"]["ownerReferences"], Value::Null);
        let container = &set["spec"]["template"]["spec"]["containers"][0];
        assert_eq!(container["resources"]["limits"]["memory"], "1Gi");
        assert!(text(&container["image"]).starts_with("shardway/shard-proxy:0."));
    }
}
