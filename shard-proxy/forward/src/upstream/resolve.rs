//! Resolves the names of endpoints. Each worker has its own resolver.
//!
//! The system's resolver blocks a thread, sometimes for half a minute. So there is one look-up at a time for each name, whatever
//! number of requests waits for it, and a limit for each namespace: a tenant whose DNS server does not answer uses up only its own
//! share of the threads.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, ToSocketAddrs};
use std::rc::Rc;
use std::time::{Duration, Instant};

use api::TenantId;
use tokio::sync::Notify;

/// Time after which a name is looked up again. The system's resolver does not report the TTL; Kubernetes uses 5 to 30 s.
const FRESH: Duration = Duration::from_secs(10);
/// Time after which a look-up that failed is repeated.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Time for which addresses are used while look-ups fail or take long. Then the address may belong to another pod.
const USABLE: Duration = Duration::from_secs(30);
/// Time after which an unused name is forgotten.
const UNUSED: Duration = Duration::from_secs(60);
/// Look-ups at the same time for the names of one namespace. A worker has 512 threads for them.
const LOOKUPS_MAX: usize = 8;

/// A name has no addresses.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ResolveError {
    #[error("look up {0}: {1}")]
    Failed(String, Rc<str>),
    #[error("too many names of {0} are being looked up")]
    TooMany(TenantId),
}

/// Names with their addresses.
#[derive(Default)]
pub(super) struct Resolver {
    names: RefCell<HashMap<String, Rc<Name>>>,
    /// Running look-ups by namespace.
    running: RefCell<HashMap<TenantId, usize>>,
}

struct Name {
    /// Result of the last look-up that succeeded, and when it ended.
    found: RefCell<Option<(Rc<[IpAddr]>, Instant)>>,
    /// End of the last look-up, and its error.
    tried: RefCell<Option<(Instant, Option<Rc<str>>)>>,
    is_running: Cell<bool>,
    used: Cell<Instant>,
    ended: Notify,
}

impl Name {
    fn usable(&self) -> Option<Rc<[IpAddr]>> {
        let found = self.found.borrow();
        let (addresses, at) = found.as_ref()?;
        (at.elapsed() < USABLE).then(|| Rc::clone(addresses))
    }

    fn is_due(&self) -> bool {
        let tried = self.tried.borrow();
        let is_over = |(at, error): &(Instant, Option<_>)| {
            at.elapsed() >= if error.is_some() { RETRY_AFTER } else { FRESH }
        };
        !self.is_running.get() && tried.as_ref().is_none_or(is_over)
    }

    fn end(&self, answer: io::Result<Vec<IpAddr>>) {
        let now = Instant::now();
        let error = match answer {
            Ok(addresses) if addresses.is_empty() => Some("the name has no address".into()),
            Ok(addresses) => {
                let first = self.found.borrow().as_ref().map(|(old, _)| old[0]);
                self.found
                    .replace(Some((with_first(addresses, first), now)));
                None
            }
            Err(error) => Some(error.to_string().into()),
        };
        self.tried.replace(Some((now, error)));
        self.is_running.set(false);
        self.ended.notify_waiters();
    }
}

fn with_first(mut addresses: Vec<IpAddr>, first: Option<IpAddr>) -> Rc<[IpAddr]> {
    addresses.sort_by_key(|address| Some(*address) != first);
    addresses.into()
}

/// An ExternalName is a CNAME, and so absolute. With the search path of a pod, the owner of the namespace `com` would get `example.com`.
/// Only a name that ends with `.svc` gets the domain of the cluster: no public name has this form.
fn ask_system(written: &str) -> io::Result<Vec<IpAddr>> {
    let host = written.trim_end_matches('.');
    // The system finds the names in this file only without the final dot.
    let hosts = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
    let entries = hosts.lines().filter_map(|line| line.split('#').next());
    let is_listed = entries
        .flat_map(str::split_whitespace)
        .any(|name| name.eq_ignore_ascii_case(host));
    if is_listed || host.parse::<IpAddr>().is_ok() {
        return addresses_of(host);
    }
    // `api.other.svc.` stays absolute, so a final dot cannot get past the operator, which refuses `.svc` in an XBackend.
    if let Some(service) = written.strip_suffix(".svc")
        && let Ok(settings) = std::fs::read_to_string("/etc/resolv.conf")
        && let Some(domain) = service_domain(&settings)
        // 0.2.0 asks only for the absolute name, which a private zone can have.
        && let Ok(found) = addresses_of(&format!("{service}.{domain}."))
    {
        return Ok(found);
    }
    addresses_of(&format!("{host}."))
}

fn addresses_of(name: &str) -> io::Result<Vec<IpAddr>> {
    let found = (name, 0).to_socket_addrs()?;
    Ok(found.map(|address| address.ip()).collect())
}

/// Finds `svc.DOMAIN` in a `resolv.conf`. The search path of a pod begins with `NAMESPACE.svc.DOMAIN svc.DOMAIN`.
fn service_domain(settings: &str) -> Option<&str> {
    let path = settings
        .lines()
        .rev()
        .find_map(|line| line.strip_prefix("search"))?;
    let domains = path
        .split_whitespace()
        .map(|domain| domain.trim_end_matches('.'));
    // The first entry comes last, because a namespace can have the name `svc`.
    let mut domains = domains.clone().skip(1).chain(domains.take(1));
    domains.find(|domain| domain.starts_with("svc."))
}

impl Resolver {
    /// The addresses of a name. `owner` is the tenant of its Service.
    ///
    /// Cancel safety: a look-up continues for later calls.
    ///
    /// # Errors
    /// [`ResolveError`] if there is no usable address.
    pub(super) async fn resolve(
        self: &Rc<Self>,
        host: &str,
        owner: &TenantId,
    ) -> Result<Rc<[IpAddr]>, ResolveError> {
        let name = self.name(host);
        loop {
            let started = !name.is_due() || self.look_up(host, owner, &name);
            if let Some(addresses) = name.usable() {
                return Ok(addresses);
            }
            if !started {
                return Err(ResolveError::TooMany(owner.clone()));
            }
            if !name.is_running.get() {
                let tried = name.tried.borrow();
                let error = tried.as_ref().and_then(|(_, error)| error.clone());
                return Err(ResolveError::Failed(
                    host.to_owned(),
                    error.unwrap_or_default(),
                ));
            }
            // It ends on this thread, so not before this waits for it.
            name.ended.notified().await;
        }
    }

    /// The addresses that are known now. Starts a look-up if they are old, so that open connections can follow a change.
    pub(super) fn current(self: &Rc<Self>, host: &str, owner: &TenantId) -> Option<Rc<[IpAddr]>> {
        let name = self.name(host);
        if name.is_due() {
            self.look_up(host, owner, &name);
        }
        name.usable()
    }

    /// Makes an address the first one of its name, because it has accepted a connection.
    pub(super) fn prefer(&self, host: &str, address: IpAddr) {
        if let Some((addresses, _)) = &mut *self.name(host).found.borrow_mut() {
            *addresses = with_first(addresses.to_vec(), Some(address));
        }
    }

    fn name(&self, host: &str) -> Rc<Name> {
        let mut names = self.names.borrow_mut();
        let now = Instant::now();
        if let Some(name) = names.get(host) {
            name.used.set(now);
            return Rc::clone(name);
        }
        let name = Rc::new(Name {
            found: RefCell::default(),
            tried: RefCell::default(),
            is_running: Cell::new(false),
            used: Cell::new(now),
            ended: Notify::new(),
        });
        names.insert(host.to_owned(), Rc::clone(&name));
        name
    }

    /// Starts a look-up. Returns false if there are too many for the namespace.
    fn look_up(self: &Rc<Self>, host: &str, owner: &TenantId, name: &Rc<Name>) -> bool {
        let mut running = self.running.borrow_mut();
        let count = running.entry(owner.clone()).or_default();
        if *count >= LOOKUPS_MAX {
            return false;
        }
        *count += 1;
        name.is_running.set(true);
        let (resolver, owner, name) = (Rc::clone(self), owner.clone(), Rc::clone(name));
        let host = host.to_owned();
        tokio::task::spawn_local(async move {
            let answer = tokio::task::spawn_blocking(move || ask_system(&host)).await;
            name.end(answer.unwrap_or_else(|error| Err(error.into())));
            resolver.ended(&owner);
        });
        true
    }

    fn ended(&self, owner: &TenantId) {
        let mut running = self.running.borrow_mut();
        if let Some(count) = running.get_mut(owner) {
            *count -= 1;
            if *count == 0 {
                running.remove(owner);
            }
        }
    }

    /// Forgets unused names. Called once a second.
    pub(super) fn sweep(&self) {
        let mut names = self.names.borrow_mut();
        names.retain(|_, name| name.is_running.get() || name.used.get().elapsed() < UNUSED);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use tokio::task::LocalSet;

    use super::*;

    /// A name whose look-up has no end.
    fn stuck(resolver: &Rc<Resolver>, host: &str, owner: &TenantId) {
        let name = resolver.name(host);
        name.is_running.set(true);
        *resolver
            .running
            .borrow_mut()
            .entry(owner.clone())
            .or_default() += 1;
    }

    #[tokio::test]
    async fn slow_names_of_one_namespace_do_not_delay_those_of_another() {
        let resolver = Rc::new(Resolver::default());
        let [slow, other] = ["slow", "other"].map(|name| TenantId::Namespace(name.into()));
        for number in 0..LOOKUPS_MAX {
            stuck(&resolver, &format!("{number}.test"), &slow);
        }
        let local = LocalSet::new();
        let answers = local.run_until(async {
            let refused = resolver.resolve("one.more.test", &slow).await;
            (refused, resolver.resolve("localhost", &other).await)
        });
        let (refused, found) = answers.await;
        assert!(matches!(refused, Err(ResolveError::TooMany(of)) if of == slow));
        assert!(found.unwrap().iter().all(IpAddr::is_loopback));
        assert_eq!(resolver.running.borrow().len(), 1);
    }

    #[tokio::test]
    async fn an_answer_is_kept_and_used_while_the_next_look_up_takes_long() {
        let resolver = Rc::new(Resolver::default());
        let owner = TenantId::Namespace("team".into());
        let address: IpAddr = "10.0.0.1".parse().unwrap();
        resolver.name("a.test").end(Ok(vec![address]));
        for _ in 0..2 {
            let found = resolver.resolve("a.test", &owner).await;
            assert_eq!(*found.unwrap(), [address]);
            assert!(resolver.running.borrow().is_empty());
            resolver.name("a.test").is_running.set(true);
        }
    }

    #[tokio::test]
    async fn an_error_is_kept_for_a_moment() {
        let resolver = Rc::new(Resolver::default());
        let name = resolver.name("a.test");
        name.end(Err(io::Error::other("no answer")));
        // No time has passed since an instant in the future, even if the process stalls.
        if let Some((at, _)) = name.tried.borrow_mut().as_mut() {
            *at += Duration::from_secs(3600);
        }
        let failed = resolver
            .resolve("a.test", &TenantId::Namespace("team".into()))
            .await;
        assert_eq!(failed.unwrap_err().to_string(), "look up a.test: no answer");
        assert!(resolver.running.borrow().is_empty());
    }

    #[test]
    fn the_domain_of_services_comes_from_the_search_path() {
        for (path, expected) in [
            (
                "a.svc.cluster.local svc.cluster.local cluster.local svc.corp",
                Some("svc.cluster.local"),
            ),
            (
                "svc.svc.k8s.test svc.k8s.test k8s.test",
                Some("svc.k8s.test"),
            ),
            ("svc.k8s.test.", Some("svc.k8s.test")),
            ("corp.test", None),
        ] {
            let settings = format!("search svc.old\nsearch {path}\n# search svc.off\n");
            assert_eq!(service_domain(&settings), expected);
        }
    }
}
