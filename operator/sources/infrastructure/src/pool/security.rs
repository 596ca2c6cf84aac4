//! The security context of the shards' pods. [pure]

use serde_json::{Value, json};

/// The user and the group of the image.
const USER: u32 = 65532;
/// Outgoing connections must not use the target ports of Gateways, which are lower than this range.
const LOCAL_PORTS: (&str, &str) = ("net.ipv4.ip_local_port_range", "32768 65535");

/// Returns a context that meets the restricted Pod Security Standard, with the `configured` fields in place of the defaults.
///
/// A configured context has no user and no groups unless it contains them, because OpenShift accepts only those that it assigns.
pub(super) fn security_context(configured: Option<&Value>) -> Value {
    let mut context = json!({
        "runAsNonRoot": true,
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
        "sysctls": [],
    });
    let ids = json!({"runAsUser": USER, "runAsGroup": USER, "fsGroup": USER});
    let fields = configured.unwrap_or(&ids).as_object().into_iter().flatten();
    for (field, value) in fields.filter(|(_, value)| !value.is_null()) {
        context[field] = value.clone();
    }
    let (name, value) = LOCAL_PORTS;
    if let Some(sysctls) = context["sysctls"].as_array_mut()
        && !sysctls.iter().any(|sysctl| sysctl["name"] == name)
    {
        sysctls.push(json!({"name": name, "value": value}));
    }
    context
}
