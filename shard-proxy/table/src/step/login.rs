//! `oidc`: which requests belong to a login. The caller seals cookies and calls the issuer.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use api::ObjectKey;
use api_snapshot::config::{OidcLogin, PolicyTarget};

use super::head::RequestHead;
use super::identity::ClaimHeaders;
use super::session_claims::{UsedClaims, WantedClaims};
use super::{Flow, MakeBackend, Need, Step, called_backend, refuse, stable_id};
use crate::invalid::InvalidValue;
use crate::message::Cause;

/// Browsers accept a cookie with this prefix only from its own host. Tenants on a shared address have sibling hosts.
const HOST_PREFIX: &str = "__Host-";
const COOKIE_PREFIX: &str = "shardway-login-";
/// Bounds the work of a login. A cookie has room for fewer namespaces, unless they use equal claims.
const OPTIONAL_NAMESPACES_MAX: usize = 256;
/// Each has at most 4 KiB. Load balancers often refuse heads above 16 KiB.
const TOKEN_COOKIES: usize = 3;
/// The same for the claims. They have room for 200 groups with 36 characters.
const SESSION_COOKIES: usize = 3;

/// The field.
#[derive(Debug)]
pub struct Login<B> {
    /// Names the field in caches, and is a part of the key of its cookies. So a change ends all sessions.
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
    token_cookies: Vec<String>,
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
            token_cookies: (0..TOKEN_COOKIES)
                .filter(|_| spec.keeps_tokens())
                .map(|number| format!("{HOST_PREFIX}{COOKIE_PREFIX}{tag}-{number}"))
                .collect(),
            tag,
            namespace: policy.namespace.to_string(),
            backend: called_backend(target, make_backend),
            headers: ClaimHeaders::compile(&spec.claim_headers)?,
            spec,
        })
    }

    /// The name of the session's cookie.
    pub fn session_cookie_name(&self, head: &RequestHead<'_>) -> &str {
        match head.is_https() {
            true => &self.session_cookie,
            false => &self.session_cookie[HOST_PREFIX.len()..],
        }
    }

    /// The names of all cookies over which a session can be split. Most sessions need only the first one.
    pub fn session_cookie_names(
        &self,
        head: &RequestHead<'_>,
    ) -> impl Iterator<Item = Cow<'_, str>> + use<'_, B> {
        let first = self.session_cookie_name(head);
        (0..SESSION_COOKIES).map(move |number| match number {
            0 => Cow::Borrowed(first),
            _ => Cow::Owned(format!("{first}-s{number}")),
        })
    }

    /// The name of the cookie that ties all pending logins to one browser.
    pub fn browser_cookie_name(&self, head: &RequestHead<'_>) -> String {
        format!("{}-browser", self.session_cookie_name(head))
    }

    /// The names of the cookies over which the sealed tokens are split. None if a session has no tokens.
    pub fn token_cookie_names(
        &self,
        head: &RequestHead<'_>,
    ) -> impl Iterator<Item = &str> + use<'_, B> {
        let start = if head.is_https() {
            0
        } else {
            HOST_PREFIX.len()
        };
        self.token_cookies.iter().map(move |name| &name[start..])
    }

    /// Which of its own paths a request has, if any.
    pub fn own_path(&self, head: &RequestHead<'_>) -> Option<LoginPath> {
        match head.path() {
            path if path == self.spec.callback_path => Some(LoginPath::Callback),
            path if path == self.spec.logout_path => Some(LoginPath::Logout),
            _ => None,
        }
    }

    /// A script or a program cannot follow a redirect to a login, so it gets 401.
    pub(super) fn on_request(&self, head: &RequestHead<'_>) -> Flow<'_, B> {
        let can_pass = head.cookie(self.session_cookie_name(head)).is_some()
            || head.is_navigation()
            || self.own_path(head).is_some();
        match can_pass {
            true => Flow::Need(Need::Login(self)),
            false => refuse(Cause::Unauthenticated),
        }
    }
}

/// All logins of a Gateway.
#[derive(Debug)]
pub struct Logins<B> {
    /// By the namespace of the policies.
    used_claims: BTreeMap<String, UsedClaims>,
    /// The namespaces whose logins or claims can apply to the routes of other namespaces.
    above_routes: BTreeSet<String>,
    by_tag: HashMap<String, Arc<Login<B>>>,
    paths: HashSet<String>,
}

impl<B> Logins<B> {
    /// Takes each step with the namespace and the target of its policy. `None` if no step is a login.
    pub(crate) fn of<'s>(
        steps: impl Iterator<Item = (&'s str, &'s PolicyTarget, &'s Step<B>)>,
    ) -> Option<Self>
    where
        B: 's,
    {
        let (mut by_tag, mut above_routes) = (HashMap::new(), BTreeSet::new());
        let mut with_claims: BTreeMap<&str, Vec<&Step<B>>> = BTreeMap::new();
        for (namespace, target, step) in steps {
            match step {
                Step::Login(login) => {
                    by_tag.insert(login.tag.clone(), Arc::clone(login));
                }
                _ if step.properties().claims.is_some() => {
                    with_claims.entry(namespace).or_default().push(step);
                }
                _ => continue,
            }
            if target.route().is_none() {
                above_routes.insert(namespace.to_owned());
            }
        }
        if by_tag.is_empty() {
            return None;
        }
        let specs = by_tag.values().map(|login| &login.spec);
        let paths = specs.flat_map(|spec| [&spec.callback_path, &spec.logout_path]);
        let used_claims = with_claims
            .into_iter()
            .map(|(namespace, steps)| (namespace.to_owned(), UsedClaims::of(&steps)));
        Some(Self {
            used_claims: used_claims.collect(),
            above_routes,
            paths: paths.cloned().collect(),
            by_tag,
        })
    }

    /// Whether a session has all claims that the policies of these namespaces use.
    pub fn is_covered(&self, namespaces: &[impl AsRef<str>], coverage: &[u64]) -> bool {
        let mut used = namespaces
            .iter()
            .filter_map(|namespace| self.used_claims.get(namespace.as_ref()));
        used.all(|used| coverage.contains(&used.id))
    }

    /// The namespaces for whose policies a session has all claims.
    pub fn covered_namespaces<'a>(
        &'a self,
        coverage: &'a [u64],
    ) -> impl Iterator<Item = &'a String> {
        let covered = self
            .used_claims
            .iter()
            .filter(|(_, used)| coverage.contains(&used.id));
        covered.map(|(namespace, _)| namespace)
    }

    /// The login with this [`Login::tag`].
    pub fn get(&self, tag: &str) -> Option<&Login<B>> {
        self.by_tag.get(tag).map(Arc::as_ref)
    }

    /// The claims for a new session that must cover the `required` namespaces.
    pub fn wanted_claims<'a>(
        &'a self,
        login: &'a Login<B>,
        required: &[String],
    ) -> WantedClaims<'a> {
        let is_inherited = self.above_routes.contains(&login.namespace);
        let others = self.used_claims.keys().filter(|_| is_inherited);
        let optional = [&login.namespace]
            .into_iter()
            .chain(&self.above_routes)
            .chain(others);
        let used = |namespace: &String| self.used_claims.get(namespace);
        let of_headers = login.headers.0.iter().map(|(claim, _)| claim.as_str());
        WantedClaims {
            of_login: of_headers.chain(["sub"]).collect(),
            required: required.iter().filter_map(used).collect(),
            optional: optional
                .filter_map(used)
                .take(OPTIONAL_NAMESPACES_MAX)
                .collect(),
        }
    }

    /// Whether a login has this callback or logout path.
    pub fn has_path(&self, path: &str) -> bool {
        self.paths.contains(path)
    }

    /// The login that answers a request before it is matched, so that these paths need no rule. The request must name the login: a
    /// policy of one route must not take a path from other hosts.
    pub fn answering(&self, head: &RequestHead<'_>) -> Option<&Login<B>> {
        let state = head.parameter("state");
        let named = state.and_then(|state| self.by_tag.get(state.split_once('.')?.0));
        let returning = named.filter(|login| login.own_path(head) == Some(LoginPath::Callback));
        returning
            .map(Arc::as_ref)
            .or_else(|| self.logging_out(head).next())
    }

    /// The logins whose logout path and session cookie a request has. Several logins of a host can share the path.
    pub fn logging_out<'l>(&'l self, head: &RequestHead<'_>) -> impl Iterator<Item = &'l Login<B>> {
        head.cookie_names().filter_map(move |name| {
            let login = self.by_tag.get(str::from_utf8(cookie_tag(name)?).ok()?)?;
            let is_named = name == login.session_cookie_name(head).as_bytes();
            (is_named && login.own_path(head) == Some(LoginPath::Logout)).then_some(&**login)
        })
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
