//! What the table must know about a step, to place it among the others and to protect its decision.
//!
//! Each match names all steps, so a new step does not compile until it is described here. These
//! functions run while a table is built, and the table keeps the results that requests need.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

use http::HeaderName;

use super::rate_limit::LimitStage;
use super::{Authorization, RateLimit, Step};
use crate::filter::CompiledFilter;

/// The result of [`Step::properties`].
///
/// Decide a new property for each step in that function. The compiler does not demand it: each step
/// that does not set the property gets its value from [`Properties::independent`].
pub(crate) struct Properties<'s> {
    pub(crate) stage: Stage,
    /// Whether it decides by the result of an authentication. The authentication of a less trusted
    /// owner must then not run before it.
    pub(crate) uses_identity: bool,
    /// The claims by which it decides. The session of a login must keep them.
    pub(crate) claims: Option<ClaimUse<'s>>,
    /// Whether it decides by the path, so that the backend must get the form of the path that the
    /// step has seen.
    pub(crate) depends_on_path: bool,
    /// Whether it needs the body or another service. It is read only for the filters of a rule,
    /// and is false for the steps that only policies have.
    pub(crate) needs_body_or_service: bool,
    /// Whether passing it lifts the other such steps of a policy with `satisfy: Any`.
    pub(crate) can_admit: bool,
}

/// The stages of the steps of policies, in the order in which they run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// These steps only prepare, and must also apply to refusals.
    Preparation,
    Failure,
    /// A preflight request has no credentials, and a script can read a refusal only with the
    /// headers of CORS.
    Preflight,
    Addresses,
    Origin,
    /// These limits precede the passwords, whose checks are expensive.
    LimitsByClient,
    Authentication(Credential),
    Authorization,
    LimitsByIdentity,
    LimitsForAll,
    BodyLimit,
    Authorizers,
}

/// What an authentication checks, in the order in which authentications run. Of alternatives, the
/// last one refuses. So a browser gets the dialogue or the redirect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Credential {
    ApiKey,
    Token,
    Password,
    Session,
}

/// A step that decides by claims.
#[derive(Clone, Copy)]
pub(crate) enum ClaimUse<'s> {
    /// It counts by their whole values.
    Limit(&'s RateLimit),
    /// It compares them with the values of its rules.
    Rules(&'s Authorization),
}

impl<B> Step<B> {
    /// When it runs, and what its decision depends on.
    pub(crate) fn properties(&self) -> Properties<'_> {
        match self {
            Self::ErrorPages(_)
            | Self::Compression(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemoveHeaders(_) => Properties::independent(Stage::Preparation),
            Self::Fail => Properties::independent(Stage::Failure),
            Self::Cors(_) => Properties::independent(Stage::Preflight),
            Self::Actions(actions) => Properties {
                depends_on_path: actions.answers_by_path(),
                ..Properties::independent(Stage::Preflight)
            },
            Self::Addresses(rules) => Properties {
                can_admit: rules.has_allow_list(),
                ..Properties::independent(Stage::Addresses)
            },
            Self::DeniedAddresses(_) => Properties::independent(Stage::Addresses),
            Self::Csrf(_) => Properties::independent(Stage::Origin),
            Self::Concurrency(_) => Properties::independent(Stage::LimitsByClient),
            Self::RateLimit(limit) => match limit.stage() {
                LimitStage::ByClient => Properties::independent(Stage::LimitsByClient),
                LimitStage::ByIdentity => Properties {
                    uses_identity: true,
                    claims: limit.claims().next().map(|_| ClaimUse::Limit(limit)),
                    ..Properties::independent(Stage::LimitsByIdentity)
                },
                LimitStage::ForAll => Properties::independent(Stage::LimitsForAll),
            },
            Self::ApiKey(_) => Properties::authentication(Credential::ApiKey),
            Self::Token(_) => Properties::authentication(Credential::Token),
            Self::Password(_) => Properties::authentication(Credential::Password),
            Self::Login(_) => Properties::authentication(Credential::Session),
            Self::Authorization(rules) => Properties {
                uses_identity: rules.needs_identity(),
                claims: rules.claims().next().map(|_| ClaimUse::Rules(rules)),
                depends_on_path: rules.has_paths(),
                ..Properties::independent(Stage::Authorization)
            },
            // It ends a round of authentications.
            Self::KeepHeaders(_) => Properties::independent(Stage::LimitsByIdentity),
            Self::BodyLimit(_) => Properties {
                needs_body_or_service: true,
                ..Properties::independent(Stage::BodyLimit)
            },
            Self::Processor(processor) => Properties {
                uses_identity: true,
                depends_on_path: processor.spec.is_enforced(),
                ..Properties::independent(Stage::Authorizers)
            },
            Self::ExternalAuth(_) => Properties {
                uses_identity: true,
                depends_on_path: true,
                needs_body_or_service: true,
                can_admit: true,
                ..Properties::independent(Stage::Authorizers)
            },
            // Only rules and listeners have these. Their steps are not sorted, so the stage is a
            // dummy value.
            Self::Session
            | Self::Filter(
                CompiledFilter::RequestHeaders(_)
                | CompiledFilter::ResponseHeaders(_)
                | CompiledFilter::Redirect(_)
                | CompiledFilter::Rewrite(_)
                | CompiledFilter::Fail(_)
                | CompiledFilter::PathRewrite(_)
                | CompiledFilter::DirectResponse(..),
            ) => Properties::independent(Stage::Authorizers),
            Self::Alternative(alternative) => alternative.step.properties(),
        }
    }

    /// The headers in which it tells backends who the client is. Those of a client are removed.
    pub(crate) fn identity_headers(&self) -> Vec<HeaderName> {
        let of_claim = |(_, name): &(String, HeaderName)| name.clone();
        match self {
            Self::ApiKey(key) => key.user_header.iter().cloned().collect(),
            Self::Password(password) => password.user_header.iter().cloned().collect(),
            Self::Token(token) => token
                .providers
                .iter()
                .flat_map(|(_, headers)| &headers.0)
                .map(of_claim)
                .collect(),
            Self::Login(login) => login.headers.0.iter().map(of_claim).collect(),
            Self::ExternalAuth(authorizer) => authorizer
                .identity_headers()
                .filter_map(|name| name.parse().ok())
                .collect(),
            Self::Alternative(alternative) => alternative.step.identity_headers(),
            Self::Filter(_)
            | Self::Actions(_)
            | Self::BodyLimit(_)
            | Self::Processor(_)
            | Self::Session
            | Self::Fail
            | Self::ErrorPages(_)
            | Self::Compression(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemoveHeaders(_)
            | Self::KeepHeaders(_)
            | Self::Cors(_)
            | Self::Addresses(_)
            | Self::DeniedAddresses(_)
            | Self::Csrf(_)
            | Self::RateLimit(_)
            | Self::Concurrency(_)
            | Self::Authorization(_) => Vec::new(),
        }
    }

    /// The headers in which a policy expects a key or a token. The access log omits their values.
    pub(crate) fn credential_headers(&self) -> Vec<&HeaderName> {
        match self {
            Self::ApiKey(key) => key.places.headers().collect(),
            Self::Token(token) => token.places.headers().collect(),
            Self::Alternative(alternative) => alternative.step.credential_headers(),
            Self::Filter(_)
            | Self::Actions(_)
            | Self::BodyLimit(_)
            | Self::ExternalAuth(_)
            | Self::Processor(_)
            | Self::Session
            | Self::Fail
            | Self::ErrorPages(_)
            | Self::Compression(_)
            | Self::ResponseHeaders(_)
            | Self::DefaultHeaders(_)
            | Self::RemoveHeaders(_)
            | Self::KeepHeaders(_)
            | Self::Cors(_)
            | Self::Addresses(_)
            | Self::DeniedAddresses(_)
            | Self::Csrf(_)
            | Self::RateLimit(_)
            | Self::Concurrency(_)
            | Self::Password(_)
            | Self::Login(_)
            | Self::Authorization(_) => Vec::new(),
        }
    }
}

impl Properties<'_> {
    /// A step that depends on neither the identity nor the path, and lifts no other step.
    const fn independent(stage: Stage) -> Self {
        Self {
            stage,
            uses_identity: false,
            claims: None,
            depends_on_path: false,
            needs_body_or_service: false,
            can_admit: false,
        }
    }

    const fn authentication(credential: Credential) -> Self {
        Self {
            can_admit: true,
            ..Self::independent(Stage::Authentication(credential))
        }
    }
}

impl Stage {
    /// What its steps check, if they authenticate.
    pub(crate) const fn credential(self) -> Option<Credential> {
        if let Self::Authentication(credential) = self {
            Some(credential)
        } else {
            None
        }
    }

    /// Whether its steps also apply to requests that cannot have an identity, such as the callback
    /// of a login.
    pub(crate) const fn precedes_authentication(self) -> bool {
        match self {
            Self::Preparation
            | Self::Failure
            | Self::Preflight
            | Self::Addresses
            | Self::Origin
            | Self::LimitsByClient => true,
            Self::Authentication(_)
            | Self::Authorization
            | Self::LimitsByIdentity
            | Self::LimitsForAll
            | Self::BodyLimit
            | Self::Authorizers => false,
        }
    }
}

impl Credential {
    /// Whether its identity has claims, and not only a user.
    pub(crate) const fn provides_claims(self) -> bool {
        match self {
            Self::Token | Self::Session => true,
            Self::ApiKey | Self::Password => false,
        }
    }

    /// Whether two such credentials in one policy are alternatives without `satisfy: Any`. Programs
    /// have tokens, and browsers have sessions.
    pub(crate) const fn is_alternative_by_default(self) -> bool {
        match self {
            Self::Token | Self::Session => true,
            Self::ApiKey | Self::Password => false,
        }
    }
}
