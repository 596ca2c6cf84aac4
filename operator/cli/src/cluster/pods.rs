//! An installation in a cluster. Its pods are found by their labels, and the API server forwards connections to them.

use anyhow::{Context, bail};
use api::{Kind, PoolNumber, ShardId};
use futures::AsyncBufRead;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ListParams, LogParams, Patch, PatchParams, Portforwarder};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client, ResourceExt};
use serde_json::{Value, json};
use tokio::io::DuplexStream;

/// Labels of the operator's pods.
pub(crate) const OPERATOR_PODS: &str =
    "app.kubernetes.io/name=shardway,app.kubernetes.io/component=operator";
/// Label of the pods of shards.
pub(crate) const SHARD_PODS: &str = "app.kubernetes.io/name=shardway-shard";
/// Label with the pool of a shard's pod.
pub(crate) const POOL_LABEL: &str = "shardway.dev/pool";
/// Label with the main pool, on the pods of the additional pools.
pub(crate) const MAIN_POOL_LABEL: &str = "shardway.dev/main-pool";
/// Port of the admin endpoint in the pods of operators and shards.
const ADMIN_PORT: u16 = 7002;

pub(crate) struct Pods {
    client: Client,
    pub(crate) namespace: String,
    /// Name of the main ShardPool.
    pool: Option<String>,
    /// Running pods of the operator, sorted by name.
    pub(crate) replicas: Vec<String>,
    /// Time that the API server needed to list them.
    pub(crate) latency: std::time::Duration,
}

impl Pods {
    /// Searches all namespaces if `namespace` is `None`.
    pub(super) async fn find(client: &Client, namespace: Option<&str>) -> anyhow::Result<Self> {
        let (pods, hint): (Api<Pod>, _) = match namespace {
            Some(namespace) => (Api::namespaced(client.clone(), namespace), ""),
            None => (
                Api::all(client.clone()),
                " in all namespaces (--system-namespace selects one)",
            ),
        };
        let began = std::time::Instant::now();
        let found = pods
            .list(&ListParams::default().labels(OPERATOR_PODS))
            .await
            .map_err(super::lists::readable)
            .with_context(|| format!("list the operator's pods{hint}"))?;
        let mut namespaces: Vec<String> = found.iter().filter_map(ResourceExt::namespace).collect();
        namespaces.sort();
        namespaces.dedup();
        let namespace = match &namespaces[..] {
            [] => bail!(
                "no operator found in this cluster (no pods with the labels {OPERATOR_PODS}); install it with helm, or set --operator or --data. If it is installed, see the Events of its StatefulSet"
            ),
            [namespace] => namespace.clone(),
            many => bail!(
                "there are operators in the namespaces {}; select one with --system-namespace",
                many.join(", ")
            ),
        };
        let mut running: Vec<&Pod> = found.iter().filter(is_running).collect();
        running.sort_by_key(|pod| pod.name_any());
        let Some(first) = running.first() else {
            bail!(
                "no operator pod is running in namespace {namespace}; see kubectl get pods -n {namespace}"
            );
        };
        let containers = first.spec.iter().flat_map(|spec| &spec.containers);
        let mut variables = containers.flat_map(|container| container.env.iter().flatten());
        let pool = variables.rfind(|variable| variable.name == "SHARDWAY_POOL");
        Ok(Self {
            client: client.clone(),
            latency: began.elapsed(),
            namespace,
            pool: pool.and_then(|variable| variable.value.clone()),
            replicas: running.into_iter().map(ResourceExt::name_any).collect(),
        })
    }

    /// Name of the pod of a shard.
    pub(crate) async fn of_shard(&self, shard: u32) -> anyhow::Result<String> {
        if ShardId(shard).pool() == PoolNumber::MAIN {
            return Ok(api_pool::shard_name(self.pool()?, shard));
        }
        // Only the pods tell the name of its pool while no operator leads.
        let pods = self.shards_with(MAIN_POOL_LABEL).await?;
        let found = pods.iter().find(|pod| {
            let pool = pod.labels().get(POOL_LABEL);
            pool.is_some_and(|pool| pod.name_any() == api_pool::shard_name(pool, shard))
        });
        found.map(ResourceExt::name_any).with_context(|| {
            format!("shard-{shard} has no pod; `shardway shards` lists the shards")
        })
    }

    /// Names of the pods of the shards that run, in all pools.
    pub(crate) async fn running_shards(&self) -> anyhow::Result<Vec<String>> {
        let main = self.shards_with(POOL_LABEL).await?;
        let additional = self.shards_with(MAIN_POOL_LABEL).await?;
        let running = main.iter().chain(&additional).filter(is_running);
        Ok(running.map(ResourceExt::name_any).collect())
    }

    /// The pods of the shards that have the name of the main pool in this label.
    async fn shards_with(&self, label: &str) -> anyhow::Result<Vec<Pod>> {
        let labels = format!("{SHARD_PODS},{label}={}", self.pool()?);
        let found = self
            .api()
            .list(&ListParams::default().labels(&labels))
            .await;
        Ok(found.context("list the pods of the shards")?.items)
    }

    /// The last lines in the log of a pod, and with `follow` all later ones.
    pub(crate) async fn log(
        &self,
        pod: &str,
        lines: Option<u32>,
        since: Option<std::time::Duration>,
        follow: bool,
    ) -> anyhow::Result<impl AsyncBufRead + Unpin + use<>> {
        let parameters = LogParams {
            follow,
            tail_lines: lines.map(i64::from),
            // The API server refuses 0.
            since_seconds: since.map(|age| age.as_secs().max(1).cast_signed()),
            ..LogParams::default()
        };
        let stream = self.api().log_stream(pod, &parameters).await;
        Ok(Box::pin(
            stream.with_context(|| format!("read the log of pod {pod}"))?,
        ))
    }

    /// Connects to the admin endpoint of a pod. The connection ends when the forwarder is aborted.
    pub(crate) async fn connect(&self, pod: &str) -> anyhow::Result<(DuplexStream, Portforwarder)> {
        let mut forwarder = self
            .api()
            .portforward(pod, &[ADMIN_PORT])
            .await
            .map_err(super::lists::readable)
            .with_context(|| format!("forward to port {ADMIN_PORT} of pod {pod}"))?;
        let stream = forwarder
            .take_stream(ADMIN_PORT)
            .context("the port was not forwarded")?;
        Ok((stream, forwarder))
    }

    /// Merges fields into the spec of an additional ShardPool, or with `None` of the main one. `fields` gets the current spec. Fails if
    /// the pool changes meanwhile.
    pub(crate) async fn change_pool(
        &self,
        additional: Option<&str>,
        fields: impl Fn(&Value) -> Value,
    ) -> anyhow::Result<()> {
        let (name, info) = (
            additional.map_or_else(|| self.pool(), Ok)?,
            Kind::ShardPool.info(),
        );
        let kind = GroupVersionKind::gvk(info.group, info.versions[0], info.kind);
        let pools: Api<DynamicObject> = Api::namespaced_with(
            self.client.clone(),
            &self.namespace,
            &ApiResource::from_gvk_with_plural(&kind, info.plural),
        );
        let pool = pools
            .get(name)
            .await
            .with_context(|| format!("read ShardPool {name}"))?;
        let patch = json!({"metadata": {"resourceVersion": pool.resource_version()}, "spec": fields(&pool.data["spec"])});
        pools
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await
            .with_context(|| format!("change ShardPool {name}"))?;
        Ok(())
    }

    /// Sets or removes an annotation of a pod.
    pub(crate) async fn annotate(
        &self,
        pod: &str,
        name: &str,
        value: Option<&str>,
    ) -> anyhow::Result<()> {
        let patch = kube::api::Patch::Merge(
            serde_json::json!({"metadata": {"annotations": {name: value}}}),
        );
        self.api()
            .patch(pod, &kube::api::PatchParams::default(), &patch)
            .await?;
        Ok(())
    }

    fn api(&self) -> Api<Pod> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    fn pool(&self) -> anyhow::Result<&str> {
        let pool = self.pool.as_deref();
        pool.context("the operator's pod has no variable SHARDWAY_POOL")
    }
}

fn is_running(pod: &&Pod) -> bool {
    pod.metadata.deletion_timestamp.is_none()
        && pod.status.as_ref().and_then(|s| s.phase.as_deref()) == Some("Running")
}
