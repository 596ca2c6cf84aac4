//! What the statuses say about policies that set the same field.

use api::condition::types;

use super::*;

/// The message about replaced restrictions, and the reason of `Programmed`, for a policy on a route below one on its Gateway.
fn below(of_gateway: &str, of_route: &str) -> (Option<String>, &'static str) {
    let mut world = World::new();
    world.apply(&security(&["HTTPRoute/shop"], of_route));
    world.apply(&policy(
        Kind::SecurityPolicy,
        "base",
        &["Gateway/web"],
        of_gateway,
    ));
    let Some(ObjectStatus::Policy(status)) = world
        .translation
        .status(&Kind::SecurityPolicy.object("a", "p"))
    else {
        panic!("no status");
    };
    let find =
        |type_| operator_translate::status::condition(&status.ancestors[0].conditions, type_);
    (
        find(types::RESTRICTION_REPLACED).map(|condition| condition.message.to_string()),
        find(types::PROGRAMMED).map_or("", |condition| condition.reason.as_str()),
    )
}

#[test]
fn a_status_names_each_replaced_restriction() {
    let denied = "clientIPs: {deny: [192.0.2.1]}";
    let rules = |path: &str| {
        format!(
            "authorization: {{default: Allow, rules: [{{action: Deny, paths: [{{value: {path}}}]}}]}}"
        )
    };
    let message = |field: &str, loser: &str, winner: &str| {
        Some(format!(
            "{field} of SecurityPolicy a/{loser} does not apply, because SecurityPolicy a/{winner} replaces it; to apply both, give one of the two the strategy Additive"
        ))
    };
    assert_eq!(
        below(LIST, denied),
        (message("clientIPs", "base", "p"), "Programmed")
    );
    assert_eq!(
        below(
            &format!("strategy: Overrides, {}", rules("/.git")),
            &rules("/admin")
        ),
        (message("authorization", "p", "base"), "Overridden")
    );
    let observer = |service: &str| {
        format!(
            "processors: [{{name: p, mode: Observe, backendRef: {{name: {service}, port: 80}}}}]"
        )
    };
    assert_eq!(
        below(&observer("auth"), &observer("app")).0,
        message("processors", "base", "p")
    );
    assert_eq!(below(&observer("auth"), &observer("auth")).0, None);
    for (of_gateway, of_route) in [
        (LIST, "clientIPs: {allow: [10.1.0.0/16]}"),
        (&format!("strategy: Additive, {LIST}"), denied),
        (&format!("strategy: Overrides, {LIST}"), denied),
        (LIST, &format!("strategy: Additive, {denied}")),
        (LIST, "disable: [clientIPs]"),
    ] {
        assert_eq!(
            below(of_gateway, of_route),
            (None, "Programmed"),
            "{of_gateway}; {of_route}"
        );
    }
    assert_eq!(
        below(
            &format!("strategy: Additive, {LIST}"),
            "disable: [clientIPs]"
        ),
        (None, "Overridden")
    );
}

#[test]
fn below_level_4_an_added_policy_closes_its_target() {
    let mut world = World::with(Settings::default(), Level::POLICIES);
    world.apply(&security(
        &["HTTPRoute/shop"],
        &format!("strategy: Additive, {LIST}"),
    ));
    assert_eq!(
        world.summary(),
        [format!("Route {}", PolicyField::Failed.name())]
    );
}
