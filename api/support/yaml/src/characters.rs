//! Characters that look like YAML's punctuation or are invisible. They come from web pages, chat programs and word processors.

/// Such a character.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lookalike {
    letter: char,
    name: &'static str,
    /// What the author meant.
    pub(crate) meant: &'static str,
}

impl Lookalike {
    pub(crate) fn of(letter: char) -> Option<Self> {
        let (name, meant) = match letter {
            '\u{a0}' | '\u{202f}' => ("a no-break space", " "),
            '\u{2000}'..='\u{200a}' | '\u{205f}' | '\u{3000}' => ("a typographic space", " "),
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' => ("an invisible character", ""),
            '\u{feff}' => ("a byte order mark", ""),
            '\u{ff1a}' => ("a full-width colon", ": "),
            '\u{ff0c}' => ("a full-width comma", ", "),
            '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{ff0d}' => ("a typographic dash", "-"),
            '\u{2022}' => ("a bullet", "-"),
            '\u{2018}' | '\u{2019}' => ("a typographic quote", "'"),
            '\u{201c}' | '\u{201d}' => ("a typographic quote", "\""),
            _ => return None,
        };
        Some(Self {
            letter,
            name,
            meant,
        })
    }

    /// Finds one that has turned structure into text without a syntax error, such as a no-break space in the indentation.
    pub(crate) fn in_unquoted(text: &str) -> Option<Self> {
        let (at, letter) = text.char_indices().find(|(_, letter)| !letter.is_ascii())?;
        let (found, before) = (Self::of(letter)?, &text[..at]);
        let is_name = before.starts_with(|first: char| first.is_ascii_lowercase())
            && before.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let is_misplaced = match found.meant {
            "" => true,
            " " => {
                matches!(before, "" | "-")
                    || before.ends_with(':')
                    || at + letter.len_utf8() == text.len()
            }
            ": " => is_name,
            _ => before.is_empty(),
        };
        is_misplaced.then_some(found)
    }

    /// Names the character and the fix.
    pub(crate) fn message(self) -> String {
        let fix = match self.meant {
            "" => "remove it".to_owned(),
            " " => "replace it by a space".to_owned(),
            meant => format!("replace it by {}", meant.trim_end()),
        };
        let code = u32::from(self.letter);
        format!("the line has {} (U+{code:04X}); {fix}", self.name)
    }
}
