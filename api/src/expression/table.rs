//! The table of states of an expression.
//!
//! `regex-automata` can compute one, too. But it limits only the memory for this, not the time: an expression of 500 bytes can need
//! seconds.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use regex_automata::nfa::thompson::NFA;
use regex_automata::util::primitives::StateID;

use super::positions::{Positions, Walk};
use super::work::Work;

/// Maximum number of entries in a table, 2 bytes each.
const ENTRIES_MAX: usize = 1 << 16;
/// Steps for searching and storing a list of positions.
const LIST_STEPS: usize = 16;

/// The row of the state from which nothing matches.
pub(super) const DEAD: u16 = 0;

/// How each byte of a value changes the state.
#[derive(Debug)]
pub(super) struct Table {
    /// Column of each byte. Bytes that the expression does not distinguish share a column.
    columns: [u8; 256],
    /// One row for each state. An entry is the position of the next state's row. The last column contains 1 if the value may
    /// end in this state. The first row is [`DEAD`], the second one that of the start.
    pub(super) rows: Box<[u16]>,
    /// Entries in a row.
    width: u16,
}

/// The states that have been found. Their order is that of their rows.
struct States {
    width: usize,
    found: Vec<Rc<Positions>>,
    rows: HashMap<Rc<Positions>, u16>,
}

impl States {
    /// The row of a state. `None` if the table would be too large.
    fn row(&mut self, state: Positions) -> Option<u16> {
        if let Some(row) = self.rows.get(&state) {
            return Some(*row);
        }
        let row = (self.found.len() + 1) * self.width;
        if row + self.width > ENTRIES_MAX {
            return None;
        }
        let (state, row) = (Rc::new(state), u16::try_from(row).ok()?);
        self.found.push(state.clone());
        self.rows.insert(state, row);
        Some(row)
    }
}

impl Table {
    /// The state before the first byte.
    #[inline]
    pub(super) fn start(&self) -> u16 {
        self.width
    }

    /// The state after another byte.
    #[inline]
    pub(super) fn next(&self, state: u16, byte: u8) -> u16 {
        self.rows[usize::from(state) + usize::from(self.columns[usize::from(byte)])]
    }

    /// Whether a value may end in a state.
    #[inline]
    pub(super) fn may_end(&self, state: u16) -> bool {
        self.rows[usize::from(state) + usize::from(self.width) - 1] != 0
    }

    /// Whether it matches a whole value. Cost: at most one look-up for each byte.
    #[inline]
    pub(super) fn matches(&self, value: impl Iterator<Item = u8>) -> bool {
        let mut state = self.start();
        for byte in value {
            state = self.next(state, byte);
            if state == DEAD {
                return false;
            }
        }
        self.may_end(state)
    }

    /// Computes the table of an expression. `None` if it would be too large, or if this needs too much work.
    pub(super) fn new(nfa: &NFA, work: &mut Work) -> Option<Self> {
        let mut walk = Walk::new(nfa, work);
        let width = walk.columns() + 1;
        let mut states = States {
            width,
            found: Vec::new(),
            rows: HashMap::new(),
        };
        states.row(walk.start()?)?;
        let mut rows = vec![DEAD; width];
        // From most states, most bytes lead to the same positions. This finds their row without computing a state.
        let mut known: BTreeMap<u8, HashMap<Vec<StateID>, u16>> = BTreeMap::new();
        let mut lists = vec![Vec::new(); walk.columns()];
        let mut at = 0;
        while let Some(state) = states.found.get(at).cloned() {
            at += 1;
            walk.step(&state, &mut lists)?;
            for (column, list) in lists.iter_mut().enumerate() {
                walk.spend(1)?;
                if list.is_empty() {
                    rows.push(DEAD);
                    continue;
                }
                walk.spend(LIST_STEPS + 2 * list.len())?;
                let last = walk.last(column);
                let known = known.entry(last).or_default();
                let row = match known.get(list) {
                    Some(row) => *row,
                    None => {
                        let row = states.row(walk.after(list, last)?)?;
                        known.insert(list.clone(), row);
                        row
                    }
                };
                rows.push(row);
                list.clear();
            }
            rows.push(u16::from(walk.may_end(&state)?));
        }
        Some(Self {
            columns: std::array::from_fn(|byte| nfa.byte_classes().get(byte as u8)),
            rows: rows.into(),
            width: u16::try_from(width).ok()?,
        })
    }
}
