//! The client: sends bytes to a proxy and reads everything that the proxy sends.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

/// Maximum time without a byte. Then the proxy waits for the rest of a request.
const QUIET_MAX: Duration = Duration::from_secs(2);

/// What a proxy sent.
pub(super) struct Answer {
    pub(super) responses: Vec<Response>,
    /// For people who look for the cause of a failure.
    pub(super) bytes: Vec<u8>,
    /// Whether the proxy closed the connection.
    pub(super) is_closed: bool,
    pub(super) is_http2: bool,
}

/// A response, also an interim one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Response {
    Status(u16),
    /// The proxy ended the HTTP/2 stream or connection instead.
    Reset,
}

/// Sends `input` in one write, and reads until the proxy closes the connection or waits for more.
pub(super) fn send(address: &str, input: &[u8]) -> io::Result<Answer> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(QUIET_MAX))?;
    // A proxy can refuse a long input before it has received all of it.
    let _ = stream.write_all(input);
    let mut bytes = Vec::new();
    // On a reset, `bytes` has what was received before.
    let end = stream.read_to_end(&mut bytes);
    let is_closed = !end.is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
    Ok(Answer::of_http1(bytes, is_closed))
}

impl Answer {
    /// Finds the responses. No body contains text that looks like the start of a response.
    pub(super) fn of_http1(bytes: Vec<u8>, is_closed: bool) -> Self {
        let text = String::from_utf8_lossy(&bytes);
        let responses = text.split("HTTP/1.").skip(1);
        let responses = responses.filter_map(|response| response.get(2..5)?.parse().ok());
        Self {
            responses: responses.map(Response::Status).collect(),
            bytes,
            is_closed,
            is_http2: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Answer, Response};

    #[test]
    fn each_response_has_a_status() {
        let bytes = b"HTTP/1.1 100 \r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\naHTTP/1.0 400 No\r\n\r\n";
        let answer = Answer::of_http1(bytes.to_vec(), true);
        assert_eq!(answer.responses, [100, 200, 400].map(Response::Status));
    }
}
