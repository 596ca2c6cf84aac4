//! Assigns addresses to Services of type LoadBalancer, like the controller of a cloud provider. Unless kube-proxy serves these
//! addresses, [`proxies`] does.
//!
//! It lists all Services, watches them until the watch ends, and starts again.

mod haproxy;
mod pool;
pub mod proxies;
mod targets;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use anyhow::bail;
use serde_json::{Value, json};

use crate::api::Api;
use crate::layout::Balancer;
pub use pool::{AddressRequest, Pool};

/// Pause after an error.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Writes addresses to Services.
struct StatusWriter<'a> {
    api: &'a Api,
    /// With `Proxy`, kube-proxy does not take the packets for an address.
    ip_mode: &'static str,
}

/// Runs until the process is killed.
pub fn run(api: &Api, ranges: &[ipnet::IpNet], mode: Balancer, log: impl Fn(&str)) {
    let mut pool = Pool::new(ranges);
    let ip_mode = if mode == Balancer::Instant {
        "VIP"
    } else {
        "Proxy"
    };
    let writer = &StatusWriter { api, ip_mode };
    loop {
        if let Err(error) = watch(writer, &mut pool, &log) {
            log(&format!("{error:#}; retrying"));
            std::thread::sleep(RETRY_AFTER);
        }
    }
}

fn watch(writer: &StatusWriter, pool: &mut Pool, log: &impl Fn(&str)) -> anyhow::Result<()> {
    let list = writer.api.get("/api/v1/services")?;
    let mut services: BTreeMap<String, Value> = list["items"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|service| (key(service), service.clone()))
        .collect();
    // All used addresses must be reserved before a new one is allocated.
    pool.clear();
    for (key, service) in &services {
        pool.reserve(key, &addresses(service));
    }
    reconcile_all(writer, pool, &services, log)?;
    let version = list["metadata"]["resourceVersion"]
        .as_str()
        .unwrap_or_default();
    writer
        .api
        .watch("/api/v1/services", version, |event, service| {
            let key = key(service);
            if event == "DELETED" {
                services.remove(&key);
                if pool.release(&key) {
                    // Another Service may need the address.
                    reconcile_all(writer, pool, &services, log)?;
                }
                return Ok(());
            }
            let has_released = reconcile(writer, pool, &key, service, log)?;
            services.insert(key, service.clone());
            if has_released {
                reconcile_all(writer, pool, &services, log)?;
            }
            Ok(())
        })
}

fn reconcile_all(
    writer: &StatusWriter,
    pool: &mut Pool,
    services: &BTreeMap<String, Value>,
    log: &impl Fn(&str),
) -> anyhow::Result<()> {
    for (key, service) in services {
        reconcile(writer, pool, key, service, log)?;
    }
    Ok(())
}

/// Allocates the addresses of a Service and updates its status. Returns whether it released an address.
fn reconcile(
    writer: &StatusWriter,
    pool: &mut Pool,
    key: &str,
    service: &Value,
    log: &impl Fn(&str),
) -> anyhow::Result<bool> {
    let current = addresses(service);
    let Some(request) = address_request(service) else {
        // Addresses outside the ranges belong to another controller.
        if current.iter().any(|address| pool.contains(*address)) && !has_class(service) {
            write(writer, service, &[])?;
        }
        return Ok(pool.release(key));
    };
    let before = pool.addresses(key);
    let allocated = match pool.allocate(key, &request) {
        Ok(allocated) => allocated,
        Err(error) => {
            log(&format!("{key}: {error}"));
            Vec::new()
        }
    };
    if allocated != current && write(writer, service, &allocated)? {
        log(&format!("{key}: {allocated:?}"));
    }
    Ok(before.iter().any(|address| !allocated.contains(address)))
}

/// The addresses that a Service requests, or `None` if this controller is not responsible for it.
fn address_request(service: &Value) -> Option<AddressRequest> {
    let spec = &service["spec"];
    let is_ours = spec["type"] == "LoadBalancer"
        && !has_class(service)
        && service["metadata"]["deletionTimestamp"].is_null();
    is_ours.then(|| AddressRequest {
        is_ipv6: spec["ipFamilies"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|family| family == "IPv6")
            .collect(),
        address: spec["loadBalancerIP"]
            .as_str()
            .filter(|text| !text.is_empty())
            .map(str::to_owned),
    })
}

fn has_class(service: &Value) -> bool {
    !service["spec"]["loadBalancerClass"].is_null()
}

fn addresses(service: &Value) -> Vec<IpAddr> {
    service["status"]["loadBalancer"]["ingress"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|entry| entry["ip"].as_str()?.parse().ok())
        .collect()
}

/// Writes the addresses to the status. Returns false if the Service was deleted.
fn write(writer: &StatusWriter, service: &Value, addresses: &[IpAddr]) -> anyhow::Result<bool> {
    let metadata = &service["metadata"];
    let (namespace, name) = (
        metadata["namespace"].as_str().unwrap_or_default(),
        metadata["name"].as_str().unwrap_or_default(),
    );
    let entries: Vec<Value> = addresses
        .iter()
        .map(|address| json!({"ip": address, "ipMode": writer.ip_mode}))
        .collect();
    // With the uid, the patch fails for a new Service with the same name.
    let patch = json!({
        "metadata": {"uid": metadata["uid"]},
        "status": {"loadBalancer": {"ingress": entries}},
    });
    let path = format!("/api/v1/namespaces/{namespace}/services/{name}/status");
    let response = writer.api.merge(&path, &patch)?;
    match response.status {
        200 => Ok(true),
        404 | 409 => Ok(false),
        status => bail!(
            "update the status of Service {namespace}/{name}: {status} {}",
            response.body["message"]
        ),
    }
}

fn key(service: &Value) -> String {
    let text = |name: &str| service["metadata"][name].as_str().unwrap_or_default();
    format!("{}/{}", text("namespace"), text("name"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn families_and_address_are_read_from_the_spec() {
        let service = json!({"spec": {
            "type": "LoadBalancer", "ipFamilies": ["IPv4", "IPv6"], "loadBalancerIP": "10.98.0.7",
        }});
        assert_eq!(
            address_request(&service),
            Some(AddressRequest {
                is_ipv6: vec![false, true],
                address: Some("10.98.0.7".into())
            })
        );
    }

    #[test]
    fn other_services_are_ignored() {
        for spec in [
            json!({"type": "ClusterIP"}),
            json!({"type": "LoadBalancer", "loadBalancerClass": "other.example/lb"}),
        ] {
            assert_eq!(address_request(&json!({"spec": spec})), None);
        }
        let deleted =
            json!({"metadata": {"deletionTimestamp": "x"}, "spec": {"type": "LoadBalancer"}});
        assert_eq!(address_request(&deleted), None);
    }
}
