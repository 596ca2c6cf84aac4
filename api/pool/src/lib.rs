//! Our CRDs (`shardway.dev/v1alpha1`). A ShardPool has the number of shards, their pods, and the settings of the Gateways' Services. A Tenant
//! has the part of the pool that some namespaces can use. The policies and RouteFilter extend the Gateway API.
//!
//! ```text
//!   ShardPool, Tenant --CRD--> helm/shardway/charts/crds/crds/*.yaml   (a test compares them; REWRITE=1 writes the file)
//!      spec.service <--overridden by-- the ConfigMap in a Gateway's spec.infrastructure.parametersRef
//! ```
//!
//! **Invariants**
//! - These types can read every object that the CRD accepts: a field is never stricter here than in the schema.
//! - An unknown key or field in a ConfigMap is an error that contains its name.
//!
//! This crate deliberately does not know how a Service or a StatefulSet is created from the ShardPool.

#![allow(unreachable_pub)] // kube derives `pub` items for schemas that nothing outside can reach

pub mod backend_policy;
pub mod client_policy;
pub mod policy;
mod pool;
pub mod processor;
pub mod rollback;
pub mod route_filter;
mod schema;
pub mod security_policy;
mod service;
mod size;
mod sizing;
mod telemetry;
mod tenant;
pub mod traffic_policy;

pub use pool::{
    Autoscaling, ClientLimits, DEFAULT_POOL, Drain, ExternalAuthHeaders, LOAD_BALANCER_DELAY,
    SHARDS_MAX, ShardPool, ShardPoolSpec, ShardPoolStatus, SharedAddress, shard_name, shards_name,
};
pub use service::{
    Family, FamilyPolicy, NodePort, PARAMETERS_KEY, ParametersError, ServiceSettings, ServiceType,
    TrafficDistribution, TrafficPolicy,
};
pub use size::Size;
pub use sizing::{PoolSize, Sizing};
pub use telemetry::{AccessLog, Telemetry};
pub use tenant::{
    AllowedService, BudgetSpec, BudgetUse, Counts, DEFAULT_TENANT, OtherHostnames, QuotaSpec,
    TenantSpec, TierSpec,
};

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::CustomResourceExt;

/// The name of a CRD, and the function that derives the CRD from its type.
type LazyCrd = (&'static str, fn() -> CustomResourceDefinition);

fn lazy_crds() -> [LazyCrd; 8] {
    fn of<T: CustomResourceExt>() -> LazyCrd {
        (T::crd_name(), T::crd)
    }
    [
        of::<ShardPool>(),
        of::<tenant::Tenant>(),
        of::<client_policy::ClientPolicy>(),
        of::<route_filter::RouteFilter>(),
        of::<security_policy::SecurityPolicy>(),
        of::<traffic_policy::TrafficPolicy>(),
        of::<backend_policy::BackendPolicy>(),
        of::<rollback::Rollback>(),
    ]
}

/// The CRDs, as they are in the chart.
pub fn crds() -> [CustomResourceDefinition; 8] {
    lazy_crds().map(|(_, derive)| derive())
}

/// The CRD with a name such as `tenants.shardway.dev`. It does not derive the other CRDs.
pub fn crd(name: &str) -> Option<CustomResourceDefinition> {
    let mut crds = lazy_crds().into_iter();
    crds.find_map(|(own, derive)| (own == name).then(derive))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    #[test]
    fn the_chart_contains_the_current_crds() {
        const COMMAND: &str = "REWRITE=1 cargo test --package api-pool";
        for crd in super::crds() {
            let (root, plural) = (env!("CARGO_MANIFEST_DIR"), &crd.spec.names.plural);
            let file = format!("{root}/../../helm/shardway/charts/crds/crds/{plural}.yaml");
            let yaml = serde_saphyr::to_string(&crd).unwrap();
            let yaml = format!("# Generated from api/pool: {COMMAND}\n{yaml}");
            if std::env::var_os("REWRITE").is_some() {
                std::fs::write(&file, &yaml).unwrap();
            }
            assert!(
                std::fs::read_to_string(&file).unwrap() == yaml,
                "run: {COMMAND}"
            );
        }
    }
}
