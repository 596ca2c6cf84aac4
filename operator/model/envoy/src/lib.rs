//! Maps the policies of Envoy Gateway to those of Shardway, for `shardway migrate`. Source: the API `gateway.envoyproxy.io/v1alpha1`.
//!
//! ```text
//!   policy --> Spec: each field that a converter takes --> fields of our policies --> objects for its targets
//!                 \--> the fields that remain -------------------------------------> findings
//! ```
//!
//! **Invariants**
//! - Each field has a finding, also one that this crate does not know.
//! - If a restriction is lost, the output has a SecurityPolicy that refuses all requests of its targets. The exception is a target that our policies cannot have.
//! - Each field of the output has passed the operator's decoder.
//!
//! The crate reads no Secret, and leaves Gateways and routes as they are.

mod backend_traffic;
mod client_traffic;
mod extension;
mod inheritance;
mod output;
mod security;
mod spec;
mod targets;
#[cfg(test)]
mod tests;

use api::Kind;
use operator_ingress::{Conversion, Verdict};
use operator_objects::Document;

use self::spec::Spec;
use self::targets::Targets;

/// The API group of Envoy Gateway.
pub const GROUP: &str = "gateway.envoyproxy.io";

/// The kinds that [`convert`] reads, each with its plural.
pub const KINDS: [(&str, &str); 4] = [
    ("SecurityPolicy", "securitypolicies"),
    ("BackendTrafficPolicy", "backendtrafficpolicies"),
    ("ClientTrafficPolicy", "clienttrafficpolicies"),
    ("EnvoyExtensionPolicy", "envoyextensionpolicies"),
];

/// A policy of Envoy Gateway, with the fields that replace it.
struct Policy<'a> {
    document: &'a Document,
    targets: Targets,
    /// Without it, the policy replaces those above it as a whole.
    merge_type: Option<String>,
    /// The fields that it must not inherit.
    disabled: Vec<(Kind, &'static str)>,
    spec: Spec,
}

/// Whether [`convert`] reads the document as a policy.
pub fn is_policy(document: &Document) -> bool {
    document.group == GROUP && KINDS.iter().any(|(kind, _)| *kind == document.kind)
}

/// Converts the policies among `documents`. The others give the names behind selectors, the Services of routes, and the addresses of Backends.
///
/// Cost: O(n · p) for n documents, of which p are policies that need such a look-up.
pub fn convert(documents: &[Document]) -> Conversion {
    let mut policies = Vec::from_iter(
        documents
            .iter()
            .filter(|one| is_policy(one))
            .map(|one| read(one, documents)),
    );
    policies.sort_by_cached_key(|policy| policy.document.key());
    inheritance::adjust(&mut policies, documents);
    output::write(policies, documents)
}

fn read<'a>(document: &'a Document, documents: &[Document]) -> Policy<'a> {
    let mut spec = Spec::new(document.object["spec"].clone());
    let targets = Targets::read(&mut spec, &document.namespace, documents);
    let merge_type = spec.text("mergeType");
    let remainders = match document.kind.as_str() {
        "SecurityPolicy" => security::convert(&mut spec, document, documents),
        "BackendTrafficPolicy" => backend_traffic::convert(&mut spec),
        "ClientTrafficPolicy" => client_traffic::convert(&mut spec),
        _ => extension::convert(&mut spec, document, documents),
    };
    if spec
        .fields
        .iter()
        .any(|field| field.name == "authorization")
        && targets.have_stream_listener(&document.namespace, documents)
    {
        let message = "these rules would not apply to the TCP and TLS listeners of the target; give those a policy with clientIPs";
        spec.remark("authorization", Verdict::Refused, message);
    }
    client_traffic::report_early_removal(&mut spec, &targets.rules(&document.namespace, documents));
    spec.report_remainder(remainders);
    spec.drop_invalid_fields();
    Policy {
        document,
        targets,
        merge_type,
        disabled: Vec::new(),
        spec,
    }
}
