//! The status of a SecurityPolicy or a TrafficPolicy for each of its targets.

use api::condition::{reasons, types};
use api::{GatewayKey, Kind, ListenerKey, ListenerOwner, ListenerSetKey, ObjectKey, RouteKey};
use api_snapshot::config::{PolicyTarget, Precedence, TargetLevel};
use operator_index::Index;
use operator_objects::spec::RequestPolicy;

use crate::policy_attachment::{Candidate, Effect, winner};
use crate::problem::{Problem, join_by};
use crate::request_policy::Content;
use crate::status::{AncestorStatus, Condition};
use crate::translation::Translation;
use crate::translation::policy_entries::Scope;
use crate::translation::policy_targets::Target;

/// `Programmed` considers this many of the listeners of a target. A Gateway can have a thousand, each with many policies.
const LISTENERS_MAX: usize = 64;

/// A policy that applies to the same requests as the one whose status is computed.
type Rival<'a> = (&'a ObjectKey, TargetLevel, &'a Content);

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
        let (object, generation) = (reference.key_in(&key.namespace), policy.meta.generation);
        let (gateway, problem) = match self.find_target(view, key, reference) {
            Ok(Target::OfOtherController) => return None,
            Ok(Target::Gateway(gateway)) => (Some(gateway), None),
            Ok(Target::Platform) => (None, None),
            Err(problem) => (None, Some(problem)),
        };
        let requests = self.requests_for(view, policy.kind, &object);
        let mut own = requests.iter().filter(|request| request.key.0 == *key);
        let own = own.find(|request| usize::from(request.key.1) == position);
        let exists = view.has_target(&key.namespace, reference);
        let is_platform = matches!(Kind::of(&object), Some(Kind::GatewayClass | Kind::Tenant));
        let is_served = exists && (!is_platform || problem.is_none());
        let result = match policy.kind == Kind::SecurityPolicy && is_served {
            true => "; the target refuses all requests until this is fixed",
            false if exists => "",
            false => &former_targets_note(view, policy),
        };
        let not_accepted = |reason, message, generation| {
            let conditions = vec![Condition::no(types::ACCEPTED, reason, message, generation)];
            Some(self.target_status(key, reference, None, conditions))
        };
        if let Some(rejected) = view.rejected(key) {
            let result = if position < policy.own_target_count {
                "; the last valid version is served"
            } else {
                result
            };
            return not_accepted(
                reasons::INVALID,
                format!("{}{result}", rejected.message),
                rejected.generation,
            );
        }
        if let Some(Problem { reason, message }) = problem.or_else(|| own?.content.clone().err()) {
            return not_accepted(reason, message + result, generation);
        }
        let mut effect = Effect::default();
        let programmed = if resolved.lacks_reference {
            let message =
                "a field cannot work without its reference; see the condition ResolvedRefs";
            let reason = match resolved.references.reason {
                reasons::PENDING => reasons::RECONCILING,
                _ => reasons::INVALID,
            };
            Some(Condition::no(
                types::PROGRAMMED,
                reason,
                message,
                generation,
            ))
        } else if let Some(gateway) = &gateway {
            let section = reference.section_name.as_deref();
            for (gateway, listener) in self
                .listeners_below(gateway, &object, section)
                .take(LISTENERS_MAX)
            {
                let rivals = self.rivals(gateway, listener, RouteKey::of(&object), section);
                record(&mut effect, key, &resolved.content, &rivals);
            }
            let mut programmed = effect.programmed(generation);
            if self.is_front(reference, Some(gateway)) {
                if programmed.reason == reasons::PROGRAMMED {
                    programmed.reason = reasons::PARTIALLY_PROGRAMMED;
                }
                programmed.message.to_mut().push_str("; it does not apply to the members of this shared address: target their GatewayClass");
            }
            Some(programmed)
        } else {
            let peers = requests.iter().filter_map(|request| {
                Some((
                    &request.key.0,
                    TargetLevel::Class,
                    &***request.content.as_ref().ok()?,
                ))
            });
            record(&mut effect, key, &resolved.content, &Vec::from_iter(peers));
            // Each Gateway below has its own rollout, so `Programmed` appears only to report a problem.
            (!effect.overridden.is_empty()).then(|| effect.programmed(generation))
        };
        let accepted = Condition::accepted(None, "the policy is accepted", generation);
        let conditions = [accepted, resolved.references.clone()]
            .into_iter()
            .chain(programmed);
        Some(self.target_status(key, reference, gateway, conditions.collect()))
    }

    /// The served listeners whose requests a target covers.
    fn listeners_below<'a>(
        &'a self,
        gateway: &'a GatewayKey,
        object: &'a ObjectKey,
        section: Option<&'a str>,
    ) -> Box<dyn Iterator<Item = (&'a GatewayKey, &'a ListenerKey)> + 'a> {
        if let Some(route) = RouteKey::of(object) {
            let attached = self
                .routes
                .get(&route)
                .into_iter()
                .flat_map(|route| &route.attached);
            return Box::new(attached.map(|(gateway, listener)| (gateway, listener)));
        }
        let owner = match Kind::of(object) {
            Some(Kind::ListenerSet) => {
                ListenerOwner::ListenerSet(ListenerSetKey::new(&object.namespace, &object.name))
            }
            _ => ListenerOwner::Gateway,
        };
        let listeners = self.listeners(gateway).iter().map(|(listener, _)| listener);
        let listeners = listeners.filter(move |listener| match section {
            Some(name) => listener.owner == owner && listener.name == name,
            None => listener.owner == owner || owner == ListenerOwner::Gateway,
        });
        Box::new(listeners.map(move |listener| (gateway, listener)))
    }

    /// The policies for a listener, and for a route or one of its rules.
    fn rivals(
        &self,
        gateway: &GatewayKey,
        listener: &ListenerKey,
        route: Option<RouteKey>,
        rule: Option<&str>,
    ) -> Vec<Rival<'_>> {
        let Some(translated) = self.gateways.get(gateway) else {
            return Vec::new();
        };
        let mut scopes =
            Vec::from([ListenerOwner::Gateway, listener.owner.clone()].map(Scope::Listeners));
        scopes.dedup();
        scopes.extend(route.map(Scope::Route));
        let entries = scopes
            .iter()
            .flat_map(|scope| translated.policies.in_scope(scope));
        let entries = entries.filter(|(_, entry)| match &entry.target {
            PolicyTarget::Listener(other) => other == listener,
            PolicyTarget::NamedRule(_, name) => rule == Some(name),
            _ => true,
        });
        entries
            .map(|((policy, _), entry)| (policy, entry.target.level(), &*entry.content))
            .collect()
    }
}

/// Records which policy wins each field of `content`.
fn record(effect: &mut Effect, policy: &ObjectKey, content: &Content, rivals: &[Rival<'_>]) {
    for (field, _) in content.claims() {
        let layer = |rival: &Rival<'_>| rival.precedence(field).map(|claim| claim.layer(field));
        let own_layer = rivals
            .iter()
            .find(|rival| rival.0 == policy)
            .and_then(layer);
        // `disable` also loses to an override in another layer.
        let is_disabled = content.merging.disabled.iter().any(|name| name == field);
        let competing = rivals
            .iter()
            .filter(|rival| is_disabled || own_layer.is_none() || layer(rival) == own_layer);
        if let Some((winner, ..)) = winner(&Vec::from_iter(competing.copied()), field) {
            effect.record(field, policy, Some(winner));
        }
    }
}

impl Candidate for Rival<'_> {
    fn precedence(&self, field: &str) -> Option<Precedence<'_>> {
        let (key, level, content) = *self;
        let (_, overrides) = content.claims().find(|(name, _)| *name == field)?;
        Some(Precedence::new(key, content.created_at, level, overrides))
    }
}

/// The end of the message for a missing target: what stays protected because of it. Empty if nothing does.
fn former_targets_note(view: &Index, policy: &RequestPolicy) -> String {
    let former = policy
        .former()
        .iter()
        .filter(|target| view.has_target(&policy.meta.namespace, target));
    let mut names =
        Vec::from_iter(former.map(|target| format!("{} {}", target.kind.kind(), target.name)));
    names.dedup();
    if names.is_empty() {
        return String::new();
    }
    format!(
        "; the policy still applies to {}, which an earlier version named; to end that, correct or remove this target, create it, or delete the policy",
        join_by(", ", names.iter().map(String::as_str))
    )
}
