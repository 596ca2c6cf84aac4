//! Renews the access token of a session. Source: RFC 6749 section 6.

use std::sync::Arc;

use api::ShardId;
use http::header::{CACHE_CONTROL, SET_COOKIE};
use serde_json::Value;
use shard_proxy_table::step::Identity;

use super::redeem::{Client, request_tokens};
use super::{Prepared, client};
use crate::cause::Cause;
use crate::context::Connection;
use crate::header_change::{Action, HeaderChange};
use crate::policy::{Refreshed, Tokens, unix_time};
use crate::policy_events::Event;
use crate::request::steps::issuer::Issuer;
use crate::request::steps::{Chain, Passage};

/// The assumed lifetime of an access token without `expires_in`, seconds.
const DEFAULT_SECS: u64 = 3600;
/// A token that ends before the browser has returned to its page would cause a loop of logins.
const SECS_MIN: u64 = 2;
/// Refreshes that one request follows. A browser that has missed its new cookies can find a shared result that has expired too.
const REFRESHES_MAX: usize = 4;

impl Passage<'_> {
    /// The identity of a session whose tokens are due. The response gets the new cookies. `None` if the user must log in.
    pub(super) async fn renew_session(
        &mut self,
        prepared: &Prepared<'_>,
        chain: Chain<'_>,
    ) -> Result<Option<Arc<Identity>>, Cause> {
        let Some(mut session) = prepared.session(&self.head(), chain.claim_namespaces) else {
            return Ok(None);
        };
        let Some(mut tokens) = session.tokens.clone() else {
            return Ok(Some(session.into_identity(prepared.login)));
        };
        for _ in 0..REFRESHES_MAX {
            match self.refresh(prepared, &tokens, chain.namespace).await {
                Refreshed::Renewed(renewed) => tokens = renewed,
                _ if unix_time() < tokens.expires_at => {
                    return Ok(Some(session.into_identity(prepared.login)));
                }
                Refreshed::Refused => return Ok(None),
                Refreshed::Failed => return Err(Cause::IssuerFailed),
            }
            if unix_time() < tokens.expires_at {
                session.tokens = Some(tokens);
                let cookies = prepared.token_cookies(&self.head(), &session)?;
                self.set_cookies(cookies)?;
                return Ok(Some(session.into_identity(prepared.login)));
            }
        }
        Ok(None)
    }

    async fn refresh(
        &self,
        prepared: &Prepared<'_>,
        tokens: &Tokens,
        namespace: &str,
    ) -> Refreshed {
        let (
            Connection {
                worker, gateway, ..
            },
            login,
        ) = (self.connection, prepared.login);
        let Some(refresh_token) = tokens.refresh.clone() else {
            return Refreshed::Refused;
        };
        // An issuer that does not rotate repeats the refresh token, so the time belongs to the key.
        let mut key = blake3::Hasher::new_keyed(&login.id);
        let key = key
            .update(&tokens.expires_at.to_le_bytes())
            .update(refresh_token.as_bytes())
            .finalize();
        let issuer = self.issuer(&login.namespace, login.backend.as_ref());
        let (name, data) = (login.spec.issuer.clone(), Arc::clone(&prepared.data));
        let call = Box::pin(async move {
            match client(&data) {
                Ok(client) => call_issuer(&issuer, &name, &client, refresh_token).await,
                Err(_) => Refreshed::Failed,
            }
        });
        let shared = worker
            .policies
            .refreshes
            .share(key, gateway.tenant_id(), namespace, call);
        shared.await.unwrap_or_else(|| {
            worker.policies.events.count(Event::RefreshesFull);
            Refreshed::Failed
        })
    }

    fn set_cookies(&mut self, cookies: Vec<String>) -> Result<(), Cause> {
        let cookies = cookies.into_iter().map(|cookie| (SET_COOKIE, cookie));
        // A shared cache must not give these cookies to other users.
        for (name, value) in cookies.chain([(CACHE_CONTROL, "private".into())]) {
            let value = value.try_into().map_err(|_| Cause::PolicyFailed)?;
            self.record
                .hooks
                .get_or_insert_default()
                .changes
                .push(HeaderChange {
                    action: Action::Append,
                    name,
                    value,
                });
        }
        Ok(())
    }
}

/// Unix time at which a shard renews tokens: after 70% to 95% of their lifetime. Each shard has another time, so that the browser usually
/// has the new cookies before a second shard would use the same refresh token.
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

/// The tokens in a response of the token endpoint. `None` without an access token that a header can carry.
pub(super) fn tokens_in(response: &Value) -> Option<Tokens> {
    let text = |name: &str| response[name].as_str().filter(|text| !text.is_empty());
    let access =
        text("access_token").filter(|token| token.bytes().all(|byte| byte.is_ascii_graphic()))?;
    // Some issuers write the number as a string.
    let seconds = response["expires_in"]
        .as_f64()
        .or_else(|| text("expires_in")?.parse().ok());
    let seconds = seconds
        .filter(|seconds| *seconds > 0.0)
        .map_or(DEFAULT_SECS, |seconds| u64::from(seconds as u32));
    let now = unix_time();
    Some(Tokens {
        access: access.to_owned(),
        refresh: text("refresh_token").map(str::to_owned),
        issued_at: now,
        expires_at: now + seconds.max(SECS_MIN),
    })
}

async fn call_issuer(
    issuer: &Issuer,
    name: &str,
    client: &Client<'_>,
    refresh_token: String,
) -> Refreshed {
    let Some(discovery) = issuer.discovery(name).await else {
        return Refreshed::Failed;
    };
    let form = [
        ("grant_type", "refresh_token"),
        ("refresh_token", &refresh_token),
    ];
    let response = match request_tokens(issuer, &discovery, client, &form).await {
        Ok(response) => response,
        Err(reason) => {
            issuer.report(name, &reason);
            return Refreshed::Failed;
        }
    };
    let Some(mut tokens) = tokens_in(&response) else {
        // Issuers use several errors for a refresh token that has ended. A new login resolves or reports each of them.
        if response["error"] != "invalid_grant" {
            issuer.report(
                name,
                &format!(
                    "a refresh has ended with the error {:.64?}",
                    response["error"].as_str().unwrap_or_default()
                ),
            );
        }
        return Refreshed::Refused;
    };
    tokens.refresh.get_or_insert(refresh_token);
    if tokens.bytes() > Tokens::BYTES_MAX {
        return Refreshed::Refused;
    }
    issuer.worker.policies.events.count(Event::TokenRefreshed);
    Refreshed::Renewed(Arc::new(tokens))
}
