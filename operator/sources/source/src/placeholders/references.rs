//! Finds the references of a document to classes, parents, Services and certificates.

use api::{GATEWAY_GROUP, Kind, ObjectKey};
use operator_objects::Document;
use operator_objects::manifest::is_dns_subdomain;
use serde_json::Value;

/// A reference to another object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reference {
    pub(super) target: ObjectKey,
    /// Kind of the object that contains the reference.
    pub(super) from: Kind,
    pub(super) port: Option<u16>,
    pub(super) section_name: Option<String>,
}

/// The document may be invalid. References with invalid names are skipped: validation reports them.
pub(super) fn references(
    document: &Document,
    default_certificates: &[ObjectKey],
) -> Vec<Reference> {
    let Some(from) = Kind::named(&document.group, &document.kind) else {
        return Vec::new();
    };
    if from == Kind::Ingress {
        return of_ingress(document, default_certificates);
    }
    let spec = &document.object["spec"];
    let read = |reference: &Value, default: Kind| {
        let field = |name: &str| reference[name].as_str();
        let group = if default == Kind::Gateway {
            GATEWAY_GROUP
        } else {
            ""
        };
        let kind = Kind::named(
            field("group").unwrap_or(group),
            field("kind").unwrap_or(default.name()),
        )?;
        let namespace = field("namespace").unwrap_or(&document.namespace);
        let is_expected = kind == default || (default, kind) == (Kind::Gateway, Kind::ListenerSet);
        (is_expected && is_dns_subdomain(namespace)).then_some(Reference {
            target: kind.object(namespace, field("name")?),
            from,
            port: reference["port"]
                .as_u64()
                .and_then(|port| port.try_into().ok()),
            section_name: field("sectionName").map(str::to_owned),
        })
    };
    let class = spec["gatewayClassName"].as_str().map(|name| Reference {
        target: Kind::GatewayClass.object("", name),
        from,
        port: None,
        section_name: None,
    });
    let parents = list(&spec["parentRefs"]).chain(spec.get("parentRef"));
    let certificates =
        list(&spec["listeners"]).flat_map(|listener| list(&listener["tls"]["certificateRefs"]));
    let backends = list(&spec["rules"]).flat_map(|rule| {
        let mirrors = list(&rule["filters"]).map(|filter| &filter["requestMirror"]["backendRef"]);
        list(&rule["backendRefs"]).chain(mirrors)
    });
    class
        .into_iter()
        .chain(parents.filter_map(|parent| read(parent, Kind::Gateway)))
        .chain(certificates.filter_map(|certificate| read(certificate, Kind::Secret)))
        .chain(backends.filter_map(|backend| read(backend, Kind::Service)))
        .filter(|reference| is_dns_subdomain(&reference.target.name))
        .collect()
}

/// An authorizer gets no placeholder, because an echo backend would allow each request.
fn of_ingress(ingress: &Document, default_certificates: &[ObjectKey]) -> Vec<Reference> {
    let spec = &ingress.object["spec"];
    let reference = |kind: Kind, name: &Value, port: &Value| {
        Some(Reference {
            target: kind.object(
                &ingress.namespace,
                name.as_str().filter(|name| is_dns_subdomain(name))?,
            ),
            from: Kind::Ingress,
            port: port["number"]
                .as_u64()
                .and_then(|port| port.try_into().ok()),
            section_name: port["name"].as_str().map(str::to_owned),
        })
    };
    let paths = list(&spec["rules"]).flat_map(|rule| list(&rule["http"]["paths"]));
    let services = paths
        .map(|path| &path["backend"]["service"])
        .chain([&spec["defaultBackend"]["service"]]);
    let pages = &ingress.object["metadata"]["annotations"]
        [format!("{}default-backend", api::ingress::ANNOTATION_PREFIX)];
    services
        .filter_map(|service| reference(Kind::Service, &service["name"], &service["port"]))
        .chain(reference(
            Kind::Service,
            pages,
            &serde_json::json!({"number": 80}),
        ))
        .chain(
            list(&spec["tls"])
                .filter_map(|tls| reference(Kind::Secret, &tls["secretName"], &Value::Null)),
        )
        .chain(default_certificates.iter().map(|secret| Reference {
            target: secret.clone(),
            from: Kind::Ingress,
            port: None,
            section_name: None,
        }))
        .collect()
}

pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
