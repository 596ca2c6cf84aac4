//! The second rule for held versions: the mixture serves each request that both the committed and
//! the live objects serve.

use crate::guard::Guard;
use crate::side::{Action, Outcome};

/// How a mixture of versions treats a request worse than the states between which it lies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Interruption {
    /// The mixture lacks a setting, such as a response header, that is equal in both.
    Settings,
    /// The mixture gives the request to a third route, or can fail a part of such requests.
    Diverted,
    /// The mixture has no route or no backend for the request.
    Unserved,
}

impl Interruption {
    /// Compares the three outcomes of one request.
    pub fn of(committed: &Outcome, live: &Outcome, mixture: &Outcome) -> Option<Self> {
        if !committed.is_served() || !live.is_served() {
            return None;
        }
        if !mixture.is_served() {
            return Some(Self::Unserved);
        }
        let is_worse_than = |other: &Outcome| {
            mixture.route() != other.route()
                || other.has_backend() && !mixture.has_backend()
                || mixture.has_invalid_reference && !other.has_invalid_reference
        };

        if is_worse_than(committed) && is_worse_than(live) {
            return Some(Self::Diverted);
        }
        let changed: Vec<_> = committed.settings.differing(&live.settings).collect();
        let mut lacking = mixture.settings.differing(&live.settings);
        let has_one_route = committed.route() == live.route() && live.route() == mixture.route();
        (has_one_route && lacking.any(|field| !changed.contains(&field))).then_some(Self::Settings)
    }
}

impl Outcome {
    /// Whether the request reaches a valid backend, or gets an answer that an object asks for.
    pub fn is_served(&self) -> bool {
        match self.action {
            Action::NoRoute => false,
            Action::Respond(_) => self.failure.is_none(),
            Action::Forward(_) => self.has_backend() && !self.guards.iter().any(Guard::refuses_all),
        }
    }

    fn has_backend(&self) -> bool {
        self.backends().next().is_some()
    }
}
