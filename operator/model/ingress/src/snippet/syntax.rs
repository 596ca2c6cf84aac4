//! Splits the configuration language of nginx into directives.

use std::iter::Peekable;
use std::str::Chars;

use crate::values::Parsed;

const DEPTH_MAX: usize = 8;

pub(super) struct Directive {
    /// The name and the arguments, without quotes and escapes.
    words: Vec<String>,
    pub(super) block: Option<Vec<Directive>>,
}

impl Directive {
    pub(super) fn words(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }
}

pub(super) fn parse(text: &str) -> Parsed<Vec<Directive>> {
    block(&mut text.chars().peekable(), 0)
}

/// How many directives have one of these names, also within blocks.
pub(super) fn count(directives: &[Directive], names: &[&str]) -> usize {
    let of_one = |directive: &Directive| {
        usize::from(names.contains(&directive.words[0].as_str()))
            + count(directive.block.as_deref().unwrap_or_default(), names)
    };
    directives.iter().map(of_one).sum()
}

/// A brace in a string of Lua can end the block early. The snippet is refused in any case.
fn skip_lua(text: &mut Peekable<Chars<'_>>) -> Vec<Directive> {
    let mut depth = 1_usize;
    while let Some(c) = text.next_if(|_| depth > 0) {
        depth = depth + usize::from(c == '{') - usize::from(c == '}');
    }
    Vec::new()
}

fn block(text: &mut Peekable<Chars<'_>>, depth: usize) -> Parsed<Vec<Directive>> {
    let (mut directives, mut words) = (Vec::new(), Vec::new());
    loop {
        match text.next_if(|c| c.is_ascii_whitespace() || "#;{}".contains(*c)) {
            None if text.peek().is_some() => words.push(word(text)?),
            Some('#') => while text.next_if(|c| *c != '\n').is_some() {},
            Some(c) if c.is_ascii_whitespace() => {}
            Some(end @ (';' | '{')) if !words.is_empty() && depth < DEPTH_MAX => {
                let words: Vec<String> = std::mem::take(&mut words);
                let block = match end {
                    '{' if words[0].ends_with("_by_lua_block") => Some(skip_lua(text)),
                    '{' => Some(block(text, depth + 1)?),
                    _ => None,
                };
                directives.push(Directive { words, block });
            }
            Some('}') if words.is_empty() && depth > 0 => return Ok(directives),
            None if words.is_empty() && depth == 0 => return Ok(directives),
            _ => return Err("the syntax is invalid; check each ; and each pair of braces".into()),
        }
    }
}

fn word(text: &mut Peekable<Chars<'_>>) -> Parsed<String> {
    let quote = text.next_if(|c| matches!(c, '"' | '\''));
    let mut word = String::new();
    loop {
        // A brace after $ begins the name of a variable.
        let is_end =
            |c: char| c.is_ascii_whitespace() || c == ';' || (c == '{' && !word.ends_with('$'));
        match text.next_if(|c| quote.is_some() || !is_end(*c)) {
            end if end == quote => return Ok(word),
            None => return Err("a quote is not closed".into()),
            Some('\\') => match text.next() {
                Some('n') => word.push('\n'),
                Some('r') => word.push('\r'),
                Some('t') => word.push('\t'),
                Some(c @ ('"' | '\'' | '\\')) => word.push(c),
                other => word.extend(['\\'].into_iter().chain(other)),
            },
            Some(c) => word.push(c),
        }
    }
}
