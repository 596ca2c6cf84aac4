//! The stored form of a format level. `level.rs` has the levels, and decides which one a value
//! needs. It reads all stored types, so a type that stores a level cannot depend on it.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

/// A format level. Nothing that is committed needs more than the active level of the state.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode, Serialize, Deserialize,
)]
#[cbor(transparent)]
pub struct Level(#[n(0)] pub u32);
