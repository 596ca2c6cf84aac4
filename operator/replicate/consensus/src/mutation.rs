//! Faults that tests inject into the code, to prove that the other tests detect them. Outside of tests, [`on`] is a
//! constant.

/// An injected fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mutation {
    /// A node responds to a vote request before its vote is on disk.
    SkipVoteSync,
    /// A node acknowledges an entry before it is on disk.
    AckBeforeSync,
    /// A restarted node uses the initial voters as members, and has lost its commit index.
    ForgetMembers,
    /// A restarted node has lost its commit index. The effect is too rare for the simulation, so there is a separate
    /// test.
    ForgetCommit,
    /// The leader commits an entry when it is on its own disk.
    CommitWithoutQuorum,
    /// Some entries are applied twice.
    ApplyTwice,
    /// The index of a snapshot can be between two chunks of a proposal.
    SnapshotInside,
    /// A leader reports its leadership before it has applied all entries of earlier leaders.
    LeadEarly,
    /// A barrier succeeds without a confirmation by other voters.
    SkipBarrier,
    /// A node installs a leader's snapshot without a record in its log.
    InstallUnannounced,
}

#[cfg(not(test))]
pub(crate) const fn on(_: Mutation) -> bool {
    false
}

#[cfg(test)]
pub(crate) use active::{on, with};

#[cfg(test)]
mod active {
    use std::cell::Cell;

    use super::Mutation;

    thread_local! {
        static ACTIVE: Cell<Option<Mutation>> = const { Cell::new(None) };
    }

    pub(crate) fn on(mutation: Mutation) -> bool {
        ACTIVE.get() == Some(mutation)
    }

    /// Runs `work` with an injected fault, which affects only this thread.
    pub(crate) fn with<T>(mutation: Option<Mutation>, work: impl FnOnce() -> T) -> T {
        struct Reset(Option<Mutation>);
        impl Drop for Reset {
            fn drop(&mut self) {
                ACTIVE.set(self.0);
            }
        }
        let _reset = Reset(ACTIVE.replace(mutation));
        work()
    }
}

#[test]
fn a_fault_is_active_only_inside_with() {
    let active = with(Some(Mutation::ApplyTwice), || {
        (on(Mutation::ApplyTwice), on(Mutation::SkipVoteSync))
    });
    assert_eq!(active, (true, false));
    assert!(!on(Mutation::ApplyTwice));
}
