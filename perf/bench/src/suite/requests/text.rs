//! Texts that describe bytes. [`super::cases`] explains the format.

use anyhow::Context;

/// The bytes that a text describes.
pub(super) fn bytes(mut text: &str) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while let Some(at) = text.find(['|', '{', '\\']) {
        let (plain, rest) = text.split_at(at);
        bytes.extend_from_slice(plain.as_bytes());
        let (special, rest) = rest.split_at(1);
        text = match special {
            "|" => {
                bytes.extend_from_slice(b"\r\n");
                rest
            }
            "{" => repeat(rest, &mut bytes)?,
            _ => {
                let (byte, rest) = escaped(rest).context("an escape is not complete")?;
                bytes.push(byte);
                rest
            }
        };
    }
    bytes.extend_from_slice(text.as_bytes());
    Ok(bytes)
}

/// Adds a repeated text. `text` begins with the count. Returns the text after the closing brace.
fn repeat<'a>(text: &'a str, bytes: &mut Vec<u8>) -> anyhow::Result<&'a str> {
    let (count, text) = text.split_once(' ').context("a count and a space")?;
    let mut depth = 1;
    let is_end = |character| {
        match character {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        depth == 0
    };
    let end = text.find(is_end).context("a closing brace")?;
    bytes.extend(self::bytes(&text[..end])?.repeat(count.parse()?));
    Ok(&text[end + 1..])
}

/// The byte of an escape, and the text after it.
fn escaped(text: &str) -> Option<(u8, &str)> {
    let (name, rest) = text.split_at_checked(1)?;
    let byte = match name {
        "r" => b'\r',
        "n" => b'\n',
        "t" => b'\t',
        "\\" => b'\\',
        "x" => {
            let (digits, rest) = rest.split_at_checked(2)?;
            return Some((u8::from_str_radix(digits, 16).ok()?, rest));
        }
        _ => return None,
    };
    Some((byte, rest))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn a_text_describes_bytes() {
        let text = r"a|b\r\n\t\\\x00\xff{2 c{3 d}|}e";
        let expected = b"a\r\nb\r\n\t\\\x00\xffcddd\r\ncddd\r\ne";
        assert_eq!(bytes(text).unwrap(), expected);
        for text in [r"\x0", r"\q", r"\", "{2 a", "{a}", "{x a}"] {
            assert!(bytes(text).is_err(), "{text}");
        }
    }
}
