//! Objects that no Gateway serves, and notes about the additions. The API defines no status for them.

use api::{Kind, ObjectKey};
use operator_objects::Problem;

use super::{PLACEHOLDERS_MAX, Placeholders};

/// Largest number of problems and notes of objects that are listed.
const PROBLEMS_MAX: usize = 100;
/// Largest number of placeholders that the note names.
const NAMES_MAX: usize = 6;

impl Placeholders {
    /// Errors come first, so that notes cannot hide them. One note counts those beyond [`PROBLEMS_MAX`].
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let of_objects = |is_error| {
            let problems = self.object_problems.values();
            problems.filter(move |problem| problem.is_error == is_error)
        };
        let mut all = self
            .missing_parent_problems()
            .chain(of_objects(true).chain(of_objects(false)).cloned());
        let mut problems: Vec<Problem> = all.by_ref().take(PROBLEMS_MAX).collect();
        let omitted = all.count();
        let omitted = (omitted > 0)
            .then(|| format!("{omitted} more problems or notes appear when these are fixed"));
        let notes = [omitted, self.names_note(), self.limit_note()];
        problems.extend(notes.into_iter().flatten().map(|message| Problem {
            origin: None,
            object: None,
            message,
            is_error: false,
        }));
        problems
    }

    pub(super) fn is_missing_parent(&self, target: &ObjectKey) -> bool {
        let is_parent = matches!(
            Kind::of(target),
            Some(Kind::GatewayClass | Kind::Gateway | Kind::ListenerSet)
        );
        is_parent && !self.references_of.contains_key(target)
    }

    fn missing_parent_problems(&self) -> impl Iterator<Item = Problem> {
        let missing = self
            .missing_parents
            .iter()
            .filter(|parent| self.is_missing_parent(parent))
            .filter_map(|parent| self.referrers.get_key_value(parent));
        missing.flat_map(move |(parent, referrers)| {
            referrers.keys().map(move |referrer| Problem {
                origin: self
                    .references_of
                    .get(referrer)
                    .map(|(origin, _)| origin.clone()),
                object: Some(referrer.clone()),
                message: format!(
                    "{parent} does not exist; add it, or correct the name and namespace"
                ),
                is_error: true,
            })
        })
    }

    fn names_note(&self) -> Option<String> {
        let names = self.objects.keys().take(NAMES_MAX);
        let mut names: Vec<String> = names.map(ToString::to_string).collect();
        if self.objects.len() > NAMES_MAX {
            names.push(format!("and {} more", self.objects.len() - NAMES_MAX));
        }
        (!names.is_empty()).then(|| {
            format!(
                "created placeholders for missing objects: {}",
                names.join(", ")
            )
        })
    }

    fn limit_note(&self) -> Option<String> {
        (self.objects.len() >= PLACEHOLDERS_MAX || self.echo_backends.is_full()).then(|| {
            "the limit for placeholders or echo backends is reached; further objects get none"
                .to_owned()
        })
    }
}
