//! From the policies above a rule to its steps. This file has the order of the steps.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use api_snapshot::config::{PolicyField, Precedence, Retry, Timeouts};

use super::PolicyEntry;
use super::field::{Effect, Field};
use crate::step::{Alternative, Cors, LimitStage, Step};

/// The fields in effect for a rule or a listener.
#[derive(Debug)]
pub struct Policies<B> {
    /// In the order of their names.
    pub fields: Box<[Arc<Field<B>>]>,
    /// They run before those of the rule.
    pub steps: Box<[Step<B>]>,
    /// Whether backends trust headers that a policy sets. Some servers merge trailers into the headers.
    pub has_identity_headers: bool,
    /// The namespaces of the fields that use claims. A session must cover them.
    pub claim_namespaces: Box<[String]>,
}

/// The position of the last step before the authentications.
const BY_CLIENT: u8 = 5;
/// The position of the last step that uses the identity.
const BY_IDENTITY: u8 = 11;

/// The position of a step among those of the policies.
fn position<B>(step: &Step<B>) -> u8 {
    match step {
        // These three only prepare, and must also apply to refusals.
        Step::ErrorPages(_) | Step::Compression(_) | Step::RemoveHeaders(_) => 0,
        Step::Fail => 1,
        // A preflight request has no credentials, and a script can read a refusal only with these headers.
        Step::Cors(_) => 2,
        Step::Addresses(_) | Step::DeniedAddresses(_) => 3,
        Step::Csrf(_) => 4,
        Step::RateLimit(limit) => match limit.stage() {
            // Before the passwords, whose checks are expensive.
            LimitStage::ByClient => BY_CLIENT,
            LimitStage::ByIdentity => BY_IDENTITY,
            LimitStage::ForAll => 12,
        },
        // Of alternatives, the last one refuses. So a browser gets the dialogue or the redirect.
        Step::ApiKey(_) => 6,
        Step::Token(_) => 7,
        Step::Password(_) => 8,
        Step::Login(_) => 9,
        Step::Authorization(_) => 10,
        Step::BodyLimit(_) => 13,
        Step::ExternalAuth(_) | Step::Filter(_) | Step::Session => 14,
        Step::Alternative(alternative) => position(&alternative.step),
    }
}

impl<B: Clone> Policies<B> {
    /// Takes each field from the entry with the highest precedence. `own_cors`, the filter of the rule, loses only to Overrides.
    pub(super) fn merge(entries: &[&PolicyEntry<B>], own_cors: Option<&Arc<Cors>>) -> Self {
        let mut winners = BTreeMap::new();
        for entry in entries {
            let set = entry.fields.iter().map(|field| (field.name, Some(field)));
            let disabled = entry.disabled.iter().map(|name| (name.as_str(), None));
            let disabled = disabled.filter(|(name, _)| *name != PolicyField::Failed.name());
            for (name, field) in set.chain(disabled) {
                let overrides = field.is_some_and(|field| field.overrides);
                let claim = Precedence::new(
                    &entry.key.0,
                    entry.created_at,
                    entry.target.level(),
                    overrides,
                );
                let best = winners.entry(name).or_insert((claim, field));
                if claim < best.0 {
                    *best = (claim, field);
                }
            }
        }
        let is_replaced =
            |field: &Field<B>| field.name == "cors" && own_cors.is_some() && !field.overrides;
        let fields = winners.into_values().filter_map(|(_, field)| field);
        let fields: Box<[_]> = fields
            .filter(|field| !is_replaced(field))
            .cloned()
            .collect();
        // Also those of replaced and disabled fields: the backend of such a rule may trust them too.
        let all = entries.iter().flat_map(|entry| &entry.fields);
        let mut removed = Vec::from_iter(all.flat_map(|field| field.identity_headers()));
        removed.sort_by(|a, b| a.as_str().cmp(b.as_str()));
        removed.dedup();
        let has_identity_headers = !removed.is_empty();
        let mut steps = with_groups(&fields);
        steps.extend(has_identity_headers.then(|| (Step::RemoveHeaders(removed.into()), 0)));
        if fields.iter().all(|field| field.name != "cors") {
            steps.extend(own_cors.map(|cors| (Step::Cors(Arc::clone(cors)), 0)));
        }
        let deferred = deferred_authentications(&fields);
        steps.sort_by_key(|(step, _)| match position(step) {
            own if deferred.contains(&own) => (BY_IDENTITY, own),
            own => (own, 0),
        });
        let steps = steps
            .iter()
            .enumerate()
            .map(|(at, (step, group))| match group {
                0 => step.clone(),
                _ => Step::Alternative(Arc::new(Alternative {
                    step: step.clone(),
                    group: *group,
                    is_last: steps[at + 1..].iter().all(|(_, other)| other != group),
                })),
            });
        let with_claims = fields
            .iter()
            .filter(|field| field.steps().iter().any(Step::uses_claims));
        Self {
            claim_namespaces: with_claims
                .map(|field| field.policy.namespace.clone())
                .collect(),
            steps: steps.collect(),
            fields,
            has_identity_headers,
        }
    }
}

/// The positions of the authentications that must wait until the enforced fields have used the identity.
///
/// Each authentication replaces the identity. The owner of a route could otherwise add users of their own, and pass an enforced
/// `authorization` or rate limit under any name.
fn deferred_authentications<B>(fields: &[Arc<Field<B>>]) -> Vec<u8> {
    let steps = |overrides| {
        let fields = fields
            .iter()
            .filter(move |field| field.overrides == overrides);
        fields.flat_map(|field| field.steps())
    };
    let authenticates = |step: &Step<B>| {
        matches!(
            step,
            Step::ApiKey(_) | Step::Token(_) | Step::Password(_) | Step::Login(_)
        )
    };
    let uses_identity = |step: &Step<B>| match step {
        Step::Authorization(authorization) => authorization.needs_identity(),
        Step::RateLimit(limit) => limit.stage() == LimitStage::ByIdentity,
        _ => false,
    };
    let is_enforced = steps(true).any(authenticates) && steps(true).any(uses_identity);
    let deferred = steps(false).filter(|step| is_enforced && authenticates(step));
    deferred.map(position).collect()
}

/// The steps of the fields, each with the bit of its group of alternatives, or 0.
///
/// `satisfy: Any` groups only the fields of its own policy, so that it lifts nothing inherited. `jwt` and `oidc` are a group by
/// default: programs have tokens, and browsers have sessions.
fn with_groups<B: Clone>(fields: &[Arc<Field<B>>]) -> Vec<(Step<B>, u8)> {
    let can_admit = |field: &Field<B>| match field.steps() {
        [Step::Addresses(rules)] => rules.has_allow_list(),
        steps => matches!(
            steps,
            [Step::ApiKey(_)
                | Step::Token(_)
                | Step::Password(_)
                | Step::Login(_)
                | Step::ExternalAuth(_)]
        ),
    };
    let named = |name| fields.iter().find(|field| field.name == name);
    let has_pair = matches!((named("jwt"), named("oidc")), (Some(jwt), Some(oidc))
        if jwt.policy == oidc.policy && !jwt.needs_only_one);
    // Six fields can admit a client, so the bits suffice.
    let mut groups = Vec::new();
    let mut steps = Vec::new();
    for field in fields {
        let is_paired = has_pair && matches!(field.name, "jwt" | "oidc");
        let has_other = || {
            let mut own = fields.iter().filter(|other| other.policy == field.policy);
            own.any(|other| other.name != field.name && can_admit(other))
        };
        let mut group = 0;
        if is_paired || field.needs_only_one && can_admit(field) && has_other() {
            let known = groups.iter().position(|policy| *policy == &field.policy);
            group = 1 << known.unwrap_or(groups.len());
            groups.extend(known.is_none().then_some(&field.policy));
            if let [Step::Addresses(rules)] = field.steps() {
                steps.push((Step::DeniedAddresses(Arc::clone(rules)), 0));
            }
        }
        steps.extend(field.steps().iter().map(|step| (step.clone(), group)));
    }
    steps
}

impl<B> Policies<B> {
    /// The time limits of a rule with these policies, and its idle limit in milliseconds. Its own limits lose only to Overrides.
    pub fn timeouts<'a>(&'a self, own: &'a Timeouts) -> (&'a Timeouts, Option<u64>) {
        let found = self.fields.iter().find_map(|field| match &field.effect {
            Effect::Timeouts(timeouts) => Some((timeouts, field.overrides)),
            _ => None,
        });
        let Some((timeouts, overrides)) = found else {
            return (own, None);
        };
        let none = Timeouts::default();
        let applies = timeouts.total != none && (overrides || *own == none);
        (
            if applies { &timeouts.total } else { own },
            timeouts.idle_ms,
        )
    }

    /// The `retry` of a rule with these policies. Its own one loses only to Overrides.
    pub fn retry<'a>(&'a self, own: Option<&'a Retry>) -> Option<&'a Retry> {
        let found = self.fields.iter().find_map(|field| match &field.effect {
            Effect::Retry(retry) if field.overrides || own.is_none() => Some(retry),
            _ => None,
        });
        found.or(own)
    }

    /// Whether a client may open a connection that does not carry HTTP. Of all fields, only `clientIPs` can apply to it.
    pub fn admits_connection(&self, client: IpAddr) -> bool {
        self.fields.iter().all(|field| match field.steps() {
            [Step::Addresses(rules)] => rules.admits(client),
            steps => !matches!(steps, [Step::Fail]),
        })
    }

    /// The step of `clientIPs` if no rule can lift it. It can then run before the filters of the listener.
    pub fn enforced_addresses(&self) -> &[Step<B>] {
        let mut fields = self.fields.iter();
        let found = fields
            .find(|field| field.name == "clientIPs" && field.overrides && !field.needs_only_one);
        found.map_or(&[], |field| field.steps())
    }

    /// The steps that need no identity. They also protect the callback of a login.
    pub fn before_authentication(&self) -> &[Step<B>] {
        let early = self
            .steps
            .iter()
            .take_while(|step| position(step) <= BY_CLIENT);
        &self.steps[..early.count()]
    }

    /// Whether a step answers preflight requests.
    pub fn has_cors(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Cors(_)))
    }

    pub(super) fn has_same_fields(&self, other: &Self) -> bool {
        fn removed<B>(policies: &Policies<B>) -> Option<&[http::HeaderName]> {
            policies.steps.iter().find_map(|step| match step {
                Step::RemoveHeaders(names) => Some(&**names),
                _ => None,
            })
        }
        self.fields
            .iter()
            .map(Arc::as_ptr)
            .eq(other.fields.iter().map(Arc::as_ptr))
            && removed(self) == removed(other)
    }
}
