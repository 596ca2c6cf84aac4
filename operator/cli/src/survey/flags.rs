//! The decisions for the flags and the pod of a controller. [pure]
//!
//! Source: kubernetes/ingress-nginx, `pkg/flags/flags.go`, version 1.15.

use super::Decisions;
use super::classes::Class;
use crate::objects::{list, plain};

/// The flags that the values have, and those on which no request depends. A name that ends with `-`
/// stands for all that start with it.
const SETTLED: &str = "\
    ingress-class ingress-class-by-name controller-class watch-ingress-without-class configmap default-ssl-certificate \
    enable-ssl-passthrough http-port https-port \
    apiserver-host certificate-authority kubeconfig publish- update-status update-status- report- election- \
    disable-leader-election sync- health-check- healthz- profiling profiler- version v vmodule logtostderr alsologtostderr \
    stderrthreshold log_dir log_file enable-metrics metrics- time-buckets length-buckets size-buckets bucket-factor \
    max-buckets exclude-socket-metrics monitor- ssl-passthrough-proxy-port default-server-port status- stream-port \
    validating-webhook validating-webhook- disable-full-test enable-annotation-validation deep-inspect \
    internal-logger-address shutdown-grace-period post-shutdown-grace-period dynamic-configuration-retries \
    disable-sync-events enable-topology-aware-routing maxmind-";
/// The folders of the image whose files configure nginx.
const CONFIGURATION: [&str; 3] = ["/etc/nginx", "/usr/local/nginx", "/chroot/etc/nginx"];

pub(super) fn examine(class: &Class<'_>, decisions: &mut Decisions) {
    let controller = class.controller;
    let workload = controller.workload.key();
    for (name, value) in &controller.flags {
        if let Some((is_problem, effect)) = effect(name, value, class) {
            decisions.add(
                is_problem,
                format!("{workload} has --{name}={value}: {effect}"),
            );
        }
    }
    for mount in list(&controller.container["volumeMounts"]) {
        let path = plain(&mount["mountPath"]);
        if CONFIGURATION.iter().any(|folder| path.starts_with(folder)) {
            decisions.problem(format!(
                "{workload} mounts {path}, which can contain restrictions that shards do not have; examine it. For ModSecurity, set ingress.firewall"
            ));
        }
    }
    let containers = list(&controller.pod()["containers"]);
    for other in containers.filter(|other| !std::ptr::eq(*other, controller.container)) {
        decisions.ask(format!(
            "{workload} has the further container {}, and shards have none; check whether requests pass through it",
            plain(&other["name"])
        ));
    }
}

/// Whether a flag is a problem, and what the user must know about it.
fn effect(name: &str, value: &str, class: &Class<'_>) -> Option<(bool, String)> {
    let is_settled = |entry: &str| entry == name || entry.ends_with('-') && name.starts_with(entry);
    if value.is_empty() || SETTLED.split_whitespace().any(is_settled) {
        return None;
    }
    let is_on = class.controller.is_on(name);
    let (is_problem, text) = match name {
        "annotations-prefix" if api::ingress::ANNOTATION_PREFIX.trim_end_matches('/') == value => {
            return None;
        }
        "disable-catch-all" | "disable-svc-external-name" | "enable-ssl-chain-completion"
            if !is_on =>
        {
            return None;
        }
        "annotations-prefix" => (
            true,
            "Shardway reads only nginx.ingress.kubernetes.io, so the restrictions in these annotations are lost; rename them",
        ),
        "watch-namespace" | "watch-namespace-selector" => (
            true,
            "Shardway would also serve the Ingresses of this class in other namespaces; set the value namespaces, or check that there are none",
        ),
        "disable-catch-all" => (
            true,
            "with ingress.sharedHosts, each namespace can have rules without a host; remove that value if no host is in several namespaces",
        ),
        "disable-svc-external-name" => (false, "leave operator.externalNames unset to keep that"),
        "enable-ssl-chain-completion" => (
            false,
            "shards send a certificate as it is; add the intermediate certificates to each Secret",
        ),
        "default-backend-service" => (
            false,
            "unknown hosts get the 404 of shards; to keep that Service, write an Ingress with only a defaultBackend",
        ),
        "tcp-services-configmap" | "udp-services-configmap" => (
            false,
            "its ports are not moved; write a Gateway, and a TCPRoute or UDPRoute for each",
        ),
        _ => (
            true,
            "the survey does not know this flag, so it may restrict requests; examine it",
        ),
    };
    Some((is_problem, text.to_owned()))
}
