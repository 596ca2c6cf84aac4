//! Resolves a backendRef to a port of a Service.

use api::condition::Reason;
use api::{BackendKey, CertificateKey, Kind, PortKey, RouteKind, Transport};
use api_snapshot::config::BackendTarget;
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{BackendRef, Service, ServicePort};

use crate::app_protocol::check_protocol;
use crate::backend_policy::unverified_tls;
use crate::context::RuleContext;
use crate::grants::{RefFrom, RefTo, missing_object, resolve_ref, wrong_group};
use crate::problem::Problem;
use crate::protocol::transport;
use crate::tls_policy::backend_tls;
use crate::{Settings, xbackend};

/// The target of a backendRef. `report` gets its problem, if it has one.
pub(crate) fn target(
    context: RuleContext<'_>,
    backend: &BackendRef,
    report: impl FnOnce(Problem),
) -> BackendTarget {
    resolve(
        context.view,
        context.settings,
        context.filters().from,
        context.route.kind(),
        backend,
    )
    .unwrap_or_else(|unresolved| {
        report(unresolved.problem);
        unresolved.target
    })
}

/// A backendRef with a problem.
pub(crate) struct Unresolved {
    pub(crate) problem: Problem,
    /// With an invalid BackendTLSPolicy, the rule keeps its target, so that the operator continues to watch the certificates.
    pub(crate) target: BackendTarget,
}

impl From<Problem> for Unresolved {
    fn from(problem: Problem) -> Self {
        let target = BackendTarget::Invalid;
        Self { problem, target }
    }
}

/// Resolves a backendRef. The backend must speak the protocol of a route of this `kind`.
///
/// Checks the permission before the existence: without a ReferenceGrant, the message does not reveal whether the Service exists.
///
/// Source: gateway-api v1 `HTTPBackendRef`.
///
/// # Errors
/// Why the reference is not resolved.
pub(crate) fn resolve(
    view: &Index,
    settings: &Settings,
    from: RefFrom<'_>,
    kind: RouteKind,
    backend: &BackendRef,
) -> Result<BackendTarget, Unresolved> {
    if let Some(message) = wrong_group(&backend.kind, &[Kind::Service, Kind::XBackend]) {
        return Err(Problem::new(Reason::InvalidKind, message).into());
    }
    let is_xbackend = backend.kind == Kind::XBackend;
    if backend.kind != Kind::Service && !is_xbackend {
        let message = format!(
            "kind {} of group {:?} is not supported; use a Service or an XBackend",
            backend.kind,
            backend.kind.group()
        );
        return Err(Problem::new(Reason::InvalidKind, message).into());
    }
    let namespace = backend.namespace.as_deref().unwrap_or(from.namespace);
    if is_xbackend {
        return resolve_xbackend(view, settings, kind, from.namespace, backend);
    }
    let to = RefTo {
        kind: Kind::Service,
        namespace,
        name: &backend.name,
    };
    resolve_ref(from, to, from.grants(view, namespace))
        .map_err(|error| Problem::new(Reason::RefNotPermitted, error.to_string()))?;

    let missing = |message: String| Problem::new(Reason::BackendNotFound, message);
    let key = ServiceKey::new(namespace, &backend.name);
    let service = view
        .service(&key)
        .ok_or_else(|| missing_object(view, Reason::BackendNotFound, &key.object()))?;
    check_service(service, settings)
        .map_err(|problem| problem.within(format_args!("Service {key}")))?;
    let port = backend
        .port
        .ok_or_else(|| missing(format!("port is required to refer to Service {key}")))?;
    let transport = transport(kind);
    let found = service_port(service, PortKey { port, transport });
    let port_name = found.map_or("", |found| &found.name);
    let tls = backend_tls(view, &key, port_name)
        .or_else(|| unverified_tls(view, settings, (&key, service), port_name));
    match found {
        Some(found) => check_protocol(found, kind, tls.is_some())
            .map_err(|problem| problem.within(format_args!("Service {key} port {port}")))?,
        // An ExternalName Service can omit its ports.
        None if service.external_name.is_some() && service.ports.is_empty() => {}
        None => {
            return Err(missing(format!(
                "Service {key} has no {transport} port {port}; its ports are: {}",
                ports(service)
            ))
            .into());
        }
    }
    let key = BackendKey::new(namespace, &backend.name, port).with(transport);
    let (target, problem) = match tls.filter(|_| transport.is_tcp()) {
        Some((tls, problem)) => (BackendTarget::Tls(key, Box::new(tls)), problem),
        None => (BackendTarget::Backend(key), None),
    };
    let problem = problem.or_else(|| wake_problem(service, settings));
    match problem.or_else(|| keep_alive_problem(service)) {
        Some(problem) => Err(Unresolved { problem, target }),
        None => Ok(target),
    }
}

fn resolve_xbackend(
    view: &Index,
    settings: &Settings,
    kind: RouteKind,
    namespace: &str,
    reference: &BackendRef,
) -> Result<BackendTarget, Unresolved> {
    // Source: GEP-4894. Another namespace must not use the backend's credentials, even with a ReferenceGrant.
    if reference
        .namespace
        .as_ref()
        .is_some_and(|other| other != namespace)
    {
        return Err(Problem::new(
            Reason::RefNotPermitted,
            format!("an XBackend of another namespace cannot be used; create one in {namespace}"),
        )
        .into());
    }
    let key = Kind::XBackend.object(namespace, &reference.name);
    let missing = |message: String| Problem::new(Reason::BackendNotFound, message);
    let backend = view
        .xbackend(&key)
        .ok_or_else(|| missing_object(view, Reason::BackendNotFound, &key))?;
    let port = PortKey {
        port: reference.port.unwrap_or(backend.port),
        transport: transport(kind),
    };
    let port = service_port(&backend.service, port)
        .ok_or_else(|| missing(format!("{key} has only TCP port {}", backend.port)))?;
    check_protocol(port, kind, backend.tls.is_some()).map_err(|problem| {
        Problem::new(
            problem.reason,
            format!("the protocol of {key} cannot carry gRPC; use GRPC"),
        )
    })?;
    match xbackend::target(view, settings, backend) {
        (target, None) => Ok(target),

        (target, Some(problem)) => Err(Unresolved {
            target,
            problem: Problem::new(
                problem.reason,
                format!("{key} is not accepted, so its requests fail; see its status"),
            ),
        }),
    }
}

/// Lets a Gateway present its certificate to a Service with TLS. An XBackend has its own.
pub(crate) fn present_certificate(
    target: &mut BackendTarget,
    certificate: Option<&CertificateKey>,
) {
    if let BackendTarget::Tls(key, tls) = target
        && key.kind.is_service()
    {
        tls.client_certificate = certificate.cloned();
    }
}

fn keep_alive_problem(service: &Service) -> Option<Problem> {
    let error = service.keep_alive.as_deref()?.as_ref().err()?;
    let (namespace, name) = (&service.meta.namespace, &service.meta.name);
    Some(Problem::unsupported(format!(
        "Service {namespace}/{name} is served, but its {error}"
    )))
}

/// Why requests do not wake the pods of a Service, although it asks for this.
fn wake_problem(service: &Service, settings: &Settings) -> Option<Problem> {
    let reason = match service.wake.as_deref()? {
        Err(error) => error,
        Ok(_) if !settings.wake => "an administrator must set the value wake.enabled of the chart",
        Ok(_) => return None,
    };
    let (namespace, name) = (&service.meta.namespace, &service.meta.name);
    Some(Problem::unsupported(format!(
        "Service {namespace}/{name} is served, but requests do not wake it: {reason}"
    )))
}

/// Fails if a Service cannot be a backend.
///
/// Source: gateway-api v1 `BackendObjectReference`: implementations should not support ExternalName Services, because of
/// CVE-2021-25740.
fn check_service(service: &Service, settings: &Settings) -> Result<(), Problem> {
    if service.is_managed() {
        return Err(Problem::unsupported(
            "belongs to a Gateway or to Shardway itself; refer to the Service of the application",
        ));
    }
    if service.external_name.is_some() && !settings.external_names {
        return Err(Problem::unsupported(
            "type ExternalName is disabled; an administrator can enable it with the setting external-names of the operator (value operator.externalNames of the chart)",
        ));
    }
    Ok(())
}

/// The port of a Service with this number and transport protocol.
pub(crate) fn service_port(service: &Service, port: PortKey) -> Option<&ServicePort> {
    let mut ports = service.ports.iter();
    ports.find(|of| of.port == port.port && is_transport(&of.protocol, port.transport))
}

/// Whether a port's `protocol` is this one. TCP is the default in Kubernetes.
pub(crate) fn is_transport(protocol: &str, transport: Transport) -> bool {
    protocol == transport.as_str() || protocol.is_empty() && transport.is_tcp()
}

fn ports(service: &Service) -> String {
    let ports = service.ports.iter();
    let ports: Vec<String> = ports
        .map(|port| format!("{}/{}", port.port, port.protocol))
        .collect();
    if ports.is_empty() {
        "none".into()
    } else {
        ports.join(", ")
    }
}
