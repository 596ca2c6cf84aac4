//! Updates one route: its rules in the Gateways that serve it, its backends, and the number of routes of each listener.

use api::{GatewayKey, ListenerKey, ListenerOwner, RouteKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::Index;

use super::budgets::{index_bytes, refuse, too_large};
use super::degraded::rule_without_backend;
use super::encoded::EncodedRules;
use super::policy_entries::Scope;
use super::sizes::Version;
use super::{RouteAttachment, TranslatedGateway, TranslatedRoute, Translation, Update};
use crate::expressions::counted_bytes;
use crate::policy_attachment::affected;
use crate::quarantine::guarded;
use crate::route::{
    RouteContext, RouteOutput, quarantined, translate_earlier_version, translate_route,
};
use crate::status::{gateway_object, listener_set_object, newest_generation};

/// A route that is translated, but not stored yet.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnstoredRoute {
    /// `None` if the route does not exist.
    pub(super) output: Option<RouteOutput>,
    pub(super) rule_without_backend: Option<u16>,
}

/// Returns the bytes with which a route counts for the limit of its namespace.
fn namespace_bytes(view: &Index, key: &RouteKey, version: &Version) -> usize {
    let output = &version.output;
    let policies = version.policies.iter();
    let policies: usize = policies.map(|(_, policy)| policy.content.bytes).sum();
    let gateways = version.encoded.iter().map(|(gateway, encoded)| {
        encoded.budget_bytes() + index_bytes(&output.rules[gateway]) + policies
    });
    // Gateways share them. They also count without rules, because compiling them needs time.
    let expressions = output.expressions.as_deref().map_or(0, counted_bytes);
    // The next leader needs it, so it is a part of the committed state.
    let fallback = view.fallback(key).filter(|_| output.falls_back);
    gateways.sum::<usize>() + expressions + fallback.map_or(0, |route| route.encode().len())
}

impl RouteAttachment {
    /// The parts in which the routes of a namespace usually differ.
    fn summary(&self) -> Option<(GatewayKey, usize, i64)> {
        let parent = self.status.parents.first()?;
        let generation = newest_generation(&parent.conditions);
        Some((parent.gateway.clone(), self.attached.len(), generation))
    }
}

impl Translation {
    /// With `only_known_expressions`, a route with new regular expressions is refused without compiling them, until
    /// [`Translation::enforce_budgets`] finds that it fits.
    pub(super) fn update_route(
        &mut self,
        view: &Index,
        key: &RouteKey,
        only_known_expressions: bool,
        update: &mut Update,
    ) {
        let route = self.translate_route(view, key, only_known_expressions);
        self.store_route(view, key, route, update);
    }

    /// Applies the limits to a translated route, and replaces its former translation.
    pub(super) fn store_route(
        &mut self,
        view: &Index,
        key: &RouteKey,
        route: UnstoredRoute,
        update: &mut Update,
    ) {
        update.translated_routes += 1;
        let mut output = route.output;
        if output
            .as_ref()
            .is_some_and(|output| output.invalid.is_some())
        {
            self.with_dropped_rules.entry(key.clone()).or_default();
            update.may_open_dropped_rules = true;
        } else {
            self.with_dropped_rules.remove(key);
        }
        if let Err(problem) = self.admit_route(view, key, output.as_ref()) {
            output = output.map(|output| refuse(output, &problem));
        }
        if output.as_ref().is_some_and(|of| of.has_unknown_expressions) {
            self.budgets.refuse(key);
        }
        let exists = output.is_some();
        let mut version = self.version(view, key, output.unwrap_or_default(), update);
        let bytes = namespace_bytes(view, key, &version);
        if self.budgets.is_refused(key) {
            let problem = too_large(&key.namespace, self.settings.namespace_bytes_max);
            version = Version {
                output: refuse(version.output, &problem),
                ..Version::default()
            };
        }
        let mut version = self.fit_route(view, key, version, update);
        self.close_rules_of_closed_hosts(view, key, &mut version);
        let Version {
            mut output,
            mut encoded,
            policies,
        } = version;
        if !self.resolved_policies.is_empty() {
            for parent in &mut output.status.parents {
                let generation = newest_generation(&parent.conditions);
                parent
                    .conditions
                    .extend(affected(view, &key.object(), generation));
            }
        }
        let old = self.routes.remove(key);
        let status = exists.then_some(&output.status);
        if old.as_ref().map(|old| &old.attachment.status) != status {
            update.statuses.insert(key.object());
        }
        if status.is_some_and(|status| status.parents.is_empty()) {
            self.routes_without_parent.insert(key.clone());
        } else {
            self.routes_without_parent.remove(key);
        }
        let old = old.unwrap_or_default();

        self.budgets.resize(&key.namespace, old.bytes, bytes);
        self.backends
            .replace(old.backends.iter(), output.backends.iter());
        self.trust_bundles
            .replace(old.trust_bundles.iter(), output.trust_bundles.iter());
        let backends = old.backends.iter().chain(&output.backends);
        self.mark_backend_policies(view, backends, update);
        for listener in &old.attachment.attached {
            if !output.attached.contains(listener) {
                self.change_attached_routes(listener, -1, update);
            }
        }
        for listener in &output.attached {
            if old.attachment.attached.binary_search(listener).is_err() {
                self.change_attached_routes(listener, 1, update);
            }
        }
        for gateway in &old.attachment.gateways {
            if !output.rules.contains_key(gateway) {
                self.set_rules(view, gateway, key, Vec::new(), None, update);
                self.set_policies(view, gateway, Scope::Route(key.clone()), Vec::new(), update);
            }
        }
        let gateways = output.rules.keys().cloned().collect();
        for (gateway, rules) in output.rules {
            let encoded = encoded.remove(&gateway);
            self.set_rules(view, &gateway, key, rules, encoded, update);
            self.set_policies(
                view,
                &gateway,
                Scope::Route(key.clone()),
                policies.clone(),
                update,
            );
        }
        if exists {
            let has_other_listeners = !old.attachment.attached.is_empty()
                && !old.attachment.attached.iter().eq(&output.attached);
            let attachment = RouteAttachment {
                gateways,
                attached: Box::from_iter(output.attached),
                status: output.status,
            };
            let route = TranslatedRoute {
                rule_without_backend: route.rule_without_backend,
                attachment: self
                    .recent_attachments
                    .share(attachment, RouteAttachment::summary),
                backends: Box::from_iter(output.backends),
                trust_bundles: Box::from_iter(output.trust_bundles),
                expressions: output.expressions,
                has_unknown_expressions: output.has_unknown_expressions,
                falls_back: output.falls_back,
                bytes,
            };
            self.routes.insert(key.clone(), route);
            self.review_hidden_hosts(key, has_other_listeners);
        }
        self.attach_guest_policies(view, update);
    }

    /// Removes what the rules and ListenerSets of a deleted Gateway have added outside it.
    pub(super) fn forget_contents(
        &mut self,
        view: &Index,
        key: &GatewayKey,
        old: &TranslatedGateway,
        update: &mut Update,
    ) {
        for (route, rules) in &old.rules {
            self.index_rules(view, key, route, [&rules.decode(), &[]], update);
        }
        for set in old.sets.outputs.keys() {
            self.guests.presence.set_listener_set(key, set, false);
        }
        self.mark_guests_of(key);
    }

    /// `versions` are the old and the new rules of a route.
    fn index_rules(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        route: &RouteKey,
        versions: [&[(u16, GatewayEntry)]; 2],
        update: &mut Update,
    ) {
        self.guests
            .presence
            .replace_rules(gateway, &route.namespace, versions);
        self.index_demands(view, gateway, route, versions, update);
    }

    /// Translates the version of a route that can be served while the newest one is too large.
    pub(super) fn translate_earlier_version(
        &self,
        view: &Index,
        key: &RouteKey,
    ) -> Option<RouteOutput> {
        let context = self.route_context(view, key, false);
        guarded(|| translate_earlier_version(context, key)).ok()?
    }

    fn route_context<'a>(
        &'a self,
        view: &'a Index,
        key: &RouteKey,
        only_known_expressions: bool,
    ) -> RouteContext<'a> {
        RouteContext {
            view,
            parents: &self.gateways,
            settings: &self.settings,
            expressions: self
                .routes
                .get(key)
                .and_then(|of| of.expressions.as_deref()),
            only_known_expressions,
            inherits_restrictions: self.with_dropped_rules.get(key) == Some(&true),
        }
    }

    pub(super) fn translate_route(
        &self,
        view: &Index,
        key: &RouteKey,
        only_known_expressions: bool,
    ) -> UnstoredRoute {
        let context = self.route_context(view, key, only_known_expressions);
        let translated = guarded(|| {
            self.maybe_panic(&key.object());
            translate_route(context, key)
        });
        let spec = view.route(key);
        UnstoredRoute {
            output: translated.unwrap_or_else(|message| Some(quarantined(context, key, &message))),
            rule_without_backend: spec.and_then(|spec| rule_without_backend(&spec.rules)),
        }
    }

    /// Replaces the rules of a route in a Gateway. `new` is sorted by position; `encoded` is its encoding, `None` without rules.
    fn set_rules(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        route: &RouteKey,
        new: Vec<(u16, GatewayEntry)>,
        encoded: Option<EncodedRules>,
        update: &mut Update,
    ) {
        let Some(translated) = self.gateways.get_mut(gateway) else {
            return;
        };
        if translated.rules.get(route) == encoded.as_ref() {
            return;
        }
        if route.namespace != gateway.namespace && translated.note_wide_route(route, &new) {
            update.guests_changed.insert(gateway.clone());
        }
        match new.iter().any(|(_, rule)| !rule.restrictions().is_empty()) {
            true => translated.with_restrictions.insert(route.clone()),
            false => translated.with_restrictions.remove(route),
        };
        let old = match encoded {
            Some(encoded) => translated.rules.insert(route.clone(), encoded),
            None => translated.rules.remove(route),
        };
        let old = old.map(|old| old.decode()).unwrap_or_default();
        self.index_rules(view, gateway, route, [&old, &new], update);
        if update.omits_rules {
            return;
        }
        let find = |rules: &[(u16, GatewayEntry)], position: u16| {
            rules.binary_search_by_key(&position, |(position, _)| *position)
        };
        let mut changes: Vec<(u16, Option<GatewayEntry>)> = Vec::new();
        for (position, _) in &old {
            if find(&new, *position).is_err() {
                changes.push((*position, None));
            }
        }
        for (position, rule) in new {
            if !find(&old, position).is_ok_and(|found| old[found].1 == rule) {
                changes.push((position, Some(rule)));
            }
        }
        let entries = update.entries.entry(gateway.clone()).or_default();
        for (position, rule) in changes {
            let key = GatewayEntryKey::Rule(route.clone(), position);
            entries.insert(key, rule);
        }
    }

    /// Adds `change` to the number of routes that are attached to a listener.
    fn change_attached_routes(
        &mut self,
        (gateway, listener): &(GatewayKey, ListenerKey),
        change: i32,
        update: &mut Update,
    ) {
        let Some(translated) = self.gateways.get_mut(gateway) else {
            return;
        };
        let count = translated.attached.entry(listener.clone()).or_default();
        *count = count.saturating_add_signed(change);
        let count = *count;
        if count == 0 {
            translated.attached.remove(listener);
        }
        // The listener may have been removed from the spec.
        if let Some(status) = translated.listener_status(listener) {
            status.attached_routes = count;
            update.statuses.insert(match &listener.owner {
                ListenerOwner::Gateway => gateway_object(gateway),
                ListenerOwner::ListenerSet(set) => listener_set_object(set),
            });
        }
    }
}
