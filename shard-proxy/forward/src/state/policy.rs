//! What the steps of policies need beside their table: facts, buckets, key sets and the checks of passwords. All workers share it.
//!
//! | resource | bound | beyond it |
//! |---|---|---|
//! | buckets of rate limits | `limits.rs`, with parts for tenants | new keys share one bucket |
//! | checks of passwords | `passwords.rs`, in turns of tenants | 429 |
//! | documents of issuers | `issuer.rs`, with parts for namespaces | the least recently used one is dropped |
//! | verified credentials, decisions of authorizers | `verified.rs`, for each worker | each request is verified again |
//! | refreshes of access tokens | `refreshes.rs`, with parts for namespaces | 503 once the token has expired |
//! | callers of refreshes | `refreshes.rs`, for each Gateway | each shard calls the issuer |

mod issuer;
mod key_set;
mod limits;
mod notes;
mod passwords;
mod refreshes;
mod verified;

use std::collections::HashMap;
use std::sync::Arc;

use api::GatewayKey;
use api_snapshot::policy_facts::{DataContent, PolicyData, PolicyDataKey};
use api_snapshot::usage::{IgnoredAnswer, IssuerFailure};
use api_snapshot::{Fact, FactKey};
use api_telemetry::metrics::Sink;
use arc_swap::ArcSwap;
use bytes::Bytes;
use parking_lot::Mutex;

pub(crate) use self::issuer::{
    Content, DOCUMENT_BYTES_MAX, Discovery, Document, DocumentKey, Issuers,
};
pub(crate) use self::key_set::{Expected, KeySet, TokenError, unverified_claims};
pub(crate) use self::limits::Limits;
use self::notes::Notes;
pub(crate) use self::passwords::Passwords;
pub(crate) use self::refreshes::{Refreshed, Refreshes, Tokens};
pub(crate) use self::verified::{Verified, VerifiedCache};
use crate::base::config::ForwardConfig;
use crate::base::policy_events::Events;
use crate::state::gateway::Gateway;
use crate::upstream::Backends;

/// The Gateways that the shard serves.
pub(crate) type Gateways = Arc<Mutex<HashMap<GatewayKey, Arc<Gateway>>>>;

/// The shared state of all policies.
pub(crate) struct PolicyState {
    data: ArcSwap<imbl::HashMap<PolicyDataKey, Arc<Data>>>,
    pub(crate) limits: Arc<Limits>,
    passwords: Arc<Passwords>,
    slow_passwords: Arc<Passwords>,
    pub(crate) issuers: Issuers,
    /// One for each namespace.
    pub(crate) issuer_failures: Notes<IssuerFailure>,
    pub(crate) ignored_answers: Notes<IgnoredAnswer>,
    pub(crate) refreshes: Arc<Refreshes>,
    pub(crate) events: Arc<Events>,
    pub(crate) backends: Arc<Backends>,
}

/// A Secret or a ConfigMap, ready for requests.
pub(crate) enum Data {
    Credentials(PolicyData),
    Keys(Arc<KeySet>),
    Page(Bytes),
}

impl PolicyState {
    pub(crate) fn new(
        config: &ForwardConfig,
        backends: Arc<Backends>,
        gateways: Gateways,
    ) -> Arc<Self> {
        let events = Arc::<Events>::default();
        Arc::new(Self {
            data: ArcSwap::default(),
            limits: Limits::new(gateways, Arc::clone(&events)),
            passwords: Passwords::new(config, 4.0, Arc::clone(&events)),
            slow_passwords: Passwords::new(config, 8.0, Arc::clone(&events)),
            issuers: Issuers::new(),
            issuer_failures: Notes::default(),
            ignored_answers: Notes::default(),
            refreshes: Refreshes::new(Arc::clone(&events)),
            events,
            backends,
        })
    }

    #[cfg(test)]
    pub(crate) fn for_test(config: &ForwardConfig) -> Arc<Self> {
        let credentials = crate::protocol::credentials::Credentials::new(
            rustls::crypto::aws_lc_rs::default_provider(),
        );
        Self::new(
            config,
            Arc::new(Backends::new(config, credentials)),
            Gateways::default(),
        )
    }

    /// The queue for a hash. bcrypt above cost 12 must not delay the users of the usual hashes.
    pub(crate) fn passwords(&self, hash: &str) -> &Arc<Passwords> {
        let cost = hash
            .strip_prefix("$2")
            .and_then(|rest| rest.split('$').nth(1)?.parse::<u32>().ok());
        if cost > Some(12) {
            &self.slow_passwords
        } else {
            &self.passwords
        }
    }

    /// `None` if it is missing or unusable.
    pub(crate) fn data(&self, key: &PolicyDataKey) -> Option<Arc<Data>> {
        self.data.load().get(key).cloned()
    }

    /// Sets or removes a fact. Facts that no policy uses are ignored. One task calls this.
    pub(crate) fn set_fact(&self, key: &FactKey, fact: Option<Fact>) {
        match (key, fact) {
            (FactKey::PolicyData(key), Some(Fact::PolicyData(content))) => {
                self.set_data(key, content);
            }
            (FactKey::PolicyData(key), _) => self.set_data(key, PolicyData::Unusable),
            (FactKey::GatewaySecret(gateway), Some(Fact::GatewaySecret(secret))) => {
                self.limits.set_secret(gateway, Some(secret));
            }
            (FactKey::GatewaySecret(gateway), _) => self.limits.set_secret(gateway, None),
            (FactKey::Placement(gateway), Some(Fact::Placement(placement))) => {
                self.limits.set_placement(gateway, Some(placement));
            }
            (FactKey::Placement(gateway), _) => self.limits.set_placement(gateway, None),
            (FactKey::Peers, Some(Fact::Peers(peers))) => self.limits.set_peers(peers.0),
            (FactKey::Peers, _) => self.limits.set_peers(Vec::new()),
            _ => {}
        }
    }

    /// Credentials that were verified with the old content are verified again.
    fn set_data(&self, key: &PolicyDataKey, content: PolicyData) {
        let data = match (content, &key.content) {
            (PolicyData::Unusable, _) => None,
            (PolicyData::Text(text), DataContent::KeySet(_)) => KeySet::parse(text.as_bytes())
                .ok()
                .map(|keys| Data::Keys(Arc::new(keys))),
            (PolicyData::Text(text), _) => Some(Data::Page(text.into())),
            (credentials, _) => Some(Data::Credentials(credentials)),
        };
        let all = self.data.load();
        self.data.store(Arc::new(match data {
            Some(data) => all.update(key.clone(), Arc::new(data)),
            None => all.without(key),
        }));
    }

    pub(crate) fn collect(&self, sink: &mut dyn Sink) {
        self.events.collect(sink);
        self.limits.collect(sink);
        self.issuers.collect(sink);
    }
}

/// Seconds since the Unix epoch.
pub(crate) fn unix_time() -> u64 {
    std::time::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
}
