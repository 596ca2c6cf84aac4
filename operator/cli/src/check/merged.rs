//! Policies that cannot work together on a route. The shard's own table merges them. [pure]

use std::collections::{BTreeMap, BTreeSet, HashMap};

use api::{GatewayKey, Kind, ObjectKey, Problem, Revision, RouteKey, problem};
use api_snapshot::config::{AttachedHost, OidcLogin};
use api_snapshot::{EntrySet, Op};
use operator_objects::Document;
use operator_translate::Translation;
use shard_proxy_table::step::Step;
use shard_proxy_table::{Conflict, Policies, SubTable};

use super::denials::HiddenDenials;

/// One warning for each conflict, with the first route that has it.
pub(super) fn conflicts(
    documents: &[Document],
    translation: &Translation,
) -> Vec<(ObjectKey, Problem)> {
    let keys = BTreeSet::from_iter(documents.iter().map(Document::key));
    if !keys
        .iter()
        .any(|key| Kind::of(key).is_some_and(|kind| Kind::REQUEST_POLICIES.contains(&kind)))
    {
        return Vec::new();
    }
    let (mut found, mut repeated_logins) = (BTreeMap::new(), BTreeMap::new());
    let mut denials = HiddenDenials::new(documents);
    for (gateway, table) in translation
        .gateways()
        .filter_map(|gateway| Some((gateway, table(gateway, translation)?)))
    {
        // Without the Gateway, the input probably lacks its authentications too.
        let is_complete = keys.contains(&Kind::Gateway.object(&gateway.namespace, &gateway.name));
        let mut logins = HashMap::new();
        for (route, hosts, policies) in merged_policies(&table) {
            denials.add(route, policies);
            for (field, conflict) in policies.conflicts() {
                if is_complete || holds_with_any_gateway(&conflict) {
                    found
                        .entry((field.policy.clone(), conflict))
                        .or_insert_with(|| route.object());
                }
            }
            for (policy, login) in logins_of(policies) {
                for host in hosts {
                    let first = *logins.entry((host, login)).or_insert(policy);
                    if first != policy {
                        repeated_logins
                            .entry(policy.clone())
                            .or_insert_with(|| first.clone());
                    }
                }
            }
        }
    }
    let conflicts = found
        .into_iter()
        .map(|((policy, conflict), route)| (policy, describe(&conflict, &route)));
    let logins = repeated_logins.into_iter().map(|(policy, first)| {
        (policy, problem!("spec.oidc", "{first} has the same login on the same host, but another session, so its scripts get 401 here; put both targets into one policy"))
    });
    conflicts
        .chain(logins)
        .chain(denials.warnings())
        .filter(|(policy, _)| keys.contains(policy))
        .collect()
}

/// Whether a further authentication on the Gateway would leave the conflict as it is.
fn holds_with_any_gateway(conflict: &Conflict) -> bool {
    matches!(
        conflict,
        Conflict::LimitByIdentityHeader(..) | Conflict::TokenBesidePassword
    )
}

/// The policies of each rule on each of its listeners, with its route and its hosts, in the order of the routes.
fn merged_policies(table: &SubTable<()>) -> Vec<(&RouteKey, &[AttachedHost], &Policies<()>)> {
    let mut rules = Vec::from_iter(table.rules());
    rules.sort_by_key(|rule| (&rule.route, rule.index));
    let mut all = Vec::new();
    for rule in rules {
        for attachment in rule.attachments() {
            let listeners = attachment.listeners.iter();
            let merged = listeners.filter_map(|listener| table.policies(listener, Some(rule)));
            // A redirect to HTTPS skips the authentications, so it needs no identity.
            let running = merged.filter(|policies| {
                rule.inherited_steps(policies, false).len() == policies.steps.len()
            });
            all.extend(running.map(|policies| (&*rule.route, &attachment.hosts[..], &**policies)));
        }
    }
    all
}

fn table(gateway: &GatewayKey, translation: &Translation) -> Option<SubTable<()>> {
    let entries = translation.entries(gateway);
    let ops = Vec::from_iter(entries.iter().map(|(key, entry)| Op::put(key, entry)));
    let hash = EntrySet::from_iter(&ops).hash();
    let table = SubTable::empty(gateway.clone()).apply(
        Revision(0),
        Revision(1),
        true,
        &ops,
        hash,
        &mut |_, _, _| (),
    );
    table.ok()
}

/// The policy of each login, with its settings.
fn logins_of(policies: &Policies<()>) -> impl Iterator<Item = (&ObjectKey, &OidcLogin)> {
    policies
        .fields
        .iter()
        .filter_map(|field| match field.steps() {
            [Step::Login(login)] => Some((&field.policy, &login.spec)),
            _ => None,
        })
}

fn describe(conflict: &Conflict, route: &ObjectKey) -> Problem {
    match conflict {
        Conflict::RuleWithoutIdentity {
            rule,
            admits_no_one,
        } => problem!(
            "spec.authorization.rules[{rule}]",
            "never matches for {route}{}. Claims come from jwt or oidc, and users also from basicAuth or apiKey; add one, or disable authorization there",
            if *admits_no_one {
                ", which admits no one"
            } else {
                ""
            }
        ),
        Conflict::LimitWithoutIdentity(position) => problem!(
            "spec.rateLimits[{position}].by",
            "no authentication of {route} provides this value before the limit, so all clients share one bucket; add jwt, oidc, basicAuth or apiKey, or count by ClientIP"
        ),
        Conflict::LimitByIdentityHeader(position, name) => problem!(
            "spec.rateLimits[{position}].by",
            "a SecurityPolicy of {route} sets {name} only after this limit, so all users share one bucket; use the type User or Claim"
        ),
        Conflict::TokenBesidePassword => problem!(
            "spec.jwt",
            "{route} admits no one, because basicAuth needs the header Authorization too; set satisfy: Any in one policy with both, or read the token from another place"
        ),
    }
}
