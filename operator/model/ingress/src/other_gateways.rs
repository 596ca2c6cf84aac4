//! Recognises the annotations and API groups of other gateways by their words, so that a product
//! that no list names counts too.

/// Parts of the domains of gateways and meshes. The first line has the general words.
const GATEWAY_WORDS: &str = "gateway ingress proxy mesh \
    ambassador apisix citrix consul contour f5.com higress istio kong kuadrant kuma.io linkerd nginx \
    networking.gke.io route.openshift.io solo.io traefik tyk.io zalando.org";
/// Words for a restriction of requests. Two adjacent words of a name also count as one.
const RESTRICTION_WORDS: &str = "acl allow allowed allowlist auth authentication authn authorization \
    authz basicauth blacklist blocklist csrf deny denylist firewall ipfilter jwt login modsecurity mtls \
    oauth oauth2 oidc ratelimit ratelimiting rbac security sso verifyca waf whitelist";

/// Whether an API group, or the prefix of an annotation, belongs to another gateway or to a mesh.
pub fn is_gateway_domain(domain: &str) -> bool {
    let is_standard = [api::GATEWAY_GROUP, api::POOL_GROUP]
        .iter()
        .any(|own| domain.ends_with(own));
    let mut words = GATEWAY_WORDS.split_whitespace();
    !is_standard && words.any(|word| domain.contains(word))
}

/// Whether a kind, a field or the key of an annotation has a word for a restriction of requests.
pub fn names_restriction(name: &str) -> bool {
    let words = words(name);
    let pairs = words.windows(2).map(<[String]>::concat);
    let mut candidates = words.iter().cloned().chain(pairs);
    candidates.any(|word| {
        RESTRICTION_WORDS
            .split_whitespace()
            .any(|known| known == word)
    })
}

/// Whether an annotation is meant for another gateway, or for an unknown tool that restricts access.
pub fn is_for_other_gateway(key: &str) -> bool {
    let domain = key.split_once('/').map_or("", |(domain, _)| domain);
    !domain.ends_with(api::POOL_GROUP) && (is_gateway_domain(domain) || names_restriction(key))
}

/// Splits at punctuation and at capitals, as in `WAFPolicy` and `ipAllowList`.
fn words(name: &str) -> Vec<String> {
    let mut words = Vec::new();
    for part in name.split(|c: char| !c.is_ascii_alphanumeric()) {
        let is_upper = |at: usize| part.as_bytes().get(at).map(u8::is_ascii_uppercase);
        let begins_word = |at: &usize| {
            is_upper(*at) == Some(true)
                && (is_upper(at - 1) == Some(false) || is_upper(at + 1) == Some(false))
        };
        let mut start = 0;
        for end in (1..part.len()).filter(begins_word).chain([part.len()]) {
            words.push(part[start..end].to_ascii_lowercase());
            start = end;
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn annotations_are_told_apart_by_their_words() {
        for key in [
            "nginx.org/basic-auth-secret",
            "traefik.ingress.kubernetes.io/router.middlewares",
            "konghq.com/plugins",
            "haproxy.org/check",
            "edge.newgateway.example/anything",
            "example.com/ipAllowList",
            "example.com/WAFProfile",
            "kubernetes.io/ingress.allow-http",
        ] {
            assert!(is_for_other_gateway(key), "{key}");
        }
        for key in [
            "kubernetes.io/ingress.class",
            "kubectl.kubernetes.io/last-applied-configuration",
            "argocd.argoproj.io/tracking-id",
            "external-dns.alpha.kubernetes.io/cloudflare-proxied",
            "acme.cert-manager.io/http01-ingress-class",
            "gateway.networking.k8s.io/generator",
            "example.com/author",
            "shardway.dev/ignore-annotations",
        ] {
            assert!(!is_for_other_gateway(key), "{key}");
        }
    }
}
