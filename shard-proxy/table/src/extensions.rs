//! Sessions, body conditions and ClientPolicies. A rule or listener without them pays one branch.

use std::sync::Arc;

use api_snapshot::config::{Filter, ListenerSpec, RuleSpec, SessionPersistence};

use crate::body_match::BodyConditions;
use crate::client_policy::ClientPolicy;
use crate::invalid::InvalidValue;
use crate::step::{MakeBackend, Step};

/// The sessions and the body conditions of a rule.
#[derive(Debug)]
pub struct RuleExtensions {
    /// It has precedence over those of the backends.
    pub session: Option<Arc<SessionPersistence>>,
    /// One for each backend.
    pub backend_sessions: Vec<Option<Arc<SessionPersistence>>>,
    pub(crate) body_conditions: Option<BodyConditions>,
}

/// The filters and the ClientPolicy of a listener.
#[derive(Debug)]
pub struct ListenerExtensions<B> {
    /// Its filters.
    pub steps: Box<[Step<B>]>,
    /// The merged policies.
    pub client_policy: Arc<ClientPolicy>,
}

impl RuleExtensions {
    /// Moves them out of the filters of a rule.
    pub(crate) fn take(spec: &mut RuleSpec) -> Result<Option<Arc<Self>>, InvalidValue> {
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
        let has_any = body_conditions.is_some()
            || session.is_some()
            || backend_sessions.iter().any(Option::is_some);
        Ok(has_any.then(|| {
            Arc::new(Self {
                session,
                backend_sessions,
                body_conditions,
            })
        }))
    }

    pub(crate) fn has_session(&self) -> bool {
        self.session.is_some() || self.backend_sessions.iter().any(Option::is_some)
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
        Ok(Some(Self {
            steps: Step::of_filters(spec.filters.clone(), make_backend)?.into(),
            client_policy: Arc::new(ClientPolicy::new(&spec.client_settings)),
        }))
    }

    /// Whether anything must run before a request is matched.
    pub fn has_filters(&self) -> bool {
        !self.steps.is_empty()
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
