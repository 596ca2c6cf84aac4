//! The facts that keep the committed spec of an object in service. Shards do not get them.

use minicbor::{Decode, Encode};
use serde::Serialize;

/// Why the newest version of an object is not served. Without a committed spec, the object is left out.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub enum Pin {
    /// A user has asked for it.
    #[n(0)]
    Rollback {
        /// The Rollback, which is in the namespace of the object.
        #[n(0)]
        name: String,
        /// Digests of the restrictions whose loss the user has accepted. Any other one ends the pin.
        #[n(1)]
        accepted: Vec<u64>,
        /// Whether the object was deleted before the Rollback. Otherwise, its deletion ends the pin.
        #[n(2)]
        is_revived: bool,
    },
    /// It has failed in a stage, or a shard has refused it.
    #[n(1)]
    Reverted {
        /// The digest of the version that has failed. Any other version ends the pin.
        #[n(0)]
        digest: u64,
        /// The revision, the shard and the figures.
        #[n(1)]
        cause: String,
    },
}

/// The last valid version of a pinned object. A new leader that cannot read the object needs it, because the committed spec is the pinned one.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LiveSpec {
    /// `None` if the object is deleted.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub bytes: Option<Vec<u8>>,
}

/// A Rollback is resolved once. Otherwise, a new leader would also undo the changes since then.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct RollbackResult {
    /// The digest of the fields that select its objects.
    #[n(0)]
    pub digest: u64,
    /// Whether it has changed nothing, because of a mistake.
    #[n(1)]
    pub is_refused: bool,
    /// For its status.
    #[n(2)]
    pub message: String,
    /// The last pin that the operator has had to end, and why. Needs
    /// [`Level::ENDED_PINS`](crate::Level::ENDED_PINS).
    #[n(3)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_pin: Option<String>,
}

/// The parts of an object's version record that a new leader cannot derive. It decides nothing.
/// Needs [`Level::VERSION_NOTES`](crate::Level::VERSION_NOTES).
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub enum VersionNote {
    /// An earlier version is served.
    #[n(0)]
    Earlier {
        /// The name of the first cause.
        #[n(0)]
        cause: String,
        /// When that cause began, in seconds since the Unix epoch, if a leader has seen it begin.
        #[n(1)]
        since: Option<i64>,
    },
    /// The newest version is served, because a hold has ended.
    #[n(1)]
    HoldEnded {
        /// Why it has ended.
        #[n(0)]
        message: String,
        /// When it ended, in seconds since the Unix epoch. Each stored note has it.
        #[n(1)]
        at: Option<i64>,
    },
}

/// A hash that is the same in all releases.
pub fn digest(content: impl AsRef<[u8]>) -> u64 {
    u64::from_le_bytes(
        blake3::hash(content.as_ref())
            .as_bytes()
            .first_chunk()
            .copied()
            .unwrap_or_default(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Fact, decode, encode};

    #[derive(Debug, PartialEq, Encode, Decode)]
    enum FactOfLevel3 {
        #[n(13)]
        Pin(#[n(0)] Pin),
        /// The canary, the revision before the stage, and the revision that ends it.
        #[n(15)]
        Stage(#[n(0)] (api::ShardId, api::Revision, Option<api::Revision>)),
    }

    #[test]
    fn the_stage_of_a_release_is_read_and_keeps_the_other_shards_waiting() {
        let (canary, after, tried) = (api::ShardId(1), api::Revision(7), api::Revision(8));
        for (resume_at, permitted) in [(None, after), (Some(tried), tried)] {
            let released = encode(&FactOfLevel3::Stage((canary, after, resume_at)));
            let Ok(Fact::Stage(stage)) = decode("fact", &released) else {
                panic!("the stage cannot be read");
            };
            assert_eq!((stage.canary, stage.permitted(tried)), (canary, permitted));
        }
    }

    #[test]
    fn a_pin_keeps_its_released_bytes_and_an_older_release_reads_one_with_a_live_spec() {
        let pin = Pin::Reverted {
            digest: 1,
            cause: "a".into(),
        };
        let released = FactOfLevel3::Pin(pin.clone());
        assert_eq!(encode(&Fact::Pin(pin.clone(), None)), encode(&released));
        for bytes in [None, Some(vec![1])] {
            let fact = Fact::Pin(pin.clone(), Some(LiveSpec { bytes }));
            assert_eq!(
                decode::<FactOfLevel3>("fact", &encode(&fact)).ok().as_ref(),
                Some(&released)
            );
            assert_eq!(decode::<Fact>("fact", &encode(&fact)).ok(), Some(fact));
        }
    }

    #[test]
    fn an_older_release_reads_the_result_of_a_rollback() {
        let released = (1_u64, false, "a".to_owned());
        let result = |ended_pin| RollbackResult {
            digest: 1,
            is_refused: false,
            message: "a".into(),
            ended_pin,
        };
        assert_eq!(encode(&result(None)), encode(&released));
        #[derive(Debug, PartialEq, Decode)]
        struct OfLevel4(#[n(0)] u64, #[n(1)] bool, #[n(2)] String);
        let read = decode::<OfLevel4>("result", &encode(&result(Some("b".into()))));
        assert_eq!(read.ok(), Some(OfLevel4(1, false, "a".into())));
    }
}
