//! An operator in a cluster. Its pods are found by their labels, and the API server forwards connections to them.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use api::{GATEWAY_GROUP, Kind, ObjectKey};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ListParams, Patch, PatchParams, Portforwarder};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Client, Config, ResourceExt};
use serde_json::{Value, json};

/// Labels of the operator's pods.
const PODS: &str = "app.kubernetes.io/name=shardway,app.kubernetes.io/component=operator";
/// Port of the admin endpoint in a pod.
const ADMIN_PORT: u16 = 7002;
/// Time for the API server to respond.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A cluster and the operator's pods.
#[derive(Clone)]
pub(crate) struct Cluster {
    client: Client,
    pods: Api<Pod>,
    /// Running pods, sorted by name.
    pub(crate) replicas: Vec<String>,
}

impl Cluster {
    /// Finds the operator in the cluster of the kubeconfig (`file`, `KUBECONFIG`, `~/.kube/config`) or of one of its contexts. Searches all
    /// namespaces if `namespace` is `None`.
    pub(crate) async fn find(
        file: Option<&Path>,
        context: Option<&str>,
        namespace: Option<&str>,
    ) -> anyhow::Result<Self> {
        let kubeconfig = match file {
            Some(file) => Kubeconfig::read_from(file).context("read the file of --kubeconfig")?,
            None => Kubeconfig::read().context("read the kubeconfig; set KUBECONFIG")?,
        };
        let options = KubeConfigOptions {
            context: context.map(str::to_owned),
            ..KubeConfigOptions::default()
        };
        let mut config = Config::from_custom_kubeconfig(kubeconfig, &options)
            .await
            .context("use the kubeconfig")?;
        config.connect_timeout = Some(TIMEOUT);
        let client = Client::try_from(config).context("create a client for the API server")?;
        let everywhere: Api<Pod> = match namespace {
            Some(namespace) => Api::namespaced(client.clone(), namespace),
            None => Api::all(client.clone()),
        };
        let found = everywhere
            .list(&ListParams::default().labels(PODS))
            .await
            .context("list the operator's pods")?;
        let mut namespaces: Vec<String> = found.iter().filter_map(ResourceExt::namespace).collect();
        namespaces.sort();
        namespaces.dedup();
        let namespace = match &namespaces[..] {
            [] => bail!(
                "no operator found in this cluster (no pods with the labels {PODS}); install it with helm, or set --operator or --data"
            ),
            [namespace] => namespace.clone(),
            many => bail!(
                "there are operators in the namespaces {}; select one with --system-namespace",
                many.join(", ")
            ),
        };
        let is_running = |pod: &&Pod| {
            pod.metadata.deletion_timestamp.is_none()
                && pod.status.as_ref().and_then(|s| s.phase.as_deref()) == Some("Running")
        };
        let mut replicas: Vec<String> = found
            .iter()
            .filter(is_running)
            .map(ResourceExt::name_any)
            .collect();
        replicas.sort();
        if replicas.is_empty() {
            bail!(
                "no operator pod is running in namespace {namespace}; see kubectl get pods -n {namespace}"
            );
        }
        let pods = Api::namespaced(client.clone(), &namespace);
        Ok(Self {
            client,
            pods,
            replicas,
        })
    }

    /// Connects to the admin endpoint of a replica. The connection ends when the forwarder is dropped.
    pub(crate) async fn connect(
        &self,
        replica: &str,
    ) -> anyhow::Result<(
        impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + Send + 'static,
        Portforwarder,
    )> {
        let mut forwarder = self
            .pods
            .portforward(replica, &[ADMIN_PORT])
            .await
            .with_context(|| format!("forward to port {ADMIN_PORT} of pod {replica}"))?;
        let stream = forwarder
            .take_stream(ADMIN_PORT)
            .context("the port was not forwarded")?;
        Ok((stream, forwarder))
    }

    /// All objects of a kind.
    pub(crate) async fn list(&self, kind: Kind) -> anyhow::Result<Vec<Value>> {
        let api: Api<DynamicObject> =
            Api::all_with(self.client.clone(), &self.resource(kind).await?);
        let mut all = Vec::new();
        let mut page = ListParams::default().limit(500);
        loop {
            let list = api
                .list(&page)
                .await
                .with_context(|| format!("list objects of kind {kind}"))?;
            page.continue_token = list
                .metadata
                .continue_
                .clone()
                .filter(|token| !token.is_empty());
            for object in list {
                all.push(shown(object)?);
            }
            if page.continue_token.is_none() {
                return Ok(all);
            }
        }
    }

    /// One object, if it exists.
    pub(crate) async fn get(&self, key: &ObjectKey) -> anyhow::Result<Option<Value>> {
        let kind = Kind::of(key).with_context(|| format!("{key} is not of a supported kind"))?;
        let resource = self.resource(kind).await?;
        let api: Api<DynamicObject> = if key.namespace.is_empty() {
            Api::all_with(self.client.clone(), &resource)
        } else {
            Api::namespaced_with(self.client.clone(), &key.namespace, &resource)
        };
        let object = api
            .get_opt(&key.name)
            .await
            .with_context(|| format!("read {key}"))?;
        object.map(shown).transpose()
    }

    /// Merges fields into the spec of the operator's ShardPool. `fields` gets the current spec. Fails if the pool changes meanwhile.
    pub(crate) async fn change_pool(&self, fields: impl Fn(&Value) -> Value) -> anyhow::Result<()> {
        let pod = self
            .pods
            .get(&self.replicas[0])
            .await
            .context("read the operator's pod")?;
        let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
        let mut variables = containers.flat_map(|container| container.env.iter().flatten());
        let name = variables
            .rfind(|variable| variable.name == "SHARDWAY_POOL")
            .and_then(|variable| variable.value.as_deref());
        let name = name.context("the operator's pod has no variable SHARDWAY_POOL")?;
        let pools: Api<DynamicObject> = Api::namespaced_with(
            self.client.clone(),
            &pod.namespace().unwrap_or_default(),
            &self.resource(Kind::ShardPool).await?,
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

    /// The kinds whose CRDs are installed.
    pub(crate) async fn installed(&self, mut kinds: Vec<Kind>) -> anyhow::Result<Vec<Kind>> {
        let groups = Vec::from_iter(kinds.iter().map(|kind| kind.info().group));
        let found = kube::Discovery::new(self.client.clone())
            .filter(&groups)
            .run()
            .await
            .context("discover the kinds of the cluster")?;
        kinds.retain(|kind| {
            found
                .get(kind.info().group)
                .is_some_and(|group| group.recommended_kind(kind.name()).is_some())
        });
        Ok(kinds)
    }

    async fn resource(&self, kind: Kind) -> anyhow::Result<ApiResource> {
        let info = kind.info();
        if info.group == GATEWAY_GROUP {
            let group = kube::discovery::oneshot::group(&self.client, info.group)
                .await
                .context("discover the Gateway API's kinds; are its CRDs installed?")?;
            let (resource, _) = group
                .recommended_kind(info.kind)
                .with_context(|| format!("kind {kind} is not in this cluster; install its CRD"))?;
            return Ok(resource);
        }
        let version = info.versions[0];
        let gvk = GroupVersionKind::gvk(info.group, version, info.kind);
        Ok(ApiResource::from_gvk_with_plural(&gvk, info.plural))
    }
}

/// An object without managed fields and without the data of a Secret.
fn shown(mut object: DynamicObject) -> anyhow::Result<Value> {
    object.metadata.managed_fields = None;
    let is_secret = object
        .types
        .as_ref()
        .is_some_and(|types| types.kind == Kind::Secret.name());
    let mut value = serde_json::to_value(object).context("read an object of the API server")?;
    if let (true, Some(fields)) = (is_secret, value.as_object_mut()) {
        fields.remove("data");
        fields.remove("stringData");
    }
    Ok(value)
}
