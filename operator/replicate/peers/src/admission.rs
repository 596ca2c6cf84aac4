//! Decides whether a peer may call this replica.

use api_wire::peer::Hello;
use operator_identity::{Identity, Remote};
use tonic::Status;

use crate::shared::Shared;

/// Checks the first message of a call and returns the Raft ID of the peer.
///
/// # Errors
/// The status for the peer: `PERMISSION_DENIED` if its certificate does not match, `FAILED_PRECONDITION` if the call is for
/// another replica or cluster.
pub(crate) fn admit(remote: Remote, hello: Option<Hello>, shared: &Shared) -> Result<u64, Status> {
    if !is_replica(remote) {
        return Err(Status::permission_denied(
            "the client certificate does not belong to a replica of the operator",
        ));
    }
    let Some(hello) = hello else {
        return Err(Status::invalid_argument(
            "the first message must be a hello",
        ));
    };
    let (own, cluster) = (shared.config.id, &shared.config.cluster);
    if hello.cluster != *cluster {
        return Err(Status::failed_precondition(format!(
            "this replica belongs to cluster {cluster}, not to {}",
            hello.cluster
        )));
    }
    if hello.to != own || hello.from == own {
        return Err(Status::failed_precondition(format!(
            "this replica has raft id {own}, but the call is from {} to {}",
            hello.from, hello.to
        )));
    }
    // A peer that has just joined may not be in this directory yet. The leader knows it.
    let peer = shared.directory.peer(hello.from);
    let matches_directory = peer.is_none_or(|peer| peer.ordinal == hello.ordinal);
    if !(matches_directory && remote.may_act_as(Identity::Operator(hello.ordinal))) {
        return Err(Status::permission_denied(format!(
            "raft id {} and ordinal {} do not match the client certificate or the directory",
            hello.from, hello.ordinal
        )));
    }
    Ok(hello.from)
}

fn is_replica(remote: Remote) -> bool {
    remote == Remote::Plaintext || matches!(remote.identity(), Some(Identity::Operator(_)))
}
