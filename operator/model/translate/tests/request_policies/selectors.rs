//! `targetSelectors`.

use operator_index::SELECTING_POLICIES_MAX;

use super::*;

const PRIVATE: &str = "{kind: HTTPRoute, matchLabels: {tier: private}}";

fn selecting(name: &str, selector: &str) -> String {
    format!(
        "apiVersion: shardway.dev/v1alpha1\nkind: SecurityPolicy\nmetadata: {{namespace: a, name: {name}}}\nspec: {{targetSelectors: [{selector}], {LIST}}}"
    )
}

fn labelled(manifest: &str, tier: &str) -> String {
    manifest.replacen(
        "metadata: {",
        &format!("metadata: {{labels: {{tier: {tier}}}, "),
        1,
    )
}

fn app(name: &str, tier: &str) -> String {
    labelled(&route(name, "{name: web}", "admin"), tier)
}

impl World {
    /// The routes with an entry, each with the name of its first field.
    fn protected(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.entries().iter().filter_map(|(target, fields)| {
            Some(format!("{} {}", target.route()?.name, fields[0].name()))
        }));
        all.sort();
        all
    }

    fn first_condition(&self, policy: &str) -> (String, String) {
        let Some(ObjectStatus::Policy(status)) = self
            .translation
            .status(&Kind::SecurityPolicy.object("a", policy))
        else {
            panic!("{policy} has no status");
        };
        let (ancestor, condition) = (&status.ancestors[0], &status.ancestors[0].conditions[0]);
        (
            format!("{} {}", ancestor.ancestor_ref.name, condition.reason),
            condition.message.to_string(),
        )
    }
}

#[test]
fn a_policy_follows_the_labels_of_routes() {
    let mut world = World::new();
    world.apply(&selecting("p", PRIVATE));
    assert_eq!(
        world.first_condition("p"),
        (
            "tier=private TargetNotFound".into(),
            "no HTTPRoute of the namespace a has the labels tier=private".into()
        )
    );
    world.apply(&app("shop", "private"));
    assert_eq!(
        (world.protected(), world.first_condition("p").0),
        (
            vec!["shop clientIPs".into()],
            "tier=private Accepted".into()
        )
    );
    // The commit with its rule has its policy, and changes no other route.
    let changes = world.apply(&app("renamed", "private"));
    assert_eq!(changes.gateways[&GatewayKey::new("a", "web")].ops.len(), 2);
    world.delete(Kind::HttpRoute.object("a", "shop"));
    assert_eq!(world.protected(), ["renamed clientIPs"]);
    world.apply(&app("renamed", "public"));
    assert_eq!(
        (world.protected(), world.first_condition("p").0),
        (Vec::new(), "tier=private TargetNotFound".into())
    );
}

#[test]
fn a_selector_finds_only_its_kind_in_its_namespace() {
    let mut world = World::new();
    world.apply(
        &[
            labelled(&gateway("web"), "private"),
            labelled(SET, "private"),
            app("shop", "private"),
        ]
        .join("\n---\n"),
    );
    for (selector, expected) in [
        (
            "{kind: Gateway, matchLabels: {tier: private}}",
            "Gateway clientIPs",
        ),
        (
            "{kind: ListenerSet, matchExpressions: [{key: tier, operator: NotIn, values: [public]}]}",
            "ListenerSet clientIPs",
        ),
        ("{kind: HTTPRoute}", "Route clientIPs"),
    ] {
        world.apply(&selecting("p", selector));
        assert_eq!(world.summary(), [expected]);
    }
    world.delete(Kind::SecurityPolicy.object("a", "p"));
    world.apply(&selecting("p", PRIVATE).replace("namespace: a", "namespace: b"));
    assert_eq!(world.summary(), [""; 0]);
}

#[test]
fn a_mistake_in_a_selector_opens_no_route() {
    let mut world = World::new();
    world.apply(&[app("shop", "private"), selecting("p", PRIVATE)].join("\n---\n"));
    world.apply(&selecting(
        "p",
        "{kind: HTTPRoute, matchLabels: {tier: privat}}",
    ));
    assert_eq!(world.protected(), ["shop clientIPs"]);
    assert!(
        world
            .first_condition("p")
            .1
            .contains("still applies to HTTPRoute tier=private")
    );
    world.apply(&app("wiki", "privat"));
    assert_eq!(world.protected(), ["wiki clientIPs"]);
    // It has never been valid.
    world.apply(&selecting("q", "{kind: HTTPRoute, matchLabels: {tier: private}, matchExpressions: [{key: a, operator: NotIn}]}"));
    assert_eq!(
        world.protected(),
        [
            format!("shop {}", PolicyField::Failed.name()),
            "wiki clientIPs".into()
        ]
    );
}

#[test]
fn below_level_4_the_selected_routes_are_closed_for_older_shards() {
    let mut world = World::with(Settings::default(), Level::POLICIES);
    world.apply(
        &[
            app("shop", "private"),
            app("wiki", "private"),
            app("blog", "public"),
            selecting("p", PRIVATE),
        ]
        .join("\n---\n"),
    );
    assert_eq!(
        world.protected(),
        ["shop", "wiki"].map(|name| format!("{name} {}", PolicyField::Failed.name()))
    );
    assert!(
        world
            .first_condition("p")
            .1
            .contains("needs format level 4")
    );
    let entries = world.translation.entries(&GatewayKey::new("a", "web"));
    assert_eq!(
        Level::of_ops(&Vec::from_iter(
            entries
                .iter()
                .map(|(key, entry)| api_snapshot::Op::put(key, entry))
        )),
        Level::POLICIES
    );
}

#[test]
fn a_policy_beyond_the_limit_closes_the_routes_that_later_ones_may_select() {
    let mut world = World::new();
    let all =
        (0..=SELECTING_POLICIES_MAX).map(|number| selecting(&format!("p{number:03}"), PRIVATE));
    world.apply(&Vec::from_iter(all).join("\n---\n"));
    assert_eq!(
        world.protected(),
        [format!("shop {}", PolicyField::Failed.name())]
    );
    assert!(
        world
            .first_condition(&format!("p{SELECTING_POLICIES_MAX}"))
            .1
            .contains("older policies of this kind select")
    );
    world.delete(Kind::SecurityPolicy.object("a", "p000"));
    assert_eq!(world.protected(), [""; 0]);
}

#[test]
fn a_selector_with_a_label_that_cannot_exist_is_rejected() {
    for (selector, expected) in [
        (
            "matchExpressions: [{key: 'tier ', operator: NotIn, values: [a]}]",
            "not a valid label name",
        ),
        (
            "matchExpressions: [{key: tier, operator: NotIn, values: ['a,b']}]",
            "not a valid label value",
        ),
        ("matchLabels: {tier: 'private '}", "not a valid label value"),
    ] {
        let mut world = World::new();
        world.apply(&selecting("p", &format!("{{kind: HTTPRoute, {selector}}}")));
        let (_, message) = world.first_condition("p");
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn an_invalid_selector_closes_only_the_routes_that_it_was_meant_for() {
    for selector in [
        "matchLabel: {tier: private}",
        "matchLabels: {tier: 'private '}",
        "matchExpressions: [{key: tier, operator: in, values: [private]}]",
        "matchExpressions: [{key: tier, operator: not in, values: public}]",
    ] {
        let mut world = World::new();
        world.apply(&[app("shop", "private"), app("blog", "public")].join("\n---\n"));
        world.apply(&selecting("p", &format!("{{kind: HTTPRoute, {selector}}}")));
        assert_eq!(
            world.protected(),
            [format!("shop {}", PolicyField::Failed.name())],
            "{selector}"
        );
    }
    let mut world = World::new();
    world.apply(
        &[
            app("shop", "private"),
            app("blog", "public"),
            selecting("p", PRIVATE),
        ]
        .join("\n---\n"),
    );
    world.apply(&selecting(
        "p",
        "{kind: HTTPRoute, matchLabels: {tier: true}}",
    ));
    assert_eq!(world.protected(), ["shop clientIPs"]);
}

#[test]
fn a_policy_has_no_problem_because_the_newest_version_of_its_route_is_rejected() {
    let mut world = World::new();
    world.apply(&[app("shop", "private"), selecting("p", PRIVATE)].join("\n---\n"));
    world.apply(&app("shop", "private").replace("parentRefs:", "typo: 1, parentRefs:"));
    assert!(
        world
            .loaded
            .index
            .rejected(&Kind::HttpRoute.object("a", "shop"))
            .is_some()
    );
    let Some(ObjectStatus::Policy(status)) = world
        .translation
        .status(&Kind::SecurityPolicy.object("a", "p"))
    else {
        panic!("no status");
    };
    let reasons = Vec::from_iter(
        status.ancestors[0]
            .conditions
            .iter()
            .map(|one| one.reason.as_str()),
    );
    assert_eq!(reasons, ["Accepted", "ResolvedRefs", "Programmed"]);
}
