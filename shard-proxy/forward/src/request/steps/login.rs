//! The login with OpenID Connect: the authorization code flow with PKCE (OpenID Connect Core 1.0 section 3.1, RFC 7636).
//!
//! Shards store nothing, so any shard can complete a login. A pending login is sealed in its parameter `state`, and one small cookie ties
//! all pending logins to their browser. The cookie of a session has claims, but no token.
//!
//! A login that fails at its callback begins again at most [`RESTARTS_MAX`] times, and then ends with an error. So it never loops.

mod redeem;
mod sealed;

use std::sync::Arc;

use api_snapshot::policy_facts::{GatewaySecret, PolicyData};
use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, LOCATION, SET_COOKIE};
use http::{HeaderValue, Response, StatusCode};
use shard_proxy_table::step::{Identity, Login, LoginPath, Logins, RequestHead, UsedClaims};

use self::redeem::{Client, Redeemed, redeem};
use self::sealed::{PendingLogin, Sealer, random_text};
use super::authenticate::remember;
use super::{Passage, Stop};
use crate::cause::Cause;
use crate::policy::{Data, Discovery, Verified, unix_time};
use crate::respond;
use crate::response_body::ResponseBody;
use crate::upstream::BackendHandle;

/// Tabs that open at once overwrite each other's cookie, and a user can leave the issuer's page open for hours.
const RESTARTS_MAX: u8 = 2;
/// Time for the user at the issuer, seconds.
const PENDING_SECS_MAX: u64 = 15 * 60;
/// After a longer path and query, the browser returns to `/`. Issuers limit the length of `state`.
const RETURN_BYTES_MAX: usize = 1024;
/// Browsers drop a larger cookie silently (RFC 6265 section 6.1), and the login would then begin again and again.
const COOKIE_BYTES_MAX: usize = 4096;

/// A login with what it needs of the shard's facts.
struct Prepared<'a> {
    login: &'a Login<BackendHandle>,
    used: &'a UsedClaims,
    data: Arc<Data>,
    sealer: Sealer,
}

impl<'a> Passage<'a> {
    /// Answers a request for the callback or the logout path of a login, before it is matched.
    pub(in crate::request) async fn answer_login(
        &mut self,
        logins: &Logins<BackendHandle>,
    ) -> Result<(), Stop> {
        match logins.answering(&self.head()) {
            Some(login) => Err(Box::pin(self.log_in(login, &login.namespace)).await),
            None => Ok(()),
        }
    }

    /// The identity in the cookie. `None` without a valid session, and for the login's own paths.
    pub(super) fn open_session(
        &mut self,
        login: &Login<BackendHandle>,
        namespace: &str,
    ) -> Result<Option<Arc<Identity>>, Cause> {
        if login.own_path(&self.head()).is_some() {
            return Ok(None);
        }
        self.session(login, namespace)
    }

    /// Takes a request without a session one step further. The result is always a response.
    pub(super) async fn log_in(&mut self, login: &Login<BackendHandle>, namespace: &str) -> Stop {
        let response = async {
            let own_path = login.own_path(&self.head());
            if own_path.is_none() && !self.head().is_navigation() {
                return Err(Cause::Unauthenticated);
            }
            let (prepared, _waiting) = (self.prepare(login)?, self.wait_in(namespace)?);
            let issuer = self.issuer(&login.namespace, login.backend.as_ref());
            let discovery = issuer.discovery(&login.spec.issuer).await;
            match own_path {
                Some(LoginPath::Logout) => prepared.log_out(&self.head(), discovery.as_deref()),
                Some(LoginPath::Callback) => {
                    self.complete(
                        &prepared,
                        &*discovery.ok_or(Cause::IssuerFailed)?,
                        namespace,
                    )
                    .await
                }
                None => {
                    let head = self.head();
                    let query = head.query().map(|query| format!("?{query}"));
                    let target = format!("{}{}", head.path(), query.unwrap_or_default());
                    prepared.begin(&head, &*discovery.ok_or(Cause::IssuerFailed)?, target, 0)
                }
            }
        };
        response.await.unwrap_or_else(Stop::Failed)
    }

    fn prepare<'l>(&self, login: &'l Login<BackendHandle>) -> Result<Prepared<'l>, Cause>
    where
        'a: 'l,
    {
        // The host in the URL must not replace an invalid backendRef: the platform may forbid calls to it.
        if login.spec.backend.is_some() && login.backend.is_none() {
            return Err(Cause::PolicyFailed);
        }
        let (policies, table) = (&self.connection.worker.policies, self.table);
        let data = policies
            .data(&login.spec.client)
            .ok_or(Cause::PolicyFailed)?;
        let sealer = Sealer::new(
            &self.gateway_secret()?,
            &login.id,
            client(&data)?.secret,
            self.host,
        );
        Ok(Prepared {
            login,
            used: &table.logins().ok_or(Cause::PolicyFailed)?.claims,
            sealer: sealer.ok_or(Cause::PolicyFailed)?,
            data,
        })
    }

    fn gateway_secret(&self) -> Result<GatewaySecret, Cause> {
        let limits = &self.connection.worker.policies.limits;
        let own = limits.of(&self.connection.gateway.key);
        own.map(|own| own.secret).ok_or(Cause::PolicyFailed)
    }

    fn session(
        &mut self,
        login: &Login<BackendHandle>,
        namespace: &str,
    ) -> Result<Option<Arc<Identity>>, Cause> {
        let (connection, host) = (self.connection, self.host);
        let used = &self.table.logins().ok_or(Cause::PolicyFailed)?.claims;
        let secret = self.gateway_secret()?;
        let head = self.head();
        let Some(cookie) = head.cookie(login.session_cookie(&head)) else {
            return Ok(None);
        };
        // All that the seal depends on, except the Secret of the client, with which the entry ends.
        let mut digest = blake3::Hasher::new_keyed(&login.id);
        for part in [&used.id, &secret.0, host.as_bytes(), cookie] {
            digest.update(part).update(b" ");
        }
        let digest = digest.finalize();
        if let Some(identity) = connection.worker.identities.find(&digest) {
            return Ok(Some(identity));
        }
        let cookie = cookie.to_vec();
        let prepared = self.prepare(login)?;
        let opened = prepared.sealer.open_session(&cookie, used);
        Ok(opened
            .filter(|(_, until)| unix_time() < *until)
            .map(|(claims, until)| {
                let verified = Verified {
                    identity: Arc::new(Identity::of_claims(claims, &login.headers)),
                    by: Arc::downgrade(&prepared.data) as _,
                    until,
                    bytes: cookie.len(),
                };
                remember(connection, namespace, digest, verified)
            }))
    }

    /// Handles the browser's return from the issuer.
    async fn complete(
        &mut self,
        prepared: &Prepared<'_>,
        discovery: &Discovery,
        namespace: &str,
    ) -> Result<Stop, Cause> {
        let login = prepared.login;
        let has_session = self.session(login, namespace)?.is_some();
        let issuer = self.issuer(&login.namespace, login.backend.as_ref());
        let head = self.head();
        let state = head.parameter("state").ok_or(Cause::LoginFailed)?;
        let sealed = state.split_once('.').map_or("", |(_, sealed)| sealed);
        let pending = prepared
            .sealer
            .open_pending(sealed)
            .ok_or(Cause::LoginFailed)?;
        // With the origin, a target such as `//example.com` cannot lead to another host.
        let back = format!("{}{}", head.origin(), pending.target);
        // Another tab has completed a login, or the user has gone back in the history.
        if has_session {
            return Ok(answered(redirect(&back, None)?));
        }
        // RFC 9207.
        if head
            .parameter("iss")
            .is_some_and(|name| name != login.spec.issuer)
        {
            return Err(Cause::LoginFailed);
        }
        let code = match (head.parameter("error"), head.parameter("code")) {
            (None, Some(code)) => code,
            (Some(error), _) if error == "access_denied" => return Err(Cause::Forbidden),
            (error, _) => {
                issuer.report(
                    &login.spec.issuer,
                    &format!(
                        "the browser has returned with the error {:.64?}",
                        error.unwrap_or_default()
                    ),
                );
                return Err(Cause::LoginFailed);
            }
        };
        // Otherwise, a link could log its visitor in as somebody else.
        let is_same_browser =
            head.cookie(&login.browser_cookie(&head)) == Some(pending.browser.as_bytes());
        let redeemed = match is_same_browser && unix_time() < pending.until {
            true => {
                redeem(
                    &issuer,
                    discovery,
                    prepared,
                    &pending,
                    &code,
                    &callback_url(login, &head),
                )
                .await?
            }
            false => Redeemed::Stale,
        };
        let claims = match redeemed {
            Redeemed::Claims(claims) => login.session_claims(&claims, prepared.used),
            Redeemed::Stale if pending.restarts < RESTARTS_MAX => {
                return prepared.begin(&head, discovery, pending.target, pending.restarts + 1);
            }
            Redeemed::Stale => return Err(Cause::LoginFailed),
        };
        let lifetime = u64::from(login.spec.lifetime_secs);
        let sealed = prepared
            .sealer
            .seal_session(&claims, unix_time() + lifetime, prepared.used)
            .ok_or(Cause::PolicyFailed)?;
        let cookie = cookie(&head, login.session_cookie(&head), &sealed, lifetime);
        if cookie.len() > COOKIE_BYTES_MAX {
            return Err(Cause::SessionTooLarge);
        }
        Ok(answered(redirect(&back, Some(cookie))?))
    }
}

impl Prepared<'_> {
    /// Sends the browser to the issuer. It returns to `target`.
    fn begin(
        &self,
        head: &RequestHead<'_>,
        discovery: &Discovery,
        target: String,
        restarts: u8,
    ) -> Result<Stop, Cause> {
        let (login, name) = (self.login, self.login.browser_cookie(head));
        let known = head
            .cookie(&name)
            .and_then(|value| str::from_utf8(value).ok());
        let known = known
            .filter(|value| sealed::is_random_text(value))
            .map(str::to_owned);
        let pending = PendingLogin {
            browser: known.or_else(random_text).ok_or(Cause::PolicyFailed)?,
            seed: random_text().ok_or(Cause::PolicyFailed)?,
            until: unix_time() + PENDING_SECS_MAX,
            restarts,
            target: if target.len() <= RETURN_BYTES_MAX {
                target
            } else {
                "/".into()
            },
        };
        let state = self
            .sealer
            .seal_pending(&pending)
            .ok_or(Cause::PolicyFailed)?;
        let url = with_parameters(
            discovery
                .authorization_url
                .as_deref()
                .ok_or(Cause::IssuerFailed)?,
            &[
                ("response_type", "code"),
                ("client_id", client(&self.data)?.id),
                ("redirect_uri", &callback_url(login, head)),
                ("scope", &login.spec.scopes.join(" ")),
                ("state", &format!("{}.{state}", login.tag)),
                ("nonce", &pending.nonce()),
                ("code_challenge", &pending.code_challenge()),
                ("code_challenge_method", "S256"),
            ],
        );
        let cookie = cookie(head, &name, &pending.browser, PENDING_SECS_MAX);
        Ok(Stop::Answered(
            Box::new(redirect(&url, Some(cookie))?),
            Some(Cause::LoginRequired),
        ))
    }

    /// Removes the cookie, also while the issuer is down. Source: OpenID Connect RP-Initiated Logout 1.0.
    fn log_out(
        &self,
        head: &RequestHead<'_>,
        discovery: Option<&Discovery>,
    ) -> Result<Stop, Cause> {
        let cookie = cookie(head, self.login.session_cookie(head), "", 0);
        if let Some(url) = discovery.and_then(|discovery| discovery.logout_url.as_deref()) {
            let url = with_parameters(url, &[("client_id", client(&self.data)?.id)]);
            return Ok(answered(redirect(&url, Some(cookie))?));
        }
        // A redirect to the application would log the user in again at once.
        let mut response = with_cookie(StatusCode::OK, Some(cookie))?;
        response.headers_mut().insert(
            CONTENT_TYPE,
            HeaderValue::from_static("text/plain; charset=utf-8"),
        );
        *response.body_mut() = ResponseBody::full(Bytes::from_static(b"you are logged out\n"));
        Ok(answered(response))
    }
}

fn client(data: &Data) -> Result<Client<'_>, Cause> {
    match data {
        Data::Credentials(PolicyData::OidcClient { id, secret }) => Ok(Client { id, secret }),
        _ => Err(Cause::PolicyFailed),
    }
}

fn callback_url(login: &Login<BackendHandle>, head: &RequestHead<'_>) -> String {
    format!("{}{}", head.origin(), login.spec.callback_path)
}

fn with_parameters(url: &str, parameters: &[(&str, &str)]) -> String {
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(parameters)
        .finish();
    format!("{url}{}{query}", if url.contains('?') { '&' } else { '?' })
}

/// `SameSite=Strict` would withhold the cookies when the browser returns from the issuer.
fn cookie(head: &RequestHead<'_>, name: &str, value: &str, seconds: u64) -> String {
    let secure = if head.is_https() { "; Secure" } else { "" };
    format!("{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}")
}

fn with_cookie(
    status: StatusCode,
    cookie: Option<String>,
) -> Result<Response<ResponseBody>, Cause> {
    let mut response = respond::status(status);
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if let Some(cookie) = cookie {
        headers.insert(
            SET_COOKIE,
            cookie.try_into().map_err(|_| Cause::LoginFailed)?,
        );
    }
    Ok(response)
}

fn redirect(url: &str, cookie: Option<String>) -> Result<Response<ResponseBody>, Cause> {
    let mut response = with_cookie(StatusCode::FOUND, cookie)?;
    response
        .headers_mut()
        .insert(LOCATION, url.try_into().map_err(|_| Cause::LoginFailed)?);
    Ok(response)
}

fn answered(response: Response<ResponseBody>) -> Stop {
    Stop::Answered(Box::new(response), None)
}
