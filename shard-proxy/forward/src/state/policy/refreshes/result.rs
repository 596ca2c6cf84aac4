//! The result of a refresh, and its form between shards.

use std::sync::Arc;

use serde_json::json;
use shard_proxy_table::step::SessionClaims;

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

impl Refreshed {
    pub(super) fn encode(&self) -> Vec<u8> {
        let fields = match self {
            Self::Renewed(tokens, claims) => {
                let claims = claims.as_ref().map(|all| json!([all.claims, all.coverage]));
                json!([
                    tokens.access,
                    tokens.refresh,
                    tokens.issued_at,
                    tokens.expires_at,
                    claims
                ])
            }
            Self::Refused => return b"refused".into(),
            Self::Failed => return b"failed".into(),
        };
        fields.to_string().into()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        Some(match bytes {
            b"refused" => Self::Refused,
            b"failed" => Self::Failed,
            _ => {
                let (access, refresh, issued_at, expires_at, claims): (_, _, _, _, Option<_>) =
                    serde_json::from_slice(bytes).ok()?;
                let claims =
                    claims.map(|(claims, coverage)| Arc::new(SessionClaims { claims, coverage }));
                Self::Renewed(
                    Arc::new(Tokens {
                        access,
                        refresh,
                        issued_at,
                        expires_at,
                    }),
                    claims,
                )
            }
        })
    }
}
