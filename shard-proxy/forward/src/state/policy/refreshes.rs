//! The refreshes of access tokens that run or have just ended. All workers share them, and the other shards can ask for them.
//!
//! An issuer that rotates refresh tokens accepts each only once. So requests with the same tokens share one call, and its result stays for
//! the requests that the browser has sent before it had the new cookies.

mod datagram;
mod peers;
mod result;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::{ShardId, TenantId};
use parking_lot::Mutex;
use shard_proxy_table::step::SessionClaims;
use tokio::sync::watch;

pub(super) use self::datagram::Question;
use self::datagram::{Answer, Ask, PIECE_BYTES};
pub(crate) use self::peers::Peers;
use self::peers::Turn;
pub(crate) use self::result::{Refreshed, Tokens};
use crate::base::policy_events::{Event, Events};
use crate::tenancy::quota::{Quota, QuotaPart};

/// Time from the start of a refresh for which its result stays.
const KEPT: Duration = Duration::from_secs(60);
/// Time from the start of a failed refresh to the next attempt.
const RETRY_AFTER: Duration = Duration::from_secs(2);
/// Memory of all results, bytes.
const BYTES_MAX: usize = 32 * 1024 * 1024;
/// Memory of an entry without its tokens.
const ENTRY_BYTES: usize = 600;
/// Refreshes of one Gateway whose callers this shard remembers as their arbiter.
const CALLERS_MAX: usize = 4096;

pub(crate) struct Refreshes {
    entries: Mutex<HashMap<blake3::Hash, Entry>>,
    /// By the names of the Gateways in datagrams.
    callers: Mutex<HashMap<u64, Callers>>,
    memory: Arc<Quota>,
    events: Arc<Events>,
}

/// For each refresh, the shard that calls the issuer, and since when.
type Callers = HashMap<blake3::Hash, (ShardId, Instant)>;

struct Entry {
    result: watch::Receiver<Option<Refreshed>>,
    /// Only its shards get the result.
    gateway: u64,
    begun: Instant,
    memory: QuotaPart,
}

impl Refreshes {
    pub(super) fn new(events: Arc<Events>) -> Arc<Self> {
        Arc::new(Self {
            entries: Mutex::default(),
            callers: Mutex::default(),
            memory: Quota::new(BYTES_MAX),
            events,
        })
    }

    /// The result of the refresh with this id. `call_issuer` runs unless another request or one of the `peers` has begun it. `None` if the namespace has no room.
    ///
    /// Cancel safe: the refresh has its own task, because the issuer would not repeat its answer.
    pub(crate) async fn share(
        self: &Arc<Self>,
        id: blake3::Hash,
        peers: Peers,
        tenant: TenantId,
        namespace: &str,
        call_issuer: impl Future<Output = Refreshed> + 'static,
    ) -> Option<Refreshed> {
        let mut result = {
            let mut entries = self.entries.lock();
            match entries.get(&id).filter(|entry| entry.is_current()) {
                Some(entry) => entry.result.clone(),
                None => {
                    let mut memory = self.memory.part(namespace).of_tenant(tenant);
                    memory
                        .grow(ENTRY_BYTES + Tokens::BYTES_MAX + SessionClaims::BYTES_MAX)
                        .then_some(())?;
                    let (sender, result) = watch::channel(None);
                    entries.insert(
                        id,
                        Entry {
                            result: result.clone(),
                            gateway: peers.gateway,
                            begun: Instant::now(),
                            memory,
                        },
                    );
                    let all = Arc::clone(self);
                    crate::tenancy::scheduler::spawn(async move {
                        sender.send_replace(Some(all.run(id, &peers, call_issuer).await));
                    });
                    result
                }
            }
        };
        let ended = result.wait_for(Option::is_some).await;
        ended.map_or(Some(Refreshed::Failed), |result| result.clone())
    }

    async fn run(
        &self,
        id: blake3::Hash,
        peers: &Peers,
        call_issuer: impl Future<Output = Refreshed>,
    ) -> Refreshed {
        if !peers.addresses.is_empty() {
            match peers
                .turn(id, |failed| {
                    self.arbitrate(peers.gateway, id, peers.own, failed)
                })
                .await
            {
                Turn::Own => {}
                Turn::Alone => self.events.count(Event::RefreshUnshared),
                Turn::Other(result) => return result,
            }
        }
        call_issuer.await
    }

    /// The datagram for another shard. `None` if its question is not signed with the key of its Gateway.
    pub(super) fn answer(
        &self,
        question: &Question,
        datagram: &[u8],
        datagram_key: &[u8; 32],
    ) -> Option<Vec<u8>> {
        question.is_signed(datagram, datagram_key).then_some(())?;
        let answer = match question.ask {
            Ask::Caller(failed) => Answer::Caller(self.arbitrate(
                question.gateway,
                question.refresh,
                question.sender,
                failed,
            )),
            Ask::Piece(number) => {
                let entries = self.entries.lock();
                let entry = entries
                    .get(&question.refresh)
                    .filter(|entry| entry.gateway == question.gateway && entry.is_current());
                let result = entry.map(|entry| entry.result.borrow().clone());
                drop(entries);
                match result {
                    None => Answer::Unknown,
                    Some(None) => Answer::Running,
                    Some(Some(result)) => {
                        let bytes = result.encode();
                        Answer::Piece(
                            bytes
                                .chunks(PIECE_BYTES)
                                .nth(number as usize)
                                .unwrap_or_default()
                                .to_vec(),
                        )
                    }
                }
            }
        };
        question.seal(&answer, datagram_key)
    }

    /// As the arbiter: the shard that calls the issuer. That is the `asking` one, unless another one was first and has not `failed`.
    fn arbitrate(
        &self,
        gateway: u64,
        id: blake3::Hash,
        asking: ShardId,
        failed: Option<ShardId>,
    ) -> ShardId {
        let mut all = self.callers.lock();
        let callers = all.entry(gateway).or_default();
        match callers.get(&id) {
            Some((first, _)) if Some(*first) != failed => return *first,
            None if callers.len() >= CALLERS_MAX => self.events.count(Event::RefreshUnshared),
            _ => _ = callers.insert(id, (asking, Instant::now())),
        }
        asking
    }

    /// Frees old results, and the room that the others have not needed.
    pub(crate) fn sweep(&self) {
        self.callers.lock().retain(|_, callers| {
            callers.retain(|_, (_, since)| since.elapsed() < KEPT);
            !callers.is_empty()
        });
        self.entries.lock().retain(|_, entry| {
            if let Some(Refreshed::Renewed(tokens, claims)) = &*entry.result.borrow() {
                let claims_bytes = claims.as_deref().map_or(0, SessionClaims::bytes);
                entry
                    .memory
                    .shrink_to(ENTRY_BYTES + tokens.bytes() + claims_bytes);
            }
            entry.is_current()
        });
    }
}

impl Entry {
    fn is_current(&self) -> bool {
        let has_failed = matches!(*self.result.borrow(), Some(Refreshed::Failed));
        self.begun.elapsed() < if has_failed { RETRY_AFTER } else { KEPT }
    }
}
