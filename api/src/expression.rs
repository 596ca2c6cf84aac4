//! Regular expressions of matches. The operator checks them and shards compile them with the same code and limits, so a shard
//! never rejects an expression that the operator has accepted.

mod alphabet;
mod groups;
mod positions;
mod rewrite;
mod sets;
mod shared;
mod syntax;
mod table;
mod work;

use std::sync::Arc;

use regex_automata::nfa::thompson::{self, WhichCaptures};

use self::alphabet::Alphabet;
pub use self::groups::Groups;
pub use self::rewrite::{PathRewrite, RewriteError};
use self::sets::Sets;
use self::shared::Shared;
use self::table::{DEAD, Table};
use self::work::Work;

/// Memory for the parsed expression, bytes.
const NFA_BYTES_MAX: usize = 256 << 10;
/// Steps for compiling an expression to a table, and again for compiling it to sets: about 6 ms.
const STEPS_MAX: usize = 1 << 20;
/// Steps for compiling an expression that count as one byte. So the expressions of a namespace that reaches the default limit of
/// 32 MiB need about one second.
const STEPS_OF_BYTE: usize = 4;
/// The bytes of [`Expression::weighed`] for all different expressions of a route.
pub const ROUTE_BYTES_MAX: usize = 1 << 20;
/// Steps for parsing: for each expression, and for each of its bytes.
const EXPRESSION_STEPS: usize = 1_000;
const BYTE_STEPS: usize = 100;

/// A compiled regular expression. It matches only whole values, as in Envoy: `v[0-9]+` does not match `v1.2`.
///
/// The syntax is that of the crate `regex`, which contains the Gateway API's (GEP-4359), and `\Q...\E`. Only syntax in character
/// classes that other engines read differently is rejected, and flags that make it difficult to check. `\d`, `\s`, `\w` and `\b` are for
/// ASCII. An expression reads bytes, unless one of its classes contains characters beyond ASCII: then it reads UTF-8.
///
/// Nearly always, it is a table of states, so that one byte of a value costs one look-up. If the table would be too large, the states are
/// computed while it matches, within a limit that the caller sets. Requests allocate nothing in either case.
#[derive(Debug)]
pub struct Expression {
    text: Box<str>,
    engine: Engine,
    /// `None` if the engine reads the bytes of a value.
    alphabet: Option<Box<Alphabet>>,
    /// Whether it names characters beyond ASCII.
    names_characters: bool,
    is_extended: bool,
}

#[derive(Debug)]
#[allow(clippy::large_enum_variant)] // the large one is the usual one
enum Engine {
    Table(Table),
    Sets(Box<Sets>),
}

/// The table of an [`Expression`], for a caller that makes up values. It reads one byte at a time.
#[derive(Debug, Clone, Copy)]
pub struct Automaton<'a>(&'a Table);

impl Automaton<'_> {
    /// The state before the first byte.
    pub fn start(&self) -> u16 {
        self.0.start()
    }

    /// The state after another byte.
    pub fn next(&self, state: u16, byte: u8) -> u16 {
        self.0.next(state, byte)
    }

    /// Whether the expression matches a value that ends in this state.
    pub fn accepts(&self, state: u16) -> bool {
        self.0.may_end(state)
    }
}

static SHARED: Shared<Expression> = Shared::new();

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
    /// Compiles an expression. Usual ones need 1 to 2 KiB and 0.1 ms, the largest 160 KiB and a few milliseconds.
    ///
    /// # Errors
    /// [`InvalidExpression`].
    pub fn new(text: &str) -> Result<Self, InvalidExpression> {
        Self::counted(text).0
    }

    /// As [`Expression::new`], with the bytes that it counts for limits: its memory in a shard, and the time for compiling it.
    pub fn weighed(text: &str) -> (Result<Self, InvalidExpression>, usize) {
        let (expression, steps) = Self::counted(text);
        let bytes = expression.as_ref().map_or(text.len(), Self::bytes);
        (expression, bytes + steps / STEPS_OF_BYTE)
    }

    /// As [`Expression::new`], with the number of steps that this needed, also for an invalid expression. A step needs about 6 ns.
    /// Their number is the same on each computer.
    pub fn counted(text: &str) -> (Result<Self, InvalidExpression>, usize) {
        let mut work = [Work::new(STEPS_MAX), Work::new(STEPS_MAX)];
        let result = Self::compile(text, &mut work);
        (result, work.iter().map(Work::spent).sum())
    }

    fn compile(text: &str, [work, for_sets]: &mut [Work; 2]) -> Result<Self, InvalidExpression> {
        let too_complex = || InvalidExpression::TooComplex;
        work.spend(EXPRESSION_STEPS + BYTE_STEPS * text.len())
            .ok_or_else(too_complex)?;
        let parsed = syntax::parse(text, work)?;
        let nfa = thompson::Config::new()
            .utf8(false)
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(NFA_BYTES_MAX));
        let nfa = thompson::Compiler::new()
            .configure(nfa)
            .build_from_hir(&parsed.tree);
        // It needs about one step for each byte.
        let steps = nfa.as_ref().map_or(NFA_BYTES_MAX, |nfa| nfa.memory_usage());
        work.spend(steps).ok_or_else(too_complex)?;
        let nfa = nfa.map_err(|_| too_complex())?;
        let engine = match Table::new(&nfa, work) {
            Some(table) => Engine::Table(table),
            None => Engine::Sets(Box::new(Sets::new(&nfa, for_sets).ok_or_else(too_complex)?)),
        };
        let reads_characters = parsed.alphabet.is_some();
        Ok(Self {
            text: text.into(),
            names_characters: reads_characters || !text.is_ascii(),
            is_extended: reads_characters || parsed.has_quotes || matches!(engine, Engine::Sets(_)),
            alphabet: parsed.alphabet,
            engine,
        })
    }

    /// As [`Expression::new`], but equal expressions in this process share their memory.
    ///
    /// # Errors
    /// [`InvalidExpression`].
    pub fn shared(text: &str) -> Result<Arc<Self>, InvalidExpression> {
        SHARED.find_or(text, Self::new)
    }

    /// The expression as the user wrote it.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Bytes that it needs in memory.
    pub fn bytes(&self) -> usize {
        let engine = match &self.engine {
            Engine::Table(table) => size_of_val(&*table.rows),
            Engine::Sets(sets) => sets.bytes(),
        };
        let alphabet = self.alphabet.as_deref().map_or(0, Alphabet::bytes);
        size_of::<Self>() + self.text.len() + engine + alphabet
    }

    /// Whether it needs `\Q`, Unicode classes, or more states than a table has. Older shards reject such an expression.
    pub fn is_extended(&self) -> bool {
        self.is_extended
    }

    /// Whether a value that it matches can begin with this byte of ASCII. `true` does not guarantee that there is one.
    pub fn can_begin_with(&self, byte: u8) -> bool {
        match &self.engine {
            Engine::Table(table) => table.next(table.start(), byte) != DEAD,
            Engine::Sets(sets) => sets.can_begin_with(byte),
        }
    }

    /// `None` if it has no table, or names characters beyond ASCII.
    pub fn automaton(&self) -> Option<Automaton<'_>> {
        match &self.engine {
            Engine::Table(table) if !self.names_characters => Some(Automaton(table)),
            Engine::Table(_) | Engine::Sets(_) => None,
        }
    }

    /// Whether it matches a whole value.
    ///
    /// Cost: at most one look-up for each byte. Further work is subtracted from `steps_left`, in steps as long as a look-up. If this leaves
    /// none, the result is false and not reliable.
    #[inline]
    pub fn matches(&self, value: impl Iterator<Item = u8>, steps_left: &mut usize) -> bool {
        match (&self.engine, &self.alphabet) {
            (Engine::Table(table), None) => table.matches(value),
            _ => self.matches_slowly(value, steps_left),
        }
    }

    /// As [`Expression::matches`], for a path or the value of a query parameter. If the expression names characters beyond ASCII, they
    /// match their percent-encoding: clients send no other form.
    #[inline]
    pub fn matches_encoded(&self, value: &[u8], steps_left: &mut usize) -> bool {
        match self.names_characters {
            true => self.matches_slowly(with_decoded_characters(value), steps_left),
            false => self.matches(value.iter().copied(), steps_left),
        }
    }

    #[cold]
    fn matches_slowly(&self, value: impl Iterator<Item = u8>, steps_left: &mut usize) -> bool {
        match (&self.engine, &self.alphabet) {
            (Engine::Table(table), None) => table.matches(value),
            (Engine::Table(table), Some(alphabet)) => table.matches(alphabet.symbols(value)),
            (Engine::Sets(sets), None) => sets.matches(value, steps_left),
            (Engine::Sets(sets), Some(alphabet)) => {
                sets.matches(alphabet.symbols(value), steps_left)
            }
        }
    }
}

/// The bytes of a path or a query, with those beyond ASCII decoded. Other escapes stay, because they can hide a separator.
fn with_decoded_characters(mut rest: &[u8]) -> impl Iterator<Item = u8> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16);
    std::iter::from_fn(move || {
        if let [b'%', high, low, after @ ..] = rest
            && let (Some(high @ 8..), Some(low)) = (digit(high), digit(low))
        {
            rest = after;
            return u8::try_from(high << 4 | low).ok();
        }
        rest.split_off_first().copied()
    })
}

#[cfg(test)]
mod tests;
