//! Lets equal expressions in this process share their memory.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The compiled forms that are in use, by their texts.
pub(super) struct Shared<T>(Mutex<InUse<T>>);

struct InUse<T> {
    by_text: BTreeMap<Box<str>, Weak<T>>,
    /// Number of entries at which the unused ones are removed.
    swept_at: usize,
}

impl<T> Shared<T> {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(InUse {
            by_text: BTreeMap::new(),
            swept_at: 0,
        }))
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .by_text
            .len()
    }

    pub(super) fn find_or<E>(
        &self,
        text: &str,
        compile: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<Arc<T>, E> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let find = |all: &InUse<T>| all.by_text.get(text).and_then(Weak::upgrade);
        if let Some(found) = find(&lock()) {
            return Ok(found);
        }
        // Without the lock, so that other threads do not wait.
        let new = Arc::new(compile(text)?);
        let mut all = lock();
        if let Some(found) = find(&all) {
            return Ok(found);
        }
        if all.by_text.len() >= all.swept_at {
            all.by_text.retain(|_, of| of.strong_count() > 0);
            all.swept_at = 2 * all.by_text.len() + 16;
        }
        all.by_text.insert(text.into(), Arc::downgrade(&new));
        Ok(new)
    }
}
