//! Finds Secrets and ConfigMaps that keep their content and get another name, as those of
//! Kustomize's generators do.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use operator_objects::{Document, Unused};
use serde_json::Value;

use super::{File, Input};

/// A field that names a Secret or a ConfigMap.
pub(crate) struct DataReference {
    /// The JSON pointer of the name.
    pub(crate) pointer: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
}

/// Gives each such object its new name also in `old`, with all references. Returns both names.
pub(crate) fn align(old: &mut Input, new: &Input) -> Vec<[ObjectKey; 2]> {
    let [before, after] = [contents(old), contents(new)];
    let mut pairs: Vec<[ObjectKey; 2]> = Vec::new();
    let added: Vec<_> = after
        .iter()
        .filter(|(key, _)| !before.contains_key(key))
        .collect();
    for (key, content) in before.iter().filter(|(key, _)| !after.contains_key(key)) {
        let is_successor = |other: &ObjectKey| {
            (&other.kind, &other.namespace) == (&key.kind, &key.namespace)
                && pairs.iter().all(|[_, taken]| taken != other)
                // A reference that keeps the old name breaks, and one to the new name is repaired.
                && !is_referred(key, new)
                && !is_referred(other, old)
        };
        let mut candidates = added.iter().filter(|(_, other)| *other == content);
        let successor = candidates.find(|(other, _)| is_successor(other));
        pairs.extend(successor.map(|(other, _)| [key.clone(), (*other).clone()]));
    }
    for [from, to] in &pairs {
        let files = old.sources.values_mut().flatten();
        for document in files.flat_map(|file| file.documents.iter_mut().flatten()) {
            rename(document, from, to);
        }
    }
    pairs
}

/// The references of an object that Shardway reads, also if it is not valid yet.
pub(crate) fn data_references(document: &Document) -> Vec<DataReference> {
    let mut found = Vec::new();
    if Unused::of(&document.group, &document.kind).is_none() {
        let spec = &document.object["spec"];
        add_references(spec, "/spec", &document.namespace, &mut found);
    }
    found
}

fn add_references(value: &Value, pointer: &str, namespace: &str, found: &mut Vec<DataReference>) {
    let mut add = |field: &str| {
        found.extend(value[field].as_str().map(|name| DataReference {
            pointer: format!("{pointer}/{field}"),
            namespace: value["namespace"].as_str().unwrap_or(namespace).to_owned(),
            name: name.to_owned(),
        }));
    };
    let mut fields = pointer
        .rsplit('/')
        .filter(|name| name.parse::<usize>().is_err());
    let field = fields.next().unwrap_or_default().to_lowercase();
    let words = ["secret", "configmap", "certificate"];
    if words.iter().any(|word| field.contains(word))
        || matches!(value["kind"].as_str(), Some("Secret" | "ConfigMap"))
    {
        add("name");
    }
    add("secretName");
    for (name, inner) in value.as_object().into_iter().flatten() {
        add_references(inner, &format!("{pointer}/{name}"), namespace, found);
    }
    for (position, inner) in value.as_array().into_iter().flatten().enumerate() {
        add_references(inner, &format!("{pointer}/{position}"), namespace, found);
    }
}

/// The content of each definition of each Secret and ConfigMap.
fn contents(input: &Input) -> BTreeMap<ObjectKey, Vec<blake3::Hash>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for document in input.files().flat_map(File::objects) {
        let kind = Kind::named(&document.group, &document.kind);
        if matches!(kind, Some(Kind::Secret | Kind::ConfigMap)) {
            let fields = ["type", "data", "stringData", "binaryData"];
            let content = fields.map(|field| document.object[field].to_string());
            let digest = blake3::hash(content.concat().as_bytes());
            all.entry(document.key()).or_default().push(digest);
        }
    }
    all
}

/// Any mention outside the metadata counts, also by an object of another project.
fn is_referred(key: &ObjectKey, input: &Input) -> bool {
    let mut documents = input.files().flat_map(File::objects);
    documents.any(|document| mentions(&document.object["spec"], &key.name))
}

fn mentions(value: &Value, name: &str) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| mentions(item, name)),
        Value::Object(fields) => fields.values().any(|field| mentions(field, name)),
        _ => value == name,
    }
}

fn rename(document: &mut Document, from: &ObjectKey, to: &ObjectKey) {
    if document.key() == *from {
        document.name = to.name.to_string();
        document.object["metadata"]["name"] = to.name.as_str().into();
    }
    if !mentions(&document.object["spec"], &from.name) {
        return;
    }
    for reference in data_references(document) {
        if (&*reference.namespace, &*reference.name)
            == (from.namespace.as_str(), from.name.as_str())
            && let Some(name) = document.object.pointer_mut(&reference.pointer)
        {
            *name = to.name.as_str().into();
        }
    }
}
