//! Reads the ClientHello of a TLS connection, and keeps its bytes for a backend that ends the TLS connection itself.

use std::io;

use bytes::{BufMut, BytesMut};
use rustls::server::{Accepted, Acceptor};
use rustls::{Error, PeerIncompatible};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::base::cause::{ConnectionCause, ConnectionFailure};
use crate::protocol::peer_certificate::plain_reason;
use crate::protocol::tcp_socket::TcpSocket;

/// Size of a read. Nearly all ClientHellos fit. rustls buffers little more than one record of 16 KiB before it parses it.
const READ_BYTES: usize = 4096;

/// A fatal alert `unrecognized_name` (RFC 6066 section 3) as a TLS record.
const UNRECOGNIZED_NAME: [u8; 7] = [21, 3, 3, 0, 2, 2, 112];

/// A complete ClientHello.
pub(super) struct Hello {
    /// The refusal if the shard cannot end TLS for this client. The backend of a Passthrough listener may be able to.
    pub(super) accepted: Result<Accepted, Refusal>,
    /// Lower-case.
    pub(super) server_name: Option<String>,
    /// All bytes that were read from the client.
    pub(super) bytes: BytesMut,
}

/// Why the shard refuses a ClientHello.
pub(super) struct Refusal {
    error: Error,
    /// A TLS record for the client.
    alert: Vec<u8>,
}

impl Refusal {
    /// Sends the alert. Returns the failure for the log.
    pub(super) async fn send(self, stream: &mut TcpSocket) -> ConnectionFailure {
        let _ = stream.write_all(&self.alert).await;
        failure(io::Error::other(self.error))
    }
}

/// Reads until the ClientHello is complete. rustls limits its size. The caller must limit the time.
///
/// # Errors
/// If the client leaves, or sends something else; it then gets an alert.
pub(super) async fn read_hello(stream: &mut TcpSocket) -> Result<Hello, ConnectionFailure> {
    let mut acceptor = Acceptor::default();
    let mut bytes = BytesMut::with_capacity(READ_BYTES);
    loop {
        let before = bytes.len();
        bytes.reserve(READ_BYTES);
        let mut chunk = (&mut bytes).limit(READ_BYTES);
        if stream.read_buf(&mut chunk).await.map_err(failure)? == 0 {
            return Err(failure(io::ErrorKind::UnexpectedEof.into()));
        }
        let mut unread = &bytes[before..];
        while !unread.is_empty() {
            acceptor.read_tls(&mut unread).map_err(failure)?;
        }
        match acceptor.accept() {
            Ok(Some(accepted)) => {
                let hello = accepted.client_hello();
                return Ok(Hello {
                    server_name: hello.server_name().map(str::to_ascii_lowercase),
                    accepted: Ok(accepted),
                    bytes,
                });
            }
            Ok(None) => {}
            Err((error, mut record)) => {
                let mut alert = Vec::new();
                let _ = record.write_all(&mut alert); // writing to a Vec cannot fail
                let refusal = Refusal { error, alert };
                // Clients of TLS 1.0 and 1.1 do not send this extension. rustls has checked the rest of the message.
                let missing = PeerIncompatible::SignatureAlgorithmsExtensionRequired;
                if refusal.error != Error::PeerIncompatible(missing) {
                    return Err(refusal.send(stream).await);
                }
                return Ok(Hello {
                    accepted: Err(refusal),
                    server_name: server_name(&bytes),
                    bytes,
                });
            }
        }
    }
}

/// The server name in the records of a ClientHello (RFC 5246 section 7.4.1.2, RFC 6066 section 3).
fn server_name(mut records: &[u8]) -> Option<String> {
    let mut message = Vec::new();
    // Other messages can follow, and the client may not have sent all of the last record.
    while take_message(&mut &*message).is_none() {
        take(&mut records, 3)?; // type and version
        message.extend_from_slice(take_vector(&mut records, 2)?);
    }
    let hello = &mut take_message(&mut &*message)?;
    take(hello, 2 + 32)?; // version, random
    take_vector(hello, 1)?; // session ID
    take_vector(hello, 2)?; // cipher suites
    take_vector(hello, 1)?; // compression methods
    let mut extensions = take_vector(hello, 2)?;
    loop {
        let kind = take(&mut extensions, 2)?;
        let mut extension = take_vector(&mut extensions, 2)?;
        if kind == [0, 0] {
            let mut names = take_vector(&mut extension, 2)?;
            take(&mut names, 1)?; // type; there is only one
            let name = std::str::from_utf8(take_vector(&mut names, 2)?).ok()?;
            // Some clients send the final dot of a fully qualified name.
            return Some(name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase());
        }
    }
}

/// [`server_name`] must find the same name as rustls. For fuzzing.
pub(crate) fn compare_server_names(bytes: &[u8]) {
    let ours = server_name(bytes);
    let (mut acceptor, mut unread) = (Acceptor::default(), bytes);
    while !unread.is_empty() {
        if acceptor.read_tls(&mut unread).is_err() {
            return;
        }
    }
    if let Ok(Some(accepted)) = acceptor.accept()
        && let Some(name) = accepted.client_hello().server_name()
    {
        assert_eq!(ours, Some(name.to_ascii_lowercase()));
    }
}

/// Removes the first bytes.
fn take<'a>(bytes: &mut &'a [u8], count: usize) -> Option<&'a [u8]> {
    let (taken, rest) = bytes.split_at_checked(count)?;
    *bytes = rest;
    Some(taken)
}

/// Removes a handshake message, and returns its body.
fn take_message<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    take(bytes, 1)?; // type
    take_vector(bytes, 3)
}

/// Removes a value that follows its length, which is a number of `width` bytes.
fn take_vector<'a>(bytes: &mut &'a [u8], width: usize) -> Option<&'a [u8]> {
    let length = take(bytes, width)?;
    let length = length
        .iter()
        .fold(0, |sum, byte| sum << 8 | usize::from(*byte));
    take(bytes, length)
}

/// Tells the client that no listener takes its server name.
pub(super) async fn refuse_server_name(stream: &mut TcpSocket) {
    let _ = stream.write_all(&UNRECOGNIZED_NAME).await;
}

/// The failure for an error during the handshake.
pub(super) fn failure(error: io::Error) -> ConnectionFailure {
    let cause = match error.kind() {
        io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => ConnectionCause::TlsLeft,
        _ => ConnectionCause::Tls,
    };
    let reason = plain_reason(&error).or_else(|| incompatibility(&error).map(str::to_owned));
    ConnectionFailure {
        cause,
        error: Some(reason.map_or(error, io::Error::other)),
    }
}

/// What a client and a listener have not in common. rustls would print the name of a variant.
fn incompatibility(error: &io::Error) -> Option<&'static str> {
    use rustls::PeerIncompatible as Lacks;
    let rustls::Error::PeerIncompatible(lack) = error.get_ref()?.downcast_ref()? else {
        return None;
    };
    Some(match lack {
        Lacks::SupportedVersionsExtensionRequired => {
            "the client speaks at most TLS 1.2, but the ClientPolicy requires TLS 1.3"
        }
        Lacks::Tls12NotOffered | Lacks::Tls12NotOfferedOrEnabled => {
            "the client offers no TLS version that the listener allows"
        }
        Lacks::NoCipherSuitesInCommon => {
            "the client offers no cipher suite that the listener allows for its certificate"
        }
        Lacks::NoKxGroupsInCommon => "the client offers no key exchange that the listener allows",
        Lacks::NoSignatureSchemesInCommon => {
            "the client does not support the type of the certificate's key"
        }
        _ => return None,
    })
}
