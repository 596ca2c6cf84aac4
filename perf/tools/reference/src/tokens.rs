//! Splits Rust source into tokens. In contrast to the tokens of `xtask`, these include doc comments and string literals. [pure]

/// The class of a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    /// One line of a `///` comment, without the slashes.
    Doc,
    /// A string literal without its quotes. Escapes are not resolved.
    Text,
    /// A word, a number, one of [`PAIRS`], or one other character.
    Code,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Token {
    pub(crate) class: Class,
    pub(crate) text: String,
    pub(crate) line: usize,
}

impl Token {
    /// Whether the token is this word or punctuation.
    pub(crate) fn is(&self, code: &str) -> bool {
        self.class == Class::Code && self.text == code
    }
}

/// The operators that the readers of tokens must tell from `=` and `:`.
const PAIRS: [&str; 4] = ["==", "!=", "=>", "::"];

/// Other comments and character literals are left out.
pub(crate) fn tokens(text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let (mut rest, mut line) = (text, 1);
    while !rest.is_empty() {
        let (length, token) = next(rest);
        tokens.extend(token.map(|(class, text)| Token {
            class,
            text: text.to_owned(),
            line,
        }));
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    tokens
}

/// Whether the tokens start with these words and punctuation.
pub(crate) fn starts_with(tokens: &[Token], codes: &[&str]) -> bool {
    tokens.len() >= codes.len() && tokens.iter().zip(codes).all(|(token, code)| token.is(code))
}

/// The number of tokens of the item, field or variant at the start, with its attributes.
pub(crate) fn item_length(tokens: &[Token]) -> usize {
    // The generics and bounds of these items contain commas outside brackets.
    const GENERIC: [&str; 7] = ["fn", "impl", "struct", "enum", "trait", "type", "const"];
    let (mut depth, mut is_generic) = (0_usize, false);
    let code = tokens.iter().enumerate();
    for (at, token) in code.filter(|(_, token)| token.class == Class::Code) {
        match (token.text.as_str(), depth) {
            ("{" | "(" | "[", _) => depth += 1,
            ("}" | ")" | "]", 0) => return at,
            ("}", 1) | (";", 0) => return at + 1,
            ("}" | ")" | "]", _) => depth -= 1,
            (",", 0) if !is_generic => return at + 1,
            (word, 0) => is_generic |= GENERIC.contains(&word),
            _ => {}
        }
    }
    tokens.len()
}

/// The length in bytes of the token, comment or space at the start, and the token.
fn next(rest: &str) -> (usize, Option<(Class, &str)>) {
    if rest.starts_with("//") {
        let end = rest.find('\n').unwrap_or(rest.len());
        let doc = rest[..end].strip_prefix("///");
        return (end, doc.map(|doc| (Class::Doc, doc)));
    }
    if rest.starts_with("/*") {
        return (rest.find("*/").map_or(rest.len(), |end| end + 2), None);
    }
    if let Some((length, text)) = raw_string(rest).or_else(|| quoted(rest, '"')) {
        return (length, Some((Class::Text, text)));
    }
    // The quote of a lifetime has no partner after one character.
    if rest.starts_with("'\\") || rest.starts_with('\'') && rest.chars().nth(2) == Some('\'') {
        return (quoted(rest, '\'').map_or(1, |(length, _)| length), None);
    }
    let is_word = |character: char| character.is_alphanumeric() || character == '_';
    let length = match rest.find(|character| !is_word(character)) {
        Some(0) if PAIRS.iter().any(|pair| rest.starts_with(pair)) => 2,
        Some(0) => rest.ceil_char_boundary(1),
        end => end.unwrap_or(rest.len()),
    };
    let code = Some(&rest[..length]).filter(|code| !code.trim().is_empty());
    (length, code.map(|code| (Class::Code, code)))
}

fn raw_string(rest: &str) -> Option<(usize, &str)> {
    let hashed = rest
        .strip_prefix(['b', 'c'])
        .unwrap_or(rest)
        .strip_prefix('r')?;
    let unhashed = hashed.trim_start_matches('#');
    let content = unhashed.strip_prefix('"')?;
    let end = format!("\"{}", "#".repeat(hashed.len() - unhashed.len()));
    let (text, after) = content.split_once(&end)?;
    Some((rest.len() - after.len(), text))
}

fn quoted(rest: &str, quote: char) -> Option<(usize, &str)> {
    let content = rest.strip_prefix(quote)?;
    let mut is_escaped = false;
    let end = content.find(|character| {
        let is_end = character == quote && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        is_end
    })?;
    Some((end + 2, &content[..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_in_comments_characters_and_lifetimes_start_no_text() {
        let source = r###"// "a
            /* "b */ fn f<'x>(_: &'x str) { g('"', '\'', "c \" // d", r#"e " f"#, b"é") }"###;
        let texts = tokens(source)
            .into_iter()
            .filter(|token| token.class == Class::Text);
        let texts: Vec<String> = texts.map(|token| token.text).collect();
        assert_eq!(texts, [r#"c \" // d"#, r#"e " f"#, "é"]);
    }
}
