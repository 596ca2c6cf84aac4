//! Messages that take one place in the queue of a stream. [pure]
//!
//! A whole directory is encoded only while the shard reads it, one part at a time. Otherwise a
//! replica would hold a copy for each shard when all of them connect at once.

use api_snapshot::EntrySet;
use api_wire::PART_BYTES;
use api_wire::delivery::{self, ToShard, to_shard};

/// Messages for one shard, in order.
#[derive(Debug, Default)]
pub(crate) struct Batch(Vec<Item>);

#[derive(Debug)]
enum Item {
    Message(ToShard),
    Directory(Box<DirectoryParts>),
}

/// The parts of a facts message that write or remove all facts of a directory.
#[derive(Debug)]
struct DirectoryParts {
    /// All fields except the operations.
    message: delivery::FactsDelta,
    facts: EntrySet,
    is_removal: bool,
    /// The last key of the previous part. No fact has an empty key.
    last_key: Vec<u8>,
}

impl Batch {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Number of messages. A directory counts as one.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn append(&mut self, mut other: Self) {
        self.0.append(&mut other.0);
    }

    /// Adds parts of a facts message. The caller must add the last part.
    pub(crate) fn push_directory(
        &mut self,
        message: &delivery::FactsDelta,
        facts: EntrySet,
        is_removal: bool,
    ) {
        self.0.push(Item::Directory(Box::new(DirectoryParts {
            message: message.clone(),
            facts,
            is_removal,
            last_key: Vec::new(),
        })));
    }
}

impl Extend<ToShard> for Batch {
    fn extend<I: IntoIterator<Item = ToShard>>(&mut self, messages: I) {
        self.0.extend(messages.into_iter().map(Item::Message));
    }
}

impl FromIterator<ToShard> for Batch {
    fn from_iter<I: IntoIterator<Item = ToShard>>(messages: I) -> Self {
        Self(messages.into_iter().map(Item::Message).collect())
    }
}

impl IntoIterator for Batch {
    type Item = ToShard;
    type IntoIter = Box<dyn Iterator<Item = ToShard> + Send>;

    fn into_iter(self) -> Self::IntoIter {
        Box::new(self.0.into_iter().flat_map(|item| {
            let (message, parts) = match item {
                Item::Message(message) => (Some(message), None),
                Item::Directory(parts) => (None, Some(parts)),
            };
            message.into_iter().chain(parts.into_iter().flatten())
        }))
    }
}

impl Iterator for DirectoryParts {
    type Item = ToShard;

    fn next(&mut self) -> Option<ToShard> {
        let (mut ops, mut bytes) = (Vec::new(), 0);
        for (key, value) in self.facts.iter_after(&self.last_key) {
            if bytes >= PART_BYTES {
                break;
            }
            bytes += key.len() + value.len();
            ops.push(delivery::Op {
                key: key.to_vec(),
                value: (!self.is_removal).then(|| value.to_vec()),
            });
        }
        self.last_key.clone_from(&ops.last()?.key);
        let part = delivery::FactsDelta {
            ops,
            more: true,
            ..self.message.clone()
        };
        Some(ToShard {
            message: Some(to_shard::Message::Facts(part)),
            traceparent: String::new(),
        })
    }
}
