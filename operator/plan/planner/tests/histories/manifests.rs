//! The objects of a history: few names, hosts and paths, so that they often meet.

use api::Kind;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::features;

pub(crate) const ROUTES: &[&str] = &["a", "b", "c"];
pub(crate) const INGRESS_HOST: &str = "shop.team.gateways.test";
pub(crate) const INGRESS_WILDCARD: &str = "*.team.gateways.test";
pub(crate) const WILDCARD_GATEWAY: &str = "any--host.team.gateways.test";
/// A third Tenant owns it.
pub(crate) const OWNED_HOST: &str = "app.owned.test";
const GATEWAY_GROUP: &str = "gateway.networking.k8s.io";

/// An object that a step can write.
#[derive(Debug, Clone)]
pub(crate) enum Manifest {
    Route(Route),
    Ingress(Ingress),
    /// A route of another tenant to the Service `guest`. It attaches to the Gateway `public`, and to the ListenerSet of that tenant.
    Guest {
        host: Option<&'static str>,
        path: &'static str,
    },
    /// That ListenerSet, with this hostname.
    GuestListener(&'static str),
    /// The ListenerSet `own` of the Gateway `public`, with this hostname.
    OwnListener(&'static str),
    /// The listener of the Gateway `office`.
    Office {
        host: Option<&'static str>,
        has_filter: bool,
    },
    /// The ShardPool `default`.
    Pool {
        is_sharded: bool,
    },
    /// The GatewayClass of `office`, which names one of the two pools.
    OfficeClass {
        pool: &'static str,
    },
    Policy(Policy),
    Filter(FilterAction),
    /// The ReferenceGrant for the Service `remote`, for the routes of this namespace.
    Grant(&'static str),
    Tenant {
        is_staged: bool,
    },
    IngressConfig {
        has_global_login: bool,
    },
    /// The ClientPolicy of the shared address. It gives the Gateway of the Ingresses another port.
    Http3 {
        is_on: bool,
    },
}

#[derive(Debug, Clone)]
pub(crate) struct Route {
    pub(crate) name: &'static str,
    /// A Gateway, or one of the ListenerSets `more` and `own`.
    pub(crate) parent: &'static str,
    pub(crate) host: Option<&'static str>,
    /// Whether the selectors of policies find it.
    pub(crate) has_label: bool,
    /// Their names are `r0`, `r1` and so on.
    pub(crate) rules: Vec<Rule>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Rule {
    /// `=` begins an exact path, and `~` an expression.
    pub(crate) path: &'static str,
    pub(crate) backend: &'static str,
    pub(crate) extra: Extra,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extra {
    None,
    NeedsHeader,
    Authorizer,
    RouteFilter,
    /// One of [`features::RULE_FILTERS`].
    Filter(&'static str),
    /// A second match with an expression that only nginx accepts.
    BadExpression,
    UnsupportedField,
    /// The Service `v2` is a second backend. One of the two has the weight 0.
    Canary {
        is_promoted: bool,
    },
}

#[derive(Debug, Clone)]
pub(crate) struct Ingress {
    pub(crate) name: &'static str,
    pub(crate) host: &'static str,
    pub(crate) path: &'static str,
    pub(crate) backend: &'static str,
    pub(crate) annotation: (&'static str, &'static str),
}

#[derive(Debug, Clone)]
pub(crate) struct Policy {
    pub(crate) name: &'static str,
    /// `KIND/NAME` or `KIND/NAME/SECTION`. The name `*` stands for a selector.
    pub(crate) target: &'static str,
    pub(crate) field: Field,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Field {
    Allowlist,
    EnforcedAllowlist,
    /// It replaces an inherited allowlist, and admits the client of the tests.
    Denylist,
    AddedDenylist,
    AddedAllowlist,
    Password,
    Firewall,
    /// It replaces an inherited firewall, and refuses nothing.
    ObservingFirewall,
    Exemption,
    BodyLimit,
    Timeout,
    /// One of [`features::SECURITY_FIELDS`] or [`features::TRAFFIC_FIELDS`].
    Feature(Kind, &'static str),
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum FilterAction {
    Refuse,
    LimitBody,
    Answer,
    /// One of [`features::CLOSING_FILTERS`] or [`features::HARMLESS_FILTERS`].
    Feature(&'static str),
}

/// The objects that exist from the start, and never change.
pub(crate) fn fixed() -> Vec<Value> {
    let shared = include_str!("../../../../../api/examples/tenants/without-kubernetes.yaml");
    let shared = operator_objects::manifest::parse(shared).into_iter();
    let listeners = |name: &str, port: u16| json!([{"name": name, "port": port, "protocol": "HTTP", "allowedRoutes": {"namespaces": {"from": "All"}}}]);
    let gateway = |name, class| {
        let spec = json!({"gatewayClassName": class, "listeners": listeners("web", 80), "allowedListeners": {"namespaces": {"from": "All"}}});
        object(Kind::Gateway, "team", name, json!({"spec": spec}))
    };
    let service = |namespace, name| {
        object(
            Kind::Service,
            namespace,
            name,
            json!({"spec": {"ports": [{"name": "web", "port": 80}]}}),
        )
    };
    let own = [
        object(Kind::Namespace, "", "team", json!({})),
        gateway("public", "shardway"),
        gateway("office", "office"),
        object(
            Kind::ShardPool,
            "shardway-system",
            "internal",
            json!({"spec": {"shards": 2}}),
        ),
        object(
            Kind::ListenerSet,
            "team",
            "more",
            json!({"spec": {"parentRef": {"name": "office"}, "listeners": listeners("extra", 81)}}),
        ),
        service("team", "v1"),
        service("team", "v2"),
        service("other", "remote"),
        service("visitor", "guest"),
        object(Kind::Namespace, "", "third", json!({})),
        object(
            Kind::Tenant,
            "",
            "third",
            json!({"spec": {"namespaces": {"matchLabels": {"kubernetes.io/metadata.name": "third"}}, "hostnames": ["owned.test"]}}),
        ),
        object(
            Kind::Secret,
            "team",
            "users",
            json!({"stringData": {"auth": "ann:{PLAIN}secret"}}),
        ),
    ];
    shared
        .map(|document| document.unwrap().object)
        .chain(own)
        .collect()
}

/// The first versions of the settings.
pub(crate) fn settings() -> [Manifest; 5] {
    [
        Manifest::Pool { is_sharded: false },
        Manifest::OfficeClass { pool: "default" },
        Manifest::Grant("team"),
        Manifest::Tenant { is_staged: false },
        Manifest::IngressConfig {
            has_global_login: false,
        },
    ]
}

pub(crate) fn object(kind: Kind, namespace: &str, name: &str, mut fields: Value) -> Value {
    let info = kind.info();
    let version = format!("{}/{}", info.group, info.versions[0]);
    fields["apiVersion"] = json!(version.trim_start_matches('/'));
    fields["kind"] = json!(info.kind);
    fields["metadata"]["name"] = json!(name);
    if !namespace.is_empty() {
        fields["metadata"]["namespace"] = json!(namespace);
    }
    fields
}

impl Manifest {
    /// With `is_corrected`, it is what its author has meant: without the mistakes in its rules.
    pub(crate) fn json(&self, is_corrected: bool) -> Value {
        match self {
            Self::Route(route) => route.json(is_corrected),
            Self::Ingress(ingress) => ingress.json(),
            Self::Guest { host, path } => {
                let spec = json!({
                    "parentRefs": [{"namespace": "team", "name": "public"}, {"kind": "ListenerSet", "name": "guest"}],
                    "hostnames": Vec::from_iter(*host),
                    "rules": [{"matches": [{"path": {"value": path}}], "backendRefs": [{"name": "guest", "port": 80}]}],
                });
                object(Kind::HttpRoute, "visitor", "guest", json!({"spec": spec}))
            }
            Self::GuestListener(hostname) => {
                let spec = json!({
                    "parentRef": {"namespace": "team", "name": "public"},
                    "listeners": [{"name": "web", "port": 80, "protocol": "HTTP", "hostname": hostname}],
                });
                object(Kind::ListenerSet, "visitor", "guest", json!({"spec": spec}))
            }
            Self::OwnListener(hostname) => {
                let spec = json!({
                    "parentRef": {"name": "public"},
                    "listeners": [{"name": "web", "port": 80, "protocol": "HTTP", "hostname": hostname}],
                });
                object(Kind::ListenerSet, "team", "own", json!({"spec": spec}))
            }
            Self::Office { host, has_filter } => {
                let mut listener = json!({"name": "web", "port": 80, "protocol": "HTTP"});
                if let Some(host) = host {
                    listener["hostname"] = json!(host);
                }
                if *has_filter {
                    listener["filters"] =
                        json!({"requests": [features::json(features::ROUTE_FILTER)]});
                }
                let spec = json!({"gatewayClassName": "office", "listeners": [listener], "allowedListeners": {"namespaces": {"from": "All"}}});
                object(Kind::Gateway, "team", "office", json!({"spec": spec}))
            }
            Self::Pool { is_sharded } => {
                let spec = json!({"sharedAddress": {"sharded": is_sharded}});
                object(
                    Kind::ShardPool,
                    "shardway-system",
                    "default",
                    json!({"spec": spec}),
                )
            }
            Self::OfficeClass { pool } => {
                let pool = json!({"group": "shardway.dev", "kind": "ShardPool", "namespace": "shardway-system", "name": pool});
                let spec = json!({"controllerName": "shardway.dev/gateway-controller", "parametersRef": pool});
                object(Kind::GatewayClass, "", "office", json!({"spec": spec}))
            }
            Self::Policy(policy) => policy.json(),
            Self::Filter(action) => {
                let spec = match action {
                    FilterAction::Refuse => json!({"directResponse": {"statusCode": 403}}),
                    FilterAction::LimitBody => json!({"bodyLimit": {"maxSize": "1Ki"}}),
                    FilterAction::Answer => json!({"directResponse": {"statusCode": 200}}),
                    FilterAction::Feature(spec) => features::json(spec),
                };
                object(Kind::RouteFilter, "team", "filter", json!({"spec": spec}))
            }
            Self::Grant(namespace) => {
                let from =
                    json!([{"group": GATEWAY_GROUP, "kind": "HTTPRoute", "namespace": namespace}]);
                let spec = json!({"from": from, "to": [{"group": "", "kind": "Service"}]});
                object(
                    Kind::ReferenceGrant,
                    "other",
                    "grant",
                    json!({"spec": spec}),
                )
            }
            Self::Tenant { is_staged } => {
                let spec = json!({
                    "namespaces": {"matchLabels": {"kubernetes.io/metadata.name": "team"}},
                    "rollout": if *is_staged { "Staged" } else { "Direct" },
                });
                object(Kind::Tenant, "", "team", json!({"spec": spec}))
            }
            Self::Http3 { is_on } => {
                let mut spec = match is_on {
                    true => json!({"http3": {}}),
                    false => json!({"disable": ["http3"]}),
                };
                spec["targetRefs"] =
                    json!([{"group": GATEWAY_GROUP, "kind": "Gateway", "name": "shared"}]);
                object(
                    Kind::ClientPolicy,
                    "shardway-system",
                    "http3",
                    json!({"spec": spec}),
                )
            }
            Self::IngressConfig { has_global_login } => {
                let data = match has_global_login {
                    true => json!({"global-auth-url": "http://v2.team.svc.cluster.local/check"}),
                    false => json!({}),
                };
                object(
                    Kind::ConfigMap,
                    "nginx",
                    "controller",
                    json!({"data": data}),
                )
            }
        }
    }
}

impl Route {
    fn json(&self, is_corrected: bool) -> Value {
        let kind = if ["more", "own"].contains(&self.parent) {
            "ListenerSet"
        } else {
            "Gateway"
        };
        let rules = self.rules.iter().enumerate();
        let spec = json!({
            "parentRefs": [{"kind": kind, "name": self.parent}],
            "hostnames": Vec::from_iter(self.host),
            "rules": Vec::from_iter(rules.map(|(position, rule)| rule.json(position, is_corrected))),
        });
        let tier = if self.has_label { "private" } else { "public" };
        object(
            Kind::HttpRoute,
            "team",
            self.name,
            json!({"metadata": {"labels": {"tier": tier}}, "spec": spec}),
        )
    }
}

impl Rule {
    fn json(self, position: usize, is_corrected: bool) -> Value {
        let path = match self.path.split_at(1) {
            ("=", path) => json!({"type": "Exact", "value": path}),
            ("~", path) => json!({"type": "RegularExpression", "value": path}),
            _ => json!({"type": "PathPrefix", "value": self.path}),
        };
        let namespace = if self.backend == "remote" {
            "other"
        } else {
            "team"
        };
        let mut rule = json!({
            "name": format!("r{position}"),
            "matches": [{"path": path}],
            "backendRefs": [{"namespace": namespace, "name": self.backend, "port": 80}],
        });
        match self.extra {
            Extra::NeedsHeader => {
                rule["matches"][0]["headers"] = json!([{"name": "x-variant", "value": "b"}]);
            }
            Extra::Authorizer => rule["filters"] = json!([features::json(features::AUTHORIZER)]),
            Extra::RouteFilter => rule["filters"] = json!([features::json(features::ROUTE_FILTER)]),
            Extra::Filter(filter) => {
                rule["filters"] = json!([features::json(filter)]);
                if rule["filters"][0]["type"] == "RequestRedirect" {
                    rule["backendRefs"] = json!([]);
                }
            }
            Extra::BadExpression => {
                let value = if is_corrected {
                    "/admin/y.*"
                } else {
                    "/admin/(?!x)y.*"
                };
                rule["matches"] = json!([{"path": path}, {"path": {"type": "RegularExpression", "value": value}}]);
            }
            Extra::UnsupportedField if !is_corrected => rule["retry"] = json!({"backoff": "1h"}),
            Extra::Canary { is_promoted } => {
                let mut stable = rule["backendRefs"][0].take();
                stable["weight"] = json!(u8::from(!is_promoted));
                let canary = json!({"name": "v2", "port": 80, "weight": u8::from(is_promoted)});
                rule["backendRefs"] = json!([stable, canary]);
            }
            Extra::UnsupportedField | Extra::None => {}
        }
        rule
    }
}

impl Ingress {
    fn json(&self) -> Value {
        let (name, value) = self.annotation;
        let backend = json!({"service": {"name": self.backend, "port": {"number": 80}}});
        let paths = json!([{"path": self.path, "pathType": "Prefix", "backend": backend}]);
        let fields = json!({
            "metadata": {"annotations": {format!("nginx.ingress.kubernetes.io/{name}"): value}},
            "spec": {"ingressClassName": "nginx", "rules": [{"host": self.host, "http": {"paths": paths}}]},
        });
        object(Kind::Ingress, "team", self.name, fields)
    }
}

impl Policy {
    fn json(&self) -> Value {
        let allowlist = json!({"allow": ["10.0.0.0/8"]});
        let (kind, mut spec) = match self.field {
            Field::Allowlist => (Kind::SecurityPolicy, json!({"clientIPs": allowlist})),
            Field::EnforcedAllowlist if self.target.starts_with("HTTPRoute") => {
                (Kind::SecurityPolicy, json!({"clientIPs": allowlist}))
            }
            Field::EnforcedAllowlist => (
                Kind::SecurityPolicy,
                json!({"clientIPs": allowlist, "strategy": "Overrides"}),
            ),
            Field::Denylist => (
                Kind::SecurityPolicy,
                json!({"clientIPs": {"deny": ["198.51.100.0/24"]}}),
            ),
            Field::AddedDenylist => (
                Kind::SecurityPolicy,
                json!({"clientIPs": {"deny": ["198.51.100.0/24"]}, "strategy": "Additive"}),
            ),
            Field::AddedAllowlist => (
                Kind::SecurityPolicy,
                json!({"clientIPs": allowlist, "strategy": "Additive"}),
            ),
            Field::Password => (
                Kind::SecurityPolicy,
                json!({"basicAuth": {"secretRef": {"name": "users"}}}),
            ),
            Field::Firewall | Field::ObservingFirewall => {
                let mode = if matches!(self.field, Field::Firewall) {
                    "Enforce"
                } else {
                    "Observe"
                };
                let firewall =
                    json!({"name": "waf", "backendRef": {"name": "v2", "port": 80}, "mode": mode});
                (Kind::SecurityPolicy, json!({"processors": [firewall]}))
            }
            Field::Exemption => (
                Kind::SecurityPolicy,
                json!({"disable": ["clientIPs", "basicAuth", "processors"]}),
            ),
            Field::BodyLimit => (
                Kind::TrafficPolicy,
                json!({"requestBody": {"maxSize": "1Ki"}}),
            ),
            Field::Timeout => (Kind::TrafficPolicy, json!({"timeouts": {"request": "5s"}})),
            Field::Feature(kind, spec) => (kind, features::json(spec)),
        };
        let parts = Vec::from_iter(self.target.split('/'));
        let target_kind = Kind::by_any_name(parts[0]).unwrap();
        let mut target =
            json!({"group": target_kind.info().group, "kind": parts[0], "name": parts[1]});
        if let Some(section) = parts.get(2) {
            target["sectionName"] = json!(section);
        }
        match parts[1] {
            "*" => {
                spec["targetSelectors"] =
                    json!([{"kind": parts[0], "matchLabels": {"tier": "private"}}]);
            }
            _ => spec["targetRefs"] = json!([target]),
        }
        let namespace = if target_kind.is_namespaced() {
            "team"
        } else {
            "shardway-system"
        };
        object(kind, namespace, self.name, json!({"spec": spec}))
    }
}

pub(crate) fn any_manifest() -> impl Strategy<Value = Manifest> {
    let actions = [
        FilterAction::Refuse,
        FilterAction::LimitBody,
        FilterAction::Answer,
    ];
    prop_oneof![
        10 => any_route().prop_map(Manifest::Route),
        6 => any_policy().prop_map(Manifest::Policy),
        1 => (select(&[None, Some("*.test")][..]), select(&["/", "/admin"][..])).prop_map(|(host, path)| Manifest::Guest { host, path }),
        1 => select(&["*.test", "*.owned.test", OWNED_HOST][..]).prop_map(Manifest::GuestListener),
        3 => any_ingress().prop_map(Manifest::Ingress),
        3 => prop_oneof![
            select(actions.to_vec()),
            select(features::CLOSING_FILTERS).prop_map(FilterAction::Feature),
            select(features::HARMLESS_FILTERS).prop_map(FilterAction::Feature),
        ].prop_map(Manifest::Filter),
        2 => any_listener(),
        1 => prop_oneof![
            proptest::bool::weighted(0.8).prop_map(|is_sharded| Manifest::Pool { is_sharded }),
            select(&["default", "internal", "internal"][..]).prop_map(|pool| Manifest::OfficeClass { pool }),
        ],
        1 => select(&["team", "stranger"][..]).prop_map(Manifest::Grant),
        2 => proptest::bool::weighted(0.8).prop_map(|is_staged| Manifest::Tenant { is_staged }),
        1 => any::<bool>().prop_map(|has_global_login| Manifest::IngressConfig { has_global_login }),
        1 => proptest::bool::weighted(0.8).prop_map(|is_on| Manifest::Http3 { is_on }),
    ]
}

fn any_listener() -> impl Strategy<Value = Manifest> {
    let hosts = select(&[None, Some("shop.test")][..]);
    prop_oneof![
        select(&["shop.test", "wiki.test"][..]).prop_map(Manifest::OwnListener),
        (hosts, any::<bool>()).prop_map(|(host, has_filter)| Manifest::Office { host, has_filter }),
    ]
}

fn any_route() -> impl Strategy<Value = Route> {
    use Extra::*;
    let paths = &[
        "/",
        "/",
        "/admin",
        "/admin",
        "=/admin/x",
        "~/admin/.*",
        "/billing",
    ][..];
    let extras = &[
        None,
        None,
        None,
        None,
        None,
        NeedsHeader,
        Authorizer,
        RouteFilter,
        RouteFilter,
        BadExpression,
        UnsupportedField,
        Canary { is_promoted: false },
        Canary { is_promoted: false },
    ][..];
    let rule = (
        select(paths),
        select(&["v1", "v1", "v2", "remote"][..]),
        prop_oneof![5 => select(extras), 1 => select(features::RULE_FILTERS).prop_map(Filter)],
    );
    let rule = rule.prop_map(|(path, backend, extra)| Rule {
        path,
        backend,
        extra,
    });
    let parents = &["public", "public", "public", "office", "more", "own"][..];
    let hosts = &[
        Option::None,
        Some("shop.test"),
        Some("shop.test"),
        Some("*.test"),
    ][..];
    (
        select(ROUTES),
        select(parents),
        select(hosts),
        any::<bool>(),
        proptest::collection::vec(rule, 1..4),
    )
        .prop_map(|(name, parent, host, has_label, rules)| Route {
            name,
            parent,
            host,
            has_label,
            rules,
        })
}

fn any_ingress() -> impl Strategy<Value = Ingress> {
    let annotation = prop_oneof![
        3 => select(features::CLOSING_ANNOTATIONS),
        1 => select(features::all_annotations()),
    ];
    (
        select(&["i", "j"][..]),
        select(&[INGRESS_HOST, INGRESS_HOST, INGRESS_WILDCARD][..]),
        select(&["/", "/admin"][..]),
        select(&["v1", "v2"][..]),
        annotation,
    )
        .prop_map(|(name, host, path, backend, annotation)| Ingress {
            name,
            host,
            path,
            backend,
            annotation,
        })
}

fn any_policy() -> impl Strategy<Value = Policy> {
    use Field::*;
    let targets = &[
        "HTTPRoute/a",
        "HTTPRoute/a",
        "HTTPRoute/a/r0",
        "HTTPRoute/a/r1",
        "HTTPRoute/b",
        "HTTPRoute/b/r0",
        "HTTPRoute/c",
        "HTTPRoute/*",
        "HTTPRoute/*",
        "Gateway/public",
        "Gateway/office",
        "Gateway/office/web",
        "ListenerSet/more",
        "Tenant/team",
        "GatewayClass/shardway",
    ][..];
    let fields = &[
        Allowlist,
        Allowlist,
        Password,
        Firewall,
        ObservingFirewall,
        EnforcedAllowlist,
        Denylist,
        AddedDenylist,
        AddedAllowlist,
        Exemption,
        BodyLimit,
        Timeout,
    ][..];
    let field = prop_oneof![
        4 => select(fields),
        1 => select(features::SECURITY_FIELDS).prop_map(|spec| Feature(Kind::SecurityPolicy, spec)),
        1 => select(features::TRAFFIC_FIELDS).prop_map(|spec| Feature(Kind::TrafficPolicy, spec)),
    ];
    (select(&["p", "q"][..]), select(targets), field).prop_map(|(name, target, field)| Policy {
        name,
        target,
        field,
    })
}
