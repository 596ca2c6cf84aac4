//! The body of each response of the console's API that is not a success.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Why a request has failed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Error {
    /// The kind of failure.
    pub code: ErrorCode,
    /// The cause and the fix, in English.
    pub message: String,
}

/// A kind of failure, with its HTTP status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub enum ErrorCode {
    /// 400: the request is malformed, or past a limit.
    Invalid,
    /// 401: the user must log in.
    Unauthenticated,
    /// 403: the user lacks a right, or the request comes from another site.
    Forbidden,
    /// 404: the object does not exist, or the user may not see it.
    NotFound,
    /// 503: the operator, the API server or the issuer does not answer, or the console is busy.
    Unavailable,
}
