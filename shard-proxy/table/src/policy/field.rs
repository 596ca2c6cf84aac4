//! Compiles one field of a policy.

use std::sync::Arc;

use api::ObjectKey;
use api_snapshot::config::{
    HeaderChanges, PolicyField, PolicyTarget, PolicyTimeouts, Retry, Strategy, TargetLevel,
};
use http::HeaderName;

use crate::filter::{compile_headers, header_name};
use crate::invalid::InvalidValue;
use crate::step::{
    AddressRules, ApiKey, Authorization, Authorizer, Compression, Concurrency, Cors, Csrf, Login,
    MakeBackend, Page, Password, Processor, RateLimit, Step, Token,
};

/// A field of a policy for one target.
#[derive(Debug)]
pub struct Field<B> {
    /// Its name in the spec.
    pub name: &'static str,
    /// Its value in one line.
    pub summary: String,
    /// The policy that sets it.
    pub policy: ObjectKey,
    /// How it combines with the same field of other policies.
    pub strategy: Strategy,
    /// That of its target.
    pub(super) level: TargetLevel,
    /// Whether the policy has `satisfy: Any`.
    pub needs_only_one: bool,
    pub(super) effect: Effect<B>,
}

/// What a field does.
#[derive(Debug)]
pub(super) enum Effect<B> {
    Steps(Vec<Step<B>>),
    Timeouts(PolicyTimeouts),
    Retry(Retry),
}

impl<B> Effect<B> {
    pub(super) fn compile(
        field: PolicyField,
        policy: &ObjectKey,
        target: &PolicyTarget,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        let step = match field {
            PolicyField::Timeouts(timeouts) => return Ok(Self::Timeouts(timeouts)),
            PolicyField::Retry(retry) => return Ok(Self::Retry(retry)),
            PolicyField::RateLimits(limits) => {
                let compile = |spec| {
                    Ok(Step::RateLimit(Arc::new(RateLimit::compile(
                        spec, policy, target,
                    )?)))
                };
                return limits
                    .into_iter()
                    .map(compile)
                    .collect::<Result<_, _>>()
                    .map(Self::Steps);
            }
            PolicyField::Processors(specs) => {
                let compile = |spec| {
                    Step::Processor(Arc::new(Processor::compile(spec, policy, make_backend)))
                };
                return Ok(Self::Steps(specs.into_iter().map(compile).collect()));
            }
            PolicyField::ClientAddresses(spec) => {
                Step::Addresses(Arc::new(AddressRules::compile(&spec)?))
            }
            PolicyField::Failed => Step::Fail,
            PolicyField::Cors(spec) => Step::Cors(Arc::new(Cors::compile(spec)?)),
            PolicyField::Csrf(trusted_origins) => Step::Csrf(Arc::new(Csrf { trusted_origins })),
            PolicyField::ApiKey(spec) => Step::ApiKey(Arc::new(ApiKey::compile(spec)?)),
            PolicyField::BasicAuth(spec) => Step::Password(Arc::new(Password::compile(spec)?)),
            PolicyField::Jwt(spec) => Step::Token(Arc::new(Token::compile(
                spec,
                &policy.namespace,
                make_backend,
            )?)),
            PolicyField::Oidc(spec) => {
                Step::Login(Arc::new(Login::compile(*spec, policy, make_backend)?))
            }
            PolicyField::Authorization(spec) => Step::Authorization(Arc::new(Authorization(spec))),
            PolicyField::ExtAuth(spec) => Step::ExternalAuth(Arc::new(Authorizer::of_policy(
                *spec,
                policy,
                make_backend,
            )?)),
            PolicyField::Concurrency(spec) => {
                Step::Concurrency(Arc::new(Concurrency::compile(spec)?))
            }
            PolicyField::BodyLimit(bytes) => Step::BodyLimit(bytes),
            PolicyField::Compression(spec) => Step::Compression(Arc::new(Compression(spec))),
            PolicyField::ResponseHeaders(changes) => {
                Step::ResponseHeaders(Arc::new(compile_headers(changes)?))
            }
            PolicyField::DefaultHeaders(set) => {
                let headers = compile_headers(HeaderChanges {
                    set,
                    ..HeaderChanges::default()
                })?;
                Step::DefaultHeaders(headers.set.into())
            }
            PolicyField::RemovedHeaders(names) => Step::RemoveHeaders(
                names
                    .into_iter()
                    .map(header_name)
                    .collect::<Result<_, _>>()?,
            ),
            PolicyField::ErrorPages(pages) => Step::ErrorPages(
                pages
                    .into_iter()
                    .map(|page| Page::compile(page, make_backend))
                    .collect::<Result<_, _>>()?,
            ),
        };
        Ok(Self::Steps(vec![step]))
    }
}

impl<B> Field<B> {
    /// What it does with a request.
    pub fn steps(&self) -> &[Step<B>] {
        match &self.effect {
            Effect::Steps(steps) => steps,
            Effect::Timeouts(_) | Effect::Retry(_) => &[],
        }
    }

    /// Whether it wins over the settings of a rule.
    pub fn overrides(&self) -> bool {
        self.strategy == Strategy::Overrides
    }

    /// Whether a step of the merged policies comes from it.
    pub fn is_source_of(&self, step: &Step<B>) -> bool {
        self.steps().iter().any(|own| match (own, step) {
            (Step::Addresses(own), Step::Addresses(other) | Step::DeniedAddresses(other)) => {
                Arc::ptr_eq(own, other)
            }
            (Step::Csrf(own), Step::Csrf(other)) => Arc::ptr_eq(own, other),
            (Step::RateLimit(own), Step::RateLimit(other)) => Arc::ptr_eq(own, other),
            (Step::Concurrency(own), Step::Concurrency(other)) => Arc::ptr_eq(own, other),
            (Step::ApiKey(own), Step::ApiKey(other)) => Arc::ptr_eq(own, other),
            (Step::Password(own), Step::Password(other)) => Arc::ptr_eq(own, other),
            (Step::Token(own), Step::Token(other)) => Arc::ptr_eq(own, other),
            (Step::Login(own), Step::Login(other)) => Arc::ptr_eq(own, other),
            (Step::Authorization(own), Step::Authorization(other)) => Arc::ptr_eq(own, other),
            (Step::ExternalAuth(own), Step::ExternalAuth(other)) => Arc::ptr_eq(own, other),
            (Step::Processor(own), Step::Processor(other)) => Arc::ptr_eq(own, other),
            (Step::BodyLimit(own), Step::BodyLimit(other)) => own == other,
            // The other fields come from only one policy.
            _ => std::mem::discriminant(own) == std::mem::discriminant(step),
        })
    }

    /// The headers in which it tells backends who the client is.
    pub(super) fn identity_headers(&self) -> Vec<HeaderName> {
        let of_claims = |(_, name): &(String, HeaderName)| name.clone();
        match self.steps() {
            [Step::ApiKey(key)] => Vec::from_iter(key.user_header.clone()),
            [Step::Password(password)] => Vec::from_iter(password.user_header.clone()),
            [Step::Token(token)] => token
                .providers
                .iter()
                .flat_map(|(_, headers)| &headers.0)
                .map(of_claims)
                .collect(),
            [Step::Login(login)] => login.headers.0.iter().map(of_claims).collect(),
            [Step::ExternalAuth(authorizer)] => authorizer
                .identity_headers()
                .filter_map(|name| name.parse().ok())
                .collect(),
            _ => Vec::new(),
        }
    }
}
