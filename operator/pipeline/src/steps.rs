//! Divides the changes from an API server into steps that are fair to all tenants. The changes in a folder stay together, because a file must take
//! effect as a whole.

use std::collections::BTreeSet;

use operator_objects::Batch;
use operator_objects::spec::Event;

use crate::pipeline::Pipeline;

impl Pipeline {
    /// Adds new changes to the intake, and returns the next step.
    pub(crate) fn next_step(&mut self, new: Option<Batch>) -> Batch {
        let mut batch = new.unwrap_or_else(|| self.unchanged());
        if let Some(owners) = self.planner.take_changed_owners() {
            self.tenants.replace(owners);
            // The waiting changes of a namespace move to the queue of its new tenant.
            batch.events.splice(..0, self.intake.drain());
        }
        for event in batch.events.drain(..) {
            self.intake
                .push(event, |namespace| self.tenants.tenant_of(namespace));
        }
        // An object that is no longer unread must be in the index at once. Otherwise, it would count as deleted.
        let events = match batch.unread == self.unread {
            true => self.intake.step(),
            false => self.intake.drain(),
        };
        self.with_events(batch, events)
    }

    /// Takes all changes that wait.
    pub(crate) fn all_steps(&mut self) -> Batch {
        let events = self.intake.drain();
        self.with_events(self.unchanged(), events)
    }

    fn unchanged(&self) -> Batch {
        Batch {
            problems: self.metrics.overview.read().problems.clone(),
            unread: self.unread.clone(),
            ..Batch::default()
        }
    }

    fn with_events(&self, batch: Batch, events: Vec<Event>) -> Batch {
        self.metrics.overview.write().waiting_changes = self.intake.len();
        let changed: BTreeSet<_> = events.iter().map(Event::key).collect();
        Batch {
            changed: Vec::from_iter(changed),
            events,
            ..batch
        }
    }
}
