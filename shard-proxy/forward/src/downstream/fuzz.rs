//! Entry points for fuzzing. Not part of the API.

/// Reads the server name of a ClientHello. It must be the one that rustls finds.
pub fn hello(bytes: &[u8]) {
    crate::downstream::connection::compare_server_names(bytes);
}

/// Reads the messages with which a hop between two shards begins.
pub fn hop(bytes: &[u8]) {
    crate::downstream::hop::handshake::fuzz(bytes);
}

/// Decodes and applies the answers of a processor.
pub fn processor(bytes: &[u8]) {
    crate::request::processor::fuzz(bytes);
}

/// Reads the frames and the fields of an HTTP/3 stream, and the first packet of its connection.
pub fn http3(bytes: &[u8]) {
    crate::protocol::http3::fuzz(bytes);
    crate::downstream::quic::fuzz(bytes);
}
