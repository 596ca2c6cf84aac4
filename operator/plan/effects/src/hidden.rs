//! Finds the lost restrictions that a rule with a mistake hides in the first state.

use api_snapshot::config::{Filter, RuleSpec};
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use crate::{Comparison, Difference, Entries, State, Subject};

/// The table puts a rule with this filter before those with equal matches.
pub(crate) const PRECEDING_FAILURE: Filter = Filter::Fail(500);
/// A rule with this filter keeps its rank.
const PLAIN_FAILURE: Filter = Filter::Fail(503);

impl Subject<'_> {
    /// Compares the live objects, which are `before`, with a mixture. It includes all hidden losses.
    pub fn compare_with_live(self) -> Comparison {
        let mut comparison = self.compare();
        comparison.differences.extend(self.hidden_losses());
        comparison
    }

    /// Compares the objects before and after an edit. It includes the hidden losses, except for the
    /// requests that go to a repaired match.
    pub fn compare_edit(self) -> Comparison {
        let mut comparison = self.compare();
        let hidden = self
            .hidden_losses()
            .filter(|difference| !self.is_repair(difference));
        comparison.differences.extend(hidden);
        comparison
    }

    fn hidden_losses(self) -> impl Iterator<Item = Difference> {
        let comparison = without_hiding_mistakes(self.before).map(|certain| {
            Subject {
                before: &certain,
                third: None,
                ..self
            }
            .compare()
        });
        let differences = comparison
            .into_iter()
            .flat_map(|comparison| comparison.differences);
        differences.filter(|difference| !difference.losses.is_empty())
    }

    /// Whether the match that gets these requests was invalid before.
    fn is_repair(self, difference: &Difference) -> bool {
        let Some(((route, rule), Some(position))) = difference.after.match_id() else {
            return false;
        };
        let entries = self.before.get(&difference.request.gateway);
        let earlier = entries.and_then(|entries| entries.get(&GatewayEntryKey::Rule(route, rule)));
        matches!(earlier, Some(GatewayEntry::Rule(earlier)) if earlier.widened.contains(&position))
    }
}

/// A mistake can give a rule more requests than its author has meant, and so hide the restrictions
/// of the rules behind it: an invalid match is widened, and a filter that cannot run puts its rule
/// before those with equal matches. `None` without such rules.
fn without_hiding_mistakes(state: &State) -> Option<State> {
    // The conditions of gRPC refer to the positions of matches.
    let is_widened = |rule: &RuleSpec| !rule.widened.is_empty() && rule.grpc.is_empty();
    let fails_harmlessly = |rule: &RuleSpec| {
        let mut pairs = rule.filters.windows(2);
        pairs.any(|pair| pair == [PRECEDING_FAILURE, Filter::HARMLESS_MISTAKE])
    };
    state.values().flat_map(Entries::values).find(
        |entry| matches!(entry, GatewayEntry::Rule(rule) if is_widened(rule) || fails_harmlessly(rule)),
    )?;
    let mut certain = state.clone();
    for entries in certain.values_mut() {
        entries.retain(|_, entry| match entry {
            GatewayEntry::Rule(rule) if is_widened(rule) => {
                for position in std::mem::take(&mut rule.widened).into_iter().rev() {
                    rule.matches.remove(position.into());
                }
                !rule.matches.is_empty()
            }
            GatewayEntry::Rule(rule) if fails_harmlessly(rule) => {
                for filter in &mut rule.filters {
                    if *filter == PRECEDING_FAILURE {
                        *filter = PLAIN_FAILURE;
                    }
                }
                true
            }
            _ => true,
        });
    }
    Some(certain)
}
