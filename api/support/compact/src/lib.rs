//! Collections that need little more memory than their contents. [pure]
//!
//! The operator has each route and each Gateway in dozens of maps. A `BTreeMap` that is filled in
//! order stays half empty, and one with a single entry has room for eleven.
//!
//! ```text
//!   SortedMap:  [ chunk ] -> [a b c]      each chunk is sorted, and has almost no spare room
//!               [ chunk ] -> [d e f g]
//! ```
//!
//! **Invariants**
//! - [`SortedMap`] and [`SortedSet`] have the order and the results of `BTreeMap` and `BTreeSet`.
//! - A removal returns memory, so their size follows their contents.
//!
//! It deliberately does not know the types of the objects.

pub mod map;
mod recent;
mod set;

pub use map::SortedMap;
pub use recent::RecentValues;
pub use set::SortedSet;
