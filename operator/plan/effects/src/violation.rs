//! Names a broken rule for held versions, and the objects that can have caused it. In each
//! difference, `before` is the live state, and `after` is the mixture.

use std::collections::BTreeSet;
use std::fmt;

use api::{ObjectKey, RouteKey};

use crate::{Difference, Loss};

/// Why an earlier version must not be served any longer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    /// A request would lose the restriction with this name.
    LostRestriction(String),
    /// The comparison cannot rule out such a loss.
    NotCompared,
    /// The mixture would not serve a request as the committed and the live objects do.
    Interruption,
}

impl Difference {
    /// Returns the one of the `held` objects that most probably causes a loss, or all that can.
    /// `filters_of` returns the RouteFilters of a route.
    pub fn suspects<'a>(
        &self,
        loss: &Loss,
        held: &'a BTreeSet<ObjectKey>,
        filters_of: impl Fn(&ObjectKey) -> Vec<ObjectKey>,
    ) -> Vec<&'a ObjectKey> {
        let guarded = loss.guarded.as_ref().map(|(route, _)| route.source());
        let exposing = self.after.route().map(|route| route.object().source());
        let mut likely: Vec<_> = guarded.into_iter().chain(exposing).collect();
        let filters: Vec<_> = likely.iter().flat_map(filters_of).collect();
        // If another rule gets the request, the routes are more likely than the restriction's source.
        let position = if self.before.rule == self.after.rule {
            0
        } else {
            likely.len()
        };
        likely.insert(position, loss.guard.source.source());
        if let Some(first) = likely.iter().chain(&filters).find_map(|key| held.get(key)) {
            return vec![first];
        }
        // A RouteFilter, a BackendPolicy, a policy with an exemption, or another Ingress of the host.
        let others: Vec<_> = held
            .iter()
            .filter(|key| RouteKey::of(key).is_none())
            .collect();
        if others.is_empty() {
            held.iter().collect()
        } else {
            others
        }
    }

    /// Whether the live restrictions guard a rule and backends that do not get these requests in the
    /// mixture. A batch can then wait.
    pub fn guards_other_backends(&self) -> bool {
        let live: Vec<_> = self.before.backends().collect();
        self.before.rule != self.after.rule
            && !live.is_empty()
            && self
                .after
                .backends()
                .all(|backend| !live.contains(&backend))
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LostRestriction(name) => write!(f, "requests would lose a restriction ({name})"),
            Self::NotCompared => {
                f.write_str("requests could lose a restriction that cannot be compared")
            }
            Self::Interruption => {
                f.write_str("requests would lose their route, backend or settings")
            }
        }
    }
}
