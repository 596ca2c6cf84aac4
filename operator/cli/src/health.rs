//! Reads what the traffic and the shards of objects show. No status has that, so only the operator knows it.
//!
//! A user can read objects without the right to reach the operator, and the operator can be down. The
//! commands then show the rest, so these functions return no error.

use std::collections::BTreeMap;
use std::time::Duration;

use api::{Kind, ObjectKey};
use api_admin::{Finding, GatewayRow, Health, ListQuery, Page, RouteRow};
use serde::de::DeserializeOwned;

use crate::client::{Client, with_query};
use crate::terminal::line;

/// Time for which a command that does not need the operator waits for it.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Whether clients reach objects of this kind.
pub(crate) fn has_traffic(kind: Kind) -> bool {
    matches!(kind, Kind::Gateway | Kind::ListenerSet | Kind::Ingress) || kind.route().is_some()
}

/// The findings of one object.
pub(crate) async fn findings(client: &Client, key: &ObjectKey) -> Vec<Finding> {
    let path = format!("/api/v1/health/{}/{}/{}", key.kind, key.namespace, key.name);
    let health = read::<Health>(client, &path).await;
    health.map(|health| health.findings).unwrap_or_default()
}

/// The worst finding of each of these Gateways and routes that has one, among the first 500 with a problem.
pub(crate) async fn worst_findings(
    client: &Client,
    keys: &[ObjectKey],
) -> BTreeMap<ObjectKey, Finding> {
    let namespace = keys.first().map(|key| &key.namespace);
    let namespace = namespace.filter(|first| keys.iter().all(|key| key.namespace == **first));
    let limit = ListQuery::LIMIT_MAX.to_string();
    let path = |list: &str| {
        let only = namespace.map(|name| ("namespace", name.as_str()));
        let parameters = [("failing", "true"), ("limit", &limit)].into_iter();
        with_query(&format!("/api/v1/{list}"), parameters.chain(only))
    };
    let kinds = || keys.iter().filter_map(Kind::of);
    let mut all = Vec::new();
    if kinds().any(|kind| kind == Kind::Gateway) {
        let rows = read::<Page<GatewayRow>>(client, &path("gateways")).await;
        let rows = rows.into_iter().flat_map(|page| page.items);
        all.extend(rows.filter_map(|row| Some((row.object, row.health?))));
    }
    if kinds().any(|kind| kind == Kind::Ingress || kind.route().is_some()) {
        let rows = read::<Page<RouteRow>>(client, &path("routes")).await;
        let rows = rows.into_iter().flat_map(|page| page.items);
        all.extend(rows.map(|row| (row.object, row.health)));
    }
    let worst = all
        .into_iter()
        .filter_map(|(object, health)| Some((object.key()?, health.findings.into_iter().next()?)));
    worst.collect()
}

/// Two lines for each finding.
pub(crate) fn lines(findings: &[Finding]) -> String {
    let lines = findings.iter();
    lines
        .map(|finding| line("problem:", &finding.cause) + &line("fix:", &finding.fix))
        .collect()
}

pub(crate) async fn read<T: DeserializeOwned>(client: &Client, path: &str) -> Option<T> {
    let reading = Box::pin(client.json_if_any(path));
    tokio::time::timeout(TIMEOUT, reading).await.ok()?.ok()?
}
