//! The lists of policies and Services, each with the objects that use them.

use api::{BackendKey, Kind, ObjectKey};
use api_admin::{
    BackendNode, ListQuery, ObjectRef, Page, PolicyRow, Scope, ServiceRow, SortKey, UsedBy,
};
use operator_index::Index;

use crate::health;
use crate::inspector::{Busy, Inspector};
use crate::outages::Affected;
use crate::rollouts::served;
use crate::search::Search;

/// Fields of a policy that say where and how it applies.
const ATTACHMENT_FIELDS: [&str; 4] = ["targetRefs", "targetSelectors", "strategy", "satisfy"];

impl Inspector {
    /// Policies and RouteFilters, those with a problem first. Cost: O(policies).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn policies(&self, scope: &Scope, query: &ListQuery) -> Result<Page<PolicyRow>, Busy> {
        let (narrow, search) = (query.narrow(scope), Search::new(query.q.as_deref()));
        let mut all = self.scan(move |objects, part| {
            let index = objects.index();
            let rejected = index.rejections().map(|of| &of.key);
            let keys = index
                .extension_keys()
                .chain(rejected.filter(|key| index.extension(key).is_none()));
            let selected = keys.take(part.end).skip(part.start).map(|key| {
                let is_selected = is_policy_or_filter(key)
                    && narrow.contains(&key.namespace)
                    && !index.is_derived(key)
                    && search.matches_text(|| policy_text(index, key));
                is_selected.then(|| {
                    let is_healthy = index.rejected(key).is_none()
                        && objects.statuses.defects_of(key).is_empty();
                    (is_healthy, key.clone())
                })
            });
            selected.collect()
        })?;
        all.retain(|(is_healthy, _)| !is_healthy || query.failing != Some(true));
        all.sort_by_key(|(is_healthy, _)| *is_healthy);
        let page = query.sorted_page(all, |_, a, b| a.1.name.cmp(&b.1.name));
        let scope = scope.clone();
        self.page(page, move |objects, (_, key)| {
            let index = objects.index();
            let version = served(objects.snapshot, &key);
            let fields = version.spec().as_object().into_iter().flatten();
            let fields = fields
                .map(|(name, _)| name)
                .filter(|name| !ATTACHMENT_FIELDS.contains(&name.as_str()));
            let used_by = match index.extension(&key) {
                Some(policy) if Kind::of(&key) != Some(Kind::RouteFilter) => index
                    .targets_of(policy)
                    .map(|target| named_target(&target))
                    .collect(),
                _ => users(index, &scope, &key),
            };
            Some(PolicyRow {
                object: (&key).into(),
                fields: fields.cloned().collect(),
                used_by,
                health: health::of(objects, &key)?,
            })
        })
    }

    /// The ports that routes and policies refer to, first those that fail or have no ready endpoint. Cost: O(backends).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn services(&self, scope: &Scope, query: &ListQuery) -> Result<Page<ServiceRow>, Busy> {
        let (narrow, search) = (query.narrow(scope), Search::new(query.q.as_deref()));
        let own = scope.clone();
        let failing = self.inspect(move |objects| Affected::of(objects, &own).failing_backends)?;
        let mut all = self.scan(move |objects, part| {
            let backends = objects
                .translation()
                .backends()
                .take(part.end)
                .skip(part.start);
            let selected = backends.map(|(key, backend)| {
                let is_selected = narrow.contains(&key.namespace)
                    && search.matches(|| [&*key.namespace, &key.name].into_iter());
                is_selected.then(|| {
                    let ready = backend.endpoints.iter().filter(|of| of.ready).count();
                    (ready, backend.endpoints.len(), key.clone())
                })
            });
            selected.collect()
        })?;
        let is_healthy = |ready: &usize, key: &BackendKey| *ready > 0 && !failing.contains(key);
        all.retain(|(ready, _, key)| !is_healthy(ready, key) || query.failing != Some(true));
        all.sort_by_key(|(ready, _, key)| is_healthy(ready, key));
        let page = query.sorted_page(all, |key, a, b| match key {
            SortKey::Endpoints => a.0.cmp(&b.0),
            _ => a.2.name.cmp(&b.2.name),
        });
        let scope = scope.clone();
        self.page(page, move |objects, (ready, endpoints, key)| {
            let (index, object) = (objects.index(), key.object());
            let kinds = [
                Kind::BackendPolicy,
                Kind::BackendTlsPolicy,
                Kind::BackendTrafficPolicy,
            ];
            let policies = kinds
                .into_iter()
                .flat_map(|kind| index.policies_of(kind, object.clone()));
            let policies = policies.filter(|policy| !index.is_derived(policy));
            Some(ServiceRow {
                policies: Vec::from_iter(policies.map(|policy| ObjectRef::from(&policy))),
                used_by: users(index, &scope, &object),
                transport: key.transport.as_str().to_owned(),
                backend: BackendNode {
                    object: (&object).into(),
                    port: Some(key.port),
                    resolved: true,
                    ready_endpoints: Some(ready),
                    endpoints: Some(endpoints),
                    is_failing: failing.contains(&key),
                },
            })
        })
    }
}

fn is_policy_or_filter(key: &ObjectKey) -> bool {
    key.kind.ends_with("Policy") || Kind::of(key) == Some(Kind::RouteFilter)
}

/// What a search for a policy reads: its kind and name, and the names of its targets and of its fields for requests.
fn policy_text(index: &Index, key: &ObjectKey) -> String {
    let targets = index.extension(key).into_iter().flat_map(|of| of.targets());
    let fields = index
        .request_policy(key)
        .into_iter()
        .flat_map(|of| &of.fields);
    let words = targets
        .map(|of| of.name.as_str())
        .chain(fields.map(|of| of.name()));
    format!("{key} {}", Vec::from_iter(words).join(" "))
}

/// The index gives a cluster-scoped target the namespace of its policy.
fn named_target(target: &ObjectKey) -> ObjectRef {
    let mut named = ObjectRef::from(target);
    if Kind::of(target).is_some_and(|kind| !kind.is_namespaced()) {
        named.namespace.clear();
    }
    named
}

/// The reader's objects that refer to an object, without the policies that target it.
fn users(index: &Index, scope: &Scope, key: &ObjectKey) -> UsedBy {
    let is_target = |user: &ObjectKey| {
        let mut targets = index
            .extension(user)
            .into_iter()
            .flat_map(|of| index.targets_of(of));
        targets.any(|target| target == *key)
    };
    let all = index.dependents(key, None);
    let visible = all.filter(|user| scope.contains(&user.namespace) && !is_target(user));
    visible.map(|user| ObjectRef::from(&user)).collect()
}
