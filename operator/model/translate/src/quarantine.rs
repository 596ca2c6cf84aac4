//! Limits a panic during the translation to the object that caused it.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs `translate` and converts a panic to a message for the object's status.
///
/// Values that `translate` borrows mutably must be valid after each of its steps. The only one is the cache of certificates.
pub(crate) fn guarded<T>(translate: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(translate)).map_err(|panic| {
        format!(
            "the translation of this object failed, so it is not served until it changes; please report this error: {}",
            text(panic.as_ref())
        )
    })
}

fn text(panic: &(dyn Any + Send)) -> &str {
    match (
        panic.downcast_ref::<&'static str>(),
        panic.downcast_ref::<String>(),
    ) {
        (Some(text), _) => text,
        (_, Some(text)) => text,
        _ => "unknown panic",
    }
}
