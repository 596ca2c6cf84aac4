//! Validates and translates the input, and collects what each stage finds.

use std::collections::BTreeSet;

use api::condition::Reason;
use api::{Kind, ObjectKey, RouteKey, RouteKind};
use operator_index::Index;
use operator_objects::spec::Object;
use operator_objects::{Document, Problem, Unused};
use operator_source::Manifests;
use operator_translate::status::ObjectStatus;
use operator_translate::{Settings, Translation};
use serde_json::json;

use super::certificates::CertificateNames;
use super::ignored::{UnrelatedKinds, is_note};
use super::locator::Locator;
use super::{
    authorizers, controllers, ingresses, literals, matches, merged, notices, placeholders,
    policies, pools, services, unserved, while_asleep,
};
use crate::foreign;
use crate::notes::missing_parents;
use crate::offline::{Loaded, add_addresses};

/// The result of a check.
#[derive(Default)]
pub(super) struct Findings {
    /// Errors and warnings, by file and line.
    pub(super) problems: Vec<Problem>,
    /// Those of them that no other object can solve.
    pub(super) own: Vec<Problem>,
    /// What was ignored or assumed, and is probably no mistake.
    pub(super) notes: Vec<Problem>,
    /// Number of objects of any kind.
    pub(super) objects: usize,
}

/// `assumed` are further objects that exist. Cost: O(n log n) for n objects and problems.
pub(super) fn find(
    mut manifests: Manifests,
    assumed: Vec<Object>,
    for_ingresses: &operator_ingress::Settings,
) -> Findings {
    let texts = manifests.texts();
    let texts = Vec::from_iter(texts.map(|(file, text)| (file.to_owned(), text.to_owned())));
    let (mut locator, mut findings) = (Locator::new(&texts), Findings::default());
    let (mut documents, mut unrelated) = (Vec::<Document>::new(), UnrelatedKinds::default());
    let mut others = Vec::new();
    for (file, document) in manifests.documents() {
        // A `kustomization.yaml` alone is not an input that can be checked.
        findings.objects += usize::from(document.object.get("metadata").is_some());
        match Unused::of(&document.group, &document.kind) {
            Some(unused) => {
                if unused == Unused::Unrelated {
                    unrelated.add(file, &document);
                }
                others.push(document);
            }
            None => {
                locator.add(file, &document);
                documents.push(document);
            }
        }
    }
    findings.notes.extend(unrelated.notes());
    findings.problems.extend_from_slice(manifests.skipped());

    let unread = controllers::add_config_maps(&mut manifests, &documents, for_ingresses);
    findings.problems.extend(unread);
    let added = add_addresses(&mut manifests, &documents, &for_ingresses.classes);
    let mut missing = missing_parents(&documents);
    missing.retain(|missing| !added.contains(&missing.parent));
    if !missing.is_empty() {
        manifests.add_text(placeholders::FILE, placeholders::manifest(&missing));
    }
    let mut loaded = Loaded::with(manifests, assumed, for_ingresses.clone());
    let index = &loaded.index;
    for problem in std::mem::take(&mut loaded.problems) {
        findings.add_from_file(problem, index, &mut locator);
    }
    for (key, problem) in pools::invalid_clients(index) {
        findings
            .problems
            .extend(locator.problem(key, &problem, true));
    }
    findings.own.clone_from(&findings.problems);

    let translation = Translation::full_with(index, settings(index));
    let mut served = Vec::new();
    for (key, status) in translation
        .statuses()
        .filter(|(key, _)| index.rejected(key).is_none() && !index.is_derived(key))
    {
        findings.add_defects(&key, status, &mut locator);
        if let (ObjectStatus::Route(status), Some(route)) = (status, RouteKey::of(&key)) {
            let mut parents = status.parents.iter().filter(|parent| parent.served);
            let degraded = parents.find_map(|parent| translation.degraded(&route, &parent.gateway));
            // `matches` warns about each match instead, and names the route with precedence.
            let has_named_matches =
                matches!(route.kind, RouteKind::HttpRoute | RouteKind::GrpcRoute)
                    && status.parents.iter().all(|parent| parent.served)
                    && translation.is_shadowed(&route)
                    && !translation.taken_matches(index, &route).is_empty();
            let messages = degraded.into_iter().filter(|_| !has_named_matches);
            let messages = messages.chain(limited_backends(&translation, &route));
            findings.problems.extend(
                messages.filter_map(|problem| locator.problem(key.clone(), &problem, false)),
            );
            if status.parents.iter().all(|parent| parent.served) {
                served.extend(index.route(&route));
            }
        }
    }

    for (key, problem, is_error) in pools::problems(index) {
        findings
            .problems
            .extend(locator.problem(key, &problem, is_error));
    }

    let failed = findings.problems.iter().filter(|problem| problem.is_error);
    let failed = BTreeSet::from_iter(failed.filter_map(|problem| problem.object.clone()));
    let (mut warnings, mut notes) = unserved::parents(&documents, &missing, &locator);
    for route in &served {
        let unreachable = matches::unreachable(index, &translation, route).into_iter();
        warnings.extend(unreachable.map(|problem| (route.key().object(), problem)));
    }
    warnings.extend(
        served
            .iter()
            .flat_map(|route| while_asleep::without_effect(index, route)),
    );
    warnings.extend(foreign::warnings_for_manifests(
        &others,
        &documents,
        &translation,
    ));
    warnings.extend(controllers::warnings(&documents, &loaded, for_ingresses));
    warnings.extend(merged::conflicts(&documents, &translation));
    let mut certificates = CertificateNames::default();
    for document in documents
        .iter()
        .filter(|of| index.rejected(&of.key()).is_none())
    {
        if operator_ingress::is_ingress(document) {
            let (problems, notes) =
                ingresses::problems_and_notes(document, &loaded, &translation, &mut locator);
            findings.problems.extend(problems);
            findings.notes.extend(notes);
            continue;
        }
        let key = document.key();
        notes.extend(notices::of(document, index, &locator).map(|message| (key.clone(), message)));
        // The status of a route has it too, but the input can lack the routes.
        let mistake = index
            .route_filter(&key)
            .and_then(|filter| match filter.filter {
                api_snapshot::config::Filter::Actions(_) => filter.mistake.clone(),
                _ => None,
            });
        findings.problems.extend(
            mistake
                .and_then(|text| locator.problem(key.clone(), &api::Problem::invalid(text), true)),
        );
        let mut messages = literals::of_nginx(document);
        messages.extend(certificates.uncovered(document, index));
        messages.extend(policies::of_spec(document));
        messages.extend(authorizers::relying_on_old_rule(index, &key));
        messages.extend(services::refused_by_cluster(document));
        if !failed.contains(&key) {
            messages.extend(unserved::without_effect(document, &locator));
        }
        warnings.extend(messages.into_iter().map(|message| (key.clone(), message)));
    }
    let mut locate = |(key, problem)| locator.problem(key, &problem, false);
    findings
        .problems
        .extend(warnings.into_iter().filter_map(&mut locate));
    findings
        .notes
        .extend(notes.into_iter().filter_map(&mut locate));
    for list in [&mut findings.problems, &mut findings.notes] {
        list.sort_by(|a, b| a.origin.cmp(&b.origin));
        list.dedup();
    }
    findings
}

impl Findings {
    fn add_from_file(&mut self, problem: Problem, index: &Index, locator: &mut Locator<'_>) {
        let origin = problem.origin.as_ref();
        if origin.is_some_and(|origin| origin.file == *placeholders::FILE) {
            return;
        }
        let object = problem.object.as_ref().filter(|_| problem.is_error);
        match object.and_then(|key| index.rejected(key)) {
            // Each field gets its own line.
            Some(rejected)
                if rejected.problems.len() > 1 && problem.message == rejected.message() =>
            {
                let locate = |one| locator.problem(rejected.key.clone(), one, true);
                self.problems
                    .extend(rejected.problems.iter().filter_map(locate));
            }
            _ if is_note(&problem) => self.notes.push(problem),
            _ => self.problems.push(problem),
        }
    }

    fn add_defects(
        &mut self,
        key: &ObjectKey,
        translated: ObjectStatus<'_>,
        locator: &mut Locator<'_>,
    ) {
        let status = &json!(translated);
        let lost = policies::of_status(key, status).into_iter();
        self.problems
            .extend(lost.filter_map(|problem| locator.problem(key.clone(), &problem, false)));
        let replaced = operator_status::replaced_restrictions(status)
            .into_iter()
            .map(api::Problem::invalid);
        self.notes
            .extend(replaced.filter_map(|problem| locator.problem(key.clone(), &problem, false)));
        for defect in operator_status::translated_defects(status, Some(translated)) {
            // `unserved` warns about a target that can be in another repository. For a SecurityPolicy it stays an error, because a mistyped
            // name leaves the application open.
            if defect.reason == Reason::TargetNotFound
                && matches!(
                    Kind::of(key),
                    Some(Kind::TrafficPolicy | Kind::BackendPolicy)
                )
                && defect
                    .problems
                    .iter()
                    .any(|problem| problem.referent.is_some())
            {
                continue;
            }
            let waits_for_cert_manager =
                locator.is_issued_by_cert_manager(key) && defect.waits_for_certificate();
            let errors = locator.errors_of(key, &defect).into_iter();
            if RouteKey::of(key).is_some()
                && defect
                    .reason
                    .is_in(&[Reason::UnsupportedValue, Reason::IncompatibleFilters])
            {
                self.own.extend(errors.clone());
            }
            self.problems.extend(errors.map(|error| Problem {
                is_error: !waits_for_cert_manager,
                ..error
            }));
        }
    }
}

/// Returns the settings of the installation that the input describes.
pub(crate) fn settings(index: &Index) -> Settings {
    Settings {
        pool: pools::main_pool(index),
        ..Settings::default()
    }
}

fn limited_backends(translation: &Translation, route: &RouteKey) -> Option<api::Problem> {
    let backend = translation.limited_backends(route).next()?;
    Some(api::Problem::invalid(format!(
        "some endpoints of {backend} get no requests, because the backend, its namespace or its tenant has too many; split it"
    )))
}
