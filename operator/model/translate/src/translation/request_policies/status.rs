//! The status of a SecurityPolicy or a TrafficPolicy for each of its targets.

use api::condition::{Reason, types};
use api::{
    GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, Name, ObjectKey, RouteKey,
};
use api_snapshot::config::{PolicyTarget, TargetLevel};
use operator_index::Index;
use operator_objects::spec::{PolicyTargetRef, RequestPolicy};

use super::replaced::Replaced;
use super::rival::{Rival, in_layer_of};
use crate::policy_attachment::{Candidate, Effect, winner};
use crate::problem::{Problem, join_by};
use crate::request_policy::Content;
use crate::status::{AncestorStatus, Condition};
use crate::translation::Translation;
use crate::translation::policy_entries::Scope;
use crate::translation::policy_targets::Target;

/// `Programmed` considers this many of the listeners of a target. A Gateway can have thousands, each with many policies.
const LISTENERS_MAX: usize = 64;

impl Translation {
    /// The status for the target at a position; `None` if it belongs to another controller.
    pub(in crate::translation) fn request_policy_ancestor(
        &self,
        view: &Index,
        key: &ObjectKey,
        policy: &RequestPolicy,
        position: usize,
    ) -> Option<AncestorStatus> {
        // The missing target reports the former ones, because the list has no room for them.
        if (policy.own_target_count..policy.applied_targets()).contains(&position) {
            return None;
        }
        let (reference, resolved) = (&policy.targets[position], self.resolved_policies.get(key)?);
        let generation = policy.meta.generation;
        let objects = Vec::from_iter(
            view.objects_of(&key.namespace, reference)
                .take(LISTENERS_MAX),
        );
        let found = objects.iter().map(|object| {
            let named = PolicyTargetRef {
                name: object.name.to_string(),
                selector: None,
                ..reference.clone()
            };
            (object.clone(), self.find_target(view, key, &named))
        });
        // Of the objects of a selector, one with a problem represents all.
        let found = found.min_by_key(|(_, target)| {
            (
                target.is_ok(),
                matches!(target, Ok(Target::OfOtherController)),
            )
        });
        let (object, target) = found.unwrap_or_else(|| {
            let all = reference.key_in(&key.namespace);
            // It concerns all objects of the kind, also if it selects none.
            if view.selecting_beyond_limit(policy.kind, &all) == Some(key) {
                let problem = super::too_many_selectors(&all);
                return (all, Err(problem));
            }
            let message = format!(
                "no {} of the namespace {} has the labels {}",
                reference.kind.kind(),
                key.namespace,
                reference.label()
            );
            let problem = Problem::new(Reason::TargetNotFound, message);
            (all.clone(), Err(problem.lacking(all)))
        });
        let (gateway, problem) = match target {
            Ok(Target::OfOtherController) => return None,
            Ok(Target::Gateway(gateway)) => (Some(gateway), None),
            Ok(Target::Platform) => (None, None),
            Err(problem) => (None, Some(problem)),
        };
        let requests = self.requests_for(view, policy.kind, &object);
        let own = requests
            .iter()
            .find(|request| request.policy == key && request.position == position);
        let exists = view.has_target(&key.namespace, reference);
        let is_platform = matches!(Kind::of(&object), Some(Kind::GatewayClass | Kind::Tenant));
        let is_served = exists && (!is_platform || problem.is_none());
        let result = match policy.kind == Kind::SecurityPolicy && is_served {
            true => "; the target refuses all requests until this is fixed",
            false if exists => "",
            false => &former_targets_note(view, policy),
        };
        let not_accepted = |problem: Problem, generation| {
            let conditions = vec![Condition::problem(types::ACCEPTED, &problem, generation)];
            Some(self.target_status(key, reference, None, conditions))
        };
        if let Some(rejected) = view.rejected(key) {
            let result = if position < policy.own_target_count {
                "; the last valid version is served"
            } else {
                result
            };
            return not_accepted(
                Problem::new(Reason::Invalid, format!("{}{result}", rejected.message())),
                rejected.generation,
            );
        }
        if let Some(mut problem) = problem.or_else(|| own?.content.clone().err()) {
            problem.text += result;
            return not_accepted(problem, generation);
        }
        let (mut effect, mut replaced) = (Effect::default(), Replaced::default());
        let mut programmed = if resolved.lacks_reference {
            let message =
                "a field cannot work without its reference; see the condition ResolvedRefs";
            let reason = match resolved.references.reason {
                Reason::Pending => Reason::Reconciling,
                _ => Reason::Invalid,
            };
            Some(Condition::no(
                types::PROGRAMMED,
                reason,
                message,
                generation,
            ))
        } else if let Some(gateway) = &gateway {
            let section = reference.section_name.as_deref();
            let listeners = objects.iter().flat_map(|object| {
                self.listeners_below(view, object, section)
                    .map(move |listener| (object, listener))
            });
            for (object, (gateway, listener)) in listeners.take(LISTENERS_MAX) {
                let rivals = self.rivals(
                    gateway,
                    Some(listener),
                    &object.namespace,
                    RouteKey::of(object),
                    section,
                );
                record(&mut effect, key, &resolved.content, &rivals);
                replaced.record(key, &rivals);
            }
            let mut programmed = effect.programmed(generation);
            if self.is_front(reference, Some(gateway)) {
                if programmed.reason == Reason::Programmed {
                    programmed.reason = Reason::PartiallyProgrammed;
                }
                programmed.message.to_mut().push_str("; it does not apply to the members of this shared address: target their GatewayClass");
            }
            Some(programmed)
        } else {
            let rivals_on =
                |object: &ObjectKey| {
                    let level = if Kind::of(object) == Some(Kind::Tenant) {
                        TargetLevel::Tenant
                    } else {
                        TargetLevel::Class
                    };
                    let requests = self.requests_for(view, policy.kind, object).into_iter();
                    Vec::from_iter(requests.filter_map(|request| {
                        Some((request.policy, level, &**request.content.ok()?))
                    }))
                };
            let peers = rivals_on(&object);
            record(&mut effect, key, &resolved.content, &peers);
            replaced.record(key, &peers);
            for class in self
                .classes
                .keys()
                .filter(|_| Kind::of(&object) == Some(Kind::Tenant))
            {
                replaced.record(
                    key,
                    &[
                        rivals_on(&Kind::GatewayClass.object(&key.namespace, class)),
                        peers.clone(),
                    ]
                    .concat(),
                );
            }
            // The policies of these Gateways do not know those of their guests.
            for guest in self.namespaces_as_guest(&object).take(LISTENERS_MAX) {
                let rivals = self.rivals(&guest.gateway, None, &guest.namespace, None, None);
                replaced.record(key, &rivals);
            }
            // Each Gateway below has its own rollout, so `Programmed` appears only to report a problem.
            (!effect.overridden.is_empty()).then(|| effect.programmed(generation))
        };
        let mut accepted = Condition::accepted(None, "the policy is accepted", generation);
        let mut reach = self.reach_of_request_policy(view, &object, &resolved.content);
        let unprotected = (reach.unprotected_guests.take())
            .or_else(|| self.omitted_classes(view, policy, &object, &resolved.content));
        let replaced = replaced.condition(unprotected, generation);
        reach.report(&mut accepted, &mut programmed);
        let conditions = [accepted, resolved.references.clone()]
            .into_iter()
            .chain(programmed)
            .chain(replaced);
        Some(self.target_status(key, reference, gateway, conditions.collect()))
    }

    /// The served listeners whose requests a target covers.
    fn listeners_below<'a>(
        &'a self,
        view: &Index,
        object: &'a ObjectKey,
        section: Option<&'a str>,
    ) -> Box<dyn Iterator<Item = (&'a GatewayKey, &'a ListenerKey)> + 'a> {
        if let Some(route) = RouteKey::of(object) {
            // A rejected route counts for no listener, but its last valid version is served.
            if let Some(status) = view.rejected(object).and(self.route_status(&route)) {
                let served = status.parents.iter().filter(|parent| parent.served);
                return Box::new(served.flat_map(|status| {
                    let parent = operator_index::Parent::of(&status.parent_ref, &object.namespace);
                    let listeners = parent.map_or(&[][..], |parent| {
                        self.listeners_of(&status.gateway, &parent.owner())
                    });
                    listeners
                        .iter()
                        .map(|(listener, _)| (&status.gateway, listener))
                }));
            }
            let attached = self
                .routes
                .get(&route)
                .into_iter()
                .flat_map(|route| &route.attachment.attached);
            return Box::new(attached.map(|(gateway, listener)| (gateway, listener)));
        }
        let (namespace, name) = (&object.namespace, &object.name);
        let (owner, gateway) = match Kind::of(object) {
            Some(Kind::ListenerSet) => {
                let set = ListenerSetKey::new(namespace, name);
                (
                    ListenerOwner::ListenerSet(set.clone()),
                    view.gateway_of(&operator_index::Parent::ListenerSet(set)),
                )
            }
            _ => (
                ListenerOwner::Gateway,
                Some(GatewayKey::new(namespace, name)),
            ),
        };
        let Some((gateway, _)) = gateway.and_then(|gateway| self.gateways.get_key_value(&gateway))
        else {
            return Box::new(std::iter::empty());
        };
        if owner == ListenerOwner::Gateway && section.is_none() {
            return Box::new(
                self.listeners(gateway)
                    .map(move |(listener, _)| (gateway, listener)),
            );
        }
        let listeners = self
            .listeners_of(gateway, &owner)
            .iter()
            .map(move |(listener, _)| (gateway, listener));
        Box::new(
            listeners.filter(move |(_, listener)| section.is_none_or(|name| listener.name == name)),
        )
    }

    /// The policies for a listener, and for a route or one of its rules. `namespace` is that of
    /// the policy's target.
    fn rivals(
        &self,
        gateway: &GatewayKey,
        listener: Option<&ListenerKey>,
        namespace: &Name,
        route: Option<RouteKey>,
        rule: Option<&str>,
    ) -> Vec<Rival<'_>> {
        let Some(translated) = self.gateways.get(gateway) else {
            return Vec::new();
        };
        let owner = listener.map_or(ListenerOwner::Gateway, |listener| listener.owner.clone());
        // Without a route, the Tenant is that of the listener.
        let guest = Scope::Guest(match (&route, &owner) {
            (None, ListenerOwner::ListenerSet(set)) => set.namespace.clone(),
            (Some(_), _) | (None, ListenerOwner::Gateway) => namespace.clone(),
        });
        let is_guest = translated.policies.in_scope(&guest).next().is_some();
        let mut scopes = Vec::from([ListenerOwner::Gateway, owner].map(Scope::Listeners));
        scopes.dedup();
        scopes.push(guest);
        scopes.extend(route.map(Scope::Route));
        let entries = scopes
            .iter()
            .flat_map(|scope| translated.policies.in_scope(scope));
        let entries = entries.filter(|(_, entry)| match &entry.target {
            PolicyTarget::Listener(other) => Some(other) == listener,
            PolicyTarget::Tenant(_) => !is_guest,
            PolicyTarget::NamedRule(_, name) => rule == Some(name),
            PolicyTarget::Class(_)
            | PolicyTarget::Guest(..)
            | PolicyTarget::Gateway
            | PolicyTarget::ListenerSet(_)
            | PolicyTarget::Route(_)
            | PolicyTarget::Rule(..) => true,
        });
        entries
            .map(|((policy, _), entry)| (policy, entry.target.level(), &*entry.content))
            .collect()
    }
}

/// Records which policy wins each field of `content`.
fn record(effect: &mut Effect, policy: &ObjectKey, content: &Content, rivals: &[Rival<'_>]) {
    for (field, _) in content.claims() {
        let is_disabled = content.merging.disabled.iter().any(|name| name == field);
        // `disable` also loses to a claim in another layer.
        let competing = match rivals
            .iter()
            .find(|rival| rival.0 == policy && rival.precedence(field).is_some())
        {
            Some(own) if !is_disabled => in_layer_of(own, rivals, field),
            _ => rivals.to_vec(),
        };
        if let Some((winner, ..)) = winner(&competing, field) {
            effect.record(field, policy, Some(winner));
        }
    }
}

/// The end of the message for a missing target: what stays protected because of it. Empty if nothing does.
fn former_targets_note(view: &Index, policy: &RequestPolicy) -> String {
    let former = policy
        .former()
        .iter()
        .filter(|target| view.has_target(&policy.meta.namespace, target));
    let mut names =
        Vec::from_iter(former.map(|target| format!("{} {}", target.kind.kind(), target.label())));
    names.dedup();
    if names.is_empty() {
        return String::new();
    }
    format!(
        "; the policy still applies to {}, which an earlier version named; to end that, correct or remove this target, create it, or delete the policy",
        join_by(", ", names.iter().map(String::as_str))
    )
}
