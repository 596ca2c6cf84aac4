//! Lets one shard of a Gateway call the issuer, and gives its result to the others.
//!
//! The key of a refresh selects an *arbiter* among the shards. The arbiter names the first shard that asks as the *caller*. The others then
//! fetch the result from the caller. A shard that reaches no peer calls the issuer itself, so that no session depends on another shard.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::{Duration, Instant};

use api::ShardId;
use tokio::net::UdpSocket;

use super::datagram::{Answer, Ask, PIECE_BYTES, Question};
use super::result::Refreshed;

/// A shard that answers none of these attempts counts as gone.
const ATTEMPTS: u32 = 4;
const ATTEMPT: Duration = Duration::from_millis(75);
/// Time between two questions to a caller that still waits for the issuer.
const POLL: Duration = Duration::from_millis(20);
/// The caller needs up to four calls of 5 s.
const WAIT_MAX: Duration = Duration::from_secs(20);
/// Arbiters and callers that a refresh tries, before it calls the issuer itself.
const ROUNDS_MAX: usize = 3;
/// Enough for the largest tokens and claims.
const PIECES_MAX: u32 = 64;

/// The shards of a Gateway.
pub(crate) struct Peers {
    pub(crate) own: ShardId,
    /// The others.
    pub(crate) addresses: Vec<(ShardId, SocketAddr)>,
    /// The name and the key of the Gateway in datagrams.
    pub(crate) gateway: u64,
    pub(crate) key: [u8; 32],
}

/// Which shard calls the issuer.
pub(super) enum Turn {
    /// This shard must call the issuer.
    Own,
    /// This shard must call the issuer without an agreement, because other shards have not answered.
    Alone,
    Other(Refreshed),
}

impl Peers {
    /// `arbitrate` is the arbiter of this shard.
    pub(super) async fn turn(
        &self,
        refresh: blake3::Hash,
        arbitrate: impl Fn(Option<ShardId>) -> ShardId,
    ) -> Turn {
        let mut arbiters = Vec::from_iter(
            self.addresses
                .iter()
                .map(|(shard, _)| *shard)
                .chain([self.own]),
        );
        arbiters.sort_by_cached_key(|shard| {
            *blake3::keyed_hash(refresh.as_bytes(), &shard.0.to_le_bytes()).as_bytes()
        });
        let (mut failed, mut own_turn) = (None, Turn::Own);
        for _ in 0..ROUNDS_MAX {
            let caller = match arbiters.last() {
                Some(arbiter) if *arbiter != self.own => {
                    self.ask(*arbiter, refresh, Ask::Caller(failed)).await
                }
                _ => Some(Answer::Caller(arbitrate(failed))),
            };
            match caller {
                Some(Answer::Caller(caller)) if caller == self.own => return own_turn,
                Some(Answer::Caller(caller)) => match self.fetch(caller, refresh).await {
                    Some(result) => return Turn::Other(result),
                    None => failed = Some(caller),
                },
                _ => (_, own_turn) = (arbiters.pop(), Turn::Alone),
            }
        }
        Turn::Alone
    }

    /// `None` if the caller is gone, or has no such refresh.
    async fn fetch(&self, caller: ShardId, refresh: blake3::Hash) -> Option<Refreshed> {
        let (begun, mut bytes, mut number) = (Instant::now(), Vec::new(), 0);
        while number < PIECES_MAX {
            match self.ask(caller, refresh, Ask::Piece(number)).await? {
                Answer::Running if begun.elapsed() >= WAIT_MAX => return Some(Refreshed::Failed),
                Answer::Running if number == 0 => tokio::time::sleep(POLL).await,
                Answer::Piece(piece) if piece.len() < PIECE_BYTES => {
                    return Refreshed::decode(&[bytes, piece].concat());
                }
                Answer::Piece(piece) => (bytes, number) = ([bytes, piece].concat(), number + 1),
                _ => return None,
            }
        }
        None
    }

    async fn ask(&self, shard: ShardId, refresh: blake3::Hash, ask: Ask) -> Option<Answer> {
        let (_, address) = self.addresses.iter().find(|(known, _)| *known == shard)?;
        let mut question = Question {
            gateway: self.gateway,
            refresh,
            sender: self.own,
            ask,
            nonce: Default::default(),
        };
        aws_lc_rs::rand::fill(&mut question.nonce).ok()?;
        let any: IpAddr = if address.is_ipv4() {
            Ipv4Addr::UNSPECIFIED.into()
        } else {
            Ipv6Addr::UNSPECIFIED.into()
        };
        let socket = UdpSocket::bind((any, 0)).await.ok()?;
        socket.connect(address).await.ok()?;
        let mut buffer = vec![0; 2 * PIECE_BYTES];
        for _ in 0..ATTEMPTS {
            socket.send(&question.signed(&self.key)).await.ok()?;
            if let Ok(length) = tokio::time::timeout(ATTEMPT, socket.recv(&mut buffer)).await
                && let Some(answer) = question.open(&mut buffer[..length.ok()?], &self.key)
            {
                return Some(answer);
            }
        }
        None
    }
}
