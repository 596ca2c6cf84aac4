//! The objects that the `targetSelectors` of policies find.
//!
//! A selector is linked to the key of its kind and its namespace with an empty name. The index keeps the objects of each selector that a
//! policy has, because an edit of one route renews the statuses of all policies that select it.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ListenerSetKey, ObjectKey, RouteKey, Timestamp};
use operator_objects::spec::{LabelSelector, Object, PolicyTargetRef};

use crate::selector::selects;
use crate::{Dirty, Index};

/// Policies of one kind that select one kind of objects in a namespace. The next one is refused for all of these objects.
pub const SELECTING_POLICIES_MAX: usize = 256;

type Labels = BTreeMap<String, String>;

/// By the kind and the namespace of the objects. Bound: one key for each pair of a selector and its object, which has an entry too.
pub(crate) type Selections = BTreeMap<ObjectKey, BTreeMap<LabelSelector, Selection>>;

#[derive(Debug)]
pub(crate) struct Selection {
    /// The targets of policies that have the selector.
    users: usize,
    objects: BTreeSet<ObjectKey>,
}

/// `KEY=VALUE,KEY=VALUE`; a valid label contains neither separator. With it, a search for labels decodes no route.
pub(crate) fn labels_as_text(labels: &Labels) -> Box<str> {
    let pairs = labels.iter().map(|(key, value)| format!("{key}={value}"));
    Vec::from_iter(pairs).join(",").into()
}

impl Index {
    /// The objects that a target of a policy in a namespace names or selects. A named one need not exist.
    ///
    /// Cost for a selector that no stored policy has: O(objects of its kind in the namespace).
    pub fn objects_of<'a>(
        &'a self,
        namespace: &'a str,
        target: &'a PolicyTargetRef,
    ) -> Box<dyn Iterator<Item = ObjectKey> + 'a> {
        let key = target.key_in(namespace);
        let (Some(selector), Some(kind)) = (&target.selector, Kind::of(&key)) else {
            return Box::new(std::iter::once(key));
        };
        let known = self.policy_links.selections.get(&key);
        match known.and_then(|all| all.get(&**selector)) {
            Some(selection) => Box::new(selection.objects.iter().cloned()),
            None => self.objects_in(kind, namespace, Some(selector)),
        }
    }

    /// Adds or removes the selectors of one version of a policy.
    pub(crate) fn link_selectors(&mut self, policy: &Object, is_linked: bool) {
        let namespace = &policy.meta().namespace;
        for target in policy.targets() {
            let Some(selector) = &target.selector else {
                continue;
            };
            let key = target.key_in(namespace);
            let mut all = self
                .policy_links
                .selections
                .remove(&key)
                .unwrap_or_default();
            let mut selection = all.remove(&**selector).unwrap_or_else(|| Selection {
                users: 0,
                objects: self.objects_of(namespace, target).collect(),
            });
            selection.users = if is_linked {
                selection.users + 1
            } else {
                selection.users - 1
            };
            all.extend((selection.users > 0).then(|| (LabelSelector::clone(selector), selection)));
            self.policy_links
                .selections
                .extend((!all.is_empty()).then_some((key, all)));
        }
    }

    fn update_selections(&mut self, object: &ObjectKey) {
        let labels = self.with_labels(object, Labels::clone);
        let key = ObjectKey::new(&object.group, &object.kind, &object.namespace, "");
        for (selector, selection) in self
            .policy_links
            .selections
            .get_mut(&key)
            .into_iter()
            .flatten()
        {
            match labels
                .as_ref()
                .is_some_and(|labels| matches(selector, labels))
            {
                true => selection.objects.insert(object.clone()),
                false => selection.objects.remove(object),
            };
        }
    }

    /// The objects that the targets of a policy name or select.
    pub fn targets_of<'a>(&'a self, policy: &'a Object) -> impl Iterator<Item = ObjectKey> + 'a {
        policy
            .targets()
            .iter()
            .flat_map(|target| self.objects_of(&policy.meta().namespace, target))
    }

    /// Whether a target of a policy in the namespace of an object names or selects that object.
    pub fn is_target(&self, target: &PolicyTargetRef, object: &ObjectKey) -> bool {
        target.kind.kind() == object.kind
            && match &target.selector {
                Some(selector) => self.is_selected(selector, object),
                None => target.name == object.name,
            }
    }

    /// Whether any policy has a selector for the kind and the namespace of an object.
    pub fn has_selectors_for(&self, object: &ObjectKey) -> bool {
        Kind::REQUEST_POLICIES
            .into_iter()
            .any(|kind| self.with_selectors(kind, object).next().is_some())
    }

    /// The policy of a kind that exceeds [`SELECTING_POLICIES_MAX`] for the kind and the namespace of an object.
    pub fn selecting_beyond_limit(&self, kind: Kind, object: &ObjectKey) -> Option<&ObjectKey> {
        self.with_selectors(kind, object)
            .nth(SELECTING_POLICIES_MAX)
            .map(|(_, key)| key)
    }

    /// The policies of a kind that select an object if it has these labels, the oldest first.
    pub fn policies_selecting(
        &self,
        kind: Kind,
        object: &ObjectKey,
        labels: &Labels,
    ) -> Vec<&(Timestamp, ObjectKey)> {
        let has_match = |policy: &ObjectKey| {
            let mut targets = self.extension(policy).into_iter().flat_map(Object::targets);
            targets.any(|target| {
                target.kind.kind() == object.kind
                    && target
                        .selector
                        .as_ref()
                        .is_some_and(|selector| matches(selector, labels))
            })
        };
        let candidates = self
            .with_selectors(kind, object)
            .take(SELECTING_POLICIES_MAX + 1)
            .enumerate();
        let found = candidates
            .filter(|(rank, (_, policy))| *rank == SELECTING_POLICIES_MAX || has_match(policy));
        found.map(|(_, link)| link).collect()
    }

    /// As [`Index::policies_selecting`], for the stored version of the object.
    pub(crate) fn selecting(&self, kind: Kind, object: &ObjectKey) -> Vec<&(Timestamp, ObjectKey)> {
        if self.policy_links.by_selector.is_empty() {
            return Vec::new();
        }
        let found = self.with_selectors(kind, object).next().and_then(|_| {
            self.with_labels(object, |labels| {
                self.policies_selecting(kind, object, labels)
            })
        });
        found.unwrap_or_default()
    }

    /// Stores or deletes an object, and updates the policies that select it only before or only after that.
    pub(crate) fn change_selectable(
        &mut self,
        object: &ObjectKey,
        dirty: &mut Dirty,
        change: impl FnOnce(&mut Self, &mut Dirty),
    ) {
        let policies = |index: &Self| {
            let links = Kind::REQUEST_POLICIES
                .into_iter()
                .flat_map(|kind| index.selecting(kind, object));
            BTreeSet::from_iter(links.map(|(_, policy)| policy.clone()))
        };
        if !self.has_selectors_for(object) {
            return change(self, dirty);
        }
        let before = policies(self);
        change(self, dirty);
        self.update_selections(object);
        let after = policies(self);
        dirty
            .policies
            .extend(before.symmetric_difference(&after).cloned());
        for policy in after {
            // It can be the first object of a selector, for which former targets have waited.
            if self
                .request_policy(&policy)
                .is_some_and(|policy| policy.former_targets > 0)
            {
                self.refresh_targets(&policy, dirty);
            }
        }
    }

    /// The objects that a change of a policy with this target can concern.
    pub(crate) fn concerned_by(&self, policy: &Object, target: &PolicyTargetRef) -> Vec<ObjectKey> {
        let namespace = &policy.meta().namespace;
        let all = target.key_in(namespace);
        match Kind::of(&all).filter(|_| target.selector.is_some()) {
            // Another policy can be the first one beyond the limit now.
            Some(kind)
                if self
                    .with_selectors(policy.kind(), &all)
                    .nth(SELECTING_POLICIES_MAX - 1)
                    .is_some() =>
            {
                self.objects_in(kind, namespace, None).collect()
            }
            // A fallback ends if a policy selects only that version.
            Some(kind) => {
                let fallbacks = self.fallbacks().map(|(key, _)| key.object());
                let own = fallbacks.filter(|key| {
                    key.namespace == *namespace.as_str() && Kind::of(key) == Some(kind)
                });
                let all = self.objects_of(namespace, target).chain(own);
                Vec::from_iter(BTreeSet::from_iter(all))
            }
            None => vec![all],
        }
    }

    fn with_selectors<'a>(
        &'a self,
        kind: Kind,
        object: &ObjectKey,
    ) -> impl Iterator<Item = &'a (Timestamp, ObjectKey)> + use<'a> {
        let links = &self.policy_links.by_selector;
        let key = (!links.is_empty()).then(|| {
            (
                kind,
                ObjectKey::new(&object.group, &object.kind, &object.namespace, ""),
            )
        });
        key.map(|key| links.of(&key)).into_iter().flatten()
    }

    fn is_selected(&self, selector: &LabelSelector, object: &ObjectKey) -> bool {
        self.with_labels(object, |labels| matches(selector, labels)) == Some(true)
    }

    /// `None` for an object that no selector can find. An Ingress gets its settings only from its annotations.
    fn with_labels<T>(&self, object: &ObjectKey, read: impl FnOnce(&Labels) -> T) -> Option<T> {
        let ObjectKey {
            namespace, name, ..
        } = object;
        Some(
            match Kind::of(object).filter(|_| !self.is_derived(object))? {
                Kind::Gateway => {
                    read(&self.gateway(&GatewayKey::new(namespace, name))?.meta.labels)
                }
                Kind::ListenerSet => read(
                    &self
                        .listener_set(&ListenerSetKey::new(namespace, name))?
                        .meta
                        .labels,
                ),
                _ => read(&self.route(&RouteKey::of(object)?)?.meta.labels),
            },
        )
    }

    /// The objects of a kind in a namespace that a selector finds, or all of them.
    fn objects_in<'a>(
        &'a self,
        kind: Kind,
        namespace: &'a str,
        selector: Option<&'a LabelSelector>,
    ) -> Box<dyn Iterator<Item = ObjectKey> + 'a> {
        let object =
            move |own: &str, name: &str| (own == namespace).then(|| kind.object(namespace, name));
        let is_selected =
            move |key: &ObjectKey| selector.is_none_or(|selector| self.is_selected(selector, key));
        match kind {
            Kind::Gateway => Box::new(
                self.gateways
                    .range(GatewayKey::new(namespace, "")..)
                    .map_while(move |(key, _)| object(&key.namespace, &key.name))
                    .filter(is_selected),
            ),
            Kind::ListenerSet => Box::new(
                self.listener_sets
                    .range(ListenerSetKey::new(namespace, "")..)
                    .map_while(move |(key, _)| object(&key.namespace, &key.name))
                    .filter(is_selected),
            ),
            _ => {
                let routes = self.routes_in(namespace).filter(move |(key, route)| {
                    let value = |name: &str| {
                        route
                            .labels
                            .split(',')
                            .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
                    };
                    key.kind.kind() == kind
                        && selector.is_none_or(|selector| selects(selector, value))
                });
                Box::new(
                    routes
                        .map(|(key, _)| key.object())
                        .filter(move |key| selector.is_none() || !self.is_derived(key)),
                )
            }
        }
    }
}

fn matches(selector: &LabelSelector, labels: &Labels) -> bool {
    selects(selector, |key| labels.get(key).map(String::as_str))
}
