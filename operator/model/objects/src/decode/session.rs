//! `sessionPersistence`, in the syntax of v1.6 (`sessionName`, `cookieConfig`) and of v1.7 (`cookie`, `header`).

use serde_json::{Value, json};

use super::duration::milliseconds;
use crate::spec::SessionPersistence;

const FIELD: &str = "sessionPersistence";

/// The field of a rule or a spec.
pub(super) fn session(owner: &Value) -> Option<Box<SessionPersistence>> {
    let mut session = owner.get(FIELD)?.clone();
    upgrade(&mut session);
    let (cookie, header) = (&session["cookie"], &session["header"]);
    Some(Box::new(SessionPersistence {
        name: cookie["name"]
            .as_str()
            .or(header["name"].as_str())
            .map(str::to_owned),
        cookie_path: (session["type"] != "Header")
            .then(|| cookie["path"].as_str().unwrap_or("/").to_owned()),
        is_permanent: cookie["lifetimeType"] == "Permanent",
        timeout_ms: session["absoluteTimeout"].as_str().and_then(milliseconds),
    }))
}

/// The field that only CRDs before v1.6 have, if a rule sets it.
pub(super) fn unsupported_fields(rule: &Value) -> Vec<String> {
    Vec::from_iter(
        rule[FIELD]
            .get("idleTimeout")
            .map(|_| format!("{FIELD}.idleTimeout")),
    )
}

/// Converts an object to the syntax of v1.7, by whose schemas a folder of manifests is validated.
pub(super) fn upgrade_all(object: &mut Value) {
    let Some(spec) = object.get_mut("spec") else {
        return;
    };
    spec.get_mut(FIELD).map(upgrade);
    for rule in spec
        .get_mut("rules")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        rule.get_mut(FIELD).map(upgrade);
    }
}

fn upgrade(session: &mut Value) -> Option<()> {
    let carrier = if session["type"] == "Header" {
        "header"
    } else {
        "cookie"
    };
    let fields = session
        .as_object_mut()
        .filter(|fields| !fields.contains_key(carrier))?;
    let mut config = fields.remove("cookieConfig").unwrap_or(json!({}));
    if let (Some(config), Some(name)) = (config.as_object_mut(), fields.remove("sessionName")) {
        config.insert("name".into(), name);
    }
    // Only v1.7 requires a name for a header.
    if carrier == "header" {
        config
            .as_object_mut()?
            .entry("name")
            .or_insert("x-shardway-session".into());
    }
    fields.insert(carrier.into(), config);
    Some(())
}
