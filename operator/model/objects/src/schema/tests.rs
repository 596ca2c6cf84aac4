#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use serde_json::json;

use super::*;

fn violations(schema: &Value, value: &Value) -> Vec<String> {
    let mut found = Vec::new();
    Node::compile(schema).validate(value, &mut "spec".to_owned(), &mut found);
    found.iter().map(ToString::to_string).collect()
}

#[test]
fn the_type_of_an_address_determines_its_format() {
    let gateway = |address: Value| {
        let mut object = json!({
            "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
            "metadata": {"name": "web", "namespace": "team"},
            "spec": {
                "gatewayClassName": "shardway", "addresses": [address],
                "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}],
            },
        });
        match admit("Gateway", "v1", &mut object) {
            Ok(()) => Vec::new(),
            Err(violations) => violations.iter().map(ToString::to_string).collect(),
        }
    };
    for valid in [
        json!({"value": "127.1.0.5"}),
        json!({"type": "IPAddress", "value": "fd00::1"}),
        json!({"type": "IPAddress"}),
        json!({"type": "Hostname", "value": "a.example.com"}),
    ] {
        assert_eq!(gateway(valid), Vec::<String>::new());
    }
    assert_eq!(
        gateway(json!({"value": "127.1.0.5:80"})),
        [
            "spec.addresses[0].value: \"127.1.0.5:80\" is not an IPv4 address, and \"127.1.0.5:80\" is not an IPv6 address"
        ]
    );
}

#[test]
fn rules_can_split_a_text_and_validate_its_format() {
    for (routability, is_valid) in [
        ("Cluster", true),
        ("example.com/private", true),
        ("Example_com/private", false),
        ("k8s.io/private", false),
        ("a.k8s.io/private", false),
    ] {
        let mut object = json!({
            "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
            "metadata": {"name": "web", "namespace": "team"},
            "spec": {
                "gatewayClassName": "shardway", "addresses": [{"routability": routability}],
                "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}],
            },
        });
        let admitted = admit("Gateway", "v1", &mut object);
        assert_eq!(admitted.is_ok(), is_valid, "{routability}: {admitted:?}");
    }
}

#[test]
fn schemas_are_combined_as_in_json_schema() {
    let short = json!({"maxLength": 3});
    let digits = json!({"pattern": "^[0-9]+$"});
    let schema = |keyword: &str| json!({"type": "string", keyword: [short, digits]});
    for (keyword, value, is_valid) in [
        ("allOf", "123", true),
        ("allOf", "abc", false),
        ("anyOf", "abc", true),
        ("anyOf", "abcd", false),
        ("oneOf", "abc", true),
        ("oneOf", "12345", true),
        ("oneOf", "123", false),
        ("oneOf", "abcd", false),
    ] {
        let found = violations(&schema(keyword), &json!(value));
        assert_eq!(found.is_empty(), is_valid, "{keyword} {value}: {found:?}");
    }
    let not = json!({"type": "object", "properties": {"a": {"type": "string"}, "b": {"type": "string"}}, "not": {"required": ["a", "b"]}});
    assert!(violations(&not, &json!({"a": "x"})).is_empty());
    assert_eq!(violations(&not, &json!({"a": "x", "b": "y"})).len(), 1);
}

#[test]
fn unsupported_keywords_formats_and_patterns_are_listed() {
    let schema = json!({
        "type": "object",
        "properties": {
            "a": {"type": "string", "format": "bsonobjectid"},
            "b": {"type": "string", "pattern": "(?=x)"},
            "c": {"anyOf": [{"uniqueItems": true}]},
        },
    });
    let mut found = Vec::new();
    Node::compile(&schema).not_evaluated("T", &mut found);
    assert_eq!(
        found,
        [
            "T.a: format bsonobjectid",
            "T.b: pattern (?=x)",
            "T.c: uniqueItems"
        ]
    );
}

#[test]
fn only_descriptions_are_skipped_and_each_crd_has_a_kind() {
    fn remove_descriptions(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.retain(|name, value| name != "description" || !value.is_string());
                fields.values_mut().for_each(remove_descriptions);
            }
            Value::Array(items) => items.iter_mut().for_each(remove_descriptions),
            _ => {}
        }
    }
    for (plural, text) in api_gateway_types::CRDS {
        assert!(Kind::ALL.iter().any(|kind| kind.info().plural == *plural));
        let versions = version_texts(text).map(|(name, text)| {
            let version = read_version(text);
            assert_eq!(version["name"], name);
            version
        });
        let mut whole: Value = serde_saphyr::from_str(text).unwrap();
        let mut both = [versions.collect(), whole["spec"]["versions"].take()];
        both.iter_mut().for_each(remove_descriptions);
        assert!(both[0] == both[1], "{plural}");
    }
}

#[test]
fn a_null_property_is_absent_for_rules() {
    let node = Node::compile(&json!({
        "type": "object",
        "properties": {"by": {"type": "string", "nullable": true}},
        "x-kubernetes-validations": [{"rule": "has(self.by)"}],
    }));
    for (by, expected) in [(json!("a"), 0), (Value::Null, 1)] {
        let mut found = Vec::new();
        node.evaluate(&json!({"by": by}), &mut String::new(), &mut found);
        assert_eq!(found.len(), expected, "{by}");
    }
}
