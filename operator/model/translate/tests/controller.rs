//! An installation with its own controller name, so that several installations can manage one cluster.

use crate::common;
use crate::common::fixture::{Fixture, web};
use api::RouteKey;
use operator_objects::spec::{GatewayClass, Object};
use operator_translate::{Settings, Translation};

#[test]
fn an_installation_manages_only_classes_with_its_controller_name() {
    let mut fixture = Fixture::new();
    let settings = Settings {
        controller_name: "example.com/second",
        ..Settings::default()
    };
    fixture.translation = Translation::full_with(&fixture.index, settings);
    assert!(fixture.translation.class_status("ours").is_none());
    assert!(fixture.translation.gateway_status(&web()).is_none());
    fixture.apply(Object::GatewayClass(GatewayClass {
        controller_name: "example.com/second".into(),
        ..common::class("ours", true)
    }));
    assert!(fixture.translation.class_status("ours").is_some());
    let route = fixture
        .translation
        .route_status(&RouteKey::http("a", "app"));
    assert_eq!(
        route.unwrap().parents[0].controller_name,
        "example.com/second"
    );
}
