//! The filter ExternalAuth (GEP-1494), and the field `extAuth`.

use api::RouteKind;
use api_snapshot::config::{AuthProtocol, AuthorizerOptions, ExternalAuth};

use super::{Flow, MakeBackend, Need, refuse};
use crate::message::Cause;

/// A service that must allow each request.
#[derive(Debug)]
pub struct Authorizer<B> {
    /// `None` answers 500.
    pub backend: Option<B>,
    /// What a filter and a policy can set.
    pub spec: ExternalAuth,
    /// `None` for a filter.
    pub options: Option<AuthorizerOptions>,
}

impl<B> Authorizer<B> {
    pub(crate) fn compile(
        spec: ExternalAuth,
        options: Option<AuthorizerOptions>,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Self {
        // The kind selects the protocol of the connections.
        let kind = match spec.protocol {
            AuthProtocol::Http { .. } => RouteKind::HttpRoute,
            AuthProtocol::Grpc => RouteKind::GrpcRoute,
        };
        let target = &spec.target;
        Self {
            backend: target
                .key()
                .map(|key| make_backend(key, kind, target.tls())),
            spec,
            options,
        }
    }

    /// The headers in which it tells the backend who the client is. It must still see the client's own credentials.
    pub(crate) fn identity_headers(&self) -> impl Iterator<Item = &String> {
        let names = match &self.spec.protocol {
            AuthProtocol::Http {
                response_headers, ..
            } => response_headers.as_slice(),
            AuthProtocol::Grpc => &[],
        };
        let names = names.iter();
        names.filter(|name| !matches!(name.as_str(), "authorization" | "cookie"))
    }

    pub(super) fn on_request(&self) -> Flow<'_, B> {
        match self.backend {
            Some(_) => Flow::Need(Need::Call(self)),
            None => refuse(Cause::FilterFailed),
        }
    }
}
