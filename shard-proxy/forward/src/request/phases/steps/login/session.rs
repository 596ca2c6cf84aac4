//! Reads a session from the cookies of a request, and writes these cookies.

use std::borrow::Cow;
use std::sync::Arc;

use api::ShardId;
use shard_proxy_table::step::{Identity, Login, Logins, RequestHead, SessionClaims};

use super::PreparedLogin;
use super::responses::cookie;
use super::tokens::due_at;
use crate::base::cause::Cause;
use crate::request::phases::steps::authenticate::remember;
use crate::request::phases::steps::{Chain, Passage};
use crate::state::policy::{Tokens, Verified, unix_time};
use crate::upstream::BackendHandle;

/// Browsers silently drop a cookie above 4 KiB with its name and attributes (RFC 6265 section 6.1). The login would then begin again and again.
const VALUE_BYTES_MAX: usize = 3980;
/// Among the claims of a session: the end of the access token with which they came. Earlier releases ignore it there.
const CLAIMS_UNTIL: &str = "_tokens_until";

/// A user who has logged in.
pub(super) struct Session {
    pub(super) claims: SessionClaims,
    /// Unix time at which it ends.
    pub(super) until: u64,
    /// Only with `logoutWithIDToken`.
    pub(super) id_token: Option<String>,
    /// Only if the login keeps them.
    pub(super) tokens: Option<Arc<Tokens>>,
}

impl Session {
    /// Unix time until which a shard accepts it without the issuer.
    pub(super) fn current_until(&self, shard: ShardId) -> u64 {
        self.tokens
            .as_ref()
            .map_or(self.until, |tokens| due_at(tokens, shard).min(self.until))
    }

    /// Sets the tokens that have come with the claims.
    pub(super) fn set_tokens(&mut self, tokens: Arc<Tokens>) {
        self.claims
            .claims
            .insert(CLAIMS_UNTIL.into(), tokens.expires_at.into());
        self.tokens = Some(tokens);
    }

    pub(super) fn subject(&self) -> &str {
        self.claims
            .claims
            .get("sub")
            .and_then(|subject| subject.as_str())
            .unwrap_or_default()
    }

    pub(super) fn into_identity(self, login: &Login<BackendHandle>) -> Arc<Identity> {
        let access_token = self
            .tokens
            .as_ref()
            .filter(|_| login.spec.forwards_access_token)
            .map(|tokens| tokens.access.as_str());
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
    pub(in crate::request::phases::steps) fn current_session(
        &mut self,
        login: &Login<BackendHandle>,
        chain: Chain<'_>,
    ) -> Result<Option<Arc<Identity>>, Cause> {
        let (connection, host) = (self.connection, self.host);
        let logins = self.table.logins().ok_or(Cause::PolicyFailed)?;
        let secret = self.gateway_secret()?;
        let head = self.head();
        let (Some(cookie), None) = (joined_cookies(login, &head), login.own_path(&head)) else {
            return Ok(None);
        };
        // All that the seal depends on, except the Secret of the client, with which the entry ends.
        let mut hasher = blake3::Hasher::new_keyed(&login.id);
        let tokens = login
            .token_cookie_names(&head)
            .map_while(|name| head.cookie(name));
        for part in [&secret.0, host.as_bytes(), &cookie]
            .into_iter()
            .chain(tokens)
        {
            hasher.update(part).update(b";");
        }
        let digest = hasher.finalize();
        if let Some(identity) = connection.worker.identities.find(&digest) {
            return Ok(covers(
                logins,
                identity.coverage.as_deref().unwrap_or_default(),
                chain,
                &head,
            )
            .then_some(identity));
        }
        let prepared = self.prepare(login)?;
        let Some(session) = prepared.session_for(&self.head(), chain) else {
            return Ok(None);
        };
        let verified = Verified {
            until: session.current_until(connection.worker.config.shard),
            value: session.into_identity(login),
            by: login
                .spec
                .client
                .is_some()
                .then(|| Arc::downgrade(&prepared.data) as _),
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

    /// The session of a request without its tokens. It can have ended.
    pub(super) fn sealed_session(&self, head: &RequestHead<'_>) -> Option<Session> {
        self.sealer.open_session(&joined_cookies(self.login, head)?)
    }

    /// The session of a request. Its access token can have expired.
    pub(super) fn session(&self, head: &RequestHead<'_>) -> Option<Session> {
        let mut session = self
            .sealed_session(head)
            .filter(|session| unix_time() < session.until)?;
        if self.login.spec.keeps_tokens() {
            let parts = Vec::from_iter(
                self.login
                    .token_cookie_names(head)
                    .map_while(|name| head.cookie(name)),
            );
            let mut tokens = self
                .sealer
                .open_tokens(&parts.concat(), session.subject())?;
            // Otherwise, a client could keep old claims beside new tokens.
            if let Some(until) = session
                .claims
                .claims
                .get(CLAIMS_UNTIL)
                .and_then(|until| until.as_u64())
            {
                tokens.expires_at = tokens.expires_at.min(until);
            }
            session.tokens = Some(Arc::new(tokens));
        }
        Some(session)
    }

    /// The values of `Set-Cookie` for a new or renewed session. They remove the cookies that only a larger one has needed.
    pub(super) fn session_cookies(
        &self,
        head: &RequestHead<'_>,
        session: &Session,
    ) -> Result<Vec<String>, Cause> {
        let bytes_max = self.login.session_cookie_names(head).count() * VALUE_BYTES_MAX;
        let sealed = self
            .sealer
            .seal_session(session, bytes_max)
            .ok_or(Cause::PolicyFailed)?;
        let names = used_cookie_names(self.login, head, sealed.len().div_ceil(VALUE_BYTES_MAX));
        let mut cookies = self.token_cookies(head, session)?;
        cookies.extend(split(
            head,
            names,
            &sealed,
            self.login.spec.lifetime_secs.into(),
        )?);
        Ok(cookies)
    }

    /// The values of `Set-Cookie` for the tokens. They remove the cookies that only larger tokens have needed.
    fn token_cookies(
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
        if tokens.bytes() > Tokens::BYTES_MAX {
            return Err(Cause::SessionTooLarge);
        }
        split(
            head,
            self.login.token_cookie_names(head),
            &sealed,
            session.until.saturating_sub(unix_time()),
        )
    }
}

/// The names of the first `needed` cookies of a session, and of the further ones that a request has.
pub(super) fn used_cookie_names<'l>(
    login: &'l Login<BackendHandle>,
    head: &RequestHead<'_>,
    needed: usize,
) -> Vec<Cow<'l, str>> {
    let names = login.session_cookie_names(head).enumerate();
    let used = names.filter(|(position, name)| *position < needed || head.cookie(name).is_some());
    used.map(|(_, name)| name).collect()
}

/// The sealed session. Only a full cookie has a successor.
fn joined_cookies<'h>(
    login: &Login<BackendHandle>,
    head: &'h RequestHead<'_>,
) -> Option<Cow<'h, [u8]>> {
    let mut names = login.session_cookie_names(head);
    let mut joined = Cow::Borrowed(head.cookie(&names.next()?)?);
    while joined.len() % VALUE_BYTES_MAX == 0
        && let Some(part) = names.next().and_then(|name| head.cookie(&name))
    {
        joined.to_mut().extend_from_slice(part);
    }
    Some(joined)
}

/// The values of `Set-Cookie` that spread a text over cookies, and remove the remaining ones.
fn split(
    head: &RequestHead<'_>,
    names: impl IntoIterator<Item = impl AsRef<str>>,
    mut rest: &str,
    seconds: u64,
) -> Result<Vec<String>, Cause> {
    let cookies = Vec::from_iter(names.into_iter().map(|name| {
        let part;
        (part, rest) = rest.split_at(rest.len().min(VALUE_BYTES_MAX));
        cookie(
            head,
            name.as_ref(),
            part,
            if part.is_empty() { 0 } else { seconds },
        )
    }));
    rest.is_empty()
        .then_some(cookies)
        .ok_or(Cause::SessionTooLarge)
}

/// Scripts cannot log in. So a page also needs the claims for the other rules of its namespace, and loading it again repairs its scripts.
/// A script needs only the claims that can refuse it.
pub(super) fn covers(
    logins: &Logins<BackendHandle>,
    coverage: &[u64],
    chain: Chain<'_>,
    head: &RequestHead<'_>,
) -> bool {
    let is_complete = logins.is_covered(chain.claim_namespaces, coverage);
    if is_complete && logins.is_covered(&[chain.namespace], coverage) {
        return true;
    }
    let has_denials = chain
        .policies
        .is_some_and(|policies| policies.denials.iter().all(|id| coverage.contains(id)));
    !head.is_navigation() && (is_complete || has_denials)
}
