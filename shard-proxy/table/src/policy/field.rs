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
    AddressRules, ApiKey, Authorization, Authorizer, Compression, Concurrency, Cors, Credential,
    Csrf, Login, MakeBackend, Page, Password, Processor, RateLimit, Step, Token,
};

/// A field of a policy for one target.
#[derive(Debug)]
pub struct Field<B> {
    /// Its name in the spec.
    pub name: &'static str,
    /// Its value in one line.
    pub summary: String,
    /// That line with the units that users write, if it differs.
    pub written_summary: Option<String>,
    /// The policy that sets it.
    pub policy: ObjectKey,
    /// How it combines with the same field of other policies.
    pub strategy: Strategy,
    /// That of its target.
    pub(super) level: TargetLevel,
    /// Whether the policy has `satisfy: Any`.
    pub needs_only_one: bool,
    /// See [`PolicyField::is_enforced_by_each_level`].
    pub(super) is_enforced_by_each_level: bool,
    /// See [`PolicyField::applies_to_connections`].
    pub applies_to_connections: bool,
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
        self.steps().iter().any(|own| match own {
            Step::Addresses(own) => matches!(
                step,
                Step::Addresses(other) | Step::DeniedAddresses(other) if Arc::ptr_eq(own, other)
            ),
            Step::Csrf(own) => {
                matches!(step, Step::Csrf(other) if Arc::ptr_eq(own, other))
            }
            Step::RateLimit(own) => {
                matches!(step, Step::RateLimit(other) if Arc::ptr_eq(own, other))
            }
            Step::Concurrency(own) => {
                matches!(step, Step::Concurrency(other) if Arc::ptr_eq(own, other))
            }
            Step::ApiKey(own) => {
                matches!(step, Step::ApiKey(other) if Arc::ptr_eq(own, other))
            }
            Step::Password(own) => {
                matches!(step, Step::Password(other) if Arc::ptr_eq(own, other))
            }
            Step::Token(own) => {
                matches!(step, Step::Token(other) if Arc::ptr_eq(own, other))
            }
            Step::Login(own) => {
                matches!(step, Step::Login(other) if Arc::ptr_eq(own, other))
            }
            Step::Authorization(own) => {
                matches!(step, Step::Authorization(other) if Arc::ptr_eq(own, other))
            }
            Step::ExternalAuth(own) => {
                matches!(step, Step::ExternalAuth(other) if Arc::ptr_eq(own, other))
            }
            Step::Processor(own) => {
                matches!(step, Step::Processor(other) if Arc::ptr_eq(own, other))
            }
            Step::BodyLimit(own) => matches!(step, Step::BodyLimit(other) if own == other),
            // These come from only one policy, or decide about no request.
            Step::Fail
            | Step::Cors(_)
            | Step::ErrorPages(_)
            | Step::Compression(_)
            | Step::ResponseHeaders(_)
            | Step::DefaultHeaders(_)
            | Step::RemoveHeaders(_) => std::mem::discriminant(own) == std::mem::discriminant(step),
            // No field compiles to these.
            Step::Filter(_)
            | Step::Actions(_)
            | Step::Session
            | Step::KeepHeaders(_)
            | Step::DeniedAddresses(_)
            | Step::Alternative(_) => false,
        })
    }

    /// Whether it is `cors`, which competes with the filter CORS of a rule.
    pub fn is_cors(&self) -> bool {
        matches!(self.steps(), [Step::Cors(_)])
    }

    /// Whether `satisfy: Any` applies to this field.
    pub fn is_subject_to_satisfy(&self) -> bool {
        self.can_admit() || self.is_address_list()
    }

    /// Whether it is `clientIPs`.
    pub(super) fn is_address_list(&self) -> bool {
        matches!(self.steps(), [Step::Addresses(_)])
    }

    /// Whether passing it lifts the other such fields of a policy with `satisfy: Any`.
    pub(super) fn can_admit(&self) -> bool {
        matches!(self.steps(), [step] if step.properties().can_admit)
    }

    /// What its authentications check.
    pub(super) fn credentials(&self) -> impl Iterator<Item = Credential> {
        self.steps()
            .iter()
            .filter_map(|step| step.properties().stage.credential())
    }

    /// The headers in which it tells backends who the client is.
    pub(super) fn identity_headers(&self) -> Vec<HeaderName> {
        self.steps()
            .iter()
            .flat_map(Step::identity_headers)
            .collect()
    }
}
