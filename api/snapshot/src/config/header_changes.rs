//! Changes of the headers of a request or a response.

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::NameValue;

/// Header changes: first `set`, then `add`, then `remove`. Names are lower-case.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct HeaderChanges {
    /// Replaces all values of the name.
    #[n(0)]
    pub set: Vec<NameValue>,
    /// Adds one value.
    #[n(1)]
    pub add: Vec<NameValue>,
    /// Removes all values of the name.
    #[n(2)]
    pub remove: Vec<String>,
}
