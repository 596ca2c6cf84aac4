//! The rules of TLSRoutes, TCPRoutes and UDPRoutes, which forward connections or datagrams.

use api_snapshot::config::{StreamBackend, StreamRuleSpec};
use operator_objects::spec::StreamRouteRule;

use crate::backend_ref::target;
use crate::context::RuleContext;
use crate::problem::Problem;

/// Translates a rule. `at` is the field that contains it. Connections to unresolved references are closed, in proportion to
/// their weight, so every rule can be served.
///
/// Source: gateway-api v1 `TLSRouteRule.backendRefs`, `TCPRouteRule.backendRefs`, `UDPRouteRule.backendRefs`.
pub(super) fn translate(
    context: RuleContext<'_>,
    rule: &StreamRouteRule,
    at: &str,
    unresolved: &mut Vec<Problem>,
) -> StreamRuleSpec {
    let backends = rule.backend_refs.iter().enumerate();
    let backends = backends.map(|(index, backend)| {
        let at = format_args!("{at}.backendRefs[{index}]");
        StreamBackend {
            target: target(context, backend, |problem| unresolved.push(problem.at(at))),
            weight: backend.weight,
        }
    });
    StreamRuleSpec {
        name: rule.name.clone(),
        created_at: context.route.meta.created_at,
        attachments: Vec::new(),
        backends: backends.collect(),
    }
}
