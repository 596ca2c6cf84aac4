//! Finds the Gateways that can get a request, and builds their tables.

use anyhow::{Context, bail};
use api::{GatewayKey, Kind, PortKey, Revision};
use api_snapshot::view::ActiveGateway;
use serde_json::Value;
use shard_proxy_table::SubTable;

use super::text::Target;
use crate::client::Client;

/// The table of a Gateway, and the public port for each port of its listeners.
type Served = (SubTable<Target>, Vec<(PortKey, u16)>);

/// The Gateways for a request to an address. On a shared address, the members with a listener for the host replace their front.
pub(super) async fn tables(
    client: &Client,
    gateway: Option<&str>,
    address: &str,
    host: &str,
) -> anyhow::Result<Vec<Served>> {
    let (mut tables, mut replaced) = (Vec::new(), Vec::new());
    for key in candidates(client, gateway, address).await? {
        let Some((own, mut ports)) = table(client, &key).await? else {
            if gateway.is_some() {
                bail!("gateway {key} is not served; see `shardway get gateway -o yaml`");
            }
            continue;
        };
        if let Some(front) = own.spec().and_then(|spec| spec.sharing.as_ref()?.front()) {
            if gateway.is_none()
                && own
                    .ports()
                    .all(|port| own.listener_for(port, host).is_none())
            {
                continue;
            }
            ports = table(client, front)
                .await?
                .map(|(_, ports)| ports)
                .unwrap_or_default();
            replaced.push(front.clone());
        }
        tables.push((own, ports));
    }
    tables.retain(|(table, _)| !replaced.contains(table.gateway()));
    Ok(tables)
}

/// The selected Gateway, or the Gateways with the URL's address, or all.
async fn candidates(
    client: &Client,
    gateway: Option<&str>,
    host: &str,
) -> anyhow::Result<Vec<GatewayKey>> {
    if let Some(name) = gateway {
        let (namespace, name) = name
            .split_once('/')
            .context("--gateway is NAMESPACE/NAME")?;
        return Ok(vec![GatewayKey::new(namespace, name)]);
    }
    let statuses: Vec<Value> = client.json("/api/v1/statuses").await?;
    let gateways: Vec<&Value> = statuses
        .iter()
        .filter(|status| status["kind"] == Kind::Gateway.name())
        .collect();
    let key = |status: &Value| {
        GatewayKey::new(
            status["namespace"].as_str().unwrap_or_default(),
            status["name"].as_str().unwrap_or_default(),
        )
    };
    let has = |status: &Value| {
        let addresses = status["status"]["addresses"].as_array();
        addresses
            .into_iter()
            .flatten()
            .any(|address| address["value"] == host)
    };
    let by_address: Vec<GatewayKey> = gateways
        .iter()
        .filter(|status| has(status))
        .map(|s| key(s))
        .collect();
    if by_address.is_empty() {
        Ok(gateways.into_iter().map(key).collect())
    } else {
        Ok(by_address)
    }
}

/// The table of a Gateway and the public ports of its listeners. `None` if it is not served.
async fn table(client: &Client, gateway: &GatewayKey) -> anyhow::Result<Option<Served>> {
    let path = format!("/api/v1/entries/{}/{}", gateway.namespace, gateway.name);
    let Some(bytes) = client.bytes_if_any(&path).await? else {
        return Ok(None);
    };
    let ActiveGateway {
        revision,
        entries,
        hash,
        public_ports,
    } = api_snapshot::decode("entries", &bytes)?;
    let table = SubTable::empty(gateway.clone())
        .apply(
            Revision(0),
            revision,
            true,
            &entries,
            hash,
            &mut |key, _, tls| Target {
                key: key.clone(),
                tls: tls.cloned(),
            },
        )
        .with_context(|| format!("build the table of gateway {gateway}"))?;
    Ok(Some((table, public_ports)))
}
