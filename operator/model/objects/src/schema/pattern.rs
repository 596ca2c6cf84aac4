//! The regular expressions in rules.

use std::cell::RefCell;
use std::collections::HashMap;

use regex::Regex;

thread_local! {
    /// Bounded by the number of rules, because patterns are in schemas, not in objects.
    static COMPILED: RefCell<HashMap<String, Option<Regex>>> = RefCell::default();
}

/// Whether `text` contains a match of `pattern`. `None` for an invalid pattern.
pub(super) fn is_match(text: &str, pattern: &str) -> Option<bool> {
    COMPILED.with_borrow_mut(|compiled| {
        if !compiled.contains_key(pattern) {
            compiled.insert(pattern.to_owned(), Regex::new(pattern).ok());
        }
        Some(compiled.get(pattern)?.as_ref()?.is_match(text))
    })
}
