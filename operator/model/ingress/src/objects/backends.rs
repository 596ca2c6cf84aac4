//! BackendPolicies. ingress-nginx has these settings for each path, and Shardway has them for each port of a Service.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use serde_json::{Value, json};

use super::output::{Output, prune};
use crate::finding::{Finding, Findings, Verdict};
use crate::host::Host;
use crate::services::Backend;

/// The fields of a policy, with their annotations.
const FIELDS: [(&str, &str); 3] = [
    ("tls", "backend-protocol"),
    ("connectTimeout", "proxy-connect-timeout"),
    ("loadBalancing", "upstream-hash-by"),
];
const HTTP2_PROTOCOLS: [&str; 6] = ["kubernetes.io/h2c", "h2c", "http2", "grpc", "h2", "grpcs"];

/// What the paths of one Ingress need from a port.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct PortUse {
    /// The Ingress that names the backend.
    pub(crate) owner: ObjectKey,
    /// The Ingress whose settings apply. For a canary, this is the main one.
    pub(crate) main: ObjectKey,
    created: Option<String>,
    backend: Backend,
    /// Whether the main Service gets its requests while it has no endpoints.
    fails_over: bool,
    /// In the order of [`FIELDS`].
    values: [Value; 3],
}

impl PortUse {
    /// The key of the derived policy, which all uses of a port share.
    pub(crate) fn policy_key(&self) -> ObjectKey {
        let name = format!(
            "ingresses:{}:{}",
            self.backend.service,
            self.backend.port_name.as_deref().unwrap_or_default()
        );
        Kind::BackendPolicy.object(&self.owner.namespace, &name)
    }
}

pub(super) fn add_policies(hosts: &[Host<'_>], output: &mut Output<'_>, findings: &mut Findings) {
    let (all, mut ports) = (port_uses(hosts, findings), BTreeMap::<_, Vec<_>>::new());
    for one in &all {
        ports.entry(one.policy_key()).or_default().push(one);
    }
    for (PortUse { owner, backend, .. }, spec) in ports
        .into_values()
        .filter_map(|uses| backend_policy(uses, findings))
    {
        output.add(
            owner,
            Kind::BackendPolicy,
            &format!("{}-{}", backend.service, backend.port),
            spec,
        );
    }
}

pub(crate) fn port_uses(hosts: &[Host<'_>], findings: &mut Findings) -> Vec<PortUse> {
    let mut uses = BTreeMap::new();
    for host in hosts.iter().filter(|host| !host.is_passthrough) {
        for location in &host.locations {
            let (main, Some(forward)) = (location.source, location.forward()) else {
                continue;
            };
            for (owner, backend) in [(main, forward.backend)].into_iter().chain(forward.canary) {
                let protocol = backend
                    .app_protocol
                    .as_deref()
                    .unwrap_or_default()
                    .to_ascii_lowercase();
                if main.paths.is_grpc
                    && !location.has_grpc_route
                    && !location.is_challenge()
                    && !HTTP2_PROTOCOLS.contains(&protocol.as_str())
                {
                    let message = format!(
                        "gRPC with paths needs `appProtocol: kubernetes.io/h2c` on port {} of the Service {}",
                        backend.port, backend.service
                    );
                    findings.insert(main.ingress.finding(
                        "backend-protocol",
                        Verdict::Omitted,
                        &message,
                    ));
                }
                uses.entry((
                    &owner.ingress.key,
                    &main.ingress.key,
                    &backend.service,
                    backend.port,
                ))
                .or_insert_with(|| PortUse {
                    owner: owner.ingress.key.clone(),
                    main: main.ingress.key.clone(),
                    created: main.ingress.seniority().1.map(str::to_owned),
                    backend: backend.clone(),
                    fails_over: owner.canary.is_some() && host.can_fail_over(),
                    values: FIELDS.map(|(field, _)| main.paths.backend_policy[field].clone()),
                });
            }
        }
    }
    uses.into_values().collect()
}

/// The oldest use of a port, and the spec of its policy if it needs one.
///
/// Each field comes from the oldest Ingress that sets it. So a port that one Ingress encrypts never gets clear text.
pub(crate) fn backend_policy<'a>(
    mut uses: Vec<&'a PortUse>,
    findings: &mut Findings,
) -> Option<(&'a PortUse, Value)> {
    uses.sort_by_key(|one| (one.created.is_none(), &one.created, &one.main));
    let oldest @ PortUse { backend, .. } = *uses.first()?;
    let mut spec = json!({});
    for (at, (field, annotation)) in FIELDS.into_iter().enumerate() {
        let values = uses.iter().map(|one| (&one.main, &one.values[at]));
        let Some((winner, value)) = values.clone().find(|(_, value)| !value.is_null()) else {
            continue;
        };
        spec[field] = value.clone();
        if !backend.is_known && field == "tls" {
            let message = format!(
                "it applies to all ports of the Service {}; add the Service to the input",
                backend.service
            );
            findings.insert(Finding::new(winner, annotation, Verdict::Changed, &message));
        }
        for (loser, _) in values.filter(|(_, other)| *other != value) {
            let verdict = if field == "tls" {
                Verdict::Omitted
            } else {
                Verdict::Changed
            };
            let message = format!(
                "the value of {winner} applies to the Service {}",
                backend.service
            );
            findings.insert(Finding::new(loser, annotation, verdict, &message));
        }
    }
    if uses.iter().any(|one| one.fails_over) {
        (spec["failover"], spec["failoverTo"]) = (json!(true), json!("Any"));
    }
    prune(&mut spec).then(|| {
        spec["targetRefs"] = json!([{"group": "", "kind": "Service", "name": backend.service, "sectionName": backend.port_name}]);
        prune(&mut spec);
        (oldest, spec)
    })
}
