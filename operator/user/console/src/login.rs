//! Gets the user's token: pasted, from an OpenID Connect issuer, or in the header `Authorization`. Only the API server validates it.

mod cookie;
mod issuer;
mod oidc;

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use api_admin::{ErrorCode, LoginOptions, TokenLogin};
use axum::extract::rejection::JsonRejection;
use axum::extract::{Request, State};
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use http::header::AUTHORIZATION;
use http::{HeaderMap, Uri};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::cookie::{Cookies, SESSION};
use self::oidc::Oidc;
use crate::access::Access;
use crate::api_server::Token;
use crate::config::LoginConfig;
use crate::failure::{Failure, Result};
use crate::hosts;
use crate::metrics::Metrics;

/// A session ends after this time, also if its token can still be refreshed; seconds.
const SESSION_SECONDS: u64 = 12 * 3600;
const BODY_BYTES_MAX: usize = 32 * 1024;
const BODY_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Login {
    pub(crate) url: Option<Uri>,
    cookies: Cookies,
    oidc: Option<Arc<Oidc>>,
}

/// What the routes of the login share.
#[derive(Clone)]
struct Shared {
    /// `None` for a console without a login.
    login: Option<Arc<Login>>,
    access: Arc<Access>,
}

/// The content of the cookie.
#[derive(Clone, Serialize, Deserialize)]
struct Session {
    token: String,
    /// Unix time.
    ends_at: u64,
    refresh: Option<Refresh>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Refresh {
    token: String,
    /// Unix time at which the ID token must be replaced.
    due_at: u64,
}

impl Login {
    pub(crate) fn new(config: LoginConfig, metrics: &Arc<Metrics>) -> anyhow::Result<Self> {
        if let Some(url) = &config.url {
            ensure!(
                issuer::is_protected(url) && url.path() == "/" && url.query().is_none(),
                "--url {url}: write https://HOST without a path; tokens must not cross a network without TLS"
            );
        }
        Ok(Self {
            cookies: Cookies::new(config.cookie_key.as_deref())?,
            oidc: config
                .oidc
                .map(|oidc| Oidc::new(oidc, config.url.as_ref(), metrics).map(Arc::new))
                .transpose()?,
            url: config.url,
        })
    }

    /// The token of a request. Adds the cookie of a refreshed session to `response`.
    pub(crate) async fn token(
        &self,
        request: &HeaderMap,
        response: &mut HeaderMap,
    ) -> Result<Token> {
        let header = request
            .get(AUTHORIZATION)
            .and_then(|value| value.to_str().ok()?.split_once(' '));
        if let Some((_, token)) = header.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        {
            return Token::new(token.trim());
        }
        let session = self.cookies.open::<Session>(&SESSION, "", request);
        let mut session = session
            .filter(|session| is_running(session.ends_at, SESSION_SECONDS))
            .ok_or_else(|| Failure::unauthenticated("log in"))?;
        if let Some(oidc) = &self.oidc
            && session
                .refresh
                .as_ref()
                .is_some_and(|refresh| refresh.due_at <= now())
        {
            match oidc.refresh(&session).await {
                Ok(refreshed) => {
                    session = refreshed;
                    self.cookies
                        .set(&SESSION, "", &session, request, response)?;
                }
                // The refresh is due before the token expires, so a short outage of the issuer goes unnoticed.
                Err(failure) if failure.is(ErrorCode::Unavailable) => {
                    tracing::warn!(%failure, "refresh failed");
                }
                Err(failure) => return Err(failure),
            }
        }
        Token::new(&session.token)
    }
}

pub(crate) fn router<S>(login: Option<Arc<Login>>, access: Arc<Access>) -> Router<S> {
    Router::new()
        .route("/api/v1/login", get(options).post(log_in))
        .route("/api/v1/logout", post(log_out))
        .route("/oauth2/start", get(oidc::start))
        .route(oidc::CALLBACK, get(oidc::callback))
        .route_layer(middleware::from_fn(read_body))
        .with_state(Shared { login, access })
}

/// Anyone can send these requests, so their bodies must be small and prompt.
async fn read_body(request: Request, next: Next) -> Result<Response> {
    let (head, body) = request.into_parts();
    let body = tokio::time::timeout(BODY_TIMEOUT, axum::body::to_bytes(body, BODY_BYTES_MAX)).await;
    let Ok(Ok(body)) = body else {
        return Err(Failure::invalid(
            "the body is incomplete, or has more than 32 KiB",
        ));
    };
    Ok(next.run(Request::from_parts(head, body.into())).await)
}

async fn options(State(state): State<Shared>, request: HeaderMap) -> Json<LoginOptions> {
    // The issuer returns to the public URL, which would not get the cookies of a forwarded port.
    let is_at = |url: &Uri| {
        hosts::host(&request).is_some_and(|own| {
            url.host()
                .is_some_and(|host| host.eq_ignore_ascii_case(own.host()))
        })
    };
    Json(LoginOptions {
        token: state.login.is_some(),
        oidc: state
            .login
            .as_ref()
            .is_some_and(|login| login.oidc.is_some() && login.url.as_ref().is_some_and(is_at)),
    })
}

async fn log_in(
    State(state): State<Shared>,
    request: HeaderMap,
    body: std::result::Result<Json<TokenLogin>, JsonRejection>,
) -> Result<(HeaderMap, Json<Value>)> {
    let login = state.login.as_ref().ok_or_else(Failure::not_found)?;
    // The error of the parser can quote the token.
    let pasted = body
        .map_err(|_| Failure::invalid("send JSON with the field token"))?
        .0
        .token;
    // Terminals break long lines, and users copy the scheme too.
    let pasted = pasted.trim();
    let token = String::from_iter(
        pasted
            .strip_prefix("Bearer ")
            .unwrap_or(pasted)
            .split_whitespace(),
    );
    let user = state.access.user(Some(Token::new(&token)?), None).await?;
    tracing::info!(user = user.name, "login with a token");
    let session = Session {
        token,
        ends_at: now() + SESSION_SECONDS,
        refresh: None,
    };
    let mut response = HeaderMap::new();
    login
        .cookies
        .set(&SESSION, "", &session, &request, &mut response)?;
    Ok((response, Json(json!({}))))
}

async fn log_out(
    State(state): State<Shared>,
    request: HeaderMap,
    body: std::result::Result<Json<Value>, JsonRejection>,
) -> Result<(HeaderMap, Json<Value>)> {
    let (_, mut response) = (body?, HeaderMap::new());
    if state.login.is_some() {
        cookie::remove(&SESSION, "", &request, &mut response);
    }
    Ok((response, Json(json!({}))))
}

/// Whether something with a lifetime in seconds has begun and not ended. One that began with a clock
/// that was far ahead would last longer by that offset.
fn is_running(ends_at: u64, lifetime: u64) -> bool {
    /// The clocks of two replicas can differ.
    const SKEW_SECONDS: u64 = 300;
    let now = now();
    now < ends_at && ends_at <= now + lifetime + SKEW_SECONDS
}

fn now() -> u64 {
    std::time::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
}
