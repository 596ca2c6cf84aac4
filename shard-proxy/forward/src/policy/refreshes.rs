//! The refreshes of access tokens that run or have just ended. All workers share them.
//!
//! An issuer that rotates refresh tokens accepts each only once. So requests with the same tokens share one call, and its result stays for
//! the requests that the browser has sent before it had the new cookies.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::TenantId;
use parking_lot::Mutex;
use shard_proxy_table::step::SessionClaims;
use tokio::sync::watch;

use crate::quota::{Quota, QuotaPart};

/// Time from the start of a refresh for which its result stays.
const KEPT: Duration = Duration::from_secs(60);
/// Time from the start of a failed refresh to the next attempt.
const RETRY_AFTER: Duration = Duration::from_secs(2);
/// Memory of all results, bytes.
const BYTES_MAX: usize = 32 * 1024 * 1024;
/// Memory of an entry without its tokens.
const ENTRY_BYTES: usize = 600;

/// The tokens of a session.
pub(crate) struct Tokens {
    pub(crate) access: String,
    pub(crate) refresh: Option<String>,
    /// Unix time.
    pub(crate) issued_at: u64,
    /// Unix time at which the access token ends.
    pub(crate) expires_at: u64,
}

impl Tokens {
    /// Size of both tokens that the cookies have room for, bytes.
    pub(crate) const BYTES_MAX: usize = 8704;

    pub(crate) fn bytes(&self) -> usize {
        self.access.len() + self.refresh.as_ref().map_or(0, String::len)
    }
}

/// The result of a refresh.
#[derive(Clone)]
pub(crate) enum Refreshed {
    /// With new claims, if the issuer has sent an ID token.
    Renewed(Arc<Tokens>, Option<Arc<SessionClaims>>),
    /// Only a new login can get tokens.
    Refused,
    /// A later attempt can succeed.
    Failed,
}

pub(crate) struct Refreshes {
    entries: Mutex<HashMap<blake3::Hash, Entry>>,
    memory: Arc<Quota>,
}

struct Entry {
    result: watch::Receiver<Option<Refreshed>>,
    begun: Instant,
    memory: QuotaPart,
}

impl Refreshes {
    pub(super) fn new() -> Self {
        Self {
            entries: Mutex::default(),
            memory: Quota::new(BYTES_MAX),
        }
    }

    /// The result of the refresh with this key. `refresh` runs unless another request has begun it. `None` if the namespace has no room.
    ///
    /// Cancel safe: the refresh has its own task, because the issuer would not repeat its answer.
    pub(crate) async fn share(
        &self,
        key: blake3::Hash,
        tenant: TenantId,
        namespace: &str,
        refresh: impl Future<Output = Refreshed> + 'static,
    ) -> Option<Refreshed> {
        let mut result = {
            let mut entries = self.entries.lock();
            match entries.get(&key).filter(|entry| entry.is_current()) {
                Some(entry) => entry.result.clone(),
                None => {
                    let mut memory = self.memory.part(namespace).of_tenant(tenant);
                    memory
                        .grow(ENTRY_BYTES + Tokens::BYTES_MAX + SessionClaims::BYTES_MAX)
                        .then_some(())?;
                    let (sender, result) = watch::channel(None);
                    entries.insert(
                        key,
                        Entry {
                            result: result.clone(),
                            begun: Instant::now(),
                            memory,
                        },
                    );
                    crate::scheduler::spawn(async move {
                        sender.send_replace(Some(refresh.await));
                    });
                    result
                }
            }
        };
        let ended = result.wait_for(Option::is_some).await;
        ended.map_or(Some(Refreshed::Failed), |result| result.clone())
    }

    /// Frees old results, and the room that the others have not needed.
    pub(crate) fn sweep(&self) {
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
