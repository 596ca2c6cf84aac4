//! The filter ExternalAuth.

use api_gateway_types::httproutes::HttpRouteRulesFiltersExternalAuth;

use super::fields::{list, port, text};
use crate::spec::{BackendRef, ExternalAuth, GroupKind};

pub(super) fn external_auth(auth: HttpRouteRulesFiltersExternalAuth) -> ExternalAuth {
    let (backend, is_grpc) = (auth.backend_ref, text(&auth.protocol) == "GRPC");
    let (path, request_headers, response_headers) = match auth.http {
        Some(http) if !is_grpc => (
            http.path,
            http.allowed_headers,
            http.allowed_response_headers,
        ),
        _ => (None, auth.grpc.and_then(|grpc| grpc.allowed_headers), None),
    };
    ExternalAuth {
        backend_ref: BackendRef {
            kind: GroupKind::new(
                backend.group.as_deref().unwrap_or_default(),
                backend.kind.as_deref().unwrap_or("Service"),
            ),
            namespace: backend.namespace,
            name: backend.name,
            port: backend.port.map(port),
            weight: 1,
        },
        is_grpc,
        path: path.unwrap_or_default(),
        request_headers: list(request_headers, |name| name.to_ascii_lowercase()),
        response_headers: list(response_headers, |name| name.to_ascii_lowercase()),
        body_bytes_max: auth
            .forward_body
            .and_then(|body| body.max_size)
            .map_or(0, |size| u32::try_from(size).unwrap_or(u32::MAX)),
    }
}
