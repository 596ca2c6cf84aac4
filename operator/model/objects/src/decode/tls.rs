//! BackendTLSPolicy, and `spec.tls` of a Gateway.

use std::collections::BTreeMap;

use api::Problem;
use api_gateway_types::gateways::GatewayTlsFrontendPerPortTlsValidationMode as PortMode;
use api_gateway_types::gateways::{self, GatewayTlsFrontendDefaultValidationMode as DefaultMode};
use serde::Deserialize;
use serde_json::Value;

use super::fields::{list, port, spec};
use crate::spec::{
    BackendTlsPolicy, FrontendValidation, GatewayTls, GroupKind, Meta, Object, ObjectRef,
    PolicyTargetRef, SubjectAltName, TlsValidation,
};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    validation: Validation,
    options: Option<BTreeMap<String, Value>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Target {
    group: String,
    kind: String,
    name: String,
    section_name: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Validation {
    ca_certificate_refs: Option<Vec<LocalRef>>,
    #[serde(rename = "wellKnownCACertificates")]
    well_known: Option<String>,
    hostname: String,
    subject_alt_names: Option<Vec<AltName>>,
}

#[derive(Deserialize)]
struct LocalRef {
    group: String,
    kind: String,
    name: String,
}

#[derive(Deserialize)]
struct AltName {
    hostname: Option<String>,
    uri: Option<String>,
}

pub(super) fn backend_tls_policy(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec: Spec = spec(object)?;

    Ok(Object::BackendTlsPolicy(BackendTlsPolicy {
        meta,
        targets: target_refs(object),
        validation: tls_validation(spec.validation),
        options: spec.options.unwrap_or_default().into_keys().collect(),
    }))
}

pub(super) fn tls_validation(validation: Validation) -> TlsValidation {
    TlsValidation {
        ca_refs: list(validation.ca_certificate_refs, |of| ObjectRef {
            kind: GroupKind::new(&of.group, &of.kind),
            namespace: None,
            name: of.name,
        }),
        well_known: validation.well_known.filter(|name| !name.is_empty()),
        hostname: validation.hostname.to_ascii_lowercase(),
        names: list(validation.subject_alt_names, |of| match of.uri {
            Some(uri) if !uri.is_empty() => SubjectAltName::Uri(uri),
            _ => SubjectAltName::Hostname(of.hostname.unwrap_or_default().to_ascii_lowercase()),
        }),
    }
}

/// `spec.targetRefs` of a policy, without duplicates.
pub(super) fn target_refs(object: &Value) -> Vec<PolicyTargetRef> {
    let mut targets = Vec::new();
    for target in Vec::<Target>::deserialize(&object["spec"]["targetRefs"]).unwrap_or_default() {
        let target = PolicyTargetRef {
            kind: GroupKind::new(&target.group, &target.kind),
            name: target.name,
            section_name: target.section_name.filter(|name| !name.is_empty()),
            selector: None,
        };
        if !targets.contains(&target) {
            targets.push(target);
        }
    }
    targets
}

/// Converts a generated `validation`. A macro, because the default and the ports have generated types of their own.
macro_rules! validation {
    ($of:expr, $insecure:path) => {
        $of.map(|of| FrontendValidation {
            ca_refs: list(Some(of.ca_certificate_refs), |of| ObjectRef {
                kind: GroupKind::new(&of.group, &of.kind),
                namespace: of.namespace,
                name: of.name,
            }),
            allows_insecure: of.mode == Some($insecure),
        })
    };
}

pub(super) fn gateway_tls(tls: Option<gateways::GatewayTls>) -> GatewayTls {
    let Some(tls) = tls else {
        return GatewayTls::default();
    };
    let certificate = tls.backend.and_then(|of| of.client_certificate_ref);
    let (default, ports) = match tls.frontend {
        Some(frontend) => (frontend.default.validation, frontend.per_port),
        None => (None, None),
    };
    let ports = ports.unwrap_or_default().into_iter().map(|of| {
        let validation = validation!(of.tls.validation, PortMode::AllowInsecureFallback);
        (port(of.port), validation)
    });
    GatewayTls {
        client_certificate: certificate.map(|of| ObjectRef {
            kind: GroupKind::new(
                of.group.as_deref().unwrap_or_default(),
                of.kind.as_deref().unwrap_or("Secret"),
            ),
            namespace: of.namespace,
            name: of.name,
        }),
        default_validation: validation!(default, DefaultMode::AllowInsecureFallback),
        validation_by_port: ports.collect(),
    }
}
