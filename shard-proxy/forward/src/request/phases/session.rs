//! Session persistence (GEP-1619). The client keeps the state, so each shard can serve the next request.
//!
//! A token contains the backend, the endpoint and the time of issue. It is sealed, so a client can neither read an address nor extend a
//! session. A cookie or header can have several tokens, separated by dots: rules that use the same name keep each other's sessions.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use api_snapshot::config::SessionPersistence;
use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, Nonce, UnboundKey};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use http::header::SET_COOKIE;
use http::{HeaderName, HeaderValue};
use shard_proxy_table::head::Headers;
use shard_proxy_table::{Rule, RuleExtensions};

use crate::headers::{X_FORWARDED_PROTO, is_framing};
use crate::upstream::{BackendHandle, Endpoint, InFlight, fingerprint};

/// Tokens under one name. A new one replaces the oldest.
const TOKENS_MAX: usize = 8;
/// Three numbers and the tag of the cipher.
const SEALED_BYTES: usize = 3 * 8 + 16;
/// With a constant nonce, AES-GCM-SIV reveals only whether two tokens are equal (RFC 8452 section 9).
const NONCE: [u8; 12] = [0; 12];

type SealedToken = [u8; SEALED_BYTES];

/// The session of one request.
pub(super) struct Session {
    spec: Arc<SessionPersistence>,
    key: LessSafeKey,
    /// The valid token that the client has sent.
    received: Option<Token>,
    /// Tokens of other rules and backends, newest first.
    others: Vec<SealedToken>,
    /// Fingerprint of the backend that gets the request.
    backend: u64,
    /// Fingerprint of the endpoint of the last attempt.
    endpoint: Option<u64>,
    is_secure: bool,
}

#[derive(Clone, Copy)]
struct Token {
    backend: u64,
    endpoint: u64,
    /// Seconds since the Unix epoch.
    issued_at: u64,
}

/// Returns the position of the backend for a request, and its session. `by_weight` is the backend for a new session.
///
/// The session of a rule keeps its backend while that has a weight and endpoints. The session of a backend keeps only the endpoint.
#[inline(never)]
pub(super) fn resume_or_begin(
    rule: &Rule<BackendHandle>,
    extensions: &RuleExtensions,
    by_weight: usize,
    headers: &Headers,
) -> (usize, Option<Box<Session>>) {
    let spec = extensions
        .session
        .as_ref()
        .or(extensions.backend_sessions[by_weight].as_ref());
    let Some(mut session) = spec.and_then(|spec| Session::read(spec, headers)) else {
        return (by_weight, None);
    };
    let usable_backend = |index: usize| {
        let backend = &rule.backends[index];
        let target = backend.target.as_ref().filter(|target| {
            backend.weight > 0 && (index == by_weight || target.has_ready_endpoints())
        })?;
        // Several backendRefs can name one Service, with different filters.
        let earlier = rule.backends[..index]
            .iter()
            .flat_map(|other| &other.target);
        let occurrence = earlier.filter(|other| other.key() == target.key()).count();
        Some(fingerprint(&api_snapshot::encode(&(
            target.key(),
            occurrence,
        ))))
    };
    let token = session.received.filter(|_| extensions.session.is_some());
    let kept = token.and_then(|token| {
        (0..rule.backends.len()).find(|index| usable_backend(*index) == Some(token.backend))
    });
    let index = kept.unwrap_or(by_weight);
    session.backend = usable_backend(index).unwrap_or_default();
    session
        .received
        .take_if(|token| token.backend != session.backend);
    (index, Some(Box::new(session)))
}

impl Session {
    fn read(spec: &Arc<SessionPersistence>, headers: &Headers) -> Option<Self> {
        let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM_SIV, &spec.key).ok()?);
        let is_current = |token: &Token| {
            spec.timeout_secs
                .is_none_or(|timeout| unix_secs() <= token.issued_at.saturating_add(timeout.into()))
        };
        let (mut received, mut others) = (None, Vec::new());
        for sealed in sealed_tokens(spec, headers) {
            match Token::open(&key, sealed) {
                Some(token) => received = received.or(Some(token).filter(is_current)),
                None => others.push(sealed),
            }
        }
        Some(Self {
            spec: Arc::clone(spec),
            key,
            received,
            others,
            backend: 0,
            endpoint: None,
            is_secure: headers
                .get(&X_FORWARDED_PROTO)
                .is_some_and(|scheme| scheme == "https"),
        })
    }

    /// The endpoint of the session, for the first attempt, if it is still ready and not ejected.
    pub(super) fn take_endpoint(&self, backend: &BackendHandle) -> Option<InFlight> {
        backend.choose_pinned(self.received.filter(|_| self.endpoint.is_none())?.endpoint)
    }

    /// Records the endpoint of an attempt.
    pub(super) fn record_attempt(&mut self, endpoint: &Endpoint) {
        self.endpoint = Some(fingerprint(endpoint.label.as_bytes()));
    }

    /// Adds a token to the response, unless the client already has one for the endpoint that has responded.
    pub(super) fn set_token(&self, headers: &mut Headers) -> Option<()> {
        let endpoint = self.endpoint.filter(|endpoint| {
            self.received
                .is_none_or(|token| token.endpoint != *endpoint)
        })?;
        let new = Token {
            backend: self.backend,
            endpoint,
            issued_at: unix_secs(),
        }
        .seal(&self.key)?;
        let tokens = [&new]
            .into_iter()
            .chain(&self.others)
            .take(TOKENS_MAX)
            .map(|sealed| BASE64_URL_SAFE_NO_PAD.encode(sealed));
        let (name, value) = (&self.spec.name, Vec::from_iter(tokens).join("."));
        let Some(cookie) = &self.spec.cookie else {
            headers.insert(
                HeaderName::try_from(name)
                    .ok()
                    .filter(|name| !is_framing(name))?,
                HeaderValue::try_from(value).ok()?,
            );
            return Some(());
        };
        // With Strict, which the GEP suggests, each link from another site would replace the session, also the return from a login.
        let mut line = format!(
            "{name}={value}; Path={}; HttpOnly; SameSite=Lax",
            cookie.path
        );
        if let Some(seconds) = self.spec.timeout_secs.filter(|_| cookie.is_permanent) {
            line += &format!("; Max-Age={seconds}");
        }
        if self.is_secure {
            line += "; Secure";
        }
        headers.append(SET_COOKIE, HeaderValue::try_from(line).ok()?);
        Some(())
    }
}

fn sealed_tokens<'a>(
    spec: &'a SessionPersistence,
    headers: &'a Headers,
) -> impl Iterator<Item = SealedToken> {
    let name = if spec.cookie.is_some() {
        "cookie"
    } else {
        &spec.name
    };
    let pairs = headers
        .get_all_ignoring_case(name)
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let values = pairs.filter_map(|pair| match spec.cookie {
        Some(_) => pair
            .trim_ascii()
            .strip_prefix(spec.name.as_bytes())?
            .strip_prefix(b"="),
        None => Some(pair),
    });
    let tokens = values
        .flat_map(|value| value.split(|byte| *byte == b'.'))
        .take(TOKENS_MAX);
    tokens.filter_map(|token| BASE64_URL_SAFE_NO_PAD.decode(token).ok()?.try_into().ok())
}

impl Token {
    fn seal(self, key: &LessSafeKey) -> Option<SealedToken> {
        let mut bytes = [self.backend, self.endpoint, self.issued_at]
            .map(u64::to_be_bytes)
            .concat();
        key.seal_in_place_append_tag(Nonce::from(&NONCE), Aad::empty(), &mut bytes)
            .ok()?;
        bytes.try_into().ok()
    }

    fn open(key: &LessSafeKey, mut sealed: SealedToken) -> Option<Self> {
        let bytes = key
            .open_in_place(Nonce::from(&NONCE), Aad::empty(), &mut sealed)
            .ok()?;
        let [backend, endpoint, issued_at] =
            bytes.as_chunks().0.first_chunk()?.map(u64::from_be_bytes);
        Some(Self {
            backend,
            endpoint,
            issued_at,
        })
    }
}

fn unix_secs() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}
