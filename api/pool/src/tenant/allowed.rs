//! The settings of Services that a tenant can choose. They can cost money, or create DNS records.

use std::collections::BTreeMap;

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::service::{PARAMETERS_KEY, ServiceSettings, ServiceType};

/// Settings that Gateways can choose instead of those of the ShardPool. Others are omitted, and a condition of the Gateway lists them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct AllowedService {
    /// Types of Services. ClusterIP is always allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub types: Vec<ServiceType>,
    /// Classes of load balancers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub load_balancer_classes: Vec<String>,
    /// Names of annotations; a `*` at the end matches any rest. Names without a `/` are always allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub annotations: Vec<String>,
}

impl AllowedService {
    /// Removes the annotations that are not allowed, and describes each one.
    pub fn restrict_annotations(&self, annotations: &mut BTreeMap<String, String>) -> Vec<String> {
        let is_listed = |name: &str| {
            self.annotations
                .iter()
                .any(|pattern| match pattern.strip_suffix('*') {
                    Some(prefix) => name.starts_with(prefix),
                    None => name == pattern,
                })
        };
        let removed = annotations.extract_if(.., |name, _| name.contains('/') && !is_listed(name));
        removed
            .map(|(name, _)| format!("annotation {name}"))
            .collect()
    }

    /// Removes the settings that are not allowed from the valid `data` of a ConfigMap with parameters, and describes each one.
    pub fn restrict_parameters(
        &self,
        pool: &ServiceSettings,
        data: &mut BTreeMap<String, String>,
    ) -> Vec<String> {
        let Some(text) = data.get_mut(PARAMETERS_KEY) else {
            return Vec::new();
        };
        let mut settings: ServiceSettings = serde_saphyr::from_str(text).unwrap_or_default();
        let mut removed = self.restrict_annotations(&mut settings.annotations);
        let always = [ServiceType::ClusterIp, pool.service_type()];
        let type_ = settings
            .type_
            .take_if(|type_| !always.contains(type_) && !self.types.contains(type_));
        removed.extend(type_.map(|type_| format!("type {}", type_.as_str())));
        let mut classes = self
            .load_balancer_classes
            .iter()
            .chain(&pool.load_balancer_class);
        // A class is not valid without its type.
        let class = settings
            .load_balancer_class
            .take_if(|class| type_.is_some() || !classes.any(|allowed| allowed == class));
        removed.extend(class.map(|class| format!("loadBalancerClass {class}")));
        // All tenants share the node ports.
        let may_allocate =
            pool.allocate_node_ports != Some(false) || self.types.contains(&ServiceType::NodePort);
        let allocate = settings
            .allocate_node_ports
            .take_if(|allocate| *allocate && !may_allocate);
        removed.extend(allocate.map(|_| "allocateNodePorts".to_owned()));
        if !self.types.contains(&ServiceType::NodePort) && !settings.node_ports.is_empty() {
            settings.node_ports.clear();
            removed.push("nodePorts".to_owned());
        }
        *text = serde_json::to_string(&settings).unwrap_or_default();
        removed
    }
}
