//! Regular expressions of matches. The operator checks them and shards compile them with the same code and limits, so a shard
//! never rejects an expression that the operator has accepted.

mod positions;
mod rewrite;
mod table;
mod work;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::syntax;

pub use self::rewrite::{PathRewrite, RewriteError};
use self::table::{DEAD, Table};
use self::work::Work;

/// Maximum nesting of groups and repetitions.
const NESTING_MAX: u32 = 50;
/// Memory for the parsed expression, bytes.
const NFA_BYTES_MAX: usize = 256 << 10;
/// Steps for compiling an expression: about 6 ms.
const STEPS_MAX: usize = 1 << 20;
/// Steps for parsing: for each expression, and for each of its bytes.
const EXPRESSION_STEPS: usize = 1_000;
const BYTE_STEPS: usize = 100;

/// A compiled regular expression. It matches only whole values, as in Envoy: `v[0-9]+` does not match `v1.2`.
///
/// The syntax is that of the crate `regex` for ASCII, which contains the Gateway API's (GEP-4359). Only syntax in character
/// classes that other engines read differently is rejected, and flags that make it difficult to check.
///
/// It is a table of states, not an engine that computes states while it matches. Thus one byte of a value costs one look-up,
/// whatever the expression, and requests allocate nothing.
#[derive(Debug)]
pub struct Expression {
    text: Box<str>,
    table: Table,
}

/// Expressions in use.
struct Shared {
    by_text: BTreeMap<Box<str>, Weak<Expression>>,
    /// Number of entries at which the unused ones are removed.
    swept_at: usize,
}

static SHARED: Mutex<Shared> = Mutex::new(Shared {
    by_text: BTreeMap::new(),
    swept_at: 0,
});

fn shared() -> MutexGuard<'static, Shared> {
    SHARED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An expression cannot be used. The text contains the fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidExpression {
    /// The syntax is invalid or not supported, for example a back-reference.
    #[error("{0}; correct the regular expression")]
    Syntax(String),
    /// Engines read this text in a character class differently.
    #[error("{0} has a special meaning in character classes of some engines; escape it with \\")]
    Ambiguous(&'static str),
    /// Compiling it, or its table, would exceed the limits.
    #[error("the regular expression is too complex; shorten it, or repeat parts of it less often")]
    TooComplex,
}

impl Expression {
    /// Compiles an expression. Usual ones need 1 to 2 KiB and 0.1 ms, the largest 130 KiB and a few milliseconds.
    ///
    /// # Errors
    /// [`InvalidExpression`].
    pub fn new(text: &str) -> Result<Self, InvalidExpression> {
        Self::counted(text).0
    }

    /// As [`Expression::new`], with the number of steps that this needed, also for an invalid expression. A step needs about 6 ns.
    /// Their number is the same on each computer.
    pub fn counted(text: &str) -> (Result<Self, InvalidExpression>, usize) {
        let mut work = Work::new(STEPS_MAX);
        let result = Self::compile(text, &mut work);
        (result, work.spent())
    }

    fn compile(text: &str, work: &mut Work) -> Result<Self, InvalidExpression> {
        let too_complex = || InvalidExpression::TooComplex;
        work.spend(EXPRESSION_STEPS + BYTE_STEPS * text.len())
            .ok_or_else(too_complex)?;
        check_syntax(text)?;
        let ascii = syntax::Config::new()
            .unicode(false)
            .utf8(false)
            .nest_limit(NESTING_MAX);
        let parsed = syntax::parse_with(text, &ascii).map_err(|error| {
            // The other lines show the position in the text.
            let text = error.to_string();
            let last = text.lines().last().unwrap_or_default();
            InvalidExpression::Syntax(last.trim_start_matches("error: ").to_owned())
        })?;
        let nfa = thompson::Config::new()
            .utf8(false)
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(NFA_BYTES_MAX));
        let nfa = thompson::Compiler::new()
            .configure(nfa)
            .build_from_hir(&parsed);
        // It needs about one step for each byte.
        let steps = nfa.as_ref().map_or(NFA_BYTES_MAX, |nfa| nfa.memory_usage());
        work.spend(steps).ok_or_else(too_complex)?;
        let nfa = nfa.map_err(|_| too_complex())?;
        Ok(Self {
            text: text.into(),
            table: Table::new(&nfa, work).ok_or_else(too_complex)?,
        })
    }

    /// As [`Expression::new`], but equal expressions in this process share their memory.
    ///
    /// # Errors
    /// [`InvalidExpression`].
    pub fn shared(text: &str) -> Result<Arc<Self>, InvalidExpression> {
        let find = |shared: &Shared| shared.by_text.get(text).and_then(Weak::upgrade);
        if let Some(found) = find(&shared()) {
            return Ok(found);
        }
        // Without the lock, so that other threads do not wait.
        let new = Arc::new(Self::new(text)?);
        let mut shared = shared();
        if let Some(found) = find(&shared) {
            return Ok(found);
        }
        if shared.by_text.len() >= shared.swept_at {
            shared.by_text.retain(|_, of| of.strong_count() > 0);
            shared.swept_at = 2 * shared.by_text.len() + 16;
        }
        shared.by_text.insert(text.into(), Arc::downgrade(&new));
        Ok(new)
    }

    /// The expression as the user wrote it.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Bytes that it needs in memory.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.text.len() + size_of_val(&*self.table.rows)
    }

    /// Whether a value that it matches can begin with this byte. `true` does not guarantee that there is one.
    pub fn can_begin_with(&self, byte: u8) -> bool {
        self.table.next(self.table.start(), byte) != DEAD
    }

    /// Whether it matches a whole value. Cost: at most one look-up for each byte.
    #[inline]
    pub fn matches<'v>(&self, value: impl IntoIterator<Item = &'v u8>) -> bool {
        let mut state = self.table.start();
        for byte in value {
            state = self.table.next(state, *byte);
            if state == DEAD {
                return false;
            }
        }
        self.table.may_end(state)
    }
}

/// Rejects syntax that `regex` accepts:
///
/// - Operators in character classes that only some engines have: `[a&&b]`, `[a--b]`, `[a~~b]`, `[a[b]]`. GEP-4359 leaves them
///   undefined. `[[:alpha:]]` means the same everywhere.
/// - The flag `u` for Unicode: the operator contains the tables for it, because it also uses `regex`, but shards do not.
/// - The flag `x` for comments, in which this function would have to ignore brackets.
fn check_syntax(text: &str) -> Result<(), InvalidExpression> {
    let mut rest = text;
    let mut in_class = false;
    while let Some(first) = rest.chars().next() {
        let mut length = first.len_utf8();
        match first {
            '\\' => length += rest[1..].chars().next().map_or(0, char::len_utf8),
            '[' if !in_class => {
                in_class = true;
                // A bracket at the beginning of a class is a member of it.
                length += usize::from(rest[length..].starts_with('^'));
                length += usize::from(rest[length..].starts_with(']'));
            }
            '[' => match rest.starts_with("[:").then(|| rest.find(":]")).flatten() {
                Some(end) => length = end + 2,
                None => return Err(InvalidExpression::Ambiguous("[")),
            },
            ']' => in_class = false,
            '(' if !in_class => {
                let flags = rest.strip_prefix("(?").unwrap_or_default().chars();
                let mut flags = flags.take_while(|of| of.is_ascii_alphabetic() || *of == '-');
                if let Some(flag) = flags.find(|flag| matches!(flag, 'u' | 'x')) {
                    let text = format!("the flag {flag} is not supported");
                    return Err(InvalidExpression::Syntax(text));
                }
            }
            _ if in_class => {
                let mut operators = ["&&", "--", "~~"].into_iter();
                if let Some(operator) = operators.find(|operator| rest.starts_with(operator)) {
                    return Err(InvalidExpression::Ambiguous(operator));
                }
            }
            _ => {}
        }
        rest = &rest[length..];
    }
    Ok(())
}

#[cfg(test)]
mod tests;
