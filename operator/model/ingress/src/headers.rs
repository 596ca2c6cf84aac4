//! Changes of headers. nginx applies several to one name in order, and a filter of the Gateway API has only one for each name.

use std::collections::BTreeMap;

use serde_json::{Value, json};

/// By the name in lower case.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct HeaderChanges(BTreeMap<String, Change>);

#[derive(Debug, Clone, PartialEq)]
enum Change {
    Set(String),
    Add(String),
    Remove,
}

impl HeaderChanges {
    /// As in nginx, an empty value removes the header.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        let change = match value {
            "" => Change::Remove,
            _ => Change::Set(value.to_owned()),
        };
        self.0.insert(name.to_ascii_lowercase(), change);
    }

    pub(crate) fn add(&mut self, name: &str, value: &str) {
        let name = name.to_ascii_lowercase();
        let change = match self.0.remove(&name) {
            None => Change::Add(value.to_owned()),
            Some(Change::Remove) => Change::Set(value.to_owned()),
            Some(Change::Set(first)) => Change::Set(format!("{first}, {value}")),
            Some(Change::Add(first)) => Change::Add(format!("{first}, {value}")),
        };
        self.0.insert(name, change);
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// An `HTTPHeaderFilter`; `None` without changes.
    pub(crate) fn modifier(&self) -> Option<Value> {
        let mut lists = BTreeMap::<_, Vec<_>>::new();
        for (name, change) in &self.0 {
            let (list, entry) = match change {
                Change::Set(value) => ("set", json!({"name": name, "value": value})),
                Change::Add(value) => ("add", json!({"name": name, "value": value})),
                Change::Remove => ("remove", json!(name)),
            };
            lists.entry(list).or_default().push(entry);
        }
        (!lists.is_empty()).then(|| json!(lists))
    }
}
