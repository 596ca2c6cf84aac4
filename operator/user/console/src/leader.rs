//! Finds the leader among the operator's replicas, and asks it within a scope.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use api_admin::installation::Info;
use api_admin::{Replica, Scope};
use bytes::Bytes;
use futures::StreamExt;
use futures::future::{BoxFuture, join_all};
use futures::stream::FuturesUnordered;
use http::StatusCode;
use operator_client::{Connector, Endpoint, Limits, with_query};
use serde::de::DeserializeOwned;

use crate::failure::{Failure, Result};

/// The operator answers four requests at a time, and the command line needs one.
const LIMITS: Limits = Limits {
    connections: 3,
    body_bytes: 8 * 1024 * 1024,
};
/// How long the role and the revision of a replica are trusted.
const INFO_AGE_MAX: Duration = Duration::from_millis(250);
/// How long a failed search is not repeated.
const FAILURE_AGE_MAX: Duration = Duration::from_secs(1);
/// Time for a replica to say whether it leads, with the forwarding of a port.
const INFO_TIMEOUT: Duration = Duration::from_secs(5);

/// Lists the replicas of the operator.
pub trait Replicas: Send + Sync {
    /// Those that run now.
    fn list(&self) -> BoxFuture<'_, anyhow::Result<Vec<Arc<dyn Connector>>>>;
}

/// An operator with one admin address.
pub struct AtAddress(pub SocketAddr);

/// The replicas behind a DNS name, `NAME:PORT`.
pub struct AtName(pub String);

pub(crate) struct Leader {
    replicas: Box<dyn Replicas>,
    /// By name. They keep their connections between two searches.
    endpoints: parking_lot::Mutex<BTreeMap<String, Endpoint>>,
    /// The last search, with its time.
    found: tokio::sync::Mutex<Option<(Instant, Result<Found>)>>,
}

/// The leader, or without one a replica that answers.
#[derive(Clone)]
struct Found {
    endpoint: Endpoint,
    info: Info,
}

impl Leader {
    pub(crate) fn new(replicas: Box<dyn Replicas>) -> Self {
        Self {
            replicas,
            endpoints: parking_lot::Mutex::default(),
            found: tokio::sync::Mutex::default(),
        }
    }

    /// The revision that the leader has applied.
    pub(crate) async fn revision(&self) -> Result<u64> {
        Ok(self.find().await?.info.revision)
    }

    /// The body of a view below `/api/v1/`.
    pub(crate) async fn view(
        &self,
        scope: &Scope,
        path: &str,
        parameters: &[(&str, &str)],
    ) -> Result<Bytes> {
        let scope = scope.value();
        let scope = scope.as_deref().map(|value| (Scope::PARAMETER, value));
        let target = with_query(
            &format!("/api/v1/{path}"),
            scope.into_iter().chain(parameters.iter().copied()),
        );
        self.get(&target).await?.ok_or_else(Failure::not_found)
    }

    /// As [`Leader::view`], parsed.
    pub(crate) async fn json<T: DeserializeOwned>(
        &self,
        scope: &Scope,
        path: &str,
        parameters: &[(&str, &str)],
    ) -> Result<T> {
        operator_client::parse(path, &self.view(scope, path, parameters).await?)
            .map_err(unavailable)
    }

    /// Each replica with its role.
    pub(crate) async fn replicas(&self) -> Result<Vec<Replica>> {
        let endpoints = self.list().await?;
        let replicas = endpoints.iter().map(async |endpoint| {
            let info = info(endpoint).await.ok();
            Replica {
                name: endpoint.place().trim_start_matches("pod ").to_owned(),
                role: info.as_ref().map(|info| info.raft.role.clone()),
                revision: info.as_ref().map(|info| info.revision),
                version: info.map(|info| info.version),
            }
        });
        Ok(join_all(Vec::from_iter(replicas)).await)
    }

    async fn get(&self, target: &str) -> Result<Option<Bytes>> {
        let found = self.find().await?;
        // The error of the client has the query, which can name the user's drafts.
        let response = found.endpoint.get(target).await.map_err(|error| {
            Failure::unavailable(format!(
                "the operator does not answer: {}",
                error.root_cause()
            ))
        })?;
        let text = || String::from_utf8_lossy(&response.1).trim().to_owned();
        match response.0 {
            StatusCode::OK => Ok(Some(response.1)),
            StatusCode::NOT_FOUND => Ok(None),
            StatusCode::BAD_REQUEST => Err(Failure::invalid(text())),
            _ => Err(Failure::unavailable(text())),
        }
    }

    async fn find(&self) -> Result<Found> {
        let mut last = self.found.lock().await;
        let previous = match &*last {
            Some((at, Ok(found))) if at.elapsed() < INFO_AGE_MAX => return Ok(found.clone()),
            Some((at, Err(failure))) if at.elapsed() < FAILURE_AGE_MAX => {
                return Err(failure.clone());
            }
            Some((_, Ok(found))) => Some(found.endpoint.clone()),
            _ => None,
        };
        let found = self
            .search(previous)
            .await
            .and_then(|found| match found.info.has_views {
                true => Ok(found),
                false => Err(Failure::unavailable(
                    "the operator's release has no views for the console; upgrade it",
                )),
            });
        *last = Some((Instant::now(), found.clone()));
        found
    }

    async fn search(&self, previous: Option<Endpoint>) -> Result<Found> {
        let ask = async |endpoint: Endpoint| {
            Ok(Found {
                info: info(&endpoint).await?,
                endpoint,
            })
        };
        if let Some(endpoint) = previous
            && let Ok(found) = ask(endpoint).await
            && found.info.leads()
        {
            return Ok(found);
        }
        let mut answers = FuturesUnordered::from_iter(self.list().await?.into_iter().map(ask));
        let mut best: Result<Found> = Err(Failure::unavailable(
            "no replica of the operator is running",
        ));
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(found) if found.info.leads() => return Ok(found),
                answer => best = best.or(answer),
            }
        }
        best
    }

    async fn list(&self) -> Result<Vec<Endpoint>> {
        let connectors = self.replicas.list().await.map_err(unavailable)?;
        let mut endpoints = self.endpoints.lock();
        let current = connectors.into_iter().map(|connector| {
            let name = connector.to_string();
            let known = endpoints.get(&name).cloned();
            (
                name,
                known.unwrap_or_else(|| Endpoint::new("the operator", connector, LIMITS)),
            )
        });
        *endpoints = current.collect();
        Ok(endpoints.values().cloned().collect())
    }
}

impl operator_explain::Operator for Leader {
    fn get<'a>(&'a self, path: &'a str) -> BoxFuture<'a, anyhow::Result<Option<Bytes>>> {
        Box::pin(async { Ok(Leader::get(self, path).await?) })
    }
}

impl Replicas for AtAddress {
    fn list(&self) -> BoxFuture<'_, anyhow::Result<Vec<Arc<dyn Connector>>>> {
        Box::pin(async { Ok(vec![Arc::new(self.0) as _]) })
    }
}

impl Replicas for AtName {
    fn list(&self) -> BoxFuture<'_, anyhow::Result<Vec<Arc<dyn Connector>>>> {
        Box::pin(async {
            let addresses = tokio::net::lookup_host(&self.0).await;
            let mut addresses =
                Vec::from_iter(addresses.with_context(|| format!("resolve {}", self.0))?);
            // With two IP families, each replica has two addresses.
            let is_ipv4 = addresses.first().is_some_and(SocketAddr::is_ipv4);
            addresses.retain(|address| address.is_ipv4() == is_ipv4);
            Ok(Vec::from_iter(
                addresses.into_iter().map(|address| Arc::new(address) as _),
            ))
        })
    }
}

async fn info(endpoint: &Endpoint) -> Result<Info> {
    let info = tokio::time::timeout(INFO_TIMEOUT, endpoint.json("/api/v1/info")).await;
    let info =
        info.with_context(|| format!("the operator at {} does not answer", endpoint.place()));
    info.and_then(|info| info).map_err(unavailable)
}

fn unavailable(error: anyhow::Error) -> Failure {
    Failure::unavailable(format!("{error:#}"))
}
