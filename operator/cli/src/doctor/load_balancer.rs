//! Which controller provides load balancers, and the settings that it needs. [pure]
//!
//! `docs/reference/load-balancers.md` has the same facts. They follow from the source code and the
//! documentation of each controller.

use serde_json::Value;

use super::facts::Facts;
use super::platform::numbers;
use super::{Check, Finding};
use crate::cluster::POOL_LABEL;
use crate::objects::{list, text};

const CHECK: Check = Check("load balancer");
const CLASS_LABEL: &str = "gateway.networking.k8s.io/gateway-class-name";
const AWS_TARGET_TYPE: &str = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type";
const AWS_TYPE: &str = "service.beta.kubernetes.io/aws-load-balancer-type";
const AWS_SCHEME: &str = "service.beta.kubernetes.io/aws-load-balancer-scheme";
const AWS_CLASS: &str = "service.k8s.aws/nlb";
const AUTO_MODE_CLASS: &str = "eks.amazonaws.com/nlb";
const AUTO_MODE_LABEL: &str = "eks.amazonaws.com/compute-type";
const METALLB_SHARING: [&str; 2] = [
    "metallb.io/allow-shared-ip",
    "metallb.universe.tf/allow-shared-ip",
];
/// Seconds for the health checks of AWS.
const AWS_CHECKS_DELAY: u64 = 40;
/// Seconds in which AWS registers a pod and checks it. The registration alone can take 180 s.
const AWS_POD_DELAY: u64 = 180 + AWS_CHECKS_DELAY;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Controller<'v> {
    /// With its container; null if its pod was not found.
    AwsLoadBalancer(&'v Value),
    AwsAutoMode,
    Aws,
    Azure,
    Google,
    K3s,
    MetalLb,
    KubeVip,
    /// The Service has an unknown class, or another Service has an address.
    Unknown,
}

/// The fields of a Service, or of `pool.service`, that decide how a load balancer reaches shards.
#[derive(Clone, Copy)]
struct Settings<'v> {
    /// The Service of a Gateway; `None` for the settings of the pool.
    service: Option<&'v Value>,
    class: Option<&'v str>,
    annotations: &'v Value,
    is_local: bool,
    has_node_ports: bool,
}

impl<'v> Settings<'v> {
    fn of_pool(settings: &'v Value) -> Self {
        Self {
            service: None,
            class: settings["loadBalancerClass"].as_str(),
            annotations: &settings["annotations"],
            is_local: settings["externalTrafficPolicy"] == "Local",
            has_node_ports: settings["allocateNodePorts"] != false,
        }
    }

    fn of_service(service: &'v Value) -> Self {
        let spec = &service["spec"];
        Self {
            service: Some(service),
            class: spec["loadBalancerClass"].as_str(),
            annotations: &service["metadata"]["annotations"],
            is_local: spec["externalTrafficPolicy"] == "Local",
            has_node_ports: spec["allocateLoadBalancerNodePorts"] != false,
        }
    }
}

impl Controller<'_> {
    fn name(self) -> &'static str {
        match self {
            Self::AwsLoadBalancer(_) => "AWS Load Balancer Controller",
            Self::AwsAutoMode => "EKS Auto Mode",
            Self::Aws => "the cloud controller manager of AWS",
            Self::Azure => "the cloud controller manager of Azure",
            Self::Google => "the cloud controller manager of Google Cloud",
            Self::K3s => "ServiceLB of k3s, which gives each port to only one Service",
            Self::MetalLb => "MetalLB",
            Self::KubeVip => "kube-vip",
            Self::Unknown => "an unknown controller",
        }
    }

    /// Whether the load balancer has the addresses of pods as its targets.
    fn targets_pods(self, settings: Settings) -> bool {
        let annotated = settings.annotations[AWS_TARGET_TYPE].as_str();
        let is_ip = |default| {
            settings.annotations[AWS_TYPE] == "nlb-ip" || annotated.or(default) == Some("ip")
        };
        match self {
            Self::AwsLoadBalancer(container) => is_ip(flag(container, "--default-target-type")),
            Self::AwsAutoMode => is_ip(Some("ip")),
            // The annotations show that a controller runs which has no known pod or node.
            Self::Aws => is_ip(None),
            Self::Unknown => is_ip(None) || !settings.has_node_ports,
            Self::Azure | Self::Google | Self::K3s | Self::MetalLb | Self::KubeVip => false,
        }
    }

    fn needs_node_ports(self, settings: Settings) -> bool {
        match self {
            Self::AwsLoadBalancer(_) | Self::AwsAutoMode | Self::Aws => {
                !self.targets_pods(settings)
            }
            Self::Azure => true,
            Self::K3s => settings.is_local,
            Self::Google | Self::MetalLb | Self::KubeVip | Self::Unknown => false,
        }
    }

    /// Seconds that it needs to follow the shards, if it sends only to their nodes or pods.
    fn delay(self, settings: Settings) -> u64 {
        match self {
            Self::AwsLoadBalancer(_) | Self::AwsAutoMode | Self::Aws => {
                if self.targets_pods(settings) {
                    AWS_POD_DELAY
                } else {
                    AWS_CHECKS_DELAY
                }
            }
            Self::Azure => 15,
            Self::Google => 10,
            Self::K3s | Self::MetalLb | Self::KubeVip | Self::Unknown => 0,
        }
    }
}

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    let Some(installation) = &facts.installation else {
        return check_pool(facts, &Value::Null, &|_| true);
    };
    if let Err(reason) = &installation.pool {
        return vec![CHECK.skipped(reason)];
    }
    let pools = installation.pools();
    // The label of the pool always names the main one, so only the class tells the pool.
    let pool_of = |service: &Value| {
        let class = text(&service["metadata"]["labels"][CLASS_LABEL]);
        pools
            .iter()
            .find(|pool| pool.classes.contains(&class))
            .and_then(|pool| pool.name)
    };
    let findings = pools.iter().flat_map(|pool| {
        let findings = check_pool(facts, &pool.object["spec"], &|service| {
            pool_of(service) == pool.name
        });
        findings.into_iter().map(|finding| pool.name_in(finding))
    });
    findings.collect()
}

/// Checks the spec of one pool, and the Services of its Gateways.
fn check_pool(facts: &Facts, pool: &Value, has_service: &dyn Fn(&Value) -> bool) -> Vec<Finding> {
    if let Some(type_) = pool["service"]["type"]
        .as_str()
        .filter(|type_| *type_ != "LoadBalancer")
    {
        return vec![CHECK.ok(format!("Gateways get Services of type {type_}"))];
    }
    // Without the nodes, a cloud would look like an unknown controller.
    if let Err(reason) = facts.controllers.as_ref().and(facts.nodes.as_ref()) {
        return vec![CHECK.skipped(reason)];
    }
    let settings = Settings::of_pool(&pool["service"]);
    let Some(default) = controller(facts, settings) else {
        return vec![match &facts.balanced {
            Err(reason) => CHECK.skipped(reason),
            Ok(_) => CHECK.warning(
                "no known controller runs, and no Service of type LoadBalancer has an address",
                "if the cluster has a controller, create a Gateway and run this command again; otherwise install one, such as MetalLB, or set pool.service.type to NodePort or ClusterIP",
            ),
        }];
    };
    // A Gateway and admission can both change the settings of a Service.
    let services = facts.balanced.iter().flatten();
    let services = services
        .filter(|service| {
            service["metadata"]["labels"].get(POOL_LABEL).is_some() && has_service(service)
        })
        .map(Settings::of_service)
        .map(|settings| (controller(facts, settings).unwrap_or(default), settings));
    let all: Vec<_> = [(default, settings)].into_iter().chain(services).collect();

    let mut findings = vec![CHECK.ok(default.name())];
    findings.extend(delay(&all, pool, facts.installation.is_some()));
    if default.needs_node_ports(settings) && !settings.has_node_ports {
        findings.push(CHECK.error(
            "it sends connections to node ports, and the Services get none",
            "remove pool.service.allocateNodePorts",
        ));
    }
    findings.extend(
        all.iter()
            .find_map(|(controller, settings)| match controller {
                Controller::AwsLoadBalancer(container) if controller.targets_pods(*settings) => {
                    check_reads_slices(container)
                }
                _ => None,
            }),
    );
    if let Controller::AwsLoadBalancer(container) = default
        && settings.annotations.get(AWS_SCHEME).is_none()
        && flag(container, "--default-load-balancer-scheme").is_none()
    {
        findings.push(CHECK.warning(
            "its load balancers are internal by default",
            format!("set {AWS_SCHEME} in pool.service.annotations, to internet-facing or internal"),
        ));
    }
    findings.extend(all.iter().find_map(|(_, settings)| shared_ip(*settings)));
    findings
}

/// Compares the delay of the pool with the longest one that a load balancer needs.
fn delay(all: &[(Controller, Settings)], pool: &Value, is_installed: bool) -> Option<Finding> {
    // Before the installation, the mode is not chosen yet.
    let following = all.iter().filter(|(controller, settings)| {
        settings.is_local || controller.targets_pods(*settings) || !is_installed
    });
    let configured = pool["loadBalancerDelaySeconds"].as_u64();
    let delays = following.clone();
    let needed = delays
        .map(|(controller, settings)| controller.delay(*settings))
        .max()?;
    if configured.unwrap_or(0) < needed {
        return Some(CHECK.warning(
            "with externalTrafficPolicy: Local or the IP target mode, updates and moves lose requests unless they wait for its health checks",
            format!("set pool.loadBalancerDelaySeconds={needed}"),
        ));
    }
    let mut controllers = following.map(|(controller, _)| *controller);
    let is_unknown = controllers.any(|controller| controller == Controller::Unknown);
    (is_installed && is_unknown && configured.is_none()).then(|| CHECK.warning(
        "Gateways use externalTrafficPolicy: Local or the IP target mode, and the pool has no delay for health checks",
        "set pool.loadBalancerDelaySeconds to the time that the load balancer needs to add or remove a target",
    ))
}

/// The controller of a Service: that of its class, or the default of the cluster.
fn controller<'v>(facts: &'v Facts, settings: Settings) -> Option<Controller<'v>> {
    let mut of_pods = facts.controllers.iter().flatten().map(|pod| {
        match pod["metadata"]["labels"]["app.kubernetes.io/name"].as_str() {
            Some("aws-load-balancer-controller") => {
                Controller::AwsLoadBalancer(&pod["spec"]["containers"][0])
            }
            Some("kube-vip" | "kube-vip-ds") => Controller::KubeVip,
            _ => Controller::MetalLb,
        }
    });
    let nodes = facts.nodes.iter().flatten();
    let of_nodes = nodes.clone().filter_map(|node| {
        match node["spec"]["providerID"].as_str()?.split(':').next()? {
            "aws" => Some(Controller::Aws),
            "azure" => Some(Controller::Azure),
            "gce" => Some(Controller::Google),
            "k3s" => Some(Controller::K3s),
            _ => None,
        }
    });
    match settings.class {
        Some(AUTO_MODE_CLASS) => return Some(Controller::AwsAutoMode),
        Some(AWS_CLASS) => {
            let found = of_pods.find(|found| matches!(found, Controller::AwsLoadBalancer(_)));
            return Some(found.unwrap_or(Controller::AwsLoadBalancer(&Value::Null)));
        }
        // A controller in a pod can be configured for any class.
        Some(_) => {
            let google = of_nodes.filter(|found| *found == Controller::Google);
            return of_pods.chain(google).next().or(Some(Controller::Unknown));
        }
        None => {}
    }
    let mut labels = nodes.map(|node| &node["metadata"]["labels"]);
    if labels.any(|labels| labels[AUTO_MODE_LABEL] == "auto") {
        return Some(Controller::AwsAutoMode);
    }
    let mut services = facts.balanced.iter().flatten();
    let has_address =
        services.any(|service| service["status"]["loadBalancer"]["ingress"][0].is_object());
    let known = of_pods.chain(of_nodes).next();
    known.or(has_address.then_some(Controller::Unknown))
}

/// The value of a flag in the arguments of a container; empty for a flag without a value.
fn flag<'v>(container: &'v Value, name: &str) -> Option<&'v str> {
    let mut arguments = list(&container["args"]).filter_map(Value::as_str);
    while let Some(argument) = arguments.next() {
        match argument.split_once('=') {
            Some((found, value)) if found == name => return Some(value),
            None if argument == name => {
                let value = arguments.next().filter(|next| !next.starts_with('-'));
                return Some(value.unwrap_or_default());
            }
            _ => {}
        }
    }
    None
}

/// The Services of Gateways have no selector, so the controller must read their EndpointSlices.
fn check_reads_slices(container: &Value) -> Option<Finding> {
    let image = text(&container["image"]);
    let version = numbers(image.split_once(":v").map_or("", |(_, tag)| tag));
    let reads_slices = flag(container, "--enable-endpoint-slices")
        .map_or(version >= vec![2, 14], |value| value != "false");
    (!version.is_empty() && (!reads_slices || version < vec![2, 10, 1])).then(|| {
        CHECK.error(
            format!("{image} does not read EndpointSlices, so it finds no pod of a Gateway"),
            "upgrade the controller to 2.14, or to 2.10.1 with --enable-endpoint-slices",
        )
    })
}

/// MetalLB concludes from equal selectors that Services have the same pods, and ours have none.
fn shared_ip(settings: Settings) -> Option<Finding> {
    let mut keys = METALLB_SHARING.into_iter();
    let key = keys.find(|key| settings.is_local && settings.annotations.get(key).is_some())?;
    let place = settings.service.map_or("pool.service".into(), |service| {
        let metadata = &service["metadata"];
        let (namespace, name) = (text(&metadata["namespace"]), text(&metadata["name"]));
        format!("Service {namespace}/{name}")
    });
    Some(CHECK.warning(
        format!("{place} has {key} and externalTrafficPolicy: Local, so MetalLB can announce its address from a node without a shard of the Gateway"),
        "remove the annotation, or use externalTrafficPolicy: Cluster",
    ))
}
