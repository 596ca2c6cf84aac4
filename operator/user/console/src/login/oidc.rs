//! The authorization code flow with PKCE, and the refresh of its ID token. Source: OpenID Connect Core 1.0, sections 3.1 and 12; RFC 7636.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use api_admin::ErrorCode;
use api_telemetry::task;
use axum::extract::{RawQuery, State};
use axum::response::Redirect;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, Uri};
use operator_client::with_query;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};
use tokio::sync::OnceCell;

use super::cookie::{self, PENDING_LOGIN, SESSION, random};
use super::issuer::{Issuer, Tokens};
use super::{Login, Refresh, SESSION_SECONDS, Session, Shared, now};
use crate::api_server::Token;
use crate::config::OidcConfig;
use crate::failure::{Failure, Result};
use crate::hosts;
use crate::metrics::{Limit, Metrics};

pub(super) const CALLBACK: &str = "/oauth2/callback";
/// Time for a user at the issuer, seconds.
const LOGIN_SECONDS: u64 = 600;
/// The characters of `state` in the name of its cookie. Each tab has its own cookie.
const ID_LENGTH: usize = 8;
/// How long the result of a refresh serves the requests that still have the old cookie; after a failure, it is the pause. An issuer accepts a rotating token only once.
const REFRESH_AGE_MAX: Duration = Duration::from_secs(30);
const REFRESHES_MAX: usize = 128;

/// The result of a refresh, with the time at which it began.
type SharedRefresh = (Instant, Arc<OnceCell<Result<Session>>>);

pub(super) struct Oidc {
    issuer: Issuer,
    redirect_uri: String,
    /// By the digest of the old ID token.
    refreshes: parking_lot::Mutex<HashMap<[u8; 32], SharedRefresh>>,
    metrics: Arc<Metrics>,
}

/// The content of the cookie during a login.
#[derive(Serialize, Deserialize)]
struct Pending {
    state: String,
    nonce: String,
    verifier: String,
    next: String,
    ends_at: u64,
}

/// Why a login has failed: the code for the page, and the cause for the log.
type Refusal = (&'static str, String);

impl Oidc {
    pub(super) fn new(
        config: OidcConfig,
        url: Option<&Uri>,
        metrics: &Arc<Metrics>,
    ) -> anyhow::Result<Self> {
        let url =
            url.context("--oidc-issuer needs --url, the address to which the issuer returns")?;
        Ok(Self {
            issuer: Issuer::new(config)?,
            redirect_uri: format!("{}{CALLBACK}", hosts::origin(url)),
            refreshes: parking_lot::Mutex::default(),
            metrics: Arc::clone(metrics),
        })
    }

    /// The session with a new ID token. Parallel requests share one call.
    pub(super) async fn refresh(self: &Arc<Self>, old: &Session) -> Result<Session> {
        let shared = {
            let mut refreshes = self.refreshes.lock();
            refreshes.retain(|_, (began, _)| began.elapsed() < REFRESH_AGE_MAX);
            let digest = Sha256::digest(&old.token).into();
            if refreshes.len() >= REFRESHES_MAX && !refreshes.contains_key(&digest) {
                self.metrics.reached(Limit::Refreshes);
                return Err(Failure::unavailable(
                    "too many sessions are being refreshed; try again",
                ));
            }
            Arc::clone(
                &refreshes
                    .entry(digest)
                    .or_insert_with(|| (Instant::now(), Arc::default()))
                    .1,
            )
        };
        let (own, old) = (Arc::clone(self), old.clone());
        let refresh = async move || {
            let token = old.refresh.as_ref().map_or("", |refresh| &refresh.token);
            let mut tokens = own
                .issuer
                .tokens(&[("grant_type", "refresh_token"), ("refresh_token", token)])
                .await?;
            tokens.refresh_token.get_or_insert_with(|| token.to_owned());
            Ok(session(tokens, old.ends_at))
        };
        // In its own task: if the tab closed during the call, the issuer would have spent the old token, and nobody would have the new one.
        let result = task::spawn("refresh", async move {
            shared.get_or_init(refresh).await.clone()
        });
        let result = result.await.ok().flatten();
        result.unwrap_or_else(|| Err(Failure::unavailable("the refresh was interrupted")))
    }

    async fn authorization_url(&self, pending: &Pending) -> Result<String> {
        let (discovery, config) = (self.issuer.discovery().await?, &self.issuer.config);
        // Google refuses a login with this scope. Many issuers accept others that they do not list.
        let is_accepted = |scope: &&str| {
            let supported = discovery.scopes_supported.as_ref();
            *scope != "offline_access"
                || supported.is_none_or(|all| all.iter().any(|own| own == scope))
        };
        let scopes = config
            .scopes
            .iter()
            .map(String::as_str)
            .filter(|scope| *scope != "openid");
        let scopes =
            Vec::from_iter(["openid"].into_iter().chain(scopes.filter(is_accepted))).join(" ");
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(&pending.verifier));
        let parameters = [
            ("response_type", "code"),
            ("client_id", &config.client_id),
            ("redirect_uri", &self.redirect_uri),
            ("scope", &scopes),
            ("state", &pending.state),
            ("nonce", &pending.nonce),
            ("code_challenge", &challenge),
            ("code_challenge_method", "S256"),
        ];
        let further = config
            .parameters
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()));
        Ok(with_query(
            &discovery.authorization_endpoint,
            parameters.into_iter().chain(further),
        ))
    }

    /// The token comes from the issuer through TLS, and the API server checks its signature and its times.
    async fn redeem(&self, code: &str, pending: &Pending) -> Result<Session> {
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &self.redirect_uri),
            ("code_verifier", &pending.verifier),
        ];
        let tokens = self.issuer.tokens(&grant).await?;
        let (claims, id) = (
            claims(&tokens.id_token),
            self.issuer.config.client_id.as_str(),
        );
        let is_for_console = claims["aud"] == id
            || claims["aud"]
                .as_array()
                .is_some_and(|all| all.iter().any(|own| own == id));
        match is_for_console
            && claims["nonce"] == pending.nonce
            && claims["iss"] == self.issuer.discovery().await?.issuer
        {
            true => Ok(session(tokens, now() + SESSION_SECONDS)),
            false => Err(Failure::unauthenticated(
                "the ID token has another issuer, audience or nonce",
            )),
        }
    }
}

pub(super) async fn start(
    State(state): State<Shared>,
    RawQuery(query): RawQuery,
    request: HeaderMap,
) -> Result<(HeaderMap, Redirect)> {
    let (login, oidc) = configured(&state)?;
    let pending = Pending {
        state: random(),
        nonce: random(),
        verifier: random(),
        next: parameter(query.as_deref(), "next")
            .filter(|next| is_own_path(next))
            .unwrap_or_else(|| "/".into()),
        ends_at: now() + LOGIN_SECONDS,
    };
    let mut response = HeaderMap::new();
    let url = match oidc.authorization_url(&pending).await {
        Ok(url) => url,
        Err(failure) => return Ok((response, refuse(("issuer", failure.to_string())))),
    };
    login.cookies.set(
        &PENDING_LOGIN,
        &pending.state[..ID_LENGTH],
        &pending,
        &request,
        &mut response,
    )?;
    Ok((response, Redirect::to(&url)))
}

/// A failure ends at the login page, which waits for a click. So a login cannot loop.
pub(super) async fn callback(
    State(state): State<Shared>,
    RawQuery(query): RawQuery,
    request: HeaderMap,
) -> Result<(HeaderMap, Redirect)> {
    let (login, oidc) = configured(&state)?;
    let parameter = |name| parameter(query.as_deref(), name);
    let (returned, mut response) = (parameter("state").unwrap_or_default(), HeaderMap::new());
    let id = returned.get(..ID_LENGTH).unwrap_or_default();
    let pending = login.cookies.open::<Pending>(&PENDING_LOGIN, id, &request);
    let Some(pending) = pending.filter(|pending| {
        pending.state == returned && super::is_running(pending.ends_at, LOGIN_SECONDS)
    }) else {
        return Ok((
            response,
            refuse(("expired", "the browser has no cookie of this login".into())),
        ));
    };
    cookie::remove(&PENDING_LOGIN, id, &request, &mut response);
    let finish = async {
        let code =
            parameter("code").ok_or_else(|| ("denied", parameter("error").unwrap_or_default()))?;
        let session = oidc
            .redeem(&code, &pending)
            .await
            .map_err(|failure| ("issuer", failure.to_string()))?;
        let rejected = |failure: Failure| {
            (
                if failure.is(ErrorCode::Unavailable) {
                    "cluster"
                } else {
                    "rejected"
                },
                failure.to_string(),
            )
        };
        let user = state
            .access
            .user(Some(Token::new(&session.token).map_err(rejected)?), None)
            .await
            .map_err(rejected)?;
        tracing::info!(user = user.name, "login at the issuer");
        login
            .cookies
            .set(&SESSION, "", &session, &request, &mut response)
            .map_err(rejected)
    };
    let redirect = finish
        .await
        .map_or_else(refuse, |()| Redirect::to(&pending.next));
    Ok((response, redirect))
}

fn configured(state: &Shared) -> Result<(&Login, &Oidc)> {
    let login = state.login.as_deref();
    login
        .zip(login.and_then(|login| login.oidc.as_deref()))
        .ok_or_else(Failure::not_found)
}

fn refuse((code, cause): Refusal) -> Redirect {
    tracing::warn!(code, ?cause, "login failed");
    Redirect::to(&format!("/?loginError={code}"))
}

fn session(tokens: Tokens, ends_at: u64) -> Session {
    // By the lifetime, because the issuer's clock can differ from ours.
    let claims = claims(&tokens.id_token);
    let lifetime =
        claims["exp"].as_f64().unwrap_or_default() - claims["iat"].as_f64().unwrap_or(now() as f64);
    let due_at = now().saturating_add((lifetime * 0.8) as u64);
    Session {
        token: tokens.id_token,
        ends_at,
        refresh: tokens.refresh_token.map(|token| Refresh { token, due_at }),
    }
}

fn claims(token: &str) -> Value {
    let payload = token
        .split('.')
        .nth(1)
        .and_then(|payload| URL_SAFE_NO_PAD.decode(payload.trim_end_matches('=')).ok());
    payload
        .and_then(|json| serde_json::from_slice(&json).ok())
        .unwrap_or_default()
}

fn parameter(query: Option<&str>, name: &str) -> Option<String> {
    let mut pairs = form_urlencoded::parse(query?.as_bytes());
    pairs
        .find(|(own, _)| own == name)
        .map(|(_, value)| value.into_owned())
}

/// Browsers read `//host` and `/\host` as another site, and skip tabs and line breaks.
fn is_own_path(next: &str) -> bool {
    let is_plain = next.len() <= 2048
        && next
            .bytes()
            .all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    is_plain && next.starts_with('/') && !next.starts_with("//") && !next.starts_with("/oauth2")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_returns_only_to_the_console() {
        assert!(is_own_path("/routes?q=a%20b"));
        for next in [
            "",
            "https://other.test",
            "//other.test",
            "/\\other.test",
            "/\t/other.test",
            "/oauth2/start",
        ] {
            assert!(!is_own_path(next), "{next}");
        }
    }
}
