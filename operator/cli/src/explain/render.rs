//! An answer as text: one line for each step, and the result last.

use api_snapshot::units::Units;
use operator_explain::fields::Field;
use operator_explain::{Answer, Backend, Outcome, Rule, Share};

use crate::terminal::one_line;

/// Endpoints in the text. A Service may have thousands.
const ENDPOINTS_MAX: usize = 8;

pub(super) fn text(answer: &Answer) -> String {
    let Answer {
        gateway,
        revision,
        port,
        public_port,
        ..
    } = answer;
    let bound = if port == public_port {
        String::new()
    } else {
        format!(" bound as {public_port}")
    };
    let mut out = line(
        "gateway",
        &format!("{gateway} (revision {revision}), port {port}{bound}"),
    );
    out.extend(answer.listener.iter().map(|name| line("listener", name)));
    out += &fields("  policy", &answer.policies);
    out.extend(
        answer
            .listener_filters
            .iter()
            .map(|filter| line("  filter", filter)),
    );
    out.extend(
        answer
            .matched_path
            .iter()
            .map(|path| line("path", &format!("is read as {path}"))),
    );
    out += &match &answer.rule {
        Some(found) => rule(found, &answer.request_policies),
        None => fields("  policy", &answer.request_policies),
    };
    if answer.requires_proxy_protocol {
        out += &line(
            "assumes",
            "a trusted load balancer sends a header of the PROXY protocol",
        );
    }
    out.extend(
        answer
            .assumptions
            .iter()
            .map(|assumption| line("assumes", assumption)),
    );
    out.extend(
        answer
            .outcomes
            .iter()
            .map(|outcome| line("result", &share(outcome))),
    );
    out.extend(answer.versions.iter().map(|record| {
        line(
            "version",
            &format!("{}: {}", record.object, record.summary()),
        )
    }));
    out.extend(answer.problems.iter().map(|text| line("problem", text)));
    if !answer.similar_rules.is_empty() {
        out += "similar rules:\n";
        for miss in &answer.similar_rules {
            out += &format!(
                "  {}: {}\n",
                one_line(&miss.candidate),
                one_line(&miss.reason)
            );
        }
        if answer.matches_for_other_hosts > 0 {
            out += &format!("  and {} for other hosts\n", answer.matches_for_other_hosts);
        }
    }
    out
}

fn line(label: &str, text: &str) -> String {
    format!("{label:<10} {}\n", one_line(text))
}

fn fields(label: &str, fields: &[Field]) -> String {
    let text = |of: &Field| format!("{} from {}: {}", of.name, of.source(), of.written());
    fields.iter().map(|of| line(label, &text(of))).collect()
}

fn rule(rule: &Rule, policies: &[Field]) -> String {
    let matched = rule.match_index.map(|at| format!(".matches[{at}]"));
    let name = rule.name.as_ref().map(|name| format!(" ({name})"));
    let (matched, name) = (matched.unwrap_or_default(), name.unwrap_or_default());
    let position = match api::Kind::of(&rule.route) {
        Some(api::Kind::Ingress) => String::new(),
        _ => format!(" rules[{}]{matched}", rule.index),
    };
    let mut out = line("route", &format!("{}{position}{name}", rule.route));
    out += &fields("policy", policies);
    out.extend(
        rule.steps
            .iter()
            .map(|step| line(step.type_, step.described(Units::Written))),
    );
    for backend in &rule.backends {
        out += &line("backend", &backend_text(backend));
        out += &fields("  policy", &backend.policies);
        out.extend(
            backend
                .steps
                .iter()
                .map(|step| line(&format!("  {}", step.type_), step.described(Units::Written))),
        );
    }
    out
}

fn backend_text(
    Backend {
        name,
        weight,
        endpoints,
        ..
    }: &Backend,
) -> String {
    let Some(name) = name else {
        return format!("invalid reference, weight {weight}");
    };
    let shown = endpoints
        .iter()
        .take(ENDPOINTS_MAX)
        .map(|endpoint| match endpoint.ready {
            true => endpoint.address.clone(),
            false => format!("{} (not ready)", endpoint.address),
        });
    let mut parts = Vec::from_iter(shown);
    match endpoints.len() {
        _ if *weight == 0 => parts = vec!["gets no traffic".into()],
        0 => parts.push("no endpoints".into()),
        count if count > ENDPOINTS_MAX => parts.push(format!("and {} more", count - ENDPOINTS_MAX)),
        _ => {}
    }
    format!("{name} weight {weight}: {}", parts.join(", "))
}

fn share(Share { percent, outcome }: &Share) -> String {
    let text = match outcome {
        Outcome::Forward {
            backend,
            host: Some(host),
            target: Some(target),
        } => format!("forwarded to {backend} as {host}{target}"),
        Outcome::Forward { backend, .. } => format!("forwarded to {backend}"),
        Outcome::Respond {
            status,
            location: Some(location),
            ..
        } => format!("{status} redirect to {location}"),
        Outcome::Respond {
            status,
            flag: Some(flag),
            reason,
            ..
        } => format!("{status} {reason} (flag {flag})"),
        Outcome::Respond { status, reason, .. } => format!("{status} {reason}"),
        Outcome::Close { reason, .. } | Outcome::Hidden { reason } => reason.clone(),
    };
    match *percent < 100.0 {
        true => format!("{}%: {text}", (percent * 100.0).round() / 100.0),
        false => text,
    }
}
