//! From the Service of a controller to the settings of the address that replaces it. [pure]

use anyhow::bail;
use api::ingress::EXTERNAL_DNS_PREFIXES;
use operator_objects::Document;
use serde_json::{Map, Value, json};

use super::Decisions;
use super::classes::Class;
use super::input::Input;
use crate::nginx::{Controller, is_of_tool};
use crate::objects::{list, plain};

/// The fields that have the same name in a Service and in `pool.service`, each with its default.
const COPIED: [(&str, &str); 6] = [
    ("loadBalancerClass", ""),
    ("loadBalancerSourceRanges", ""),
    ("externalTrafficPolicy", "Cluster"),
    ("internalTrafficPolicy", "Cluster"),
    ("ipFamilyPolicy", "SingleStack"),
    ("trafficDistribution", ""),
];
/// The fields that other code reads, or that the API server sets.
#[rustfmt::skip] // a list
const SETTLED: [&str; 10] = [
    "type", "selector", "ports", "ipFamilies", "allocateLoadBalancerNodePorts", "loadBalancerIP",
    "clusterIP", "clusterIPs", "healthCheckNodePort", "publishNotReadyAddresses",
];

/// `service` of an entry of `ingress.classes`.
pub(super) fn service(
    class: &Class<'_>,
    input: &Input,
    decisions: &mut Decisions,
) -> anyhow::Result<Value> {
    let controller = class.controller;
    let workload = controller.workload.key();
    let mut services = controller.services(&input.documents);
    services.sort_by_key(|service| {
        let is_published = controller.flag("publish-service")
            == Some(&format!("{}/{}", service.namespace, service.name));
        (!is_published, !is_exposed(service))
    });
    let is_on_nodes = controller.pod()["hostNetwork"] == true
        || list(&controller.container["ports"]).any(|port| !port["hostPort"].is_null());
    if is_on_nodes {
        decisions.ask(format!(
            "{workload} listens on the ports of its nodes, and shards do not; choose a type in the service of the class {}, and move the clients to it. Allowlists need externalTrafficPolicy Local there, or they see the addresses of nodes",
            class.name
        ));
    }
    let Some((service, others)) = services.split_first() else {
        if is_on_nodes || input.is_complete {
            // A load balancer could be public.
            return Ok(json!({"type": "ClusterIP"}));
        }
        bail!(
            "the input lacks the Service of {workload}, which decides who can reach its hosts; add it, or survey the cluster"
        );
    };
    input.ensure_readable(&service.key())?;
    for other in others.iter().filter(|other| is_exposed(other)) {
        decisions.ask(format!(
            "{} also leads to {workload}, but a class has one address; its clients must use the one that replaces {}",
            other.key(),
            service.key()
        ));
    }
    for service in &services {
        examine_records(service, &class.name, decisions);
    }
    examine_ports(controller, service, decisions);
    let mut settings = settings(service, &class.name, decisions);
    // On the ports of a node, the controller has seen the client IP.
    if is_on_nodes && is_exposed(service) {
        settings["externalTrafficPolicy"] = "Local".into();
    }
    Ok(settings)
}

fn is_exposed(service: &Document) -> bool {
    let spec = &service.object["spec"];
    spec["type"] == "LoadBalancer" || spec["type"] == "NodePort"
}

fn settings(service: &Document, class: &str, decisions: &mut Decisions) -> Value {
    let (key, spec) = (service.key(), &service.object["spec"]);
    let mut settings = json!({"type": spec["type"].as_str().unwrap_or("ClusterIP")});
    for (name, value) in spec.as_object().into_iter().flatten() {
        match COPIED.iter().find(|(own, _)| own == name) {
            Some((_, default)) if value == default => {}
            Some(_) => settings[name] = value.clone(),
            None if SETTLED.contains(&name.as_str())
                || name == "sessionAffinity" && value == "None" => {}
            None => decisions.ask(format!(
                "{key}: spec.{name} is not carried over; check whether clients depend on it"
            )),
        }
    }
    if spec["allocateLoadBalancerNodePorts"] == false {
        settings["allocateNodePorts"] = false.into();
    }
    if spec["ipFamilies"] != json!(["IPv4"]) {
        settings["ipFamilies"] = spec["ipFamilies"].clone();
    }
    let mut fixed: Vec<String> = spec["loadBalancerIP"]
        .as_str()
        .map(|ip| format!("loadBalancerIP {ip}"))
        .into_iter()
        .collect();
    let has_probe = probes_controller(service);
    if has_probe {
        decisions.ask(format!("the health check of {key} asks ingress-nginx itself, so its annotations are left out; the new load balancer gets its default check"));
    }
    // Labels can select the pool of addresses.
    for field in ["annotations", "labels"] {
        let all = service.object["metadata"][field]
            .as_object()
            .into_iter()
            .flatten();
        let (own, copied): (Vec<_>, Vec<_>) = all
            .filter(|(name, _)| !is_of_tool(name) && !is_status(name))
            .filter(|(name, _)| !(has_probe && is_of_health_check(name)))
            .partition(|(name, value)| {
                field == "annotations" && names_load_balancer(name, &plain(value))
            });
        fixed.extend(
            own.into_iter()
                .map(|(name, value)| format!("{name} {}", plain(value))),
        );
        let copied = copied
            .into_iter()
            .map(|(name, value)| (name.clone(), plain(value).into()));
        settings[field] = copied.collect::<Map<_, _>>().into();
    }
    if !fixed.is_empty() {
        decisions.ask(format!(
            "{key} keeps its address ({}), so the class {class} gets another one, which can be in another network; name a free IP or a pool of the same network in service.annotations of the class",
            fixed.join(", ")
        ));
    }
    settings
}

/// `switch` moves only the records of Ingresses. One of the Service, such as a wildcard, would keep
/// the old address, and external-dns would delete it with the Service.
fn examine_records(service: &Document, class: &str, decisions: &mut Decisions) {
    let annotations = service.object["metadata"]["annotations"].as_object();
    for (name, hosts) in annotations.into_iter().flatten() {
        let mut prefixes = EXTERNAL_DNS_PREFIXES.iter();
        if name.ends_with("hostname") && prefixes.any(|prefix| name.starts_with(prefix)) {
            decisions.ask(format!(
                "external-dns publishes {} for {}, and `switch` does not move that record; before you remove ingress-nginx, move {name} to service.annotations of the class {class}",
                plain(hosts),
                service.key()
            ));
        }
    }
}

fn examine_ports(controller: &Controller<'_>, service: &Document, decisions: &mut Decisions) {
    let (key, spec) = (service.key(), &service.object["spec"]);
    let annotations = service.object["metadata"]["annotations"].as_object();
    let mut all = annotations.into_iter().flatten();
    let certificate = all.find(|(name, value)| may_give_certificate(name, &plain(value)));
    let mut ends_tls = false;
    let mut schemes = Vec::new();
    for port in list(&spec["ports"]).filter(|port| port["protocol"] != "UDP") {
        let (number, scheme) = (plain(&port["port"]), controller.scheme_of(port));
        match (number.as_str(), scheme) {
            ("80", Some("http")) | ("443", Some("https")) => schemes.extend(scheme),
            ("443", Some(_)) => {
                schemes.push("https");
                ends_tls = true;
            }
            _ => decisions.ask(format!(
                "{key}: port {number} is not moved, because Ingresses have the ports 80 and 443"
            )),
        }
    }
    let finding = match certificate {
        _ if ends_tls => Some("the load balancer ends TLS".to_owned()),
        Some((name, _)) => Some(format!("{name} suggests that the load balancer ends TLS")),
        None => None,
    };
    if let Some(finding) = finding {
        decisions.problem(format!(
            "{key}: {finding}, but shards expect TLS with the name of the host on port 443; let it pass TLS on, and give each host a certificate"
        ));
    }
    for missing in ["http", "https"]
        .into_iter()
        .filter(|scheme| !schemes.contains(scheme))
    {
        decisions.ask(format!("{key} has no usual port for {missing}, but the new address has one; close it in your firewall if that matters"));
    }
    if spec["type"] == "NodePort" {
        decisions.ask(format!("{key} keeps its node ports, so the new address gets other ones; move the clients to them"));
    }
}

/// Whether an annotation can give the load balancer a certificate. Each cloud has its own name for
/// that, so an unknown one counts.
fn may_give_certificate(name: &str, value: &str) -> bool {
    let (domain, own) = name.rsplit_once('/').unwrap_or(("", name));
    let own = own.to_ascii_lowercase();
    // These issue a Secret for the pods.
    let is_of_issuer = domain.ends_with("cert-manager.io")
        || domain.ends_with("openshift.io") && own.starts_with("serving-cert");
    own.contains("cert") && !is_of_tool(name) && !is_of_issuer && !["", "false"].contains(&value)
}

/// Whether its load balancer probes the path or the port on which only ingress-nginx answers.
fn probes_controller(service: &Document) -> bool {
    let annotations = service.object["metadata"]["annotations"].as_object();
    let mut all = annotations.into_iter().flatten();
    all.any(|(name, value)| {
        is_of_health_check(name) && ["/healthz", "10254"].contains(&plain(value).as_str())
    })
}

fn is_of_health_check(name: &str) -> bool {
    name.to_ascii_lowercase().contains("health")
}

/// Whether a controller of load balancers writes this annotation itself.
fn is_status(name: &str) -> bool {
    #[rustfmt::skip] // a list
    const WRITTEN: [&str; 11] = [
        "metallb.io/ip-allocated-from-pool", "metallb.universe.tf/ip-allocated-from-pool", "kube-vip.io/vipHost",
        "cloud.google.com/neg-status", "service.kubernetes.io/backend-service", "service.kubernetes.io/firewall-rule",
        "service.kubernetes.io/firewall-rule-for-hc", "service.kubernetes.io/healthcheck", "service.kubernetes.io/tcp-forwarding-rule",
        "service.kubernetes.io/udp-forwarding-rule", "networking.gke.io/backend-service",
    ];
    WRITTEN.contains(&name)
}

/// Whether an annotation gives the address or the identity of one load balancer. Two Services with it
/// would compete for that load balancer.
fn names_load_balancer(name: &str, value: &str) -> bool {
    #[rustfmt::skip] // a list
    const OWN: [&str; 10] = ["ip", "ips", "ipv4", "ipv6", "name", "id", "hostname", "addresses", "allocations", "loadbalancerips"];
    // These say where the load balancer is, or who can reach it.
    #[rustfmt::skip] // a list
    const SHARED: [&str; 13] = [
        "internal", "subnet", "vswitch", "vpc", "network", "security", "firewall", "acl", "cert", "pool", "policy", "range", "allow",
    ];
    let name = name
        .rsplit('/')
        .next()
        .unwrap_or_default()
        .to_ascii_lowercase();
    let is_address = |text: &str| text.trim().parse::<std::net::IpAddr>().is_ok();
    let last = name.rsplit(['-', '.', '_']).next().unwrap_or_default();
    !SHARED.iter().any(|word| name.contains(word))
        && value.parse::<bool>().is_err()
        && (OWN.contains(&last) || value.split(',').all(is_address))
}
