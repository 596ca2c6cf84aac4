//! Outgoing calls to peers.

use std::time::Duration;

use tonic::{Response, Status};

use crate::dial::DialError;

/// Time for the peer to accept a streaming call.
pub(crate) const ACCEPT_TIMEOUT: Duration = Duration::from_secs(5);

/// A call to a peer failed or ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    #[error("no connection")]
    Dial(#[from] DialError),
    #[error("call rejected or interrupted")]
    Call(#[from] Box<Status>),
    #[error("no response within {0:?}")]
    TimedOut(Duration),
    #[error("replica {0} is not in the directory")]
    UnknownPeer(u64),
    #[error("the peer ended the call")]
    Ended,
    #[error("the peer was removed from the directory, or its address changed")]
    Removed,
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        Self::Call(Box::new(status))
    }
}

/// Waits for the response to a call.
pub(crate) async fn response<T>(
    timeout: Duration,
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<T, CallError> {
    let response = tokio::time::timeout(timeout, call).await;
    let response = response.map_err(|_| CallError::TimedOut(timeout))??;
    Ok(response.into_inner())
}
