//! The objects of the fake API servers, as a log of events.

use std::collections::BTreeMap;
use std::time::Instant;

use serde_json::{Value, json};

/// One change of an object.
#[derive(Clone)]
pub struct Event {
    /// The resource, such as `gateways`.
    pub plural: String,
    /// `ADDED`, `MODIFIED` or `DELETED`.
    pub type_: &'static str,
    /// The object after the change, or before its deletion.
    pub object: Value,
    /// From this time on, readers see the change.
    pub at: Instant,
}

/// The current objects, and all their changes.
#[derive(Clone, Default)]
pub struct Store {
    /// The resource version of an event is its index plus 1.
    pub log: Vec<Event>,
    /// By plural, namespace and name.
    objects: BTreeMap<[String; 3], Value>,
}

/// A field of the metadata, or the empty text.
pub fn meta<'a>(object: &'a Value, field: &str) -> &'a str {
    object["metadata"][field].as_str().unwrap_or_default()
}

impl Store {
    /// Null if the object does not exist.
    pub fn get(&self, plural: &str, namespace: &str, name: &str) -> Value {
        self.objects
            .get(&[plural, namespace, name].map(str::to_owned))
            .cloned()
            .unwrap_or_default()
    }

    /// Copies of all objects of a resource.
    pub fn list(&self, plural: &str) -> Vec<Value> {
        self.iter(plural).cloned().collect()
    }

    /// All objects of a resource.
    pub fn iter(&self, plural: &str) -> impl Iterator<Item = &Value> {
        let first = [plural, "", ""].map(str::to_owned);
        let rest = self.objects.range(first..);
        rest.map_while(move |(key, object)| (key[0] == plural).then_some(object))
    }

    /// Creates or replaces an object. It keeps its status unless the new version has one. A Service gets an address at once.
    pub fn put(&mut self, plural: &str, mut object: Value) -> Value {
        let key = [plural, meta(&object, "namespace"), meta(&object, "name")].map(str::to_owned);
        let old = self.objects.remove(&key).unwrap_or_default();
        let uid = old["metadata"]["uid"]
            .as_str()
            .map_or(self.log.len().to_string(), str::to_owned);
        let generation = old["metadata"]["generation"].as_u64().unwrap_or(0)
            + u64::from(old["spec"] != object["spec"]);
        if object["status"].is_null() {
            object["status"] = old["status"].clone();
        }
        if plural == "services" {
            object["spec"]["ipFamilies"] = json!(["IPv4"]);
            object["status"] =
                json!({"loadBalancer": {"ingress": [{"hostname": format!("lb-{uid}.test")}]}});
        }
        merge(
            &mut object["metadata"],
            &json!({"uid": uid, "generation": generation, "creationTimestamp": "2026-01-01T00:00:00Z"}),
        );
        let object = self.append(
            plural,
            if old.is_null() { "ADDED" } else { "MODIFIED" },
            object,
        );
        self.objects.insert(key, object.clone());
        object
    }

    /// Deletes an object, if it exists.
    pub fn delete(&mut self, plural: &str, namespace: &str, name: &str) {
        if let Some(object) = self
            .objects
            .remove(&[plural, namespace, name].map(str::to_owned))
        {
            self.append(plural, "DELETED", object);
        }
    }

    fn append(&mut self, plural: &str, type_: &'static str, mut object: Value) -> Value {
        object["metadata"]["resourceVersion"] = json!((self.log.len() + 1).to_string());
        self.log.push(Event {
            plural: plural.to_owned(),
            type_,
            object: object.clone(),
            at: Instant::now(),
        });
        object
    }
}

/// Applies a merge patch (RFC 7386).
pub fn merge(target: &mut Value, patch: &Value) {
    let (Some(fields), Some(changes)) = (target.as_object_mut(), patch.as_object()) else {
        return target.clone_from(patch);
    };
    for (name, change) in changes {
        merge(fields.entry(name).or_insert(Value::Null), change);
    }
    fields.retain(|_, value| !value.is_null());
}
