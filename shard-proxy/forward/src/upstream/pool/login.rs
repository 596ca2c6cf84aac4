//! Connections that carry a login. NTLM, and often Negotiate, authenticate a connection instead of a request (RFC 4559 section 6), so
//! such a connection must never serve another client (RFC 9110 section 3.3).

use std::cell::{Cell, OnceCell, RefCell};
use std::net::IpAddr;
use std::rc::{Rc, Weak};

use http::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use shard_proxy_table::head::Headers;

use super::EndpointConnection;
use crate::upstream::endpoint::{Endpoint, InFlight};
use crate::upstream::{BackendHandle, fingerprint};

/// Connections that one client connection keeps. One more closes the oldest.
const CONNECTIONS_MAX: usize = 4;

/// The connections with a login of one HTTP/1.1 client. They close with its connection.
#[derive(Default)]
pub(crate) struct Logins {
    kept: OnceCell<Rc<Kept>>,
    /// The client of the current request, if a trusted proxy names it. Such a proxy sends the requests of many clients on one connection.
    client: Cell<Option<IpAddr>>,
}

type Kept = RefCell<Vec<(Login, EndpointConnection)>>;

/// Whose login a connection carries.
#[derive(Clone)]
pub(in crate::upstream) struct Login {
    /// Dangling if the connection must not be used again.
    owner: Weak<Kept>,
    /// As in [`Logins`].
    client: Option<IpAddr>,
    endpoint: u64,
    /// The [`fingerprint`] of the endpoint.
    pinned: u64,
}

impl Logins {
    /// Sets the client of the request that begins.
    #[inline]
    pub(crate) fn set_client(&self, client: Option<IpAddr>) {
        self.client.set(client);
    }

    /// The endpoint of a backend at which the client has a login.
    #[inline]
    pub(crate) fn endpoint(&self, backend: &BackendHandle) -> Option<InFlight> {
        let kept = self.kept.get()?.borrow();
        let mut own = kept.iter().filter(|(login, _)| self.is_current(login));
        own.find_map(|(login, _)| {
            let chosen = backend.choose_pinned(login.pinned)?;
            (chosen.endpoint.id == login.endpoint).then_some(chosen)
        })
    }

    /// Takes the connection on which the client has a login at an endpoint.
    #[inline]
    pub(in crate::upstream) fn take(&self, endpoint: &Endpoint) -> Option<EndpointConnection> {
        let mut kept = self.kept.get()?.borrow_mut();
        let is_own = |login: &Login| login.endpoint == endpoint.id && self.is_current(login);
        let position = kept.iter().position(|(login, _)| is_own(login))?;
        let (login, mut connection) = kept.remove(position);
        connection.login = Some(Box::new(login));
        connection.is_usable(endpoint).then_some(connection)
    }

    fn is_current(&self, login: &Login) -> bool {
        login.client == self.client.get()
    }
}

impl Login {
    /// Without `owner`, the connection closes after its request.
    #[cold]
    pub(in crate::upstream) fn new(owner: Option<&Logins>, endpoint: &Endpoint) -> Self {
        let kept = owner.map(|logins| Rc::downgrade(logins.kept.get_or_init(Rc::default)));
        Self {
            owner: kept.unwrap_or_default(),
            client: owner.and_then(|logins| logins.client.get()),
            endpoint: endpoint.id,
            pinned: fingerprint(endpoint.label.as_bytes()),
        }
    }

    /// Keeps the connection for its client, unless other clients may need its place.
    #[cold]
    pub(in crate::upstream) fn keep(self, connection: EndpointConnection) {
        let Some(owner) = self.owner.upgrade() else {
            return;
        };
        let pools = &connection.open.pools;
        if pools.is_nearly_full(self.endpoint) {
            if pools.may_warn() {
                tracing::warn!("login closed, because its endpoint has too many connections");
            }
            return;
        }
        let mut kept = owner.borrow_mut();
        if kept.len() == CONNECTIONS_MAX {
            kept.remove(0);
        }
        kept.push((self, connection));
    }
}

/// Whether a request has credentials for its connection.
#[inline]
pub(in crate::upstream) fn logs_in(request: &Headers) -> bool {
    let mut lines = request.get_all(AUTHORIZATION);
    lines.any(|line| after_scheme(line.as_bytes()).is_some())
}

/// Whether a response offers a login for the connection.
#[cold]
pub(in crate::upstream) fn offers_login(response: &Headers) -> bool {
    challenges(response).next().is_some()
}

/// Whether a response with status 401 is a step of a login that must continue on the same connection.
#[cold]
pub(crate) fn continues_login(response: &Headers) -> bool {
    challenges(response).any(|rest| rest.starts_with(b" ") && is_token68(rest.trim_ascii()))
}

/// What follows the scheme in each challenge for the connection (RFC 9110 section 11.6.1).
fn challenges(response: &Headers) -> impl Iterator<Item = &[u8]> {
    let lines = response.get_all(WWW_AUTHENTICATE);
    let all = lines.flat_map(|line| split_list(line.as_bytes()));
    all.filter_map(after_scheme)
}

/// Splits at the commas outside quoted strings.
fn split_list(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    line.split(move |byte| {
        is_quoted ^= *byte == b'"' && !is_escaped;
        is_escaped = is_quoted && *byte == b'\\' && !is_escaped;
        *byte == b',' && !is_quoted
    })
}

/// What follows the scheme, if the scheme authenticates connections. Lenient servers need no space after it.
fn after_scheme(text: &[u8]) -> Option<&[u8]> {
    let text = text.trim_ascii();
    ["NTLM", "Negotiate", "Nego2", "Kerberos"]
        .iter()
        .find_map(|scheme| {
            let (start, rest) = text.split_at_checked(scheme.len())?;
            start
                .eq_ignore_ascii_case(scheme.as_bytes())
                .then_some(rest)
        })
}

/// RFC 9110 section 11.2.
fn is_token68(text: &[u8]) -> bool {
    let is_part = |byte: &&u8| byte.is_ascii_alphanumeric() || b"-._~+/".contains(byte);
    let length = text.iter().take_while(is_part).count();
    length > 0 && text[length..].iter().all(|byte| *byte == b'=')
}
