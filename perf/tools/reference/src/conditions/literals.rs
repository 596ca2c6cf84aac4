//! Finds string literals that may be undocumented condition types or reasons. [pure]
//!
//! A reason can pass through tuples, closures and JSON before it becomes a condition, so its position does not identify it. Its
//! spelling does: Kubernetes spells types and reasons in UpperCamelCase. Each such literal must therefore be documented, or be listed
//! here as something else.

use super::catalogue::{Catalogue, DEFINITIONS};
use crate::source::Source;
use crate::tokens::{Token, starts_with};

/// The table of kinds. Its literals are kinds in all files.
const KINDS_FILE: &str = "api/src/kind.rs";

/// Parts of the paths of code that has many such words and no access to a status. They also match in the checkouts of releases.
const SKIPPED: [&str; 4] = [
    "api/gateway-types/",        // generated from the CRDs of the Gateway API
    "api/monitoring/",           // dashboards and alerts
    "/model/envoy/",             // values in the API of Envoy Gateway
    "/translate/src/feature.rs", // features of the Gateway API
];

/// Words in UpperCamelCase that are neither condition types nor reasons.
#[rustfmt::skip] // a table
const OTHER_WORDS: &[&str] = &[
    // The status of a condition, and the type and action of an Event.
    "True", "False", "Unknown", "Normal", "Warning", "Reconcile", "Scale",
    // The values of `spec.http3`.
    "Allowed", "Forbidden",
    // A curve, a scope of `extAuth.cache`, and the name of a schema.
    "Ed25519", "Host", "Size",
    // Headings in the help of the command line, and a propagation policy of Kubernetes.
    "Columns", "Examples", "Background",
    // Sections of `shardway plan`, its kind for an error without an object, and a value of `loadBalancing.scope`.
    "Problems", "Notes", "File", "Backends",
    // Values of `failoverTo`, `ingressNginx.clientCertificate` and `claims[].type`.
    "Weighted", "Names", "Wildcard", "Brotli",
    // Values of `wildcardLabels`, `signInFor`, the variable `certificate.state`, and a mode of client certificates.
    "One", "Browsers", "Valid", "Missing", "AllowInsecureFallback",
    // Attributes of cookies, and a version of TLS in nginx.
    "Domain", "HttpOnly", "SameSite", "Secure", "TLSv1",
    // Kinds of cert-manager and Envoy Gateway.
    "Certificate", "ClusterIssuer", "Issuer", "Backend",
    // Policies of other gateways.
    "AuthPolicy", "AuthorizationPolicy", "BackendTrafficPolicy", "ClientTrafficPolicy", "EnvoyExtensionPolicy", "RateLimitPolicy", "RequestAuthentication",
    // A value of `onLarger`, and modes of a body in Envoy Gateway.
    "Refuse", "Buffered", "BufferedPartial", "Streamed",
    // The name of a server.
    "Kestrel",
    // An error of rustls.
    "UnsupportedCertVersion",
    // Kinds outside the table of kinds.
    "Deployment", "Endpoints", "Ingress", "List", "NetworkPolicy", "Node", "PersistentVolume", "Pod", "StatefulSet",
    "Event", "PartialObjectMetadata", "PartialObjectMetadataList", "Policy", "SelfSubjectAccessReview", "SubjectAccessReview",
    "SelfSubjectReview",
    // Earlier kinds of the Gateway API, and a type in the messages of `k8s-openapi`.
    "BackendLBPolicy", "ReferencePolicy", "XListenerSet", "IntOrString",
    // Values in the objects of Kubernetes.
    "Cluster", "ClusterIP", "DoesNotExist", "Exists", "ExternalName", "IPv4", "IPv6", "In", "LoadBalancer", "Local", "Memory", "NodePort",
    "None", "NotIn", "OnRootMismatch", "Opaque", "Parallel", "PreferClose", "PreferDualStack", "PreferSameNode", "PreferSameZone",
    "RequireDualStack", "RollingUpdate", "Running", "RuntimeDefault", "ScheduleAnyway", "SingleStack",
    "ContainerCreating", "ContainersReady", "Image", "OnDelete", "ReadinessGatesNotReady", "ImplementationSpecific", "Prefix",
    // A value of `fieldValidation`, and types of TypeScript.
    "Strict", "ObjectRef", "String",
    // Products.
    "Kubernetes", "MetalLB",
    // Values in the objects of the Gateway API.
    "All", "Exact", "ExtensionRef", "ExternalAuth", "Hostname", "IPAddress", "Passthrough", "PathPrefix", "RequestHeaderModifier", "RequestMirror",
    "RequestRedirect", "ResponseHeaderModifier", "System", "Terminate", "URLRewrite", "Permanent", "ReplaceFullPath", "Selector",
    // Values in our CRDs.
    "Chain", "Connection", "Contains", "Decode", "Defaults", "Disabled", "Form", "Header", "Keep", "Leaf", "Optional", "Overrides",
    "RegularExpression", "Reject", "Required", "Safe", "Text", "XForwardedFor", "Lower", "Preserve", "Remove",
    "Allow", "Any", "Any2xx", "Claim", "ClientIP", "Cookie", "Deny", "Enforce", "Hash", "LeastRequest", "Observe", "Only200", "Path", "Query",
    "Restricted", "Route", "User", "Gzip", "Direct", "Additive",
    // Schemes of authentication.
    "Bearer", "Kerberos", "Nego2", "Negotiate",
    // Units, and words of messages and headers.
    "By", "Gi", "Ki", "Mi", "Gateways", "Method", "Origin", "Policies", "TicketSecret", "From", "Lax", "Location",
    // The beginning of a PEM file in base64.
    "LS0tLS1CRUdJT",
];

/// One message for each literal that is spelled like a reason and is not known.
pub(super) fn undocumented(sources: &[Source], catalogue: &Catalogue) -> Vec<String> {
    let kinds = sources.iter().filter(|source| source.path == KINDS_FILE);
    let kinds = kinds
        .flat_map(Source::literals)
        .map(|(_, token)| token.text.as_str());
    let reasons = catalogue.cases.iter().map(|case| case.reason.as_str());
    let known = Vec::from_iter(kinds.chain(reasons).chain(OTHER_WORDS.iter().copied()));
    let mut problems = Vec::new();
    for source in sources
        .iter()
        .filter(|source| !SKIPPED.iter().any(|part| source.path.contains(part)))
    {
        // A constant can have a comment without cases, while no code uses the constant.
        let items = if source.path == DEFINITIONS {
            source.items()
        } else {
            Vec::new()
        };
        let defined = Vec::from_iter(items.iter().filter_map(|item| Some(item.constant()?.1)));
        for (at, token) in source.literals() {
            let word = token.text.as_str();
            let is_known =
                || known.contains(&word) || defined.contains(&word) || catalogue.has_type(word);
            if is_upper_camel_case(word) && !is_known() && can_be_written(&source.tokens, at) {
                problems.push(format!(
                    "{}: if {word:?} is a condition type or a reason, describe it as in perf/tools/reference/src/conditions.rs; otherwise add it to \
                     OTHER_WORDS in perf/tools/reference/src/conditions/literals.rs",
                    source.place(token)
                ));
            }
        }
    }
    problems
}

/// The literals that are spelled like condition types or reasons. It needs no comments, so it also reads the sources of releases.
pub(crate) fn candidates(sources: &[Source]) -> impl Iterator<Item = &str> {
    let kinds = sources.iter().filter(|source| source.path == KINDS_FILE);
    let kinds = Vec::from_iter(
        kinds
            .flat_map(Source::literals)
            .map(|(_, token)| token.text.as_str()),
    );
    let words = sources
        .iter()
        .filter(|source| !SKIPPED.iter().any(|part| source.path.contains(part)))
        .flat_map(|source| {
            source
                .literals()
                .filter(|(at, _)| can_be_written(&source.tokens, *at))
        })
        .map(|(_, token)| token.text.as_str());
    words.filter(move |word| {
        is_upper_camel_case(word) && !OTHER_WORDS.contains(word) && !kinds.contains(word)
    })
}

/// A condition type can have a domain before the word.
fn is_upper_camel_case(text: &str) -> bool {
    let is_domain = |domain: &str| domain.contains('.') && !domain.contains(' ');
    let word = text
        .split_once('/')
        .filter(|(domain, _)| is_domain(domain))
        .map_or(text, |(_, word)| word);
    word.starts_with(|first: char| first.is_ascii_uppercase())
        && word.contains(|character: char| character.is_ascii_lowercase())
        && word
            .chars()
            .all(|character| character.is_ascii_alphanumeric())
}

/// Whether the literal at a position can become a value. One in a comparison, a pattern, a `Debug` name or the attribute of a CRD cannot.
fn can_be_written(tokens: &[Token], at: usize) -> bool {
    let (before, after) = (&tokens[..at], &tokens[at + 1..]);
    let is_any = |token: Option<&Token>, codes: &[&str]| {
        token.is_some_and(|token| codes.iter().any(|code| token.is(code)))
    };
    let is_compared =
        is_any(before.last(), &["==", "!="]) || is_any(after.first(), &["==", "!=", "=>", "|"]);
    let is_debug_name = is_any(before.iter().nth_back(1), &["debug_struct", "debug_tuple"]);
    let attribute = before
        .rsplit(|token| token.is("#"))
        .next()
        .unwrap_or_default();
    let is_in_crd =
        starts_with(attribute, &["[", "kube"]) && !attribute.iter().any(|token| token.is("]"));
    !(is_compared || is_debug_name || is_in_crd)
}
