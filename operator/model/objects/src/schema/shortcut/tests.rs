use std::collections::BTreeMap;

use api::Kind;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};

use crate::schema::node::Node;
use crate::schema::rule::with_functions;
use crate::schema::{schema, versions};

/// Few, so that the items of a list are often equal.
const TEXTS: &[&str] = &[
    "", "a", "b", "/", "/a", "/a//b", "/a/..", "*.a", "é", "Service", "10s",
];

/// A value with the structure of a schema.
fn generate(node: &Node, random: &mut StdRng, depth: u32) -> Value {
    if let Some(value) = node.enum_values.choose(random) {
        return value.clone();
    }
    if let Some(default) = node.default.as_ref().filter(|_| random.random()) {
        return default.clone();
    }
    match (node.value_type.as_deref(), &node.items) {
        (Some("integer"), _) => json!([0, 1, 2, 80, 100].choose(random)),
        (Some("boolean"), _) => json!(random.random::<bool>()),
        (_, Some(item)) => (0..random.random_range(0..=depth.min(3)))
            .map(|_| generate(item, random, depth - 1))
            .collect(),
        (Some("object"), _) => {
            let mut fields = serde_json::Map::new();
            for (name, field) in &node.properties {
                if node.required.contains(name) || depth > 0 && random.random_ratio(2, 5) {
                    let value = generate(field, random, depth.saturating_sub(1));
                    fields.insert(name.clone(), value);
                }
            }
            fields.into()
        }
        _ => json!(TEXTS.choose(random)),
    }
}

fn with_rules<'a>(node: &'a Node, found: &mut BTreeMap<Vec<&'a str>, &'a Node>) {
    found.insert(node.rules.iter().map(|rule| rule.text()).collect(), node);
    let others = [node.items.as_deref(), node.additional.as_deref()];
    for child in node.properties.values().chain(others.into_iter().flatten()) {
        with_rules(child, found);
    }
}

#[test]
fn each_result_is_that_of_the_library_for_the_rules_of_all_kinds() {
    let mut nodes = BTreeMap::new();
    for kind in Kind::ALL.iter().map(|kind| kind.name()) {
        let schemas = versions(kind).into_iter();
        for root in schemas.filter_map(|version| schema(kind, version)) {
            with_rules(root, &mut nodes);
        }
    }
    let mut random = StdRng::seed_from_u64(31);
    let (mut met, mut violated, mut unknown) = (0, 0, 0);
    for node in nodes.into_values().filter(|node| !node.rules.is_empty()) {
        for _ in 0..60 {
            let value = generate(node, &mut random, 4);
            with_functions(|context| {
                let own = cel::to_value(node.escaped(&value)).expect("JSON is a value of rules");
                context.add_variable_from_value("self", own);
                for rule in &node.rules {
                    let Some(holds) = rule.shortcut(&value) else {
                        unknown += 1;
                        continue;
                    };
                    assert_eq!(rule.execute(context), Some(holds), "{rule:?}: {value}");
                    *if holds { &mut met } else { &mut violated } += 1;
                }
            });
        }
    }
    assert!(
        violated > 1000 && met > 5 * unknown,
        "{met} {violated} {unknown}"
    );
}
