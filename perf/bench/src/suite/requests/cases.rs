//! The inputs. `cases/*.txt` contain them in this format:
//!
//! ```text
//! # Group
//! name of the case, in Markdown
//!   send   POST / HTTP/1.1|Host: a|Content-Length: 3||abc
//!   expect forwarded
//!   reason why Shardway differs from other proxies
//! ```
//!
//! `http2` instead of `send` describes an HTTP/2 request. There, `|` separates fields of the form `name value`, and `||` separates fields, body
//! and trailers.
//!
//! In `send`, `|` is CR LF, `{9 ab}` repeats `ab` nine times, and `\r`, `\n`, `\t`, `\\` and `\x00` are bytes as in Rust.

use anyhow::{Context, bail};

use super::http2;
use super::text::bytes;

const FILES: &[&str] = &[
    include_str!("cases/lengths.txt"),
    include_str!("cases/chunks.txt"),
    include_str!("cases/fields.txt"),
    include_str!("cases/targets.txt"),
    include_str!("cases/connections.txt"),
    include_str!("cases/http2.txt"),
];

/// An input, with the behaviour that Shardway must have.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Case {
    pub(super) group: &'static str,
    pub(super) name: &'static str,
    pub(super) input: Vec<u8>,
    /// Whether the input consists of HTTP/2 frames.
    pub(super) is_http2: bool,
    /// See `Exchange::outcome`.
    pub(super) expected: &'static str,
    /// Empty if other proxies behave in the same way.
    pub(super) reason: &'static str,
}

/// All cases.
pub(super) fn all() -> anyhow::Result<Vec<Case>> {
    let mut cases = Vec::new();
    for text in FILES {
        cases.extend(parse(text)?);
    }
    Ok(cases)
}

fn parse(text: &'static str) -> anyhow::Result<Vec<Case>> {
    let (mut cases, mut group) = (Vec::<Case>::new(), "");
    for line in text.lines().filter(|line| !line.is_empty()) {
        if let Some(name) = line.strip_prefix("# ") {
            group = name;
            continue;
        }
        let Some(property) = line.strip_prefix("  ") else {
            cases.push(Case {
                group,
                name: line,
                ..Case::default()
            });
            continue;
        };
        let case = cases.last_mut().context("a case begins with its name")?;
        match property.split_at_checked(7) {
            Some(("send   ", text)) => {
                case.input = bytes(text).with_context(|| format!("read {line:?}"))?;
            }
            Some(("http2  ", text)) => {
                case.input = http2::request(text).with_context(|| format!("read {line:?}"))?;
                case.is_http2 = true;
            }
            Some(("expect ", text)) => case.expected = text,
            Some(("reason ", text)) => case.reason = text,
            _ => bail!("{line:?} is not a property of a case"),
        }
    }
    Ok(cases)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn each_case_is_complete_and_has_its_own_name() {
        let mut names = HashSet::new();
        for case in all().unwrap() {
            assert!(names.insert((case.group, case.name)), "{}", case.name);
            assert!(!case.input.is_empty(), "{}", case.name);
            assert!(!case.expected.is_empty(), "{}", case.name);
            // The report is a table.
            assert!(!case.name.contains('|') && !case.reason.contains('|'));
        }
    }
}
