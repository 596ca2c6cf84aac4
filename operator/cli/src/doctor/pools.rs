//! The pools of an installation, each with its pods and its classes. [pure]

use api::Kind;
use serde_json::Value;

use super::Finding;
use super::facts::{Installation, refers_to};
use crate::cluster::{MAIN_POOL_LABEL, POOL_LABEL};
use crate::objects::text;

/// One pool of an installation.
pub(super) struct Pool<'a> {
    /// `None` for the main pool.
    pub(super) name: Option<&'a str>,
    /// Its ShardPool; null if it cannot be read.
    pub(super) object: &'a Value,
    pub(super) shards: Vec<Value>,
    /// The names of the classes whose Gateways have Services in this pool.
    pub(super) classes: Vec<String>,
}

impl Pool<'_> {
    /// Whether it has no pods on purpose.
    pub(super) fn is_at_zero(&self) -> bool {
        self.object["spec"]["shards"] == 0
            && self.object["status"]["target"].as_u64().unwrap_or(0) == 0
    }

    /// Names an additional pool in a finding. The fixes name the chart's values of the main pool.
    pub(super) fn name_in(&self, mut finding: Finding) -> Finding {
        if let Some(name) = self.name {
            finding.message = format!("pool {name}: {}", finding.message);
            finding.fix = finding.fix.map(|fix| {
                format!("{fix} (for ShardPool {name}; its values are in the list pools)")
            });
        }
        finding
    }
}

impl Installation {
    /// All pools, the main one first.
    pub(super) fn pools(&self) -> Vec<Pool<'_>> {
        let additional = self.additional_pools.iter().flatten();
        let additional: Vec<_> = additional
            .map(|object| (object["metadata"]["name"].as_str(), object))
            .collect();
        let pool_of_class = |class: &Value| {
            let mut names = additional.iter().filter_map(|(name, _)| *name);
            names.find(|name| refers_to(class, &self.namespace, name))
        };
        let main = (None, self.pool.as_ref().unwrap_or(&Value::Null));
        let all = [main].into_iter().chain(additional.iter().copied());
        let pools = all.map(|(name, object)| {
            let shards = self.shards.iter().flatten().filter(|pod| {
                let labels = &pod["metadata"]["labels"];
                labels.get(MAIN_POOL_LABEL).and(labels[POOL_LABEL].as_str()) == name
            });
            let classes = self.classes.iter().flatten().filter(|class| {
                class["spec"]["parametersRef"]["kind"] != Kind::Gateway.name()
                    && pool_of_class(class) == name
            });
            Pool {
                name,
                object,
                shards: shards.cloned().collect(),
                classes: classes
                    .map(|class| text(&class["metadata"]["name"]))
                    .collect(),
            }
        });
        pools.collect()
    }
}
