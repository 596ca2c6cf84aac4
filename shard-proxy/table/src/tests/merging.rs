//! Random policies on all levels, with `Overrides` and `disable`: each field comes from the policy that a slow evaluation names.

use api::{ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, RouteKey, Timestamp};
use api_snapshot::config::{Merging, PolicyField, PolicySpec, PolicyTarget};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::fixture::{self, Entries, prefix, rule};

const FIELDS: [PolicyField; 2] = [PolicyField::Csrf(Vec::new()), PolicyField::BodyLimit(1)];

fn set() -> ListenerSetKey {
    ListenerSetKey::new("ns", "set")
}

fn listener() -> ListenerKey {
    ListenerKey {
        owner: ListenerOwner::ListenerSet(set()),
        name: "l".into(),
    }
}

/// The targets above the only rule, from the least to the most specific. The first five are above its listener.
fn levels() -> Vec<PolicyTarget> {
    let route = RouteKey::http("ns", "r");
    vec![
        PolicyTarget::Class("c".into()),
        PolicyTarget::Tenant("t".into()),
        PolicyTarget::Gateway,
        PolicyTarget::ListenerSet(set()),
        PolicyTarget::Listener(listener()),
        PolicyTarget::Route(route.clone()),
        PolicyTarget::NamedRule(route, "named".into()),
    ]
}

fn policy() -> impl Strategy<Value = PolicySpec> {
    let unrelated = [
        PolicyTarget::Listener("l".into()),
        PolicyTarget::ListenerSet(ListenerSetKey::new("ns", "other")),
        PolicyTarget::NamedRule(RouteKey::http("ns", "r"), "other".into()),
    ];
    let targets = select([&levels()[..], &unrelated].concat());
    let fields = || subsequence(FIELDS.to_vec(), 0..=2);
    (
        targets,
        0..2_i64,
        fields(),
        fields(),
        prop::bool::weighted(0.25),
    )
        .prop_map(|(target, created_at, fields, disabled, overrides)| {
            let disabled = disabled.iter().filter(|field| !fields.contains(field));
            let disabled = disabled.map(|field| field.name().into()).collect();
            PolicySpec {
                target,
                created_at: Timestamp(created_at),
                fields,
                merging: Merging {
                    overrides,
                    disabled,
                    ..Merging::default()
                },
            }
        })
}

/// The policy whose field takes effect.
fn expected<'e>(
    entries: &'e Entries,
    levels: &[PolicyTarget],
    field: &PolicyField,
) -> Option<&'e ObjectKey> {
    let on = |target: &PolicyTarget| {
        let mut found = Vec::from_iter(entries.iter().filter_map(|entry| match entry {
            (GatewayEntryKey::Policy(key, _), GatewayEntry::Policy(spec))
                if spec.target == *target =>
            {
                Some((key, spec))
            }
            _ => None,
        }));
        found.sort_by_key(|(key, spec)| (spec.created_at, *key));
        found
    };
    let sets = |spec: &PolicySpec| spec.fields.contains(field);
    let disables = |spec: &PolicySpec| {
        spec.merging
            .disabled
            .iter()
            .any(|name| name == field.name())
    };
    let enforced = levels
        .iter()
        .flat_map(on)
        .find(|(_, spec)| spec.merging.overrides && sets(spec));
    let nearest = levels
        .iter()
        .rev()
        .flat_map(on)
        .find(|(_, spec)| sets(spec) || disables(spec));
    let (key, spec) = enforced.or(nearest)?;
    sets(spec).then_some(key)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_field_has_its_own_winner_whatever_changed_before(
        changes in prop::collection::vec((0..6_u8, prop::option::weighted(0.85, policy())), 1..12),
    ) {
        let mut rule = rule("ns/r", None, vec![prefix("/")]);
        rule.spec.name = Some("named".into());
        rule.spec.attachments[0].listeners = vec![listener()];
        let of_set = (GatewayEntryKey::Listener(listener()), fixture::listener("l", 80, None).1);
        let mut old = Entries::from([of_set, rule.entry()]);
        let (mut table, levels) = (fixture::build(&old), levels());
        for (name, spec) in changes {
            let mut new = old.clone();
            let key = GatewayEntryKey::Policy(api::Kind::SecurityPolicy.object("ns", &name.to_string()), 0);
            match spec {
                Some(spec) => new.insert(key, GatewayEntry::Policy(spec)),
                None => new.remove(&key),
            };
            table = fixture::step(&table, &old, &new).unwrap();
            old = new;
            for table in [&table, &fixture::build(&old)] {
                let rule = table.rules().next().map(|rule| &**rule);
                for (rule, levels) in [(rule, &levels[..]), (None, &levels[..5])] {
                    for field in &FIELDS {
                        let mut merged = table.policies(&listener(), rule).into_iter().flat_map(|of| &of.fields);
                        let winner = merged.find(|of| of.name == field.name()).map(|of| &of.policy);
                        prop_assert_eq!(winner, expected(&old, levels, field));
                    }
                }
            }
        }
    }
}
