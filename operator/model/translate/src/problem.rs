//! Joins problems into the message of a condition.

pub(crate) use api::Problem;

/// Number of messages that [`join`] includes.
const JOINED_MAX: usize = 5;

/// Joins messages into one. Beyond [`JOINED_MAX`], it only gives their number.
pub(crate) fn join<'a>(messages: impl IntoIterator<Item = &'a str>) -> String {
    join_by("; ", messages)
}

/// As [`join`], with another separator.
pub(crate) fn join_by<'a>(separator: &str, messages: impl IntoIterator<Item = &'a str>) -> String {
    let messages: Vec<&str> = messages.into_iter().collect();
    let included = &messages[..messages.len().min(JOINED_MAX)];
    let mut text = included.join(separator);
    if messages.len() > JOINED_MAX {
        let more = messages.len() - JOINED_MAX;
        text.push_str(&format!("{separator}and {more} more"));
    }
    text
}

/// Joins the messages of problems, as [`join`].
pub(crate) fn join_problems<'a>(problems: impl IntoIterator<Item = &'a Problem>) -> String {
    let messages = Vec::from_iter(problems.into_iter().map(Problem::to_string));
    join(messages.iter().map(String::as_str))
}
