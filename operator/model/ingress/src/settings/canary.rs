//! Which requests a canary Ingress takes from the main one.

use serde_json::{Value, json};

use crate::annotations::Annotations;
use crate::pattern::whole_value;
use crate::values::{self, number, token};

/// The largest weight in the Gateway API.
const WEIGHT_MAX: u32 = 1_000_000;

pub(crate) struct Canary {
    /// `HTTPHeaderMatch`es, each with whether it selects the canary. The first one that holds decides.
    pub(crate) conditions: Vec<(Value, bool)>,
    /// For the other requests.
    pub(crate) weight: u32,
    pub(crate) main_weight: u32,
    /// Whether the requests that a condition sends to the canary have sessions.
    pub(crate) has_sessions: bool,
}

impl Canary {
    pub(super) fn read(annotations: &mut Annotations<'_>) -> Option<Self> {
        if !annotations.is_true("canary") {
            return None;
        }
        let choices = [("always", true), ("never", false)];
        let expression = |name: &str, value: &str| json!({"type": "RegularExpression", "name": name, "value": value});
        let mut conditions = Vec::new();
        if let Some(name) = annotations.value("canary-by-header", token) {
            if annotations.has("canary-by-header-value") {
                let value = annotations.value("canary-by-header-value", values::literal);
                conditions.extend(value.map(|value| (json!({"name": name, "value": value}), true)));
            } else if annotations.has("canary-by-header-pattern") {
                let pattern = annotations.value("canary-by-header-pattern", whole_value);
                // After an invalid pattern, ingress-nginx reads neither the cookie nor the weight (`balancer.lua`).
                conditions.push(pattern.map_or_else(
                    || (expression(&name, ".+"), false),
                    |pattern| (expression(&name, &pattern), true),
                ));
            } else {
                conditions.extend(
                    choices.map(|(value, is_canary)| {
                        (json!({"name": name, "value": value}), is_canary)
                    }),
                );
            }
        }
        if let Some(name) = annotations.value("canary-by-cookie", token) {
            let name = name.replace('.', r"\.");
            let cookie =
                |value| expression("Cookie", &format!("(.*; *)?(?i:{name})={value}(;.*)?"));
            conditions.extend(choices.map(|(value, is_canary)| (cookie(value), is_canary)));
        }
        let total = annotations
            .value("canary-weight-total", number)
            .unwrap_or(0)
            .max(100);
        let weight = annotations
            .value("canary-weight", number)
            .unwrap_or(0)
            .min(total);
        let scale = total.div_ceil(WEIGHT_MAX);
        Some(Self {
            conditions,
            has_sessions: annotations
                .value("affinity-canary-behavior", |text| Ok(text != "legacy"))
                .unwrap_or(true),
            weight: weight / scale,
            main_weight: (total - weight) / scale,
        })
    }
}
