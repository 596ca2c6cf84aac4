//! Listeners whose Secrets have not been read yet.

use api::{CertificateKey, Kind};
use api_snapshot::{Fact, FactKey, GatewayEntry, encode, view};
use operator_objects::spec::{Authorities, Meta, Object, Secret};

use super::*;

fn https(certificate: &str) -> String {
    format!(
        "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {{name: web, namespace: team}}
spec:
  gatewayClassName: shardway
  addresses: [{{value: 127.9.0.1}}]
  listeners:
  - {{name: https, port: 443, protocol: HTTPS, tls: {{certificateRefs: [{{name: {certificate}}}]}}}}
"
    )
}

pub(super) fn secret(name: &str) -> Event {
    let pair = rcgen::generate_simple_self_signed(vec!["web.test".to_owned()]).unwrap();
    let key = pair.signing_key.serialize_pem();
    let data = [("tls.crt", pair.cert.pem()), ("tls.key", key)];
    Event::Apply(Object::Secret(Secret {
        meta: Meta {
            namespace: "team".into(),
            name: name.into(),
            ..Meta::default()
        },
        authorities: Authorities::default(),
        kind: "kubernetes.io/tls".into(),
        data: data
            .into_iter()
            .map(|(field, text)| (field.to_owned(), text.into_bytes()))
            .collect(),
    }))
}

fn missing(name: &str) -> Event {
    Event::Delete(Kind::Secret.object("team", name))
}

/// A world in a cluster, with a Gateway that serves the certificate `old`.
fn world() -> World {
    let mut world = World::new(&service("app", "127.0.3.1:9001"));
    world
        .planner
        .versions_mut()
        .environment()
        .enable_reads_by_name();
    world.change(events(&https("old")));
    assert_eq!(world.entries("web"), [GatewayEntryKey::Gateway]);
    world.change(vec![secret("old")]);
    assert_eq!(served(&world), ["old"]);
    world
}

/// The certificates of the committed listener.
fn served(world: &World) -> Vec<String> {
    let chain = world.committed.gateway(&key("web")).unwrap();
    let value = chain.tip_value(&encode(&listener("https")));
    let Some(GatewayEntry::Listener(listener)) = value.map(|value| decode("entry", value).unwrap())
    else {
        return Vec::new();
    };
    let names = listener.certificates.into_iter().map(|key| key.name.into());
    names.collect()
}

/// The committed certificates, and the number of bound ports.
fn facts(world: &World) -> (Vec<String>, usize) {
    let facts = view::facts(world.committed.facts());
    let certificates = facts.iter().filter_map(|(key, _)| match key {
        FactKey::Certificate(key) => Some(key.name.to_string()),
        _ => None,
    });
    let ports = facts
        .iter()
        .filter(|(_, fact)| matches!(fact, Fact::Binding(_)));
    (certificates.collect(), ports.count())
}

#[test]
fn a_listener_stays_as_it_is_until_its_new_secret_is_read() {
    let mut world = world();
    world.change(events(&https("new")));
    assert_eq!(served(&world), ["old"]);
    // The source no longer reads the old one.
    world.change(vec![Event::Forget(Kind::Secret.object("team", "old"))]);
    assert_eq!(served(&world), ["old"]);
    assert_eq!(facts(&world), (vec!["old".to_owned()], 1));
    world.change(vec![secret("new")]);
    assert_eq!(served(&world), ["new"]);
    assert_eq!(facts(&world), (vec!["new".to_owned()], 1));
}

#[test]
fn a_listener_ends_when_its_new_secret_does_not_exist() {
    let mut world = world();
    world.change(events(&https("new")));
    world.change(vec![missing("new")]);
    assert_eq!(served(&world), [""; 0]);
    assert_eq!(facts(&world), (Vec::new(), 0));
}

#[test]
fn a_new_leader_keeps_listeners_whose_secrets_it_has_not_read() {
    let mut world = world();
    let mut leader = new_planner();
    leader.versions_mut().environment().enable_reads_by_name();
    leader
        .versions_mut()
        .load(events(&format!("{CLASS}---{}", https("old"))));
    leader.restore(&world.committed);
    let plan = leader.reconcile(&world.committed, &Unread::default()).plan;
    assert!(plan.delta.is_empty(), "{:?}", plan.delta);
    assert!(plan.unreferenced.is_empty(), "{:?}", plan.unreferenced);
    let certificate = CertificateKey::new("team", "old");
    assert!(leader.translation().certificate(&certificate).is_none());
    // It then finds out that the Secret was deleted.
    world.planner = leader;
    world.change(vec![missing("old")]);
    assert_eq!(served(&world), [""; 0]);
    assert_eq!(facts(&world), (Vec::new(), 0));
}

#[test]
fn a_new_leader_keeps_listeners_whose_secrets_are_invalid_now() {
    let world = world();
    let mut leader = new_planner();
    leader.versions_mut().environment().enable_reads_by_name();
    leader
        .versions_mut()
        .load(events(&format!("{CLASS}---{}", https("old"))));
    leader.versions_mut().load(vec![Event::Reject(Rejected {
        ingress: None,
        key: Kind::Secret.object("team", "old"),
        uid: None,
        generation: 0,
        problems: vec![api::Problem::invalid(
            "tls.key does not belong to the certificate",
        )],
        parents: Vec::new(),
        policy: Default::default(),
    })]);
    leader.restore(&world.committed);
    let plan = leader.reconcile(&world.committed, &Unread::default()).plan;
    assert!(plan.delta.is_empty(), "{:?}", plan.delta);
    assert!(plan.unreferenced.is_empty(), "{:?}", plan.unreferenced);
}
