//! Reads single entries, facts and specs of the committed state.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::{GatewayKey, ListenerKey, ObjectKey, PoolName, PoolNumber};
use api_snapshot::config::{GatewaySpec, ListenerSpec};
use api_snapshot::{Fact, FactKey, GatewayEntry, GatewayEntryKey, RoutingSnapshot, decode, encode};
use operator_objects::spec::Object;
use operator_objects::{Decoded, decode_admitted, stored};

/// A stored spec; `None` if the object does not exist.
pub type Spec = Option<Arc<[u8]>>;

/// The newest committed version of a listener.
pub fn committed_listener(
    committed: &RoutingSnapshot,
    gateway: &GatewayKey,
    listener: &ListenerKey,
) -> Option<ListenerSpec> {
    let chain = committed.whole(gateway)?;
    let key = encode(&GatewayEntryKey::Listener(listener.clone()));
    match decode("entry", chain.tip_value(&key)?) {
        Ok(GatewayEntry::Listener(listener)) if !chain.removed_at_tip() => Some(listener),
        _ => None,
    }
}

/// The newest committed version of a Gateway's own entry.
pub fn committed_gateway(committed: &RoutingSnapshot, gateway: &GatewayKey) -> Option<GatewaySpec> {
    let value = committed
        .gateway(gateway)?
        .tip_value(&encode(&GatewayEntryKey::Gateway))?;
    match decode("entry", value) {
        Ok(GatewayEntry::Gateway(spec)) => Some(spec),
        _ => None,
    }
}

/// The newest committed entries of a Gateway whose keys `selects` accepts. Cost: O(its entries).
pub fn committed_entries(
    committed: &RoutingSnapshot,
    gateway: &GatewayKey,
    selects: impl Fn(&GatewayEntryKey) -> bool,
) -> BTreeMap<GatewayEntryKey, GatewayEntry> {
    let all = committed.whole(gateway).map(|whole| whole.tip_entries());
    let decoded = all
        .iter()
        .flat_map(|all| all.iter())
        .filter_map(|(key, value)| {
            let key = decode("entry key", key).ok().filter(&selects)?;
            Some((key, decode("entry", value).ok()?))
        });
    decoded.collect()
}

/// A committed fact.
pub fn committed_fact(committed: &RoutingSnapshot, key: &FactKey) -> Option<Fact> {
    decode("fact", committed.facts().value(&encode(key))?).ok()
}

/// Returns the committed pools that are not closed.
pub fn pool_names(committed: &RoutingSnapshot) -> BTreeMap<PoolNumber, PoolName> {
    let additional = committed.additional_pools().into_iter();
    additional
        .filter(|(_, pool)| !pool.state.usable.is_empty())
        .map(|(name, pool)| (pool.number, PoolName::Additional(name)))
        .chain([(PoolNumber::MAIN, PoolName::Main)])
        .collect()
}

/// The committed spec of an object.
pub fn committed_spec(committed: &RoutingSnapshot, key: &ObjectKey) -> Spec {
    committed.specs().value(&encode(key)).map(Arc::from)
}

/// The committed version of an object.
pub fn committed_object(committed: &RoutingSnapshot, key: &ObjectKey) -> Option<Object> {
    decode_stored(key, &committed.specs().value(&encode(key))?)
}

/// The object with a stored spec. `None` if this release cannot read the spec.
pub fn decode_stored(key: &ObjectKey, bytes: &[u8]) -> Option<Object> {
    let (document, provenance) = stored::document(key, bytes)?;
    let Decoded::Object(mut object) = decode_admitted(&document, &provenance) else {
        return None;
    };
    object.meta_mut().stored.0 = None;
    Some(object)
}
