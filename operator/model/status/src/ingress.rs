//! The problems of an Ingress, in its own terms. They come from its conversion, and from the statuses of the derived objects. [pure]

use api::condition::messages::is_waiting_for_address;
use api::condition::{Reason, types};
use api::ingress::annotations_of;
use api::{FieldPath, Problem};
use api::{GatewayKey, Kind, ObjectKey, RouteKey};
use operator_index::Index;
use operator_ingress::{Finding, Report, Verdict};
use operator_objects::spec::{BackendPolicy, Object};
use operator_translate::Translation;
use operator_translate::status::ObjectStatus;
use serde_json::Value;

use crate::defect::{Defect, replaced_restrictions, translated_defects};
use crate::render::GatewayFacts;

/// Problems of one Ingress. Each is an Event.
const DEFECTS_MAX: usize = 16;
/// Texts in the message of each.
const PROBLEMS_MAX: usize = 5;

/// The worst come first. `status_of` returns the status of a Gateway or a derived object.
pub fn ingress_defects(
    index: &Index,
    translation: &Translation,
    report: &Report<'_>,
    status_of: impl Fn(&ObjectKey) -> Option<Value>,
) -> Vec<Defect> {
    let mut all = Vec::from_iter(report.findings.iter().copied().filter_map(of_finding));
    let mut failed_gateways = Vec::new();
    let defects_of = |key: &ObjectKey| {
        Some(translated_defects(
            &status_of(key)?,
            translation.status(key),
        ))
    };
    for gateway in &report.gateways {
        let found = match defects_of(&Kind::Gateway.object(&gateway.namespace, &gateway.name)) {
            Some(found) => found.into_iter().map(of_gateway).collect(),
            None => vec![missing_class(index, gateway)],
        };
        if found.iter().any(|one| one.condition == types::ACCEPTED) {
            failed_gateways.push(format!(":{}:", gateway.name));
        }
        all.extend(found);
    }
    for key in report
        .objects
        .iter()
        .filter(|key| !has_equal_winner(index, key))
    {
        let found = defects_of(key).unwrap_or_default();
        // The name of a derived object contains that of its Gateway.
        let has_failed_gateway = failed_gateways
            .iter()
            .any(|part| format!("{}:", key.name).contains(part));
        // These only repeat the problem of the Gateway or of the route.
        let is_news = |one: &Defect| {
            one.reason != Reason::TargetNotFound
                && !(one.condition == types::PROGRAMMED && one.reason == Reason::Invalid)
                && !(has_failed_gateway && one.condition != types::RESOLVED_REFS)
        };
        all.extend(
            found
                .into_iter()
                .filter(is_news)
                .map(|one| of_object(key, one)),
        );
    }
    all.extend(shadowed(translation, report));
    all.sort_by_key(|one| one.condition == types::DEGRADED);
    let mut seen = std::collections::BTreeSet::new();
    all.retain(|one| seen.insert(one.message.clone()));
    all.truncate(DEFECTS_MAX);
    all
}

/// The problem of the Service or the EndpointSlices of the shared address, which an Ingress has too.
pub fn shared_address_defect(front: &GatewayFacts) -> Option<Defect> {
    let (reason, message) = front.not_placed.as_ref().filter(|_| front.has_service)?;
    let own_reason = if *reason == Reason::EndpointsStale {
        Reason::EndpointsStale
    } else {
        Reason::ParentNotProgrammed
    };
    (!is_waiting_for_address(*reason, message)).then(|| {
        let message = format!("the Gateway of the shared address is not programmed: {message}");
        Defect::new(types::DEGRADED, own_reason, message)
    })
}

/// [`replaced_restrictions`] of the policies that an Ingress is converted to.
pub fn ingress_replacements(translation: &Translation, report: &Report<'_>) -> Vec<String> {
    let statuses = report
        .objects
        .iter()
        .filter_map(|key| translation.status(key));
    let policies = statuses.filter(|status| matches!(status, ObjectStatus::Policy(_)));
    let messages = policies.flat_map(|status| replaced_restrictions(&serde_json::json!(status)));
    Vec::from_iter(std::collections::BTreeSet::from_iter(messages))
}

/// Other Ingresses of its host are compared by the conversion. This finds the routes that users have written.
fn shadowed(translation: &Translation, report: &Report<'_>) -> Option<Defect> {
    let mut routes = report
        .objects
        .iter()
        .copied()
        .filter_map(RouteKey::of)
        .peekable();
    (routes.peek().is_some() && routes.all(|route| translation.is_shadowed(&route))).then(|| {
        let text = "this Ingress gets no request, because routes have precedence for all its paths; \
                    use another host or path, or find them with `shardway explain`";
        Defect {
            problems: vec![Problem::new(Reason::Shadowed, text).at("spec.rules")],
            ..Defect::new(types::DEGRADED, Reason::Shadowed, format!("spec.rules: {text}"))
        }
    })
}

fn of_finding(finding: &Finding) -> Option<Defect> {
    let is_own = Kind::of(&finding.object) == Some(Kind::Ingress);
    let (condition, reason) = match finding.verdict {
        Verdict::Refused => (types::PARTIALLY_INVALID, Reason::SettingRefused),
        Verdict::Omitted if is_own => (types::DEGRADED, Reason::SettingOmitted),
        _ => return None,
    };
    let message = format!("{}: {}", finding.place(), finding.message);
    Some(Defect {
        problems: vec![Problem::new(reason, &finding.message).at(finding.place())],
        ..Defect::new(condition, reason, message)
    })
}

fn missing_class(index: &Index, gateway: &GatewayKey) -> Defect {
    let class = index
        .gateway(gateway)
        .map_or("", |gateway| &gateway.class_name);
    let message = format!(
        "Ingresses need the GatewayClass {class} with a shared address; ask the platform team"
    );
    Defect::new(types::ACCEPTED, Reason::InvalidParameters, message)
}

fn of_gateway(defect: Defect) -> Defect {
    let field = match &*defect.condition {
        _ if defect.problems.iter().any(|problem| {
            problem
                .field
                .names()
                .any(|name| name == "caCertificateRefs")
        }) || defect.reason == Reason::NoValidCACertificate =>
        {
            "auth-tls-secret"
        }
        types::RESOLVED_REFS | types::DEGRADED => "spec.tls",
        _ if defect.problems.iter().any(|problem| {
            let mut names = problem.field.names();
            names.any(|name| name == "gatewayClassName")
        }) =>
        {
            "spec.ingressClassName"
        }
        _ => "spec.rules",
    };
    with_field(field, defect)
}

fn of_object(key: &ObjectKey, defect: Defect) -> Defect {
    let own_field = defect
        .problems
        .first()
        .and_then(|problem| problem.field.names().nth(1));
    let field = match Kind::of(key) {
        Some(Kind::BackendPolicy) => "backend-protocol, proxy-connect-timeout or upstream-hash-by",
        _ => own_field.and_then(annotations_of).unwrap_or("spec.rules"),
    };
    let mut defect = with_field(field, defect);
    if field == "auth-url" && defect.reason == Reason::RefNotPermitted {
        defect.message += ", or the value ingress.authorizers of the chart";
    }
    defect
}

/// Replaces the fields of a derived object, which users do not know.
fn with_field(field: &str, defect: Defect) -> Defect {
    let mut texts = Vec::new();
    for problem in &defect.problems {
        texts.extend((!texts.contains(&problem.text.as_str())).then_some(problem.text.as_str()));
    }
    texts.truncate(PROBLEMS_MAX);
    let message = format!("{field}: {}", texts.join("; "));
    let moved = |problem| {
        Problem {
            field: FieldPath::default(),
            ..problem
        }
        .at(field)
    };
    Defect {
        message,
        listener: None,
        problems: defect.problems.into_iter().map(moved).collect(),
        ..defect
    }
}

/// Whether another BackendPolicy with the same effect applies instead, such as the output of `shardway migrate`.
fn has_equal_winner(index: &Index, key: &ObjectKey) -> bool {
    let Some(Object::BackendPolicy(own)) = index.extension(key) else {
        return false;
    };
    let effect = |policy: &BackendPolicy| {
        let mut settings = policy.settings.clone();
        settings.policy.clear();
        (policy.tls.clone(), settings)
    };
    own.targets.iter().all(|target| {
        let first = index.first_policy(Kind::BackendPolicy, target.key_in(&key.namespace), target.section_name.as_deref());
        matches!(first, Some(Object::BackendPolicy(other)) if other.meta.name != own.meta.name && effect(other) == effect(own))
    })
}
