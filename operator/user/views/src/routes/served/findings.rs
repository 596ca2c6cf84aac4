//! The mistakes of a route that only show beside other objects, and in no response.

use api::{CertificateKey, GatewayKey, Kind, RouteKey, Timestamp};
use api_admin::{Finding, ObjectRef, Scope};
use api_snapshot::usage::IssuerFailure;
use operator_effects::{Entries, shadowed_matches};
use operator_objects::certificate::{chain_outside_validity, name_mismatch};

use super::{FINDINGS_MAX, ServedRoute};
use crate::inspector::Objects;
use crate::issuers;

impl ServedRoute {
    pub(in crate::routes) fn findings(
        &self,
        objects: &Objects<'_>,
        scope: &Scope,
        issuer_failures: &[IssuerFailure],
        now: Timestamp,
    ) -> Vec<Finding> {
        let fields = self.served.fields();
        let visible = issuer_failures
            .iter()
            .filter(|of| scope.contains(&of.namespace));
        let of_issuers = visible.filter_map(|failure| {
            let mut all = fields.iter().map(|(field, _)| field);
            let field = all.find(|of| issuers::concerns(failure, &of.from, of.name))?;
            Some(Finding {
                object: Some((&field.from).into()),
                ..issuers::issuer_finding(failure)
            })
        });
        let mut of_certificates = Vec::new();
        for (host, keys) in &self.certificates {
            let finding = self.certificate_finding(objects, scope, host.as_deref(), keys, now);
            if of_certificates.len() < FINDINGS_MAX {
                of_certificates.extend(finding.filter(|new| !of_certificates.contains(new)));
            }
        }
        let all = of_certificates.into_iter().chain(of_issuers);
        all.chain(self.shadowed.iter().cloned()).collect()
    }

    /// Clients end such a connection before they send a request, so no response shows it.
    fn certificate_finding(
        &self,
        objects: &Objects<'_>,
        scope: &Scope,
        host: Option<&str>,
        keys: &[CertificateKey],
        now: Timestamp,
    ) -> Option<Finding> {
        let all = keys
            .iter()
            .filter_map(|key| Some((key, objects.translation().certificate(key)?)));
        let host = host.filter(|host| !host.starts_with('*'));
        let covering = all.clone().filter(|(_, of)| {
            host.is_none_or(|host| name_mismatch(host, [&of.dns_names[..]].into_iter()).is_none())
        });
        let secret = |key: &CertificateKey| {
            ObjectRef::within(scope, &Kind::Secret.object(&key.namespace, &key.name))
        };
        let (cause, fix, key) = match covering.max_by_key(|(_, of)| of.not_after) {
            Some((key, newest)) if newest.not_after > now.0 => (
                format!(
                    "{}, so clients can refuse the connection",
                    chain_outside_validity(&newest.chain, now.0)?
                ),
                "put a chain that is valid now into tls.crt of its Secret",
                key,
            ),
            Some((key, _)) => (
                "its certificate has expired, so clients refuse the connection".to_owned(),
                "renew the certificate in its Secret",
                key,
            ),
            // Each host of an Ingress has HTTPS, also one without a certificate of its own.
            None if self.key.object().source_ingress().is_some() => return None,
            None => (
                format!(
                    "no certificate of its listener is for {}, so clients refuse the connection",
                    host?
                ),
                "add a certificate for this host to tls.certificateRefs of the listener",
                all.clone().next()?.0,
            ),
        };
        Some(Finding {
            cause,
            fix: fix.to_owned(),
            object: Some(secret(key)),
            ..Finding::default()
        })
    }
}

pub(super) fn shadowed_findings(
    scope: &Scope,
    gateway: &GatewayKey,
    entries: &Entries,
    route: &RouteKey,
) -> impl Iterator<Item = Finding> {
    let shadowed = shadowed_matches(gateway, entries, route).into_iter();
    shadowed.map(|one| {
        let by = ObjectRef::within(scope, &one.by.0.object());
        let winner = match by.name.is_empty() {
            true => "a route of another namespace".to_owned(),
            false if by.kind == Kind::Ingress.name() => by.to_string(),
            false => format!("rules[{}] of {by}", one.by.1),
        };
        let host = (one.hostname != "*").then(|| format!(" for {}", one.hostname));
        Finding {
            cause: format!(
                "spec.rules[{}].matches[{}] is shadowed: {winner} gets all its requests{}",
                one.rule.1,
                one.position,
                host.unwrap_or_default()
            ),
            fix: "make this match more specific, or remove the other one. Among equal matches, the older route and the earlier rule win".into(),
            object: Some(by).filter(|_| one.by.0 != one.rule.0),
            is_warning: true,
            ..Finding::default()
        }
    })
}
