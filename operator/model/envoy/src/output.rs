//! Writes the objects and the findings for the converted policies.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use operator_ingress::{Conversion, Finding, Generated, Verdict, document, prune};
use operator_objects::Document;
use serde_json::{Value, json};

use crate::Policy;
use crate::spec::Remark;
use crate::targets::{Targets, items, service};

/// The targets of one of our policies.
const TARGETS_MAX: usize = 16;

/// One of our policies before it has a name.
struct Draft {
    source: ObjectKey,
    kind: Kind,
    namespace: String,
    targets: Targets,
    fields: Value,
}

#[derive(Default)]
struct Output {
    drafts: Vec<Draft>,
    /// Those that have a BackendPolicy.
    services: BTreeSet<ObjectKey>,
    names: BTreeSet<ObjectKey>,
    conversion: Conversion,
}

pub(crate) fn write(mut policies: Vec<Policy<'_>>, documents: &[Document]) -> Conversion {
    let mut output = Output::default();
    // A Service has one BackendPolicy, so the most specific policy comes first.
    policies.sort_by_key(|policy| Reverse(policy.targets.depth()));
    for mut policy in policies {
        for kind in [Kind::SecurityPolicy, Kind::TrafficPolicy] {
            output.add(&policy, kind, policy.targets.clone());
        }
        output.add_client_policy(&mut policy, documents);
        output.add_backend_policies(&mut policy, documents);
        output.add_findings_and_refusal(policy);
    }
    output.finish()
}

impl Output {
    fn add(&mut self, policy: &Policy<'_>, kind: Kind, targets: Targets) {
        self.add_in(&policy.document.namespace, policy, kind, targets);
    }

    fn add_in(&mut self, namespace: &str, policy: &Policy<'_>, kind: Kind, targets: Targets) {
        let fields = policy.spec.fields.iter().filter(|field| field.kind == kind);
        let mut fields = Vec::from_iter(fields.map(|field| (field.name, field.value.clone())));
        let disabled = Vec::from_iter(
            policy
                .disabled
                .iter()
                .filter(|(own, _)| *own == kind)
                .map(|(_, name)| name),
        );
        fields.extend((!disabled.is_empty()).then(|| ("disable", json!(disabled))));
        // Envoy Gateway applies the limits of both policies with this type, and no route can undo its removal of a header.
        let adds_limits = policy.merge_type.as_deref() == Some("StrategicMerge");
        let is_additive =
            |name: &str| name == "removeHeaders" || name == "rateLimits" && adds_limits;
        for (name, value) in fields.extract_if(.., |(name, _)| is_additive(name)) {
            self.drafts.push(Draft {
                source: policy.document.key(),
                kind,
                namespace: namespace.to_owned(),
                targets: targets.clone(),
                fields: json!({"strategy": "Additive", name: value}),
            });
        }
        if fields.is_empty() || targets.is_empty() {
            return;
        }
        // Two kinds of Envoy Gateway have time limits. On one target, only one field `timeouts` would count.
        let sibling = self.drafts.iter_mut().find(|draft| {
            kind == Kind::TrafficPolicy
                && draft.kind == kind
                && draft.source.kind != *policy.document.kind
                && draft.namespace == namespace
                && draft.targets == targets
                && draft.fields.get("strategy").is_none()
        });
        match sibling {
            Some(draft) => merge(&mut draft.fields, Value::from_iter(fields)),
            None => self.drafts.push(Draft {
                source: policy.document.key(),
                kind,
                namespace: namespace.to_owned(),
                targets,
                fields: Value::from_iter(fields),
            }),
        }
    }

    fn add_client_policy(&mut self, policy: &mut Policy<'_>, documents: &[Document]) {
        if sources_for(policy, Kind::ClientPolicy).is_empty() {
            return;
        }
        let targets = policy
            .targets
            .by_name(&policy.document.namespace, documents);
        if !policy.targets.selectors.is_empty() {
            let has_selected_none = targets.references.len() == policy.targets.references.len();
            let (verdict, message) = match has_selected_none {
                true => (
                    Verdict::Omitted,
                    "a ClientPolicy needs the names of its targets; add the Gateways to the input",
                ),
                false => (
                    Verdict::Changed,
                    "the ClientPolicy names the Gateways of the input; add later ones to it",
                ),
            };
            policy.spec.remark("targetSelectors", verdict, message);
        }
        self.add(policy, Kind::ClientPolicy, targets);
    }

    fn add_backend_policies(&mut self, policy: &mut Policy<'_>, documents: &[Document]) {
        let sources = sources_for(policy, Kind::BackendPolicy);
        if sources.is_empty() {
            return;
        }
        let services = policy
            .targets
            .services(&policy.document.namespace, documents);
        let (verdict, message) = match services.is_empty() {
            true => (
                Verdict::Omitted,
                "a BackendPolicy targets Services; add the routes to the input",
            ),
            false => (
                Verdict::Changed,
                "a BackendPolicy for the Services of the routes in the input. A Service has one, for all its routes",
            ),
        };
        for source in sources {
            policy.spec.remark(source, verdict, message);
        }
        let mut by_namespace = BTreeMap::<_, Targets>::new();
        for service in services
            .into_iter()
            .filter(|service| self.services.insert(service.clone()))
        {
            let reference = json!({"group": "", "kind": "Service", "name": service.name});
            by_namespace
                .entry(service.namespace)
                .or_default()
                .references
                .push(reference);
        }
        for (namespace, targets) in by_namespace {
            self.add_in(&namespace, policy, Kind::BackendPolicy, targets);
        }
    }

    /// Adds the findings, the objects that the fields name, and the policy that stands for a lost restriction.
    fn add_findings_and_refusal(
        &mut self,
        Policy {
            document: source,
            targets,
            spec,
            ..
        }: Policy<'_>,
    ) {
        let key = source.key();
        let top_of = |remark: &Remark| remark.field.split(['.', '[']).next().map(str::to_owned);
        let different = spec
            .remarks
            .iter()
            .filter(|remark| remark.verdict != Verdict::Ignored || !remark.field.contains('.'));
        let different = BTreeSet::from_iter(different.filter_map(top_of));
        let converted = spec
            .fields
            .iter()
            .filter_map(|field| field.source.split('.').next());
        for name in converted.filter(|name| {
            !targets.is_empty()
                && source.object["spec"].get(name).is_some()
                && !different.contains(*name)
        }) {
            self.conversion.findings.insert(Finding::new(
                &key,
                name,
                Verdict::Equal,
                "it is converted",
            ));
        }
        for Remark {
            field,
            verdict,
            message,
        } in &spec.remarks
        {
            let result = match verdict {
                Verdict::Refused if !targets.is_empty() => {
                    ". The targets answer 403 until you remove the policy with the suffix -refused"
                }
                _ => "",
            };
            self.conversion.findings.insert(Finding::new(
                &key,
                field,
                *verdict,
                &format!("{message}{result}"),
            ));
        }
        for document in spec
            .objects
            .into_iter()
            .filter(|one| self.names.insert(one.key()))
        {
            self.conversion.objects.push(Generated {
                ingress: key.clone(),
                document,
            });
        }
        if spec
            .remarks
            .iter()
            .any(|remark| remark.verdict == Verdict::Refused)
        {
            // Additive, so that no policy of a route lifts it.
            let fields =
                json!({"strategy": "Additive", "clientIPs": {"deny": ["0.0.0.0/0", "::/0"]}});
            let draft = Draft {
                source: key,
                kind: Kind::SecurityPolicy,
                namespace: source.namespace.clone(),
                targets,
                fields,
            };
            self.name_and_add(&draft, &format!("{}-refused", source.name));
        }
    }

    fn finish(mut self) -> Conversion {
        let mut drafts = std::mem::take(&mut self.drafts);
        drafts.sort_by(|a, b| a.source.cmp(&b.source));
        let mut references = BTreeMap::new();
        for draft in &drafts {
            self.name_and_add(draft, &draft.source.name);
            let providers =
                items(&draft.fields["jwt"]["providers"]).map(|provider| &provider["jwks"]);
            let callers = providers
                .chain([&draft.fields["oidc"], &draft.fields["extAuth"]])
                .chain(items(&draft.fields["processors"]));
            let services =
                callers.filter_map(|caller| service(&caller["backendRef"], &draft.namespace));
            let passwords = &draft.fields["basicAuth"]["secretRef"];
            let secret = passwords["namespace"]
                .as_str()
                .zip(passwords["name"].as_str());
            let targets = services
                .chain(secret.map(|(namespace, name)| Kind::Secret.object(namespace, name)));
            for target in targets.filter(|target| target.namespace != *draft.namespace) {
                references
                    .entry((target, &draft.namespace))
                    .or_insert(&draft.source);
            }
        }
        for ((target, from), source) in references {
            let spec = json!({
                "from": [{"group": Kind::SecurityPolicy.info().group, "kind": "SecurityPolicy", "namespace": from}],
                "to": [{"group": "", "kind": target.kind, "name": target.name}],
            });
            let key = self.free_key(
                Kind::ReferenceGrant,
                &target.namespace,
                &format!("{}-for-{from}", target.name),
            );
            let document = document(&key, "v1", json!({"spec": spec}));
            self.conversion.grants.push(Generated {
                ingress: source.clone(),
                document,
            });
        }
        self.conversion
    }

    /// A draft with too many targets becomes several objects.
    fn name_and_add(&mut self, draft: &Draft, name: &str) {
        let Targets {
            references,
            selectors,
        } = &draft.targets;
        let references = references.iter().map(|target| ("targetRefs", target));
        let all = Vec::from_iter(
            references.chain(selectors.iter().map(|target| ("targetSelectors", target))),
        );
        for part in all.chunks(TARGETS_MAX) {
            let list = |name: &str| {
                Vec::from_iter(
                    part.iter()
                        .filter(|(own, _)| *own == name)
                        .map(|(_, target)| target),
                )
            };
            let mut spec = json!({"targetRefs": list("targetRefs"), "targetSelectors": list("targetSelectors")});
            prune(&mut spec);
            merge(&mut spec, draft.fields.clone());
            let key = self.free_key(draft.kind, &draft.namespace, name);
            let document = document(&key, "v1alpha1", json!({"spec": spec}));
            self.conversion.objects.push(Generated {
                ingress: draft.source.clone(),
                document,
            });
        }
    }

    fn free_key(&mut self, kind: Kind, namespace: &str, name: &str) -> ObjectKey {
        let (mut key, mut number) = (kind.object(namespace, name), 1);
        while !self.names.insert(key.clone()) {
            number += 1;
            key = kind.object(namespace, &format!("{name}-{number}"));
        }
        key
    }
}

/// The paths from which a policy has fields of one of our kinds.
fn sources_for(policy: &Policy<'_>, kind: Kind) -> Vec<&'static str> {
    let fields = policy.spec.fields.iter().filter(|field| field.kind == kind);
    fields.map(|field| field.source).collect()
}

/// Adds the settings that `own` lacks.
fn merge(own: &mut Value, other: Value) {
    match (own, other) {
        (Value::Object(own), Value::Object(other)) => {
            for (name, value) in other {
                merge(own.entry(name).or_insert(Value::Null), value);
            }
        }
        // Only `disable` is a list in both.
        (Value::Array(own), Value::Array(other)) => own.extend(other),
        (own @ Value::Null, other) => *own = other,
        _ => {}
    }
}
