//! The policies of one Gateway, by target.
//!
//! A listener has the merged policies of itself and of everything above it. Only a rule with a policy or an early filter of its own has
//! other ones. So a policy on a Gateway with 5,000 routes changes no rule.
//!
//! A listener has the policies of its own Tenant. A rule of another tenant has other ones too, which it
//! shares with the rules of its namespace.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

mod conflicts;
mod field;
mod merge;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::{ListenerKey, ListenerOwner, Name, ObjectKey, RouteKey, Timestamp};
use api_snapshot::SetHash;
use api_snapshot::config::{Attachment, PolicySpec, PolicyTarget};

pub use self::conflicts::Conflict;
use self::field::Effect;
pub use self::field::Field;
pub(crate) use self::merge::EarlyFilters;
pub use self::merge::Policies;
use crate::invalid::InvalidValue;
use crate::small_map::SmallMap;
use crate::spanning_limits::SpanningLimits;
use crate::step::{Logins, MakeBackend, Step};

type Map<K, V> =
    imbl::GenericHashMap<K, V, foldhash::fast::FixedState, imbl::shared_ptr::DefaultSharedPtr>;

/// The merged policies of one rule for each of its listeners. Empty for a rule that has those of its listeners.
#[derive(Debug, Clone)]
pub(crate) struct RulePolicies<B>(Box<[(ListenerKey, Arc<Policies<B>>)]>);

impl<B> Default for RulePolicies<B> {
    fn default() -> Self {
        Self(Box::default())
    }
}

impl<B> RulePolicies<B> {
    #[inline]
    pub(crate) fn of(&self, listener: &ListenerKey) -> Option<&Arc<Policies<B>>> {
        let found = self.0.iter().find(|(key, _)| key == listener);
        found.map(|(_, policies)| policies)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a rule can keep `self` instead of `new`, which has the same listeners unless one of them is empty.
    pub(crate) fn equals(&self, new: &Self) -> bool {
        let mut pairs = self.0.iter().zip(&new.0);
        self.0.len() == new.0.len() && pairs.all(|((_, old), (_, new))| old.has_same_fields(new))
    }
}

/// Object and position of the target.
pub(crate) type PolicyKey = (ObjectKey, u64);

/// A policy for one target.
#[derive(Debug)]
struct PolicyEntry<B> {
    key: PolicyKey,
    hash: SetHash,
    target: PolicyTarget,
    created_at: Timestamp,
    disabled: Vec<String>,
    fields: Vec<Arc<Field<B>>>,
}

/// All policies of a Gateway.
#[derive(Debug, Clone)]
pub(crate) struct PolicyTable<B> {
    entries: Map<PolicyKey, Arc<PolicyEntry<B>>>,
    by_scope: Map<Scope, Vec<Arc<PolicyEntry<B>>>>,
    of_listeners: Map<ListenerKey, Arc<Policies<B>>>,
    pub(crate) logins: Option<Arc<Logins<B>>>,
    pub(crate) spanning_limits: Option<Arc<SpanningLimits>>,
    /// The number of fields that read a credential from each header.
    pub(crate) credential_headers: Map<http::HeaderName, usize>,
    /// The number of entries with an invalid field.
    pub(crate) invalid: usize,
    /// The number of entries for guests.
    guest_entries: usize,
}

/// The merged policies that the rules of one delta can share, by listener and guest. They are valid
/// until a policy changes.
pub(crate) type Inherited<B> = BTreeMap<(ListenerKey, Option<Name>), Arc<Policies<B>>>;

/// The object that a target is, or is a part of. The Gateway also stands for its class and its Tenant.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Scope {
    Listeners(ListenerOwner),
    Guest(Name),
    Route(RouteKey),
}

impl Scope {
    fn of(target: &PolicyTarget) -> Self {
        match target {
            PolicyTarget::Class(_) | PolicyTarget::Tenant(_) | PolicyTarget::Gateway => {
                Self::Listeners(ListenerOwner::Gateway)
            }
            PolicyTarget::ListenerSet(set) => {
                Self::Listeners(ListenerOwner::ListenerSet(set.clone()))
            }
            PolicyTarget::Listener(listener) => Self::Listeners(listener.owner.clone()),
            PolicyTarget::Guest(namespace, _) => Self::Guest(namespace.clone()),
            PolicyTarget::Route(route)
            | PolicyTarget::Rule(route, _)
            | PolicyTarget::NamedRule(route, _) => Self::Route(route.clone()),
        }
    }
}

/// What the policies of a rule depend on.
#[derive(Clone, Copy)]
pub(crate) struct RulePlace<'a> {
    pub(crate) route: &'a RouteKey,
    pub(crate) index: u16,
    pub(crate) name: Option<&'a str>,
    pub(crate) attachments: &'a [Attachment],
    pub(crate) filters: EarlyFilters<'a>,
}

impl<'a> RulePlace<'a> {
    pub(crate) fn listeners(self) -> impl Iterator<Item = &'a ListenerKey> {
        let attachments = self.attachments.iter();
        attachments.flat_map(|attachment| &attachment.listeners)
    }
}

fn namespace_of_set(listener: &ListenerKey) -> Option<&Name> {
    match &listener.owner {
        ListenerOwner::Gateway => None,
        ListenerOwner::ListenerSet(set) => Some(&set.namespace),
    }
}

/// What a delta has changed, so that policies must be merged again.
#[derive(Debug, Default)]
pub(crate) struct ChangedTargets {
    scopes: BTreeSet<Scope>,
    has_policy_above_routes: bool,
    has_guest: bool,
    pub(crate) listeners: Vec<ListenerKey>,
    /// Whether rules existed when a policy changed. Later ones are merged with all policies, so a full load merges each rule once.
    pub(crate) has_older_rules: bool,
}

impl ChangedTargets {
    fn insert(&mut self, scope: Scope) {
        self.has_policy_above_routes |= matches!(scope, Scope::Listeners(_));
        self.has_guest |= matches!(scope, Scope::Guest(_));
        self.scopes.insert(scope);
    }

    fn has_changed_guest(&self, namespace: &Name) -> bool {
        self.scopes.contains(&Scope::Guest(namespace.clone()))
    }

    /// Whether the policies of a rule may have changed. `has_own`: it does not use those of its listeners.
    pub(crate) fn include(&self, rule: RulePlace<'_>, has_own: bool) -> bool {
        let has_routes = || matches!(self.scopes.last(), Some(Scope::Route(_)));
        let of_sets = rule.listeners().filter_map(namespace_of_set);
        let mut namespaces = of_sets.chain([&rule.route.namespace]);
        has_own && self.has_policy_above_routes
            || has_routes() && self.scopes.contains(&Scope::Route(rule.route.clone()))
            || self.has_guest && namespaces.any(|namespace| self.has_changed_guest(namespace))
    }
}

impl<B> Default for PolicyTable<B> {
    fn default() -> Self {
        Self {
            entries: Map::default(),
            by_scope: Map::default(),
            of_listeners: Map::default(),
            logins: None,
            spanning_limits: None,
            credential_headers: Map::default(),
            invalid: 0,
            guest_entries: 0,
        }
    }
}

impl<B> PolicyTable<B> {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The policies for requests without a rule, and for rules without policies of their own.
    #[inline]
    pub(crate) fn of_listener(&self, listener: &ListenerKey) -> Option<&Arc<Policies<B>>> {
        match self.of_listeners.is_empty() {
            true => None,
            false => self.of_listeners.get(listener),
        }
    }

    /// A route can occur several times.
    pub(crate) fn routes_with_rate_limit(&self) -> impl Iterator<Item = &RouteKey> {
        let limited = self.entries.values().filter(|entry| entry.has_rate_limit());
        limited.filter_map(|entry| entry.target.route())
    }

    /// Whether its rules can have the policies of different Tenants.
    pub(crate) fn has_guests(&self) -> bool {
        self.guest_entries > 0
    }

    /// Whether the routes of a namespace have the policies of the same Tenant as a listener.
    pub(crate) fn has_tenant_of(&self, listener: &ListenerKey, namespace: &Name) -> bool {
        let tenant_of_guest = |namespace: &Name| {
            let entries = self.by_scope.get(&Scope::Guest(namespace.clone()))?;
            let PolicyTarget::Guest(_, tenant) = &entries.first()?.target else {
                return None;
            };
            Some(tenant)
        };
        namespace_of_set(listener).and_then(tenant_of_guest) == tenant_of_guest(namespace)
    }
}

impl<B: Clone> PolicyTable<B> {
    /// Replaces or removes a policy, and returns the hash of the old entry. Call [`PolicyTable::finish`] after the last one.
    pub(crate) fn replace(
        &mut self,
        key: &PolicyKey,
        new: Option<(SetHash, PolicySpec)>,
        make_backend: &mut MakeBackend<'_, B>,
        changed: &mut ChangedTargets,
    ) -> Result<Option<SetHash>, InvalidValue> {
        let new = new.map(|(hash, spec)| PolicyEntry::compile(key, hash, spec, make_backend));
        let new = new.transpose()?.map(Arc::new);
        let old = self.entries.remove(key);
        self.invalid += new.iter().filter(|new| new.is_invalid()).count();
        self.invalid -= old.iter().filter(|old| old.is_invalid()).count();
        self.guest_entries += new.iter().filter_map(|new| new.target.guest()).count();
        self.guest_entries -= old.iter().filter_map(|old| old.target.guest()).count();
        for name in new.iter().flat_map(|new| new.credential_headers()) {
            *self.credential_headers.entry(name.clone()).or_default() += 1;
        }
        for name in old.iter().flat_map(|old| old.credential_headers()) {
            if let Some(count @ 2..) = self.credential_headers.remove(name) {
                self.credential_headers.insert(name.clone(), count - 1);
            }
        }
        if let Some(old) = &old {
            let scope = Scope::of(&old.target);
            let mut entries = self.by_scope.remove(&scope).unwrap_or_default();
            entries.retain(|entry| entry.key != *key);
            if !entries.is_empty() {
                self.by_scope.insert(scope.clone(), entries);
            }
            changed.insert(scope);
        }
        if let Some(new) = new {
            let scope = Scope::of(&new.target);
            let entries = self.by_scope.entry(scope.clone()).or_default();
            // Two targets of one policy can have the same precedence. Their order must not depend on the history of the table.
            entries.insert(
                entries.partition_point(|entry| entry.key < *key),
                Arc::clone(&new),
            );
            self.entries.insert(key.clone(), new);
            changed.insert(scope);
        }
        Ok(old.map(|old| old.hash))
    }

    /// Merges the policies of the listeners again, and collects the logins. Cost: O(changed listeners); O(listeners + policies) if a policy
    /// has changed.
    pub(crate) fn finish<L>(
        &mut self,
        listeners: &SmallMap<ListenerKey, L>,
        changed: &ChangedTargets,
    ) {
        let has_changed =
            |owner: &ListenerOwner| changed.scopes.contains(&Scope::Listeners(owner.clone()));
        let all = (changed.has_policy_above_routes || changed.has_guest).then(|| listeners.keys());
        let below_changed = all.into_iter().flatten().filter(|listener| {
            has_changed(&ListenerOwner::Gateway)
                || has_changed(&listener.owner)
                || namespace_of_set(listener).is_some_and(|guest| changed.has_changed_guest(guest))
        });
        for listener in BTreeSet::from_iter(below_changed.chain(&changed.listeners)) {
            let entries = Vec::from_iter(self.above(listener, self.guest_namespace_of(listener)));
            if entries.is_empty() || listeners.get(listener).is_none() {
                self.of_listeners.remove(listener);
            } else {
                let merged = Policies::merge(&entries, EarlyFilters::default());
                self.of_listeners.insert(listener.clone(), Arc::new(merged));
            }
        }
        if !changed.scopes.is_empty() {
            let steps = self.entries.values().flat_map(|entry| {
                let steps = entry.fields.iter().flat_map(|field| field.steps());
                steps.map(|step| (entry.key.0.namespace.as_str(), &entry.target, step))
            });
            self.logins = Logins::of(steps).map(Arc::new);
            let limited = self.entries.values().filter(|entry| entry.has_rate_limit());
            let targets = limited.map(|entry| &entry.target);
            self.spanning_limits = SpanningLimits::of(targets).map(Arc::new);
        }
    }

    /// Merges the policies of a rule for each of its listeners, if they differ from those of a listener.
    pub(crate) fn merge(
        &self,
        rule: RulePlace<'_>,
        inherited: &mut Inherited<B>,
    ) -> RulePolicies<B> {
        if self.is_empty() && rule.filters.is_empty() {
            return RulePolicies::default();
        }
        let own = self
            .in_scope(Scope::Route(rule.route.clone()))
            .filter(|entry| match &entry.target {
                PolicyTarget::Rule(_, index) => *index == rule.index,
                PolicyTarget::NamedRule(_, name) => rule.name == Some(name),
                PolicyTarget::Class(_)
                | PolicyTarget::Tenant(_)
                | PolicyTarget::Gateway
                | PolicyTarget::ListenerSet(_)
                | PolicyTarget::Listener(_)
                | PolicyTarget::Guest(..)
                | PolicyTarget::Route(_) => true,
            });
        let own = Vec::from_iter(own);
        let only_inherits = own.is_empty() && rule.filters.is_empty();
        let guest = self.as_guest(&rule.route.namespace);
        let has_same_tenant = |listener| self.guest_namespace_of(listener) == guest;
        if only_inherits && (self.guest_entries == 0 || rule.listeners().all(has_same_tenant)) {
            return RulePolicies::default();
        }
        let listeners: BTreeSet<_> = rule.listeners().collect();
        let merged = listeners.into_iter().map(|listener| {
            let merge = || {
                let entries = self.above(listener, guest).chain(own.iter().copied());
                Arc::new(Policies::merge(&entries.collect::<Vec<_>>(), rule.filters))
            };
            let policies = if only_inherits {
                let key = (listener.clone(), guest.cloned());
                Arc::clone(inherited.entry(key).or_insert_with(merge))
            } else {
                merge()
            };
            (listener.clone(), policies)
        });
        RulePolicies(merged.collect())
    }

    /// The namespace, unless it has the policies of the Gateway's Tenant.
    fn as_guest<'n>(&self, namespace: &'n Name) -> Option<&'n Name> {
        let has_entry = || self.by_scope.contains_key(&Scope::Guest(namespace.clone()));
        (self.guest_entries > 0 && has_entry()).then_some(namespace)
    }

    /// The namespace of a listener, unless it has the policies of the Gateway's Tenant.
    fn guest_namespace_of<'l>(&self, listener: &'l ListenerKey) -> Option<&'l Name> {
        self.as_guest(namespace_of_set(listener)?)
    }

    /// The policies on a listener and on the objects above it, with the Tenant of a `guest` in the
    /// place of the Gateway's.
    fn above(
        &self,
        listener: &ListenerKey,
        guest: Option<&Name>,
    ) -> impl Iterator<Item = &PolicyEntry<B>> {
        let set = Some(listener.owner.clone()).filter(|owner| *owner != ListenerOwner::Gateway);
        let owners = [ListenerOwner::Gateway].into_iter().chain(set);
        let scopes = owners
            .map(Scope::Listeners)
            .chain(guest.cloned().map(Scope::Guest));
        let entries = scopes.flat_map(|scope| self.in_scope(scope));
        entries.filter(move |entry| match &entry.target {
            PolicyTarget::Listener(other) => other == listener,
            PolicyTarget::Tenant(_) => guest.is_none(),
            PolicyTarget::Class(_)
            | PolicyTarget::Guest(..)
            | PolicyTarget::Gateway
            | PolicyTarget::ListenerSet(_)
            | PolicyTarget::Route(_)
            | PolicyTarget::Rule(..)
            | PolicyTarget::NamedRule(..) => true,
        })
    }

    fn in_scope(&self, scope: Scope) -> impl Iterator<Item = &PolicyEntry<B>> {
        self.by_scope
            .get(&scope)
            .into_iter()
            .flatten()
            .map(Arc::as_ref)
    }
}

impl<B> PolicyEntry<B> {
    fn is_invalid(&self) -> bool {
        let mut steps = self.fields.iter().flat_map(|field| field.steps());
        steps.any(|step| matches!(step, Step::Fail))
    }

    fn has_rate_limit(&self) -> bool {
        let mut steps = self.fields.iter().flat_map(|field| field.steps());
        steps.any(|step| matches!(step, Step::RateLimit(_)))
    }

    fn credential_headers(&self) -> impl Iterator<Item = &http::HeaderName> {
        self.fields
            .iter()
            .flat_map(|field| field.steps())
            .flat_map(|step| step.credential_headers())
    }

    fn compile(
        key: &PolicyKey,
        hash: SetHash,
        spec: PolicySpec,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        let fields = spec.fields.into_iter().map(|field| {
            let (summary, written_summary) =
                api_snapshot::units::Units::both(|units| units.display(&field));
            Ok(Arc::new(Field {
                name: field.name(),
                summary,
                written_summary,
                policy: key.0.clone(),
                strategy: spec.merging.strategy(&field),
                level: spec.target.level(),
                needs_only_one: spec.merging.needs_only_one,
                is_enforced_by_each_level: field.is_enforced_by_each_level(),
                applies_to_connections: field.applies_to_connections(),
                effect: Effect::compile(field, &key.0, &spec.target, make_backend)?,
            }))
        });
        Ok(Self {
            fields: fields.collect::<Result<_, InvalidValue>>()?,
            key: key.clone(),
            hash,
            target: spec.target,
            created_at: spec.created_at,
            disabled: spec.merging.disabled,
        })
    }
}
