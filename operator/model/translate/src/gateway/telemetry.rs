//! The XTelemetryPolicy of a Gateway. A mistake in it stops only the spans. Source: GEP-4768.

use api::condition::{Reason, types};
use api::problem;
use api::{GatewayKey, Kind, ObjectKey, RouteKind};
use api_snapshot::config::{AttributeSource, SPAN_ATTRIBUTES, Tracing};
use http::HeaderValue;
use operator_index::Index;
use operator_objects::spec::Object;

use super::GatewayOutput;
use crate::Settings;
use crate::backend_ref::resolve;
use crate::grants::RefFrom;
use crate::policy_attachment::applied;
use crate::problem::Problem;
use crate::status::{Condition, gateway_object};

/// The API has no limit, and each span contains them all.
const ATTRIBUTES_MAX: usize = 32;
/// Size of all headers and attributes. Each Gateway of the policy has a copy.
const BYTES_MAX: usize = 4096;
/// Headers that belong to HTTP/2 or gRPC.
const RESERVED_HEADERS: [&str; 9] = [
    "connection",
    "content-length",
    "content-type",
    "host",
    "keep-alive",
    "proxy-connection",
    "te",
    "transfer-encoding",
    "upgrade",
];

/// The policy that applies to a Gateway, with its conditions for this Gateway.
pub(crate) type AppliedPolicy = (ObjectKey, Vec<Condition>);

/// Adds the policy with the highest precedence, if there is one, to the entry of a Gateway.
pub(super) fn apply(
    view: &Index,
    settings: &Settings,
    gateway: &GatewayKey,
    output: &mut GatewayOutput,
) {
    let policy = applied(view, Kind::TelemetryPolicy, gateway_object(gateway), None);
    let (Some(Object::TelemetryPolicy(policy)), Some(spec)) = (policy, &mut output.spec) else {
        return;
    };
    let from = RefFrom::new(Kind::TelemetryPolicy, &policy.meta);
    let (collector, unresolved) = match policy
        .collector
        .as_ref()
        .map(|backend| resolve(view, settings, from, RouteKind::GrpcRoute, backend))
        .transpose()
    {
        Ok(target) => (target, None),
        Err(unresolved) => (
            Some(unresolved.target),
            Some(unresolved.problem.at("spec.tracing.provider.backendRef")),
        ),
    };
    let invalid = policy.tracing.as_ref().and_then(mistake);
    spec.tracing = policy.tracing.as_ref().map(|tracing| match invalid {
        Some(_) => Box::default(),
        None => Box::new(Tracing {
            collector,
            ..tracing.clone()
        }),
    });
    let generation = policy.meta.generation;
    let condition = |type_, reason, message, problem: Option<Problem>| match problem {
        Some(problem) => Condition::problem(type_, &problem, generation),
        None => Condition::yes(type_, reason, message, generation),
    };
    let conditions = vec![
        condition(
            types::ACCEPTED,
            Reason::Accepted,
            "the policy applies",
            invalid,
        ),
        condition(
            types::RESOLVED_REFS,
            Reason::ResolvedRefs,
            "all references are resolved",
            unresolved,
        ),
    ];
    output.telemetry = Some(Box::new((policy.key(), conditions)));
}

fn mistake(tracing: &Tracing) -> Option<Problem> {
    let mut bytes = 0;
    for header in &tracing.headers {
        if RESERVED_HEADERS.contains(&header.name.as_str())
            || HeaderValue::from_str(&header.value).is_err()
        {
            return Some(problem!(
                "spec.tracing.provider.headers",
                "{} is reserved or has an invalid value; remove it",
                header.name
            ));
        }
        bytes += header.name.len() + header.value.len();
    }
    for (name, source) in &tracing.attributes {
        if let AttributeSource::Attribute(key) = source
            && !SPAN_ATTRIBUTES.contains(&key.as_str())
        {
            return Some(problem!(
                "spec.tracing.attributes",
                "attributeKey {key} is not supported; use one of {}",
                SPAN_ATTRIBUTES.join(", ")
            ));
        }
        let (AttributeSource::Literal(text)
        | AttributeSource::Header(text)
        | AttributeSource::Attribute(text)) = source;
        bytes += name.len() + text.len();
    }
    let count = tracing.attributes.len();
    (count > ATTRIBUTES_MAX || bytes > BYTES_MAX).then(|| problem!("spec.tracing", "it has {count} attributes, with {bytes} bytes including headers; use at most {ATTRIBUTES_MAX} and {BYTES_MAX}"))
}
