//! Seals sessions and pending logins with AES-256-GCM-SIV (RFC 8452), so that a browser can neither read nor change them.

use api_snapshot::policy_facts::GatewaySecret;
use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::rand;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};
use shard_proxy_table::step::SessionClaims;

use super::session::Session;
use crate::state::policy::Tokens;

const RANDOM_BYTES: usize = 16;

/// A login that has begun.
pub(super) struct PendingLogin {
    /// The value of the browser's cookie.
    pub(super) browser: String,
    /// The source of the nonce and of the code verifier.
    pub(super) seed: String,
    /// Unix time at which it ends.
    pub(super) until: u64,
    pub(super) restarts: u8,
    pub(super) start: StartPage,
}

/// The page at which a login has begun, and to which the browser returns.
pub(super) struct StartPage {
    /// Path and query.
    pub(super) target: String,
    /// The session must have the claims that the policies of these namespaces use.
    pub(super) claim_namespaces: Vec<String>,
}

impl PendingLogin {
    pub(super) fn nonce(&self) -> String {
        URL_SAFE_NO_PAD.encode(
            &blake3::derive_key("shardway login nonce", self.seed.as_bytes())[..RANDOM_BYTES],
        )
    }

    pub(super) fn code_verifier(&self) -> String {
        URL_SAFE_NO_PAD.encode(blake3::derive_key(
            "shardway login code verifier",
            self.seed.as_bytes(),
        ))
    }

    pub(super) fn code_challenge(&self) -> String {
        URL_SAFE_NO_PAD.encode(digest(&SHA256, self.code_verifier().as_bytes()))
    }
}

/// The key of one login on one host.
pub(super) struct Sealer(LessSafeKey);

impl Sealer {
    /// A change of the field `oidc` or of the client's secret ends all sessions. Those who can read both still lack the Gateway's secret.
    pub(super) fn new(
        gateway: &GatewaySecret,
        login: &[u8; 32],
        client_secret: &str,
        host: &str,
    ) -> Option<Self> {
        let mut hasher = blake3::Hasher::new_derive_key("shardway login");
        for part in [
            &gateway.0,
            login,
            host.as_bytes(),
            b" ",
            client_secret.as_bytes(),
        ] {
            hasher.update(part);
        }
        let key = UnboundKey::new(&AES_256_GCM_SIV, hasher.finalize().as_bytes()).ok()?;
        Some(Self(LessSafeKey::new(key)))
    }

    /// Without its tokens. A logout also works without the ID token, so that is left out if the result would exceed `bytes_max`.
    pub(super) fn seal_session(&self, session: &Session, bytes_max: usize) -> Option<String> {
        let SessionClaims { claims, coverage } = &session.claims;
        let with_id_token = session.id_token.as_ref().and_then(|token| {
            self.seal(b"session", &json!([claims, coverage, session.until, token]))
        });
        // Shards below level 4 open only the three fields.
        with_id_token
            .filter(|sealed| sealed.len() <= bytes_max)
            .or_else(|| self.seal(b"session", &json!([claims, coverage, session.until])))
    }

    pub(super) fn open_session(&self, text: &[u8]) -> Option<Session> {
        let mut fields: Vec<Value> = serde_json::from_slice(&self.open(b"session", text)?).ok()?;
        fields.resize(4, Value::Null);
        let (claims, coverage, until, id_token) = serde_json::from_value(fields.into()).ok()?;
        Some(Session {
            claims: SessionClaims { claims, coverage },
            until,
            id_token,
            tokens: None,
        })
    }

    /// They open only beside a session of the same subject.
    pub(super) fn seal_tokens(&self, tokens: &Tokens, subject: &str) -> Option<String> {
        let Tokens {
            access,
            refresh,
            issued_at,
            expires_at,
        } = tokens;
        self.seal(
            format!("tokens {subject}").as_bytes(),
            &json!([access, refresh, issued_at, expires_at]),
        )
    }

    pub(super) fn open_tokens(&self, text: &[u8], subject: &str) -> Option<Tokens> {
        let opened = self.open(format!("tokens {subject}").as_bytes(), text)?;
        let (access, refresh, issued_at, expires_at) = serde_json::from_slice(&opened).ok()?;
        Some(Tokens {
            access,
            refresh,
            issued_at,
            expires_at,
        })
    }

    pub(super) fn seal_pending(&self, pending: &PendingLogin) -> Option<String> {
        let PendingLogin {
            browser,
            seed,
            until,
            restarts,
            start,
        } = pending;
        self.seal(
            b"pending",
            &json!([
                browser,
                seed,
                until,
                restarts,
                start.target,
                start.claim_namespaces
            ]),
        )
    }

    pub(super) fn open_pending(&self, text: &str) -> Option<PendingLogin> {
        let (browser, seed, until, restarts, target, claim_namespaces) =
            serde_json::from_slice(&self.open(b"pending", text.as_bytes())?).ok()?;
        Some(PendingLogin {
            browser,
            seed,
            until,
            restarts,
            start: StartPage {
                target,
                claim_namespaces,
            },
        })
    }

    fn seal(&self, purpose: &[u8], value: &Value) -> Option<String> {
        let (mut nonce, mut bytes) = ([0; NONCE_LEN], value.to_string().into_bytes());
        rand::fill(&mut nonce).ok()?;
        self.0
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::from(purpose),
                &mut bytes,
            )
            .ok()?;
        bytes.extend(nonce);
        Some(URL_SAFE_NO_PAD.encode(bytes))
    }

    fn open(&self, purpose: &[u8], text: &[u8]) -> Option<Vec<u8>> {
        let mut bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (sealed, nonce) = bytes.split_last_chunk_mut::<NONCE_LEN>()?;
        let opened = self.0.open_in_place(
            Nonce::assume_unique_for_key(*nonce),
            Aad::from(purpose),
            sealed,
        );
        Some(opened.ok()?.to_vec())
    }
}

/// 128 random bits as text.
pub(super) fn random_text() -> Option<String> {
    let mut bytes = [0; RANDOM_BYTES];
    rand::fill(&mut bytes).ok()?;
    Some(URL_SAFE_NO_PAD.encode(bytes))
}

/// Whether [`random_text`] could have returned it.
pub(super) fn is_random_text(text: &str) -> bool {
    URL_SAFE_NO_PAD
        .decode(text)
        .is_ok_and(|bytes| bytes.len() == RANDOM_BYTES)
}
