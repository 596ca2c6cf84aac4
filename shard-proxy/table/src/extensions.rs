//! Checks, sessions, body conditions and ClientPolicies. A rule or listener without them pays one branch.

use std::sync::Arc;

use api::{BackendKey, RouteKind};
use api_snapshot::config::{
    AuthProtocol, BackendTls, ExternalAuth, Filter, ListenerSpec, RuleSpec, SessionPersistence,
};

use crate::body_match::BodyConditions;
use crate::client_policy::ClientPolicy;
use crate::filter::{CompiledFilter, compile_filters};
use crate::invalid::InvalidValue;

/// Creates the caller's handle for a backend or an authorizer.
pub(crate) type MakeBackend<'a, B> =
    dyn FnMut(&BackendKey, RouteKind, Option<&BackendTls>) -> B + 'a;

/// The rare parts of a rule.
#[derive(Debug)]
pub struct RuleExtensions<B> {
    /// They run between the [`Rule::filters`](crate::Rule::filters).
    pub checks: Vec<OrderedCheck<B>>,
    /// It has precedence over those of the backends.
    pub session: Option<Arc<SessionPersistence>>,
    /// One for each backend.
    pub backend_sessions: Vec<Option<Arc<SessionPersistence>>>,
    pub(crate) body_conditions: Option<BodyConditions>,
}

/// The filters and the ClientPolicy of a listener.
#[derive(Debug)]
pub struct ListenerExtensions<B> {
    /// The filters that are not checks.
    pub filters: Box<[CompiledFilter]>,
    /// They run between the `filters`.
    pub checks: Vec<OrderedCheck<B>>,
    /// The merged policies.
    pub client_policy: Arc<ClientPolicy>,
}

/// A check with its position in a list of filters.
#[derive(Debug)]
pub struct OrderedCheck<B> {
    /// Number of the other filters that run before it.
    pub filters_before: usize,
    /// The check.
    pub check: Check<B>,
}

/// A filter that needs the body of a request, or another service.
#[derive(Debug)]
pub enum Check<B> {
    /// The filter ExternalAuth.
    Authorize(Authorizer<B>),
    /// Largest body, bytes.
    BodyLimit(u64),
}

/// The filter ExternalAuth with its backend.
#[derive(Debug)]
pub struct Authorizer<B> {
    /// `None` answers 500.
    pub backend: Option<B>,
    /// The filter.
    pub spec: Box<ExternalAuth>,
}

impl<B> RuleExtensions<B> {
    /// Moves them out of the filters of a rule. Mirrors and CORS must be gone, because they would shift the positions.
    pub(crate) fn take(
        spec: &mut RuleSpec,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Option<Arc<Self>>, InvalidValue> {
        let body_conditions = match spec
            .filters
            .extract_if(.., |filter| matches!(filter, Filter::BodyMatch(_)))
            .next()
        {
            Some(Filter::BodyMatch(body)) => Some(BodyConditions::compile(body)?),
            _ => None,
        };
        let session = take_session(&mut spec.filters);
        let backend_sessions: Vec<_> = spec
            .backends
            .iter_mut()
            .map(|backend| take_session(&mut backend.filters))
            .collect();
        let checks = take_checks(&mut spec.filters, make_backend);
        let has_any = body_conditions.is_some()
            || session.is_some()
            || !checks.is_empty()
            || backend_sessions.iter().any(Option::is_some);
        Ok(has_any.then(|| {
            Arc::new(Self {
                checks,
                session,
                backend_sessions,
                body_conditions,
            })
        }))
    }
}

impl<B> ListenerExtensions<B> {
    pub(crate) fn compile(
        spec: &ListenerSpec,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Option<Self>, InvalidValue> {
        if !spec.has_extensions() {
            return Ok(None);
        }
        let mut filters = spec.filters.clone();
        Ok(Some(Self {
            checks: take_checks(&mut filters, make_backend),
            filters: compile_filters(filters)?,
            client_policy: Arc::new(ClientPolicy::new(&spec.client_settings)),
        }))
    }

    /// Whether anything must run before a request is matched.
    pub fn has_filters(&self) -> bool {
        !self.filters.is_empty() || !self.checks.is_empty()
    }
}

fn take_session(filters: &mut Vec<Filter>) -> Option<Arc<SessionPersistence>> {
    match filters
        .extract_if(.., |filter| matches!(filter, Filter::SessionPersistence(_)))
        .next()?
    {
        Filter::SessionPersistence(session) => Some(session.into()),
        _ => None,
    }
}

fn take_checks<B>(
    filters: &mut Vec<Filter>,
    make_backend: &mut MakeBackend<'_, B>,
) -> Vec<OrderedCheck<B>> {
    let mut checks = Vec::new();
    for filter in std::mem::take(filters) {
        let check = match filter {
            Filter::ExternalAuth(spec) => {
                // The kind selects the protocol of the connections.
                let kind = match spec.protocol {
                    AuthProtocol::Http { .. } => RouteKind::HttpRoute,
                    AuthProtocol::Grpc => RouteKind::GrpcRoute,
                };
                let backend = spec
                    .target
                    .key()
                    .map(|key| make_backend(key, kind, spec.target.tls()));
                Check::Authorize(Authorizer { backend, spec })
            }
            Filter::BodyLimit(bytes) => Check::BodyLimit(bytes),
            other => {
                filters.push(other);
                continue;
            }
        };
        checks.push(OrderedCheck {
            filters_before: filters.len(),
            check,
        });
    }
    checks
}
