//! The restrictions of a request.

use std::sync::Arc;

use api::ObjectKey;
use api_snapshot::protection::Restriction;

/// A request must pass one of these restrictions. Most guards have only one.
#[derive(Debug, Clone)]
pub struct Guard {
    /// The policy, the route, or the owner of the listener.
    pub source: ObjectKey,
    /// The alternatives; never empty.
    pub any_of: Vec<Arc<Restriction>>,
}

impl Guard {
    /// The names of its restrictions: `jwt or oidc`.
    pub fn name(&self) -> String {
        Vec::from_iter(self.any_of.iter().map(|one| one.name())).join(" or ")
    }

    /// See [`Restriction::controls_access`].
    pub fn controls_access(&self) -> bool {
        self.any_of.iter().all(|one| one.controls_access())
    }

    /// Whether no request passes it.
    pub fn refuses_all(&self) -> bool {
        self.only() == Some(&Restriction::Refusal)
    }

    pub(crate) fn only(&self) -> Option<&Restriction> {
        match &self.any_of[..] {
            [only] => Some(only),
            _ => None,
        }
    }
}
