//! The entry that stands for a SecurityPolicy which cannot be served.

use api::Timestamp;

use crate::config::{ClientAddresses, Merging, PolicyField, PolicySpec, PolicyTarget};
use crate::level_number::Level;

impl PolicyField {
    /// The field that refuses all clients. Below [`Level::POLICIES`], shards know only lists of addresses.
    pub fn refusal(level: Level) -> Self {
        match level >= Level::POLICIES {
            true => Self::Failed,
            false => Self::ClientAddresses(ClientAddresses::deny_all()),
        }
    }
}

impl PolicySpec {
    /// The entry that refuses all clients of a target.
    pub fn refusal(target: PolicyTarget, level: Level) -> Self {
        Self {
            target,
            created_at: Timestamp::default(),
            fields: vec![PolicyField::refusal(level)],
            merging: Merging::default(),
        }
    }

    /// Whether it is a [`PolicySpec::refusal`] of any level.
    pub fn is_refusal(&self) -> bool {
        [Level::FIRST, Level::POLICIES]
            .into_iter()
            .any(|level| *self == Self::refusal(self.target.clone(), level))
    }
}
