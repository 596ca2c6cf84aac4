//! Changes paths by a regular expression. This needs groups, which the table of an `Expression` does not have.

use regex_automata::Input;
use regex_automata::nfa::thompson::pikevm::PikeVM;

use super::groups::engine;
use crate::path::{has_hidden_dots, normalise, normalise_request};

/// Including the whole match, `\0`.
const GROUPS_MAX: usize = 10;
/// States times bytes that the searches in one path can visit: a few milliseconds.
const STEPS_MAX: usize = 1 << 19;
/// Length of a result. Common servers accept 8 KiB.
const PATH_BYTES_MAX: usize = 8192;

/// Replaces all matches of a pattern in a path.
#[derive(Debug)]
pub struct PathRewrite {
    /// The regular expression.
    pub pattern: String,
    /// The replacement, in which `\1` to `\9` are groups.
    pub substitution: String,
    engine: PikeVM,
}

/// A path cannot be rewritten.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RewriteError {
    /// The result is too long, or the search would take too long.
    TooLong,
    /// The result is not in normal form. With `..`, it could lead out of the folder that the substitution names.
    NotNormal,
}

impl PathRewrite {
    /// Compiles a pattern that is valid for `Expression`.
    ///
    /// # Errors
    /// The field with the mistake, and the fix.
    pub fn new(pattern: &str, substitution: &str) -> Result<Self, &'static str> {
        let engine =
            engine(pattern).ok_or("pattern is too complex; repeat parts of it less often")?;
        let groups = engine.create_captures().group_info().all_group_len();
        if groups > GROUPS_MAX {
            return Err("pattern has more than 9 groups; write the unused ones as (?:...)");
        }
        let mut example = "/x".to_owned();
        expand(substitution, &mut example, |group| {
            (group < groups).then_some("x")
        })
        .ok_or("substitution: each \\ must precede the number of a group of the pattern")?;
        let has_dollar_group = substitution
            .split('$')
            .skip(1)
            .any(|rest| rest.starts_with(|next: char| next.is_ascii_digit()));
        if has_dollar_group {
            return Err("substitution: write groups as \\1, not as $1");
        }
        if example.contains(['?', '#', '<', '>', '`'])
            || normalise(&example).is_none_or(|normal| normal != example)
        {
            return Err(
                "substitution is not a path in normal form; remove the query and dot segments, and escape special characters in upper case",
            );
        }
        Ok(Self {
            pattern: pattern.into(),
            substitution: substitution.into(),
            engine,
        })
    }

    /// Rewrites a path in normal form. The result begins with `/`.
    ///
    /// # Errors
    /// [`RewriteError`].
    pub fn apply(&self, path: &str) -> Result<String, RewriteError> {
        let mut cache = self.engine.create_cache();
        let mut matches = self.engine.captures_iter(&mut cache, Input::new(path));
        let (mut new, mut copied, mut steps) = (String::new(), 0, 0);
        loop {
            // Each search can read the whole rest.
            steps += self.engine.get_nfa().states().len() * (path.len() - copied);
            if steps > STEPS_MAX || new.len() > PATH_BYTES_MAX {
                return Err(RewriteError::TooLong);
            }
            let Some((found, groups)) = matches
                .next()
                .and_then(|groups| Some((groups.get_match()?, groups)))
            else {
                break;
            };
            new.push_str(&path[copied..found.start()]);
            copied = found.end();
            expand(&self.substitution, &mut new, |group| {
                Some(groups.get_group(group).map_or("", |span| &path[span]))
            })
            .ok_or(RewriteError::TooLong)?;
        }
        new.push_str(&path[copied..]);
        if !new.starts_with('/') {
            new.insert(0, '/');
        }
        Self::checked(new)
    }

    /// The result of any rewrite, if backends can get it.
    ///
    /// # Errors
    /// [`RewriteError`].
    pub fn checked(new: String) -> Result<String, RewriteError> {
        let is_normal = normalise_request(&new).is_some_and(|normal| {
            normal.text == new && !(normal.is_ambiguous && has_hidden_dots(&new))
        });
        is_normal.then_some(new).ok_or(RewriteError::NotNormal)
    }
}

/// Appends a substitution. `None` if it names no valid group, or if the text becomes too long.
fn expand<'a>(
    substitution: &str,
    text: &mut String,
    group: impl Fn(usize) -> Option<&'a str>,
) -> Option<()> {
    let mut pieces = substitution.split('\\');
    text.push_str(pieces.next()?);
    for piece in pieces {
        let (number, rest) = piece.split_at_checked(1)?;
        text.extend([group(number.parse().ok()?)?, rest]);
        if text.len() > PATH_BYTES_MAX {
            return None;
        }
    }
    Some(())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn all_matches_are_replaced_and_no_result_leaves_its_folder() {
        let long = format!("/{}", "a".repeat(4000));
        for (pattern, substitution, path, expected) in [
            ("^/v1/(.*)$", r"/\1", "/v1/a/b", Ok("/a/b")),
            ("^/v1/(.*)$", r"/\1", "/v2/a", Ok("/v2/a")),
            ("_", "-", "/a_b_c", Ok("/a-b-c")),
            ("^/a(/b)?", r"\1", "/a", Ok("/")),
            (
                "^/i(.*)",
                r"/public/\1",
                "/i../x",
                Err(RewriteError::NotNormal),
            ),
            (
                "^/i(.*)",
                r"/public/\1",
                "/i/..%2F..%2Fx",
                Err(RewriteError::NotNormal),
            ),
            (".*b|a", "", &long, Err(RewriteError::TooLong)),
            (".*", r"\0\0\0", &long, Err(RewriteError::TooLong)),
        ] {
            assert_eq!(
                PathRewrite::new(pattern, substitution).unwrap().apply(path),
                expected.map(String::from),
                "{pattern}"
            );
        }
    }

    #[test]
    fn mistakes_in_a_substitution_are_rejected() {
        for substitution in [r"/\2", "/\\", "/$1", "/a?b", "/../a", "/a b", "/\\é"] {
            assert!(
                PathRewrite::new("(a)", substitution).is_err(),
                "{substitution}"
            );
        }
    }
}
