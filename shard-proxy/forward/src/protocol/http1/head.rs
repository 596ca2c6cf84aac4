//! Reads and writes the heads of messages. RFC 9112 sections 2 to 5.

use std::mem::MaybeUninit;

use api::path::encode_unsafe;
use bytes::{Buf, BytesMut};
use http::{Extensions, HeaderMap, Method, StatusCode, Uri, Version};
use httparse::{Error, Header, ParserConfig, Status};
use shard_proxy_table::head::{Headers, ReceivedLine, request, response};
use shard_proxy_table::message::length::{TARGET_BYTES_MAX, expects_body};

use super::framing::Length;
use super::{HeadError, HeadLimits, Spelling};

/// Lines that are parsed without an allocation.
const LINES: usize = 100;

/// Finds the end of a head that arrives in pieces. Parsing it again from its start for each piece would take quadratic time.
#[derive(Debug, Default)]
pub(crate) struct Search {
    /// Bytes that are known not to contain the end.
    searched: u32,
    /// Bytes of empty lines before the head.
    skipped: u32,
}

impl Search {
    /// Whether `input` may contain a complete head. Always true for the first piece, because most heads arrive in one.
    fn may_be_complete(&mut self, input: &[u8]) -> bool {
        let searched = std::mem::replace(
            &mut self.searched,
            u32::try_from(input.len()).unwrap_or(u32::MAX),
        ) as usize;
        if searched == 0 {
            return !input.is_empty();
        }
        // The end is an empty line, of which only the last byte has to be new.
        let new = &input[searched.saturating_sub(2)..];
        let mut ends = new.iter().enumerate().filter(|(_, byte)| **byte == b'\n');
        ends.any(|(at, _)| matches!(&new[at + 1..], [b'\n', ..] | [b'\r', b'\n', ..]))
    }
}

/// Takes the head of a request from `input`. `None` if it is not complete.
///
/// # Errors
/// If it is malformed, or exceeds a limit.
pub(crate) fn parse_request(
    input: &mut BytesMut,
    search: &mut Search,
    limits: HeadLimits,
) -> Result<Option<request::Parts>, HeadError> {
    // Empty lines before a request are ignored (RFC 9112 section 2.2).
    while let Some(end) = [&b"\r\n"[..], b"\n"]
        .iter()
        .find(|end| input.starts_with(end))
    {
        input.advance(end.len());
        search.searched = 0;
        search.skipped = search.skipped.saturating_add(end.len() as u32);
        if search.skipped as usize > limits.bytes_max {
            return Err(HeadError::Malformed);
        }
    }
    parse(input, search, limits, |input, lines| {
        let mut request = httparse::Request::new(&mut []);
        let parsed = ParserConfig::default()
            .allow_multiple_spaces_in_request_line_delimiters(true)
            .parse_request_with_uninit_headers(&mut request, input, lines)?;
        let Status::Complete(length) = parsed else {
            return Ok(None);
        };
        let mut parts = request::Parts {
            version: version(request.version),
            headers: copy_lines(&input[..length], request.headers)?,
            ..request::Parts::default()
        };
        let (Some(method), Some(target)) = (request.method, request.path) else {
            return Err(HeadError::Malformed);
        };
        parts.method = Method::from_bytes(method.as_bytes()).map_err(|_| HeadError::Malformed)?;
        parts.uri = match Uri::from_maybe_shared(parts.headers.copy_target(target.as_bytes())) {
            Ok(uri) if uri.query().is_none_or(str::is_ascii) => uri,
            _ => encoded_target(target)?,
        };
        if !is_target(target, &parts.uri, &parts.method) {
            return Err(HeadError::Malformed);
        }
        if limits.keeps_spelling {
            parts.extensions.insert(spelling(request.headers, None));
        }
        Ok(Some((length, parts)))
    })
}

/// A target that is no URI as it is. Scripts put JSON and comparisons into queries without encoding them.
#[cold]
fn encoded_target(target: &str) -> Result<Uri, HeadError> {
    let encoded = encode_unsafe(target.as_bytes());
    let target = encoded.as_deref().unwrap_or(target.as_bytes());
    if target.len() > TARGET_BYTES_MAX {
        return Err(HeadError::TooLarge);
    }
    Uri::try_from(target).map_err(|_| HeadError::Malformed)
}

/// Whether a request may have this target (RFC 9112 section 3.2). [`Uri`] drops fragments, accepts every scheme, and reads `a` as a host.
fn is_target(text: &str, uri: &Uri, method: &Method) -> bool {
    let has_form = match uri.scheme_str() {
        Some(scheme) => matches!(scheme, "http" | "https"),
        None => uri.authority().is_none() || *method == Method::CONNECT,
    };
    has_form && !text.contains('#')
}

/// Takes the head of a response from `input`. `None` if it is not complete.
///
/// # Errors
/// If it is malformed, or exceeds a limit.
#[inline(always)] // hops use it too, and as a call it costs each direct client
pub(crate) fn parse_response(
    input: &mut BytesMut,
    search: &mut Search,
    limits: HeadLimits,
) -> Result<Option<response::Parts>, HeadError> {
    parse(input, search, limits, |input, lines| {
        let mut response = httparse::Response::new(&mut []);
        // The client gets such lines written again, so it cannot read these forms in another way (RFC 9112 sections 5.1 and 5.2).
        let parsed = ParserConfig::default()
            .allow_multiple_spaces_in_response_status_delimiters(true)
            .allow_spaces_after_header_name_in_responses(true)
            .allow_obsolete_multiline_headers_in_responses(true)
            .parse_response_with_uninit_headers(&mut response, input, lines)?;
        let Status::Complete(length) = parsed else {
            return Ok(None);
        };
        let mut parts = response::Parts {
            status: StatusCode::from_u16(response.code.unwrap_or(0))
                .map_err(|_| HeadError::Malformed)?,
            version: version(response.version),
            headers: copy_lines(&input[..length], response.headers)?,
            extensions: Extensions::new(),
        };
        if limits.keeps_spelling {
            let spelling = spelling(response.headers, response.reason);
            parts.extensions.insert(spelling);
        }
        Ok(Some((length, parts)))
    })
}

/// Takes the trailers of a body from `input`. `None` if they are not complete.
///
/// # Errors
/// If they are malformed, or exceed a limit.
pub(super) fn parse_trailers(
    input: &mut BytesMut,
    search: &mut Search,
    bytes_max: usize,
) -> Result<Option<HeaderMap>, HeadError> {
    let limits = HeadLimits {
        bytes_max,
        lines_max: LINES,
        keeps_spelling: false,
    };
    parse(input, search, limits, |input, _| {
        let mut lines = [httparse::EMPTY_HEADER; LINES];
        let Status::Complete((length, lines)) = httparse::parse_headers(input, &mut lines)? else {
            return Ok(None);
        };
        // Other servers could find another end if a line ended with a lone LF.
        let mut ends = input[..length].split_inclusive(|byte| *byte == b'\n');
        if !ends.all(|line| line.ends_with(b"\r\n")) {
            return Err(HeadError::Malformed);
        }
        let trailers = copy_lines(&input[..length], lines)?.to_map();
        Ok(Some((length, trailers.ok_or(HeadError::TooLarge)?)))
    })
}

/// Calls `parse` with the input and room for its lines. `parse` returns the length of the head and the parsed form.
fn parse<T>(
    input: &mut BytesMut,
    search: &mut Search,
    limits: HeadLimits,
    parse: impl for<'a> Fn(
        &'a [u8],
        &mut [MaybeUninit<Header<'a>>],
    ) -> Result<Option<(usize, T)>, HeadError>,
) -> Result<Option<T>, HeadError> {
    let parsed = if !search.may_be_complete(input) {
        None
    } else {
        let mut lines = [const { MaybeUninit::uninit() }; LINES];
        match parse(input, &mut lines[..limits.lines_max.min(LINES)]) {
            Err(HeadError::TooLarge) if limits.lines_max > LINES => {
                parse(input, &mut vec![MaybeUninit::uninit(); limits.lines_max])?
            }
            parsed => parsed?,
        }
    };
    let length = parsed.as_ref().map_or(input.len(), |(length, _)| *length);
    if length > limits.bytes_max {
        return Err(HeadError::TooLarge);
    }
    Ok(parsed.map(|(length, parsed)| {
        input.advance(length);
        *search = Search::default();
        parsed
    }))
}

impl From<Error> for HeadError {
    fn from(error: Error) -> Self {
        match error {
            Error::TooManyHeaders => Self::TooLarge,
            _ => Self::Malformed,
        }
    }
}

fn version(minor: Option<u8>) -> Version {
    match minor {
        Some(0) => Version::HTTP_10,
        _ => Version::HTTP_11,
    }
}

/// A copy of the lines of a head, so that they do not keep the larger receive buffer.
#[inline]
fn copy_lines(head: &[u8], lines: &[Header<'_>]) -> Result<Headers, HeadError> {
    let place = |part: &[u8]| {
        let start = part.as_ptr().addr() - head.as_ptr().addr();
        start..start + part.len()
    };
    let lines = lines.iter().map(|line| ReceivedLine {
        name: place(line.name.as_bytes()),
        value: place(line.value),
    });
    Headers::received(head, lines).ok_or(HeadError::Malformed)
}

#[cold]
fn spelling(lines: &[Header<'_>], reason: Option<&str>) -> Spelling {
    let reason = reason.filter(|reason| !reason.is_empty());
    Spelling::new(lines.iter().map(|line| line.name), reason)
}

/// Writes the head of a request. `headers` must agree with `length`.
pub(crate) fn write_request(parts: &request::Parts, length: Length, text: &mut BytesMut) {
    let target = parts
        .uri
        .path_and_query()
        .map_or("/", |target| target.as_str());
    for piece in [parts.method.as_str(), " ", target, " HTTP/1.1\r\n"] {
        text.extend_from_slice(piece.as_bytes());
    }
    match parts.extensions.get::<Spelling>() {
        Some(spelling) => spelling.write_lines(&parts.headers, text),
        None => parts.headers.write_lines(text),
    }
    // HTTP/2 needs no length, but some servers answer 411 without one.
    if length == Length::Known(0)
        && expects_body(&parts.method)
        && !parts.headers.contains_key(http::header::CONTENT_LENGTH)
    {
        text.extend_from_slice(b"content-length: 0\r\n");
    }
    end(length, text);
}

/// Writes the head of a request for another shard, with the version, the form of the target and
/// the framing that its client has sent.
pub(crate) fn write_request_unchanged(parts: &request::Parts, text: &mut BytesMut) {
    let absolute = parts.uri.authority().map(|_| parts.uri.to_string());
    let relative = parts.uri.path_and_query().map(|target| target.as_str());
    let target = absolute.as_deref().or(relative).unwrap_or("/");
    let version = match parts.version {
        Version::HTTP_10 => " HTTP/1.0\r\n",
        _ => " HTTP/1.1\r\n",
    };
    for piece in [parts.method.as_str(), " ", target, version] {
        text.extend_from_slice(piece.as_bytes());
    }
    match parts.extensions.get::<Spelling>() {
        Some(spelling) => spelling.write_lines(&parts.headers, text),
        None => parts.headers.write_lines(text),
    }
    text.extend_from_slice(b"\r\n");
}

/// Writes the head of a response. `headers` must agree with `length`.
#[inline(always)] // hops use it too, and as a call it costs each direct client
pub(crate) fn write_response(parts: &response::Parts, length: Length, text: &mut BytesMut) {
    let spelling = parts.extensions.get::<Spelling>();
    let usual = parts.status.canonical_reason().unwrap_or_default();
    let reason = spelling.and_then(|spelling| spelling.reason.as_deref());
    let (status, reason) = (parts.status.as_str(), reason.unwrap_or(usual.as_bytes()));
    for piece in [b"HTTP/1.1 ", status.as_bytes(), b" ", reason, b"\r\n"] {
        text.extend_from_slice(piece);
    }
    match spelling {
        Some(spelling) => spelling.write_lines(&parts.headers, text),
        None => parts.headers.write_lines(text),
    }
    end(length, text);
}

fn end(length: Length, text: &mut BytesMut) {
    if length == Length::Chunked {
        text.extend_from_slice(b"transfer-encoding: chunked\r\n");
    }
    text.extend_from_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    const LIMITS: HeadLimits = HeadLimits {
        bytes_max: 200,
        lines_max: 3,
        keeps_spelling: false,
    };

    type Parsed = Result<Option<(String, Headers)>, HeadError>;

    /// The start line and the headers of a request that arrives in pieces.
    fn request<'a>(pieces: impl IntoIterator<Item = &'a [u8]>) -> Parsed {
        let (mut input, mut search) = (BytesMut::new(), Search::default());
        for piece in pieces {
            input.extend_from_slice(piece);
            if let Some(parts) = parse_request(&mut input, &mut search, LIMITS)? {
                let line = format!("{} {} {:?}", parts.method, parts.uri, parts.version);
                return Ok(Some((line, parts.headers)));
            }
        }
        Ok(None)
    }

    #[test]
    fn a_head_is_the_same_wherever_its_bytes_are_split() {
        for text in [
            &b"GET /a?b=c HTTP/1.1\r\nHost: a.test\r\nX-Y:  z \r\n\r\n"[..],
            b"\r\n\r\nGET /a?b=c HTTP/1.1\r\nHost: a.test\r\nX-Y:z\r\n\r\n",
            b"GET /a?b=c HTTP/1.1\nHost: a.test\nX-Y: z\n\n",
        ] {
            let (line, headers) = request([text]).unwrap().unwrap();
            assert_eq!(line, "GET /a?b=c HTTP/1.1");
            assert_eq!(
                ["host", "x-y"].map(|name| headers.get(name).unwrap()),
                ["a.test", "z"]
            );
            for split in 0..text.len() {
                let (first, second) = text.split_at(split);
                let parsed = request([first, second]);
                assert_eq!(parsed, Ok(Some((line.clone(), headers.clone()))), "{split}");
            }
            assert_eq!(request(text.chunks(1)), Ok(Some((line, headers))));
        }
    }

    #[test]
    fn a_head_has_limits_also_while_it_arrives() {
        let long = format!("GET / HTTP/1.1\r\nX: {}", "y".repeat(LIMITS.bytes_max));
        let many = "GET / HTTP/1.1\r\n".to_owned() + &"X: y\r\n".repeat(4) + "\r\n";
        for text in [long.clone(), long + "\r\n\r\n", many] {
            assert_eq!(
                request([text.as_bytes()]),
                Err(HeadError::TooLarge),
                "{text}"
            );
            assert_eq!(
                request(text.as_bytes().chunks(1)),
                Err(HeadError::TooLarge),
                "{text}"
            );
        }
    }

    #[test]
    fn empty_lines_before_a_request_are_discarded_up_to_the_limit_of_a_head() {
        let (mut input, mut search) = (BytesMut::new(), Search::default());
        let mut skipped = 0;
        while matches!(parse_request(&mut input, &mut search, LIMITS), Ok(None)) {
            assert!(input.is_empty());
            input.extend_from_slice(b"\r\n");
            skipped += 1;
        }
        assert_eq!(skipped, 1 + LIMITS.bytes_max / 2);
    }
}
