//! Gives each path of a canary to the location of its main Ingress.

use super::{Forward, Location, Target};
use crate::Options;
use crate::catalogue::Scope;
use crate::finding::{Findings, Verdict};
use crate::ingress::Path;
use crate::settings::Annotated;

pub(super) fn attach<'a>(
    host: &str,
    options: &Options,
    locations: &mut [Location<'a>],
    canaries: &[&'a Annotated<'a>],
    findings: &mut Findings,
) {
    for canary in canaries {
        let mut report = |field: &str, verdict, message: &str| {
            findings.insert(canary.ingress.finding(field, verdict, message))
        };
        if canary.paths.security.restricts() {
            report(
                "canary",
                Verdict::Changed,
                "as in ingress-nginx, only the restrictions of the main Ingress apply",
            );
        }
        let default_backend = canary
            .ingress
            .default_backend
            .iter()
            .filter(|_| host.is_empty());
        for path in canary.ingress.hosts[host].iter().chain(default_backend) {
            let is_same = |main: &Path| main.text == path.text && main.type_ == path.type_;
            let main = locations
                .iter_mut()
                .find(|location| location.path.is_some_and(is_same));
            let cause = match (main.map(|main| &mut main.target), &path.backend) {
                (_, Err(error)) => error,
                _ if canary.refused != Scope::Nothing => "an annotation is refused",
                (_, Ok(backend)) if options.has_all_services && !backend.is_known => {
                    "its Service does not exist, or lacks the port"
                }
                (
                    Some(Target::Forward(Forward {
                        canary: free @ None,
                        ..
                    })),
                    Ok(backend),
                ) => {
                    *free = Some((canary, backend));
                    continue;
                }
                (Some(Target::Forward(_)), _) => "the path has an older canary",
                _ => "no main Ingress forwards this host, path and pathType",
            };
            report(
                &path.field,
                Verdict::Omitted,
                &format!("the canary gets no requests: {cause}"),
            );
        }
    }
}
