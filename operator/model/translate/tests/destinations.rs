//! Services to which a tenant must not send traffic.

use crate::common::fixture::{Fixture, check};
use crate::common::{service, slice};
use api::condition::{Reason, types};
use api::{BackendKey, MANAGED_BY_LABEL};
use operator_objects::spec::{Object, Service};
use operator_translate::status::ConditionStatus;
use operator_translate::{Settings, Translation};

/// [`Fixture::new`] with the settings of a cluster.
fn cluster(external_names: bool) -> Fixture {
    let mut fixture = Fixture::new();
    let settings = Settings {
        external_names,
        endpoints_annotation: false,
        ..Settings::default()
    };
    fixture.translation = Translation::full_with(&fixture.index, settings);
    fixture
}

fn endpoints(fixture: &Fixture) -> usize {
    let backend = fixture
        .translation
        .backend(&BackendKey::new("a", "app", 80));
    backend.map_or(0, |backend| backend.endpoints.len())
}

/// Checks that the reference to the Service is not resolved, with a message that contains this text.
fn check_refused(fixture: &Fixture, says: &str) {
    let condition = fixture.route("app", types::RESOLVED_REFS).unwrap();
    check(
        &condition,
        ConditionStatus::False,
        Reason::UnsupportedValue,
        1,
    );
    assert!(condition.message.contains(says), "{}", condition.message);
    assert_eq!(endpoints(fixture), 0);
}

#[test]
fn external_names_need_the_setting_that_the_condition_mentions() {
    let external = || Service {
        external_name: Some("inside.example.com".into()),
        ..service("a", "app", &[80])
    };
    let mut fixture = cluster(false);
    fixture.apply(Object::Service(external()));
    check_refused(&fixture, "external-names");
    fixture.apply(Object::Service(service("a", "app", &[80])));
    let condition = fixture.route("app", types::RESOLVED_REFS).unwrap();
    assert_eq!(condition.status, ConditionStatus::True);

    let mut fixture = cluster(true);
    fixture.apply(Object::Service(external()));
    assert_eq!(endpoints(&fixture), 1);
}

#[test]
fn the_service_of_a_gateway_is_not_a_backend() {
    let mut fixture = cluster(false);
    let mut managed = service("a", "app", &[80]);
    let (name, value) = MANAGED_BY_LABEL;
    managed.meta.labels.insert(name.into(), value.into());
    fixture.apply(Object::Service(managed));
    check_refused(&fixture, "belongs to a Gateway");
}

#[test]
fn in_a_cluster_only_slices_have_endpoints() {
    let mut fixture = cluster(false);
    let address = "127.0.0.1".parse().unwrap();
    fixture.apply(Object::Service(Service {
        static_endpoints: Some(vec![(address, 7002)]),
        ..service("a", "app", &[80])
    }));
    assert_eq!(endpoints(&fixture), 0);
    let mut names = slice("a", "app-1", "app", 80, &["inside.example.com"]);
    names.address_type = "FQDN".into();
    fixture.apply(Object::EndpointSlice(names));
    assert_eq!(endpoints(&fixture), 0);
    let addresses = slice("a", "app-1", "app", 80, &["10.0.0.1"]);
    fixture.apply(Object::EndpointSlice(addresses));
    assert_eq!(endpoints(&fixture), 1);
}

#[test]
fn a_slice_whose_port_has_another_name_is_reported() {
    let mut fixture = cluster(false);
    let (backend, route) = (
        BackendKey::new("a", "app", 80),
        api::RouteKey::http("a", "app").object(),
    );
    let mut misnamed = slice("a", "app-1", "app", 80, &["10.0.0.1"]);
    misnamed.ports[0].name = "web".into();
    let changes = fixture.apply(Object::EndpointSlice(misnamed));
    assert!(
        changes.statuses.contains(&route),
        "it had no endpoint before, too"
    );
    let message = fixture.translation.port_mismatch(&backend).unwrap();
    let expected = r#"EndpointSlice app-1 has ready endpoints, but no TCP port with the name "p80" of the Service's port; its ports are: "web" (80/TCP);"#;
    assert!(message.starts_with(expected), "{message}");
    fixture.apply(Object::EndpointSlice(slice("a", "app-1", "app", 80, &[])));
    assert_eq!(fixture.translation.port_mismatch(&backend), None);
}
