//! The parts of a page in GitHub's Markdown. [pure]

/// The title, and the note that the page is generated from `origin`.
pub(crate) fn head(title: &str, origin: &str, command: &str) -> String {
    format!("# {title}\n\nGenerated from {origin}. Do not edit this page; run `{command}`.\n")
}

/// A table after an empty line. Omits the columns in which all cells are empty, and the whole table if there are no rows.
pub(crate) fn table<const N: usize>(titles: [&str; N], rows: &[[String; N]]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let is_used = |column: &usize| rows.iter().any(|row| !row[*column].is_empty());
    let columns: Vec<usize> = (0..N).filter(is_used).collect();
    let line = |cells: [&str; N]| {
        // A bar ends a cell even within backticks.
        let cells = columns.iter().map(|at| cells[*at].replace('|', "\\|"));
        format!("| {} |\n", Vec::from_iter(cells).join(" | "))
    };
    let mut text = format!("\n{}|{}\n", line(titles), "---|".repeat(columns.len()));
    text.extend(
        rows.iter()
            .map(|row| line(row.each_ref().map(String::as_str))),
    );
    text
}

/// Text of a schema or of `--help` on one line. Escapes the characters that Markdown would interpret outside backticks.
pub(crate) fn plain(text: &str) -> String {
    let mut escaped = String::new();
    let mut is_code = false;
    for character in one_line(text).chars() {
        is_code ^= character == '`';
        if !is_code && "\\<*~".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

pub(crate) fn one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// `text` in backticks; nothing for an empty text.
pub(crate) fn code(text: &str) -> String {
    match text {
        "" => String::new(),
        _ if text.contains('`') => format!("`` {text} ``"),
        _ => format!("`{text}`"),
    }
}

/// A link to a heading of the same page, with the anchor that GitHub derives.
pub(crate) fn link(text: &str, heading: &str) -> String {
    let mut anchor = heading.to_lowercase();
    anchor.retain(|character| character.is_alphanumeric() || " -_".contains(character));
    format!("[{text}](#{})", anchor.replace(' ', "-"))
}

/// The items with commas, each only once.
pub(crate) fn list(items: impl IntoIterator<Item = String>) -> String {
    let mut distinct = Vec::new();
    for item in items {
        if !distinct.contains(&item) {
            distinct.push(item);
        }
    }
    distinct.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_breaks_a_table() {
        let row = [code("a|b"), String::new(), plain("<(x)\n\\1 `<y>`")];
        assert_eq!(
            table(["one", "two", "three"], &[row]),
            "\n| one | three |\n|---|---|\n| `a\\|b` | \\<(x) \\\\1 `<y>` |\n"
        );
    }
}
