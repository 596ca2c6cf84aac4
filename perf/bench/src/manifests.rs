//! Manifests that benchmarks write into the folder.
//!
//! Objects have their own uid and age, as in a cluster: otherwise each replica of the operator would choose them for itself.

/// API version of Gateways and routes.
pub(crate) const GATEWAY_API_VERSION: &str = "gateway.networking.k8s.io/v1";

/// Name of the file with the GatewayClass.
pub(crate) const CLASS_FILE: &str = "class.yaml";

/// The GatewayClass that all Gateways use.
pub(crate) fn class() -> (String, String) {
    let spec = "{controllerName: shardway.dev/gateway-controller}";
    let class = object(GATEWAY_API_VERSION, "GatewayClass", "", "shardway", spec);
    (CLASS_FILE.to_owned(), class)
}

/// The class of a pool, and the name of an additional one. Pool 0 is the main one.
fn class_name(pool: usize) -> String {
    match pool {
        0 => "shardway".to_owned(),
        _ => format!("pool-{pool}"),
    }
}

/// An additional ShardPool and its GatewayClass.
pub(crate) fn additional_pool(pool: usize, shards: usize) -> String {
    let (name, namespace) = (class_name(pool), "shardway-system");
    let reference =
        format!("{{group: shardway.dev, kind: ShardPool, namespace: {namespace}, name: {name}}}");
    let class =
        format!("{{controllerName: shardway.dev/gateway-controller, parametersRef: {reference}}}");
    let spec = format!("{{shards: {shards}, shardsPerGateway: 2}}");
    object(SHARDWAY_API_VERSION, "ShardPool", namespace, &name, &spec)
        + &object(GATEWAY_API_VERSION, "GatewayClass", "", &name, &class)
}

/// API version of Tenants and ShardPools.
pub(crate) const SHARDWAY_API_VERSION: &str = "shardway.dev/v1alpha1";

/// Budgets that no benchmark reaches.
pub(crate) const LARGE_BUDGET: &str = "budget: {requestsPerSecond: 10000000, requestsInFlight: 100000, connectionsPerSecond: 100000, connections: 100000}";

const LARGE_QUOTA: &str = "quota: {gateways: 1000000, listeners: 1000000, routes: 1000000}";

/// A Tenant with one namespace of the same name. `fields` are those of its spec.
pub(crate) fn tenant(name: &str, fields: &str) -> String {
    let spec = format!("{{namespaces: {{matchLabels: {{tenant: {name}}}}}, {fields}}}");
    annotated(
        "v1",
        "Namespace",
        "",
        name,
        &format!("labels: {{tenant: {name}}}"),
        "{}",
    ) + &object(SHARDWAY_API_VERSION, "Tenant", "", name, &spec)
}

/// The ShardPool of the operator. `fields` are those of its spec.
pub(crate) fn shard_pool(fields: &str) -> String {
    let spec = format!("{{{fields}}}");
    object(
        SHARDWAY_API_VERSION,
        "ShardPool",
        "shardway-system",
        "default",
        &spec,
    )
}

/// Port of [`gateway`].
pub(crate) const GATEWAY_PORT: u16 = 8080;

/// A Gateway that serves HTTP on one port.
pub(crate) fn gateway(namespace: &str, name: &str) -> String {
    gateway_in_pool(namespace, name, 0)
}

/// As [`gateway`], with the class of a pool.
pub(crate) fn gateway_in_pool(namespace: &str, name: &str, pool: usize) -> String {
    let class = class_name(pool);
    let listener = format!("{{name: http, port: {GATEWAY_PORT}, protocol: HTTP}}");
    let spec = format!("{{gatewayClassName: {class}, listeners: [{listener}]}}");
    object(GATEWAY_API_VERSION, "Gateway", namespace, name, &spec)
}

/// The spec of a Gateway that can request an address. `listeners` is in YAML's flow style.
pub(crate) fn gateway_spec(listeners: &str, address: Option<std::net::Ipv4Addr>) -> String {
    let addresses = address.map(|address| format!("addresses: [{{value: {address}}}], "));
    format!(
        "{{gatewayClassName: shardway, {}listeners: {listeners}}}",
        addresses.unwrap_or_default()
    )
}

/// A Service with one endpoint.
pub(crate) fn service(namespace: &str, name: &str, endpoint: &str) -> String {
    service_with_ports(namespace, name, endpoint, "[{port: 80}]")
}

/// A Service for datagrams with one endpoint.
pub(crate) fn udp_service(namespace: &str, name: &str, endpoint: &str) -> String {
    service_with_ports(namespace, name, endpoint, "[{port: 80, protocol: UDP}]")
}

/// A Service with one endpoint. `ports` is in YAML's flow style.
pub(crate) fn service_with_ports(
    namespace: &str,
    name: &str,
    endpoint: &str,
    ports: &str,
) -> String {
    let annotations = format!("annotations: {{shardway.dev/endpoints: \"{endpoint}\"}}");
    annotated(
        "v1",
        "Service",
        namespace,
        name,
        &annotations,
        &format!("{{ports: {ports}}}"),
    )
}

/// An HTTPRoute for the host `NAME.test`.
pub(crate) fn route(namespace: &str, gateway: &str, name: &str, rules: &str) -> String {
    let spec =
        format!("{{parentRefs: [{{name: {gateway}}}], hostnames: [{name}.test], rules: {rules}}}");
    object(GATEWAY_API_VERSION, "HTTPRoute", namespace, name, &spec)
}

/// An HTTPRoute for all hosts.
pub(crate) fn catch_all(namespace: &str, gateway: &str, name: &str, rules: &str) -> String {
    let spec = format!("{{parentRefs: [{{name: {gateway}}}], rules: {rules}}}");
    object(GATEWAY_API_VERSION, "HTTPRoute", namespace, name, &spec)
}

/// One rule that sends everything to the Service `b`.
pub(crate) const ONE_RULE: &str = "[{backendRefs: [{name: b, port: 80}]}]";

/// One rule that answers 302, and needs no backend.
pub(crate) const REDIRECT: &str =
    "[{filters: [{type: RequestRedirect, requestRedirect: {hostname: other.test}}]}]";

/// Three rules, as a typical route has.
const THREE_RULES: &str = "[{matches: [{path: {value: /api}}, {path: {value: /v2}}], backendRefs: [{name: b, port: 80}]}, \
    {matches: [{headers: [{name: x-canary, value: \"1\"}]}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: b}]}}], backendRefs: [{name: b, port: 80}]}, \
    {backendRefs: [{name: b, port: 80}]}]";

/// A policy of this kind for a Gateway, with the Gateway's name. `fields` are those of its spec.
pub(crate) fn policy(kind: &str, namespace: &str, gateway: &str, fields: &str) -> String {
    policy_for(kind, namespace, ("Gateway", gateway), fields)
}

/// As [`policy`], for a target of any kind of the Gateway API.
pub(crate) fn policy_for(
    kind: &str,
    namespace: &str,
    (target_kind, name): (&str, &str),
    fields: &str,
) -> String {
    let target = format!("{{group: gateway.networking.k8s.io, kind: {target_kind}, name: {name}}}");
    let spec = format!("{{targetRefs: [{target}], {fields}}}");
    object(SHARDWAY_API_VERSION, kind, namespace, name, &spec)
}

/// A Secret. `data` is in YAML's flow style.
pub(crate) fn secret(namespace: &str, name: &str, data: &str) -> String {
    format!(
        "---\napiVersion: v1\nkind: Secret\nmetadata: {{name: {name}, namespace: {namespace}}}\nstringData: {data}\n"
    )
}

/// Any object. `spec` is in YAML's flow style.
pub(crate) fn object(version: &str, kind: &str, namespace: &str, name: &str, spec: &str) -> String {
    annotated(version, kind, namespace, name, "annotations: {}", spec)
}

/// An object with one more field in its metadata.
pub(crate) fn annotated(
    version: &str,
    kind: &str,
    namespace: &str,
    name: &str,
    annotations: &str,
    spec: &str,
) -> String {
    let uid = format!("{kind}-{namespace}-{name}").to_lowercase();
    let namespace = match namespace {
        "" => String::new(),
        _ => format!("namespace: {namespace}, "),
    };
    format!(
        "---\napiVersion: {version}\nkind: {kind}\n\
         metadata: {{name: {name}, {namespace}uid: {uid}, creationTimestamp: \"2026-01-01T00:00:00Z\", {annotations}}}\n\
         spec: {spec}\n"
    )
}

/// Many Gateways and routes, spread evenly over tenants.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Workload {
    /// Gateways
    #[arg(long, default_value_t = 10_000, value_parser = at_least_one)]
    pub(crate) gateways: usize,
    /// HTTPRoutes, with three rules each
    #[arg(long, default_value_t = 100_000, value_parser = at_least_one)]
    pub(crate) routes: usize,
    /// Tenants, with one namespace each
    #[arg(long, default_value_t = 1_000, value_parser = at_least_one)]
    pub(crate) tenants: usize,
}

pub(crate) fn at_least_one(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(0) | Err(_) => Err("must be a number from 1".into()),
        Ok(number) => Ok(number),
    }
}

impl Workload {
    /// The usual proportions: ten routes for each Gateway, ten Gateways for each tenant.
    pub(crate) fn of_routes(routes: usize) -> Self {
        Self {
            gateways: routes.div_ceil(10).max(1),
            routes,
            tenants: routes.div_ceil(100).max(1),
        }
    }

    /// One file for each tenant, and the GatewayClass.
    pub(crate) fn files(self, endpoint: &str) -> Vec<(String, String)> {
        self.files_for_pools(endpoint, 1, 0)
    }

    /// As [`Workload::files`], with the tenants spread evenly over pools. The file of the class also
    /// has the additional pools, with `shards` each.
    pub(crate) fn files_for_pools(
        self,
        endpoint: &str,
        pools: usize,
        shards: usize,
    ) -> Vec<(String, String)> {
        let (class_file, mut classes) = class();
        classes.extend((1..pools).map(|pool| additional_pool(pool, shards)));
        let mut texts: Vec<String> = (0..self.tenants)
            .map(namespace)
            .map(|name| {
                tenant(&name, &format!("{LARGE_BUDGET}, {LARGE_QUOTA}"))
                    + &service(&name, "b", endpoint)
            })
            .collect();
        for number in 0..self.gateways {
            let tenant = number % self.tenants;
            texts[tenant] +=
                &gateway_in_pool(&namespace(tenant), &format!("g{number}"), tenant % pools);
        }
        for number in 0..self.routes {
            let of = number % self.gateways;
            let tenant = of % self.tenants;
            texts[tenant] += &route(
                &namespace(tenant),
                &format!("g{of}"),
                &format!("r{number}"),
                THREE_RULES,
            );
        }
        let files = texts.into_iter().enumerate();
        files
            .map(|(tenant, text)| (format!("{}.yaml", namespace(tenant)), text))
            .chain([(class_file, classes)])
            .collect()
    }

    /// Some Gateways that have a route, with the host of this route.
    pub(crate) fn sample(self) -> Vec<(String, String)> {
        let count = self.gateways.min(self.routes);
        let step = count.div_ceil(SAMPLE);
        let sampled = (0..count).step_by(step);
        sampled
            .map(|number| (format!("g{number}"), format!("r{number}.test")))
            .collect()
    }
}

/// Gateways in a sample, at most.
const SAMPLE: usize = 200;

/// Namespace of a tenant.
pub(crate) fn namespace(tenant: usize) -> String {
    format!("tenant-{tenant}")
}
