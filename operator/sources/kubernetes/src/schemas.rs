//! Removes the fields that the installed CRDs do not have from our statuses, before they are compared and written. The API
//! server would drop them without an error, and each comparison would find them missing again.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::{Kind, ObjectKey};
use operator_objects::spec::{Crd, Fields};
use parking_lot::RwLock;
use serde_json::Value;

use crate::merge::{ancestors_as_parents, merged};

/// Fields of the status of each kind. Clones share them: the source updates them, the writer reads them. A kind without a
/// CRD here has all fields.
#[derive(Debug, Clone, Default)]
pub struct Schemas(Arc<RwLock<BTreeMap<Kind, Fields>>>);

impl Schemas {
    /// Applies a CRD. Returns whether the fields of the status have changed.
    pub(crate) fn apply(&self, crd: &Crd) -> bool {
        let version = crd.kind.info().versions[0];
        let fields = crd.versions.get(version);
        let mut schemas = self.0.write();
        match fields {
            // Without a status subresource there is no field.
            Some(fields) => {
                let none = Fields::Object(BTreeMap::new());
                let status = fields.field("status").cloned().unwrap_or(none);
                schemas.insert(crd.kind, status.clone()) != Some(status)
            }
            None => schemas.remove(&crd.kind).is_some(),
        }
    }

    /// Whether the API server has a CRD that serves the kind.
    pub(crate) fn has(&self, kind: Kind) -> bool {
        self.0.read().contains_key(&kind)
    }

    /// Removes the fields that the CRD of the object's kind does not have.
    pub fn prune(&self, object: &ObjectKey, status: &mut Value) {
        let Some(kind) = Kind::of(object) else { return };
        if let Some(fields) = self.0.read().get(&kind) {
            if status.get("ancestors").is_some() && fields.field("parents").is_some() {
                *status = ancestors_as_parents(status);
            }
            fields.prune(status);
        }
    }

    /// Whether our part of the status in the API server differs from the status that we report.
    pub fn differs(&self, object: &ObjectKey, current: &Value, ours: &Value) -> bool {
        let mut ours = ours.clone();
        self.prune(object, &mut ours);
        merged(object, current, Some(&ours)).is_some()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::path::Path;

    use api::kind::StatusShape;
    use kube::core::DynamicObject;
    use operator_objects::spec::{Event, Object};
    use serde_json::json;

    use super::*;
    use crate::convert::item;

    fn set(name: &str) -> Vec<Crd> {
        let folder =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../../model/objects/testdata/crds");
        let text = std::fs::read_to_string(folder.join(format!("{name}.json"))).unwrap();
        let list: Vec<DynamicObject> = serde_json::from_str(&text).unwrap();
        let crds = list.into_iter().map(|object| {
            let item = item(Kind::CustomResourceDefinition, "v1", object);
            assert_eq!(item.status, None);
            match item.event {
                Some(Event::Apply(Object::Crd(crd))) => crd,
                other => panic!("expected a CRD: {other:?}"),
            }
        });
        crds.collect()
    }

    const SETS: [&str; 4] = [
        "v1.6.3-standard",
        "v1.6.3-experimental",
        "v1.7.0-standard",
        "v1.7.0-experimental",
    ];

    fn key(kind: Kind) -> ObjectKey {
        kind.object("team-a", "x")
    }

    fn conditions() -> Value {
        json!([{"type": "Accepted", "status": "True", "reason": "Accepted", "message": "",
            "observedGeneration": 1, "lastTransitionTime": "2026-01-01T00:00:00Z"}])
    }

    /// Statuses with all fields that we write.
    fn statuses() -> [(Kind, Value); 3] {
        let class = json!({"conditions": conditions(), "supportedFeatures": [{"name": "Gateway"}]});
        let gateway = json!({
            "conditions": conditions(),
            "addresses": [{"type": "IPAddress", "value": "10.0.0.1"}],
            "listeners": [{"name": "http", "attachedRoutes": 1, "conditions": conditions(),
                "supportedKinds": [{"group": "gateway.networking.k8s.io", "kind": "HTTPRoute"}]}],
        });
        let parent = json!({"group": "gateway.networking.k8s.io", "kind": "Gateway", "namespace": "a", "name": "web",
            "sectionName": "http", "port": 80});
        let route = json!({"parents": [
            {"parentRef": parent, "controllerName": api::CONTROLLER_NAME, "conditions": conditions()},
        ]});
        [
            (Kind::GatewayClass, class),
            (Kind::Gateway, gateway),
            (Kind::HttpRoute, route),
        ]
    }

    #[test]
    fn all_supported_crds_have_our_fields_and_unknown_fields_are_removed() {
        for name in SETS {
            let schemas = Schemas::default();
            for crd in set(name) {
                let has_status = crd.kind.info().status != StatusShape::None;
                assert!(schemas.apply(&crd) || !has_status, "{name}: {}", crd.kind);
                assert!(!schemas.apply(&crd), "{name}: {} again", crd.kind);
            }
            for (kind, full) in statuses() {
                let mut status = full.clone();
                status["ofTheFuture"] = json!([1]);
                match kind {
                    Kind::HttpRoute => status["parents"][0]["ofTheFuture"] = json!({}),
                    _ => status["conditions"][0]["ofTheFuture"] = json!(1),
                }
                assert!(
                    !schemas.differs(&key(kind), &full, &status),
                    "{name}: {kind}"
                );
                schemas.prune(&key(kind), &mut status);
                assert_eq!(status, full, "{name}: {kind}");
            }
        }
    }

    #[test]
    fn the_table_of_kinds_agrees_with_the_crds() {
        for crd in SETS.into_iter().flat_map(set) {
            let info = crd.kind.info();
            assert_eq!(crd.meta.name, format!("{}.{}", info.plural, info.group));
            let fields = &crd.versions[info.versions[0]];
            let has = |field: &str| fields.has(&["status", field]);
            let shape = match () {
                () if has("parents") => StatusShape::Parents,
                () if has("ancestors") => StatusShape::Ancestors,
                () if has("listeners") => StatusShape::Listeners,
                () if has("conditions") => StatusShape::Conditions,
                () => StatusShape::None,
            };
            assert_eq!(shape, info.status, "{}", crd.kind);
        }
    }

    #[test]
    fn a_field_is_written_as_soon_as_the_crd_has_it() {
        let schemas = Schemas::default();
        let mut crd = set("v1.6.3-standard").remove(0);
        assert_eq!(crd.kind, Kind::GatewayClass);
        let Some(Fields::Object(fields)) = crd.versions.get_mut("v1") else {
            panic!("no v1");
        };
        let Some(Fields::Object(status)) = fields.get_mut("status") else {
            panic!("no status");
        };
        status.remove("supportedFeatures");
        assert!(schemas.apply(&crd));
        let (_, ours) = statuses()[0].clone();
        let current = json!({"conditions": conditions()});
        assert!(!schemas.differs(&key(Kind::GatewayClass), &current, &ours));
        assert!(schemas.apply(&set("v1.6.3-standard").remove(0)));
        assert!(schemas.differs(&key(Kind::GatewayClass), &current, &ours));
        // A kind without a CRD has all fields.
        assert!(Schemas::default().differs(&key(Kind::GatewayClass), &current, &ours));
    }
}
