//! The login with OpenID Connect: the authorization code flow with PKCE (OpenID Connect Core 1.0 section 3.1, RFC 7636).
//!
//! Shards store no login, so any shard can complete a login. A pending login is sealed in its parameter `state`, and one small cookie ties
//! all pending logins to their browser. The cookie of a session has claims. Only if tokens are refreshed, further cookies have tokens.

mod callback;
mod failure;
mod redeem;
mod refresh;
mod responses;
mod sealed;
mod session;
mod tokens;
mod user;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use api_snapshot::policy_facts::{GatewaySecret, PolicyData};
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, StatusCode};
use shard_proxy_table::step::{Identity, Login, LoginPath, Logins, RequestHead};

use self::redeem::Client;
use self::responses::{answered, cookie, redirect, with_cookies, with_parameters};
use self::sealed::{PendingLogin, Sealer, StartPage, random_text};
use super::{Chain, Passage, Stop};
use crate::base::cause::Cause;
use crate::request::response_body::ResponseBody;
use crate::state::policy::{Data, Discovery, unix_time};
use crate::upstream::BackendHandle;

/// Time for the user at the issuer, seconds.
const PENDING_SECS_MAX: u64 = 15 * 60;
/// Lifetime of the cookie that identifies a browser. If it expires during a login, that login begins again.
const BROWSER_COOKIE_SECS: u64 = 24 * 3600;
/// A longer target loses its query, and then its path. Issuers limit the length of `state`.
const RETURN_BYTES_MAX: usize = 1024;

/// A login with what it needs of the shard's facts.
struct PreparedLogin<'a> {
    login: &'a Login<BackendHandle>,
    logins: &'a Logins<BackendHandle>,
    data: Arc<Data>,
    sealer: Sealer,
}

impl<'a> Passage<'a> {
    /// Answers a request for the callback or the logout path of a login. These paths need no rule. After `Ok`, the request is matched as usual.
    pub(in crate::request::phases) async fn answer_before_match(
        &mut self,
        login: &Login<BackendHandle>,
    ) -> Result<(), Stop> {
        match login.own_path(&self.head()) {
            // A sibling host can plant a cookie with any name, but must not take a path from this host with it.
            Some(LoginPath::Logout) if !self.has_sealed_cookie(login) => return Ok(()),
            Some(LoginPath::Logout) => {}
            _ => self.admit_callback(login)?,
        }
        Err(self.answer_own_path(login, &login.namespace).await?)
    }

    fn has_sealed_cookie(&mut self, login: &Login<BackendHandle>) -> bool {
        self.prepare(login)
            .is_ok_and(|prepared| prepared.sealed_session(&self.head()).is_some())
    }

    /// Handles a request without a current session: renews its tokens, or takes its login one step further.
    pub(super) async fn log_in(
        &mut self,
        login: &Login<BackendHandle>,
        chain: Chain<'_>,
    ) -> Result<Arc<Identity>, Stop> {
        if login.own_path(&self.head()).is_some() {
            return Err(self.answer_own_path(login, chain.namespace).await?);
        }
        let (prepared, _waiting) = (
            self.prepare(login)?,
            self.reserve_wait_memory(chain.namespace)?,
        );
        if let Some(identity) = self.renew_session(&prepared, chain).await? {
            return Ok(identity);
        }
        let issuer = self.issuer(&login.namespace, login.backend.as_ref());
        let head = self.head();
        if !head.is_navigation() {
            return Err(Cause::Unauthenticated.into());
        }
        let discovery = issuer
            .endpoints(&login.spec)
            .await
            .ok_or(Cause::IssuerFailed)?;
        let query = head.query().map(|query| format!("?{query}"));
        let target = format!("{}{}", head.path(), query.unwrap_or_default());
        // The scripts of a page most likely call other rules of its own namespace.
        let namespaces = chain
            .claim_namespaces
            .iter()
            .map(String::as_str)
            .chain([chain.namespace]);
        let start = StartPage {
            target: [&target, head.path()]
                .into_iter()
                .find(|target| target.len() <= RETURN_BYTES_MAX)
                .unwrap_or("/")
                .to_owned(),
            claim_namespaces: BTreeSet::from_iter(namespaces)
                .into_iter()
                .map(str::to_owned)
                .collect(),
        };
        Err(prepared.begin(&head, &discovery, start, 0)?)
    }

    async fn answer_own_path(
        &mut self,
        login: &Login<BackendHandle>,
        namespace: &str,
    ) -> Result<Stop, Cause> {
        let (prepared, _waiting) = (self.prepare(login)?, self.reserve_wait_memory(namespace)?);
        let issuer = self.issuer(&login.namespace, login.backend.as_ref());
        let discovery = issuer.endpoints(&login.spec).await;
        match login.own_path(&self.head()) {
            Some(LoginPath::Logout) => prepared.log_out(&self.head(), discovery.as_deref()),
            _ => {
                self.complete(&prepared, &issuer, &*discovery.ok_or(Cause::IssuerFailed)?)
                    .await
            }
        }
    }

    fn prepare<'l>(&self, login: &'l Login<BackendHandle>) -> Result<PreparedLogin<'l>, Cause>
    where
        'a: 'l,
    {
        // The host in the URL must not replace an invalid backendRef: the platform may forbid calls to it.
        if login.spec.backend.is_some() && login.backend.is_none() {
            return Err(Cause::PolicyFailed);
        }
        let (policies, table) = (&self.connection.worker.policies, self.table);
        let data = match &login.spec.client {
            Some(key) => policies.data(key),
            None => login.spec.options.client_id.clone().map(|id| {
                Arc::new(Data::Credentials(PolicyData::OidcClient {
                    id,
                    secret: String::new(),
                }))
            }),
        };
        let data = data.ok_or(Cause::PolicyFailed)?;
        let sealer = Sealer::new(
            &self.gateway_secret()?,
            &login.id,
            client(login, &data)?.secret,
            self.host,
        );
        Ok(PreparedLogin {
            login,
            logins: table.logins().ok_or(Cause::PolicyFailed)?,
            sealer: sealer.ok_or(Cause::PolicyFailed)?,
            data,
        })
    }

    fn gateway_secret(&self) -> Result<GatewaySecret, Cause> {
        let limits = &self.connection.worker.policies.limits;
        let own = limits.of(&self.connection.gateway.key);
        own.map(|own| own.secret).ok_or(Cause::PolicyFailed)
    }
}

impl PreparedLogin<'_> {
    /// Sends the browser to the issuer. It returns to `start`.
    fn begin(
        &self,
        head: &RequestHead<'_>,
        discovery: &Discovery,
        start: StartPage,
        restarts: u8,
    ) -> Result<Stop, Cause> {
        let (login, name) = (self.login, self.login.browser_cookie_name(head));
        let known = head
            .cookie(&name)
            .and_then(|value| str::from_utf8(value).ok());
        let known = known
            .filter(|value| sealed::is_random_text(value))
            .map(str::to_owned);
        let is_new_browser = known.is_none();
        let pending = PendingLogin {
            browser: known.or_else(random_text).ok_or(Cause::PolicyFailed)?,
            seed: random_text().ok_or(Cause::PolicyFailed)?,
            until: unix_time() + PENDING_SECS_MAX,
            restarts,
            start,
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
                ("client_id", client(self.login, &self.data)?.id),
                ("redirect_uri", &callback_url(login, head)),
                ("scope", &login.spec.scopes.join(" ")),
                ("state", &format!("{}.{state}", login.tag)),
                ("nonce", &pending.nonce()),
                ("code_challenge", &pending.code_challenge()),
                ("code_challenge_method", "S256"),
            ],
        );
        let further = login.spec.options.parameters.iter();
        let url = with_parameters(
            &url,
            &Vec::from_iter(further.map(|one| (one.name.as_str(), one.value.as_str()))),
        );
        // A request can be older than the browser's cookie. If it wrote its value back, tabs would overwrite each other without end.
        let cookie =
            is_new_browser.then(|| cookie(head, &name, &pending.browser, BROWSER_COOKIE_SECS));
        Ok(Stop::Answered(
            Box::new(redirect(&url, cookie)?),
            Some(Cause::LoginRequired),
        ))
    }

    /// Removes the cookies, also while the issuer is down. Source: OpenID Connect RP-Initiated Logout 1.0.
    fn log_out(
        &self,
        head: &RequestHead<'_>,
        discovery: Option<&Discovery>,
    ) -> Result<Stop, Cause> {
        let logins = self.logins.logging_out(head).chain([self.login]);
        let names = logins.flat_map(|login| {
            let tokens = login.token_cookie_names(head).map(Cow::Borrowed);
            tokens.chain(session::used_cookie_names(login, head, 1))
        });
        let cookies = BTreeSet::from_iter(names)
            .into_iter()
            .map(|name| cookie(head, &name, "", 0));
        if let Some(url) = &self.login.spec.logout_url {
            return Ok(answered(redirect(url, cookies)?));
        }
        if let Some(url) = discovery.and_then(|discovery| discovery.logout_url.as_deref()) {
            let url = with_parameters(url, &[("client_id", client(self.login, &self.data)?.id)]);
            let id_token = self
                .sealed_session(head)
                .and_then(|session| session.id_token);
            let url = with_parameters(
                &url,
                id_token
                    .as_deref()
                    .map(|token| ("id_token_hint", token))
                    .as_slice(),
            );
            return Ok(answered(redirect(&url, cookies)?));
        }
        // A redirect to the application would log the user in again at once.
        let mut response = with_cookies(StatusCode::OK, cookies)?;
        response.headers_mut().insert(
            CONTENT_TYPE,
            HeaderValue::from_static("text/plain; charset=utf-8"),
        );
        *response.body_mut() = ResponseBody::full(Bytes::from_static(b"you are logged out\n"));
        Ok(answered(response))
    }
}

fn client<'a>(login: &'a Login<BackendHandle>, data: &'a Data) -> Result<Client<'a>, Cause> {
    match data {
        Data::Credentials(PolicyData::OidcClient { id, secret }) => Ok(Client {
            id: login.spec.options.client_id.as_ref().unwrap_or(id),
            secret,
        }),
        _ => Err(Cause::PolicyFailed),
    }
}

fn callback_url(login: &Login<BackendHandle>, head: &RequestHead<'_>) -> String {
    format!("{}{}", head.origin(), login.spec.callback_path)
}
