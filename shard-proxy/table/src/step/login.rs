//! `oidc`: which requests belong to a login, and which claims a session keeps. The caller seals cookies and calls the issuer.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use api::{ObjectKey, RouteKind};
use api_snapshot::config::OidcLogin;
use serde_json::{Map, Value};

use super::head::RequestHead;
use super::identity::{ClaimHeaders, claim_values, find};
use super::{Flow, MakeBackend, Need, Step, refuse, stable_id};
use crate::invalid::InvalidValue;
use crate::message::Cause;

/// Browsers accept a cookie with this prefix only from its own host. Tenants on a shared address have sibling hosts.
const HOST_PREFIX: &str = "__Host-";
const COOKIE_PREFIX: &str = "shardway-login-";

/// The field.
#[derive(Debug)]
pub struct Login<B> {
    /// Names the field in caches.
    pub id: [u8; 32],
    /// Names the policy in cookies and in the parameter `state`: 16 hexadecimal digits.
    pub tag: String,
    /// The namespace of the policy, for which the documents of the issuer count.
    pub namespace: String,
    /// Its settings.
    pub spec: OidcLogin,
    /// Gets the calls to the issuer.
    pub backend: Option<B>,
    /// The claims for the backend.
    pub headers: ClaimHeaders,
    /// With the prefix for HTTPS.
    session_cookie: String,
}

/// The paths that a login answers itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginPath {
    /// The browser returns from the issuer.
    Callback,
    /// The user ends the session.
    Logout,
}

impl<B> Login<B> {
    pub(crate) fn compile(
        spec: OidcLogin,
        policy: &ObjectKey,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        let tag = String::from_iter(
            stable_id(policy)[..8]
                .iter()
                .map(|byte| format!("{byte:02x}")),
        );
        let target = spec.backend.as_ref();
        Ok(Self {
            id: stable_id(&(policy, &spec)),
            session_cookie: format!("{HOST_PREFIX}{COOKIE_PREFIX}{tag}"),
            tag,
            namespace: policy.namespace.clone(),
            backend: target.and_then(|target| {
                Some(make_backend(
                    target.key()?,
                    RouteKind::HttpRoute,
                    target.tls(),
                ))
            }),
            headers: ClaimHeaders::compile(&spec.claim_headers)?,
            spec,
        })
    }

    /// The name of the session's cookie.
    pub fn session_cookie(&self, head: &RequestHead<'_>) -> &str {
        match head.is_https() {
            true => &self.session_cookie,
            false => &self.session_cookie[HOST_PREFIX.len()..],
        }
    }

    /// The name of the cookie that ties all pending logins to one browser.
    pub fn browser_cookie(&self, head: &RequestHead<'_>) -> String {
        format!("{}-browser", self.session_cookie(head))
    }

    /// Which of its own paths a request has, if any.
    pub fn own_path(&self, head: &RequestHead<'_>) -> Option<LoginPath> {
        match head.path() {
            path if path == self.spec.callback_path => Some(LoginPath::Callback),
            path if path == self.spec.logout_path => Some(LoginPath::Logout),
            _ => None,
        }
    }

    /// The claims for a cookie: the subject, those of its headers, and what `used` names. Of a list, only the named values stay.
    pub fn session_claims(&self, all: &Value, used: &UsedClaims) -> Value {
        let mut kept = Map::new();
        for (name, values) in &used.values {
            let own = claim_values(all, name).filter(|value| values.contains(value.as_ref()));
            let own = Vec::from_iter(own);
            if !own.is_empty() {
                kept.insert(name.clone(), own.into());
            }
        }
        for name in self.whole_claims(used) {
            kept.extend(find(all, name).map(|value| (name.to_owned(), value.clone())));
        }
        kept.into()
    }

    /// Whether a claim that a session would keep is absent.
    pub fn lacks_claims(&self, all: &Value, used: &UsedClaims) -> bool {
        let mut names = self
            .whole_claims(used)
            .chain(used.values.keys().map(String::as_str));
        names.any(|name| find(all, name).is_none())
    }

    fn whole_claims<'a>(&'a self, used: &'a UsedClaims) -> impl Iterator<Item = &'a str> {
        let of_headers = self.headers.0.iter().map(|(claim, _)| claim);
        of_headers
            .chain(&used.whole)
            .map(String::as_str)
            .chain(["sub"])
    }

    /// A script or a program cannot follow a redirect to a login, so it gets 401.
    pub(super) fn on_request(&self, head: &RequestHead<'_>) -> Flow<'_, B> {
        let can_pass = head.cookie(self.session_cookie(head)).is_some()
            || head.is_navigation()
            || self.own_path(head).is_some();
        match can_pass {
            true => Flow::Need(Need::Login(self)),
            false => refuse(Cause::Unauthenticated),
        }
    }
}

/// The claims that the policies of a Gateway use. A session serves all its rules, so it keeps all of them.
#[derive(Debug, Default)]
pub struct UsedClaims {
    /// Changes with the other fields. A session with another one could lack a value that a rule denies.
    pub id: [u8; 32],
    values: BTreeMap<String, BTreeSet<String>>,
    whole: BTreeSet<String>,
}

/// All logins of a Gateway.
#[derive(Debug)]
pub struct Logins<B> {
    /// What their sessions keep.
    pub claims: UsedClaims,
    by_tag: HashMap<String, Arc<Login<B>>>,
    paths: HashSet<String>,
}

impl<B> Logins<B> {
    /// `None` if no step is a login.
    pub(crate) fn of<'s>(steps: impl Iterator<Item = &'s Step<B>> + Clone) -> Option<Self>
    where
        B: 's,
    {
        let logins = steps.clone().filter_map(|step| match step {
            Step::Login(login) => Some((login.tag.clone(), Arc::clone(login))),
            _ => None,
        });
        let by_tag: HashMap<_, _> =
            Some(HashMap::from_iter(logins)).filter(|all| !all.is_empty())?;
        let mut claims = UsedClaims::default();
        for step in steps {
            match step {
                Step::RateLimit(limit) => claims.whole.extend(limit.claims().cloned()),
                Step::Authorization(authorization) => {
                    for (name, values) in authorization.0.rules.iter().flat_map(|rule| &rule.claims)
                    {
                        claims
                            .values
                            .entry(name.clone())
                            .or_default()
                            .extend(values.iter().cloned());
                    }
                }
                _ => {}
            }
        }
        claims.id = stable_id(&(&claims.values, &claims.whole));
        let specs = by_tag.values().map(|login| &login.spec);
        let paths = specs.flat_map(|spec| [&spec.callback_path, &spec.logout_path]);
        Some(Self {
            claims,
            paths: paths.cloned().collect(),
            by_tag,
        })
    }

    /// Whether a login has this callback or logout path.
    pub fn has_path(&self, path: &str) -> bool {
        self.paths.contains(path)
    }

    /// The login that answers a request before it is matched, so that these paths need no rule. The request must name the login: a
    /// policy of one route must not take a path from other hosts.
    pub fn answering(&self, head: &RequestHead<'_>) -> Option<&Login<B>> {
        let with_path = |tag: &str, path| {
            let login = self.by_tag.get(tag)?;
            (login.own_path(head) == Some(path)).then_some(&**login)
        };
        let state = head.parameter("state");
        let returning =
            state.and_then(|state| with_path(state.split_once('.')?.0, LoginPath::Callback));
        let mut tags = head
            .cookie_names()
            .filter_map(|name| str::from_utf8(cookie_tag(name)?).ok());
        returning.or_else(|| tags.find_map(|tag| with_path(tag, LoginPath::Logout)))
    }

    /// Removes the cookies of all logins: with them, a backend could act as the user at the other routes of its host.
    pub fn remove_cookies(&self, head: &mut RequestHead<'_>) {
        head.remove_cookies(|name| cookie_tag(name).is_some());
    }
}

fn cookie_tag(name: &[u8]) -> Option<&[u8]> {
    let name = name.strip_prefix(HOST_PREFIX.as_bytes()).unwrap_or(name);
    name.strip_prefix(COOKIE_PREFIX.as_bytes())
}
