//! Validation and defaulting by the structural schemas (OpenAPI v3) of the CRDs, as in an API server.
//!
//! Source: Kubernetes, "Extend the Kubernetes API with CustomResourceDefinitions", structural schemas.

mod combine;
mod evaluate;
mod format;
mod node;
mod rule;
mod validate;
mod violation;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::Value;

use self::node::Node;
use self::validate::VIOLATIONS_MAX;
pub use self::violation::Violation;

/// Schemas of the CRDs by kind and served version.
static SCHEMAS: LazyLock<BTreeMap<(String, String), Node>> = LazyLock::new(|| {
    let mut schemas = BTreeMap::new();
    // The CRDs are part of this program, and a test reads each of them.
    let gateway_api = api_gateway_types::CRDS.iter().map(|(plural, text)| {
        serde_saphyr::from_str::<Value>(text)
            .unwrap_or_else(|_| panic!("the embedded CRD of {plural} is not readable"))
    });
    for crd in gateway_api.chain(api_pool::crds().iter().map(with_implicit_fields)) {
        let text = |value: &Value, pointer: &str| {
            let text = value.pointer(pointer).and_then(Value::as_str);
            text.unwrap_or_default().to_owned()
        };
        let kind = text(&crd, "/spec/names/kind");
        let versions = crd.pointer("/spec/versions").and_then(Value::as_array);
        for version in versions.into_iter().flatten() {
            if let Some(schema) = version.pointer("/schema/openAPIV3Schema") {
                let key = (kind.clone(), text(version, "/name"));
                schemas.insert(key, Node::compile(schema));
            }
        }
    }
    schemas
});

/// One of our CRDs, with the fields that an API server adds to each schema.
fn with_implicit_fields(crd: &impl serde::Serialize) -> Value {
    let mut crd = serde_json::json!(crd);
    let fields = &mut crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"];
    for (name, type_) in [
        ("apiVersion", "string"),
        ("kind", "string"),
        ("metadata", "object"),
    ] {
        fields[name] = serde_json::json!({"type": type_});
    }
    crd
}

fn schema(kind: &str, version: &str) -> Option<&'static Node> {
    SCHEMAS.get(&(kind.to_owned(), version.to_owned()))
}

/// The supported versions of a Gateway API kind; empty for a kind that is not supported.
pub fn versions(kind: &str) -> Vec<&'static str> {
    let keys = SCHEMAS.keys().filter(|(of, _)| of == kind);
    keys.map(|(_, version)| version.as_str()).collect()
}

/// Adds defaults to an object and validates it. Removes `status`.
///
/// Accepts every object of a version that is not supported; check [`versions`] first.
///
/// # Errors
/// The violations, at most 8.
pub fn admit(kind: &str, version: &str, object: &mut Value) -> Result<(), Vec<Violation>> {
    let Some(schema) = schema(kind, version) else {
        return Ok(());
    };
    if let Some(fields) = object.as_object_mut() {
        fields.remove("status");
    }
    schema.default(object);
    let mut violations = Vec::new();
    schema.validate(object, &mut String::new(), &mut violations);
    // Rules require a valid structure.
    if violations.is_empty() {
        schema.evaluate(object, &mut String::new(), &mut violations);
    }
    violations.truncate(VIOLATIONS_MAX);
    if violations.is_empty() {
        Ok(())
    } else {
        Err(violations)
    }
}

/// The violations for which an API server would reject a status. Empty for a kind that is not supported.
pub fn check_status(kind: &str, version: &str, status: &Value) -> Vec<Violation> {
    let Some(schema) = schema(kind, version) else {
        return Vec::new();
    };
    let object = serde_json::json!({"status": status});
    let mut violations = Vec::new();
    schema.validate(&object, &mut String::new(), &mut violations);
    // The other fields are missing here.
    violations.retain(|of| of.field.starts_with("status"));
    violations
}

/// The parts of the schemas that are not evaluated: `kind.field: rule` for unsupported rules and keywords, and the rule for
/// those whose evaluation has failed for an object since the start.
pub fn not_evaluated() -> Vec<String> {
    let mut rules = Vec::new();
    for ((kind, _), schema) in SCHEMAS.iter() {
        schema.not_evaluated(kind, &mut rules);
    }
    rules.extend(rule::failed());
    rules.sort();
    rules.dedup();
    rules
}

#[cfg(test)]
mod tests;
