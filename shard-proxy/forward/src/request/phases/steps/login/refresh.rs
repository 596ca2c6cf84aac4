//! Renews the access token and the claims of a session. Source: RFC 6749 section 6, OpenID Connect Core 1.0 section 12.2.

use std::sync::Arc;

use http::header::{CACHE_CONTROL, SET_COOKIE};
use serde_json::{Value, json};
use shard_proxy_table::step::{Identity, SessionClaims, WantedClaims};

use super::failure::IssuerError;
use super::redeem::request_tokens;
use super::session::{Session, covers};
use super::tokens::{access_token_in, kept, text_in, tokens_in};
use super::user::{Fault, UserSource};
use super::{PreparedLogin, client};
use crate::GatewayTable;
use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::header_change::{Action, HeaderChange};
use crate::request::phases::steps::issuer::Issuer;
use crate::request::phases::steps::{Chain, Passage};
use crate::state::context::Connection;
use crate::state::policy::{Data, Refreshed, Tokens, unix_time};

/// Refreshes that one request follows. A browser that has missed its new cookies can find a shared result that has expired too.
const REFRESHES_MAX: usize = 4;

impl Passage<'_> {
    /// The identity of a session whose tokens are due. The response gets the new cookies. `None` if the user must log in.
    pub(super) async fn renew_session(
        &mut self,
        prepared: &PreparedLogin<'_>,
        chain: Chain<'_>,
    ) -> Result<Option<Arc<Identity>>, Cause> {
        let Some(mut session) = prepared.session_for(&self.head(), chain) else {
            return Ok(None);
        };
        let Some(mut tokens) = session.tokens.clone() else {
            return Ok(Some(session.into_identity(prepared.login)));
        };
        for _ in 0..REFRESHES_MAX {
            match self.refresh(prepared, &session, &tokens, chain).await {
                Refreshed::Renewed(renewed, claims) => {
                    tokens = renewed;
                    session.claims = claims.map_or(session.claims, Arc::unwrap_or_clone);
                }
                _ if unix_time() < tokens.expires_at => {
                    return Ok(Some(session.into_identity(prepared.login)));
                }
                Refreshed::Refused => return Ok(None),
                Refreshed::Failed => return Err(Cause::IssuerFailed),
            }
            if unix_time() < tokens.expires_at {
                session.set_tokens(tokens);
                let cookies = prepared.session_cookies(&self.head(), &session)?;
                self.set_cookies(cookies)?;
                // A request for another rule can have chosen the claims.
                let is_covered = covers(
                    prepared.logins,
                    &session.claims.coverage,
                    chain,
                    &self.head(),
                );
                return Ok(is_covered.then(|| session.into_identity(prepared.login)));
            }
        }
        Ok(None)
    }

    async fn refresh(
        &self,
        prepared: &PreparedLogin<'_>,
        session: &Session,
        tokens: &Tokens,
        chain: Chain<'_>,
    ) -> Refreshed {
        let (Connection { worker, queue, .. }, login) = (self.connection, prepared.login);
        let Some(refresh_token) = tokens.refresh.clone() else {
            return Refreshed::Refused;
        };
        let Some(peers) = worker
            .policies
            .limits
            .peers(&self.connection.gateway.key, worker.config.shard)
        else {
            return Refreshed::Failed;
        };
        // An issuer that does not rotate repeats the refresh token, so the time belongs to the key.
        let mut key = blake3::Hasher::new_keyed(&login.id);
        let key = key
            .update(&tokens.expires_at.to_le_bytes())
            .update(refresh_token.as_bytes())
            .finalize();
        let covered = prepared.logins.covered_namespaces(&session.claims.coverage);
        let refresh = Refresh {
            issuer: self.issuer(&login.namespace, login.backend.as_ref()),
            table: self.connection.gateway.table.load_full(),
            tag: login.tag.clone(),
            id: login.id,
            data: Arc::clone(&prepared.data),
            old_claims: session.claims.claims.clone().into(),
            namespaces: covered.chain(chain.claim_namespaces).cloned().collect(),
        };
        let call = Box::pin(async move {
            refresh
                .call(refresh_token)
                .await
                .unwrap_or(Refreshed::Failed)
        });
        let shared = worker.policies.refreshes.share(
            key,
            peers,
            queue.tenant.id.clone(),
            chain.namespace,
            call,
        );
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

/// What a refresh needs. It has its own task, so it can outlive the request.
struct Refresh {
    issuer: Issuer,
    table: Arc<GatewayTable>,
    /// The tag and the id of the login.
    tag: String,
    id: [u8; 32],
    data: Arc<Data>,
    old_claims: Value,
    /// The new claims must cover them.
    namespaces: Vec<String>,
}

impl Refresh {
    /// The claims after a refresh with this response. `None` if the old ones stay.
    async fn new_claims(
        &self,
        source: UserSource<'_>,
        response: &Value,
        wanted: &WantedClaims<'_>,
    ) -> Result<Option<Value>, Fault> {
        let access_token = access_token_in(response);
        let Some(id_token) = text_in(response, "id_token") else {
            return self.user_info_alone(source, access_token, wanted).await;
        };
        let mut all = source.id_token(id_token).await?;
        if all["sub"] != self.old_claims["sub"] {
            return Err(Fault::Invalid(
                "a refresh has returned the ID token of another user",
            ));
        }
        // A refreshed token need not repeat a claim. Only UserInfo or a new login shows whether the user still has it.
        let has_user_info = source.discovery.userinfo_url.is_some() && access_token.is_some();
        if !has_user_info && wanted.lacks_any_of(&self.old_claims, &all) {
            return Err(Fault::Invalid(
                "a refreshed ID token lacks a claim, so its user logs in again",
            ));
        }
        source.add_user_info(access_token, wanted, &mut all).await?;
        Ok(Some(all))
    }

    /// The claims after a refresh without an ID token. A claim that UserInfo lacks is unknown, because
    /// the issuer may put it only into ID tokens.
    async fn user_info_alone(
        &self,
        source: UserSource<'_>,
        access_token: Option<&str>,
        wanted: &WantedClaims<'_>,
    ) -> Result<Option<Value>, Fault> {
        let mut all = json!({"sub": self.old_claims["sub"]});
        source.add_user_info(access_token, wanted, &mut all).await?;
        if !wanted.lacks_any_of(&self.old_claims, &all) && !wanted.lacks_denied(&all) {
            Ok(Some(all))
        } else if source.login.options.refreshes_claims {
            Err(Fault::Invalid(
                "a refresh has returned no ID token, and UserInfo does not have all claims, so its user logs in again",
            ))
        } else {
            // `forwardAccessToken` alone does not ask for fresh claims at the price of a login.
            Ok(None)
        }
    }

    /// `None` if a later attempt can succeed.
    async fn call(&self, refresh_token: String) -> Option<Refreshed> {
        let (issuer, logins) = (&self.issuer, self.table.logins()?);
        let login = logins.get(&self.tag).filter(|login| login.id == self.id)?;
        let client = client(login, &self.data).ok()?;
        let report = |reason: &str| issuer.report(&login.spec.issuer, reason);
        let discovery = issuer.endpoints(&login.spec).await?;
        let form = [
            ("grant_type", "refresh_token"),
            ("refresh_token", &refresh_token),
        ];
        let response: Value = request_tokens(issuer, &discovery, &client, &form)
            .await
            .inspect_err(|reason| report(reason))
            .ok()?;
        let Some(mut tokens) = tokens_in(&response, &login.spec) else {
            // Issuers use several errors for a refresh token that has ended. A new login resolves or reports each of them.
            if response["error"] != "invalid_grant" {
                let error = IssuerError::of_response(&response, &[client.secret, &refresh_token]);
                report(&error.reason("a refresh has ended"));
            }
            return Some(Refreshed::Refused);
        };
        tokens.refresh.get_or_insert(refresh_token);
        let source = UserSource {
            issuer,
            discovery: &discovery,
            login: &login.spec,
            client_id: client.id,
        };
        // The issuer may not accept the old refresh token again. So if the new claims are not available, the old ones stay.
        let wanted = logins.wanted_claims(login, &self.namespaces);
        let claims = match self.new_claims(source, &response, &wanted).await {
            Ok(all) => all.map(|all| wanted.select(&all)),
            Err(Fault::Unavailable(reason)) => {
                report(&reason);
                None
            }
            Err(Fault::Invalid(reason)) => {
                report(reason);
                return Some(Refreshed::Refused);
            }
        };
        let tokens = kept(tokens, &login.spec);
        if tokens.bytes() > Tokens::BYTES_MAX
            || claims
                .as_ref()
                .is_some_and(|claims| claims.bytes() > SessionClaims::BYTES_MAX)
        {
            return Some(Refreshed::Refused);
        }
        issuer.worker.policies.events.count(Event::TokenRefreshed);
        Some(Refreshed::Renewed(Arc::new(tokens), claims.map(Arc::new)))
    }
}
