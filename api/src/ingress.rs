//! How the objects that the operator derives from Ingresses are recognised. They exist only in the operator and in the snapshot.
//!
//! | object | name |
//! |---|---|
//! | the Gateway of a host | the hostname, as in the output of `shardway migrate`, so that this output can replace it |
//! | a route, filter or policy of one Ingress | `ingress:INGRESS:GATEWAY:PART` |
//! | any other | contains a colon, which no name in a namespace of Kubernetes can |

/// API group of Ingresses.
pub const GROUP: &str = "networking.k8s.io";
/// The start of the annotations of ingress-nginx.
pub const ANNOTATION_PREFIX: &str = "nginx.ingress.kubernetes.io/";
/// The default of the GatewayClass whose shared address serves Ingresses.
pub const GATEWAY_CLASS: &str = "shardway-shared";
/// The uid of each derived Gateway.
pub const DERIVED_GATEWAY_UID: &str = "derived-from-ingresses";

/// Makes a Gateway the successor of the Ingresses for the host that is its name. While Shardway serves Ingresses, such a Gateway has the
/// rights of an Ingress: it can use a hostname that no Tenant owns, and counts as one route. `shardway migrate` sets the label.
///
/// - Label on: Gateway
/// - Set by: user
/// - Value: `"true"`
pub const HOST_LABEL: &str = "shardway.dev/ingress-host";

/// All rules with this label whose first backendRef is the same Service share their sticky sessions, as the paths of Ingresses do. Without it,
/// each rule has its own. `shardway migrate` sets the label.
///
/// - Label on: HTTPRoute, GRPCRoute
/// - Set by: user
/// - Value: `"true"`
pub const SHARED_SESSIONS_LABEL: &str = "shardway.dev/shared-sessions";

/// Accepts that Shardway loses these annotations or keys, so that the paths do not answer 500. Their supported parts still apply.
///
/// - Annotation on: Ingress, or the ConfigMap of ingress-nginx
/// - Set by: user
/// - Value: names, separated by commas
pub const IGNORE_ANNOTATION: &str = "shardway.dev/ignore-annotations";

/// Marks an Ingress whose hosts `shardway switch` has sent to Shardway, so that the way back removes
/// only the target that the command has set.
///
/// - Annotation on: Ingress
/// - Set by: Shardway
/// - Value: the addresses of Shardway, separated by commas
pub const SWITCHED_ANNOTATION: &str = "shardway.dev/switched";

/// The earlier and the current prefix of the annotations of external-dns.
pub const EXTERNAL_DNS_PREFIXES: [&str; 2] = [
    "external-dns.alpha.kubernetes.io/",
    "external-dns.kubernetes.io/",
];

/// The name of an object for an IngressClass with its own address, from that for the shared address.
/// The chart names its GatewayClasses by the same rule.
pub fn for_class(shared: &str, class: Option<&str>) -> String {
    class.map_or_else(|| shared.to_owned(), |class| format!("{shared}-{class}"))
}

/// The start of the names of all objects of one Ingress.
pub fn name_prefix(ingress: &str) -> String {
    format!("ingress:{ingress}:")
}

/// The Ingress from which the object with this name is derived.
pub fn source_name(name: &str) -> Option<&str> {
    Some(name.strip_prefix("ingress:")?.split_once(':')?.0)
}

/// Whether this is the name of a derived object other than a Gateway.
pub fn is_derived_name(name: &str) -> bool {
    name.contains(':')
}

/// The name of a derived rule, from the field of its Ingress. `number` distinguishes the rules of one field.
pub fn rule_name(field: &str, number: usize) -> String {
    let field = field.replace("defaultBackend", "default-backend");
    format!("{}.{number}", field.replace('[', ".").replace(']', ""))
}

/// The inverse of [`rule_name`].
pub fn rule_field(name: &str) -> String {
    let field = name.rsplit_once('.').map_or(name, |(field, _)| field);
    let parts = field.split('.').map(|part| match part.parse::<u32>() {
        Ok(index) => format!("[{index}]"),
        Err(_) => format!(".{part}"),
    });
    String::from_iter(parts)[1..].replace("default-backend", "defaultBackend")
}

/// The annotations from which a field of a derived policy comes.
pub fn annotations_of(field: &str) -> Option<&'static str> {
    Some(match field {
        "clientIPs" => "whitelist-source-range, denylist-source-range",
        "cors" => "enable-cors",
        "basicAuth" => "auth-secret",
        "extAuth" => "auth-url",
        "processors" => "enable-modsecurity",
        "timeouts" => "proxy-read-timeout",
        "requestBody" => "proxy-body-size",
        "rateLimits" => "limit-rps, limit-rpm",
        "concurrency" => "limit-connections",
        "compression" => "use-gzip",
        "errorPages" => "default-backend",
        "connectTimeout" => "proxy-connect-timeout",
        "loadBalancing" => "upstream-hash-by",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_names_its_field() {
        for field in ["spec.rules[10].http.paths[0]", "spec.defaultBackend"] {
            assert_eq!(rule_field(&rule_name(field, 2)), field);
        }
    }
}
