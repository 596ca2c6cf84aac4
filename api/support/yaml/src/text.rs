//! From the bytes of a file to its text.

use std::io::{self, Read};

/// Largest size of a file, and of its text as UTF-8, bytes.
pub const BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Reads UTF-8, or UTF-16 with a byte order mark. Invalid bytes become U+FFFD.
///
/// Source: k8s.io/cli-runtime, `FileVisitor.Visit`.
///
/// # Errors
/// The error of `source`; [`io::ErrorKind::FileTooLarge`] as soon as it has given more than [`BYTES_MAX`].
pub fn read(mut source: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    source.by_ref().take(BYTES_MAX).read_to_end(&mut bytes)?;
    // One more byte in the buffer would double its memory.
    if io::copy(&mut source.take(1), &mut io::sink())? > 0 {
        return Err(too_large(&format!("more than {BYTES_MAX}")));
    }
    match &bytes[..] {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ => String::from_utf8(bytes).or_else(|error| lossy(error.as_bytes())),
    }
}

/// Checks the size of a file before it is read.
///
/// # Errors
/// [`io::ErrorKind::FileTooLarge`] above [`BYTES_MAX`].
pub fn check_size(bytes: u64) -> io::Result<()> {
    match bytes > BYTES_MAX {
        true => Err(too_large(&bytes.to_string())),
        false => Ok(()),
    }
}

fn too_large(bytes: &str) -> io::Error {
    let message = format!("has {bytes} bytes; the maximum is {BYTES_MAX}: split it");
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}

fn lossy(bytes: &[u8]) -> io::Result<String> {
    let mut size = 0;
    for chunk in bytes.utf8_chunks() {
        let replaced = usize::from(!chunk.invalid().is_empty());
        size += chunk.valid().len() + replaced * char::REPLACEMENT_CHARACTER.len_utf8();
        check_size(size as u64)?;
    }
    Ok(String::from_utf8_lossy(bytes).into_owned())
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> io::Result<String> {
    let (pairs, odd) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(pairs.len());
    for letter in char::decode_utf16(pairs.iter().map(|pair| unit(*pair))) {
        text.push(letter.unwrap_or(char::REPLACEMENT_CHARACTER));
        check_size(text.len() as u64)?;
    }
    text.extend(odd.first().map(|_| char::REPLACEMENT_CHARACTER));
    Ok(text)
}
