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
    /// The steps of `clientIPs` that no rule can lift. They can run before the filters of the listener.
    pub enforced_addresses: Box<[Step<B>]>,
    /// The namespaces of the fields that use claims. A session must cover them.
    pub claim_namespaces: Box<[String]>,
}

/// The position of the last step before the authentications.
const BY_CLIENT: u8 = 5;
const FIRST_AUTHENTICATION: u8 = 6;
const AUTHORIZATION: u8 = 10;
/// The position of the last step that uses the identity.
const BY_IDENTITY: u8 = 11;

/// The position of a step among those of the policies.
fn position<B>(step: &Step<B>) -> u8 {
    match step {
        // These three only prepare, and must also apply to refusals.
        Step::ErrorPages(_) | Step::Compression(_) | Step::RemoveHeaders(_) => 0,
        Step::KeepHeaders(_) => BY_IDENTITY,
        Step::Fail => 1,
        // A preflight request has no credentials, and a script can read a refusal only with these headers.
        Step::Cors(_) => 2,
        Step::Addresses(_) | Step::DeniedAddresses(_) => 3,
        Step::Csrf(_) => 4,
        Step::Concurrency(_) => BY_CLIENT,
        Step::RateLimit(limit) => match limit.stage() {
            // Before the passwords, whose checks are expensive.
            LimitStage::ByClient => BY_CLIENT,
            LimitStage::ByIdentity => BY_IDENTITY,
            LimitStage::ForAll => 12,
        },
        // Of alternatives, the last one refuses. So a browser gets the dialogue or the redirect.
        Step::ApiKey(_) => FIRST_AUTHENTICATION,
        Step::Token(_) => 7,
        Step::Password(_) => 8,
        Step::Login(_) => 9,
        Step::Authorization(_) => AUTHORIZATION,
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
                let best = winners
                    .entry((name, claim.layer(name)))
                    .or_insert((claim, field));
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
        steps.extend(
            has_identity_headers.then(|| Placed::alone(Step::RemoveHeaders(removed.into()))),
        );
        if fields.iter().all(|field| field.name != "cors") {
            steps.extend(own_cors.map(|cors| Placed::alone(Step::Cors(Arc::clone(cors)))));
        }
        let defers = must_defer(&steps);
        if defers {
            let enforced = fields.iter().filter(|field| field.overrides);
            steps.push(Placed::alone(Step::KeepHeaders(
                enforced
                    .flat_map(|field| field.identity_headers())
                    .collect(),
            )));
        }
        steps.sort_by_key(|placed| match position(&placed.step) {
            own @ FIRST_AUTHENTICATION..=BY_IDENTITY if defers && !placed.is_enforced => {
                (BY_IDENTITY, own)
            }
            own => (own, 0),
        });
        let steps = steps
            .iter()
            .enumerate()
            .map(|(at, Placed { step, group, .. })| match group {
                0 => step.clone(),
                _ => Step::Alternative(Arc::new(Alternative {
                    step: step.clone(),
                    group: *group,
                    is_last: steps[at + 1..].iter().all(|other| other.group != *group),
                })),
            });
        let with_claims = fields
            .iter()
            .filter(|field| field.steps().iter().any(Step::uses_claims));
        let lists = fields
            .iter()
            .filter(|field| field.name == "clientIPs" && field.overrides && !field.needs_only_one);
        Self {
            enforced_addresses: lists.flat_map(|field| field.steps()).cloned().collect(),
            claim_namespaces: with_claims
                .map(|field| field.policy.namespace.to_string())
                .collect(),
            steps: steps.collect(),
            fields,
            has_identity_headers,
        }
    }
}

/// A step before the steps are sorted.
struct Placed<B> {
    step: Step<B>,
    /// The bit of its group of alternatives, or 0.
    group: u8,
    /// Whether no policy below can replace it.
    is_enforced: bool,
}

impl<B> Placed<B> {
    /// A step without alternatives, which is never deferred.
    fn alone(step: Step<B>) -> Self {
        Self {
            step,
            group: 0,
            is_enforced: true,
        }
    }
}

/// Whether the authentications that are not enforced, and the steps that use their result, must follow the enforced ones.
///
/// Each authentication replaces the identity. The owner of a route could otherwise add users of their own, and pass an enforced
/// `authorization`, rate limit or authorizer under any name.
fn must_defer<B>(steps: &[Placed<B>]) -> bool {
    let has = |is_enforced, is: fn(&Step<B>) -> bool| {
        steps
            .iter()
            .any(|placed| placed.is_enforced == is_enforced && is(&placed.step))
    };
    let uses_identity = |step: &Step<B>| match step {
        Step::Authorization(authorization) => authorization.needs_identity(),
        Step::RateLimit(limit) => limit.stage() == LimitStage::ByIdentity,
        Step::ExternalAuth(_) => true,
        _ => false,
    };
    has(true, authenticates) && has(true, uses_identity) && has(false, authenticates)
}

fn authenticates<B>(step: &Step<B>) -> bool {
    (FIRST_AUTHENTICATION..AUTHORIZATION).contains(&position(step))
}

/// The steps of the fields.
///
/// `satisfy: Any` groups only the fields of its own policy, so that it lifts nothing inherited. `jwt` and `oidc` are a group by
/// default: programs have tokens, and browsers have sessions.
fn with_groups<B: Clone>(fields: &[Arc<Field<B>>]) -> Vec<Placed<B>> {
    let can_admit = |field: &Field<B>| match field.steps() {
        [Step::Addresses(rules)] => rules.has_allow_list(),
        [step] => authenticates(step) || matches!(step, Step::ExternalAuth(_)),
        _ => false,
    };
    let named = |name| fields.iter().find(|field| field.name == name);
    let has_pair = matches!((named("jwt"), named("oidc")), (Some(jwt), Some(oidc))
        if jwt.policy == oidc.policy && !jwt.needs_only_one);
    // Each group has one of the five fields that check credentials, so the bits suffice.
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
                steps.push(Placed::alone(Step::DeniedAddresses(Arc::clone(rules))));
            }
        }
        steps.extend(field.steps().iter().map(|step| Placed {
            step: step.clone(),
            group,
            is_enforced: field.overrides,
        }));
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

    /// The steps that need no identity. They also protect the callback of a login.
    pub fn before_authentication(&self) -> &[Step<B>] {
        let early = self
            .steps
            .iter()
            .take_while(|step| position(step) <= BY_CLIENT);
        &self.steps[..early.count()]
    }

    /// The group of a field, if a request must pass only one field of that group.
    pub fn alternatives_of(&self, field: &Field<B>) -> Option<u8> {
        self.steps.iter().find_map(|step| match step {
            Step::Alternative(one) if field.is_source_of(&one.step) => Some(one.group),
            _ => None,
        })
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
