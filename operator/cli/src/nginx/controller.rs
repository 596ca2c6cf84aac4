//! One Deployment or DaemonSet of ingress-nginx, with its flags, classes and Services. [pure]

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use operator_ingress::CONTROLLER_LABEL;
use operator_objects::Document;
use serde_json::Value;

use crate::objects::{list, plain};

pub(super) const PROGRAM: &str = "/nginx-ingress-controller";
pub(super) const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";
/// The default of `--ingress-class`.
pub(super) const DEFAULT_CLASS: &str = "nginx";
/// The default of `--controller-class`.
pub(super) const DEFAULT_CONTROLLER: &str = "k8s.io/ingress-nginx";

pub(crate) struct Controller<'a> {
    pub(crate) workload: &'a Document,
    pub(crate) container: &'a Value,
    /// Without their dashes. A flag without a value has `true`.
    pub(crate) flags: BTreeMap<String, String>,
}

impl<'a> Controller<'a> {
    pub(crate) fn all_in(documents: &'a [Document]) -> Vec<Self> {
        documents.iter().filter_map(Self::of).collect()
    }

    /// `None` for any other object.
    pub(crate) fn of(workload: &'a Document) -> Option<Self> {
        (workload.group == "apps" && workload.kind != "ReplicaSet").then_some(())?;
        let containers = &workload.object["spec"]["template"]["spec"]["containers"];
        let container = list(containers).find(|container| {
            let image = container["image"].as_str().unwrap_or_default();
            words(container).any(|word| word.ends_with(PROGRAM))
                || image.contains("ingress-nginx/controller")
                || image.contains(PROGRAM)
        })?;
        let (mut flags, mut words) = (BTreeMap::new(), words(container).peekable());
        while let Some(word) = words.next() {
            let Some(flag) = word
                .strip_prefix('-')
                .map(|flag| flag.trim_start_matches('-'))
            else {
                continue;
            };
            let (name, value) = flag.split_once('=').unwrap_or_else(|| {
                let next = words.next_if(|next| !next.starts_with('-'));
                (flag, next.unwrap_or("true"))
            });
            flags.insert(
                name.to_owned(),
                expanded(value, container, &workload.namespace),
            );
        }
        Some(Self {
            workload,
            container,
            flags,
        })
    }

    /// `spec` of its pods.
    pub(crate) fn pod(&self) -> &'a Value {
        &self.workload.object["spec"]["template"]["spec"]
    }

    /// Whether the tag of its image shows at least the version 1.`minor`. `None` without such a
    /// tag, as for Helm values.
    pub(crate) fn is_at_least(&self, minor: u32) -> Option<bool> {
        let image = self.container["image"].as_str()?.split('@').next()?;
        let (_, tag) = image.rsplit('/').next()?.split_once(':')?;
        let mut numbers = tag
            .trim_start_matches(|letter: char| !letter.is_ascii_digit())
            .split('.');
        let mut next = || numbers.next()?.parse::<u32>().ok();
        // Some vendors give their images versions of their own.
        let major = next().filter(|major| *major <= 1)?;
        Some((major, next()?) >= (1, minor))
    }

    /// `None` if the flag is missing or empty.
    pub(crate) fn flag(&self, name: &str) -> Option<&str> {
        let value = self.flags.get(name).map(String::as_str);
        value.filter(|value| !value.is_empty())
    }

    pub(crate) fn is_on(&self, name: &str) -> bool {
        self.flag(name).is_some_and(is_true)
    }

    pub(crate) fn config_map(&self) -> Option<ObjectKey> {
        let (namespace, name) = self.flag("configmap")?.split_once('/')?;
        Some(Kind::ConfigMap.object(namespace, name))
    }

    /// The value of the annotation `kubernetes.io/ingress.class` that it serves.
    pub(crate) fn annotation_class(&self) -> &str {
        self.flag("ingress-class").unwrap_or(DEFAULT_CLASS)
    }

    /// Whether it serves an IngressClass. Source: `store.go` of ingress-nginx.
    pub(crate) fn serves(&self, class: &Document) -> bool {
        let own = self.flag("controller-class").unwrap_or(DEFAULT_CONTROLLER);
        Kind::IngressClass.is(&class.group, &class.kind)
            && (class.object["spec"]["controller"] == own
                || self.is_on("ingress-class-by-name") && class.name == self.annotation_class())
    }

    /// Whether an object belongs to its Helm release.
    pub(crate) fn has_made(&self, object: &Document) -> bool {
        let instance = |own: &Document| {
            own.object["metadata"]["labels"]
                .get(INSTANCE_LABEL)
                .cloned()
        };
        instance(object).is_some_and(|name| Some(name) == instance(self.workload))
    }

    /// The Services that send clients to it, without those for its webhook and its metrics.
    pub(crate) fn services(&self, documents: &'a [Document]) -> Vec<&'a Document> {
        let labels = &self.workload.object["spec"]["template"]["metadata"]["labels"];
        let selects = |service: &Document| {
            let selector = service.object["spec"]["selector"].as_object();
            selector.is_some_and(|all| {
                !all.is_empty() && all.iter().all(|(key, value)| labels[key] == *value)
            })
        };
        let is_own = |service: &&Document| {
            Kind::Service.is(&service.group, &service.kind)
                && service.namespace == self.workload.namespace
                && selects(service)
                && list(&service.object["spec"]["ports"]).any(|port| self.scheme_of(port).is_some())
        };
        documents.iter().filter(is_own).collect()
    }

    /// What the controller speaks on the target of a port of a Service: `http` or `https`.
    pub(crate) fn scheme_of(&self, port: &Value) -> Option<&'static str> {
        let target = port.get("targetPort").unwrap_or(&port["port"]);
        let named = list(&self.container["ports"]).find(|own| own["name"] == *target);
        let number = plain(named.map_or(target, |own| &own["containerPort"]));
        let schemes = [("http", "80"), ("https", "443")].into_iter();
        let mut matching = schemes.filter(|(scheme, default)| {
            *target == *scheme || number == self.flag(&format!("{scheme}-port")).unwrap_or(default)
        });
        matching.next().map(|(scheme, _)| scheme)
    }
}

/// Reads a flag or a key as `strconv.ParseBool` of Go does.
pub(crate) fn is_true(value: &str) -> bool {
    matches!(value, "1" | "t" | "T" | "true" | "TRUE" | "True")
}

/// If an object is a Service of ingress-nginx: the settings that decide which clients reach it, or
/// which address they seem to have. No conversion of an Ingress has them.
pub(crate) fn address_limits(service: &Document) -> Vec<String> {
    let spec = &service.object["spec"];
    let is_of_nginx = Kind::Service.is(&service.group, &service.kind)
        && spec["selector"][CONTROLLER_LABEL.0] == CONTROLLER_LABEL.1;
    if !is_of_nginx {
        return Vec::new();
    }
    let ranges: Vec<String> = list(&spec["loadBalancerSourceRanges"]).map(plain).collect();
    let mut limits = Vec::new();
    if !ranges.is_empty() {
        limits.push(format!("loadBalancerSourceRanges {}", ranges.join(", ")));
    }
    if spec["externalTrafficPolicy"] == "Local" {
        limits.push("externalTrafficPolicy Local".into());
    }
    limits.extend(
        spec["loadBalancerClass"]
            .as_str()
            .map(|class| format!("loadBalancerClass {class}")),
    );
    // Each cloud has its own annotations, so any of them can make the load balancer internal.
    let annotations = service.object["metadata"]["annotations"].as_object();
    let names = annotations.into_iter().flat_map(|all| all.keys());
    let names = names.filter(|name| !is_of_tool(name) && spec["type"] == "LoadBalancer");
    limits.extend(names.map(|name| format!("the annotation {name}")));
    limits
}

/// Whether an annotation or a label belongs to a tool that configures no load balancer.
pub(crate) fn is_of_tool(name: &str) -> bool {
    #[rustfmt::skip] // a list
    const PROJECTS: [&str; 11] = [
        "helm.sh", "app.kubernetes.io", "kubectl.kubernetes.io", "argoproj.io", "fluxcd.io", "cattle.io", "k14s.io",
        "prometheus.io", "external-dns.alpha.kubernetes.io", "external-dns.kubernetes.io", "shardway.dev",
    ];
    let project = name.split_once('/').map_or("", |(project, _)| project);
    PROJECTS.iter().any(|tool| project.ends_with(tool))
}

/// Replaces each `$(NAME)` whose value is known, as the kubelet does.
fn expanded(text: &str, container: &Value, namespace: &str) -> String {
    let mut text = text.replace("$(POD_NAMESPACE)", namespace);
    for variable in list(&container["env"]) {
        let is_namespace = variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.namespace";
        if let Some(value) = variable["value"]
            .as_str()
            .or(is_namespace.then_some(namespace))
        {
            text = text.replace(&format!("$({})", plain(&variable["name"])), value);
        }
    }
    text
}

fn words(container: &Value) -> impl Iterator<Item = &str> {
    let all = list(&container["command"]).chain(list(&container["args"]));
    all.filter_map(Value::as_str)
}
