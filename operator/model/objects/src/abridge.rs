//! Shortens text from manifests for messages.

use std::borrow::Cow;

/// Replaces the middle of a text above `bytes_max` by `...`. A message keeps its field and its fix.
pub fn abridge(text: &str, bytes_max: usize) -> Cow<'_, str> {
    if text.len() <= bytes_max {
        return text.into();
    }
    let half = bytes_max.saturating_sub("...".len()) / 2;
    let start = &text[..text.floor_char_boundary(half)];
    let end = &text[text.ceil_char_boundary(text.len() - half)..];
    format!("{start}...{end}").into()
}
