//! The discovery documents and key sets of issuers. Each shard fetches them when a request first needs them.
//!
//! A document is replaced only by a valid one, so an issuer that is down or answers nonsense changes nothing. Namespaces share no
//! document: through a backendRef, a tenant chooses who answers for a URL.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use api::BackendKey;
use api_telemetry::metrics::Sink;
use api_telemetry::names;
use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::key_set::KeySet;
use crate::base::policy_events::{Event, Events};
use crate::tenancy::quota::{Quota, QuotaPart};

/// Age after which the next request causes a fetch, without waiting for it.
const REFRESH_AFTER: Duration = Duration::from_secs(300);
/// Age after which requests wait for that fetch. After a quiet time, a key that the issuer has removed would otherwise pass.
const WAIT_AFTER: Duration = Duration::from_secs(600);
/// Time after a fetch that has failed, or that a token with an unknown key has caused. No fetch begins during it.
const PAUSE: Duration = Duration::from_secs(10);
/// The same while there is no document yet.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// A document that no request has used for this long is dropped.
const UNUSED_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
/// Largest response, bytes.
pub(crate) const DOCUMENT_BYTES_MAX: usize = 256 * 1024;
/// Memory of all documents, bytes.
const BYTES_MAX: usize = 64 * 1024 * 1024;
/// Memory of a document without its content.
const DOCUMENT_BYTES: usize = 2 * 1024;

/// The documents of all issuers.
pub(crate) struct Issuers {
    documents: Mutex<HashMap<DocumentKey, Arc<Document>>>,
    memory: Arc<Quota>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct DocumentKey {
    pub(crate) namespace: String,
    pub(crate) backend: Option<BackendKey>,
    pub(crate) url: String,
    pub(crate) is_discovery: bool,
}

pub(crate) struct Document {
    state: Mutex<State>,
    pub(crate) fetched: Notify,
}

struct State {
    /// With the digest of its text.
    content: Option<(blake3::Hash, Content)>,
    confirmed_at: Instant,
    used_at: Instant,
    tried_at: Option<Instant>,
    is_fetching: bool,
    has_failed: bool,
    memory: QuotaPart,
    content_bytes: usize,
}

#[derive(Clone)]
pub(crate) enum Content {
    Keys(Arc<KeySet>),
    Discovery(Arc<Discovery>),
}

/// What Shardway uses of a discovery document. Source: OpenID Connect Discovery 1.0 section 3.
pub(crate) struct Discovery {
    pub(crate) issuer: String,
    pub(crate) keys_url: String,
    pub(crate) authorization_url: Option<String>,
    pub(crate) token_url: Option<String>,
    pub(crate) userinfo_url: Option<String>,
    pub(crate) logout_url: Option<String>,
    /// Whether the token endpoint takes the secret of the client only in the body.
    pub(crate) needs_secret_in_body: bool,
}

impl Document {
    /// Returns whether the caller must begin a fetch, and whether it must wait for the end of one.
    pub(crate) fn request(&self, wants_newer: bool) -> (bool, bool) {
        let mut state = self.state.lock();
        // Requests do not wait again for an issuer that is known to be down.
        let is_outdated = state.confirmed_at.elapsed() >= WAIT_AFTER && !state.has_failed;
        let is_needed = wants_newer || is_outdated || state.content.is_none();
        let pause = match state.content {
            Some(_) => PAUSE,
            None => FIRST_PAUSE,
        };
        let must_fetch = !state.is_fetching
            && state.tried_at.is_none_or(|at| at.elapsed() >= pause)
            && (is_needed || state.confirmed_at.elapsed() >= REFRESH_AFTER);
        state.used_at = Instant::now();
        state.is_fetching |= must_fetch;
        (must_fetch, is_needed && state.is_fetching)
    }

    pub(crate) fn content(&self) -> Option<Content> {
        let state = self.state.lock();
        state.content.as_ref().map(|(_, content)| content.clone())
    }

    /// Stores the result of a fetch. `is_extra`: a token with an unknown key has caused it.
    ///
    /// # Errors
    /// The reason for which the old content stays, for the log.
    pub(crate) fn end_fetch(
        &self,
        text: Result<Bytes, String>,
        is_discovery: bool,
        is_extra: bool,
    ) -> Result<(), String> {
        let mut state = self.state.lock();
        let stored = text.and_then(|text| state.store(&text, is_discovery));
        (state.is_fetching, state.has_failed) = (false, stored.is_err());
        // A regular fetch begins no pause: the issuer can sign with a new key a moment later.
        state.tried_at = (is_extra || state.has_failed).then(Instant::now);
        stored
    }
}

impl State {
    /// An unchanged document stays, and so do the tokens that it has verified.
    fn store(&mut self, text: &[u8], is_discovery: bool) -> Result<(), String> {
        let digest = blake3::hash(text);
        if self.content.as_ref().is_none_or(|(own, _)| *own != digest) {
            let content = match is_discovery {
                true => Content::Discovery(Arc::new(Discovery::parse(text)?)),
                false => Content::Keys(Arc::new(
                    KeySet::parse(text).map_err(|mistake| format!("the response {mistake}"))?,
                )),
            };
            if !self.memory.grow(text.len()) {
                return Err("the documents of this namespace need too much memory".into());
            }
            self.memory
                .shrink(std::mem::replace(&mut self.content_bytes, text.len()));
            self.content = Some((digest, content));
        }
        self.confirmed_at = Instant::now();
        Ok(())
    }
}

impl Discovery {
    fn parse(text: &[u8]) -> Result<Self, &'static str> {
        let json: Value = serde_json::from_slice(text).map_err(|_| "the response is not JSON")?;
        let url = |name: &str| {
            let text = json[name].as_str()?;
            (text.starts_with("https://") || text.starts_with("http://")).then(|| text.to_owned())
        };
        let methods = json["token_endpoint_auth_methods_supported"].as_array();
        let has = |name: &str| methods.is_some_and(|all| all.iter().any(|method| method == name));
        Ok(Self {
            issuer: url("issuer").ok_or("the document has no issuer")?,
            keys_url: url("jwks_uri").ok_or("the document has no jwks_uri")?,
            authorization_url: url("authorization_endpoint"),
            token_url: url("token_endpoint"),
            userinfo_url: url("userinfo_endpoint"),
            logout_url: url("end_session_endpoint"),
            needs_secret_in_body: has("client_secret_post") && !has("client_secret_basic"),
        })
    }
}

impl Issuers {
    pub(super) fn new() -> Self {
        Self {
            documents: Mutex::default(),
            memory: Quota::new(BYTES_MAX),
        }
    }

    pub(crate) fn find_or_add(&self, key: &DocumentKey, events: &Events) -> Option<Arc<Document>> {
        let mut documents = self.documents.lock();
        if let Some(document) = documents.get(key) {
            return Some(Arc::clone(document));
        }
        documents.retain(|_, document| document.state.lock().used_at.elapsed() < UNUSED_MAX);
        let mut memory = self.memory.part(&key.namespace);
        // With room for the largest content, which is given back at once.
        while !memory.grow(DOCUMENT_BYTES + DOCUMENT_BYTES_MAX) {
            let own = documents
                .iter()
                .filter(|(other, _)| other.namespace == key.namespace);
            let (oldest, _) = own.min_by_key(|(_, document)| document.state.lock().used_at)?;
            let oldest = oldest.clone();
            documents.remove(&oldest);
            events.count(Event::IssuerDropped);
        }
        memory.shrink(DOCUMENT_BYTES_MAX);
        let state = State {
            content: None,
            confirmed_at: Instant::now(),
            used_at: Instant::now(),
            tried_at: None,
            is_fetching: false,
            has_failed: false,
            memory,
            content_bytes: 0,
        };
        let document = Arc::new(Document {
            state: Mutex::new(state),
            fetched: Notify::new(),
        });
        documents.insert(key.clone(), Arc::clone(&document));
        Some(document)
    }

    /// For each namespace with a failing issuer that is in use: the time since its last good response.
    pub(super) fn collect(&self, sink: &mut dyn Sink) {
        let mut ages: HashMap<String, Duration> = HashMap::new();
        for (key, document) in self.documents.lock().iter() {
            let state = document.state.lock();
            if state.has_failed && state.used_at.elapsed() < REFRESH_AFTER {
                let age = ages.entry(key.namespace.clone()).or_default();
                *age = state.confirmed_at.elapsed().max(*age);
            }
        }
        for (namespace, age) in ages {
            sink.gauge(
                names::ISSUER_STALE,
                &[("policy_namespace", &namespace)],
                age.as_secs_f64(),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_old_document_is_fetched_again_and_outlasts_an_outage() {
        let key = DocumentKey {
            namespace: "a".into(),
            backend: None,
            url: "b".into(),
            is_discovery: true,
        };
        let document = Issuers::new()
            .find_or_add(&key, &Events::default())
            .unwrap();
        let good = Ok(Bytes::from(
            r#"{"issuer": "https://a.test", "jwks_uri": "https://a.test/keys"}"#,
        ));
        let down = Err("down".to_owned());
        for (seconds, must_fetch, must_wait, response) in [
            (0, true, true, &good),
            (299, false, false, &good),
            (1, true, false, &good),
            (600, true, true, &down),
            (9, false, false, &down),
            (86_400, true, false, &down),
        ] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            assert_eq!(
                document.request(false),
                (must_fetch, must_wait),
                "{seconds}"
            );
            if must_fetch {
                assert_eq!(
                    document.end_fetch(response.clone(), true, false).is_ok(),
                    response.is_ok()
                );
            }
            assert!(document.content().is_some());
        }
    }

    #[test]
    fn a_namespace_with_many_issuers_drops_only_its_own_documents() {
        let issuers = Issuers {
            documents: Mutex::default(),
            memory: Quota::new(4 * DOCUMENT_BYTES_MAX),
        };
        let key = |namespace: &str, number: u32| DocumentKey {
            namespace: namespace.into(),
            backend: None,
            url: number.to_string(),
            is_discovery: false,
        };
        let flood = (0..300).map(|number| key("flood", number));
        for key in [key("early", 0)]
            .into_iter()
            .chain(flood)
            .chain([key("late", 0)])
        {
            assert!(issuers.find_or_add(&key, &Events::default()).is_some());
        }
        let documents = issuers.documents.lock();
        assert!(documents.len() < 140, "{}", documents.len());
        assert!(
            documents.contains_key(&key("early", 0)) && !documents.contains_key(&key("flood", 0))
        );
    }
}
