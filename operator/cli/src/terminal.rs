//! Standard output and standard error, with colours on a terminal.
//!
//! Names, specs and messages contain the text of tenants. It must not control the terminal, so all output is [`escaped`]. It must not
//! begin a line either, so each command passes it through [`one_line`].

use std::borrow::Cow;
use std::io::{IsTerminal, Write};

use api::condition::types;
use clap::builder::styling::AnsiColor;
use operator_objects::controls_text;
use operator_write::yaml::is_escaped;

/// Lines that begin with these words have a colour on a terminal.
const COLOURS: [(&str, AnsiColor); 5] = [
    ("fixed:", AnsiColor::Green),
    ("error:", AnsiColor::Red),
    ("problem:", AnsiColor::Red),
    ("warning:", AnsiColor::Yellow),
    ("note:", AnsiColor::Yellow),
];

/// Conditions that are False or absent if all is well.
pub(crate) const NEGATIVE_CONDITIONS: [&str; 8] = [
    types::CONFLICTED,
    types::DEGRADED,
    types::INSECURE_FRONTEND_VALIDATION_MODE,
    types::OVERLAPPING_TLS_CONFIG,
    types::PARTIALLY_INVALID,
    types::POLICY_ANCESTORS_FULL,
    types::SETTINGS_OMITTED,
    types::HTTP3_OMITTED,
];

/// Spaces between the cells of a table, at least.
const GAP: &str = "   ";

/// Returns whether the reader is still there. One that exits early (`| head`) is not an error.
pub(crate) fn print(text: &str) -> bool {
    write(std::io::stdout().lock(), text)
}

/// Moves the cursor to the top and erases the screen (ECMA-48). [`print`] would escape the control characters.
pub(crate) fn clear() {
    let _ = std::io::stdout().write_all(b"\x1b[H\x1b[2J");
}

/// Prints to standard error.
pub(crate) fn report(text: &str) {
    write(std::io::stderr().lock(), text);
}

/// Explains the columns of a table to a person. The output for a script stays as it is.
pub(crate) fn legend(text: &str) {
    if !text.is_empty() && std::io::stdout().is_terminal() {
        report(&format!("\n{text}\n"));
    }
}

/// A line with a label, such as `problem:`.
pub(crate) fn line(label: &str, text: &str) -> String {
    format!("{label} {}\n", one_line(text))
}

/// As [`escaped`], also for line breaks and tabs.
pub(crate) fn one_line(text: &str) -> Cow<'_, str> {
    escape(text, controls_text)
}

/// Replaces the characters of [`is_escaped`] by the escapes of JSON, so that a string in JSON keeps its value.
pub(crate) fn escaped(text: &str) -> Cow<'_, str> {
    escape(text, is_escaped)
}

fn escape(text: &str, is_selected: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&is_selected) {
        return text.into();
    }
    let mut out = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match c {
            _ if !is_selected(c) => out.push(c),
            '\n' | '\r' | '\t' => out.extend(c.escape_default()),
            _ => out.push_str(&format!("\\u{:04x}", u32::from(c))),
        }
    }
    out.into()
}

fn write(mut output: impl Write + IsTerminal, text: &str) -> bool {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let has_colours = !is_set("NO_COLOR") && (output.is_terminal() || is_set("CLICOLOR_FORCE"));
    let text = &*escaped(text);
    let text = if has_colours {
        &text.split_inclusive('\n').map(coloured).collect::<String>()
    } else {
        text
    };
    output
        .write_all(text.as_bytes())
        .and_then(|()| output.flush())
        .is_ok()
}

fn coloured(line: &str) -> String {
    for (word, colour) in COLOURS {
        if let Some(rest) = line.strip_prefix(word) {
            let style = colour.on_default().bold();
            return format!("{style}{word}{style:#}{rest}");
        }
    }
    // Lines of JSON and YAML are not rows of a table.
    if line.starts_with(' ') {
        return line.to_owned();
    }
    let is_negative = line
        .split(GAP)
        .any(|cell| NEGATIVE_CONDITIONS.contains(&cell.trim()));
    let cells = line.split_inclusive(GAP).map(|cell| {
        let word = cell.trim();
        let colour = match (word, is_negative) {
            ("True", false) | ("False", true) => AnsiColor::Green,
            ("True" | "False" | "silent" | "disconnected", _) => AnsiColor::Red,
            ("Unknown" | "Partial", _) => AnsiColor::Yellow,
            _ => return cell.to_owned(),
        };
        let style = colour.on_default();
        cell.replacen(word, &format!("{style}{word}{style:#}"), 1)
    });
    cells.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_can_neither_begin_a_line_nor_reorder_one() {
        assert_eq!(
            line("problem:", "a\r\nb\u{1b}[1m\u{202e}ö\u{85}\u{2028}"),
            "problem: a\\r\\nb\\u001b[1m\\u202eö\\u0085\\u2028\n"
        );
    }

    #[test]
    fn only_whole_cells_get_the_colour_of_their_meaning() {
        assert_eq!(
            coloured("a    True   False\n"),
            "a    \x1b[32mTrue\x1b[0m   \x1b[31mFalse\x1b[0m\n"
        );
        assert_eq!(
            coloured("a   Conflicted   False   is True"),
            "a   Conflicted   \x1b[32mFalse\x1b[0m   is True"
        );
    }
}
