//! The messages with which a hop begins. [pure]
//!
//! ```text
//!   serving shard --> greeting: "SWH", version, 16 random bytes
//!   entry shard   --> length, Header, MAC(greeting, serving shard, Header)
//!   serving shard --> length, Answer, MAC(the header's MAC, Answer)
//! ```
//! The random bytes make a recorded header useless, without a clock or a cache. The shard and its
//! address are in the MAC, so a process that has got a shard's old address cannot pass the header
//! on to a real shard. Messages are CBOR, so a later version can add fields.

use std::net::SocketAddr;

use api::{GatewayKey, ShardId};
use api_snapshot::policy_facts::GatewaySecret;
use api_snapshot::{decode, encode};
use minicbor::{Decode, Encode};

use crate::protocol::negotiated_tls::NegotiatedTls;
use crate::state::context::{Phase, PortPolicy};

const MAGIC: [u8; 3] = *b"SWH";
/// A shard greets with the highest version that it reads. It also reads all earlier ones.
const VERSION: u8 = 1;
pub(crate) const GREETING_BYTES: usize = MAGIC.len() + 1 + size_of::<Nonce>();
/// Size of a message with its length and its MAC.
pub(crate) const FRAME_BYTES_MAX: usize = 2048;
const LENGTH_BYTES: usize = 2;
/// Shards in [`Answer::NotHere`].
pub(crate) const REFERRED_MAX: usize = 16;

pub(crate) type Nonce = [u8; 16];
pub(crate) type Greeting = [u8; GREETING_BYTES];

/// The first message of the entry shard.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Header {
    /// Makes a recorded answer useless.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub(crate) nonce: Nonce,
    /// Identifies the socket of the entry shard; see [`token`].
    #[n(1)]
    pub(crate) token: u64,
    /// The phase of that socket.
    #[n(2)]
    pub(crate) phase: Phase,
    /// `None` for a notice, which only announces the phase.
    #[n(3)]
    pub(crate) client: Option<PassedClient>,
}

/// A client of a member.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PassedClient {
    #[n(0)]
    pub(crate) port: EntryPort,
    #[n(1)]
    pub(crate) member: GatewayKey,
    /// The server name, or the host of the first request.
    #[n(2)]
    pub(crate) host: String,
    /// The peer of the entry shard's socket.
    #[n(3)]
    pub(crate) peer: SocketAddr,
    /// The client and the destination port in the PROXY header of that peer.
    #[n(4)]
    pub(crate) proxied: Option<(SocketAddr, u16)>,
    /// Whether no other shard is left to try, so that a draining shard must accept it.
    #[n(5)]
    pub(crate) is_last_resort: bool,
    /// The handshake of the client, if the shard that opens the hop has ended its TLS. The hop then
    /// carries requests, within [TLS of its own](super::encryption).
    #[n(6)]
    pub(crate) decrypted: Option<NegotiatedTls>,
}

/// The port at which a client has arrived. The serving shard may not have the front's table.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct EntryPort {
    #[n(0)]
    pub(crate) front: GatewayKey,
    /// The address to which the client has connected.
    #[n(1)]
    pub(crate) address: SocketAddr,
    #[n(2)]
    pub(crate) listener_port: u16,
    #[n(3)]
    pub(crate) public_port: u16,
    #[n(4)]
    pub(crate) is_tls: bool,
    /// The port in `Alt-Svc`.
    #[n(5)]
    pub(crate) http3_port: Option<u16>,
    #[n(6)]
    pub(crate) policy: Option<PortPolicy>,
}

/// The serving shard's answer to a [`Header`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Answer {
    /// The bytes of the client can follow.
    #[n(0)]
    Accepted {
        #[n(0)]
        zone: Option<String>,
        /// Whether the listener carries another protocol than HTTP.
        #[n(1)]
        is_tunnel: bool,
    },
    /// This shard does not serve the name for that member. Its directory has these shards.
    #[n(1)]
    NotHere(#[n(0)] Vec<ShardId>),
    #[n(2)]
    Draining,
    /// It has reached a limit for connections.
    #[n(3)]
    Full,
    /// The answer to a notice.
    #[n(4)]
    Noted,
}

/// A message is malformed, too long or not authentic.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Invalid;

/// What a MAC covers beside its message.
#[derive(Clone, Copy)]
pub(crate) struct Context([u8; 32]);

/// A message whose MAC is not checked yet.
pub(crate) struct Frame<'a> {
    message: &'a [u8],
    mac: &'a [u8; blake3::OUT_LEN],
}

pub(crate) fn greeting(nonce: Nonce) -> Greeting {
    let mut bytes = [VERSION; GREETING_BYTES];
    bytes[..MAGIC.len()].copy_from_slice(&MAGIC);
    bytes[MAGIC.len() + 1..].copy_from_slice(&nonce);
    bytes
}

pub(crate) fn is_greeting(bytes: &Greeting) -> bool {
    bytes.starts_with(&MAGIC) && bytes[MAGIC.len()] >= VERSION
}

/// Returns the token of a socket with this random number, for the hops with one secret.
///
/// The serving shard checks notices with the first secret that it has seen for a token. A socket
/// can outlast that secret, because a front that is sharded again gets another one.
pub(crate) fn token(socket: u64, secret: &GatewaySecret) -> u64 {
    let mut hasher = blake3::Hasher::new_derive_key("shardway hop token");
    hasher.update(&secret.0).update(&socket.to_be_bytes());
    let [a, b, c, d, e, f, g, h, ..] = *hasher.finalize().as_bytes();
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

impl Context {
    /// The context of a header for the shard with this address in the fact `Peers`.
    pub(crate) fn of_header(greeting: &Greeting, shard: ShardId, address: SocketAddr) -> Self {
        // The secret also authenticates other messages, which must never be valid here.
        let mut hasher = blake3::Hasher::new();
        hasher.update(b"shardway hop header").update(greeting);
        hasher.update(&encode(&(shard, address.ip(), address.port())));
        Self(hasher.finalize().into())
    }

    /// Returns the frame of a message, and the context of the answer to it.
    pub(crate) fn seal(self, secret: &GatewaySecret, message: &impl Encode<()>) -> (Vec<u8>, Self) {
        let message = encode(message);
        let mac = self.mac(secret, &message);
        // A receiver refuses a longer one.
        let length = u16::try_from(message.len()).unwrap_or(u16::MAX);
        let frame = [&length.to_be_bytes()[..], &message, mac.as_bytes()].concat();
        (frame, Self(mac.into()))
    }

    fn mac(self, secret: &GatewaySecret, message: &[u8]) -> blake3::Hash {
        let mut hasher = blake3::Hasher::new_keyed(&secret.0);
        hasher.update(&self.0).update(message).finalize()
    }
}

impl<'a> Frame<'a> {
    /// `None` if the frame is not complete. Nothing may follow it, because each side waits.
    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Option<Self>, Invalid> {
        let Some((length, rest)) = bytes.split_first_chunk::<LENGTH_BYTES>() else {
            return Ok(None);
        };
        let length = usize::from(u16::from_be_bytes(*length)) + blake3::OUT_LEN;
        if LENGTH_BYTES + length > FRAME_BYTES_MAX || rest.len() > length {
            return Err(Invalid);
        }
        let parts = rest.split_last_chunk().filter(|_| rest.len() == length);
        Ok(parts.map(|(message, mac)| Self { message, mac }))
    }

    /// Returns the message if its MAC is valid, with its secret and the context of the answer.
    /// `secret_for` gets the message before that check.
    pub(crate) fn open<T: Decode<'a, ()>>(
        &self,
        context: Context,
        secret_for: impl FnOnce(&T) -> Option<GatewaySecret>,
    ) -> Result<(T, GatewaySecret, Context), Invalid> {
        let message = decode("hop message", self.message).map_err(|_| Invalid)?;
        let secret = secret_for(&message).ok_or(Invalid)?;
        // This comparison takes constant time.
        if context.mac(&secret, self.message) != *self.mac {
            return Err(Invalid);
        }
        Ok((message, secret, Context(*self.mac)))
    }
}

/// Reads bytes as a frame and as each message. No input is authentic.
pub(crate) fn fuzz(bytes: &[u8]) {
    let (context, secret) = (Context([0; 32]), GatewaySecret([1; 32]));
    if let Ok(Some(frame)) = Frame::parse(bytes) {
        assert!(frame.open::<Header>(context, |_| Some(secret)).is_err());
        assert!(frame.open::<Answer>(context, |_| Some(secret)).is_err());
    }
    if let Ok(header) = decode::<Header>("hop message", bytes) {
        assert_eq!(decode("hop message", &encode(&header)).ok(), Some(header));
    }
}

#[cfg(test)]
mod tests {
    use api_snapshot::config::{ClientLimits, ClientTimeouts, EarlyHints, HeaderCase};

    use super::*;

    const SECRET: GatewaySecret = GatewaySecret([7; 32]);

    fn context(nonce: u8, shard: u32, port: u16) -> Context {
        let address = ([10, 0, 0, 1], port).into();
        Context::of_header(&greeting([nonce; 16]), ShardId(shard), address)
    }

    /// It has the longest names.
    fn header() -> Header {
        let address = SocketAddr::from(([0xffff; 8], u16::MAX));
        let key = GatewayKey::new(&"n".repeat(63), &"g".repeat(300));
        let port = EntryPort {
            front: key.clone(),
            address,
            listener_port: 443,
            public_port: 10443,
            is_tls: true,
            http3_port: Some(443),
            policy: Some(PortPolicy {
                timeouts: ClientTimeouts {
                    idle_ms: Some(u64::MAX),
                    ..ClientTimeouts::default()
                },
                limits: ClientLimits {
                    connections_per_client: Some(u32::MAX),
                    ..ClientLimits::default()
                },
                early_hints: EarlyHints::Http2,
                header_case: HeaderCase::Preserve,
            }),
        };
        Header {
            nonce: [3; 16],
            token: u64::MAX,
            phase: Phase::Draining,
            client: Some(PassedClient {
                port,
                member: key,
                host: "h".repeat(253),
                peer: address,
                proxied: Some((address, 443)),
                is_last_resort: false,
                decrypted: None,
            }),
        }
    }

    fn open(bytes: &[u8], context: Context, secret: GatewaySecret) -> Option<Header> {
        let opened = Frame::parse(bytes).ok()??.open(context, |_| Some(secret));
        opened.ok().map(|(header, ..)| header)
    }

    #[test]
    fn a_header_is_valid_only_for_its_secret_its_greeting_and_its_shard() {
        let (bytes, _) = context(1, 1, 1).seal(&SECRET, &header());
        assert_eq!(open(&bytes, context(1, 1, 1), SECRET), Some(header()));
        assert_eq!(open(&bytes, context(1, 1, 1), GatewaySecret([8; 32])), None);
        for other in [context(2, 1, 1), context(1, 2, 1), context(1, 1, 2)] {
            assert_eq!(open(&bytes, other, SECRET), None);
        }
    }

    #[test]
    fn each_changed_byte_is_noticed_and_each_prefix_is_incomplete() {
        let (bytes, _) = context(1, 1, 1).seal(&SECRET, &header());
        for at in 0..bytes.len() {
            assert!(matches!(Frame::parse(&bytes[..at]), Ok(None)), "{at}");
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(open(&changed, context(1, 1, 1), SECRET), None, "{at}");
            fuzz(&changed[LENGTH_BYTES..]);
        }
        assert!(Frame::parse(&[&bytes[..], b"x"].concat()).is_err());
        assert!(Frame::parse(&[0xff, 0xff]).is_err());
    }

    /// During an upgrade, shards of two releases pass clients on to each other.
    #[test]
    fn the_bytes_of_the_first_version_do_not_change() {
        let (mut bytes, context) = context(1, 1, 1).seal(&SECRET, &header());
        for answer in [
            Answer::Accepted {
                zone: Some("a".into()),
                is_tunnel: true,
            },
            Answer::NotHere(vec![ShardId(2)]),
            Answer::Draining,
            Answer::Full,
            Answer::Noted,
        ] {
            bytes.extend(context.seal(&SECRET, &answer).0);
        }
        assert_eq!(&blake3::hash(&bytes).to_hex()[..16], "677dadffb1e30ac2");
    }

    #[test]
    fn an_answer_is_valid_only_for_its_header() {
        let of_header = |header| context(1, 1, 1).seal(&SECRET, &header).1;
        let (bytes, _) = of_header(header()).seal(&SECRET, &Answer::Full);
        let is_valid = |context| {
            let frame = Frame::parse(&bytes).ok().flatten();
            frame.is_some_and(|frame| frame.open::<Answer>(context, |_| Some(SECRET)).is_ok())
        };
        assert!(is_valid(of_header(header())));
        assert!(!is_valid(of_header(Header {
            nonce: [4; 16],
            ..header()
        })));
    }
}
