//! Finds the groups of an expression, which the table of an `Expression` does not have.

use std::sync::Arc;

use regex_automata::Input;
use regex_automata::nfa::thompson::{self, pikevm::PikeVM};
use regex_automata::util::syntax;

use super::shared::Shared;

static SHARED: Shared<Groups> = Shared::new();

/// An expression that matches whole values.
#[derive(Debug)]
pub struct Groups(PikeVM);

impl Groups {
    /// Memory of a compiled pattern, bytes. It is enough for about 400 states.
    pub const BYTES_MAX: usize = 16 << 10;

    /// Compiles a pattern that is valid for `Expression`. `None` if it is too large, or needs Unicode classes or `\Q`.
    pub fn shared(pattern: &str) -> Option<Arc<Self>> {
        let compile = |text: &str| engine(&format!("^(?:{text})$")).map(Self).ok_or(());
        SHARED.find_or(pattern, compile).ok()
    }

    /// The number of its groups.
    pub fn count(&self) -> usize {
        self.0.get_nfa().group_info().all_group_len() - 1
    }

    /// The steps that [`Groups::find`] needs at most for a value.
    pub fn steps(&self, value: &[u8]) -> usize {
        self.0.get_nfa().states().len() * value.len()
    }

    /// Each group, if it matches the value. A group that has not taken part is empty.
    pub fn find<'v>(&self, value: &'v [u8]) -> Option<Vec<&'v [u8]>> {
        let mut found = self.0.create_captures();
        self.0
            .captures(&mut self.0.create_cache(), Input::new(value), &mut found);
        let groups = found.iter().skip(1);
        found
            .is_match()
            .then(|| Vec::from_iter(groups.map(|span| span.map_or(&[][..], |span| &value[span]))))
    }
}

pub(super) fn engine(pattern: &str) -> Option<PikeVM> {
    let limits = thompson::Config::new()
        .utf8(false)
        .nfa_size_limit(Some(Groups::BYTES_MAX));
    PikeVM::builder()
        .syntax(syntax::Config::new().unicode(false).utf8(false))
        .thompson(limits)
        .build(pattern)
        .ok()
}
