//! The objects that the chart of ingress-nginx makes from values, as far as requests depend on them.
//! [pure]
//!
//! Source: kubernetes/ingress-nginx, `charts/ingress-nginx/templates`, version 4.15.

use api::ObjectKey;
use operator_ingress::{CONTROLLER_LABEL, document, prune};
use operator_objects::Document;
use serde_json::{Map, Value, json};

use super::Release;
use super::controller::{DEFAULT_CLASS, DEFAULT_CONTROLLER, INSTANCE_LABEL, PROGRAM};
use crate::objects::{list, plain};

/// The name of the chart. Its documentation also uses it for the release and the namespace.
const CHART: &str = "ingress-nginx";
/// The fields that the chart copies from its values into a Service.
#[rustfmt::skip] // a list
const SERVICE_FIELDS: [&str; 10] = [
    "externalIPs", "loadBalancerIP", "loadBalancerSourceRanges", "loadBalancerClass", "allocateLoadBalancerNodePorts",
    "externalTrafficPolicy", "sessionAffinity", "trafficDistribution", "ipFamilyPolicy", "ipFamilies",
];

/// The switches that are read, and the maps around them.
#[rustfmt::skip] // a list
const SWITCHES: [&str; 14] = [
    "/defaultBackend/enabled", "/controller/allowSnippetAnnotations", "/controller/hostNetwork", "/controller/hostPort/enabled",
    "/controller/scope/enabled", "/controller/ingressClassByName", "/controller/watchIngressWithoutClass",
    "/controller/ingressClassResource/enabled", "/controller/ingressClassResource/default", "/controller/service/enabled",
    "/controller/service/external/enabled", "/controller/service/internal/enabled", "/controller/service/enableHttp",
    "/controller/service/enableHttps",
];
#[rustfmt::skip] // a list
const MAPS: [&str; 13] = [
    "/controller", "/controller/config", "/controller/extraArgs", "/controller/addHeaders", "/controller/proxySetHeaders",
    "/controller/scope", "/controller/ingressClassResource", "/controller/service", "/controller/service/annotations",
    "/controller/service/labels", "/controller/service/external", "/controller/service/internal",
    "/controller/service/internal/annotations",
];
/// The chart runs these as templates.
const TEMPLATES: [&str; 3] = [
    "/controller/config",
    "/controller/service/annotations",
    "/controller/service/internal/annotations",
];

struct Chart<'a> {
    values: &'a Value,
    /// `controller` of the values.
    controller: &'a Value,
    namespace: String,
    /// The start of the names of all objects.
    prefix: String,
    labels: Value,
}

impl Release {
    /// Its Deployment, ConfigMaps, Services and IngressClasses.
    ///
    /// # Errors
    /// Why its values are not known, with its origin.
    pub(crate) fn documents(&self) -> Result<Vec<Document>, String> {
        let unknown = |cause: &str| format!("{} installs ingress-nginx, but {cause}", self.origin);
        let values = self.values.as_ref().map_err(|cause| unknown(cause))?;
        let values = checked(values).map_err(|cause| unknown(&cause))?;
        let chart = Chart::new(self, &values);
        let mut documents = chart.config_maps();
        documents.push(chart.deployment());
        documents.extend(chart.services());
        documents.extend(chart.classes());
        Ok(documents)
    }
}

impl<'a> Chart<'a> {
    fn new(release: &Release, values: &'a Value) -> Self {
        let instance = release.name.as_deref().unwrap_or(CHART);
        let name = text_or(&values["nameOverride"], CHART);
        let full_name = if instance.contains(name) {
            instance.to_owned()
        } else {
            format!("{instance}-{name}")
        };
        let namespace = release.namespace.as_deref().unwrap_or(CHART);
        let mut labels = texts(&values["commonLabels"]);
        labels.extend(texts(&json!({
            CONTROLLER_LABEL.0: name,
            INSTANCE_LABEL: instance,
            "app.kubernetes.io/component": "controller",
            "app.kubernetes.io/part-of": name,
        })));
        Self {
            values,
            controller: &values["controller"],
            namespace: text_or(&values["namespaceOverride"], namespace).to_owned(),
            prefix: truncated(text_or(&values["fullnameOverride"], &full_name)),
            labels: labels.into(),
        }
    }

    fn name(&self) -> String {
        let suffix = text_or(&self.controller["name"], "controller");
        truncated(&format!("{}-{suffix}", self.prefix))
    }

    fn object(&self, group: &str, kind: &str, name: &str, mut fields: Value) -> Document {
        let namespace = if kind == "IngressClass" {
            ""
        } else {
            &self.namespace
        };
        fields["metadata"]["labels"] = self.labels.clone();
        document(&ObjectKey::new(group, kind, namespace, name), "v1", fields)
    }

    fn config_maps(&self) -> Vec<Document> {
        let (mut all, mut data) = (Vec::new(), Map::new());
        if self.controller["allowSnippetAnnotations"] == true {
            data.insert("allow-snippet-annotations".into(), "true".into());
        }
        for (field, key, suffix) in [
            ("addHeaders", "add-headers", "add"),
            ("proxySetHeaders", "proxy-set-headers", "proxy"),
        ] {
            let headers = texts(&self.controller[field]);
            if !headers.is_empty() {
                let name = format!("{}-custom-{suffix}-headers", self.prefix);
                data.insert(key.into(), format!("{}/{name}", self.namespace).into());
                all.push(self.object("", "ConfigMap", &name, json!({"data": headers})));
            }
        }
        data.extend(texts(&self.controller["config"]));
        let annotations = texts(&self.controller["configAnnotations"]);
        let fields = json!({"metadata": {"annotations": annotations}, "data": data});
        all.push(self.object("", "ConfigMap", &self.name(), fields));
        all
    }

    fn deployment(&self) -> Document {
        let controller = self.controller;
        let mut mounts: Vec<Value> = list(&controller["extraVolumeMounts"]).cloned().collect();
        if !text_or(&controller["customTemplate"]["configMapName"], "").is_empty() {
            mounts.push(json!({"mountPath": "/etc/nginx/template"}));
        }
        let ports = (controller["hostPort"]["enabled"] == true).then(|| json!([{"hostPort": 80}]));
        let own = json!({"args": self.arguments(), "env": controller["extraEnvs"], "volumeMounts": mounts, "ports": ports});
        let containers: Vec<_> = [&own]
            .into_iter()
            .chain(list(&controller["extraContainers"]))
            .collect();
        let pod = json!({"hostNetwork": controller["hostNetwork"], "containers": containers});
        let mut labels = texts(&self.labels);
        labels.extend(
            texts(&controller["labels"])
                .into_iter()
                .chain(texts(&controller["podLabels"])),
        );
        let template = json!({"metadata": {"labels": labels}, "spec": pod});
        self.object(
            "apps",
            text_or(&controller["kind"], "Deployment"),
            &self.name(),
            json!({"spec": {"template": template}}),
        )
    }

    fn arguments(&self) -> Vec<String> {
        let (controller, namespace) = (self.controller, &self.namespace);
        let (scope, resource) = (&controller["scope"], &controller["ingressClassResource"]);
        let is_on = |value: &Value| (*value == true).then(|| "true".to_owned());
        let if_set = |field: &str| {
            let has_ports = !texts(&self.values[field]).is_empty();
            has_ports.then(|| format!("{namespace}/{}-{field}", self.prefix))
        };
        let config_namespace = text_or(&controller["configMapNamespace"], namespace);
        let selector =
            Some(text_or(&scope["namespaceSelector"], "")).filter(|text| !text.is_empty());
        let flags = [
            (
                "controller-class",
                Some(text_or(&resource["controllerValue"], DEFAULT_CONTROLLER).into()),
            ),
            (
                "ingress-class",
                Some(text_or(&controller["ingressClass"], DEFAULT_CLASS).into()),
            ),
            (
                "configmap",
                Some(format!("{config_namespace}/{}", self.name())),
            ),
            (
                "publish-service",
                controller["publishService"]["pathOverride"]
                    .as_str()
                    .map(str::to_owned),
            ),
            ("tcp-services-configmap", if_set("tcp")),
            ("udp-services-configmap", if_set("udp")),
            (
                "watch-namespace",
                is_on(&scope["enabled"]).map(|_| text_or(&scope["namespace"], namespace).into()),
            ),
            ("watch-namespace-selector", selector.map(str::to_owned)),
            (
                "ingress-class-by-name",
                is_on(&controller["ingressClassByName"]),
            ),
            (
                "watch-ingress-without-class",
                is_on(&controller["watchIngressWithoutClass"]),
            ),
            (
                "default-backend-service",
                is_on(&self.values["defaultBackend"]["enabled"])
                    .map(|_| format!("{namespace}/{}-defaultbackend", self.prefix)),
            ),
        ];
        let own = flags
            .into_iter()
            .filter_map(|(name, value)| Some(format!("--{name}={}", value?)));
        // Unlike in other maps, a key without a value counts.
        let extra = controller["extraArgs"].as_object().into_iter().flatten();
        let extra = extra.map(|(name, value)| match plain(value).as_str() {
            "" => format!("--{name}"),
            value => format!("--{name}={value}"),
        });
        [PROGRAM.to_owned()]
            .into_iter()
            .chain(own)
            .chain(extra)
            .collect()
    }

    fn services(&self) -> Vec<Document> {
        let main = &self.controller["service"];
        let (internal, name) = (&main["internal"], self.name());
        let has_internal =
            internal["enabled"] == true && !texts(&internal["annotations"]).is_empty();
        let all = [
            (main["external"]["enabled"] != false, main, name.clone()),
            (has_internal, internal, format!("{name}-internal")),
        ];
        let enabled = all
            .into_iter()
            .filter(|(is_on, ..)| *is_on && main["enabled"] != false);
        enabled
            .map(|(_, values, name)| self.service(values, &name))
            .collect()
    }

    fn service(&self, values: &Value, name: &str) -> Document {
        let main = &self.controller["service"];
        let port = |name: &str, switch: &str, number: u16| {
            let field = |field: &str| values[field].get(name).or(main[field].get(name));
            let node_port = Some(&values["nodePorts"][name]).filter(|port| **port != "");
            (main[switch] != false).then(|| {
                json!({
                    "port": field("ports").cloned().unwrap_or(number.into()),
                    "targetPort": field("targetPorts").cloned().unwrap_or(name.into()),
                    "nodePort": node_port,
                })
            })
        };
        let mut spec = json!({
            "type": text_or(&values["type"], text_or(&main["type"], "LoadBalancer")),
            "selector": self.labels,
            "ports": [port("http", "enableHttp", 80), port("https", "enableHttps", 443)],
        });
        for field in SERVICE_FIELDS
            .into_iter()
            .filter(|field| values[field] != "")
        {
            spec[field] = values[field].clone();
        }
        prune(&mut spec);
        let mut service = self.object("", "Service", name, json!({"spec": spec}));
        let metadata = &mut service.object["metadata"];
        metadata["annotations"] = texts(&values["annotations"]).into();
        let own = if std::ptr::eq(values, main) {
            &main["external"]
        } else {
            values
        };
        for (key, value) in texts(&main["labels"])
            .into_iter()
            .chain(texts(&own["labels"]))
        {
            metadata["labels"][key] = value;
        }
        service
    }

    fn classes(&self) -> Vec<Document> {
        let resource = &self.controller["ingressClassResource"];
        let own = text_or(&resource["name"], DEFAULT_CLASS);
        let aliases = list(&resource["aliases"]).filter_map(Value::as_str);
        let names = [own]
            .into_iter()
            .chain(aliases)
            .filter(|_| resource["enabled"] != false);
        names
            .map(|name| {
                let mut annotations = texts(&resource["annotations"]);
                if name == own && resource["default"] == true {
                    annotations.insert("ingressclass.kubernetes.io/is-default-class".into(), "true".into());
                }
                let spec = json!({"controller": text_or(&resource["controllerValue"], DEFAULT_CONTROLLER)});
                let fields = json!({"metadata": {"annotations": annotations}, "spec": spec});
                self.object(api::ingress::GROUP, "IngressClass", name, fields)
            })
            .collect()
    }
}

/// Returns the values with a boolean for each switch.
///
/// # Errors
/// If the meaning of a field is not known, as with a variable in place of a switch.
fn checked(values: &Value) -> Result<Value, String> {
    if values.get(CHART).is_some() {
        return Err(
            "its values are those of a chart that depends on it, which must be rendered".into(),
        );
    }
    let name = |pointer: &str| pointer[1..].replace('/', ".");
    let mut values = values.clone();
    for pointer in SWITCHES {
        match values.pointer_mut(pointer) {
            None | Some(Value::Bool(_)) => {}
            Some(switch @ Value::Null) => *switch = false.into(),
            // A template takes the text "false" for true, which its author has hardly meant.
            Some(switch) if *switch == "true" => *switch = true.into(),
            Some(_) => return Err(format!("{} is neither true nor false", name(pointer))),
        }
    }
    let is_other = |pointer: &&str| {
        values
            .pointer(pointer)
            .is_some_and(|map| !map.is_object() && !map.is_null())
    };
    if let Some(pointer) = MAPS.into_iter().find(is_other) {
        return Err(format!("{} is not a map", name(pointer)));
    }
    for pointer in TEMPLATES {
        let all = texts(values.pointer(pointer).unwrap_or(&Value::Null));
        if let Some((key, _)) = all.iter().find(|(_, value)| plain(value).contains("{{")) {
            return Err(format!("{}.{key} is a template", name(pointer)));
        }
    }
    Ok(values)
}

fn text_or<'v>(value: &'v Value, default: &'v str) -> &'v str {
    value
        .as_str()
        .filter(|text| !text.is_empty())
        .unwrap_or(default)
}

/// A map with each value as a text.
fn texts(map: &Value) -> Map<String, Value> {
    let all = map.as_object().into_iter().flatten();
    all.filter(|(_, value)| !value.is_null())
        .map(|(key, value)| (key.clone(), plain(value).into()))
        .collect()
}

fn truncated(name: &str) -> String {
    let start = &name[..name.floor_char_boundary(63)];
    start.strip_suffix('-').unwrap_or(start).to_owned()
}
