//! A client that sends one HTTP/2 request at a time, always with the same bytes: its frames do not depend on a library's version.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, bail};

use crate::http2::{
    ACK, DATA, END_HEADERS, END_STREAM, Frame, GOAWAY, HEADERS, PING, PREFACE, RST_STREAM,
    SETTINGS, WINDOW_UPDATE, frame, read_frame,
};

/// `:status: 200` in HPACK's static table (RFC 7541, appendix A).
const STATUS_200: u8 = 0x88;

/// A connection without TLS, opened with prior knowledge (RFC 9113, section 3.3).
pub(super) struct Http2 {
    stream: TcpStream,
    next_id: u32,
}

impl Http2 {
    pub(super) fn open(address: SocketAddr) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(address).context("connect to the shard")?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_secs(10)))?;
        let mut client = Self { stream, next_id: 1 };
        let mut hello = PREFACE.to_vec();
        hello.extend(frame(SETTINGS, 0, 0, &[]));
        // The client never sends another one: the responses of a run must fit.
        hello.extend(frame(WINDOW_UPDATE, 0, 0, &0x3fff_0000_u32.to_be_bytes()));
        client.stream.write_all(&hello)?;
        Ok(client)
    }

    /// Sends `GET /` and reads the response, which must have the status 200.
    pub(super) fn get(&mut self, host: &str) -> anyhow::Result<()> {
        let id = self.next_id;
        self.next_id += 2;
        // :method GET, :scheme http and :path / from the static table, :authority as a literal.
        let mut head = vec![0x82, 0x86, 0x84, 0x01, u8::try_from(host.len())?];
        head.extend(host.as_bytes());
        self.stream
            .write_all(&frame(HEADERS, END_STREAM | END_HEADERS, id, &head))?;
        loop {
            let Frame {
                kind,
                flags,
                stream: of,
                payload,
            } = read_frame(&mut self.stream).context("read an HTTP/2 frame")?;
            match kind {
                SETTINGS | PING if flags & ACK == 0 => {
                    let payload = if kind == PING { payload } else { Vec::new() };
                    self.stream.write_all(&frame(kind, ACK, 0, &payload))?;
                }
                HEADERS if of == id && payload.first() != Some(&STATUS_200) => {
                    bail!("the shard sent another status than 200 over HTTP/2")
                }
                RST_STREAM | GOAWAY => bail!("the shard ended the HTTP/2 stream or connection"),
                HEADERS | DATA if of == id && flags & END_STREAM != 0 => return Ok(()),
                _ => {}
            }
        }
    }
}
