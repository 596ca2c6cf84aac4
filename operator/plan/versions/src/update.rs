//! The argument and the result of [`Versions::apply`](crate::Versions::apply).

use std::collections::BTreeSet;

use api::{GatewayKey, ObjectKey, Revision, RouteKey, ShardId};
use api_snapshot::{ChangeNote, Delta, FactKey, GatewayEntryKey};
use operator_objects::Unread;
use operator_objects::spec::Event;
use operator_scaling::ShardReports;
use operator_translate::Changes;

use crate::stages::NewTrial;
use crate::store::{ChangedTenants, References, Translated};

/// Something that has happened to a leader. Inputs can come in any order: after objects have
/// changed without an update, events only lead to [`FollowUp::Reconcile`], and no step is taken.
#[derive(Debug)]
pub enum Input<'a> {
    /// Objects have changed, or without events only the time and the room of tenants. The routes
    /// of a large change are left to [`Input::ContinueLargeChanges`].
    Events {
        /// The changes, in their order.
        events: Vec<Event>,
        /// Whether the source lacks other objects than before.
        unread_has_changed: bool,
    },
    /// The large changes get a turn.
    ContinueLargeChanges,
    /// All objects must be compared with the committed state. The update lists no entries; the
    /// caller compares the whole translation.
    /// The first one of a leader is an [`Input::TakeOver`].
    Reconcile(&'a Unread),
    /// The committed state may not be the result of the last updates. As [`Input::Reconcile`], but
    /// it first takes over what that state has admitted, and its fallbacks.
    TakeOver {
        /// The objects that the source lacks.
        unread: &'a Unread,
        /// The Gateways that shards still serve from a lost state.
        adopted: &'a BTreeSet<GatewayKey>,
    },
    /// A second has passed. It has no update, but can make a step due.
    Reports {
        /// The last report of each shard.
        reports: &'a ShardReports,
        /// The shards that stop as planned. Their stages begin again on other shards.
        stopping: BTreeSet<ShardId>,
    },
    /// The last update is committed, so a stage, a batch or a Rollback can take its next step.
    /// Without held objects, it costs O(1).
    Step,
    /// A shard has refused an entry, which blocks its Gateway.
    Refused {
        /// The blocked Gateway.
        gateway: &'a GatewayKey,
        /// The entry whose object is reverted if that is safe.
        entry: &'a GatewayEntryKey,
        /// The text for the status of that object.
        cause: &'a str,
    },
    /// The committed state is an old copy, so shards may already serve the changes that wait.
    OldCopy,
}

impl Input<'_> {
    /// Creates the input for changes of objects while the same ones stay unread.
    pub fn events(events: Vec<Event>) -> Self {
        Self::Events {
            events,
            unread_has_changed: false,
        }
    }
}

/// All that an input has changed, after the review. The caller plans its `changes`, and must then
/// give it to [`Versions::finish`](crate::Versions::finish), which alone returns the rest.
#[derive(Debug, Default)]
pub struct Update {
    /// Entries, facts and statuses.
    pub changes: Changes,
    /// The changed Tenants, and the namespaces that have got another one.
    pub tenants: ChangedTenants,
    /// Routes whose fallback may have changed.
    pub(crate) fallbacks: BTreeSet<RouteKey>,
    /// The specs, pins, stages and fallbacks that must be in the same revision as the entries.
    pub(crate) delta: Delta,
    /// The trial that begins with this update.
    pub(crate) new_trial: Option<Box<NewTrial>>,
    pub(crate) unreferenced: BTreeSet<FactKey>,
    pub(crate) outcome: Outcome,
}

/// The rest of an [`Update`] whose plan is complete.
#[derive(Debug)]
pub struct Finished {
    /// As in the update.
    pub changes: Changes,
    /// Further facts that may have lost their last reference.
    pub unreferenced: BTreeSet<FactKey>,
    /// The effects that are not part of the plan.
    pub outcome: Outcome,
}

/// The part of an [`Update`] for the history and for the source.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Outcome {
    /// The objects of the events that did not take effect.
    pub held: BTreeSet<ObjectKey>,
    /// The objects that get another version without an event, each with its line in the history.
    pub switched: Vec<(ObjectKey, ChangeNote)>,
    /// The name of a step, for the log.
    pub description: &'static str,
    /// The Rollback that the step resolves. Its status is not among those of the changes.
    pub rollback: Option<ObjectKey>,
    /// The revision of a stage that will never reach the other shards.
    pub reverted: Option<Revision>,
    /// The Secrets and ConfigMaps that the source must read.
    pub references: References,
    /// The next plan that is due after the commit.
    pub follow_up: FollowUp,
}

/// The work for committed entries of unreadable objects, which the translation does not know.
#[derive(Debug, Default, Clone, PartialEq)]
pub enum FollowUp {
    /// No such entry is affected.
    #[default]
    None,
    /// The grants for the kept rules of these Gateways have changed, so plan them again.
    Replan(BTreeSet<GatewayKey>),
    /// An unreadable object may be readable or deleted now, so [`Input::Reconcile`] is due.
    Reconcile,
}

impl Update {
    /// Adds the next translation.
    pub(crate) fn append(&mut self, mut later: Self) {
        self.changes.append(later.changes);
        self.fallbacks.append(&mut later.fallbacks);
        self.tenants.names.append(&mut later.tenants.names);
        self.tenants
            .moved_namespaces
            .append(&mut later.tenants.moved_namespaces);
    }
}

impl From<Translated> for Update {
    fn from(translated: Translated) -> Self {
        Self {
            changes: translated.changes,
            tenants: translated.tenants,
            fallbacks: translated.fallbacks,
            ..Self::default()
        }
    }
}
