//! Describes whether an edit would wait, or would end a pin, skip its stage or leave its batch.

use std::collections::BTreeMap;

use api_admin::version::VersionCause;
use operator_objects::spec::Event;
use operator_versions::{Forecast, Rehearsal, Wait};

use crate::inspector::{Busy, Inspector};

impl Inspector {
    /// Returns a note for each changed object that is held, or would be.
    pub(crate) fn notes_about_holds(&self, events: Vec<Event>) -> Result<Vec<String>, Busy> {
        let (holds, rehearsal) = self.inspect(move |objects| {
            let records = objects.planner.records();
            let holds = events.iter().map(Event::key).map(|key| {
                let now = records.hold(&key).map(|hold| hold.cause);
                (key, now)
            });
            let holds: BTreeMap<_, _> = holds.collect();
            let versions = objects.planner.versions();
            (holds, versions.rehearsal(objects.snapshot, events))
        })?;
        // The pipeline does not wait for the translations.
        let forecasts = rehearsal.map(Rehearsal::run).unwrap_or_default();
        let notes = holds.iter().filter_map(|(key, now)| {
            let note = note(now.as_ref(), forecasts.get(key))?;
            Some(format!("{key}: {note}"))
        });
        Ok(notes.collect())
    }
}

/// `now` is the hold of the object before its edit.
fn note(now: Option<&VersionCause>, forecast: Option<&Forecast>) -> Option<String> {
    let next = match forecast {
        Some(Forecast::Ends(wait, violation)) => {
            let event = match wait {
                Wait::Pin(rollback) => format!("ends the pin of Rollback {rollback}"),
                Wait::Batch => "leaves its batch".into(),
                Wait::Reverted | Wait::Stage => "skips its stage".into(),
            };
            let cause = match violation {
                Some(violation) => format!("with the earlier version, {violation}"),
                None => "another object of its batch cannot wait".into(),
            };
            return Some(format!(
                "this edit {event}, so all shards get it at once: {cause}"
            ));
        }
        Some(Forecast::ShiftsWeights) => "changes only weights, which take effect at once",
        Some(Forecast::Waits(Wait::Pin(_))) => "keeps the pin, so it has no effect yet",
        Some(Forecast::Waits(Wait::Reverted)) => "stays reverted",
        Some(Forecast::Waits(Wait::Batch)) => "waits for its batch",
        Some(Forecast::Waits(Wait::Stage)) => "waits for a stage",
        None if now.is_some() => "takes effect at once",
        None => return None,
    };
    Some(match now {
        Some(now) => format!(
            "an earlier version is served now: {}. This edit {next}",
            now.message
        ),
        None => format!("this edit {next}"),
    })
}
