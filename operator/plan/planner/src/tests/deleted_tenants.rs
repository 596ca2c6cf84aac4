//! A deleted tenant leaves nothing in the memory of a leader or a follower. `Debug` prints the whole state, so new fields are covered too.

use super::*;

const TENANT: &str = "
apiVersion: v1
kind: Namespace
metadata: {name: team, labels: {tenant: team}}
---
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: {name: team}
spec: {namespaces: {matchLabels: {tenant: team}}, hostnames: [team.test]}
";
const OTHER_KINDS: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: secure, namespace: team}
spec:
  gatewayClassName: shardway
  listeners:
  - {name: https, port: 443, protocol: HTTPS, hostname: team.test, tls: {certificateRefs: [{name: certificate}]}}
  - {name: tcp, port: 9000, protocol: TCP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata: {name: tunnel, namespace: team}
spec: {parentRefs: [{name: secure}], rules: [{backendRefs: [{name: app, port: 80}]}]}
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {name: keys, namespace: team}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  apiKey: {secretRef: {name: keys}}
---
apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: team}
stringData: {client: key}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: team}
";

fn objects(tenant: &str) -> Vec<Event> {
    let manifests = [
        gateway("web", "127.9.0.1", &[80]),
        route("shop", "web", "app"),
        service("app", "127.0.3.1:9001"),
        OTHER_KINDS.to_owned(),
    ];
    let mut objects = events(tenant);
    objects.push(unread::secret("certificate"));
    objects.extend(events(&manifests.join("---")));
    objects
}

/// The text before each name of the tenant, except in the bounded cache of decoded routes.
fn traces(planner: &Planner) -> Vec<String> {
    let state = format!("{planner:?}");
    let (before, cache) = state.split_once("recent_routes: ").unwrap();
    let state = [before, cache.split_once("fallbacks: ").unwrap().1].concat();
    let found = state.match_indices("team");
    Vec::from_iter(found.map(|(at, _)| state[at.saturating_sub(120)..at + 4].to_owned()))
}

#[test]
fn no_order_of_deletions_leaves_a_trace() {
    // A namespace in a folder needs no manifest.
    for tenant in [TENANT, ""] {
        for last in 0..objects(tenant).len() {
            let (mut leader, mut follower) = (World::at_level(4, &[CLASS.into()]), new_planner());
            leader.planner.set_secret_seed([1; 32]);
            leader.change(objects(tenant));
            follower.versions_mut().follow(events(CLASS));
            follower.versions_mut().follow(objects(tenant));
            assert!(leader.entries("web").contains(&rule("shop")));
            assert!(!traces(&follower).is_empty());
            let mut keys = Vec::from_iter(objects(tenant).iter().map(Event::key));
            keys.rotate_left(last + 1);
            for key in &keys {
                leader.change(vec![Event::Delete(key.clone())]);
                let deletion = vec![Event::Delete(key.clone())];
                follower.versions_mut().follow(deletion);
            }
            leader.change(Vec::new());
            for (planner, leads) in [(&mut leader.planner, true), (&mut follower, false)] {
                planner.take_changed_owners();
                planner.versions_mut().maintain(&leader.committed, leads);
                let traces = traces(planner);
                assert!(traces.is_empty(), "leads: {leads}, {keys:?}: {traces:#?}");
            }
        }
    }
}

#[test]
fn a_namespace_ends_with_its_last_object_and_keeps_its_tenant() {
    let by_name = "
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: {name: owner}
spec: {namespaces: {matchLabels: {kubernetes.io/metadata.name: team}}}
";
    for last in 0..objects("").len() {
        let mut world = World::new(by_name);
        world.change(objects(""));
        let mut keys = Vec::from_iter(objects("").iter().map(Event::key));
        keys.rotate_left(last + 1);
        for key in keys {
            let selected = world.planner.index().selected_namespaces("owner");
            assert_eq!(Vec::from_iter(selected), ["team"], "{key}");
            world.change(vec![Event::Delete(key)]);
        }
        let index = world.planner.index();
        assert_eq!(index.namespace_names().count(), 0);
        assert_eq!(
            index.tenant_of("team"),
            api::TenantId::Tenant("owner".into())
        );
    }
}
