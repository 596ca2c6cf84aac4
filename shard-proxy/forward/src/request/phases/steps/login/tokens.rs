//! The responses of an issuer, and the lifetime of access tokens.

use api::ShardId;
use api_snapshot::config::OidcLogin;
use bytes::Bytes;
use serde_json::Value;
use shard_proxy_table::head::Response;

use crate::state::policy::{Tokens, unix_time};

/// The assumed lifetime of an access token without `expires_in`, seconds.
const DEFAULT_SECS: u64 = 3600;
/// A token that ends before the browser has returned to its page would cause a loop of logins.
const SECS_MIN: u64 = 2;

pub(super) fn json_of(response: &Response<Bytes>) -> Result<Value, String> {
    let status = response.status().as_u16();
    if status == 429 || status >= 500 {
        return Err(format!("the response has status {status}"));
    }
    serde_json::from_slice(response.body())
        .map_err(|_| format!("the response has status {status}, and is not JSON"))
}

/// Unix time at which a shard renews tokens: after 70% to 95% of their lifetime. Each shard has another time, so that a refresh token is
/// seldom used twice also while the shards cannot reach each other.
pub(super) fn due_at(tokens: &Tokens, shard: ShardId) -> u64 {
    let Some(refresh_token) = &tokens.refresh else {
        return tokens.expires_at;
    };
    let hash = blake3::Hasher::new()
        .update(&shard.0.to_le_bytes())
        .update(refresh_token.as_bytes())
        .finalize();
    let early_thousandths = 50 + u64::from(hash.as_bytes()[0]) % 251;
    let lifetime = tokens.expires_at.saturating_sub(tokens.issued_at);
    tokens.expires_at - (lifetime * early_thousandths).div_ceil(1000)
}

/// A member of a response of the token endpoint. An empty one counts as absent.
pub(super) fn text_in<'a>(response: &'a Value, name: &str) -> Option<&'a str> {
    response[name].as_str().filter(|text| !text.is_empty())
}

/// The access token in a response of the token endpoint, if a header can carry it.
pub(super) fn access_token_in(response: &Value) -> Option<&str> {
    text_in(response, "access_token")
        .filter(|token| token.bytes().all(|byte| byte.is_ascii_graphic()))
}

/// The tokens in a response of the token endpoint. `None` without a token that the login can use.
///
/// Only a backend needs the access token. Azure AD B2C returns none unless a scope names an API.
pub(super) fn tokens_in(response: &Value, login: &OidcLogin) -> Option<Tokens> {
    let access = access_token_in(response);
    if access.is_none() && (login.forwards_access_token || text_in(response, "id_token").is_none())
    {
        return None;
    }
    // Some issuers write the number as a string.
    let seconds_in = |name: &str| {
        let seconds = response[name].as_f64();
        let seconds = seconds.or_else(|| text_in(response, name)?.parse().ok());
        seconds.filter(|seconds| *seconds > 0.0)
    };
    let seconds = seconds_in("expires_in")
        .or_else(|| seconds_in("id_token_expires_in"))
        .map_or(DEFAULT_SECS, |seconds| u64::from(seconds as u32));
    let now = unix_time();
    Some(Tokens {
        access: access.unwrap_or_default().to_owned(),
        refresh: text_in(response, "refresh_token").map(str::to_owned),
        issued_at: now,
        expires_at: now + seconds.max(SECS_MIN),
    })
}

/// What a session stores of them. An access token can repeat hundreds of groups, and only a backend would need it.
pub(super) fn kept(mut tokens: Tokens, login: &OidcLogin) -> Tokens {
    if !login.forwards_access_token {
        tokens.access.clear();
    }
    tokens
}
