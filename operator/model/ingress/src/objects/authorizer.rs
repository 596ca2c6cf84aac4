//! The backend of an `auth-url`.

use api::{Kind, ObjectKey};
use serde_json::{Value, json};

use super::output::Output;
use crate::host::AuthorizerBackend;

/// The backendRef in a SecurityPolicy of an Ingress.
pub(super) fn backend_ref(
    ingress: &ObjectKey,
    backend: &AuthorizerBackend,
    output: &mut Output<'_>,
) -> Value {
    match backend {
        AuthorizerBackend::Service(service, port) => {
            json!({"name": service.name, "port": port, "namespace": output.refer(ingress, Kind::SecurityPolicy, service.clone())})
        }
        // As an ExternalName Service, it is subject to the platform's rules for external backends.
        AuthorizerBackend::External {
            host,
            port,
            has_tls,
        } => {
            let protocol = if *has_tls { "https" } else { "http" };
            let spec = json!({"type": "ExternalName", "externalName": host, "ports": [{"name": protocol, "port": port}]});
            let hash = &blake3::hash(spec.to_string().as_bytes()).to_hex()[..8];
            let name = output.add_once(ingress, Kind::Service, &format!("authorizer-{hash}"), spec);
            if *has_tls {
                let spec = json!({
                    "targetRefs": [{"group": "", "kind": "Service", "name": name}],
                    "validation": {"hostname": host, "wellKnownCACertificates": "System"},
                });
                output.add_once(ingress, Kind::BackendTlsPolicy, &name, spec);
            }
            json!({"name": name, "port": port})
        }
    }
}
