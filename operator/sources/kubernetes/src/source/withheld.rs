//! Objects that refer to unread objects wait until these are read. [pure]
//!
//! If the API server cannot list the Services, for example, a route would otherwise be translated as if its Service did not exist. While a
//! route waits, its committed version stays in service, and its status stays as it is.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};
use operator_objects::Unread;
use operator_objects::spec::{
    AllowedNamespaces, BackendRef, Event, Object, ObjectRef, ParentRef, PolicyIntent, Reference,
    Rejected, RequestPolicy,
};

/// The waiting objects.
#[derive(Debug, Default)]
pub(super) struct Withheld {
    /// Their newest versions. Empty once all kinds were listed.
    events: BTreeMap<ObjectKey, Event>,
    /// The namespace of the policies for GatewayClasses and Tenants.
    platform: Option<String>,
}

impl Withheld {
    pub(super) fn new(platform: Option<String>) -> Self {
        Self {
            platform,
            ..Self::default()
        }
    }

    pub(super) fn contains(&self, key: &ObjectKey) -> bool {
        self.events.contains_key(key)
    }

    /// Returns the events whose objects refer only to read ones, including earlier events. Adds the objects of the others to `unread`.
    ///
    /// Cost: O(1) if nothing is unread and nothing waits, otherwise O(events + waiting objects).
    pub(super) fn release(&mut self, events: Vec<Event>, unread: &mut Unread) -> Vec<Event> {
        if unread.is_empty() && self.events.is_empty() {
            return events;
        }
        let mut released = Vec::new();
        let changed = BTreeSet::from_iter(events.iter().map(Event::key));
        for event in events {
            let key = event.key();
            self.events.remove(&key);
            match level(&event) {
                Some(_) => {
                    self.events.insert(key, event);
                }
                None => released.push(event),
            }
        }
        // In the order of references, because a waiting object counts as unread for those that refer to it.
        let mut waiting: Vec<_> = std::mem::take(&mut self.events).into_iter().collect();
        waiting.sort_by_key(|(_, event)| level(event));
        for (key, event) in waiting {
            let mut references = references(&event, self.platform.as_deref()).into_iter();
            if needs_any(&event, unread) || references.any(|of| unread.contains(&of)) {
                // Its targets must wait too, and they know only the namespace of their policies.
                if let Event::Apply(Object::RequestPolicy(policy)) = &event {
                    unread
                        .kinds
                        .insert((policy.kind, Some(key.namespace.to_string())));
                    released.extend(changed.contains(&key).then(|| waiting_policy(&key, policy)));
                }
                unread.objects.insert(key.clone());
                self.events.insert(key, event);
            } else {
                released.push(event);
            }
        }
        released
    }
}

/// Stands for a policy while it waits. Its last valid version stays, and those new targets that are served already are closed.
fn waiting_policy(key: &ObjectKey, policy: &RequestPolicy) -> Event {
    Event::Reject(Rejected {
        ingress: None,
        key: key.clone(),
        uid: Some(policy.meta.uid.clone()),
        generation: policy.meta.generation,
        problems: vec![api::Problem::invalid(
            "the operator cannot read the objects of its backends yet; see `shardway status`",
        )],
        parents: Vec::new(),
        policy: PolicyIntent {
            targets: policy.targets.clone(),
            has_tls: false,
        },
    })
}

/// The position of an object in the order of references; `None` if it does not refer to others, or was deleted.
fn level(event: &Event) -> Option<u8> {
    match event {
        Event::Apply(Object::RequestPolicy(_)) => Some(0),
        Event::Apply(Object::GatewayClass(_)) => Some(1),
        Event::Apply(Object::ListenerSet(_)) => Some(2),
        Event::Apply(Object::Gateway(_)) => Some(3),
        Event::Apply(Object::Route(_)) => Some(4),
        // It closes its targets, so it must not arrive after them.
        Event::Reject(rejected) if !rejected.policy.targets.is_empty() => None,
        Event::Reject(rejected) if !rejected.parents.is_empty() => Some(4),
        _ => None,
    }
}

/// Whether an object depends on all objects of a kind, and some of them are unread. Without its ListenerSets, a Gateway would
/// give their requests to its own listeners.
fn needs_any(event: &Event, unread: &Unread) -> bool {
    let Event::Apply(Object::Gateway(gateway)) = event else {
        return false;
    };
    match gateway.allowed_listeners {
        AllowedNamespaces::None => false,
        AllowedNamespaces::Same | AllowedNamespaces::All => unread.has_any(Kind::ListenerSet),
        AllowedNamespaces::Selector(_) => {
            unread.has_any(Kind::ListenerSet) || unread.has_any(Kind::Namespace)
        }
    }
}

/// The objects on which the translation of an object depends. Those without a name stand for all of their kind in a namespace.
fn references(event: &Event, platform: Option<&str>) -> Vec<ObjectKey> {
    match event {
        Event::Apply(object) => {
            let references = object.references().into_iter();
            let named =
                references.flat_map(|reference| of_reference(reference, &object.meta().namespace));
            named.chain(implied(object, platform)).collect()
        }
        Event::Reject(Rejected { key, parents, .. }) => of_parents(parents, &key.namespace),
        Event::Delete(_) | Event::Forget(_) => Vec::new(),
    }
}

/// What an object depends on without naming it: its policies and its tenant.
fn implied(object: &Object, platform: Option<&str>) -> Vec<ObjectKey> {
    let own = object.meta().namespace.as_str();
    let inherited = |namespace| Kind::INHERITED_POLICIES.map(|kind| kind.object(namespace, ""));
    match object {
        Object::GatewayClass(_) => platform.into_iter().flat_map(inherited).collect(),
        Object::Gateway(_) => {
            // Its tenant depends on the labels of its namespace.
            let tenant = [Kind::Tenant.object("", ""), Kind::Namespace.object("", own)];
            tenant.into_iter().chain(inherited(own)).collect()
        }
        Object::ListenerSet(_) => inherited(own).into(),
        Object::Route(_) => Kind::REQUEST_POLICIES
            .map(|kind| kind.object(own, ""))
            .into(),
        _ => Vec::new(),
    }
}

/// What a reference from the namespace `own` needs. Secrets and ConfigMaps are read later, by name.
fn of_reference(reference: Reference<'_>, own: &str) -> Vec<ObjectKey> {
    let grants = |to: &ObjectRef| {
        let other = to.namespace.as_deref().filter(|other| *other != own);
        other.map(|namespace| Kind::ReferenceGrant.object(namespace, ""))
    };
    match reference {
        Reference::Class(name) => vec![Kind::GatewayClass.object("", name)],
        Reference::Parameters(pool) if pool.kind == Kind::ShardPool => {
            vec![Kind::ShardPool.object(pool.namespace.as_deref().unwrap_or(own), &pool.name)]
        }
        Reference::Parent(parent) => of_parents(std::slice::from_ref(parent), own),
        Reference::Backend(backend) => of_backend(backend, own),
        Reference::Filter(filter) => vec![filter],
        Reference::Certificate(secret) => Vec::from_iter(grants(secret)),
        Reference::Authorities(bundle) => grants(bundle)
            .into_iter()
            .chain([Kind::ClusterTrustBundle.object("", "")])
            .collect(),
        Reference::Data(data) if data.namespace != own => {
            vec![Kind::ReferenceGrant.object(&data.namespace, "")]
        }
        // A Gateway waits for its ListenerSets, and a target for its policies.
        Reference::Gateway(_)
        | Reference::Target(_)
        | Reference::Parameters(_)
        | Reference::Data(_)
        | Reference::Service(_) => Vec::new(),
    }
}

fn of_backend(backend: &BackendRef, own: &str) -> Vec<ObjectKey> {
    let namespace = backend.namespace.as_deref().unwrap_or(own);
    let object = ObjectKey::new(
        backend.kind.group(),
        backend.kind.kind(),
        namespace,
        &backend.name,
    );
    // Without BackendTLSPolicies, requests would be sent in clear text.
    let kinds = [
        Kind::EndpointSlice,
        Kind::BackendTlsPolicy,
        Kind::ClusterTrustBundle,
        Kind::BackendTrafficPolicy,
        Kind::BackendPolicy,
    ];
    let kinds = kinds
        .into_iter()
        .chain((namespace != own).then_some(Kind::ReferenceGrant));
    kinds
        .map(|kind| kind.object(namespace, ""))
        .chain([object])
        .collect()
}

/// The parents of a route in the namespace `own`. Whether it can attach to them can depend on the labels of its namespace.
fn of_parents(parents: &[ParentRef], own: &str) -> Vec<ObjectKey> {
    let parents = parents.iter().filter_map(|parent| {
        let kinds = [Kind::Gateway, Kind::ListenerSet].into_iter();
        let kind = kinds.into_iter().find(|kind| parent.kind == *kind)?;
        let namespace = parent.namespace.as_deref().unwrap_or(own);
        Some(kind.object(namespace, &parent.name))
    });
    parents.chain([Kind::Namespace.object("", own)]).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use operator_objects::manifest::{Provenance, parse};
    use operator_objects::{Decoded, decode};

    use super::*;

    const OBJECTS: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop, namespace: a}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: other, namespace: a}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: app, namespace: b, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: a}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shardway}
spec: {controllerName: shardway.dev/gateway-controller}
---
apiVersion: v1
kind: Service
metadata: {name: app, namespace: a}
spec: {ports: [{port: 80}]}
";

    fn events() -> Vec<Event> {
        events_of(OBJECTS)
    }

    fn events_of(manifests: &str) -> Vec<Event> {
        let documents = parse(manifests).into_iter().map(Result::unwrap);
        let objects = documents.map(|document| match decode(&document, &Provenance::default()) {
            Decoded::Object(object) => Event::Apply(object),
            other => panic!("{other:?}"),
        });
        objects.collect()
    }

    fn unread(kinds: &[(Kind, Option<&str>)]) -> Unread {
        let kinds = kinds.iter();
        let kinds = kinds.map(|(kind, namespace)| (*kind, namespace.map(str::to_owned)));
        Unread {
            kinds: kinds.collect(),
            ..Unread::default()
        }
    }

    /// The names of the objects of released events, in order.
    fn names(events: &[Event]) -> Vec<String> {
        let names = events.iter().map(|event| event.key().name.into());
        names.collect()
    }

    #[test]
    fn objects_wait_for_everything_to_which_they_refer() {
        let all = ["app", "shardway", "web", "other", "shop"];
        for (kind, namespace, released) in [
            (
                Kind::Service,
                Some("a"),
                &["app", "shardway", "web", "other"][..],
            ),
            (
                Kind::EndpointSlice,
                Some("b"),
                &["app", "shardway", "web", "shop"],
            ),
            (
                Kind::ReferenceGrant,
                None,
                &["app", "shardway", "web", "shop"],
            ),
            // They decide the tenant of a Gateway.
            (Kind::Namespace, None, &["app", "shardway"]),
            (Kind::Tenant, None, &["app", "shardway"]),
            (Kind::SecurityPolicy, Some("a"), &["app", "shardway"]),
            (
                Kind::BackendPolicy,
                Some("b"),
                &["app", "shardway", "web", "shop"],
            ),
            (Kind::Gateway, Some("b"), &all),
            (Kind::GatewayClass, None, &["app", "shardway"]),
        ] {
            let mut withheld = Withheld::default();
            let mut now = unread(&[(kind, namespace)]);
            let first = withheld.release(events(), &mut now);
            assert_eq!(names(&first), released, "{kind}");
            assert_eq!(now.objects.len(), all.len() - released.len(), "{kind}");
            let then = withheld.release(Vec::new(), &mut Unread::default());
            assert_eq!(first.len() + then.len(), all.len(), "{kind}");
            assert!(withheld.events.is_empty());
        }
    }

    #[test]
    fn targets_wait_with_their_policy() {
        let policy = "---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {name: login, namespace: a}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  extAuth: {backendRef: {name: auth, namespace: c, port: 80}}";
        let (mut withheld, events) = (
            Withheld::default(),
            events_of(&format!("{OBJECTS}{policy}")),
        );
        let first = withheld.release(events, &mut unread(&[(Kind::BackendTlsPolicy, Some("c"))]));
        assert_eq!(names(&first), ["app", "login", "shardway"]);
        assert!(
            matches!(&first[1], Event::Reject(rejected) if rejected.policy.targets[0].name == "shop")
        );
        let then = withheld.release(Vec::new(), &mut Unread::default());
        assert_eq!(names(&then), ["login", "web", "other", "shop"]);
    }

    #[test]
    fn a_class_without_parameters_waits_for_the_policies_of_the_platform() {
        let mut unread = unread(&[(Kind::SecurityPolicy, Some("platform"))]);
        let released = Withheld::new(Some("platform".into())).release(events(), &mut unread);
        assert_eq!(names(&released), ["app"]);
    }

    #[test]
    fn a_deleted_object_does_not_come_back() {
        let mut withheld = Withheld::default();
        withheld.release(events(), &mut unread(&[(Kind::Service, None)]));
        let deleted = Event::Delete(Kind::HttpRoute.object("a", "shop"));
        let services = &mut unread(&[(Kind::Service, None)]);
        assert_eq!(withheld.release(vec![deleted.clone()], services), [deleted]);
        let rest = withheld.release(Vec::new(), &mut Unread::default());
        assert_eq!(names(&rest), ["other"]);
    }
}
