//! The objects that the operator reads, as our own types.
//!
//! [`crate::decode`] fills them after validation and defaulting, so a field that the API defaults is not optional here.

mod backend;
mod backend_policy;
mod client_policy;
mod cluster;
mod core;
mod cors;
mod event;
mod filters;
mod gateway;
mod group_kind;
mod grpc_route;
mod http_route;
mod ingress;
mod listener_set;
mod meta;
mod object;
mod object_ref;
mod outgoing;
mod protocol;
mod references;
mod request_policy;
mod route;
mod stream_route;
mod telemetry;
mod tenant;
mod tls;

pub use self::backend::{BackendTrafficPolicy, SessionPersistence, XBackend};
pub use self::backend_policy::{BackendPolicy, UnverifiedTls};
pub use self::client_policy::ClientPolicy;
pub use self::cluster::{Crd, Fields, Rollback, ShardPool};
pub use self::core::{
    Authorities, ConfigMap, EndpointSlice, Namespace, Secret, Service, ServicePort, SliceEndpoint,
    SlicePort,
};
pub use self::cors::Cors;
pub(crate) use self::cors::origin;
pub use self::event::{Event, PolicyIntent, Rejected};
pub use self::filters::{ExternalAuth, RouteFilter};
pub use self::gateway::{
    AllowedNamespaces, Gateway, GatewayAddress, GatewayClass, GrantFrom, GrantTo, Listener,
    ListenerTls, ReferenceGrant,
};
pub use self::group_kind::GroupKind;
pub use self::grpc_route::{GrpcMatch, GrpcMethodMatch, GrpcRouteRule};
pub use self::http_route::{
    HeaderModifier, HttpBackendRef, HttpFilter, HttpMatch, HttpPathMatch, HttpRetry, HttpRouteRule,
    HttpValueMatch, PathMatchType, PathModifier, RequestMirror, RequestRedirect, UrlRewrite,
    ValueMatchType,
};
pub use self::ingress::{Ingress, IngressClass};
pub use self::listener_set::ListenerSet;
pub use self::meta::{ChangedBy, Meta};
pub use self::object::Object;
pub use self::object_ref::ObjectRef;
pub use self::outgoing::Reference;
pub use self::protocol::Protocol;
pub use self::references::{BackendRef, ParentRef};
pub use self::request_policy::{PolicyBackend, RequestPolicy};
pub use self::route::{Route, RouteRules};
pub use self::stream_route::StreamRouteRule;
pub use self::telemetry::TelemetryPolicy;
pub use self::tenant::Tenant;
pub use self::tls::{
    BackendTlsPolicy, FrontendValidation, GatewayTls, PolicyTargetRef, SubjectAltName,
    TlsValidation,
};
pub use crate::selector::{LabelRequirement, LabelSelector};
