//! The output of a conversion: manifests for a file, and findings for a person.

use operator_ingress::{Conversion, Finding, Verdict};
use serde_json::{Value, json};

use crate::output::yaml;
use crate::terminal::{line, one_line};

pub(super) fn manifests(conversion: &Conversion) -> anyhow::Result<String> {
    let objects = conversion.objects.iter().map(|object| ("From", object));
    let grants = conversion.grants.iter().map(|grant| {
        (
            "The owner of this namespace must approve the access for",
            grant,
        )
    });
    let mut text = String::new();
    // kubectl applies them in order, and an object without its grant would fail requests.
    for (comment, generated) in grants.chain(objects) {
        text += "---\n";
        text += &line("#", &format!("{comment} {}.", generated.ingress));
        text += &yaml(&generated.document.object)?;
    }
    Ok(text)
}

pub(super) fn view(conversion: &Conversion, notes: &[String]) -> Value {
    let objects = conversion.grants.iter().chain(&conversion.objects);
    let objects = Vec::from_iter(objects.map(|generated| &generated.document.object));
    json!({"objects": objects, "findings": conversion.findings, "notes": notes})
}

/// For each object, the worst findings come first. Fields with the same finding share a line.
pub(super) fn text(conversion: &Conversion, notes: &[String]) -> String {
    let mut findings = Vec::from_iter(&conversion.findings);
    findings.sort_by_key(|finding| {
        (
            &finding.object,
            std::cmp::Reverse(finding.verdict),
            explanation(finding),
        )
    });
    let mut text = String::new();
    for of_object in findings.chunk_by(|a, b| a.object == b.object) {
        text += &format!("{}\n", one_line(&of_object[0].object.to_string()));
        for alike in
            of_object.chunk_by(|a, b| a.verdict == b.verdict && explanation(a) == explanation(b))
        {
            let mut fields =
                Vec::from_iter(alike.iter().map(|finding| finding.field.as_str())).join(", ");
            fields.extend(explanation(alike[0]).map(|message| format!(": {message}")));
            text += &line(&format!("  {:8}", alike[0].verdict.label()), &fields);
        }
    }
    text.extend(notes.iter().map(|note| line("note:", note)));
    if !conversion.grants.is_empty() {
        text += &line(
            "note:",
            "review the ReferenceGrants at the start of the output",
        );
    }
    text
}

fn explanation(finding: &Finding) -> Option<&str> {
    (finding.verdict != Verdict::Equal).then_some(&finding.message)
}
