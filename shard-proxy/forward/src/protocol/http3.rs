//! HTTP/3 (RFC 9114) for clients, on a QUIC connection of quinn.
//!
//! ```text
//!   task of the port     task of the connection                         its requests
//!   datagram ----------> Driver --> quinn --> Session: heads, control --> ReceivedBody
//!   socket <------------ Driver <-- quinn <------------------------------ Sender
//! ```
//! A request passes `QuicPort::dispatch`, `QuicPort::admit` for its first packet, `connection::http3::serve`, `Driver::receive`,
//! `Session::read_head`, `SharedSession::accept`, `connection::http2::stream::begin` and `request::handle`. HTTP/2 shares the last two.
//!
//! The requests write into quinn's buffers. The driver runs after them, so the responses of a round share their packets.
//!
//! The shard announces no dynamic table for QPACK, and omits server push, 0-RTT, extended CONNECT and datagrams.

mod congestion;
mod frame;
mod request_stream;
mod session;
mod uni_stream;

pub(crate) use self::congestion::Congestion;
pub(crate) use self::frame::Code;
pub(crate) use self::session::{Ended, Limits, ReceivedBody, Session, SharedSession};

/// Reads the bytes as a request stream and as a unidirectional stream. The result must not depend on how packets divide them.
pub(crate) fn fuzz(bytes: &[u8]) {
    use bytes::Bytes;
    use shard_proxy_http2::qpack;

    use self::request_stream::{Part, RequestReader};
    const SECTION_BYTES_MAX: usize = 512;
    let read = |piece_bytes: usize| {
        let pieces = || bytes.chunks(piece_bytes).map(Bytes::copy_from_slice);
        let (mut request, mut sections, mut body) = (RequestReader::default(), vec![], vec![]);
        let of_request = pieces().try_for_each(|mut piece| {
            while let Some(part) = request.next(&mut piece, SECTION_BYTES_MAX)? {
                match part {
                    Part::Data(data) => body.extend(data),
                    Part::Section(section) => sections.push(section),
                    Part::TooLarge => return Err(Code::EXCESSIVE_LOAD),
                }
            }
            Ok(())
        });
        for section in &sections {
            let _ = qpack::decode_request(section, SECTION_BYTES_MAX);
            let _ = qpack::decode_trailers(section, SECTION_BYTES_MAX);
        }
        let (mut uni, mut seen) = Default::default();
        let of_uni =
            pieces().try_for_each(|piece| uni_stream::UniReader::read(&mut uni, piece, &mut seen));
        (of_request.and(request.end()), sections, body, of_uni)
    };
    assert_eq!(read(1), read(bytes.len().max(1)));
}
