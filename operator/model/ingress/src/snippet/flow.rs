//! The directives that nginx runs in their order: `set`, `if`, `return` and `rewrite`.

use api::template::Variable;

use super::condition::Split;
use super::syntax::Directive;
use super::text::{Cases, Guard, Piece, Text};
use super::variables::Variables;
use super::{Block, HeaderLine, Snippet, unsupported};
use crate::reply::Reply;
use crate::rewrite::{matches_all_paths, redirect_with};
use crate::values::{self, Parsed};

/// A `return` or a redirect for some requests.
#[derive(Debug, PartialEq)]
pub(crate) struct Answer {
    pub(crate) guard: Guard,
    pub(crate) status: u32,
    pub(crate) content: Content,
    /// The number of blocks `if` before it or around it.
    pub(crate) branches_so_far: usize,
    /// Whether it is in the last of these blocks.
    pub(crate) is_in_branch: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Content {
    Location(Text),
    Body(Option<String>),
}

/// A block `if`. A response gets the headers of the last block that its request has entered.
#[derive(Debug, PartialEq)]
pub(crate) struct Branch {
    pub(crate) split: Split,
    pub(crate) response: Vec<HeaderLine>,
    /// Whether it answers all its requests.
    pub(crate) always_answers: bool,
}

/// What the backend gets after `rewrite ... break`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct NewTarget {
    pub(crate) path: Text,
    /// `None` keeps the query.
    pub(crate) query: Option<Text>,
}

impl Split {
    /// `words` follow `if`.
    pub(super) fn of_if(words: &[&str], variables: &Variables) -> Parsed<Self> {
        let unsupported = || {
            "write (VARIABLE), or (VARIABLE OPERATOR VALUE) with =, !=, ~, ~*, !~ or !~*".to_owned()
        };
        let mut words = words.to_vec();
        let first = words.first_mut().ok_or_else(unsupported)?;
        *first = first.strip_prefix('(').ok_or_else(unsupported)?;
        let last = words.last_mut().ok_or_else(unsupported)?;
        // After a quoted value, the parenthesis is a word of its own.
        let is_alone = *last == ")";
        *last = last.strip_suffix(')').ok_or_else(unsupported)?;
        let words = &words[..words.len() - usize::from(is_alone)];
        let (variable, rest) = words
            .strip_prefix(&[""])
            .unwrap_or(words)
            .split_first()
            .ok_or_else(unsupported)?;
        let value = variables.expand(
            Some(variable)
                .filter(|name| name.starts_with('$'))
                .ok_or_else(unsupported)?,
            None,
        )?;
        let (operator, operand) = match *rest {
            [] => ("!~", "^0?$"),
            [operator, operand] => (operator, operand),
            _ => return Err(unsupported()),
        };
        let split = match operator.strip_prefix('!').unwrap_or(operator) {
            "=" => {
                let other = variables.expand(operand, None)?;
                Self::by_text(
                    &value,
                    other
                        .constant()
                        .ok_or_else(|| values::invalid(operand, "a text without variables"))?,
                )
            }
            "~" => Self::by_regex(&value, operand, false),
            "~*" => Self::by_regex(&value, operand, true),
            _ => Err(unsupported()),
        }?;
        Ok(if operator.starts_with('!') {
            split.negated()
        } else {
            split
        })
    }
}

impl Snippet {
    /// `None` for another directive. `branch` is the test of the block `if` around it.
    pub(super) fn run(
        &mut self,
        directive: &Directive,
        within: Block,
        branch: Option<&Split>,
    ) -> Option<Parsed<()>> {
        Some(match (&directive.words()[..], &directive.block) {
            (["set" | "return" | "rewrite", ..], _) if self.continues_after_rewrite => {
                Err("it would see the result of an earlier rewrite; add `last` to that line".into())
            }
            (["set", name, value], None) => self.reaching(branch).and_then(|split| {
                let value = self.variables.expand(value, branch)?;
                self.variables.set(name, &value, &split)
            }),
            (["return", arguments @ ..], None) => self.add_return(arguments, branch),
            (["rewrite", regex, target, flags @ ..], None) => {
                self.add_rewrite([regex, target], flags, within, branch)
            }
            (["set" | "return" | "rewrite", ..], _) => Err(unsupported()),
            _ => return None,
        })
    }

    /// The requests that a directive gets, unless an earlier one has answered them.
    pub(super) fn reaching(&self, branch: Option<&Split>) -> Parsed<Split> {
        branch.map_or_else(
            || Ok(self.before_break.clone()),
            |branch| branch.clone().within(&self.before_break),
        )
    }

    /// Whether each request reaches a directive: it is in no block `if`, and follows no `break`.
    fn reaches_all(&self, branch: Option<&Split>) -> bool {
        branch.is_none() && self.before_break == Split::all()
    }

    /// `return`.
    pub(crate) fn add_return(&mut self, arguments: &[&str], branch: Option<&Split>) -> Parsed<()> {
        let (status, text) = match arguments {
            [url] if url.contains("://") => (302, Some(*url)),
            [status] => (values::number(status)?, None),
            [status, text] => (values::number(status)?, Some(*text)),
            _ => return Err(unsupported()),
        };
        let (reply, content) = match (status, text) {
            (301..=303 | 307 | 308, Some(url)) => match Reply::redirect(status, url) {
                Ok(reply) if self.reaches_all(branch) => (reply, Cases(Vec::new())),
                _ => (
                    Reply::ByAction,
                    location(&self.variables.expand(url, branch)?)?,
                ),
            },
            (_, Some(text)) if text.contains('$') => {
                return Err(values::invalid(text, "a text without variables"));
            }
            (200..600, text) => (
                Reply::text(status, text),
                Cases::always(Content::Body(text.map(str::to_owned))),
            ),
            _ => {
                return Err(values::invalid(
                    &status.to_string(),
                    "a status from 200 to 599",
                ));
            }
        };
        let is_for_all = self.reaches_all(branch);
        if !is_for_all || reply == Reply::ByAction {
            self.answer(
                status,
                &content.within(&self.reaching(branch)?.yes)?,
                branch.is_some(),
            );
        }
        match (branch, self.branches.last_mut()) {
            (Some(_), Some(last)) => last.always_answers = self.before_break == Split::all(),
            _ if is_for_all => _ = self.reply.get_or_insert(reply),
            _ => {}
        }
        Ok(())
    }

    /// A redirect by `return` in the location `~* REGEX`, whose groups are `$1` to `$9`.
    pub(crate) fn add_return_with_groups(
        &mut self,
        status: u32,
        target: &str,
        regex: &str,
    ) -> Parsed<()> {
        let path = Cases::always(Piece::Request(Variable::Path).into());
        let matched = Split::by_regex(&path, regex, true)?;
        let urls = location(&self.variables.expand(target, Some(&matched))?)?;
        self.answer(status, &urls.within(&matched.yes)?, false);
        Ok(())
    }

    /// `rewrite`.
    pub(crate) fn add_rewrite(
        &mut self,
        [regex, target]: [&str; 2],
        flags: &[&str],
        within: Block,
        branch: Option<&Split>,
    ) -> Parsed<()> {
        let is_url = ["http://", "https://", "$scheme"]
            .iter()
            .any(|start| target.starts_with(start));
        let status = match flags {
            ["permanent"] => Some(301),
            ["redirect"] => Some(302),
            [] | ["last" | "break"] if is_url => Some(302),
            ["break"] if matches!(within, Block::PathLocation | Block::ProxyLocation) => None,
            // `host/server_rewrites.rs` checks that the new path selects the same location.
            [] | ["last" | "break"] if within == Block::Server && !target.contains('$') => None,
            _ => return Err("nginx would look for another location; use a redirect, or `break` in a configuration-snippet".into()),
        };
        let is_for_all = self.reaches_all(branch) && matches_all_paths(regex);
        if let Some(reply) = status
            .filter(|_| is_for_all)
            .and_then(|status| redirect_with(status, regex, target))
        {
            self.reply.get_or_insert(reply);
            return Ok(());
        }
        let path = Cases::always(Piece::Request(Variable::Path).into());
        let split = Split::by_regex(&path, regex, false)?.within(&self.reaching(branch)?)?;
        let targets = self.new_targets(target, &split)?.within(&split.yes)?;
        let Some(status) = status else {
            self.rewrites
                .extend(targets.0.into_iter().filter(|_| self.reply.is_none()));
            self.continues_after_rewrite = flags.is_empty();
            self.before_break = split.negated().within(&self.before_break)?;
            return Ok(());
        };
        let urls = targets.combine(
            &Cases::always(()),
            |NewTarget { path, query }, ()| match query {
                None => path.followed_by(&Piece::Request(Variable::Search).into()),
                Some(query) if query.0.is_empty() => Ok(path.clone()),
                Some(query) => path.followed_by(&Text::literal("?"))?.followed_by(query),
            },
        )?;
        self.answer(status, &location(&urls)?, branch.is_some());
        Ok(())
    }

    /// nginx appends the query of the request, unless the target ends with `?`.
    fn new_targets(&self, target: &str, matched: &Split) -> Parsed<Cases<NewTarget>> {
        let expand = |text| self.variables.expand(text, Some(matched));
        let (path, query) = match (target.strip_suffix('?'), target.split_once('?')) {
            (Some(whole), _) => {
                let (path, query) = whole.split_once('?').unwrap_or((whole, ""));
                (path, Some(expand(query)?))
            }
            (None, Some((path, query))) => {
                let old = Cases::always(Piece::Request(Variable::Query).into());
                let Split {
                    yes: is_empty,
                    no: has_query,
                    ..
                } = Split::by_text(&old, "")?;
                let own = expand(query)?;
                let joined = own
                    .followed_by(&Cases::always(Text::literal("&")))?
                    .followed_by(&old)?;
                (
                    path,
                    Some(own.within(&is_empty)?.or(joined.within(&has_query)?)?),
                )
            }
            (None, None) => (target, None),
        };
        let new = |path: &Text, query: Option<&Text>| {
            Ok(NewTarget {
                path: path.clone(),
                query: query.cloned(),
            })
        };
        match query {
            Some(query) => expand(path)?.combine(&query, |path, query| new(path, Some(query))),
            None => expand(path)?.combine(&Cases::always(()), |path, ()| new(path, None)),
        }
    }

    /// Answers some requests, unless the snippet has answered all.
    pub(crate) fn answer(&mut self, status: u32, content: &Cases<Content>, is_in_branch: bool) {
        let cases = content.0.iter().filter(|_| self.reply.is_none());
        self.answers.extend(cases.map(|(guard, content)| Answer {
            guard: guard.clone(),
            status,
            content: content.clone(),
            branches_so_far: self.branches.len(),
            is_in_branch,
        }));
    }
}

/// nginx completes a path to a URL.
fn location(targets: &Cases) -> Parsed<Cases<Content>> {
    let origin = Text(vec![
        Piece::Request(Variable::Scheme),
        Piece::Literal("://".into()),
        Piece::Request(Variable::Authority),
    ]);
    targets.combine(&Cases::always(()), |target, ()| {
        let is_valid = |piece: &Piece| !matches!(piece, Piece::Literal(text) if !text.bytes().all(|byte| byte.is_ascii_graphic()));
        match target.start().starts_with('/') {
            _ if target.0.is_empty() || !target.0.iter().all(is_valid) => Err("write a URL without spaces, and escape other characters than ASCII".into()),
            true => origin.followed_by(target).map(Content::Location),
            false => Ok(Content::Location(target.clone())),
        }
    })
}
