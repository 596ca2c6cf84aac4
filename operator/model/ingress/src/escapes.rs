//! Makes an expression for decoded paths, which nginx matches, match the same paths in the normal form of shards.
//!
//! In that form, letters, digits and `-._~` never have an escape. Any other byte can have one. An encoded slash needs no care: a shard
//! refuses a path whose decoded form selects another rule.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use regex_syntax::ParserBuilder;
use regex_syntax::ast::{Ast, RepetitionKind, parse::Parser};
use regex_syntax::hir::{Class, HirKind};

type Bytes = BTreeSet<u8>;

/// The groups keep their numbers. `None` for a syntax that this function does not know.
pub(crate) fn for_encoded_paths(regex: &str) -> Option<String> {
    let mut atoms = Vec::new();
    let ast = Parser::new().parse(regex).ok()?;
    collect_atoms(&ast, false, &mut atoms);
    let (mut text, mut copied) = (String::new(), 0);
    for (atom, is_repeated) in atoms {
        let (start, end) = (atom.span().start.offset, atom.span().end.offset);
        text += &regex[copied..start];
        text += &encoded(&regex[start..end], is_repeated)?;
        copied = end;
    }
    Some(text + &regex[copied..])
}

/// The parts that match one character, from left to right, each with whether `*` or `+` follows it.
fn collect_atoms<'a>(ast: &'a Ast, is_repeated: bool, atoms: &mut Vec<(&'a Ast, bool)>) {
    let parts = match ast {
        Ast::Empty(_) | Ast::Flags(_) | Ast::Assertion(_) => return,
        Ast::Group(group) => return collect_atoms(&group.ast, false, atoms),
        Ast::Repetition(repetition) => {
            let is_unbounded = matches!(
                repetition.op.kind,
                RepetitionKind::ZeroOrMore | RepetitionKind::OneOrMore
            );
            return collect_atoms(&repetition.ast, is_unbounded, atoms);
        }
        Ast::Alternation(alternation) => &alternation.asts,
        Ast::Concat(concat) => &concat.asts,
        _ => return atoms.push((ast, is_repeated)),
    };
    for part in parts {
        collect_atoms(part, false, atoms);
    }
}

fn encoded(atom: &str, is_repeated: bool) -> Option<String> {
    if !atom.is_ascii() && atom.chars().count() == 1 {
        return Some(
            atom.bytes()
                .fold("(?:".to_owned(), |text, byte| format!("{text}%{byte:02X}"))
                + ")",
        );
    }
    let bytes = bytes_of(atom)?;
    let can_be_escaped = |byte: &u8| !byte.is_ascii_alphanumeric() && !b"-._~/\0".contains(byte);
    let escaped = Bytes::from_iter(bytes.iter().copied().filter(can_be_escaped));
    // As with `.*` and `[^/]+`, three characters of an escape are as good as one.
    let mut needed = (0..=u8::MAX)
        .filter(|byte| can_be_escaped(byte) && *byte != b'\n' || byte.is_ascii_hexdigit());
    if escaped.is_empty() || is_repeated && needed.all(|byte| bytes.contains(&byte)) {
        return Some(atom.to_owned());
    }
    let is_plain = |byte: &u8| bytes.contains(byte) && *byte != b'%';
    let plain = match (b'!'..=b'~').any(|byte| is_plain(&byte)) {
        false => String::new(),
        true if !bytes.contains(&b'%') => format!("{atom}|"),
        true => {
            let others = (b'!'..=b'~').filter(|byte| !is_plain(byte)).map(char::from);
            format!("[^{}]|", regex_syntax::escape(&String::from_iter(others)))
        }
    };
    Some(format!("(?:{plain}{})", escapes(&bytes, can_be_escaped)))
}

/// Alternatives for the escapes of some bytes. Escapes that cannot occur are included where that makes the text shorter.
fn escapes(bytes: &Bytes, can_occur: impl Fn(&u8) -> bool) -> String {
    let mut high_by_low: BTreeMap<String, String> = BTreeMap::new();
    for high in 0..16_u8 {
        let row = Vec::from_iter((0..16).map(|low| high << 4 | low).filter(&can_occur));
        let digits = row.iter().filter(|byte| bytes.contains(byte));
        let mut low = digits.fold(String::new(), |text, byte| format!("{text}{:X}", byte & 15));
        if low.len() == row.len() {
            low = ".".into();
        }
        if !low.is_empty() {
            let _ = write!(high_by_low.entry(low).or_default(), "{high:X}");
        }
    }
    let class = |digits: &String| match digits.len() {
        1 => digits.clone(),
        16 => ".".into(),
        _ => format!("[{digits}]"),
    };
    Vec::from_iter(
        high_by_low
            .iter()
            .map(|(low, high)| format!("%{}{}", class(high), class(low))),
    )
    .join("|")
}

/// nginx matches bytes.
fn bytes_of(atom: &str) -> Option<Bytes> {
    let hir = ParserBuilder::new()
        .unicode(false)
        .utf8(false)
        .build()
        .parse(atom)
        .ok()?;
    match hir.kind() {
        HirKind::Literal(literal) => Some(literal.0.iter().copied().collect()),
        HirKind::Class(Class::Bytes(class)) => Some(
            class
                .iter()
                .flat_map(|range| range.start()..=range.end())
                .collect(),
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::for_encoded_paths;
    use crate::pattern::Pattern;

    #[test]
    fn the_usual_expressions_stay_as_they_are() {
        for regex in [
            "^/api(/|$)(.*)",
            r"^/v[0-9]+/[^/]+/\w+\.js$",
            "^/(?i)a-b_c~/.+?",
        ] {
            assert_eq!(for_encoded_paths(regex).as_deref(), Some(regex));
        }
    }

    #[test]
    fn an_escape_counts_as_its_byte() {
        for (regex, matching, others) in [
            (
                "^/u/.{1,3}/edit",
                "/u/a%20b/edit /u/%C3%A9/edit /u/abc/edit",
                "/u/ab%20c/edit",
            ),
            ("^/u/.{3}$", "/u/a@b /u/%25%25%25", "/u/%20"),
            ("^/u/[a-z@.]+$", "/u/a%40b.test /u/a@b", "/u/a%2Bb"),
            ("^/u/[^@]+$", "/u/a%2Bb /u/a+b", "/u/a%40b /u/a@b"),
            (
                r"^/a b/\s/100%/é$",
                "/a%20b/%09/100%25/%C3%A9",
                "/a%20b/x/100%25/%C3%A9",
            ),
        ] {
            let pattern = Pattern::regex(regex, true).unwrap();
            for (paths, expected) in [(matching, true), (others, false)] {
                for path in paths.split(' ') {
                    assert_eq!(pattern.matches(path), expected, "{path} {pattern:?}");
                }
            }
        }
    }
}
