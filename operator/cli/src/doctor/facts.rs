//! Reads what the checks need.

use anyhow::Context;
use api::{Kind, ShardId};
use futures::future::join_all;
use serde_json::Value;

use crate::client::{Client, Endpoint, with_query};
use crate::cluster::{Cluster, MAIN_POOL_LABEL, OPERATOR_PODS, POOL_LABEL, SHARD_PODS};
use crate::moves::shard_number;
use crate::objects::{list, text};

/// Objects in a page of a list, and pages of a list.
const PAGE_ITEMS: &str = "500";
const PAGES_MAX: usize = 100;
/// Shards whose state is read. Each needs a forwarded port, and the shards of a pool have the same settings.
const DUMPS_MAX: usize = 10;
/// Labels of the pods of load balancer controllers, from their charts and manifests.
const CONTROLLERS: [&str; 2] = [
    "app.kubernetes.io/name in (aws-load-balancer-controller,metallb,kube-vip,kube-vip-ds)",
    "app=metallb",
];
/// The slices of Kubernetes' own controller are many, and have only IP addresses.
const CUSTOM_SLICES: &str =
    "endpointslice.kubernetes.io/managed-by!=endpointslice-controller.k8s.io";

/// Objects, or why they cannot be read.
pub(super) type Listed = Result<Vec<Value>, String>;

pub(super) struct Facts {
    pub(super) version: String,
    /// Those of the Gateway API that exist.
    pub(super) crds: Listed,
    pub(super) storage_classes: Listed,
    pub(super) nodes: Listed,
    /// Services of type LoadBalancer.
    pub(super) balanced: Listed,
    /// Pods of load balancer controllers.
    pub(super) controllers: Listed,
    /// Why it is not known whether Shardway is installed.
    pub(super) unknown_installation: Option<String>,
    pub(super) installation: Option<Installation>,
}

pub(super) struct Installation {
    pub(super) namespace: String,
    pub(super) operators: Vec<Value>,
    /// The pods of all pools.
    pub(super) shards: Listed,
    /// The `/dump` of some running shards.
    pub(super) shard_dumps: Listed,
    /// The `/api/v1/info` of the leader.
    pub(super) info: Result<Value, String>,
    /// The main ShardPool.
    pub(super) pool: Result<Value, String>,
    /// The other ShardPools that its classes name.
    pub(super) additional_pools: Listed,
    pub(super) claims: Listed,
    /// The GatewayClasses of its controller.
    pub(super) classes: Listed,
    /// Those of its classes.
    pub(super) gateways: Listed,
    /// All Services; none if backends cannot have DNS names.
    pub(super) services: Listed,
    /// All XBackends; none if backends cannot have DNS names.
    pub(super) xbackends: Listed,
    /// The EndpointSlices that Kubernetes does not manage; none if backends cannot have DNS names.
    pub(super) endpoint_slices: Listed,
    pub(super) client_policies: Listed,
}

impl Facts {
    pub(super) async fn read(cluster: &Cluster) -> anyhow::Result<Self> {
        let version = cluster
            .request("/version", None)
            .await
            .context("reach the API server")?;
        let namespace = cluster
            .namespace()
            .map(|name| format!("/namespaces/{name}"));
        let pods = format!("/api/v1{}/pods", namespace.unwrap_or_default());
        let (crds, storage_classes, nodes, balanced, controllers, operators) = tokio::join!(
            crds(cluster),
            items(cluster, "/apis/storage.k8s.io/v1/storageclasses", None),
            items(cluster, "/api/v1/nodes", None),
            items(
                cluster,
                "/api/v1/services",
                Some(("fieldSelector", "spec.type=LoadBalancer"))
            ),
            join_all(CONTROLLERS.map(|labels| items(
                cluster,
                "/api/v1/pods",
                Some(("labelSelector", labels))
            ))),
            items(cluster, &pods, Some(("labelSelector", OPERATOR_PODS))),
        );
        let unknown_installation = operators.as_ref().err().cloned();
        let installation = match operators {
            Ok(operators) if !operators.is_empty() => {
                Some(Box::pin(Installation::read(cluster, operators)).await?)
            }
            Ok(_) => {
                ensure_none_elsewhere(cluster).await?;
                None
            }
            Err(_) => None,
        };
        Ok(Self {
            version: text(&version["gitVersion"]),
            crds,
            storage_classes,
            nodes,
            balanced,
            controllers: joined(controllers),
            unknown_installation,
            installation,
        })
    }
}

/// A mistake in `--system-namespace` must not look like a cluster without Shardway.
async fn ensure_none_elsewhere(cluster: &Cluster) -> anyhow::Result<()> {
    let Some(namespace) = cluster.namespace() else {
        return Ok(());
    };
    let all = items(
        cluster,
        "/api/v1/pods",
        Some(("labelSelector", OPERATOR_PODS)),
    )
    .await;
    match all.iter().flatten().next() {
        Some(pod) => anyhow::bail!(
            "no operator runs in namespace {namespace}, but one runs in {}; correct or omit --system-namespace",
            text(&pod["metadata"]["namespace"])
        ),
        None => Ok(()),
    }
}

impl Installation {
    /// The names of the classes whose Gateways have Services. The others use a shared address.
    pub(super) fn classes_with_services(&self) -> Vec<String> {
        let classes = self.classes.iter().flatten();
        classes
            .filter(|class| class["spec"]["parametersRef"]["kind"] != Kind::Gateway.name())
            .map(|class| text(&class["metadata"]["name"]))
            .collect()
    }

    async fn read(cluster: &Cluster, operators: Vec<Value>) -> anyhow::Result<Self> {
        let namespace = text(&operators[0]["metadata"]["namespace"]);
        anyhow::ensure!(
            operators
                .iter()
                .all(|pod| pod["metadata"]["namespace"] == namespace),
            "there are operators in several namespaces; select one with --system-namespace"
        );
        let (main_pool, controller) = (
            variable(&operators[0], "SHARDWAY_POOL"),
            variable(&operators[0], "SHARDWAY_CONTROLLER_NAME"),
        );
        let labels =
            [POOL_LABEL, MAIN_POOL_LABEL].map(|label| format!("{SHARD_PODS},{label}={main_pool}"));
        let [pods, claims] = ["pods", "persistentvolumeclaims"]
            .map(|kind| format!("/api/v1/namespaces/{namespace}/{kind}"));
        let pools = format!(
            "/apis/{}/v1alpha1/namespaces/{namespace}/shardpools",
            api::POOL_GROUP
        );
        let pool = format!("{pools}/{main_pool}");
        let (shards, pool, claims, classes) = tokio::join!(
            join_all(labels.iter().map(|labels| items(
                cluster,
                &pods,
                Some(("labelSelector", labels))
            ))),
            cluster.request(&pool, None),
            items(cluster, &claims, Some(("labelSelector", OPERATOR_PODS))),
            classes(cluster, &controller),
        );
        let gateways = gateways(cluster, &classes).await;
        let is_named = |name: &str| {
            name != main_pool
                && classes
                    .iter()
                    .flatten()
                    .any(|class| refers_to(class, &namespace, name))
        };
        let mut references = classes
            .iter()
            .flatten()
            .filter_map(|class| class["spec"]["parametersRef"]["name"].as_str());
        // With one pool, the user needs no right to list ShardPools.
        let mut additional_pools = if references.any(is_named) {
            items(cluster, &pools, None).await
        } else {
            Ok(Vec::new())
        };
        if let Ok(pools) = &mut additional_pools {
            pools.retain(|pool| is_named(&text(&pool["metadata"]["name"])));
        }
        let (services, xbackends, endpoint_slices) =
            match variable(&operators[0], "SHARDWAY_EXTERNAL_NAMES").as_str() {
                "true" => (
                    items(cluster, "/api/v1/services", None).await,
                    optional(cluster, Kind::XBackend).await,
                    items(
                        cluster,
                        "/apis/discovery.k8s.io/v1/endpointslices",
                        Some(("labelSelector", CUSTOM_SLICES)),
                    )
                    .await,
                ),
                _ => (Ok(Vec::new()), Ok(Vec::new()), Ok(Vec::new())),
            };
        let client_policies = optional(cluster, Kind::ClientPolicy).await;
        let shard_dumps = shard_dumps(cluster).await;
        let info = Client::in_cluster(cluster.clone())
            .json("/api/v1/info")
            .await;
        Ok(Self {
            namespace,
            operators,
            shards: joined(shards),
            shard_dumps: shard_dumps.map_err(|error| format!("{error:#}")),
            info: info.map_err(|error| format!("{error:#}")),
            pool: pool.map_err(|error| format!("{error:#}")),
            additional_pools,
            claims,
            classes,
            gateways,
            services,
            xbackends,
            endpoint_slices,
            client_policies,
        })
    }
}

/// Fails only if no shard answers, because another check reports a pod that is not ready.
async fn shard_dumps(cluster: &Cluster) -> anyhow::Result<Vec<Value>> {
    let pods = cluster.operator().await?;
    let mut names = pods.running_shards().await?;
    // The first shards of all pools come before the second ones.
    names.sort_by_key(|name| shard_number(name).map(|shard| ShardId(shard).position()));
    let dumps = names.iter().take(DUMPS_MAX).map(|name| async {
        let shard = Endpoint::in_pod("the shard", pods.clone(), name);
        shard.json::<Value>("/dump").await
    });
    let dumps = join_all(dumps).await;
    match dumps.iter().any(Result::is_ok) {
        true => Ok(dumps.into_iter().flatten().collect()),
        false => dumps.into_iter().collect(),
    }
}

/// An environment variable of a pod; empty if it is not set.
pub(super) fn variable(pod: &Value, name: &str) -> String {
    let found = list(&pod["spec"]["containers"][0]["env"])
        .filter(|of| of["name"] == name)
        .last();
    found.map(|of| text(&of["value"])).unwrap_or_default()
}

/// Whether a GatewayClass names this ShardPool.
pub(super) fn refers_to(class: &Value, namespace: &str, name: &str) -> bool {
    let reference = &class["spec"]["parametersRef"];
    reference["kind"] == Kind::ShardPool.name()
        && reference["namespace"] == namespace
        && reference["name"] == name
}

fn path(kind: Kind) -> String {
    format!("/apis/{}/v1/{}", api::GATEWAY_GROUP, kind.info().plural)
}

async fn classes(cluster: &Cluster, controller: &str) -> Listed {
    let mut classes = items(cluster, &path(Kind::GatewayClass), None).await?;
    classes.retain(|class| class["spec"]["controllerName"] == controller);
    Ok(classes)
}

async fn gateways(cluster: &Cluster, classes: &Listed) -> Listed {
    let classes = classes.as_ref()?;
    let mut gateways = items(cluster, &path(Kind::Gateway), None).await?;
    gateways.retain(|of| {
        classes
            .iter()
            .any(|class| class["metadata"]["name"] == of["spec"]["gatewayClassName"])
    });
    Ok(gateways)
}

/// The objects of a kind; none if its CRD is not installed.
async fn optional(cluster: &Cluster, kind: Kind) -> Listed {
    let info = kind.info();
    if crd(cluster, info).await.is_ok_and(|found| found.is_empty()) {
        return Ok(Vec::new());
    }
    let path = format!("/apis/{}/{}/{}", info.group, info.versions[0], info.plural);
    items(cluster, &path, None).await
}

async fn crds(cluster: &Cluster) -> Listed {
    joined(join_all(gateway_api_kinds().map(|info| crd(cluster, info))).await)
}

async fn crd(cluster: &Cluster, info: &api::kind::KindInfo) -> Listed {
    let name = format!("metadata.name={}.{}", info.plural, info.group);
    items(
        cluster,
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
        Some(("fieldSelector", &name)),
    )
    .await
}

pub(super) fn gateway_api_kinds() -> impl Iterator<Item = &'static api::kind::KindInfo> {
    let kinds = Kind::ALL.iter().map(|kind| kind.info());
    kinds.filter(|info| info.group == api::GATEWAY_GROUP)
}

fn joined(lists: Vec<Listed>) -> Listed {
    Ok(lists.into_iter().collect::<Result<Vec<_>, _>>()?.concat())
}

pub(super) async fn items(cluster: &Cluster, path: &str, selector: Option<(&str, &str)>) -> Listed {
    let (mut all, mut next) = (Vec::new(), String::new());
    for _ in 0..PAGES_MAX {
        let query = [("limit", PAGE_ITEMS), ("continue", &next)];
        let page = cluster
            .request(&with_query(path, query.into_iter().chain(selector)), None)
            .await;
        let mut page = page.map_err(|error| format!("{error:#}"))?;
        all.append(page["items"].as_array_mut().unwrap_or(&mut Vec::new()));
        match page["metadata"]["continue"].as_str() {
            None | Some("") => return Ok(all),
            Some(token) => token.clone_into(&mut next),
        }
    }
    Err(format!("{path} has more than {} objects", all.len()))
}
