//! The limits that bound the time and the memory for a file.

use crate::report::Error;

/// Largest number of keys, values, mappings and lists in a document, with those that aliases repeat. A typical route has 50.
pub const NODES_MAX: usize = 2_000_000;
/// Largest nesting of mappings and lists. It bounds the recursion of all code that uses a value.
pub const DEPTH_MAX: usize = 200;
/// Largest memory for the values that aliases repeat, bytes.
const ALIAS_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Aliases can repeat this multiple of the written values in addition to their limits, so that ordinary use fits at any size of the input.
const REPEATS_FREE: usize = 4;
/// Largest amount of text that is parsed again for one file, bytes.
pub(crate) const AGAIN_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The size of a value.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Size {
    pub(crate) nodes: usize,
    /// Approximate memory.
    pub(crate) bytes: usize,
}

impl Size {
    pub(crate) fn add(&mut self, other: Self) {
        self.nodes += other.nodes;
        self.bytes += other.bytes;
    }
}

/// How much of the limits the documents have used so far.
#[derive(Debug, Clone, Default)]
pub struct Budget {
    document_nodes: usize,
    written: Size,
    of_aliases: Size,
    again_bytes: usize,
}

impl Budget {
    /// Continues with another file whose values are in memory at the same time. The limits for aliases apply to all such files together,
    /// because many small files could otherwise fill the memory.
    pub fn next_file(&mut self) {
        self.again_bytes = 0;
    }

    pub(crate) fn next_document(&mut self) {
        self.document_nodes = 0;
    }

    pub(crate) fn add(&mut self, size: Size, line: usize) -> Result<(), Error> {
        self.written.add(size);
        self.add_to_document(size, line)
    }

    fn add_to_document(&mut self, size: Size, line: usize) -> Result<(), Error> {
        self.document_nodes += size.nodes;
        if self.document_nodes <= NODES_MAX {
            return Ok(());
        }
        let message = format!(
            "the document has more than the maximum of {NODES_MAX} nodes (keys and values, also those that aliases repeat); split it"
        );
        Err(Error::new(line, message))
    }

    pub(crate) fn add_alias(&mut self, size: Size, line: usize) -> Result<(), Error> {
        self.add_to_document(size, line)?;
        let mut sum = self.of_aliases;
        sum.add(size);
        if sum.nodes > NODES_MAX + REPEATS_FREE * self.written.nodes
            || sum.bytes > ALIAS_BYTES_MAX + REPEATS_FREE * self.written.bytes
        {
            let mib = ALIAS_BYTES_MAX >> 20;
            let message = format!(
                "the aliases of the input repeat more than the maximum of {NODES_MAX} nodes or {mib} MiB, plus {REPEATS_FREE} times the written values; use fewer aliases"
            );
            return Err(budget_error(line, message));
        }
        self.of_aliases = sum;
        Ok(())
    }

    /// Returns to an earlier state to parse `bytes` again. Returns false if too much has been parsed again.
    pub(crate) fn rewind(&mut self, earlier: &Self, bytes: usize) -> bool {
        let is_allowed = self.again_bytes < AGAIN_BYTES_MAX;
        if is_allowed {
            *self = Self {
                again_bytes: self.again_bytes + bytes,
                ..*earlier
            };
        }
        is_allowed
    }
}

fn budget_error(line: usize, message: String) -> Error {
    Error {
        line,
        message,
        exceeds_budget: true,
    }
}
