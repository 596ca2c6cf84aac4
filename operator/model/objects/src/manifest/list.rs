//! Documents that contain several objects.
//!
//! Source: k8s.io/apimachinery, `unstructuredJSONScheme.decodeToList`.

use std::collections::BTreeMap;

use api::Kind;
use api_yaml::Remark;
use serde_json::Value;

/// Largest length of a kind with its `apiVersion` that is copied to each item, bytes.
const TYPE_BYTES_MAX: usize = 384;

/// For kubectl, each object with `items` is a List. Here, an object of a kind that Shardway uses is not, so that the field is reported.
pub(super) fn is_list(value: &Value) -> bool {
    let (Some(kind), Some(items)) = (value["kind"].as_str(), value.get("items")) else {
        return false;
    };
    let has_objects = |items: &Vec<Value>| items.iter().any(is_of_used_kind);
    match kind.ends_with("List") {
        true => items.is_array() || items.is_null(),
        false => !is_of_used_kind(value) && items.as_array().is_some_and(has_objects),
    }
}

/// The items of a List with their positions; `None` for any other document. The error is for a document that is meant as a List.
pub(super) fn take_items(value: &mut Value) -> Result<Option<Vec<(usize, Value)>>, &'static str> {
    if value
        .as_array()
        .is_some_and(|items| items.iter().any(is_of_used_kind))
    {
        return Err(
            "the document is an array, which kubectl refuses; put the objects into the field items of an object with apiVersion: v1 and kind: List",
        );
    }
    if !is_list(value) {
        return match value["kind"] == "List" && value["apiVersion"] == "v1" {
            true => Err("List: items must be an array of objects"),
            false => Ok(None),
        };
    }
    let Value::Array(mut items) = value["items"].take() else {
        return Ok(Some(Vec::new()));
    };
    // An API server leaves out the kind in the items of a ServiceList.
    let kind = value["kind"].as_str().unwrap_or_default();
    let version = value["apiVersion"].as_str().unwrap_or_default();
    let is_short = kind.len() + version.len() <= TYPE_BYTES_MAX;
    if let Some(kind) = kind
        .strip_suffix("List")
        .filter(|kind| is_short && !kind.is_empty())
    {
        let is_unset = |field: &Value| field.as_str().is_none_or(str::is_empty);
        for item in items.iter_mut().filter(|item| item.is_object()) {
            if is_unset(&item["kind"]) && is_unset(&item["apiVersion"]) {
                item["kind"] = kind.into();
                item["apiVersion"] = version.into();
            }
        }
    }
    Ok(Some(items.into_iter().enumerate().collect()))
}

fn is_of_used_kind(value: &Value) -> bool {
    Kind::ALL.iter().any(|kind| value["kind"] == kind.name())
}

/// Divides remarks into those of the List itself, and those of each item with paths that begin at the item.
pub(super) fn divide(remarks: Vec<Remark>) -> (Vec<Remark>, BTreeMap<usize, Vec<Remark>>) {
    let (mut own, mut of_items) = (Vec::new(), BTreeMap::<usize, Vec<Remark>>::new());
    for remark in remarks {
        let inside = remark.field.strip_prefix("items[").and_then(|rest| {
            let (position, field) = rest.split_once(']')?;
            Some((
                position.parse().ok()?,
                field.trim_start_matches('.').to_owned(),
            ))
        });
        match inside {
            Some((position, field)) => of_items
                .entry(position)
                .or_default()
                .push(Remark { field, ..remark }),
            None => own.push(remark),
        }
    }
    (own, of_items)
}
