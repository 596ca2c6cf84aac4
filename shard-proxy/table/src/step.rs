//! The steps of a request: the fields of its policies, then the filters of its rule. [pure]
//!
//! ```text
//!   Run::advance --> Next             all steps have passed
//!                --> Respond(Reply)   a step answers or refuses
//!                --> Need(Need)       the caller must do something, then call Run::pass or Run::try_next_alternative
//! ```
//! The proxy performs a need, and `shardway explain` reports it. Steps see a request only through [`RequestHead`]. A step that
//! concerns the response notes this in [`ResponseHooks`]. `step/properties.rs` has the order of the fields.

mod actions;
pub(crate) mod address;
mod api_key;
mod authorization;
mod compression;
mod concurrency;
pub(crate) mod cors;
mod cors_response;
mod credential;
mod csrf;
mod error_pages;
mod external_auth;
mod head;
mod identity;
mod login;
mod password;
mod processor;
mod properties;
mod rate_limit;
mod response;
mod session_claims;
mod token;
mod variables;

use std::sync::Arc;

use api::{BackendKey, RouteKind};
use api_snapshot::config::{BackendTarget, BackendTls, Filter};
use http::{HeaderName, HeaderValue};

pub use self::actions::{Actions, AppliedAction};
pub use self::address::AddressRules;
pub use self::api_key::ApiKey;
pub use self::authorization::Authorization;
pub use self::compression::{Compression, mark_compressed};
pub use self::concurrency::{Concurrency, Permit};
pub use self::cors::{Allowed, Cors};
pub use self::csrf::Csrf;
pub use self::error_pages::{Page, PageContent, forget_body};
pub use self::external_auth::{Authorizer, CallValues};
pub use self::head::{Peer, RequestHead, ResponseHead, cookie, query_parameter};
pub use self::identity::{ClaimHeaders, Identity, claim_values};
pub use self::login::{Login, LoginPath, Logins};
pub use self::password::Password;
pub use self::processor::Processor;
pub(crate) use self::properties::{Credential, Stage};
pub(crate) use self::rate_limit::LimitStage;
pub use self::rate_limit::RateLimit;
pub use self::response::{BodyChange, ResponseHooks};
pub(crate) use self::session_claims::denial_id;
pub use self::session_claims::{SessionClaims, WantedClaims};
pub use self::token::{Token, names_issuer};
use crate::filter::{CompiledFilter, HeaderOps, compile_filter};
use crate::invalid::InvalidValue;
use crate::message::Cause;
use crate::message::headers::is_alias;
use crate::message::target::FilterAnswer;

/// Creates the caller's handle for a backend or an authorizer.
pub(crate) type MakeBackend<'a, B> =
    dyn FnMut(&BackendKey, RouteKind, Option<&BackendTls>) -> B + 'a;

/// One step. `B` is the caller's type for a backend.
#[derive(Debug, Clone)]
pub enum Step<B> {
    /// A filter that needs only the head.
    Filter(CompiledFilter),
    /// Answers or changes requests that meet conditions.
    Actions(Arc<Actions>),
    /// Largest body, bytes.
    BodyLimit(u64),
    /// An authorizer must allow the request.
    ExternalAuth(Arc<Authorizer<B>>),
    /// A processor inspects the request.
    Processor(Arc<Processor<B>>),
    /// Reads the token of a persistent session: after the authorizers, which can set it, and before the filters that can remove it.
    Session,
    /// A policy that cannot be served.
    Fail,
    /// Replaces the bodies of errors.
    ErrorPages(Arc<[Page<B>]>),
    /// Compresses the response.
    Compression(Arc<Compression>),
    /// Changes the headers of the response.
    ResponseHeaders(Arc<HeaderOps>),
    /// Sets the headers that the response lacks.
    DefaultHeaders(Arc<[(HeaderName, HeaderValue)]>),
    /// Removes headers that backends trust, because only policies may set them.
    RemoveHeaders(Arc<[HeaderName]>),
    /// Later authentications do not set these headers, which belong to an enforced one.
    KeepHeaders(Arc<[HeaderName]>),
    /// Answers preflight requests, and sets the headers for other origins.
    Cors(Arc<Cors>),
    /// The address of the client must be allowed, and not denied.
    Addresses(Arc<AddressRules>),
    /// The address must not be denied. `satisfy: Any` lifts only the list of allowed ones.
    DeniedAddresses(Arc<AddressRules>),
    /// Refuses changes that pages of other sites cause.
    Csrf(Arc<Csrf>),
    /// Counts the request.
    RateLimit(Arc<RateLimit>),
    /// Counts the request while it is in progress.
    Concurrency(Arc<Concurrency>),
    /// Authenticates by an API key.
    ApiKey(Arc<ApiKey>),
    /// Authenticates by a password.
    Password(Arc<Password>),
    /// Authenticates by a JSON Web Token.
    Token(Arc<Token<B>>),
    /// Authenticates by a session, or begins a login.
    Login(Arc<Login<B>>),
    /// Decides by identity, method and path.
    Authorization(Arc<Authorization>),
    /// A step of a group of which only one must pass.
    Alternative(Arc<Alternative<B>>),
}

/// See [`Step::Alternative`].
#[derive(Debug)]
pub struct Alternative<B> {
    /// The step.
    pub step: Step<B>,
    /// One bit, which the steps of its group share.
    pub(crate) group: u8,
    /// Whether its refusal is that of the group.
    pub(crate) is_last: bool,
}

/// The steps of one request, in order.
#[derive(Debug)]
pub struct Steps<'s, B> {
    /// Those of the policies, which rules share.
    pub inherited: &'s [Step<B>],
    /// Those of the rule or the listener.
    pub own: &'s [Step<B>],
}

impl<B> Clone for Steps<'_, B> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<B> Copy for Steps<'_, B> {}

/// The result of [`Run::advance`].
#[derive(Debug)]
pub enum Flow<'s, B> {
    /// The request goes on.
    Next,
    /// The proxy answers.
    Respond(Reply<'s>),
    /// The step needs more than the head. Without [`Run::pass`], the next call returns the same need.
    Need(Need<'s, B>),
}

/// The answer of a step.
#[derive(Debug)]
pub enum Reply<'s> {
    /// An error, with the value of `WWW-Authenticate` for status 401.
    Refuse(Cause, Option<&'s HeaderValue>),
    /// An empty response to a preflight request.
    Preflight,
    /// The status and the Location of an action's redirect.
    Redirect(u16, HeaderValue),
    /// The answer of a filter.
    Filter(FilterAnswer<'s>),
}

/// What a step needs of its caller.
#[derive(Debug)]
pub enum Need<'s, B> {
    /// Limit the body to this number of bytes.
    BodyLimit(u64),
    /// Choose the backend by the token of a persistent session.
    Session,
    /// Take one request from a bucket.
    Counter(&'s RateLimit),
    /// Look up the key of the request.
    ApiKey(&'s ApiKey),
    /// Check the password of the request.
    Password(&'s Password),
    /// Verify the token of the request.
    Token(&'s Token<B>),
    /// Open the session of the request, or take its login one step further.
    Login(&'s Login<B>),
    /// Ask an authorizer.
    Call(&'s Authorizer<B>),
    /// Send the request to a processor.
    Process(&'s Arc<Processor<B>>),
}

/// How far a request has come in its steps.
#[derive(Debug, Clone, Default)]
pub struct Run {
    position: usize,
    /// The groups of alternatives of which a step has passed.
    satisfied: u8,
    /// Whether the run has gone back to authentications that an address had lifted.
    has_returned: bool,
    /// Why an alternative could not check the credentials of the request.
    failure: Option<Cause>,
    /// The result of the last authentication.
    pub identity: Option<Arc<Identity>>,
}

impl Run {
    /// Runs steps until one of them answers, or has a need. Allocates only for filters that rewrite a request.
    #[inline]
    pub fn advance<'s, B>(
        &mut self,
        steps: Steps<'s, B>,
        head: &mut RequestHead<'_>,
        hooks: &mut Option<ResponseHooks<B>>,
    ) -> Flow<'s, B> {
        while let Some(step) = steps.get(self.position) {
            if matches!(step, Step::Alternative(of) if self.satisfied & of.group != 0) {
                self.position += 1;
                continue;
            }
            match step.on_request(head, self.identity.as_deref(), hooks) {
                Flow::Next => self.pass(steps),
                Flow::Respond(Reply::Refuse(..)) if self.try_next_alternative(steps) => {}
                Flow::Respond(Reply::Refuse(Cause::Forbidden, _))
                    if self.return_to_authentication(steps, head) => {}
                Flow::Respond(Reply::Refuse(cause, _))
                    if let Some(failure) = self.earlier_failure(cause) =>
                {
                    return refuse(failure);
                }
                flow => return flow,
            }
        }
        Flow::Next
    }

    /// With `satisfy: Any`, an allowed address lifts the authentications, so a rule for users cannot admit the request. Such a client
    /// then gets the alternatives of all other clients. Returns whether the run continues with them.
    #[cold]
    fn return_to_authentication<B>(&mut self, steps: Steps<'_, B>, head: &RequestHead<'_>) -> bool {
        let needs_identity = matches!(steps.get(self.position), Some(Step::Authorization(rules)) if rules.needs_identity());
        let earlier = steps.inherited.iter().take(self.position).enumerate();
        let alternatives = earlier.filter_map(|(position, step)| match step {
            Step::Alternative(alternative) => Some((position, alternative)),
            _ => None,
        });
        let is_lifted = |group: u8| {
            let mut all = alternatives.clone();
            all.any(|(_, one)| {
                one.group == group
                    && matches!(&one.step, Step::Addresses(rules) if rules.admits(head.client))
            })
        };
        let mut authentications = alternatives
            .clone()
            .filter(|(_, one)| !matches!(one.step, Step::Addresses(_)));
        let lifted = authentications.find(|(_, one)| is_lifted(one.group));
        let Some((position, first)) = lifted.filter(|_| needs_identity && !self.has_returned)
        else {
            return false;
        };
        (self.position, self.has_returned) = (position, true);
        self.satisfied &= !first.group;
        true
    }

    /// The step at which the request waits or has ended, if a policy has it.
    pub fn inherited_step<'s, B>(&self, steps: Steps<'s, B>) -> Option<&'s Step<B>> {
        steps.inherited.get(self.position).map(Step::without_group)
    }

    /// The current step has passed.
    pub fn pass<B>(&mut self, steps: Steps<'_, B>) {
        if let Some(Step::Alternative(alternative)) = steps.get(self.position) {
            self.satisfied |= alternative.group;
            self.failure = None;
        }
        self.position += 1;
    }

    /// The current step has authenticated the request. The backend gets the headers of the identity.
    pub fn pass_as<B>(
        &mut self,
        steps: Steps<'_, B>,
        identity: Arc<Identity>,
        head: &mut RequestHead<'_>,
    ) {
        let kept = steps
            .inherited
            .iter()
            .take(self.position)
            .rev()
            .find_map(|step| match step {
                Step::KeepHeaders(names) => Some(&**names),
                _ => None,
            });
        let is_kept = |name: &HeaderName| {
            kept.unwrap_or_default()
                .iter()
                .any(|other| is_alias(other.as_str(), name.as_str()))
        };
        for (name, value) in identity.headers.iter().filter(|(name, _)| !is_kept(name)) {
            head.set(name, value.clone());
        }
        self.identity = Some(identity);
        self.pass(steps);
    }

    /// The alternatives of the current step that have refused the request.
    pub fn earlier_alternatives<'s, B>(
        &self,
        steps: Steps<'s, B>,
    ) -> impl Iterator<Item = &'s Step<B>> + use<'s, B> {
        let group = match steps.get(self.position) {
            Some(Step::Alternative(current)) => current.group,
            _ => 0,
        };
        steps
            .inherited
            .iter()
            .take(self.position)
            .filter_map(move |step| match step {
                Step::Alternative(earlier) if earlier.group == group => Some(&earlier.step),
                _ => None,
            })
    }

    /// The current step could not check the credentials, for example because its issuer is down.
    pub fn note_failure(&mut self, cause: Cause) {
        self.failure = Some(cause);
    }

    /// The failure of an earlier alternative, if it replaces this refusal. After 401, a client would discard credentials that may be valid.
    pub fn earlier_failure(&self, refusal: Cause) -> Option<Cause> {
        self.failure.filter(|_| refusal == Cause::Unauthenticated)
    }

    /// The current step has refused the request. Returns whether a later step can still admit it; the run then continues.
    pub fn try_next_alternative<B>(&mut self, steps: Steps<'_, B>) -> bool {
        let has_more =
            matches!(steps.get(self.position), Some(Step::Alternative(of)) if !of.is_last);
        self.position += usize::from(has_more);
        has_more
    }
}

impl<'s, B> Steps<'s, B> {
    #[inline]
    fn get(self, position: usize) -> Option<&'s Step<B>> {
        match position.checked_sub(self.inherited.len()) {
            None => self.inherited.get(position),
            Some(position) => self.own.get(position),
        }
    }
}

impl<B> Step<B> {
    /// The step inside a [`Step::Alternative`]; any other step unchanged.
    pub fn without_group(&self) -> &Self {
        match self {
            Self::Alternative(alternative) => &alternative.step,
            step => step,
        }
    }

    /// The filter, if it is one that needs only the head.
    #[inline]
    pub fn filter(&self) -> Option<&CompiledFilter> {
        match self {
            Self::Filter(filter) => Some(filter),
            _ => None,
        }
    }

    /// The steps for the filters of a rule or a listener, in their order.
    #[deny(
        clippy::wildcard_enum_match_arm,
        clippy::match_wildcard_for_single_variants
    )]
    pub(crate) fn of_filters(
        filters: Vec<Filter>,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Vec<Self>, InvalidValue> {
        let steps = filters.into_iter().map(|filter| {
            Ok(match filter {
                Filter::ExternalAuth(spec) => {
                    Self::ExternalAuth(Arc::new(Authorizer::of_filter(*spec, make_backend)))
                }
                Filter::BodyLimit(bytes) => Self::BodyLimit(bytes),
                Filter::Actions(actions) => Self::Actions(Actions::compile(actions)?),
                Filter::RequestHeaders(_)
                | Filter::ResponseHeaders(_)
                | Filter::Redirect(_)
                | Filter::Rewrite(_)
                | Filter::Fail(_)
                | Filter::Cors(_)
                | Filter::Mirror(_)
                | Filter::SessionPersistence(_)
                | Filter::BodyMatch(_)
                | Filter::DirectResponse(_)
                | Filter::PathRewrite { .. }
                | Filter::WhileAsleep { .. } => Self::Filter(compile_filter(filter)?),
            })
        });
        steps.collect()
    }

    fn on_request<'s>(
        &'s self,
        head: &mut RequestHead<'_>,
        identity: Option<&Identity>,
        hooks: &mut Option<ResponseHooks<B>>,
    ) -> Flow<'s, B> {
        let require = |holds: bool, cause| match holds {
            true => Flow::Next,
            false => refuse(cause),
        };
        match self {
            Self::Filter(filter) => match head.apply_filter(filter) {
                Ok(None) => Flow::Next,
                Ok(Some(answer)) => Flow::Respond(Reply::Filter(answer)),
                Err(cause) => refuse(cause),
            },
            Self::Actions(actions) => actions.on_request(head, |edits| {
                hooks.get_or_insert_default().edits.extend(edits);
            }),
            Self::BodyLimit(bytes) => Flow::Need(Need::BodyLimit(*bytes)),
            Self::ExternalAuth(authorizer) => authorizer.on_request(),
            Self::Processor(processor) => processor.on_request(),
            Self::Session => Flow::Need(Need::Session),
            Self::Fail => refuse(Cause::PolicyFailed),
            Self::ErrorPages(pages) => {
                hooks.get_or_insert_default().pages = Some(error_pages::Pages::new(pages, head));
                Flow::Next
            }
            Self::Compression(compression) => {
                hooks.get_or_insert_default().compression = Some(compression.negotiate(head));
                Flow::Next
            }
            Self::ResponseHeaders(changes) => {
                hooks.get_or_insert_default().headers = Some(Arc::clone(changes));
                Flow::Next
            }
            Self::DefaultHeaders(headers) => {
                hooks.get_or_insert_default().default_headers = Some(Arc::clone(headers));
                Flow::Next
            }
            Self::RemoveHeaders(names) => {
                names.iter().for_each(|name| head.remove(name));
                Flow::Next
            }
            Self::KeepHeaders(_) => Flow::Next,
            Self::Cors(cors) => {
                cors_response::on_request(cors, head, &mut hooks.get_or_insert_default().cors)
            }
            Self::Addresses(rules) => require(rules.admits(head.client), Cause::AddressDenied),
            Self::DeniedAddresses(rules) => {
                require(!rules.denies(head.client), Cause::AddressDenied)
            }
            Self::Csrf(csrf) => require(csrf.admits(head), Cause::CrossSite),
            Self::RateLimit(limit) => limit.on_request(head),
            Self::Concurrency(limit) => limit.admit(head.client).map_or_else(refuse, |permit| {
                if let Some(mut permit) = permit {
                    let held = &mut hooks.get_or_insert_default().permit;
                    permit.earlier = held.take();
                    *held = Some(permit);
                }
                Flow::Next
            }),
            Self::ApiKey(key) => key.on_request(head),
            Self::Password(password) => password.on_request(head),
            Self::Token(token) => token.on_request(head, token.spec.is_optional),
            Self::Login(login) => login.on_request(head),
            Self::Authorization(rules) => require(rules.allows(head, identity), Cause::Forbidden),
            Self::Alternative(alternative) => match &alternative.step {
                // An optional token that is absent must not lift the other steps of its group.
                Self::Token(token) => token.on_request(head, false),
                step => step.on_request(head, identity, hooks),
            },
        }
    }
}

fn refuse<'s, B>(cause: Cause) -> Flow<'s, B> {
    Flow::Respond(Reply::Refuse(cause, None))
}

/// Names a part of a policy in caches and between shards. It is equal in all processes, and a tenant cannot choose that of another.
pub(crate) fn stable_id(of: &impl minicbor::Encode<()>) -> [u8; 32] {
    blake3::hash(&api_snapshot::encode(of)).into()
}

/// As [`stable_id`], for ids in datagrams and cookies.
pub(crate) fn short_id(of: &impl minicbor::Encode<()>) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = stable_id(of);
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

/// The caller's handle for a backend that a policy calls; `None` without a valid reference.
fn called_backend<B>(
    target: Option<&BackendTarget>,
    make_backend: &mut MakeBackend<'_, B>,
) -> Option<B> {
    Some(make_backend(
        target?.key()?,
        RouteKind::HttpRoute,
        target?.tls(),
    ))
}
