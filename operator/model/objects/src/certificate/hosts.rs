//! Listeners whose certificates are for other hosts. The API defines no status for them, because clients decide what they accept.

use api::CertificateKey;
use api::{Problem, problem};
use serde_json::Value;

/// DNS names in a message.
const NAMES_MAX: usize = 5;

/// One problem for each listener of a Gateway or ListenerSet whose hostname is in none of its certificates. `dns_names` returns none for a
/// Secret that is missing or invalid, or has only a common name.
pub fn uncovered_listeners(
    manifest: &Value,
    namespace: &str,
    mut dns_names: impl FnMut(&CertificateKey) -> Vec<String>,
) -> Vec<Problem> {
    let listeners = manifest["spec"]["listeners"]
        .as_array()
        .into_iter()
        .flatten()
        .enumerate();
    let messages = listeners.filter_map(|(position, listener)| {
        let hostname = listener["hostname"].as_str()?;
        let mut names = Vec::new();
        for reference in listener["tls"]["certificateRefs"].as_array()? {
            let own = dns_names(&CertificateKey::new(
                reference["namespace"].as_str().unwrap_or(namespace),
                reference["name"].as_str()?,
            ));
            if own.is_empty() || own.iter().any(|name| covers(name, hostname)) {
                return None;
            }
            names.extend(own.into_iter().take(NAMES_MAX - names.len()));
        }
        (!names.is_empty()).then(|| {
            let names = names.join(", ");
            problem!(
                "spec.listeners[{position}].hostname",
                "clients will refuse the certificate, which is for {names}; use one for {hostname}"
            )
        })
    });
    messages.collect()
}

/// Whether a name of a certificate is valid for any host of a listener. A wildcard of a certificate matches one label, and that of a
/// listener several.
fn covers(name: &str, hostname: &str) -> bool {
    let parent = hostname.split_once('.').map(|(_, parent)| parent);
    name == hostname
        || name
            .strip_prefix("*.")
            .is_some_and(|suffix| Some(suffix) == parent)
        || hostname
            .strip_prefix('*')
            .is_some_and(|suffix| name.ends_with(suffix))
}
