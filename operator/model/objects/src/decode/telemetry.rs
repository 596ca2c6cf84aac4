//! XTelemetryPolicy. Its schema ensures that the fields agree with the modes.

use std::collections::BTreeSet;

use api::Kind;
use api::Problem;
use api_snapshot::config::{AttributeSource, NameValue, Sampling, Tracing};
use serde::Deserialize;
use serde_json::Value;

use super::fields::{list, spec};
use crate::spec::{BackendRef, GroupKind, Meta, Object, PolicyTargetRef, TelemetryPolicy};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    target_refs: Vec<Reference>,
    #[serde(default)]
    tracing: TracingConfig,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct TracingConfig {
    mode: Mode,
    provider: Provider,
    sampling_rate: Option<Fraction>,
    parent_based_sampling: ParentBased,
    service_name: Option<String>,
    span_name: Option<String>,
    attributes: Option<Vec<Attribute>>,
}

#[derive(Default, PartialEq, Deserialize)]
enum Mode {
    Enabled,
    Disabled,
    #[default]
    ImplementationDefault,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Provider {
    backend_ref: Option<Reference>,
    headers: Option<Vec<Header>>,
}

#[derive(Deserialize)]
struct Reference {
    group: String,
    kind: String,
    namespace: Option<String>,
    name: String,
    port: Option<u16>,
}

#[derive(Deserialize)]
struct Header {
    name: String,
    value: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ParentBased {
    mode: Mode,
    sampling_rate: Option<Fraction>,
}

#[derive(Deserialize)]
struct Fraction {
    numerator: u32,
    denominator: u32,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Attribute {
    name: String,
    header_name: Option<String>,
    literal_value: Option<String>,
    attribute_key: Option<String>,
}

pub(super) fn policy(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let Spec {
        target_refs,
        tracing,
    } = spec(object)?;
    let gateways = target_refs
        .iter()
        .filter(|target| Kind::Gateway.is(&target.group, &target.kind));
    let gateways = BTreeSet::from_iter(gateways.map(|target| PolicyTargetRef {
        selector: None,
        kind: Kind::Gateway.into(),
        name: target.name.clone(),
        section_name: None,
    }));
    let parent = tracing.parent_based_sampling;
    Ok(Object::TelemetryPolicy(Box::new(TelemetryPolicy {
        targets: Vec::from_iter(gateways),
        meta,
        collector: tracing.provider.backend_ref.map(|backend| BackendRef {
            kind: GroupKind::new(&backend.group, &backend.kind),
            namespace: backend.namespace,
            name: backend.name,
            port: backend.port,
            weight: 1,
        }),
        tracing: (tracing.mode != Mode::ImplementationDefault).then(|| Tracing {
            collector: None,
            headers: list(tracing.provider.headers, |header| NameValue {
                name: header.name.to_ascii_lowercase(),
                value: header.value,
            }),
            sampling: Sampling {
                root_ppm: ppm(tracing.sampling_rate),
                parent_ppm: (parent.mode != Mode::Disabled).then(|| ppm(parent.sampling_rate)),
            },
            service_name: tracing.service_name,
            span_name: tracing.span_name,
            attributes: list(tracing.attributes, attribute),
        }),
    })))
}

fn ppm(rate: Option<Fraction>) -> u32 {
    let rate = rate.map_or(1.0, |rate| {
        f64::from(rate.numerator) / f64::from(rate.denominator)
    });
    Sampling::ppm(rate)
}

fn attribute(attribute: Attribute) -> (String, AttributeSource) {
    let source = match (attribute.header_name, attribute.attribute_key) {
        (Some(header), _) => AttributeSource::Header(header),
        (None, Some(key)) => AttributeSource::Attribute(key),
        (None, None) => AttributeSource::Literal(attribute.literal_value.unwrap_or_default()),
    };
    (attribute.name, source)
}
