//! The Raft ID of each replica, and the changes of Raft's members.
//!
//! ```text
//!   new disk --join--> MemberStore (a file or a ConfigMap) <--Reconciler-- leader: plan (pure) --> changes of Raft's members
//!         `--> LocalRecord on the same disk: later starts do not need the store
//! ```
//!
//! Kubernetes identifies a replica by its ordinal, Raft by an ID. Raft requires that an ID belongs to only one disk, because
//! the disk contains the votes and the acknowledged entries of that ID. If a disk is lost, its ID must not be used again.
//!
//! A new disk therefore generates a disk ID first. With it, the replica claims a Raft ID in the member table. A replica whose
//! disk did not claim the current Raft ID of its ordinal gets a new one. It joins as a learner, and the leader removes the
//! old ID from the group.

mod atomic_file;
mod config_map_store;
mod file_store;
mod join;
mod plan;
mod reconcile;
mod record;
mod recovery;
mod store;
mod table;

pub use config_map_store::ConfigMapStore;
pub use file_store::FileStore;
pub use join::{Bootstrap, JoinError, Membership, join};
pub use plan::{Action, plan};
pub use reconcile::{Ending, RaftGroup, Reconciler};
pub use record::{LocalRecord, RecordError};
pub use store::{MemberStore, StoreError, VersionedTable};
pub use table::{IdStatus, Member, MemberState, MemberTable};
