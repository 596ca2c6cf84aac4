//! XTelemetryPolicies: precedence, references and limits.

use api::Kind;
use operator_translate::Translation;

use super::*;

const COLLECTOR: &str = "{apiVersion: v1, kind: Service, metadata: {namespace: ops, name: otel}, spec: {ports: [{port: 4317}]}}";
const GRANT: &str = "{apiVersion: gateway.networking.k8s.io/v1, kind: ReferenceGrant, metadata: {namespace: ops, name: spans},
  spec: {from: [{group: gateway.networking.x-k8s.io, kind: XTelemetryPolicy, namespace: team}], to: [{group: '', kind: Service}]}}";
const TLS: &str = "{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {namespace: ops, name: tls},
  spec: {targetRefs: [{group: '', kind: Service, name: otel}], validation: {hostname: otel.test, wellKnownCACertificates: System}}}";
const ENABLED: &str =
    "mode: Enabled, provider: {backendRef: {namespace: ops, name: otel, port: 4317}}";

fn policy(name: &str, gateway: &str, tracing: &str) -> String {
    format!("{{apiVersion: gateway.networking.x-k8s.io/v1alpha1, kind: XTelemetryPolicy, metadata: {{namespace: team, name: {name}}},
          spec: {{targetRefs: [{{group: gateway.networking.k8s.io, kind: Gateway, name: {gateway}}}], tracing: {{{tracing}}}}}}}")
}

#[test]
fn a_policy_follows_its_references_and_yields_to_one_with_precedence() {
    let mut world = World::new(&gateway("web", "127.9.0.1", &[80]));
    let with = |fields| policy("b", "web", &format!("{ENABLED}, {fields}"));
    // A change; then a part of the status of policy b, and of the Gateway's entry.
    for (manifest, status, entry) in [
        (
            policy("b", "web", ENABLED),
            "RefNotPermitted",
            "Some(Invalid)",
        ),
        (GRANT.into(), "BackendNotFound", "Some(Invalid)"),
        (
            COLLECTOR.into(),
            "all references are resolved",
            "Some(Backend(",
        ),
        (TLS.into(), "all references are resolved", "otel.test"),
        (
            with("samplingRate: {numerator: 5}, parentBasedSampling: {mode: Disabled}"),
            "the policy applies",
            "root_ppm: 50000, parent_ppm: None",
        ),
        (
            with("attributes: [{name: q, sourceType: Attribute, attributeKey: url.query}]"),
            "url.query is not supported",
            "collector: None",
        ),
        (
            policy("b", "web", &ENABLED.replace("port:", "kind: Pod, port:")),
            "InvalidKind",
            "Some(Invalid)",
        ),
        (
            policy("a", "web", "mode: Disabled"),
            "Conflicted",
            "collector: None",
        ),
        (policy("a", "web", ""), "Conflicted", "tracing: None"),
    ] {
        world.change(events(&manifest));
        let found = format!(
            "{:?}",
            (
                world
                    .planner
                    .translation()
                    .status(&Kind::TelemetryPolicy.object("team", "b")),
                crate::committed_gateway(&world.committed, &key("web"))
            )
        );
        assert!(
            found.contains(status) && found.contains(entry),
            "{manifest}\n{found}"
        );
    }
    assert_eq!(world.planner.translation().backends().count(), 0);
}

fn any_manifest() -> impl Strategy<Value = String> {
    prop_oneof![
        proptest::sample::select(vec![COLLECTOR, GRANT, TLS]).prop_map(str::to_owned),
        (1..3).prop_map(|number| gateway(
            &format!("g{number}"),
            &format!("127.9.0.{number}"),
            &[80]
        )),
        (
            "[abc]",
            "g[12]",
            proptest::sample::select(vec![ENABLED, "mode: Disabled"])
        )
            .prop_map(|(name, gateway, tracing)| policy(&name, &gateway, tracing)),
    ]
}

proptest! {
    #[test]
    fn incremental_equals_full(steps in proptest::collection::vec((any_manifest(), 0..4), 1..25)) {
        let mut world = World::new("");
        let all = |of: &Translation| {
            format!("{:?}", (Vec::from_iter(of.statuses()), Vec::from_iter(of.backends()), ["g1", "g2"].map(|name| of.entries(&key(name)))))
        };
        for (manifest, action) in steps {
            let applied = events(&manifest);
            world.change(if action == 0 { vec![Event::Delete(applied[0].key())] } else { applied });
            prop_assert_eq!(all(world.planner.translation()), all(&Translation::full(world.planner.index())));
        }
    }
}
