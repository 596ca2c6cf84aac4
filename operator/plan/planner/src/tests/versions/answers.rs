//! Answers of the shard are restrictions, and so are the inputs of a restriction.

use api_snapshot::hold::Pin;
use api_snapshot::protection::Fate;
use api_snapshot::{Fact, FactKey, Op};
use operator_effects::{State, Subject};

use super::*;

const PROXY: &str = "{apiVersion: shardway.dev/v1alpha1, kind: ClientPolicy, metadata: {name: proxy, namespace: team},
  spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], clientIP: {from: XForwardedFor, trustedHops: 1}}}";

fn filter(spec: &str) -> String {
    format!(
        "{{apiVersion: shardway.dev/v1alpha1, kind: RouteFilter, metadata: {{name: own, namespace: team}}, spec: {{{spec}}}}}"
    )
}

fn with_filter(route: &str) -> String {
    route.replace("rules: [{", "rules: [{filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: own}}], ")
}

/// What a change does to the restrictions of these objects.
fn fates(objects: &[&str], change: &str) -> Vec<Fate> {
    let mut leader = Leader::at_level(5, objects);
    let state = |leader: &Leader| {
        let entries = leader.0.planner.translation().entries(&key("web"));
        State::from([(key("web"), entries)])
    };
    let before = state(&leader);
    leader.apply(change);
    let differences = Subject::new(&before, &state(&leader)).compare().differences;
    assert!(!differences.is_empty());
    let losses = differences.iter().flat_map(|difference| &difference.losses);
    losses.map(|loss| loss.fate).collect()
}

#[test]
fn a_broken_refusal_does_not_end_the_stage_of_the_filter_of_another_route() {
    let harmless =
        filter("actions: [{requestHeaders: {set: [{name: X-Language, value: '${cookie.lang}'}]}}]");
    let refusal = filter(
        "actions: [{when: [{value: '${path}', pattern: /private.*}], respond: {statusCode: 403}}]",
    );
    let [refusal, guarded] = [refusal, with_filter(&route("admin", "web", "v2"))]
        .map(|manifest| manifest.replace("name: own", "name: guard"));
    let guarded = guarded.replace(
        "rules: [{",
        "rules: [{matches: [{path: {value: /private}}], ",
    );
    let objects = [
        &harmless,
        &with_filter(&shop("v1")),
        &refusal,
        &guarded,
        STAGED,
    ];
    let mut leader = Leader::at_level(5, &objects);
    let typos = [
        harmless.replace("{cookie", "{cokie"),
        refusal.replace("{path", "{pth"),
    ];
    let edits = typos
        .iter()
        .flat_map(|typo| events_of_generation(typo, Some(100)));
    leader.receive(edits.collect());
    let holds = leader.0.planner.versions().holds();
    let is_held =
        ["own", "guard"].map(|name| holds.is_held(&api::Kind::RouteFilter.object("team", name)));
    assert_eq!(is_held, [true, false]);
}

#[test]
fn another_source_of_the_address_changes_only_the_restrictions_that_read_it() {
    assert_eq!(fates(&[POLICY], PROXY), [Fate::Changed]);
    let csrf = POLICY.replace("clientIPs: {allow: [10.0.0.0/8]}", "csrf: {}");
    assert_eq!(fates(&[&csrf], PROXY), []);
}

#[test]
fn only_an_earlier_filter_changes_what_an_authorizer_sees() {
    let header = "{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-role, value: admin}]}}";
    let old = with_authorizer(&shop("v1"));
    let earlier = old.replace("filters: [", &format!("filters: [{header}, "));
    assert_eq!(fates(&[&old], &earlier), [Fate::Changed]);
    let later = old.replace("}}}], ", &format!("}}}}}}, {header}], "));
    assert_eq!(fates(&[&old], &later), []);
}

#[test]
fn a_new_rule_loses_an_action_only_for_the_paths_that_it_answers() {
    let refusal = filter(
        "actions: [{when: [{value: '${path}', pattern: '/admin.*'}], respond: {statusCode: 403}}]",
    );
    for (path, expected) in [("/static", &[][..]), ("/admin/x", &[Fate::Removed])] {
        let matches = format!("rules: [{{matches: [{{path: {{value: {path}}}}}], ");
        let new = route("other", "web", "v2").replace("rules: [{", &matches);
        assert_eq!(
            fates(&[&refusal, &with_filter(&shop("v1"))], &new),
            expected
        );
    }
}

#[test]
fn an_unforced_pin_of_an_earlier_release_stays_despite_a_direct_response() {
    let mut leader = Leader::at_level(4, &[&filter("directResponse: {statusCode: 404}")]);
    let rollback = leader.rollback().replace("false", "true");
    let closed = with_filter(&shop("v2"));
    leader.apply(&closed);
    leader.apply(&rollback);
    let pin = Pin::Rollback {
        name: "undo".into(),
        accepted: Vec::new(),
        is_revived: false,
    };
    let fact = FactKey::Pin(api::Kind::HttpRoute.object("team", "shop"));
    let mut plan = Plan::default();
    plan.delta
        .facts
        .ops
        .push(Op::put(&fact, &Fact::Pin(pin, None)));
    leader.0.commit(plan);
    for _ in 0..2 {
        leader.0.resync(&Unread::default());
        assert_eq!(leader.state(), "v1 Pinned");
    }
    leader.apply(&with_authorizer(&shop("v2")));
    assert_eq!(leader.state(), "v2 v2");
}

#[test]
fn a_revived_direct_response_does_not_outlive_its_security_policy() {
    let page = with_filter(&shop("v1"));
    let mut leader = Leader::at_level(
        4,
        &[&filter("directResponse: {statusCode: 200}"), &page, POLICY],
    );
    let rollback = leader.rollback();
    leader.delete(&page);
    leader.apply(&rollback);
    assert_eq!(leader.state(), "v1 Pinned");
    leader.delete(POLICY);
    assert_eq!(leader.state(), "");
}

const HEADER: &str = "actions: [{responseHeaders: {set: [{name: x-team, value: a}]}}]";

#[test]
fn a_deleted_refusal_needs_force_although_the_earlier_filter_is_harmless() {
    for name in ["gate-v1", "gate-v2"] {
        let named = |manifest: &str, name| manifest.replace("name: own", &format!("name: {name}"));
        let route = with_filter(&shop("v1"));
        let open = [&filter(HEADER), &route].map(|manifest| named(manifest, "gate-v1"));
        let mut leader = Leader::at_level(5, &[&open[0], &open[1]]);
        let rollback = leader.rollback();
        let refusal = named(&filter("directResponse: {statusCode: 403}"), name);
        leader.apply(&refusal);
        leader.apply(&named(&route, name));
        leader.delete(&refusal);
        leader.apply(&rollback);
        assert!(!leader.state().contains("Pinned"), "{name}");
        leader.apply(&rollback.replace("false", "true"));
        assert!(leader.state().contains("Pinned"), "{name}");
    }
}

#[test]
fn a_guest_of_the_gateway_cannot_end_a_pin() {
    let at = |path: &str, route: &str| {
        let matches = format!("rules: [{{matches: [{{path: {{value: {path}}}}}], ");
        route.replace("rules: [{", &matches)
    };
    let shared = gateway("web", "127.9.0.1", &[80])
        .replace("HTTP}", "HTTP, allowedRoutes: {namespaces: {from: All}}}");
    let backend = service("own", "10.0.0.3:80").replace("team", "guest");
    let guest = route("all", "web, namespace: shared", "own")
        .replace("team", "guest")
        .replace("shared", "team");
    // The first one serves what the pin has removed. The second one fails what the pin serves.
    for guest in [guest.clone(), at("/a/b", &guest.replace("own", "none"))] {
        let mut leader = Leader::at_level(5, &[&shared, &backend, &at("/a", &shop("v1"))]);
        let rollback = leader.rollback();
        leader.apply(&at("/a/b/c}}, {path: {value: /b", &shop("v2")));
        leader.apply(&rollback);
        leader.apply(&guest);
        assert!(leader.state().ends_with("Pinned"), "{guest}");
        leader.delete(&guest);
        assert_eq!(leader.state(), "v1 Pinned", "{guest}");
    }
}

#[test]
fn a_forced_pin_accepts_a_deleted_filter_as_the_refusal_of_all_requests() {
    use api_snapshot::protection::Restriction;

    let action =
        "actions: [{when: [{value: '${path}', pattern: '/admin.*'}], respond: {statusCode: 403}}]";
    for spec in [action, "bodyLimit: {maxSize: 1Ki}"] {
        let mut leader = Leader::at_level(4, &[]);
        let rollback = leader.rollback().replace("false", "true");
        let closed = with_filter(&shop("v2"));
        leader.apply(&filter(spec));
        leader.apply(&closed);
        leader.delete(&filter(spec));
        leader.apply(&rollback);

        // An earlier release lists only this loss. A review also finds it after the history has
        // dropped the filter.
        let entries = leader.0.planner.translation().entries(&key("web"));
        let matched = entries.values().find_map(|entry| match entry {
            api_snapshot::GatewayEntry::Rule(rule) => rule.matches.first(),
            _ => None,
        });
        let loss = (vec![Restriction::Refusal], Some(matched));
        let refusal = api_snapshot::hold::digest(api_snapshot::encode(&loss));
        let fact = FactKey::Pin(api::Kind::HttpRoute.object("team", "shop"));
        let facts = leader.0.committed.facts();
        let stored = facts.value(&api_snapshot::encode(&fact)).unwrap();
        let Ok(Fact::Pin(Pin::Rollback { accepted, .. }, _)) = api_snapshot::decode("fact", stored)
        else {
            panic!("no pin");
        };
        let is_listed = accepted.contains(&refusal);

        let pin = Pin::Rollback {
            name: "undo".into(),
            accepted: vec![refusal, 0],
            is_revived: false,
        };
        let mut plan = Plan::default();
        let put = Op::put(&fact, &Fact::Pin(pin, None));
        plan.delta.facts.ops.push(put);
        leader.0.commit(plan);
        for _ in 0..2 {
            leader.0.resync(&Unread::default());
            assert_eq!(leader.state(), "v1 Pinned", "{spec}");
        }
        assert!(is_listed, "{spec}");
        let authorizer = "filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: v2, port: 80}}}, ";
        leader.apply(&closed.replace("filters: [", authorizer));
        assert!(!leader.state().contains("Pinned"), "{spec}");
    }
}
