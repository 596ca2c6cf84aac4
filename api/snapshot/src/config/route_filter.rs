//! The filters of the kind RouteFilter.

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{NameValue, ValuePattern};

/// Largest body that a shard buffers for a match or for an authorizer, bytes.
pub const BUFFERED_BYTES_MAX: u32 = 1 << 20;

/// Conditions on the body. They are a part of each match of the rule.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct BodyMatch {
    /// Media types without parameters, lower-case. Requests of other types do not match.
    #[n(0)]
    pub content_types: Vec<String>,
    /// Largest body, bytes; a larger one gets 413.
    #[n(1)]
    pub bytes_max: u32,
    /// All must hold.
    #[n(2)]
    pub conditions: Vec<(BodyPart, ValuePattern)>,
}

/// The part of a body that a condition compares.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum BodyPart {
    /// The string, integer, boolean or null at these segments of a JSON Pointer (RFC 6901).
    #[n(0)]
    Json(#[n(0)] Vec<String>),
    /// The decoded value of a field of `application/x-www-form-urlencoded`.
    #[n(1)]
    Form(#[n(0)] String),
    /// The whole body.
    #[n(2)]
    Text,
}

/// A response without a backend.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct DirectResponse {
    /// 200 to 599.
    #[n(0)]
    pub status: u16,
    /// Headers, including `content-type`.
    #[n(1)]
    pub headers: Vec<NameValue>,
    /// The body.
    #[n(2)]
    pub body: String,
}
