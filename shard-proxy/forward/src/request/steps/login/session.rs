//! Reads a session from the cookies of a request, and writes these cookies.

use std::sync::Arc;

use api::ShardId;
use shard_proxy_table::step::{Identity, Login, Logins, RequestHead, SessionClaims};

use super::PreparedLogin;
use super::responses::cookie;
use super::tokens::due_at;
use crate::cause::Cause;
use crate::policy::{Tokens, Verified, unix_time};
use crate::request::steps::authenticate::remember;
use crate::request::steps::{Chain, Passage};
use crate::upstream::BackendHandle;

/// Browsers silently drop a cookie above 4 KiB with its name and attributes (RFC 6265 section 6.1). The login would then begin again and again.
const VALUE_BYTES_MAX: usize = 3980;

/// A user who has logged in.
pub(super) struct Session {
    pub(super) claims: SessionClaims,
    /// Unix time at which it ends.
    pub(super) until: u64,
    /// Only with `forwardAccessToken`.
    pub(super) tokens: Option<Arc<Tokens>>,
}

impl Session {
    /// Unix time until which a shard accepts it without the issuer.
    pub(super) fn current_until(&self, shard: ShardId) -> u64 {
        self.tokens
            .as_ref()
            .map_or(self.until, |tokens| due_at(tokens, shard).min(self.until))
    }

    pub(super) fn subject(&self) -> &str {
        self.claims
            .claims
            .get("sub")
            .and_then(|subject| subject.as_str())
            .unwrap_or_default()
    }

    pub(super) fn into_identity(self, login: &Login<BackendHandle>) -> Arc<Identity> {
        let access_token = self.tokens.as_ref().map(|tokens| tokens.access.as_str());
        Arc::new(Identity::of_session(
            self.claims.claims.into(),
            self.claims.coverage,
            &login.headers,
            access_token,
        ))
    }
}

impl Passage<'_> {
    /// The identity in the cookies. `None` if the request needs the issuer, and for the login's own paths.
    pub(in crate::request::steps) fn current_session(
        &mut self,
        login: &Login<BackendHandle>,
        chain: Chain<'_>,
    ) -> Result<Option<Arc<Identity>>, Cause> {
        let (connection, host) = (self.connection, self.host);
        let logins = self.table.logins().ok_or(Cause::PolicyFailed)?;
        let secret = self.gateway_secret()?;
        let head = self.head();
        let (Some(cookie), None) = (
            head.cookie(login.session_cookie_name(&head)),
            login.own_path(&head),
        ) else {
            return Ok(None);
        };
        // All that the seal depends on, except the Secret of the client, with which the entry ends.
        let mut hasher = blake3::Hasher::new_keyed(&login.id);
        let tokens = login
            .token_cookie_names(&head)
            .map_while(|name| head.cookie(name));
        for part in [&secret.0, host.as_bytes(), cookie]
            .into_iter()
            .chain(tokens)
        {
            hasher.update(part).update(b";");
        }
        let digest = hasher.finalize();
        if let Some(identity) = connection.worker.identities.find(&digest) {
            return Ok(covers(logins, &identity.coverage, chain, &head).then_some(identity));
        }
        let prepared = self.prepare(login)?;
        let Some(session) = prepared.session_for(&self.head(), chain) else {
            return Ok(None);
        };
        let verified = Verified {
            until: session.current_until(connection.worker.config.shard),
            value: session.into_identity(login),
            by: Some(Arc::downgrade(&prepared.data) as _),
            bytes: hasher.count() as usize,
        };
        Ok((unix_time() < verified.until)
            .then(|| remember(connection, chain.namespace, digest, verified)))
    }
}

impl PreparedLogin<'_> {
    /// The session of a request, if it has the claims that its steps need.
    pub(super) fn session_for(&self, head: &RequestHead<'_>, chain: Chain<'_>) -> Option<Session> {
        self.session(head)
            .filter(|session| covers(self.logins, &session.claims.coverage, chain, head))
    }

    /// The session of a request. Its access token can have expired.
    pub(super) fn session(&self, head: &RequestHead<'_>) -> Option<Session> {
        let (claims, until) = self
            .sealer
            .open_session(head.cookie(self.login.session_cookie_name(head))?)?;
        if unix_time() >= until {
            return None;
        }
        let mut session = Session {
            claims,
            until,
            tokens: None,
        };
        if self.login.spec.forwards_access_token {
            let parts = Vec::from_iter(
                self.login
                    .token_cookie_names(head)
                    .map_while(|name| head.cookie(name)),
            );
            session.tokens = Some(Arc::new(
                self.sealer
                    .open_tokens(&parts.concat(), session.subject())?,
            ));
        }
        Some(session)
    }

    /// The values of `Set-Cookie` for a new session.
    pub(super) fn session_cookies(
        &self,
        head: &RequestHead<'_>,
        session: &Session,
    ) -> Result<Vec<String>, Cause> {
        let sealed = self
            .sealer
            .seal_session(&session.claims, session.until)
            .ok_or(Cause::PolicyFailed)?;
        if sealed.len() > VALUE_BYTES_MAX {
            return Err(Cause::SessionTooLarge);
        }
        let mut cookies = self.token_cookies(head, session)?;
        cookies.push(cookie(
            head,
            self.login.session_cookie_name(head),
            &sealed,
            self.login.spec.lifetime_secs.into(),
        ));
        Ok(cookies)
    }

    /// The values of `Set-Cookie` for the tokens. They remove the cookies that only larger tokens have needed.
    pub(super) fn token_cookies(
        &self,
        head: &RequestHead<'_>,
        session: &Session,
    ) -> Result<Vec<String>, Cause> {
        let Some(tokens) = &session.tokens else {
            return Ok(Vec::new());
        };
        let sealed = self
            .sealer
            .seal_tokens(tokens, session.subject())
            .ok_or(Cause::PolicyFailed)?;
        let (mut rest, seconds) = (sealed.as_str(), session.until.saturating_sub(unix_time()));
        let cookies = Vec::from_iter(self.login.token_cookie_names(head).map(|name| {
            let part;
            (part, rest) = rest.split_at(rest.len().min(VALUE_BYTES_MAX));
            cookie(head, name, part, if part.is_empty() { 0 } else { seconds })
        }));
        let fits = rest.is_empty() && tokens.bytes() <= Tokens::BYTES_MAX;
        fits.then_some(cookies).ok_or(Cause::SessionTooLarge)
    }
}

/// Scripts cannot log in. So a page also needs the claims for the other rules of its namespace, and loading it again repairs its scripts.
fn covers(
    logins: &Logins<BackendHandle>,
    coverage: &[u64],
    chain: Chain<'_>,
    head: &RequestHead<'_>,
) -> bool {
    logins.is_covered(chain.claim_namespaces, coverage)
        && (logins.is_covered(&[chain.namespace], coverage) || !head.is_navigation())
}
