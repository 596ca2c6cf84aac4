//! Finds the Service behind each `auth-url`.

use serde_json::{Value, json};

use super::{Host, Location, Target};
use crate::annotations::lose;
use crate::catalogue::Scope;
use crate::finding::Findings;
use crate::pattern::Pattern;
use crate::settings::Authorizer;

const UNRESOLVED: &str = "the authorizer must be http://NAME.NAMESPACE.svc, or a plain path other than / of another Ingress; write the URL of its Service";
/// Below level 4, rules remove these headers, but only after the call.
const FORGEABLE: &str = "with auth-tls-secret, the authorizer would get the client's own ssl-client-* headers, and must not trust them";

/// `hosts` are sorted by their names.
pub(super) fn resolve_all(hosts: &mut [Host<'_>], findings: &mut Findings) {
    for index in 0..hosts.len() {
        for source in hosts[index].ingresses.clone() {
            let Some(authorizer) = &source.paths.security.authorizer else {
                continue;
            };
            let name = authorizer.host.as_deref().unwrap_or(hosts[index].name);
            let backend_ref = match hosts.binary_search_by_key(&name, |host| host.name) {
                // An Ingress with such a host must not replace the Service.
                _ if name.trim_end_matches(".cluster.local").ends_with(".svc") => {
                    of_service(name, authorizer)
                }
                Ok(serving) => behind_ingress(&hosts[serving], authorizer),
                Err(_) => None,
            };
            let loss = match backend_ref {
                Some(backend_ref) => {
                    hosts[index]
                        .authorizers
                        .insert(&source.ingress.key, backend_ref);
                    hosts[index]
                        .client_authority
                        .filter(|_| !hosts[index].has_nginx_headers())
                        .map(|_| FORGEABLE)
                }
                None => Some(UNRESOLVED),
            };
            if loss.is_some_and(|cause| {
                lose(&source.ingress, "auth-url", cause, findings) != Scope::Nothing
            }) {
                let locations = hosts[index].locations.iter_mut();
                for location in locations.filter(|one| one.source.ingress.key == source.ingress.key)
                {
                    location.target = Target::Refusal;
                }
            }
        }
    }
}

fn of_service(host: &str, authorizer: &Authorizer) -> Option<Value> {
    match Vec::from_iter(host.split('.'))[..] {
        [name, namespace, "svc", ..] if authorizer.is_clear_text => Some(
            json!({"name": name, "namespace": namespace, "port": authorizer.port.unwrap_or(80)}),
        ),
        _ => None,
    }
}

/// The shard calls the Service directly. So the location must pass the call on unchanged, and must not check credentials itself.
fn behind_ingress(host: &Host<'_>, authorizer: &Authorizer) -> Option<Value> {
    let path = authorizer.path.split('?').next()?;
    let is_exact = |location: &&Location<'_>| matches!(&location.pattern, Pattern::Exact(exact) if exact == path);
    let mut all = host.locations.iter();
    let location = all
        .clone()
        .find(is_exact)
        .or_else(|| all.find(|location| location.pattern.matches(path)))?;
    // The authorizer's Ingress can be missing from the input. The application at `/` may then answer each call with 200.
    if matches!(location.pattern.literal(), "" | "/") {
        return None;
    }
    let (forward, settings) = (location.forward()?, &location.source.paths);
    let is_plain = forward.rewrite.is_none()
        && !settings.security.restricts()
        && settings.upstream_host.is_none()
        && settings.snippet.request.is_empty()
        && settings.snippet.conditions.is_empty()
        && matches!(authorizer.port, None | Some(80 | 443));
    let mut backend_ref = forward.backend.reference();
    backend_ref["namespace"] = json!(location.source.namespace());
    is_plain.then_some(backend_ref)
}
