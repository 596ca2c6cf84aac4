//! Where the snapshot attaches a route. [pure]

use std::collections::BTreeSet;

use api::{GatewayKey, ListenerKey, RouteKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey, decode, encode};

use crate::inspector::Objects;

/// A route has at most this many rules.
pub(crate) const RULES_MAX: u16 = 16;

/// The listeners of a Gateway on which shards serve a route. All rules of a route have the same ones.
pub(crate) fn serving_listeners(
    objects: &Objects<'_>,
    gateway: &GatewayKey,
    route: &RouteKey,
) -> Vec<ListenerKey> {
    let entries = objects
        .snapshot
        .gateway(gateway)
        .map(|chain| chain.entries());
    let rule = (0..RULES_MAX)
        .find_map(|at| entries?.value(&encode(&GatewayEntryKey::Rule(route.clone(), at))));
    let rule = rule.and_then(|rule| decode::<GatewayEntry>("entry", rule).ok());
    let attachments = rule.iter().flat_map(GatewayEntry::attachments);
    let listeners = BTreeSet::from_iter(attachments.flat_map(|of| &of.listeners));
    listeners.into_iter().cloned().collect()
}
