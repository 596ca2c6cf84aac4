//! One state of one Gateway, as the shard's own table. It tells what happens to a request.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;
use std::sync::Arc;

use api::{
    BackendKey, GatewayKey, Kind, ListenerKey, ListenerOwner, ObjectKey, Revision, RouteKey,
};
use api_snapshot::config::{
    BackendTarget, ClientAddresses, Filter, HostOwners, ListenerProtocol, ListenerSpec,
    PolicyField, RouteMatch,
};
use api_snapshot::protection::Restriction;
use api_snapshot::{EntrySet, GatewayEntry, GatewayEntryKey, Op};
use http::{HeaderName, HeaderValue, Method};
use shard_proxy_table::head::Headers;
use shard_proxy_table::{BodyView, Listener, Outcome as Routed, Policies, RequestView, SubTable};

use crate::guard::{Guard, Inputs};
use crate::request::{Request, host_of};
use crate::{Areas, Entries, Settings};

/// What a state does with a request.
#[derive(Debug, Clone, Default)]
pub struct Outcome {
    /// The listener that gets it.
    pub listener: Option<ListenerKey>,
    /// The route and the position of the rule that gets it.
    pub rule: Option<(RouteKey, u16)>,
    /// The match that holds, with its position. A connection has none.
    pub matched: Option<(u16, RouteMatch)>,
    /// What happens if it passes the guards.
    pub action: Action,
    /// It must pass all of them.
    pub guards: Vec<Guard>,
    /// The filters, limits and policies that apply to it.
    pub settings: Settings,
    /// Why the request fails, if the objects have a mistake.
    pub(crate) failure: Option<Failure>,
    /// Whether a backend, a mirror or an authorizer of its rule is invalid.
    pub(crate) has_invalid_reference: bool,
    /// The restrictions that stand for missing RouteFilters. See [`Filter::STAND_IN`].
    pub(crate) stand_ins: Vec<Restriction>,
}

/// Why the shard answers a request that no object tells it to answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The rule has no backend, or a restriction is broken.
    Closed,
    /// See [`Filter::HARMLESS_MISTAKE`].
    Mistake,
}

/// See [`Outcome::action`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Action {
    /// It has no listener or no rule.
    #[default]
    NoRoute,
    /// The backends that get requests, with their weights. `None` is an invalid reference.
    Forward(Vec<(Option<BackendKey>, u32)>),
    /// The shard answers with this status.
    Respond(u16),
}

/// Equal restrictions share their memory, so that long lists are compared by their addresses.
#[derive(Default)]
pub(crate) struct Interner(HashSet<Arc<Restriction>>);

pub(crate) struct Side<'a> {
    table: SubTable<()>,
    entries: &'a Entries,
    /// Those in the changed areas.
    rules: Vec<((&'a RouteKey, u16), &'a GatewayEntry)>,
    /// By the policy and the name of the field.
    fields: BTreeMap<(&'a ObjectKey, &'static str), PolicyEffect>,
    /// On a shared address, the Gateways that get the hosts which this one has only in another state.
    pub(crate) other_members: Vec<Rc<Self>>,
}

struct PolicyEffect {
    restrictions: Vec<Arc<Restriction>>,
    hash: u64,
    applies_to_connections: bool,
}

impl Outcome {
    /// The route that gets the request.
    pub fn route(&self) -> Option<&RouteKey> {
        self.rule.as_ref().map(|(route, _)| route)
    }

    /// The valid backends that get such requests.
    pub fn backends(&self) -> impl Iterator<Item = &BackendKey> {
        let all = match &self.action {
            Action::Forward(backends) => &backends[..],
            Action::NoRoute | Action::Respond(_) => &[],
        };
        all.iter().filter_map(|(backend, _)| backend.as_ref())
    }

    /// Whether a client that passes the guards can get content. An invalid backend counts, because it can appear at any time.
    pub fn has_content(&self) -> bool {
        matches!(self.action, Action::Forward(_) | Action::Respond(200..300))
            && !self.guards.iter().any(Guard::refuses_all)
    }

    pub(crate) fn has_same_effect(&self, other: &Self) -> bool {
        // A policy of a listener has no effect on a client that gets no content in either state.
        let has_no_rule = self.rule.is_none() && other.rule.is_none();
        has_no_rule
            || (self.route(), &self.action, &self.settings)
                == (other.route(), &other.action, &other.settings)
                && self
                    .guards
                    .iter()
                    .map(|guard| &guard.any_of)
                    .eq(other.guards.iter().map(|guard| &guard.any_of))
    }

    pub(crate) fn match_id(&self) -> Option<((RouteKey, u16), Option<u16>)> {
        Some((
            self.rule.clone()?,
            self.matched.as_ref().map(|(position, _)| *position),
        ))
    }
}

impl Interner {
    fn share(&mut self, restriction: Restriction) -> Arc<Restriction> {
        let shared = self
            .0
            .get(&restriction)
            .cloned()
            .unwrap_or_else(|| Arc::new(restriction));
        self.0.insert(Arc::clone(&shared));
        shared
    }
}

impl<'a> Side<'a> {
    /// `None` if a shard would refuse an entry.
    pub(crate) fn new(
        gateway: &GatewayKey,
        entries: &'a Entries,
        areas: &Areas,
        interner: &mut Interner,
    ) -> Option<Self> {
        let (mut ops, mut rules, mut fields) = (Vec::new(), Vec::new(), BTreeMap::new());
        let mut routes = BTreeSet::new();
        // The keys of rules precede those of policies.
        for (key, entry) in entries {
            match (key, entry) {
                (GatewayEntryKey::Rule(..), _) if !areas.selects(entry) => continue,
                (GatewayEntryKey::Rule(route, position), _) => {
                    routes.insert(route);
                    rules.push(((route, *position), entry));
                }
                (_, GatewayEntry::Policy(spec))
                    if spec
                        .target
                        .route()
                        .is_some_and(|route| !routes.contains(route)) =>
                {
                    continue;
                }
                (GatewayEntryKey::Policy(policy, _), _) => {
                    for field in entry.policy_fields() {
                        fields
                            .entry((policy, field.name()))
                            .or_insert_with(|| PolicyEffect::of(field, interner));
                    }
                }
                _ => {}
            }
            ops.push(Op::put(key, entry));
        }
        let hash = EntrySet::from_iter(&ops).hash();
        let table = SubTable::empty(gateway.clone()).apply(
            Revision(0),
            Revision(1),
            true,
            &ops,
            hash,
            &mut |_, _, _| (),
        );
        Some(Self {
            table: table.ok()?,
            entries,
            rules,
            fields,
            other_members: Vec::new(),
        })
    }

    pub(crate) fn rules(&self) -> impl Iterator<Item = ((&'a RouteKey, u16), &'a GatewayEntry)> {
        self.rules.iter().copied()
    }

    pub(crate) fn listeners(
        &self,
    ) -> impl Iterator<Item = (&'a ListenerKey, &'a ListenerSpec)> + use<'a> {
        crate::members::listeners(self.entries)
    }

    pub(crate) fn listener(&self, key: &ListenerKey) -> Option<&'a ListenerSpec> {
        match self.entries.get(&GatewayEntryKey::Listener(key.clone()))? {
            GatewayEntry::Listener(spec) => Some(spec),
            _ => None,
        }
    }

    pub(crate) fn namespace_of<'k>(&'k self, listener: &'k ListenerKey) -> &'k str {
        self.table.namespace_of(listener)
    }

    pub(crate) fn host_owners(&self) -> Option<&HostOwners> {
        self.table.host_owners()
    }

    /// A request for `/` on each port and with each protocol for which any state has a listener.
    pub(crate) fn requests_for(sides: &[Self], hostname: &str) -> Vec<Request> {
        let host = host_of(hostname);
        let listeners = sides.iter().flat_map(|side| {
            let tcp = side
                .table
                .ports()
                .filter_map(|port| side.table.listener_for(port, &host));
            tcp.chain(
                side.table
                    .udp_ports()
                    .filter_map(|port| side.table.datagram_listener(port)),
            )
        });
        let has_hosts =
            |protocol| !matches!(protocol, ListenerProtocol::Tcp | ListenerProtocol::Udp);
        let listeners =
            listeners.filter(|listener| hostname == "*" || has_hosts(listener.spec.protocol));
        let ports = BTreeSet::from_iter(
            listeners.map(|listener| (listener.spec.port_key(), listener.spec.protocol)),
        );
        let requests = ports.into_iter().map(|(port, protocol)| Request {
            gateway: sides[0].table.gateway().clone(),
            port,
            protocol,
            hostname: hostname.to_owned(),
            method: Method::GET.to_string(),
            path: "/".to_owned(),
            headers: BTreeMap::new(),
            parameters: BTreeMap::new(),
            has_matching_body: false,
        });
        requests.collect()
    }

    pub(crate) fn outcome(&self, request: &Request) -> Outcome {
        let host = request.host();
        let specificity = |side: &&Self| {
            let hostname = side
                .table
                .listener_for(request.port.port, &host)?
                .spec
                .hostname
                .as_deref();
            Some(hostname.map(|name| name.trim_start_matches('*').len()))
        };
        let member = self
            .other_members
            .iter()
            .map(Rc::as_ref)
            .chain([self])
            .max_by_key(specificity);
        member.unwrap_or(self).own_outcome(request, host)
    }

    fn own_outcome(&self, request: &Request, host: String) -> Outcome {
        let listener = match request.protocol {
            ListenerProtocol::Udp => self.table.datagram_listener(request.port.port),
            _ => self.table.listener_for(request.port.port, &host),
        };
        let Some(listener) = listener.filter(|listener| listener.spec.protocol == request.protocol)
        else {
            return Outcome::default();
        };
        let (rule, position, policies) = match request.is_http() {
            true => self.route(request, &host, listener),
            false => {
                let rule = self.table.stream_rule(
                    &listener.key,
                    if request.hostname == "*" { "" } else { &host },
                );
                let policies =
                    rule.and_then(|rule| self.table.stream_policies(&listener.key, rule));
                (
                    rule.map(|rule| (rule.route.clone(), rule.index)),
                    None,
                    policies,
                )
            }
        };
        let mut outcome = Outcome {
            listener: Some(listener.key.clone()),
            rule,
            ..Outcome::default()
        };
        outcome.settings.add("filters", &listener.spec.filters);
        for setting in &listener.spec.client_settings {
            outcome.settings.add(setting.field.name(), setting);
        }
        let restrictions = listener.spec.restrictions();
        for restriction in &restrictions {
            if let Restriction::Tls(_) | Restriction::ClientCertificate(_) = restriction {
                outcome.settings.add("tls", restriction);
            }
        }
        outcome.add_guards(&self.owner_of(&listener.key), restrictions);
        if let Some(policies) = policies {
            self.add_policies(&mut outcome, policies, request.is_http());
        }
        let mut filters = &[][..];
        if let Some((route, index)) = outcome.rule.clone()
            && let Some(entry) = self
                .entries
                .get(&GatewayEntryKey::Rule(route.clone(), index))
        {
            outcome.add_guards(&route.object(), entry.restrictions());
            (outcome.action, outcome.failure) =
                answer(&listener.spec.filters).unwrap_or_else(|| action(entry));
            outcome.has_invalid_reference = entry.targets().any(|target| target.key().is_none());
            if let GatewayEntry::Rule(rule) = entry {
                outcome.matched = position.and_then(|position| {
                    Some((position, rule.matches.get(usize::from(position))?.clone()))
                });
                outcome.settings.add("filters", &rule.filters);
                for filter in rule.backends.iter().flat_map(|backend| &backend.filters) {
                    outcome.settings.add("filters", filter);
                }
                outcome.settings.add("timeouts", &rule.timeouts);
                outcome.settings.add("retry", &rule.retry);
                filters = &rule.filters[..];
            }
        }
        outcome.stand_ins = stand_ins(&listener.spec.filters)
            .chain(stand_ins(filters))
            .collect();
        let matched = outcome.matched.as_ref().map(|(_, matched)| matched);
        for guard in &mut outcome.guards {
            guard.inputs = Inputs::of(guard, &listener.spec, filters, matched);
        }
        outcome
    }

    /// The rule, the position of its match, and its policies.
    #[allow(clippy::type_complexity)] // the three parts are used once
    fn route(
        &self,
        request: &Request,
        host: &str,
        listener: &Listener,
    ) -> (
        Option<(RouteKey, u16)>,
        Option<u16>,
        Option<&Arc<Policies<()>>>,
    ) {
        let mut headers = Headers::new();
        for (name, value) in &request.headers {
            if let (Ok(name), Ok(value)) =
                (HeaderName::try_from(name), HeaderValue::try_from(value))
            {
                headers.insert(name, value);
            }
        }
        // Without a body, the table returns the first rule that the body can select.
        let empty = BodyView::new(&[]);
        let view = RequestView {
            host,
            path: &request.path,
            query: Some(&request.query()),
            method: &Method::try_from(&*request.method).unwrap_or_default(),
            headers: &headers,
            body: (!request.has_matching_body).then_some(&empty),
        };
        match self.table.route(request.port.port, &view) {
            Routed::Matched(found) => {
                let rule = ((*found.rule.route).clone(), found.rule.index);
                (
                    Some(rule),
                    Some(found.index),
                    self.table.policies(&listener.key, Some(found.rule)),
                )
            }
            Routed::NoListener | Routed::NoRoute { .. } => {
                (None, None, self.table.policies(&listener.key, None))
            }
        }
    }

    fn add_policies(&self, outcome: &mut Outcome, policies: &Policies<()>, is_http: bool) {
        let mut groups = BTreeMap::new();
        for field in &policies.fields {
            let effect = self.fields.get(&(&field.policy, field.name));
            let Some(effect) = effect.filter(|effect| is_http || effect.applies_to_connections)
            else {
                continue;
            };
            outcome.settings.add(field.name, effect.hash);
            let group = policies.alternatives_of(field).filter(|_| is_http);
            if field.needs_only_one && group.is_some() {
                outcome.settings.add("satisfy", field.name);
            }
            for restriction in &effect.restrictions {
                let guard = |any_of| Guard {
                    source: field.policy.clone(),
                    any_of,
                    inputs: Inputs::default(),
                };
                let Some(group) = group else {
                    outcome.guards.push(guard(vec![Arc::clone(restriction)]));
                    continue;
                };
                groups
                    .entry(group)
                    .or_insert_with(|| guard(Vec::new()))
                    .any_of
                    .push(Arc::clone(restriction));
                // No alternative admits a denied address.
                if let Restriction::Addresses(list) = &**restriction
                    && !list.deny.is_empty()
                {
                    let denied = ClientAddresses {
                        allow: Vec::new(),
                        deny: list.deny.clone(),
                    };
                    outcome.add_guards(&field.policy, vec![Restriction::Addresses(denied)]);
                }
            }
        }
        outcome.guards.extend(groups.into_values());
    }

    fn owner_of(&self, listener: &ListenerKey) -> ObjectKey {
        let gateway = self.table.gateway();
        match &listener.owner {
            ListenerOwner::Gateway => Kind::Gateway.object(&gateway.namespace, &gateway.name),
            ListenerOwner::ListenerSet(set) => Kind::ListenerSet.object(&set.namespace, &set.name),
        }
    }
}

impl Outcome {
    fn add_guards(&mut self, source: &ObjectKey, restrictions: Vec<Restriction>) {
        let guards = restrictions.into_iter().map(|one| Guard {
            source: source.clone(),
            any_of: vec![Arc::new(one)],
            inputs: Inputs::default(),
        });
        self.guards.extend(guards);
    }
}

impl PolicyEffect {
    fn of(field: &PolicyField, interner: &mut Interner) -> Self {
        let mut hasher = DefaultHasher::new();
        field.hash(&mut hasher);
        Self {
            restrictions: field
                .restrictions()
                .into_iter()
                .map(|one| interner.share(one))
                .collect(),
            hash: hasher.finish(),
            applies_to_connections: field.applies_to_connections(),
        }
    }
}

fn stand_ins(filters: &[Filter]) -> impl Iterator<Item = Restriction> {
    let marked = filters
        .windows(2)
        .filter(|pair| pair[0] == Filter::STAND_IN);
    marked.flat_map(|pair| pair[1].restrictions())
}

/// The answer of the first filter that answers each request.
pub(crate) fn answer(filters: &[Filter]) -> Option<(Action, Option<Failure>)> {
    filters.iter().enumerate().find_map(|(position, filter)| {
        let status = answered_status(filter)?;
        let failure = if filters.get(position + 1) == Some(&Filter::HARMLESS_MISTAKE) {
            Some(Failure::Mistake)
        } else {
            matches!(filter, Filter::Fail(_)).then_some(Failure::Closed)
        };
        Some((Action::Respond(status), failure))
    })
}

/// The status with which a filter answers each request.
#[deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]
fn answered_status(filter: &Filter) -> Option<u16> {
    match filter {
        Filter::Redirect(redirect) => Some(redirect.status),
        Filter::DirectResponse(response) => Some(response.status),
        Filter::Fail(status) => Some(*status),
        Filter::RequestHeaders(_)
        | Filter::ResponseHeaders(_)
        | Filter::Rewrite(_)
        | Filter::Cors(_)
        | Filter::Mirror(_)
        | Filter::ExternalAuth(_)
        | Filter::SessionPersistence(_)
        | Filter::BodyMatch(_)
        | Filter::BodyLimit(_)
        | Filter::PathRewrite { .. }
        | Filter::WhileAsleep { .. }
        | Filter::Actions(_) => None,
    }
}

pub(crate) fn action(rule: &GatewayEntry) -> (Action, Option<Failure>) {
    let weighted =
        |target: &BackendTarget, weight: u32| (weight > 0).then(|| (target.key().cloned(), weight));
    let backends = match rule {
        GatewayEntry::Rule(rule) => {
            if let Some(answer) = answer(&rule.filters) {
                return answer;
            }
            Vec::from_iter(
                rule.backends
                    .iter()
                    .filter_map(|backend| weighted(&backend.target, backend.weight)),
            )
        }
        GatewayEntry::StreamRule(rule) => Vec::from_iter(
            rule.backends
                .iter()
                .filter_map(|backend| weighted(&backend.target, backend.weight)),
        ),
        _ => Vec::new(),
    };
    match &backends[..] {
        [] => (Action::Respond(500), Some(Failure::Closed)),
        // The weight of a single backend has no effect.
        [(backend, _)] => (Action::Forward(vec![(backend.clone(), 1)]), None),
        _ => (Action::Forward(backends), None),
    }
}
