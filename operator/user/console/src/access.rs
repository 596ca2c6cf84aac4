//! Which namespaces a user may see. The API server decides; its answers are remembered for a short time.
//!
//! Kubernetes cannot list the namespaces of a user. So the operator lists all, and the console asks about each one in the background.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api::Kind;
use api_admin::Scope;
use api_telemetry::task;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::api_server::{ApiServer, AsUser, Token};
use crate::failure::{Failure, Result};
use crate::leader::Leader;
use crate::metrics::{Limit, Metrics};

/// A revoked right works for this long.
const REVIEW_AGE_MAX: Duration = Duration::from_secs(30);
/// From this age on, a request renews the reviews in the background, so that an active user never waits for them.
const RENEW_AFTER: Duration = Duration::from_secs(20);
/// Tokens that are remembered. The one with the oldest reviews makes room.
const USERS_MAX: usize = 1000;
/// Namespaces of one user.
pub(crate) const NAMESPACES_MAX: usize = 1000;
/// Namespaces that a discovery asks about. A user can name any other.
const DISCOVERY_MAX: usize = 5000;
/// The pause between two discoveries is this time multiplied by the number of namespaces. So a user causes two reviews a second on average.
const DISCOVERY_PAUSE: Duration = Duration::from_millis(500);
/// How long the first request of a user waits for the discovery.
const DISCOVERY_WAIT: Duration = Duration::from_secs(1);
/// Reviews at the same time: of one user, of all discoveries together, and of all unknown tokens together.
pub(crate) const REVIEWS_MAX: usize = 8;

pub(crate) struct Access {
    /// `None` for a folder.
    server: Option<ApiServer>,
    leader: Arc<Leader>,
    /// By the digest of the token; the user of the kubeconfig has none.
    users: Mutex<HashMap<Option<[u8; 32]>, Arc<Entry>>>,
    discovery_turns: Semaphore,
    /// For tokens that the API server has not accepted yet, so that invalid ones cannot delay the users who are logged in.
    stranger_turns: Semaphore,
    metrics: Arc<Metrics>,
}

/// What is remembered for a token. The token itself is not.
struct Entry {
    name: String,
    rights: Mutex<Rights>,
    /// Held while the reviews are renewed.
    renewal: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Clone)]
struct Rights {
    reviewed_at: Option<Instant>,
    has_all_namespaces: bool,
    is_admin: bool,
    namespaces: BTreeSet<String>,
    discovery: Discovery,
}

#[derive(Clone, Copy, PartialEq)]
enum Discovery {
    Running { is_first: bool },
    Due { at: Instant, is_first: bool },
}

/// The user of a request.
#[derive(Clone)]
pub(crate) struct User {
    /// `None` for a folder.
    pub(crate) name: Option<String>,
    pub(crate) token: Option<Token>,
    pub(crate) scope: Scope,
    pub(crate) is_admin: bool,
    /// Whether `scope` can still grow.
    pub(crate) is_discovering: bool,
}

impl Access {
    pub(crate) fn new(
        server: Option<ApiServer>,
        leader: Arc<Leader>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            server,
            leader,
            users: Mutex::default(),
            discovery_turns: Semaphore::new(REVIEWS_MAX),
            stranger_turns: Semaphore::new(REVIEWS_MAX),
            metrics,
        }
    }

    /// The user of a token, or of the kubeconfig. `named` is a namespace that the request is about, which may not be discovered yet.
    pub(crate) async fn user(
        self: &Arc<Self>,
        token: Option<Token>,
        named: Option<&str>,
    ) -> Result<User> {
        let Some(server) = &self.server else {
            return Ok(User {
                name: None,
                token,
                scope: Scope::All,
                is_admin: true,
                is_discovering: false,
            });
        };
        let api = AsUser {
            server,
            token: token.as_ref(),
        };
        let entry = self.entry(api).await?;
        if entry.is_older_than(REVIEW_AGE_MAX) {
            let _renewal = entry.renewal.lock().await;
            if entry.is_older_than(REVIEW_AGE_MAX) {
                entry.renew(api).await?;
            }
        } else if entry.is_older_than(RENEW_AFTER) {
            Self::renew_later(&entry, server.clone(), token.clone());
        }
        if let Some(namespace) = named.filter(|namespace| !entry.has(namespace))
            && may_see(api, namespace).await?
        {
            self.add(&entry, namespace);
        }
        self.discover_if_due(&entry, server.clone(), token.clone())
            .await;
        let rights = entry.rights.lock().clone();
        Ok(User {
            name: Some(entry.name.clone()),
            token,
            is_admin: rights.is_admin,
            is_discovering: rights.discovery == Discovery::Running { is_first: true },
            scope: match rights.has_all_namespaces {
                true => Scope::All,
                false => Scope::Namespaces(rights.namespaces),
            },
        })
    }

    /// Only a token that the API server accepts gets an entry, so that strangers cannot displace users.
    async fn entry(&self, api: AsUser<'_>) -> Result<Arc<Entry>> {
        let digest = api.token.map(Token::digest);
        if let Some(entry) = self.users.lock().get(&digest) {
            return Ok(Arc::clone(entry));
        }
        let name = {
            if self.stranger_turns.available_permits() == 0 {
                self.metrics.reached(Limit::Requests);
            }
            let _turn = self.stranger_turns.acquire().await;
            api.name().await?
        };
        let mut users = self.users.lock();
        // A refreshed token begins with the namespaces of its predecessor. They are reviewed before their first use.
        let others = users
            .values()
            .filter(|other| other.name == name)
            .map(|other| other.rights.lock().clone());
        let earlier = others.max_by_key(|rights| rights.reviewed_at);
        let rights = Rights {
            reviewed_at: None,
            has_all_namespaces: false,
            is_admin: false,
            discovery: match earlier.as_ref().map(|rights| rights.discovery) {
                Some(due @ Discovery::Due { .. }) => due,
                _ => Discovery::Due {
                    at: Instant::now(),
                    is_first: true,
                },
            },
            namespaces: earlier.map(|rights| rights.namespaces).unwrap_or_default(),
        };
        if users.len() >= USERS_MAX {
            self.metrics.reached(Limit::Users);
            let oldest = users
                .iter()
                .min_by_key(|(_, entry)| entry.rights.lock().reviewed_at);
            if let Some(digest) = oldest.map(|(digest, _)| *digest) {
                users.remove(&digest);
            }
        }
        let new = Entry {
            name,
            rights: Mutex::new(rights),
            renewal: Arc::default(),
        };
        let entry = Arc::clone(users.entry(digest).or_insert_with(|| Arc::new(new)));
        self.metrics.users.store(users.len(), Relaxed);
        Ok(entry)
    }

    fn renew_later(entry: &Arc<Entry>, server: ApiServer, token: Option<Token>) {
        let Ok(renewal) = Arc::clone(&entry.renewal).try_lock_owned() else {
            return;
        };
        let entry = Arc::clone(entry);
        task::spawn("access reviews", async move {
            let (_renewal, server, token) = (renewal, &server, token.as_ref());
            // After a failure, the reviews expire, and a request reports the cause.
            let _ = entry.renew(AsUser { server, token }).await;
        });
    }

    async fn discover_if_due(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        server: ApiServer,
        token: Option<Token>,
    ) {
        let is_first = {
            let mut rights = entry.rights.lock();
            let Discovery::Due { at, is_first } = rights.discovery else {
                return;
            };
            if rights.has_all_namespaces || at > Instant::now() {
                return;
            }
            rights.discovery = Discovery::Running { is_first };
            is_first
        };
        let (access, entry) = (Arc::clone(self), Arc::clone(entry));
        let discovery = task::spawn("discovery of namespaces", async move {
            let (server, token) = (&server, token.as_ref());
            let asked = access.discover(&entry, AsUser { server, token }).await;
            let pause = asked.as_ref().map_or(DISCOVERY_WAIT, |count| {
                REVIEW_AGE_MAX.max(DISCOVERY_PAUSE * *count)
            });
            entry.rights.lock().discovery = Discovery::Due {
                at: Instant::now() + pause,
                is_first: is_first && asked.is_err(),
            };
        });
        if is_first {
            let _ = tokio::time::timeout(DISCOVERY_WAIT, discovery).await;
        }
    }

    /// Returns the number of namespaces that it has asked about.
    async fn discover(&self, entry: &Entry, api: AsUser<'_>) -> Result<u32> {
        let mut names: Vec<String> = self.leader.json(&Scope::All, "namespaces", &[]).await?;
        if names.len() > DISCOVERY_MAX {
            self.metrics.reached(Limit::Discovery);
            names.truncate(DISCOVERY_MAX);
        }
        names.retain(|name| !entry.has(name));
        // A ServiceAccount usually has rights in its own namespace.
        let own = entry
            .name
            .strip_prefix("system:serviceaccount:")
            .and_then(|rest| rest.split(':').next());
        names.sort_by_key(|name| Some(name.as_str()) != own);
        let count = names.len() as u32;
        let reviews =
            stream::iter(names)
                .map(Ok)
                .try_for_each_concurrent(REVIEWS_MAX, |name| async move {
                    let _turn = self.discovery_turns.acquire().await;
                    if may_see(api, &name).await? {
                        self.add(entry, &name);
                    }
                    Ok::<_, Failure>(())
                });
        reviews.await.map(|()| count)
    }

    fn add(&self, entry: &Entry, namespace: &str) {
        let namespaces = &mut entry.rights.lock().namespaces;
        match namespaces.len() < NAMESPACES_MAX {
            true => drop(namespaces.insert(namespace.to_owned())),
            false => self.metrics.reached(Limit::Discovery),
        }
    }
}

impl Entry {
    fn is_older_than(&self, age: Duration) -> bool {
        self.rights
            .lock()
            .reviewed_at
            .is_none_or(|at| at.elapsed() > age)
    }

    fn has(&self, namespace: &str) -> bool {
        let rights = self.rights.lock();
        rights.has_all_namespaces || rights.namespaces.contains(namespace)
    }

    async fn renew(&self, api: AsUser<'_>) -> Result<()> {
        let began = Instant::now();
        let (has_all_namespaces, has_tenants) =
            futures::try_join!(may_see(api, ""), api.may("list", Kind::Tenant, ""))?;
        let known = self.rights.lock().namespaces.clone();
        let reviews = stream::iter(known).map(|name| async move {
            let is_kept = !has_all_namespaces && may_see(api, &name).await?;
            Ok::<_, Failure>((!is_kept).then_some(name))
        });
        let lost: Vec<Option<String>> = reviews.buffer_unordered(REVIEWS_MAX).try_collect().await?;
        let mut rights = self.rights.lock();
        for name in lost.iter().flatten() {
            rights.namespaces.remove(name);
        }
        (rights.has_all_namespaces, rights.is_admin) =
            (has_all_namespaces, has_all_namespaces && has_tenants);
        rights.reviewed_at = Some(began);
        Ok(())
    }
}

/// The one right that opens the operator's data about a namespace, or with the empty one about all.
async fn may_see(api: AsUser<'_>, namespace: &str) -> Result<bool> {
    api.may("list", Kind::HttpRoute, namespace).await
}
