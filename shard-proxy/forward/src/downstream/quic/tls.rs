//! Chooses the TLS settings of a QUIC connection by its server name.
//!
//! quinn starts a TLS session before it has the ClientHello. A resolver of certificates would not be enough: each listener also has its own
//! validation of clients and its own ticket keys. So the session here collects the ClientHello, and only then starts one of rustls.

use std::any::Any;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use quinn_proto::crypto::rustls::QuicServerConfig;
use quinn_proto::crypto::{
    ExportKeyingMaterialError, HeaderKey, KeyPair, Keys, PacketKey, ServerConfig, Session,
    UnsupportedVersion,
};
use quinn_proto::transport_parameters::TransportParameters;
use quinn_proto::{ConnectionId, Side, TransportError, TransportErrorCode};
use rustls::AlertDescription;
use rustls::crypto::aws_lc_rs::cipher_suite::TLS13_AES_128_GCM_SHA256;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::server::{Acceptor, ResolvesServerCertUsingSni};

/// The size of a TLS record. A ClientHello with post-quantum keys has about 2 KiB.
pub(super) const HELLO_BYTES_MAX: usize = 16 * 1024;
/// The type and the version of a TLS record with a handshake message.
const RECORD_START: [u8; 3] = [22, 3, 1];
/// A transport parameter without a value (RFC 9000 section 18.2).
const DISABLE_ACTIVE_MIGRATION: [u8; 2] = [0x0c, 0];

/// Returns the settings for a lower-case server name. An error refuses the connection.
pub(crate) type Chooser = Rc<dyn Fn(Option<String>) -> Result<Arc<rustls::ServerConfig>, Refusal>>;

/// What a refused client is told.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Refusal {
    UnknownName,
    Limit,
}

thread_local! {
    /// A session must be `Send`, so it cannot hold the state of a worker.
    static CHOOSER: RefCell<Option<Chooser>> = const { RefCell::new(None) };
}

/// Runs `receive`, which passes packets to one connection. If they complete its ClientHello, `chooser` is called.
pub(crate) fn with_chooser<T>(chooser: &Chooser, receive: impl FnOnce() -> T) -> T {
    CHOOSER.set(Some(Rc::clone(chooser)));
    let result = receive();
    CHOOSER.take();
    result
}

/// The TLS of a port. Its own settings only protect the first packets, whose keys do not depend on the listener.
pub(super) struct ByServerName(QuicServerConfig);

impl ByServerName {
    pub(super) fn new() -> Option<Arc<Self>> {
        let config = rustls::ServerConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()
            .ok()?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(ResolvesServerCertUsingSni::new()));
        Some(Arc::new(Self(for_quic(Arc::new(config))?)))
    }
}

/// The first packets use AES-128 also if a policy forbids it (RFC 9001 section 5.2).
fn for_quic(config: Arc<rustls::ServerConfig>) -> Option<QuicServerConfig> {
    // quinn would panic without TLS 1.3, and a policy can change between the check of a listener and the choice of its settings.
    rustls::quic::ServerConnection::new(Arc::clone(&config), rustls::quic::Version::V1, Vec::new())
        .ok()?;
    let initial = TLS13_AES_128_GCM_SHA256.tls13()?.quic_suite()?;
    QuicServerConfig::with_initial(config, initial).ok()
}

impl ServerConfig for ByServerName {
    fn initial_keys(&self, version: u32, id: &ConnectionId) -> Result<Keys, UnsupportedVersion> {
        self.0.initial_keys(version, id)
    }

    fn retry_tag(&self, version: u32, id: &ConnectionId, packet: &[u8]) -> [u8; 16] {
        self.0.retry_tag(version, id, packet)
    }

    fn start_session(
        self: Arc<Self>,
        version: u32,
        parameters: &TransportParameters,
    ) -> Box<dyn Session> {
        Box::new(DeferredSession {
            port: self,
            version,
            parameters: without_active_migration(parameters),
            hello: Vec::new(),
            session: None,
        })
    }
}

/// Asks the client to keep its address, because a load balancer would send it to another shard.
/// quinn does so only if it also drops the packets of a client whose NAT has changed the address.
fn without_active_migration(parameters: &TransportParameters) -> TransportParameters {
    let mut encoded = DISABLE_ACTIVE_MIGRATION.to_vec();
    parameters.write(&mut encoded);
    TransportParameters::read(Side::Client, &mut &*encoded).unwrap_or(*parameters)
}

struct DeferredSession {
    port: Arc<ByServerName>,
    version: u32,
    parameters: TransportParameters,
    hello: Vec<u8>,
    /// Set from the end of the ClientHello.
    session: Option<Box<dyn Session>>,
}

impl Session for DeferredSession {
    fn read_handshake(&mut self, bytes: &[u8]) -> Result<bool, TransportError> {
        if let Some(session) = &mut self.session {
            return session.read_handshake(bytes);
        }
        self.hello.extend_from_slice(bytes);
        let Some(&[_, high, middle, low]) = self.hello.first_chunk() else {
            return Ok(false);
        };
        let length = 4 + u32::from_be_bytes([0, high, middle, low]) as usize;
        if length > HELLO_BYTES_MAX {
            return Err(alert(
                AlertDescription::RecordOverflow,
                "the ClientHello is too large",
            ));
        }
        if self.hello.len() < length {
            return Ok(false);
        }
        let hello = std::mem::take(&mut self.hello);
        let name = server_name(&hello[..length])?;
        let chosen = CHOOSER
            .take()
            .map_or(Err(Refusal::Limit), |choose| choose(name));
        let config = chosen.and_then(|config| for_quic(config).ok_or(Refusal::UnknownName));
        let session = Arc::new(config?).start_session(self.version, &self.parameters);
        self.session.insert(session).read_handshake(&hello)
    }

    #[allow(clippy::expect_used)] // quinn starts no session for a version without keys
    fn initial_keys(&self, id: &ConnectionId, _server: Side) -> Keys {
        self.port
            .initial_keys(self.version, id)
            .expect("keys for an accepted version")
    }

    fn handshake_data(&self) -> Option<Box<dyn Any>> {
        self.session.as_ref()?.handshake_data()
    }

    fn peer_identity(&self) -> Option<Box<dyn Any>> {
        self.session.as_ref()?.peer_identity()
    }

    /// Anyone can replay a request of 0-RTT.
    fn early_crypto(&self) -> Option<(Box<dyn HeaderKey>, Box<dyn PacketKey>)> {
        None
    }

    fn early_data_accepted(&self) -> Option<bool> {
        None
    }

    fn is_handshaking(&self) -> bool {
        self.session
            .as_ref()
            .is_none_or(|session| session.is_handshaking())
    }

    fn transport_parameters(&self) -> Result<Option<TransportParameters>, TransportError> {
        self.session
            .as_ref()
            .map_or(Ok(None), |session| session.transport_parameters())
    }

    fn write_handshake(&mut self, output: &mut Vec<u8>) -> Option<Keys> {
        self.session.as_mut()?.write_handshake(output)
    }

    fn next_1rtt_keys(&mut self) -> Option<KeyPair<Box<dyn PacketKey>>> {
        self.session.as_mut()?.next_1rtt_keys()
    }

    /// Only clients receive a Retry.
    fn is_valid_retry(&self, _: &ConnectionId, _: &[u8], _: &[u8]) -> bool {
        false
    }

    fn export_keying_material(
        &self,
        output: &mut [u8],
        label: &[u8],
        context: &[u8],
    ) -> Result<(), ExportKeyingMaterialError> {
        let session = self.session.as_ref().ok_or(ExportKeyingMaterialError)?;
        session.export_keying_material(output, label, context)
    }
}

/// rustls reads the name, so the listener and the certificate are chosen for the same one. QUIC has no records, so the message gets one here.
pub(super) fn server_name(hello: &[u8]) -> Result<Option<String>, TransportError> {
    let record = [
        &RECORD_START[..],
        &(hello.len() as u16).to_be_bytes(),
        hello,
    ]
    .concat();
    let (mut acceptor, mut unread) = (Acceptor::default(), &*record);
    while !unread.is_empty() && acceptor.read_tls(&mut unread).is_ok() {}
    match acceptor.accept() {
        Ok(Some(accepted)) => Ok(accepted
            .client_hello()
            .server_name()
            .map(str::to_ascii_lowercase)),
        _ => Err(alert(
            AlertDescription::DecodeError,
            "the ClientHello is malformed",
        )),
    }
}

fn alert(description: AlertDescription, reason: &str) -> TransportError {
    TransportError {
        code: TransportErrorCode::crypto(description.into()),
        frame: None,
        reason: reason.into(),
    }
}

impl From<Refusal> for TransportError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::UnknownName => alert(
                AlertDescription::UnrecognisedName,
                "no listener serves HTTP/3 for this name",
            ),
            Refusal::Limit => TransportErrorCode::CONNECTION_REFUSED.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn clients_are_asked_to_keep_their_address() {
        // `initial_max_data` is 9.
        let read = |mut bytes: &[u8]| TransportParameters::read(Side::Client, &mut bytes).unwrap();
        let changed = without_active_migration(&read(&[4, 1, 9]));
        assert_eq!(changed, read(&[4, 1, 9, 0x0c, 0]));
        assert_ne!(changed, read(&[4, 1, 9]));
    }
}
