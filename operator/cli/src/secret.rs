//! No command prints the data of a Secret. [pure]

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use operator_objects::certificate::certificate;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::objects::{list, text};
use crate::query::Detail;
use crate::terminal::line;

/// The field with what each client of a listener can see. Objects that are printed whole do not get it.
const SUMMARY: &str = "certificate";

/// The names and the expiry of the certificate in a Secret that has passed [`remove_data`].
pub(crate) fn summary(secret: &Value) -> String {
    let Some(summary) = secret.get(SUMMARY) else {
        return String::new();
    };
    let names = Vec::from_iter(list(&summary["names"]).map(text)).join(", ");
    line("names:", &names) + &line("expires:", &text(&summary["expires"]))
}

fn summarise(secret: &Value) -> Option<Value> {
    let secret = Secret::deserialize(secret).ok()?;
    let binary = secret.data.into_iter().flatten();
    let mut data = BTreeMap::from_iter(binary.map(|(name, bytes)| (name, bytes.0)));
    let texts = secret.string_data.into_iter().flatten();
    data.extend(texts.map(|(name, text)| (name, text.into_bytes())));
    let read = certificate(&data).ok()?;
    let expires = Timestamp::from_second(read.not_after).ok()?.to_string();
    Some(json!({"names": read.dns_names, "expires": expires}))
}

pub(crate) fn remove_data(secret: &mut Value, detail: Detail) {
    if let Some(summary) = (detail == Detail::Status)
        .then(|| summarise(secret))
        .flatten()
    {
        secret[SUMMARY] = summary;
    }
    // `kubectl apply` keeps a copy of the manifest in an annotation.
    for (parent, field) in [
        ("", "data"),
        ("", "stringData"),
        (
            "/metadata/annotations",
            "kubectl.kubernetes.io/last-applied-configuration",
        ),
    ] {
        if let Some(fields) = secret.pointer_mut(parent).and_then(Value::as_object_mut) {
            fields.remove(field);
        }
    }
}
