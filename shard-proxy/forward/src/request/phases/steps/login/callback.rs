//! The browser's return from the issuer.
//!
//! A login that fails here begins again at most [`RESTARTS_MAX`] times, and then ends with an error.

use shard_proxy_table::step::{Login, RequestHead, Steps};

use super::failure::IssuerError;
use super::redeem::{Redeemed, redeem};
use super::responses::{answered, redirect};
use super::sealed::PendingLogin;
use super::{PreparedLogin, callback_url};
use crate::base::cause::Cause;
use crate::request::phases::route::route;
use crate::request::phases::steps::issuer::Issuer;
use crate::request::phases::steps::{Chain, Passage, Progress, Stop};
use crate::state::policy::{Discovery, unix_time};
use crate::upstream::BackendHandle;

/// Tabs that open at once overwrite each other's cookie, and a user can leave the issuer's page open for hours.
const RESTARTS_MAX: u8 = 3;

impl Passage<'_> {
    /// Applies the address lists and rate limits of the page at which the login has begun. A callback without a valid `state` has no such
    /// page, but it also redeems no code.
    pub(super) fn admit_callback(&mut self, login: &Login<BackendHandle>) -> Result<(), Stop> {
        let pending = self.prepare(login)?.pending(&self.head());
        let Some(Ok(page)) = pending.map(|pending| pending.start.target.parse()) else {
            return Ok(());
        };
        let mut parts = self.parts.clone();
        (parts.method, parts.uri) = (http::Method::GET, page);
        let table = self.table;
        let routed = route(self.connection, table, &parts, self.host, None).ok();
        let rule = routed.as_ref().map(|routed| &*routed.rule);
        let listener = table.listener_for(self.connection.listener_port, self.host);
        let Some(policies) = listener.and_then(|listener| table.policies(&listener.key, rule))
        else {
            return Ok(());
        };
        let chain = Chain {
            steps: Steps {
                inherited: policies.before_authentication(),
                own: &[],
            },
            rule,
            namespace: &login.namespace,
            claim_namespaces: &[],
            policies: Some(policies),
        };
        // None of these steps waits.
        self.run_ready(chain, &mut Progress::default()).map(drop)
    }

    /// Turns the code into a session, and sends the browser back to its page.
    pub(super) async fn complete(
        &mut self,
        prepared: &PreparedLogin<'_>,
        issuer: &Issuer,
        discovery: &Discovery,
    ) -> Result<Stop, Cause> {
        let (login, shard) = (prepared.login, self.connection.worker.config.shard);
        let head = self.head();
        let pending = prepared.pending(&head).ok_or(Cause::LoginFailed)?;
        let session = prepared.session(&head).filter(|session| {
            prepared
                .logins
                .is_covered(&pending.start.claim_namespaces, &session.claims.coverage)
        });
        let has_session = session.is_some_and(|session| unix_time() < session.current_until(shard));
        // With the origin, a target such as `//example.com` cannot lead to another host.
        let back = format!("{}{}", head.origin(), pending.start.target);
        // Another tab has completed a login, or the user has gone back in the history.
        if has_session {
            return Ok(answered(redirect(&back, None)?));
        }
        // RFC 9207. An issuer with tenants has many names, which only the ID token proves.
        if login.spec.options.tenants.is_none()
            && head
                .parameter("iss")
                .is_some_and(|name| name != login.spec.issuer)
        {
            return Err(Cause::LoginFailed);
        }
        let code = match (head.parameter("error"), head.parameter("code")) {
            (None, Some(code)) => code,
            // Keycloak sends this for a login page that was open for too long.
            (Some(error), _)
                if error == "temporarily_unavailable" && pending.restarts < RESTARTS_MAX =>
            {
                return prepared.begin(&head, discovery, pending.start, pending.restarts + 1);
            }
            (code, _) => {
                let (code, description) = (
                    code.unwrap_or_default(),
                    head.parameter("error_description"),
                );
                let error = IssuerError::new(&code, &description.unwrap_or_default(), &[]);
                // Any client can send such a text, so it stays out of the status.
                issuer.log(
                    &login.spec.issuer,
                    &error.reason("the browser has returned"),
                );
                return Ok(error.page(if code == "access_denied" {
                    Cause::Forbidden
                } else {
                    Cause::LoginFailed
                }));
            }
        };
        // Otherwise, a link could log its visitor in as somebody else.
        let is_same_browser =
            head.cookie(&login.browser_cookie_name(&head)) == Some(pending.browser.as_bytes());
        let redeemed = match is_same_browser && unix_time() < pending.until {
            true => Some(
                redeem(
                    issuer,
                    discovery,
                    prepared,
                    &pending,
                    &code,
                    &callback_url(login, &head),
                )
                .await?,
            ),
            false => None,
        };
        match redeemed {
            Some(Redeemed::Session(session)) => Ok(answered(redirect(
                &back,
                prepared.session_cookies(&head, &session)?,
            )?)),
            Some(Redeemed::Refused(error)) => Ok(error.page(Cause::IssuerFailed)),
            _ if pending.restarts < RESTARTS_MAX => {
                prepared.begin(&head, discovery, pending.start, pending.restarts + 1)
            }
            Some(Redeemed::Stale(error)) => {
                issuer.report(
                    &login.spec.issuer,
                    &error.reason("the token endpoint has refused each code"),
                );
                Ok(error.page(Cause::LoginFailed))
            }
            None => Err(Cause::LoginFailed),
        }
    }
}

impl PreparedLogin<'_> {
    /// The login in the parameter `state`.
    fn pending(&self, head: &RequestHead<'_>) -> Option<PendingLogin> {
        self.sealer
            .open_pending(head.parameter("state")?.split_once('.')?.1)
    }
}
