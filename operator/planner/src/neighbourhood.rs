//! The objects on which the translation of some drafts depends.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, TenantId};
use api_pool::DEFAULT_TENANT;
use api_snapshot::Level;
use operator_index::{Index, Parent, ServiceKey};
use operator_objects::spec::{Event, Object, Reference};
use operator_translate::status::{gateway_object, listener_set_object};
use operator_translate::{Settings, TenantSettings, Translation};

use crate::planner::Planner;

/// Objects that are copied, and further ones for each draft. The pipeline waits meanwhile.
const OBJECTS_MAX: usize = 2000;
const OBJECTS_PER_DRAFT: usize = 8;

/// Copies of the objects that the drafts refer to, and of those that they can change.
#[derive(Debug)]
pub struct Neighbourhood {
    /// `None` for an object that does not exist.
    objects: BTreeMap<ObjectKey, Option<Object>>,
    /// Secrets that the drafts create, or that the operator has not read; each with whether it must contain a certificate.
    pub stand_ins: BTreeMap<ObjectKey, bool>,
    drafts: Vec<Event>,
    settings: Settings,
    level: Level,
    reads_by_name: bool,
    host_rights: Option<operator_index::HostRights>,
    /// Whether objects were left out.
    pub is_partial: bool,
    /// What only the real index can tell.
    pub problems: Vec<(ObjectKey, String)>,
}

impl Neighbourhood {
    /// `secrets` would be created with the drafts.
    pub fn of(
        planner: &Planner,
        mut drafts: Vec<Object>,
        deleted: Vec<ObjectKey>,
        secrets: &[ObjectKey],
    ) -> Self {
        let (index, settings) = (planner.index(), planner.translation().settings());
        let mut found = Self {
            objects: BTreeMap::new(),
            stand_ins: BTreeMap::new(),
            drafts: Vec::new(),
            settings: settings.clone(),
            level: index.level(),
            reads_by_name: index.reads_by_name(),
            host_rights: index.host_rights().cloned(),
            is_partial: false,
            problems: Vec::new(),
        };
        let mut pending = Vec::from_iter(index.crd_keys());
        pending.extend(
            index
                .classes()
                .map(|(name, _)| Kind::GatewayClass.object("", name)),
        );
        pending.extend(
            index
                .pools()
                .map(|of| Kind::ShardPool.object(&of.meta.namespace, &of.meta.name)),
        );
        pending.push(Kind::Tenant.object("", DEFAULT_TENANT));
        // Last in, first out: the routes of a Gateway are the first to be left out.
        let changed = BTreeSet::from_iter(
            drafts
                .iter()
                .map(Object::key)
                .chain(deleted.iter().cloned()),
        );
        pending.splice(..0, changed.iter().flat_map(|key| attached_to(index, key)));
        for draft in &mut drafts {
            match index.copy_of(&draft.key()) {
                Some(old) => inherit_identity(draft, &old),
                None => found.problems.extend(exceeded_quota(planner, draft)),
            }
            pending.extend(
                draft
                    .targets()
                    .iter()
                    .map(|target| target_key(target.key_in(&draft.meta().namespace))),
            );
            pending.extend(found.needs(index, draft, secrets));
        }
        pending.extend(changed.iter().cloned());
        while let Some(key) = pending.pop() {
            if found.objects.contains_key(&key) || index.is_unread(&key) {
                continue;
            }
            if found.objects.len()
                == OBJECTS_MAX + OBJECTS_PER_DRAFT * drafts.len().saturating_sub(1)
            {
                found.is_partial = true;
                break;
            }
            let object = index.copy_of(&key);
            if let Some(object) = &object {
                pending.extend(found.needs(index, object, &[]));
            }
            if let Some(policy) = object.as_ref().filter(|_| changed.contains(&key)) {
                pending.extend(
                    policy
                        .targets()
                        .iter()
                        .map(|target| target_key(target.key_in(&key.namespace))),
                );
            }
            found.objects.insert(key, object);
        }
        // The order of a save.
        drafts.sort_by_key(|draft| draft.targets().is_empty());
        found.drafts = Vec::from_iter(
            drafts
                .into_iter()
                .map(Event::Apply)
                .chain(deleted.into_iter().map(Event::Delete)),
        );
        found
    }

    /// The translation without the drafts, and the events that add them.
    pub fn translate(self) -> (Index, Translation, Vec<Event>) {
        let mut index = Index::with_host_rights(self.host_rights);
        index.set_level(self.level);
        if self.reads_by_name {
            index.enable_reads_by_name();
        }
        for (key, object) in self.objects {
            index.apply(object.map_or(Event::Delete(key), Event::Apply));
        }
        let translation = Translation::full_with(&index, self.settings);
        (index, translation, self.drafts)
    }

    /// The objects that the translation of one object reads.
    fn needs(
        &mut self,
        index: &Index,
        object: &Object,
        new_secrets: &[ObjectKey],
    ) -> Vec<ObjectKey> {
        let (key, platform) = (object.key(), self.settings.platform_namespace());
        let own = key.namespace.as_str();
        let mut needed = policies_on(index, &key, platform);
        if !own.is_empty() {
            needed.push(Kind::Namespace.object("", own));
            needed.extend(
                index
                    .tenants_selecting(own)
                    .map(|name| Kind::Tenant.object("", name)),
            );
        }
        let mut referred = Vec::new();
        for reference in object.references() {
            let in_own = |kind: Kind, namespace: &Option<String>, name: &str| {
                kind.object(namespace.as_deref().unwrap_or(own), name)
            };
            let secret = match &reference {
                Reference::Certificate(to) => {
                    Some((in_own(Kind::Secret, &to.namespace, &to.name), true))
                }
                Reference::Data(to) if Kind::of(to) == Some(Kind::Secret) => {
                    Some(((*to).clone(), false))
                }
                _ => None,
            };
            self.stand_ins
                .extend(secret.filter(|(to, _)| new_secrets.contains(to) || index.is_unread(to)));
            referred.extend(match reference {
                Reference::Class(name) => vec![Kind::GatewayClass.object("", name)],
                Reference::Parameters(to) => Vec::from_iter(
                    Kind::named(to.kind.group(), to.kind.kind())
                        .map(|kind| in_own(kind, &to.namespace, &to.name)),
                ),
                Reference::Gateway(gateway) => vec![gateway_object(gateway)],
                Reference::Parent(parent) => {
                    Vec::from_iter(Parent::of(parent, own).map(|parent| match parent {
                        Parent::Gateway(gateway) => gateway_object(&gateway),
                        Parent::ListenerSet(set) => listener_set_object(&set),
                    }))
                }
                Reference::Backend(to) => [Kind::Service, Kind::XBackend]
                    .map(|kind| in_own(kind, &to.namespace, &to.name))
                    .into(),
                Reference::Certificate(to) => vec![in_own(Kind::Secret, &to.namespace, &to.name)],
                Reference::Authorities(to) => {
                    Vec::from_iter(to.trust_bundle(own).map(|bundle| bundle.object()))
                }
                Reference::Filter(filter) => vec![filter],
                Reference::Data(data) => vec![data.clone()],
                Reference::Service(name) => vec![Kind::Service.object(own, name)],
                // A policy that stays unchanged needs only the targets that are here for another reason.
                Reference::Target(_) => Vec::new(),
            });
        }
        let others = BTreeSet::from_iter(
            referred
                .iter()
                .map(|to| &to.namespace)
                .filter(|to| *to != own),
        );
        for namespace in others {
            needed.extend(
                index
                    .grants_in(namespace)
                    .map(|grant| Kind::ReferenceGrant.object(namespace, &grant.meta.name)),
            );
        }
        let hostnames: Vec<&String> = match object {
            Object::Route(route) => route.hostnames.iter().collect(),
            Object::Gateway(gateway) => gateway
                .listeners
                .iter()
                .flat_map(|of| &of.hostname)
                .collect(),
            Object::ListenerSet(set) => set.listeners.iter().flat_map(|of| &of.hostname).collect(),
            _ => Vec::new(),
        };
        let owners = hostnames
            .into_iter()
            .flat_map(|hostname| index.hostname_claimants(hostname));
        needed.extend(owners.map(|name| Kind::Tenant.object("", name)));
        if let Object::Service(_) = object {
            let service = ServiceKey::new(own, &key.name);
            needed.extend(
                index
                    .slices_of(&service)
                    .map(|of| Kind::EndpointSlice.object(own, &of.meta.name)),
            );
        }
        needed.extend(referred);
        needed
    }
}

/// The policies on an object. Those on a GatewayClass or a Tenant are in the namespace of the platform.
fn policies_on(index: &Index, target: &ObjectKey, platform: &str) -> Vec<ObjectKey> {
    let mut target = target.clone();
    if target.namespace.is_empty() {
        target.namespace = platform.into();
    }
    let kinds = Kind::ALL
        .iter()
        .filter(|kind| kind.name().ends_with("Policy"));
    kinds
        .flat_map(|kind| index.policies_of(*kind, target.clone()))
        .collect()
}

/// The key of a policy's target as an object.
fn target_key(mut target: ObjectKey) -> ObjectKey {
    if Kind::of(&target).is_some_and(|kind| !kind.is_namespaced()) {
        target.namespace = api::Name::default();
    }
    target
}

/// The ListenerSets and the routes that a change of a Gateway or of one of its ListenerSets can affect.
fn attached_to(index: &Index, key: &ObjectKey) -> Vec<ObjectKey> {
    let gateway = match Kind::of(key) {
        Some(Kind::Gateway) => Some(GatewayKey::new(&key.namespace, &key.name)),
        Some(Kind::ListenerSet) => index.gateway_of(&Parent::ListenerSet(
            api::ListenerSetKey::new(&key.namespace, &key.name),
        )),
        _ => None,
    };
    let routes = gateway
        .iter()
        .flat_map(|of| index.routes_of_gateway(of))
        .map(api::RouteKey::object);
    let sets = gateway
        .iter()
        .flat_map(|of| index.listener_sets_of(of))
        .map(listener_set_object);
    routes
        .take(OBJECTS_MAX)
        .chain(sets.take(OBJECTS_MAX))
        .collect()
}

/// The age of an object decides conflicts.
fn inherit_identity(draft: &mut Object, old: &Object) {
    let (meta, old) = (draft.meta_mut(), old.meta());
    meta.uid.clone_from(&old.uid);
    (meta.created_at, meta.generation) = (old.created_at, old.generation + 1);
}

/// The scratch index has too few objects to reach a quota.
fn exceeded_quota(planner: &Planner, new: &Object) -> Option<(ObjectKey, String)> {
    let tenant: TenantId = planner.index().tenant_of(&new.meta().namespace);
    let (used, quota) = (
        planner.translation().used(&tenant),
        TenantSettings::of(planner.index(), &tenant).quota(),
    );
    let (what, used, limit) = match new {
        Object::Route(_) => ("routes", used.routes, quota.routes),
        Object::Gateway(_) => ("Gateways", used.gateways, quota.gateways),
        _ => return None,
    };
    let message = format!(
        "the tenant has reached its quota of {limit} {what}, so this one would not be served; delete one, or ask for a higher quota"
    );
    (used >= limit).then(|| (new.key(), message))
}
