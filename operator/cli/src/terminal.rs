//! Standard output.

use std::io::{IsTerminal, Write};

use clap::builder::styling::AnsiColor;

/// Lines that begin with these words have a colour on a terminal.
const COLOURS: [(&str, AnsiColor); 4] = [
    ("error:", AnsiColor::Red),
    ("problem:", AnsiColor::Red),
    ("warning:", AnsiColor::Yellow),
    ("note:", AnsiColor::Yellow),
];

/// Returns whether the reader is still there. One that exits early (`| head`) is not an error.
pub(crate) fn print(text: &str) -> bool {
    let mut output = std::io::stdout().lock();
    let has_colours =
        output.is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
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
    line.to_owned()
}
