//! The members of shared addresses, by hostname: those that this shard serves, and those in the
//! directory of a sharded front. The operator has decided which Gateway can use which name.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use api::{GatewayKey, TenantId};
use api_snapshot::{Fact, FactKey};
use arc_swap::ArcSwap;
use parking_lot::Mutex;

use super::seat::NoSeat;
use super::{Client, Socket, SocketProtocol, Worker};
use crate::state::directory::{
    Claim, Claims, Directories, Directory, DirectoryBuilder, ListedMember, PeerAddresses,
};
use crate::state::gateway::Gateway;
use crate::state::stand_ins::StandIns;
use crate::tenancy::shares::Tenant;

/// Length of a DNS name. It limits the cost of a search.
const NAME_BYTES_MAX: usize = 253;

/// A port of a member that this shard serves.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) port: u16,
    pub(crate) protocol: SocketProtocol,
    /// Whether it was found for a name that has passed to its part, so that the connection must drain.
    pub(crate) has_handed_over: bool,
}

/// A member that has a name in the directory, but not in a table of this shard.
pub(crate) struct RemoteMember {
    pub(crate) member: Arc<ListedMember>,
    pub(crate) directory: Arc<Directory>,
}

/// The member that gets the clients of a name.
pub(crate) enum Owner {
    Local(Member),
    Remote(RemoteMember),
}

impl Owner {
    pub(crate) fn key(&self) -> &GatewayKey {
        match self {
            Self::Local(member) => &member.gateway.key,
            Self::Remote(remote) => &remote.member.key,
        }
    }

    fn tenant(&self) -> Option<TenantId> {
        match self {
            Self::Local(member) => Some(member.gateway.tenant.load().id.clone()),
            Self::Remote(remote) => remote.tenant(),
        }
    }
}

impl RemoteMember {
    /// `None` until its location has arrived.
    pub(crate) fn tenant(&self) -> Option<TenantId> {
        Some(self.member.location.load().as_ref()?.tenant.clone())
    }

    /// What counts a client that cannot be passed on to it. `None` if the front must count it.
    pub(crate) fn stand_in(&self, worker: &Worker) -> Option<Arc<Gateway>> {
        let (member, stand_ins) = (&self.member.key, &worker.members.stand_ins);
        stand_ins.find_or_add(member, &self.tenant()?, &worker.shares, Instant::now())
    }
}

/// A search for the owner of a name.
#[derive(Clone, Copy)]
pub(crate) struct Search<'a> {
    pub(crate) front: &'a GatewayKey,
    pub(crate) port: u16,
    pub(crate) is_tls: bool,
    /// Lower-case.
    pub(crate) host: &'a str,
    /// The member that an entry shard has chosen. It wins while a name has two members, because
    /// shards can have learned of these in different orders.
    pub(crate) chosen: Option<&'a GatewayKey>,
    /// Whether an entry shard has passed the client on to this shard.
    pub(crate) is_passed: bool,
}

impl<'a> Search<'a> {
    /// A search at a socket of a front.
    pub(crate) fn at(socket: &'a Socket, host: &'a str) -> Self {
        Self {
            front: &socket.gateway.key,
            port: socket.listener_port,
            is_tls: socket.is_tls(),
            host,
            chosen: None,
            is_passed: socket.is_passed,
        }
    }
}

/// The member with the most specific hostname has no listener on a TLS port. A wildcard would serve the host without that member's restrictions.
pub(crate) struct OwnerLacksTls;

/// Members by hostname; a wildcard has no `*`, and the empty name takes all others. While a name passes to another Gateway, it has two members, and the later one gets it.
type Names = imbl::HashMap<Box<str>, Vec<Member>>;

#[derive(Clone, Default)]
struct Front {
    local: Names,
    directory: Option<Arc<Directory>>,
}

/// The members of each front. Only the control side writes them.
#[derive(Default)]
pub(crate) struct Members {
    fronts: ArcSwap<HashMap<GatewayKey, Front>>,
    facts: Mutex<DirectoryFacts>,
    /// Workers add to these.
    pub(crate) stand_ins: Arc<StandIns>,
}

#[derive(Default)]
struct DirectoryFacts {
    fronts: HashMap<GatewayKey, DirectoryBuilder>,
    peers: PeerAddresses,
    /// Fronts with changes that the workers do not see yet.
    unpublished: HashSet<GatewayKey>,
}

impl Members {
    /// The member with the most specific hostname for a lower-case host, at a socket of a front. Cost: one look-up for each label.
    pub(crate) fn find(&self, socket: &Socket, host: &str) -> Option<Owner> {
        self.search(Search::at(socket, host)).ok()?
    }

    /// As [`Members::find`], without a socket of the front.
    pub(crate) fn search(&self, search: Search<'_>) -> Result<Option<Owner>, OwnerLacksTls> {
        let fronts = self.fronts.load();
        let front = fronts.get(search.front);
        front.map_or(Ok(None), |front| front.search(search))
    }

    /// Whether any member takes the host at this port by a more specific name than `hostname`.
    pub(crate) fn has_more_specific(&self, search: Search<'_>, hostname: &str) -> bool {
        let fronts = self.fronts.load();
        let Some(front) = fronts.get(search.front) else {
            return false;
        };
        let length = hostname.trim_start_matches('*').len();
        names_for(search.host)
            .take_while(|name| name.len() > length)
            .flat_map(|name| [false, true].map(|kind| front.holders(name, search.front, kind)))
            .flatten()
            .any(|holders| front.at_port(holders, search).is_some())
    }

    /// The current directory of a front.
    pub(crate) fn directory(&self, front: &GatewayKey) -> Option<Arc<Directory>> {
        self.fronts.load().get(front)?.directory.clone()
    }

    /// Replaces some hostnames of one member in one step. Cost: O(these hostnames × log all).
    pub(crate) fn replace(
        &self,
        front: &GatewayKey,
        old: &[(&str, &Member)],
        new: &[(&str, &Member)],
    ) {
        self.change(front, |Front { local: names, .. }| {
            for (hostname, old) in old {
                if let Some((name, mut members)) =
                    names.remove_with_key(hostname.trim_start_matches('*'))
                {
                    let is_old = |member: &Member| {
                        member.gateway.key == old.gateway.key && member.port == old.port
                    };
                    if let Some(position) = members.iter().position(is_old) {
                        members.remove(position);
                    }
                    if !members.is_empty() {
                        names.insert(name, members);
                    }
                }
            }
            for (hostname, member) in new {
                let members = names
                    .entry(hostname.trim_start_matches('*').into())
                    .or_default();
                members.reserve_exact(1);
                members.push(Member::clone(member));
            }
        });
    }

    /// Sets or removes a fact of a directory. Other facts are ignored.
    pub(crate) fn set_fact(&self, key: &FactKey, fact: Option<&Fact>) {
        self.write_fact(key, fact);
        self.publish();
    }

    /// As [`Members::set_fact`], but all names change in one step.
    pub(crate) fn set_facts(&self, changes: impl Iterator<Item = (FactKey, Option<Fact>)>) {
        for (key, fact) in changes {
            self.write_fact(&key, fact.as_ref());
        }
        self.publish();
    }

    fn write_fact(&self, key: &FactKey, fact: Option<&Fact>) {
        match (key, fact) {
            (FactKey::ShardedFront(front), fact) => self.build(front, |builder| {
                builder.directory.secret = match fact {
                    Some(Fact::ShardedFront(sharded)) => Some(sharded.secret),
                    _ => None,
                };
            }),
            (FactKey::Member { front, member }, Some(Fact::Member(location))) => {
                self.build(front, |builder| {
                    builder.set_location(member, Some(location.clone()));
                });
            }
            (FactKey::Member { front, member }, _) => {
                self.build(front, |builder| builder.set_location(member, None));
            }
            (
                FactKey::MemberNames {
                    front,
                    member,
                    owner,
                },
                fact,
            ) => {
                let names = match fact {
                    Some(Fact::MemberNames(names)) => names.as_slice(),
                    _ => &[],
                };
                self.build(front, |builder| builder.set_names(member, owner, names));
            }
            (FactKey::Peers, fact) => {
                let mut peers = match fact {
                    Some(Fact::Peers(peers)) => peers.0.clone(),
                    _ => Vec::new(),
                };
                peers.sort_unstable();
                self.facts.lock().peers = peers.into();
                let fronts: Vec<_> = self.facts.lock().fronts.keys().cloned().collect();
                for front in &fronts {
                    self.build(front, |_| {});
                }
            }
            _ => {}
        }
    }

    /// Changes the next version of the directory of a front.
    fn build(&self, front: &GatewayKey, change: impl FnOnce(&mut DirectoryBuilder)) {
        let facts = &mut *self.facts.lock();
        change(facts.fronts.entry(front.clone()).or_default());
        facts.unpublished.insert(front.clone());
    }

    /// Gives the changed directories to the workers.
    fn publish(&self) {
        let facts = &mut *self.facts.lock();
        for front in facts.unpublished.drain() {
            let builder = facts.fronts.entry(front.clone()).or_default();
            builder.directory.peers = Arc::clone(&facts.peers);
            let directory = (!builder.is_empty()).then(|| Arc::new(builder.directory.clone()));
            if directory.is_none() {
                facts.fronts.remove(&front);
            }
            self.change(&front, |front| front.directory = directory);
        }
    }

    fn change(&self, front: &GatewayKey, change: impl FnOnce(&mut Front)) {
        let mut fronts = HashMap::clone(&self.fronts.load());
        change(fronts.entry(front.clone()).or_default());
        fronts.retain(|_, front| !front.local.is_empty() || front.directory.is_some());
        self.fronts.store(Arc::new(fronts));
    }
}

impl Directories for Members {
    fn of_front(&self, front: &GatewayKey) -> Option<Arc<Directory>> {
        self.directory(front)
    }
}

/// The keys of [`Names`] that take a host, the most specific one first.
#[inline]
fn names_for(host: &str) -> impl Iterator<Item = &str> {
    let wildcards = host.match_indices('.').map(|(at, _)| &host[at..]);
    std::iter::once(host).chain(wildcards).chain([""])
}

/// All members that have one hostname, on any port.
#[derive(Clone, Copy)]
struct Holders<'a> {
    local: &'a [Member],
    listed: Claims<'a>,
    front: &'a GatewayKey,
    /// Whether these are the parts of the front itself, or all other members.
    are_of_front: bool,
}

impl Front {
    /// The parts of the front come after all other members, as the front's own table does. They have
    /// no wildcards.
    fn search(&self, search: Search<'_>) -> Result<Option<Owner>, OwnerLacksTls> {
        let found = self.search_members(search);
        if let Ok(Some(_)) = found {
            return found;
        }
        let holders = self.holders(search.host, search.front, true);
        let part = holders.and_then(|holders| self.at_port(holders, search));
        part.map_or(found, |part| Ok(Some(part)))
    }

    fn search_members(&self, search: Search<'_>) -> Result<Option<Owner>, OwnerLacksTls> {
        let host = search.host;
        if host.len() > NAME_BYTES_MAX {
            return Ok(None);
        }
        let mut matching =
            names_for(host).filter_map(|name| self.holders(name, search.front, false));
        let Some(owners) = matching.next() else {
            return Ok(None);
        };
        if let Some(found) = self.at_port(owners, search) {
            return Ok(Some(found));
        }
        let Some(found) = matching.find_map(|holders| self.at_port(holders, search)) else {
            return Ok(None);
        };
        if owners.has_member(found.key()) {
            return Ok(Some(found));
        }
        if search.is_tls {
            return Err(OwnerLacksTls);
        }
        // In clear text, a wildcard of the platform or of the same tenant may redirect the hosts of other members to HTTPS.
        let may_redirect = found.key().namespace == search.front.namespace
            || found.tenant().is_some_and(|id| owners.has_tenant(&id));
        Ok(may_redirect.then_some(found))
    }

    fn holders<'a>(
        &'a self,
        name: &'a str,
        front: &'a GatewayKey,
        are_of_front: bool,
    ) -> Option<Holders<'a>> {
        let local = self.local.get(name).map_or(&[][..], Vec::as_slice);
        let listed = self.directory.as_ref().map(|all| all.claims(name));
        let holders = Holders {
            local,
            listed: listed.unwrap_or_default(),
            front,
            are_of_front,
        };
        (holders.local().next().is_some() || holders.listed().next().is_some()).then_some(holders)
    }

    /// The directory decides, so that a local table does not answer for a name that has passed to
    /// a member elsewhere. Local tables add the names that the directory does not have yet.
    fn at_port(&self, holders: Holders<'_>, search: Search<'_>) -> Option<Owner> {
        let is_at_port = |port, is_tls| (port, is_tls) == (search.port, search.is_tls);
        let mut local = holders.local().rev().filter(|member| {
            let is_tls = matches!(member.protocol, SocketProtocol::Tls(_));
            is_at_port(member.port, is_tls)
        });
        let claims = holders.listed();
        let latest = claims
            .filter(|claim| is_at_port(claim.port, claim.is_tls))
            .max_by_key(|claim| Some(&claim.member.key) == search.chosen);
        let Some(claim) = latest else {
            return local.next().cloned().map(Owner::Local);
        };
        let listed = &claim.member.key;
        let holder = local.clone().find(|member| member.gateway.key == *listed);
        let may_use_former = search.chosen.map_or(holder.is_none(), |key| key != listed);
        if search.is_passed
            && may_use_former
            && let Some(former) = former_table(local, listed, search.chosen)
        {
            return Some(Owner::Local(former));
        }
        Some(match holder {
            Some(member) => Owner::Local(member.clone()),
            None => Owner::Remote(RemoteMember {
                member: Arc::clone(&claim.member),
                directory: self.directory.clone()?,
            }),
        })
    }
}

/// While a ListenerSet passes between a Gateway and its part, both tables have it. So an entry shard
/// can use the one that this shard's directory no longer lists.
#[cold]
fn former_table<'a>(
    mut local: impl Iterator<Item = &'a Member>,
    listed: &GatewayKey,
    chosen: Option<&GatewayKey>,
) -> Option<Member> {
    let former = local.find(|member| {
        let key = &member.gateway.key;
        (key.is_part_of(listed) || listed.is_part_of(key))
            && chosen.is_none_or(|chosen| chosen == key)
    })?;
    Some(Member {
        has_handed_over: listed.is_part(),
        ..former.clone()
    })
}

impl<'a> Holders<'a> {
    fn local(self) -> impl DoubleEndedIterator<Item = &'a Member> + Clone {
        let all = self.local.iter();
        all.filter(move |member| self.includes(&member.gateway.key))
    }

    fn listed(self) -> impl Iterator<Item = &'a Claim> {
        let all = self.listed.iter();
        all.filter(move |claim| self.includes(&claim.member.key))
    }

    fn includes(self, key: &GatewayKey) -> bool {
        key.is_part_of(self.front) == self.are_of_front
    }

    /// Whether any table of this member's Gateway has the hostname.
    fn has_member(self, key: &GatewayKey) -> bool {
        let gateway = key.whole();
        let is_same = |other: &GatewayKey| *other == gateway || other.is_part_of(&gateway);
        self.local().any(|member| is_same(&member.gateway.key))
            || self.listed().any(|claim| is_same(&claim.member.key))
    }

    fn has_tenant(self, id: &TenantId) -> bool {
        let mut local = self.local();
        local.any(|member| member.gateway.tenant.load().id == *id)
            || self.listed().any(|claim| {
                let location = claim.member.location.load();
                location.as_ref().is_some_and(|found| found.tenant == *id)
            })
    }
}

impl Client {
    /// Passes a connection of a front to a member: it gets the member's table, and counts for the member's tenant. `socket` is from
    /// [`Socket::for_member`]. The result says whether the tenant can have the connection.
    pub(crate) fn transfer_to_member(&self, socket: Rc<Socket>) -> (Self, Result<(), NoSeat>) {
        let tenant = socket.gateway.tenant.load_full();
        self.worker.scheduler.queue(&tenant).adopt_current();
        let client = Self {
            worker: Rc::clone(&self.worker),
            socket,
            peer: self.peer,
            state: Rc::clone(&self.state),
            terminated_tls: self.terminated_tls.clone(),
        };
        // A load balancer can send requests for many members on one connection. It is new only for the first one.
        let is_new = self.state.tenant().is_placeholder();
        (client, self.state.transfer(&self.worker, &tenant, is_new))
    }

    /// Makes a connection that is passed on run in the turns of its tenant, and count for that
    /// tenant's share of this shard. Budgets and usage count in the serving shard.
    pub(crate) fn transfer_to_remote(&self, tenant: &Arc<Tenant>) -> Result<(), NoSeat> {
        self.worker.scheduler.queue(tenant).adopt_current();
        self.state.transfer(&self.worker, tenant, false)
    }
}

#[cfg(test)]
mod tests {
    use api_snapshot::directory::SharedName;

    use super::*;

    #[test]
    fn a_part_gets_the_names_that_its_gateway_would_get() {
        let (members, front) = (Members::default(), GatewayKey::new("platform", "front"));
        let (web, other) = (GatewayKey::new("p", "web"), GatewayKey::new("o", "web"));
        let facts = [
            (front.part("a"), "a.test", 443),
            (front.part("b"), "b.other.test", 443),
            (other.clone(), "*.other.test", 443),
            (web.clone(), "*.web.test", 443),
            (web.part("c"), "c.web.test", 80),
            (web.part("d"), "d.web.test", 443),
        ];
        members.set_facts(facts.into_iter().map(|(member, hostname, port)| {
            let key = FactKey::MemberNames {
                front: front.clone(),
                member,
                owner: api::ListenerOwner::Gateway,
            };
            let name = SharedName {
                hostname: hostname.into(),
                port,
                is_tls: port == 443,
            };
            (key, Some(Fact::MemberNames(vec![name])))
        }));
        for (host, expected) in [
            ("a.test", front.part("a")),
            ("b.other.test", other),
            ("c.web.test", web.clone()),
            ("d.web.test", web.part("d")),
        ] {
            let search = Search {
                front: &front,
                port: 443,
                is_tls: true,
                host,
                chosen: None,
                is_passed: false,
            };
            let owner = members.search(search).ok().flatten();
            assert_eq!(owner.as_ref().map(Owner::key), Some(&expected), "{host}");
        }
    }

    #[test]
    fn a_name_has_a_member_while_it_passes_to_another_one() {
        let (members, front) = (Members::default(), GatewayKey::new("platform", "front"));
        let names = |member: &str, hostname: &str| {
            let key = FactKey::MemberNames {
                front: front.clone(),
                member: GatewayKey::new(member, "edge"),
                owner: api::ListenerOwner::Gateway,
            };
            let name = SharedName {
                hostname: hostname.into(),
                port: 443,
                is_tls: true,
            };
            (key, Some(Fact::MemberNames(vec![name])))
        };
        let holder = || {
            let search = Search {
                front: &front,
                port: 443,
                is_tls: true,
                host: "a.test",
                chosen: None,
                is_passed: false,
            };
            let owner = members.search(search).ok()??;
            Some(owner.key().namespace.to_string())
        };
        members.set_facts([names("old", "a.test"), names("any", "*.test")].into_iter());
        let changes = [names("old", "b.test"), names("new", "a.test")].into_iter();
        members.set_facts(changes.inspect(|_| assert_eq!(holder().as_deref(), Some("old"))));
        assert_eq!(holder().as_deref(), Some("new"));
    }
}
