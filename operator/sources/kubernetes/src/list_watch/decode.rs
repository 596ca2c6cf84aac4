//! Decodes responses so that no single object can stop the watch of a whole kind. [pure]
//!
//! The API server stores values that our types reject: for example `managedFields` with 200 levels, or a time on the last day of 9999.

use kube::api::{ObjectList, WatchEvent};
use serde::de::DeserializeOwned;
use serde_json::{Result, Value, from_str, from_value};

/// Below the limit of `serde_json`, and far above the depth of any field that we use.
const DEPTH_MAX: usize = 64;

pub(super) fn event<K: DeserializeOwned>(line: &str) -> Result<WatchEvent<K>> {
    from_str(line).or_else(|_| {
        let mut event: Value = from_str(&shallow(line))?;
        event.get_mut("object").into_iter().for_each(repair::<K>);
        from_value(event)
    })
}

pub(super) fn page<K: DeserializeOwned + Clone>(text: &str) -> Result<ObjectList<K>> {
    from_str(text).or_else(|_| {
        let mut page: Value = from_str(&shallow(text))?;
        page.get_mut("items")
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
            .for_each(repair::<K>);
        from_value(page)
    })
}

/// Omits parts of an object until it can be decoded.
fn repair<K: DeserializeOwned>(object: &mut Value) {
    for part in ["/metadata/managedFields", "/status", "/spec"] {
        if K::deserialize(&*object).is_err() {
            object.pointer_mut(part).map(Value::take);
        }
    }
}

/// Empties the objects and arrays at [`DEPTH_MAX`].
///
/// `RawValue` could skip them too. But its Cargo feature gives a map key a special meaning, with which input can exceed any depth.
fn shallow(json: &str) -> String {
    let (mut depth, mut is_string, mut is_escaped) = (0_usize, false, false);
    json.chars()
        .filter(|c| {
            let before = depth;
            match c {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = true,
                '"' => is_string = !is_string,
                '{' | '[' if !is_string => depth += 1,
                '}' | ']' if !is_string => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth.min(before) < DEPTH_MAX
        })
        .collect()
}
