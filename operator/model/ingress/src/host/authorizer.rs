//! Finds the Service behind each `auth-url`.

use api::{Kind, ObjectKey};

use super::{Host, Location, Target};
use crate::annotations::lose;
use crate::catalogue::Scope;
use crate::finding::{Findings, Verdict};
use crate::pattern::Pattern;
use crate::settings::Authorizer;

const UNRESOLVED: &str = "write http://NAME.NAMESPACE.svc, another host, or a plain path other than / of an Ingress for this host";
const EXTERNAL: &str = "shards call the host by its name, which needs the value operator.externalNames of the chart. With HTTPS, they verify its certificate";
/// Below level 4, rules remove these headers, but only after the call.
const FORGEABLE: &str = "with auth-tls-secret, the authorizer would get the client's own ssl-client-* headers, and must not trust them";

pub(crate) enum AuthorizerBackend {
    /// With its port.
    Service(ObjectKey, u64),
    External {
        host: String,
        port: u16,
        has_tls: bool,
    },
}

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
                Ok(serving) if serving == index => behind_ingress(&hosts[serving], authorizer),
                serving => serving
                    .ok()
                    .and_then(|serving| behind_ingress(&hosts[serving], authorizer))
                    .or_else(|| {
                        findings.insert(source.ingress.finding(
                            "auth-url",
                            Verdict::Changed,
                            EXTERNAL,
                        ));
                        let has_tls = !authorizer.is_clear_text;
                        let port = authorizer.port.unwrap_or(if has_tls { 443 } else { 80 });
                        Some(AuthorizerBackend::External {
                            host: name.to_owned(),
                            port,
                            has_tls,
                        })
                    }),
            };
            let loss = match backend_ref {
                Some(backend_ref) => {
                    hosts[index]
                        .authorizers
                        .insert(&source.ingress.key, backend_ref);
                    hosts[index]
                        .client_validation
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
                    location.target = Target::Refusal(500);
                }
            }
        }
    }
}

fn of_service(host: &str, authorizer: &Authorizer) -> Option<AuthorizerBackend> {
    match Vec::from_iter(host.split('.'))[..] {
        [name, namespace, "svc", ..] if authorizer.is_clear_text => {
            Some(AuthorizerBackend::Service(
                Kind::Service.object(namespace, name),
                authorizer.port.unwrap_or(80).into(),
            ))
        }
        _ => None,
    }
}

/// The shard calls the Service directly. So the location must pass the call on unchanged, and must not check credentials itself.
fn behind_ingress(host: &Host<'_>, authorizer: &Authorizer) -> Option<AuthorizerBackend> {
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
        && location.rewrite_snippet.is_none()
        && !settings.snippet.changes_requests()
        && matches!(authorizer.port, None | Some(80 | 443));
    let service = Kind::Service.object(location.source.namespace(), &forward.backend.service);
    is_plain.then_some(AuthorizerBackend::Service(service, forward.backend.port))
}
