//! A namespace with the Gateway `web`, whose routes show their version. All functions must run in the cluster's network.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use perf_cluster::api::Api;
use perf_load::marked;
use serde_json::{Value, json};

use crate::cluster::{Installation, TIMEOUT, name, wait};

/// Interval of the requests that wait for a version. It limits the precision of the times.
const POLL: Duration = Duration::from_micros(500);

/// The namespace is deleted when this is dropped.
pub(crate) struct Tenant {
    pub(crate) api: Api,
    pub(crate) namespace: String,
    /// The target port of `web` on each of its shards.
    pub(crate) shards: Vec<SocketAddr>,
}

impl Tenant {
    pub(crate) fn create(installation: &Installation) -> anyhow::Result<Self> {
        let api = installation.cluster.api()?;
        let created = api.create(
            "/api/v1/namespaces",
            &json!({"metadata": {"generateName": "marked-"}}),
        )?;
        let mut tenant = Self {
            api,
            namespace: name(&created.body),
            shards: Vec::new(),
        };
        tenant.add_gateway("web")?;
        tenant.shards = tenant.wait_for_gateway("web")?;
        Ok(tenant)
    }

    pub(crate) fn add_gateway(&self, name: &str) -> anyhow::Result<()> {
        self.put("gateways", &marked::gateway(&self.namespace, name, 1))
    }

    /// Waits for an address and two ready shards, and returns the shards.
    pub(crate) fn wait_for_gateway(&self, name: &str) -> anyhow::Result<Vec<SocketAddr>> {
        let slice = format!(
            "/apis/discovery.k8s.io/v1/namespaces/{}/endpointslices/shardway-{name}-v4",
            self.namespace
        );
        let mut shards = Vec::new();
        wait(&format!("Gateway {name}"), || {
            shards = marked::endpoints(&self.api.get(&slice).unwrap_or_default(), "ready");
            Ok(shards.len() >= 2
                && !self.api.get(&self.path("gateways", name))?["status"]["addresses"][0].is_null())
        })?;
        Ok(shards)
    }

    /// Creates or changes an object of the Gateway API.
    pub(crate) fn put(&self, plural: &str, object: &Value) -> anyhow::Result<()> {
        let response = self.api.apply(&self.path(plural, &name(object)), object)?;
        ensure!(
            response.status < 300,
            "write {}: {}",
            name(object),
            response.body["message"]
        );
        Ok(())
    }

    pub(crate) fn put_route(&self, name: &str, version: u64) -> anyhow::Result<()> {
        self.put(
            "httproutes",
            &marked::route(&self.namespace, "web", name, version),
        )
    }

    /// Waits until all shards serve this version of a route or a newer one. Returns the time that it took.
    pub(crate) fn wait_for_route(&self, name: &str, version: u64) -> anyhow::Result<Duration> {
        let began = Instant::now();
        for shard in &self.shards {
            while served_version(*shard, name)? < Some(version) {
                ensure!(
                    began.elapsed() < TIMEOUT,
                    "{shard} does not serve version {version} of route {name}"
                );
                // Long waits must not take the CPU from an election.
                std::thread::sleep(POLL.max(began.elapsed() / 50));
            }
        }
        Ok(began.elapsed())
    }

    fn path(&self, plural: &str, name: &str) -> String {
        format!(
            "/apis/gateway.networking.k8s.io/v1/namespaces/{}/{plural}/{name}",
            self.namespace
        )
    }
}

pub(crate) fn served_version(shard: SocketAddr, route: &str) -> anyhow::Result<Option<u64>> {
    Ok(marked::served(shard, route)
        .with_context(|| format!("send a request to {shard}"))?
        .map(|(_, version)| version))
}

impl Drop for Tenant {
    fn drop(&mut self) {
        let path = format!("/api/v1/namespaces/{}", self.namespace);
        if let Err(error) = self
            .api
            .delete(&path)
            .and_then(|_| wait("the end of the namespace", || Ok(!self.api.is_ok(&path))))
        {
            eprintln!("fault: {error:#}");
        }
    }
}
