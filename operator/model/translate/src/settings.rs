//! Settings of an installation.

use api::PoolKey;

/// Settings of the installation on which statuses depend.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// The main pool of the installation; `None` outside a cluster.
    pub pool: Option<PoolKey>,
    /// Whether Services of type ExternalName can be backends.
    pub external_names: bool,
    /// Whether shards can call an issuer of tokens by its URL, without a backendRef.
    pub external_issuers: bool,
    /// Whether a BackendPolicy can use TLS without verification.
    pub unverified_tls: bool,
    /// Whether requests wait for backends that are scaled to zero.
    pub wake: bool,
    /// Whether the annotation [`api::ENDPOINTS_ANNOTATION`] adds endpoints to Services without EndpointSlices.
    pub endpoints_annotation: bool,
    /// The controller name of the GatewayClasses that the installation manages.
    pub controller_name: &'static str,
    /// Maximum size of the rules of all routes of one namespace, bytes: their encoding, and an estimate for their index in a shard.
    /// Beyond it, the youngest routes are refused. The SecurityPolicies and TrafficPolicies of a namespace have a limit of the same size.
    pub namespace_bytes_max: usize,
    /// Maximum number of endpoints of all backends of one namespace. Beyond it, each backend has only a part of its endpoints.
    pub namespace_endpoints_max: usize,
    /// Whether each dropped rule with valid matches keeps its requests. That shows what its author has meant; no installation serves it.
    pub keeps_dropped_rules: bool,
}

impl Settings {
    /// Default of [`Settings::namespace_bytes_max`]: about 60,000 rules, which need 100 MiB in a shard.
    pub const NAMESPACE_BYTES_MAX: usize = 32 * 1024 * 1024;
    /// Default of [`Settings::namespace_endpoints_max`], which need about 30 MiB in a shard.
    pub const NAMESPACE_ENDPOINTS_MAX: usize = 100_000;

    /// Whether a class that refers to this ShardPool refers to the main pool.
    pub fn is_main_pool(&self, key: &PoolKey) -> bool {
        let of_folder = key.name == api_pool::DEFAULT_POOL;
        self.pool.as_ref().map_or(of_folder, |main| main == key)
    }

    /// The namespace with the ShardPools, whose policies can target a GatewayClass or a Tenant.
    pub fn platform_namespace(&self) -> &str {
        self.pool
            .as_ref()
            .map_or("shardway-system", |pool| &pool.namespace)
    }
}

/// The settings for a folder of manifests.
impl Default for Settings {
    fn default() -> Self {
        Self {
            pool: None,
            external_names: true,
            external_issuers: true,
            unverified_tls: true,
            wake: true,
            endpoints_annotation: true,
            controller_name: api::CONTROLLER_NAME,
            namespace_bytes_max: Self::NAMESPACE_BYTES_MAX,
            namespace_endpoints_max: Self::NAMESPACE_ENDPOINTS_MAX,
            keeps_dropped_rules: false,
        }
    }
}
