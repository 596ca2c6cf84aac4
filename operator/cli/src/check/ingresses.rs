//! What `check` reports about an Ingress.

use api::condition::{Reason, types};
use api::ingress::ANNOTATION_PREFIX;
use operator_ingress::{Finding, Verdict};
use operator_objects::spec::Ingress;
use operator_objects::{Document, Problem};
use operator_status::Defect;
use operator_translate::Translation;

use super::locator::Locator;
use crate::offline::Loaded;

/// The mistakes, and notes about the settings that have no effect or another one.
pub(super) fn problems_and_notes(
    ingress: &Document,
    loaded: &Loaded,
    translation: &Translation,
    locator: &mut Locator<'_>,
) -> (Vec<Problem>, Vec<Problem>) {
    let key = ingress.key();
    let defects = loaded.defects(&key, translation);
    let hints = Vec::from_iter(defects.iter().map(|defect| {
        locator.other_namespace(
            defect
                .problems
                .iter()
                .find_map(|problem| problem.referent.as_deref()),
        )
    }));
    let mut locate = |problem, is_error| {
        locator.problem(key.clone(), &with_full_field(ingress, problem), is_error)
    };
    // Another class may belong to another controller.
    let is_ours = matches!(
        Ingress::class_of(&ingress.object),
        None | Some("nginx" | "shardway")
    ) || loaded.has_chosen_classes;
    let problems = Vec::from_iter(defects.into_iter().zip(hints).filter_map(|(defect, hint)| {
        let is_error = is_ours && is_certain(&defect);
        let mut problem = defect.into_problem();
        problem.text += &hint;
        locate(problem, is_error)
    }));
    let report = loaded
        .ingresses
        .report(&loaded.index, &key)
        .unwrap_or_default();
    let replaced = operator_status::ingress_replacements(translation, &report);
    let findings = report.findings.into_iter();
    let noted = findings.filter(|one| {
        matches!(one.verdict, Verdict::Changed | Verdict::Ignored)
            || one.verdict == Verdict::Omitted && one.object != key
    });
    let (own, of_config): (Vec<_>, Vec<_>) = noted.partition(|one| one.object == key);
    let text =
        |one: &Finding| api::Problem::invalid(format!("{}: {}", one.verdict.label(), one.message));
    let own = own.iter().map(|one| text(one).at(one.place()));
    let own = own.chain(replaced.into_iter().map(api::Problem::invalid));
    let mut notes = Vec::from_iter(own.filter_map(|note| locate(note, false)));
    // Each Ingress has these, so they stand at the ConfigMap, where equal notes become one.
    notes.extend(of_config.iter().filter_map(|one| {
        let note = text(one).at(format!("data[{}]", one.field));
        locator.problem(one.object.clone(), &note, false)
    }));
    (problems, notes)
}

/// Whether requests fail whatever the platform permits. Certificates are rarely in a repository.
fn is_certain(defect: &Defect) -> bool {
    defect.condition != types::DEGRADED
        && !defect
            .reason
            .is_in(&[Reason::RefNotPermitted, Reason::HostnameNotOwned])
        && !defect.waits_for_certificate()
}

/// Writes out the path of an annotation, so that its problem gets a line.
fn with_full_field(ingress: &Document, problem: api::Problem) -> api::Problem {
    let (name, text) = problem.split();
    let name = format!("{ANNOTATION_PREFIX}{name}");
    match ingress.object["metadata"]["annotations"].get(&name) {
        Some(_) => api::problem!("metadata.annotations[{name}]", "{text}"),
        None => problem,
    }
}
