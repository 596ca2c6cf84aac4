//! Limits the size of all proposals without a result.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

#[derive(Debug)]
pub(crate) struct ByteBudget {
    used: AtomicUsize,
    max: usize,
}

/// A part of the budget. Dropping it returns the bytes.
#[derive(Debug)]
pub(crate) struct BytePermit {
    budget: Arc<ByteBudget>,
    bytes: usize,
}

impl ByteBudget {
    pub(crate) fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            used: AtomicUsize::new(0),
            max,
        })
    }

    /// Returns `None` if the sum would exceed the maximum. A request is always granted while nothing else is in use.
    pub(crate) fn acquire(self: &Arc<Self>, bytes: usize) -> Option<BytePermit> {
        let before = self.used.fetch_add(bytes, Ordering::Relaxed);
        let permit = BytePermit {
            budget: Arc::clone(self),
            bytes,
        };
        (before == 0 || before.saturating_add(bytes) <= self.max).then_some(permit)
    }
}

impl Drop for BytePermit {
    fn drop(&mut self) {
        self.budget.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
