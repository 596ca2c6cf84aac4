//! The start of a request's body, copied for a processor that only observes.

use std::future::poll_fn;

use bytes::Bytes;

use super::Buffer;
use super::tee::MirrorBody;
use crate::base::cause::Cause;

/// The bytes so far. They arrive at the pace of the endpoint.
pub(crate) struct PrefixCopy {
    bytes: Buffer,
    /// `None` once no further byte is wanted, or can arrive.
    rest: Option<MirrorBody>,
    is_cut: bool,
}

impl PrefixCopy {
    /// `rest` follows the `received` bytes, unless they end the body.
    pub(super) fn new(
        bytes: Buffer,
        received: [&[u8]; 2],
        rest: Option<MirrorBody>,
    ) -> Result<Self, Cause> {
        let mut copy = Self {
            bytes,
            rest,
            is_cut: false,
        };
        for data in received {
            copy.add(data)?;
        }
        Ok(copy)
    }

    /// Waits until the buffer is full, or the body ends or breaks.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    /// If the memory has no room.
    pub(crate) async fn fill(&mut self) -> Result<(), Cause> {
        while let Some(rest) = &self.rest {
            match poll_fn(|cx| rest.poll_frame(cx)).await {
                Some(Ok(frame)) => self.add(frame.data_ref().map_or(&[], |data| data))?,
                Some(Err(_)) => (self.rest, self.is_cut) = (None, true),
                None => self.rest = None,
            }
        }
        Ok(())
    }

    /// Returns the bytes, and whether they are the whole body.
    pub(crate) fn finish(self) -> (Bytes, bool) {
        (self.bytes.freeze(), self.rest.is_none() && !self.is_cut)
    }

    fn add(&mut self, data: &[u8]) -> Result<(), Cause> {
        let fitting = data.len().min(self.bytes.room());
        if fitting < data.len() {
            (self.rest, self.is_cut) = (None, true);
        }
        self.bytes.push(&data[..fitting])
    }
}
