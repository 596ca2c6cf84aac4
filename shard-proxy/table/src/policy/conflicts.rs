//! Fields that are valid one by one, but cannot work in the merged policies of a rule.

use api_snapshot::config::{AuthorizationRule, CredentialPlace};

use super::{Field, Policies};
use crate::step::{Credential, LimitStage, Step};

/// What is wrong with a field.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Conflict {
    /// No authentication provides the user or the claims of this rule of `authorization`.
    RuleWithoutIdentity {
        /// Its position.
        rule: usize,
        /// Whether no other rule can allow a request.
        admits_no_one: bool,
    },
    /// No authentication provides the user or the claim of the limit at this position.
    LimitWithoutIdentity(usize),
    /// The limit at this position counts by a header that an authentication sets only later.
    LimitByIdentityHeader(usize, String),
    /// `basicAuth` needs the header Authorization, and so does this token.
    TokenBesidePassword,
}

impl<B> Policies<B> {
    /// Each conflict with its field.
    pub fn conflicts(&self) -> Vec<(&Field<B>, Conflict)> {
        let credentials = || self.fields.iter().flat_map(|field| field.credentials());
        let has_claims = credentials().any(Credential::provides_claims);
        let has_user = credentials().next().is_some();
        let can_match = |rule: &AuthorizationRule| {
            (has_user || rule.users.is_empty())
                && (has_claims || rule.claims.is_empty() && rule.wildcard_claims.is_none())
        };
        let trusted = Vec::from_iter(
            self.fields
                .iter()
                .flat_map(|field| field.identity_headers()),
        );
        let mut conflicts = Vec::new();
        for field in &self.fields {
            let found = field.steps().iter().enumerate().filter_map(|(position, step)| match step {
                Step::Authorization(authorization) => {
                    let rules = &authorization.0.rules;
                    Some(Conflict::RuleWithoutIdentity {
                        rule: rules.iter().position(|rule| !can_match(rule))?,
                        admits_no_one: !authorization.0.allows_others && !rules.iter().any(|rule| rule.allows && can_match(rule)),
                    })
                }
                Step::RateLimit(limit) if limit.stage() == LimitStage::ByIdentity => {
                    let is_provided = if limit.claims().next().is_some() { has_claims } else { has_user };
                    (!is_provided).then_some(Conflict::LimitWithoutIdentity(position))
                }
                Step::RateLimit(limit) => {
                    let name = limit.headers().find(|name| trusted.contains(name))?;
                    Some(Conflict::LimitByIdentityHeader(position, name.to_string()))
                }
                Step::Token(token) => {
                    let is_authorization = |place: &CredentialPlace| matches!(place, CredentialPlace::Header { name, .. } if name == "authorization");
                    let is_required = !token.spec.is_optional && self.alternatives_of(field).is_none();
                    let needs_password = self.steps.iter().any(|step| matches!(step, Step::Password(_)));
                    (is_required && needs_password && token.spec.from.iter().all(is_authorization)).then_some(Conflict::TokenBesidePassword)
                }
                Step::Filter(_)
                | Step::Actions(_)
                | Step::BodyLimit(_)
                | Step::ExternalAuth(_)
                | Step::Processor(_)
                | Step::Session
                | Step::Fail
                | Step::ErrorPages(_)
                | Step::Compression(_)
                | Step::ResponseHeaders(_)
                | Step::DefaultHeaders(_)
                | Step::RemoveHeaders(_)
                | Step::KeepHeaders(_)
                | Step::Cors(_)
                | Step::Addresses(_)
                | Step::DeniedAddresses(_)
                | Step::Csrf(_)
                | Step::Concurrency(_)
                | Step::ApiKey(_)
                | Step::Password(_)
                | Step::Login(_)
                | Step::Alternative(_) => None,
            });
            conflicts.extend(found.map(|conflict| (&**field, conflict)));
        }
        conflicts
    }
}
