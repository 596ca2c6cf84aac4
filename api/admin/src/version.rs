//! Which version of an object is served, since when, and why.

use api::condition::Reason;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::ObjectRef;

/// The record of an object that is served in an earlier version, or whose hold has ended.
///
/// `/api/v1/versions?object=KIND/NAMESPACE/NAME` returns a list of them. An object without a
/// record has no earlier version in service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct VersionRecord {
    /// The object.
    pub object: ObjectRef,
    /// False if the object is held and has no earlier version, such as a new member of a batch.
    pub is_served: bool,
    /// The generation that shards serve, except the canary shard of a stage. `None` if it is not
    /// known, and for a kind without generations.
    pub served_generation: Option<i64>,
    /// `None` if the newest version is deleted or unread, and for a kind without generations.
    pub newest_generation: Option<i64>,
    /// When the first cause began, or else when the hold ended, in milliseconds since the Unix
    /// epoch. It is exact to a second, and `None` if it is not known.
    pub since_ms: Option<u64>,
    /// Why the newest version is not served. A hold comes first. Empty if that version is served.
    pub causes: Vec<VersionCause>,
    /// Why the last hold has ended, until the object changes again. `None` while there are causes
    /// that hold the object.
    pub end_of_hold: Option<String>,
}

/// One reason why the newest version of an object is not served.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct VersionCause {
    /// The kind of the reason.
    pub cause: Cause,
    /// The details, and what to do.
    pub message: String,
    /// Whether the owner of the object must act.
    pub is_problem: bool,
    /// The Rollback that pins the object.
    pub rollback: Option<ObjectRef>,
}

/// The causes of an earlier version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS)]
pub enum Cause {
    /// A Rollback has undone the newest version.
    Pinned,
    /// The newest version has failed its stage, or a shard has refused it.
    Reverted,
    /// The newest version is in a stage, or waits for one.
    Staged,
    /// The newest version waits for its batch.
    BatchIncomplete,
    /// The operator has no version that it can translate, so the committed rules stay.
    KeptRules,
    /// The Secret is invalid or unread, so listeners keep its last certificate.
    LastCertificate,
    /// The newest version fails validation.
    LastValid,
    /// The operator has not read the object since it started.
    Unread,
    /// The newest version of a route has rules that cannot be served.
    Fallback,
    /// A target of the policy is missing, so it still applies to the targets of an earlier version.
    PreviousTargets,
}

impl VersionRecord {
    /// Returns the cause that holds the object: a Rollback, a stage or a batch.
    pub fn hold(&self) -> Option<(Reason, &VersionCause)> {
        let first = self.causes.first()?;
        Some((first.cause.hold_reason()?, first))
    }

    /// Names the served and the newest version, as in `generation 1 is served; the newest is 2`.
    pub fn generations(&self) -> String {
        let has_earlier = |one: &VersionCause| one.cause != Cause::PreviousTargets;
        let served = match self.served_generation {
            _ if !self.is_served => "no version is served".to_owned(),
            Some(generation) => format!("generation {generation} is served"),
            None if self.causes.iter().any(has_earlier) => "an earlier version is served".into(),
            None => "the newest version is served".into(),
        };
        match self.newest_generation {
            Some(newest) if self.served_generation != Some(newest) => {
                format!("{served}; the newest is {newest}")
            }
            Some(_) | None => served,
        }
    }

    /// Describes the record in one line, without its object and its time.
    pub fn summary(&self) -> String {
        let causes = self.causes.iter();
        let causes = causes.map(|one| format!("{}: {}", one.cause.as_str(), one.message));
        let end = self.end_of_hold.iter();
        let parts: Vec<_> = std::iter::once(self.generations())
            .chain(causes)
            .chain(end.map(|message| format!("Its hold has ended: {message}")))
            .collect();
        parts.join(". ")
    }
}

impl Cause {
    /// All causes, in the order in which a record lists them.
    pub const ALL: [Self; 10] = [
        Self::Pinned,
        Self::Reverted,
        Self::Staged,
        Self::BatchIncomplete,
        Self::KeptRules,
        Self::LastCertificate,
        Self::LastValid,
        Self::Unread,
        Self::Fallback,
        Self::PreviousTargets,
    ];

    /// Returns its name, as in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pinned => "Pinned",
            Self::Reverted => "Reverted",
            Self::Staged => "Staged",
            Self::BatchIncomplete => "BatchIncomplete",
            Self::KeptRules => "KeptRules",
            Self::LastCertificate => "LastCertificate",
            Self::LastValid => "LastValid",
            Self::Unread => "Unread",
            Self::Fallback => "Fallback",
            Self::PreviousTargets => "PreviousTargets",
        }
    }

    /// Returns the reason of the condition `shardway.dev/Propagated`, if the cause is a hold.
    pub const fn hold_reason(self) -> Option<Reason> {
        match self {
            Self::Pinned => Some(Reason::Pinned),
            Self::Reverted => Some(Reason::Reverted),
            Self::Staged => Some(Reason::Staged),
            Self::BatchIncomplete => Some(Reason::BatchIncomplete),
            Self::KeptRules
            | Self::LastCertificate
            | Self::LastValid
            | Self::Unread
            | Self::Fallback
            | Self::PreviousTargets => None,
        }
    }
}
