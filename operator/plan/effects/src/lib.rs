//! Compares two translated states by what they do with requests. [pure]
//!
//! ```text
//!   entries before, after --> Areas of the changed entries --> one Request for each class of requests in them
//!                                                                   |
//!                                   the shard's own table of each state --> Outcome --> Difference, Loss
//! ```
//! `shardway plan`, the console's preview, and the decisions about stages, batches, Rollbacks and fallbacks use it.
//!
//! **Invariants**
//! - Two requests are in one class if the same matches hold for both. Each class in a changed area has an example, or the result has an
//!   [`Unknown`].
//! - [`api_snapshot::protection`] says what a restriction is. No code here reads a manifest.
//! - The cost depends on the changed entries and on the rules that overlap them, and has a bound.
//!
//! It deliberately does not know: objects, versions, endpoints, and the content of Secrets.

mod areas;
mod classes;
mod continuity;
mod example;
mod excerpt;
mod guard;
mod hidden;
mod inputs;
mod loss;
mod members;
mod moves;
mod replaced;
mod report;
mod request;
mod settings;
mod shadowed;
mod side;
mod values;
mod violation;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use api::{GatewayKey, RouteKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey};

pub use self::areas::Areas;
use self::classes::Classes;
pub use self::continuity::Interruption;
pub use self::example::example_request;
pub use self::excerpt::Excerpt;
pub use self::guard::Guard;
pub use self::loss::Loss;
use self::members::Members;
pub use self::members::SharedHost;
pub use self::replaced::ReplacedEntries;
pub use self::report::{Change, Problems};
pub use self::request::{Request, describe};
pub use self::settings::Settings;
pub use self::shadowed::{Shadowed, shadowed_matches};
pub use self::side::{Action, Outcome};
use self::side::{Interner, Side};
pub use self::violation::Violation;

/// The entries of one Gateway.
pub type Entries = BTreeMap<GatewayEntryKey, GatewayEntry>;
/// Some Gateways. The rules that [`Areas::selects`] does not select can be missing.
pub type State = BTreeMap<GatewayKey, Entries>;

/// Two states to compare.
#[derive(Clone, Copy)]
pub struct Subject<'a> {
    /// Its restrictions can be lost.
    pub before: &'a State,
    /// It can lose them.
    pub after: &'a State,
    /// Each difference also gets the outcome in this state.
    pub third: Option<&'a State>,
    /// Examples are made only from the hosts and matches of routes in these namespaces.
    pub is_visible: &'a dyn Fn(&str) -> bool,
}

/// The result of [`Subject::compare`].
#[derive(Debug, Default)]
pub struct Comparison {
    /// One for each pair of matches under each host and port.
    pub differences: Vec<Difference>,
    /// Matches that get no request afterwards.
    pub shadowed: Vec<Shadowed>,
    /// What was not compared.
    pub unknown: BTreeSet<Unknown>,
}

/// Requests that the states treat differently.
#[derive(Debug)]
pub struct Difference {
    /// One of them.
    pub request: Request,
    /// The outcome in [`Subject::before`].
    pub before: Outcome,
    /// The outcome in [`Subject::after`].
    pub after: Outcome,
    /// The outcome in [`Subject::third`].
    pub third: Option<Outcome>,
    /// The restrictions that these requests lose.
    pub losses: Vec<Loss>,
}

/// Requests of a Gateway that were not compared.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unknown {
    /// The Gateway.
    pub gateway: GatewayKey,
    /// The reason.
    pub cause: Cause,
    /// False if the change cannot cost any request a restriction.
    pub can_hide_loss: bool,
}

/// Why requests were not compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)] // see `Cause::text`
pub enum Cause {
    TooMany,
    Expression,
    Body,
    ListenerFilters,
    OtherNamespaces,
    UnreadableEntry,
}

impl Cause {
    /// For users.
    pub const fn text(self) -> &'static str {
        match self {
            Self::TooMany => "the change affects too many rules to compare them all",
            Self::Expression => {
                "a regular expression is too complex to compare, or needs characters beyond ASCII"
            }
            Self::Body => "a rule selects requests by their body",
            Self::ListenerFilters => {
                "the filters of a listener have changed, and can rewrite requests"
            }
            Self::OtherNamespaces => "the change also affects routes of other namespaces",
            Self::UnreadableEntry => "this program cannot read a rule or a policy",
        }
    }
}

impl<'a> Subject<'a> {
    /// All namespaces are visible.
    pub fn new(before: &'a State, after: &'a State) -> Self {
        Self {
            before,
            after,
            third: None,
            is_visible: &|_| true,
        }
    }

    /// Cost: O(entries), and a look-up in each table for each class of requests in the changed areas.
    pub fn compare(self) -> Comparison {
        let (mut comparison, mut interner, none) =
            (Comparison::default(), Interner::default(), Entries::new());
        let (mut earlier_sides, mut member_sides) = (BTreeMap::new(), BTreeMap::new());
        let states = Vec::from_iter([self.before, self.after].into_iter().chain(self.third));
        let members = Vec::from_iter(
            states
                .iter()
                .map(|state| LazyCell::new(|| Members::of(state))),
        );
        for gateway in BTreeSet::from_iter(self.before.keys().chain(self.after.keys())) {
            let entries = Vec::from_iter(
                states
                    .iter()
                    .map(|state| state.get(gateway).unwrap_or(&none)),
            );
            let mut areas = Areas::between(entries[0], entries[1]);
            if areas.is_empty() {
                continue;
            }
            if let Some(third) = entries.get(2) {
                areas.extend(&Areas::between(entries[1], third));
            }
            let changed_hosts = SharedHost::changed(gateway, states.iter().copied());
            let mut has_restricted_member = false;
            let sides = (0..states.len()).map(|at| {
                let mut side = Side::new(gateway, entries[at], &areas, &mut interner)?;
                let others = changed_hosts
                    .iter()
                    .filter_map(|host| members[at].serving(host));
                // A new host may take its requests from the wildcard of any namespace, whose rules stay hidden.
                let others = others.filter(|other| {
                    *other != gateway && (at > 0 || (self.is_visible)(&other.namespace))
                });
                for other in BTreeSet::from_iter(others) {
                    let (member, is_restricted) =
                        member_sides.entry((at, other)).or_insert_with(|| {
                            let entries = &states[at][other];
                            let side =
                                Side::new(other, entries, &Areas::everything(), &mut interner);
                            (
                                side.map(Rc::new),
                                entries
                                    .values()
                                    .any(|entry| !entry.restrictions().is_empty()),
                            )
                        });
                    has_restricted_member |= at == 0 && *is_restricted;
                    side.other_members.push(member.clone()?);
                }
                Some(side)
            });
            let mut causes = BTreeSet::new();
            match sides.collect::<Option<Vec<_>>>() {
                Some(mut sides) => {
                    comparison.add_gateway(&sides, &areas, self.is_visible, &mut causes);
                    earlier_sides.insert(gateway, (sides.swap_remove(0), areas.clone()));
                }
                None => _ = causes.insert(Cause::UnreadableEntry),
            }
            let can_hide_loss = !causes.is_empty()
                && (has_restricted_member || areas.can_lose_restrictions(entries[0], entries[1]));
            let unknown = causes.into_iter().map(|cause| Unknown {
                gateway: gateway.clone(),
                cause,
                can_hide_loss,
            });
            comparison.unknown.extend(unknown);
        }
        moves::add_losses(&mut comparison.differences, &earlier_sides);
        comparison
    }
}

impl Comparison {
    fn add_gateway(
        &mut self,
        sides: &[Side<'_>],
        areas: &Areas,
        is_visible: &dyn Fn(&str) -> bool,
        causes: &mut BTreeSet<Cause>,
    ) {
        let mut seen = BTreeSet::new();
        let (requests, unknown) = Classes::new(sides, areas, is_visible).examples();
        causes.extend(unknown);
        for request in requests {
            let [before, after] = [0, 1].map(|side| sides[side].outcome(&request));
            if before.has_same_effect(&after) {
                continue;
            }
            let third = sides.get(2).map(|side| side.outcome(&request));
            let matches = [Some(&before), Some(&after), third.as_ref()]
                .map(|outcome| outcome.and_then(Outcome::match_id));
            if seen.insert((request.port, request.hostname.clone(), matches)) {
                let losses = loss::losses(&before, &after);
                self.differences.push(Difference {
                    request,
                    before,
                    after,
                    third,
                    losses,
                });
            }
        }
        self.shadowed.extend(shadowed::find(
            &sides[0],
            &sides[1],
            areas.changed_routes(),
            &|route| is_visible(&route.namespace),
        ));
    }
}

impl Difference {
    /// The routes that have these requests, before and after.
    pub fn routes(&self) -> [Option<&RouteKey>; 2] {
        [self.before.route(), self.after.route()]
    }
}
