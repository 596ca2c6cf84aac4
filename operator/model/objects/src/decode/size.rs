//! The size of an object. Kubernetes limits the data of ConfigMaps and Secrets as they are stored, so escapes and base64 do not count.

use serde_json::Value;

use crate::manifest::Document;
use crate::typed::base64_field;

pub(super) fn of(document: &Document) -> usize {
    let base64 = base64_field(&document.kind).and_then(|field| document.object.get(field));
    of_value(&document.object) - base64.map_or(0, of_value) / 4
}

fn of_value(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len() + 2,
        Value::Array(items) => 2 + items.iter().map(of_value).sum::<usize>(),
        Value::Object(fields) => {
            let sizes = fields
                .iter()
                .map(|(name, value)| name.len() + 3 + of_value(value));
            2 + sizes.sum::<usize>()
        }
        scalar => scalar.to_string().len(),
    }
}
