//! One entry of the field `processors`.

use std::sync::Arc;

use api::{ObjectKey, RouteKey, RouteKind};
use api_snapshot::config::{self, ProcessedBody};

use super::{Flow, MakeBackend, Need, refuse};
use crate::message::Cause;

/// A service that inspects each request.
#[derive(Debug)]
pub struct Processor<B> {
    /// `None` if the reference is invalid.
    pub backend: Option<B>,
    /// Its settings.
    pub spec: config::Processor,
    /// The policy that lists it.
    pub policy: ObjectKey,
}

impl<B> Processor<B> {
    pub(crate) fn compile(
        spec: config::Processor,
        policy: &ObjectKey,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Self {
        let target = &spec.target;
        Self {
            backend: target
                .key()
                .map(|key| make_backend(key, RouteKind::GrpcRoute, target.tls())),
            spec,
            policy: policy.clone(),
        }
    }

    /// The part of the body that it gets for the requests of a route.
    ///
    /// A gRPC stream can wait for its response before it ends, so the calls of a GRPCRoute send none. The content type alone does not decide this,
    /// because a client could then hide any body.
    pub fn body(&self, route: Option<&RouteKey>, is_grpc_call: bool) -> Option<ProcessedBody> {
        let can_be_stream =
            is_grpc_call && route.is_some_and(|route| route.kind == RouteKind::GrpcRoute);
        let body = self.spec.body.filter(|_| !can_be_stream)?;
        Some(match self.spec.is_enforced() {
            true => body,
            false => ProcessedBody::Prefix(body.bytes_max()),
        })
    }

    /// `onFailure: Allow` does not cover an invalid reference: that is a mistake, and no outage.
    pub(super) fn on_request(self: &Arc<Self>) -> Flow<'_, B> {
        match self.backend {
            Some(_) => Flow::Need(Need::Process(self)),
            None if self.spec.is_enforced() => refuse(Cause::PolicyFailed),
            None => Flow::Next,
        }
    }
}
