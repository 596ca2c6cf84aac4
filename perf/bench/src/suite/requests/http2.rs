//! HTTP/2 requests that no client library would send.

use std::io::{ErrorKind, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::Context;

use super::client::{Answer, Response};
use super::text::bytes;
use crate::http2::{
    self, ACK, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PREFACE, RST_STREAM, SETTINGS,
    frame, read_frame,
};

/// Maximum time without a byte. Then the proxy waits for the rest of a request.
const QUIET_MAX: Duration = Duration::from_secs(2);

/// `SETTINGS_HEADER_TABLE_SIZE = 0`: each response has its status as a literal or as an index of the static table.
const NO_TABLE: [u8; 6] = [0, 1, 0, 0, 0, 0];

/// The frames of a request on stream 1.
pub(super) fn request(text: &str) -> anyhow::Result<Vec<u8>> {
    let mut parts = text.split("||");
    let head = block(parts.next().unwrap_or_default())?;
    let body = bytes(parts.next().unwrap_or_default())?;
    let trailers = parts.next().map(block).transpose()?;
    let end = |is_last: bool| if is_last { END_STREAM } else { 0 };
    let is_last = body.is_empty() && trailers.is_none();
    let mut frames = frame(HEADERS, END_HEADERS | end(is_last), 1, &head);
    if !body.is_empty() {
        frames.extend(frame(DATA, end(trailers.is_none()), 1, &body));
    }
    if let Some(trailers) = trailers {
        frames.extend(frame(HEADERS, END_HEADERS | END_STREAM, 1, &trailers));
    }
    Ok(frames)
}

/// Encodes fields as literals without a table (RFC 7541 section 6.2.2).
fn block(text: &str) -> anyhow::Result<Vec<u8>> {
    let mut block = Vec::new();
    for field in text.split('|') {
        let (name, value) = field.split_once(' ').context("a name and a value")?;
        block.push(0);
        for text in [bytes(name)?, bytes(value)?] {
            block.push(
                u8::try_from(text.len())
                    .ok()
                    .filter(|length| *length < 127)
                    .context("a short text")?,
            );
            block.extend(text);
        }
    }
    Ok(block)
}

/// Sends a request on a new connection, and a GET for `next` after its response.
pub(super) fn send(address: &str, request: &[u8], next: &str) -> anyhow::Result<Answer> {
    let mut connection = TcpStream::connect(address)?;
    connection.set_read_timeout(Some(QUIET_MAX))?;
    let settings = frame(SETTINGS, 0, 0, &NO_TABLE);
    connection.write_all(&[PREFACE, &settings].concat())?;
    let fields = format!(":method GET|:scheme http|:path {next}|:authority a");
    let second = frame(HEADERS, END_HEADERS | END_STREAM, 3, &block(&fields)?);
    let mut answer = Answer {
        responses: Vec::new(),
        bytes: Vec::new(),
        is_closed: false,
        is_http2: true,
    };
    for (stream, frames) in [(1, request), (3, &second)] {
        let _ = connection.write_all(frames);
        match end(&mut connection, stream) {
            End::Response(response) => answer.responses.push(response),
            End::Closed => {
                answer.is_closed = true;
                answer
                    .responses
                    .extend((stream == 1).then_some(Response::Reset));
                break;
            }
            End::Waits => break,
        }
    }
    Ok(answer)
}

/// How a stream ended.
enum End {
    Response(Response),
    /// The proxy closed the connection.
    Closed,
    /// The proxy waits for more.
    Waits,
}

/// Reads until a stream ends.
fn end(connection: &mut TcpStream, stream: u32) -> End {
    let mut response = Response::Reset;
    loop {
        let frame = match read_frame(connection) {
            Ok(frame) => frame,
            Err(error) if error.kind() == ErrorKind::WouldBlock => return End::Waits,
            Err(_) => return End::Closed,
        };
        let is_own = frame.stream == stream;
        match frame.kind {
            SETTINGS if frame.flags & ACK == 0 => {
                let _ = connection.write_all(&http2::frame(SETTINGS, ACK, 0, &[]));
            }
            // An error code follows the number of the last stream.
            GOAWAY if frame.payload.get(4..8) != Some(&[0; 4]) => return End::Closed,
            RST_STREAM if is_own => return End::Response(response),
            HEADERS if is_own && response == Response::Reset => {
                response = status(&frame.payload).map_or(response, Response::Status);
            }
            _ => {}
        }
        if is_own && matches!(frame.kind, HEADERS | DATA) && frame.flags & END_STREAM != 0 {
            return End::Response(response);
        }
    }
}

/// `:status`, which is the first field of a response.
fn status(mut block: &[u8]) -> Option<u16> {
    // Changes of the table's size.
    while let Some((first, rest)) = block.split_first()
        && first >> 5 == 1
    {
        block = rest;
    }
    let (first, rest) = block.split_first()?;
    // RFC 7541 appendix A.
    const INDEXED: [u16; 7] = [200, 204, 206, 304, 400, 404, 500];
    if first & 0x80 != 0 {
        return INDEXED
            .get(usize::from(first & 0x7f).checked_sub(8)?)
            .copied();
    }
    let (length, rest) = rest.split_first()?;
    let value = rest.get(..usize::from(length & 0x7f))?;
    match length & 0x80 {
        0 => std::str::from_utf8(value).ok()?.parse().ok(),
        _ => digits(value),
    }
}

/// Three digits in the Huffman code of RFC 7541 appendix B: 0 to 2 have five bits, 3 to 9 have six.
fn digits(value: &[u8]) -> Option<u16> {
    let bits = value
        .iter()
        .fold(0_u32, |bits, byte| bits << 8 | u32::from(*byte));
    let mut left = 8 * value.len() as u32;
    let mut number = 0;
    for _ in 0..3 {
        let mut take = |count: u32| {
            left = left.checked_sub(count)?;
            Some((bits >> left) as u16 & ((1 << count) - 1))
        };
        let five = take(5)?;
        let digit = match five {
            0..=2 => five,
            _ => (five << 1 | take(1)?).checked_sub(0b01_1001)? + 3,
        };
        number = number * 10 + digit;
    }
    Some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_a_status_is_read() {
        assert_eq!(status(&[0x88]), Some(200));
        assert_eq!(status(&[0x20, 0x8c, 0x40]), Some(400));
        assert_eq!(status(b"\x08\x03418"), Some(418));
        // RFC 7541 appendix C.6.1: 302.
        assert_eq!(status(&[0x48, 0x82, 0x64, 0x02]), Some(302));
    }
}
