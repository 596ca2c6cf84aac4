//! Failures of a watch.

use std::time::Duration;

use kube::core::Status;

/// Why a list or a watch failed.
#[derive(Debug, thiserror::Error)]
pub enum WatchError {
    /// The API server answered with an error.
    #[error("{} ({})", .0.message, .0.code)]
    Refused(Box<Status>),
    /// The connection failed.
    #[error("{}", api_telemetry::Chain(.0))]
    Request(Box<kube::Error>),
    /// The API server is silent, or has ended a list early.
    #[error("the API server sent no complete response in time")]
    Incomplete,
    /// The API server has an older state than was seen before.
    #[error(
        "the API server has version {version}, but {known} was seen before; its state is ignored for 2 minutes"
    )]
    Older {
        /// The version of its quorum read.
        version: u64,
        /// The newest version that was seen.
        known: u64,
    },
    /// The response is not what the API specifies.
    #[error("decode the response: {0}")]
    Decode(#[from] serde_json::Error),
    /// Versions cannot be compared.
    #[error("the resource version {0:?} is not a number")]
    InvalidVersion(String),
}

impl WatchError {
    pub(crate) fn status(&self) -> Option<&Status> {
        match self {
            Self::Refused(status) => Some(status),
            _ => None,
        }
    }

    /// The HTTP status, if the API server answered with an error.
    pub(crate) fn code(&self) -> Option<u16> {
        Some(self.status()?.code)
    }

    /// Whether the API server has no time for the request. This says nothing about its state.
    pub(crate) fn is_overload(&self) -> bool {
        matches!(self, Self::Incomplete) || matches!(self.code(), Some(429 | 503))
    }

    /// Returns the pause for which the API server has asked.
    pub(crate) fn retry_after(&self) -> Duration {
        self.status()
            .map_or(Duration::ZERO, crate::client::retry_after)
    }
}

impl From<kube::Error> for WatchError {
    fn from(error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) => Self::Refused(status),
            error if crate::client::is_unanswered(&error) => Self::Incomplete,
            error => Self::Request(Box::new(error)),
        }
    }
}

impl From<tokio::time::error::Elapsed> for WatchError {
    fn from(_: tokio::time::error::Elapsed) -> Self {
        Self::Incomplete
    }
}
