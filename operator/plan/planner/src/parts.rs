//! Divides a Gateway at a sharded address into its own table and one [part](GatewayKey::part) for
//! each namespace in which another tenant has ListenerSets.
//!
//! ```text
//!   delta of the whole Gateway --Layout--> deltas of its table and of its parts
//! ```
//!
//! A part is a member of the front, with the tenant of its namespace. So placement, moves, the
//! directory and stages treat it like any other member. All stages before this one see only whole
//! Gateways, through [`RoutingSnapshot::whole`].

mod handover;
mod queries;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Name, TenantId};
use api_snapshot::config::GatewaySpec;
use api_snapshot::directory::SharedName;
use api_snapshot::former_address::FormerAddress;
use api_snapshot::tenancy::Sharing;
use api_snapshot::{
    EntrySet, Fact, FactKey, GatewayChain, GatewayDelta, GatewayEntry, GatewayEntryKey, Op,
    RoutingSnapshot, decode, encode, reach,
};
use operator_placement::{AddressRequest, Request};
use operator_translate::TenantSettings;
use operator_versions::committed_gateway;

use crate::delta;
use crate::division::DividedGateway;
use crate::division::layout::{Layout, Place, TableWrites, Writes};
use crate::former_addresses::shared_name;
use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// Turns the deltas of whole Gateways into those of their tables. Call it once for each plan.
    /// Cost: O(changed entries), and O(entries) of a Gateway with parts that has changed itself.
    pub(crate) fn divide_gateways(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        let mut outdated = std::mem::take(&mut self.parts.outdated);
        for delta in std::mem::take(&mut plan.delta.gateways) {
            let gateway = delta.gateway.clone();
            let parent = self.parts.parents.get(&gateway);
            let concerns_all = outdated.remove(&gateway)
                || match parent {
                    Some(parent) => {
                        delta.removed || delta.ops.iter().any(|op| parent.layout.concerns_all(op))
                    }
                    None => committed.has_parts(&gateway) || self.may_get_parts(&delta),
                };
            if concerns_all {
                self.divide(committed, &gateway, Some(delta), plan);
            } else if let Some(mut parent) = self.parts.parents.remove(&gateway) {
                self.divide_change(committed, &mut parent, &delta, plan);
                self.parts.parents.insert(gateway, parent);
            } else {
                plan.delta.gateways.push(delta);
            }
        }
        for gateway in outdated {
            self.divide(committed, &gateway, None, plan);
        }
    }

    /// Makes the next plan divide all Gateways again that have parts or can get some.
    /// Cost: O(ListenerSets).
    pub(crate) fn mark_parents(&mut self, committed: &RoutingSnapshot) {
        let sets = self.versions.index().listener_sets();
        let with_guests = sets.filter_map(|(key, set)| {
            let gateway = set.gateway.as_ref()?;
            (gateway.namespace != key.namespace && self.allocator.is_sharded(gateway))
                .then_some(gateway)
        });
        let known = self.parts.parents.keys();
        let all = with_guests
            .chain(known)
            .chain(committed.gateways_with_parts());
        self.parts.outdated.extend(all.cloned());
    }

    /// Releases the placements of parts that no longer exist. Call it after a plan that has divided
    /// all Gateways.
    pub(crate) fn release_unplanned_parts(&mut self, committed: &RoutingSnapshot, plan: &mut Plan) {
        let is_planned = |part: &GatewayKey| {
            let parent = self.parts.parents.get(&part.whole());
            parent.is_some_and(|parent| parent.parts.contains_key(part))
        };
        let parts = self.allocator.gateways().filter(|key| key.is_part());
        let unplanned: Vec<GatewayKey> = parts.filter(|part| !is_planned(part)).cloned().collect();
        for part in unplanned {
            self.allocator.release(&part);
            self.sync_secret(committed, &part, plan);
            plan.unreferenced.insert(FactKey::Placement(part));
        }
    }

    fn may_get_parts(&self, delta: &GatewayDelta) -> bool {
        let gateway = &delta.gateway;
        let mut keys = delta.ops.iter().map(|op| decode("entry key", &op.key));
        self.allocator.is_sharded(gateway)
            && keys.any(|key| match key {
                Ok(GatewayEntryKey::Gateway) => {
                    let mut sets = self.index().listener_sets_of(gateway);
                    sets.any(|set| set.namespace != gateway.namespace)
                }
                Ok(key @ GatewayEntryKey::Listener(_)) => key.foreign_namespace(gateway).is_some(),
                Ok(_) | Err(_) => false,
            })
    }

    /// Plans the tables that a change of single ListenerSets, routes and policies affects.
    fn divide_change(
        &mut self,
        committed: &RoutingSnapshot,
        parent: &mut DividedGateway,
        delta: &GatewayDelta,
        plan: &mut Plan,
    ) {
        let (gateway, spec) = (&delta.gateway, parent.spec.as_ref());
        let writes = parent.layout.change(&delta.ops, &mut |guest| {
            if self.wants_part(committed, gateway, spec, guest) {
                Place::Part
            } else {
                Place::Gateway
            }
        });
        // A part has those names of a former address for which it has listeners.
        let changes_former_names = spec.is_some_and(|spec| !spec.former_addresses.is_empty())
            && delta.ops.iter().any(|op| {
                matches!(
                    decode("entry key", &op.key),
                    Ok(GatewayEntryKey::Listener(_))
                )
            });
        for (table, mut entries) in writes {
            if table.is_part() {
                if changes_former_names {
                    add_unchanged_entries(committed, &table, &mut entries);
                }
                if changes_former_names || !parent.parts.contains_key(&table) {
                    self.place_part(committed, parent, &table, &mut entries, plan);
                }
                if entries.values().any(Option::is_none) {
                    parent.emptied.insert(table.clone());
                }
                self.sync_secret(committed, &table, plan);
            }
            let ops = entries.into_iter().map(|(key, value)| Op { key, value });
            let delta = delta::encoded_delta(committed, &table, ops);
            plan.delta.gateways.extend(delta);
        }
    }

    /// Plans all tables of a Gateway, after an optional change. It derives the places from the
    /// committed tables, so a new leader continues where the last one has stopped.
    fn divide(
        &mut self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        delta: Option<GatewayDelta>,
        plan: &mut Plan,
    ) {
        let whole = committed.whole(gateway);
        let is_removed = delta.as_ref().map_or_else(
            || whole.is_none_or(|whole| whole.removed_at_tip()),
            |delta| delta.removed,
        );
        let whole = whole.filter(|whole| !is_removed && !whole.removed_at_tip());
        let mut entries = whole.map(|whole| whole.tip_entries()).unwrap_or_default();
        for op in delta.iter().flat_map(|delta| &delta.ops) {
            entries.apply(op);
        }
        let spec = spec_in(&entries);
        let before = self.parts.parents.remove(gateway);
        let (handovers, mut served) = before
            .map(|old| (old.handovers, old.served))
            .unwrap_or_default();
        let mut parts = committed.parts_of(gateway);
        if let Some(whole) = whole.filter(|_| parts.all(|(_, chain)| chain.removed_at_tip())) {
            // The shards do not report this revision again, and a handover that is undone waits for it.
            served.entry(gateway.clone()).or_insert(whole.active());
        }
        let mut parent = DividedGateway {
            layout: Layout::new(gateway, spec.as_ref(), entries),
            spec,
            parts: BTreeMap::new(),
            handovers,
            served,
            emptied: BTreeSet::new(),
        };
        let mut writes = self.choose_places(committed, gateway, &mut parent, plan);
        let own = writes.remove(gateway).unwrap_or_default();
        if is_removed {
            plan.delta
                .gateways
                .extend(delta::removal(committed, gateway));
        } else {
            put_table(committed, gateway, own, plan);
        }
        for (part, mut entries) in writes {
            if entries.is_empty() {
                parent.emptied.insert(part.clone());
            }
            self.place_part(committed, &mut parent, &part, &mut entries, plan);
            put_table(committed, &part, entries, plan);
            self.sync_secret(committed, &part, plan);
        }
        parent.follow_handovers(committed, gateway, plan);
        self.shard_zones.mark_gateway(gateway);
        let has_guests = parent.layout.has_guests() && self.allocator.is_sharded(gateway);
        if has_guests || !parent.parts.is_empty() {
            self.parts.parents.insert(gateway.clone(), parent);
        }
    }

    /// Removes the parts that have returned. Returns the entries of each other table.
    fn choose_places(
        &mut self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        parent: &mut DividedGateway,
        plan: &mut Plan,
    ) -> Writes {
        let parts = committed.parts_of(gateway);
        let parts = parts.filter(|(_, chain)| !chain.removed_at_tip());
        let parts: BTreeMap<&Name, &GatewayKey> =
            parts.map(|(part, _)| (&part.namespace, part)).collect();
        let own = committed
            .gateway(gateway)
            .map(GatewayChain::tip_entries)
            .unwrap_or_default();
        let guests_in_own_table: BTreeSet<Name> = reach::listeners(&own)
            .filter_map(|(key, listener)| {
                let guest = parent.layout.guest_of(&key.owner)?;
                let is_stand_in = listener.is_closed && parts.contains_key(guest);
                (!is_stand_in && !parent.layout.must_stay(&listener)).then(|| guest.clone())
            })
            .collect();
        let (spec, handovers) = (parent.spec.as_ref(), &parent.handovers);
        let front = spec.and_then(|spec| front_or_self(gateway, spec));
        let can_pass_on = front.is_some_and(|front| self.can_pass_on(committed, front));
        let inseparable = parent.layout.inseparable_namespaces();
        let mut place_of = |guest: &Name| {
            let has_ended = |place| {
                handovers
                    .get(guest)
                    .is_some_and(|last| last.has_ended(place))
            };
            let has_part = parts.contains_key(guest);
            if inseparable.contains(guest) || !self.wants_part(committed, gateway, spec, guest) {
                let stays = has_part && !has_ended(Place::Returning);
                if stays {
                    Place::Returning
                } else {
                    Place::Gateway
                }
            } else if !guests_in_own_table.contains(guest) || has_part && has_ended(Place::Entering)
            {
                Place::Part
            } else if has_part || can_pass_on {
                Place::Entering
            } else {
                Place::Gateway
            }
        };
        let mut writes = parent.layout.place_all(&mut place_of);
        for (guest, part) in &parts {
            if parent.layout.places.get(*guest) == Some(&Place::Gateway) {
                self.remove_part(committed, parent, part, plan);
            } else {
                // A shard drains a part that is removed, so the part must first lose its entries.
                writes.entry((*part).clone()).or_default();
            }
        }
        writes
    }

    /// Whether the ListenerSets of a namespace belong in a part.
    fn wants_part(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        spec: Option<&GatewaySpec>,
        guest: &Name,
    ) -> bool {
        spec.is_some_and(|spec| {
            // The Gateway has all names at a former front, and only a directory prefers its parts.
            let mut former = spec.former_addresses.iter();
            front_or_self(gateway, spec).is_some_and(|front| self.allocator.is_sharded(front))
                && former.all(|address| self.allocator.is_sharded(&address.front))
                && self.tenant_of_part(committed, &gateway.part(guest)) != spec.tenant
        })
    }

    fn tenant_of_part(&self, committed: &RoutingSnapshot, part: &GatewayKey) -> TenantId {
        let tenant = committed_gateway(committed, part).map(|spec| spec.tenant);
        let kept = tenant.filter(|tenant| self.versions.kept().keeps_tenant(tenant));
        kept.unwrap_or_else(|| self.index().tenant_of(&part.namespace))
    }

    /// Plans the shards of a part, and adds the entries that each part has to its own ones.
    fn place_part(
        &mut self,
        committed: &RoutingSnapshot,
        parent: &mut DividedGateway,
        part: &GatewayKey,
        entries: &mut TableWrites,
        plan: &mut Plan,
    ) {
        let (gateway, layout) = (part.whole(), &parent.layout);
        let is_wanted = self.wants_part(committed, &gateway, parent.spec.as_ref(), &part.namespace);
        // A part that ends stays where it is, because its Gateway can have left the front.
        let kept = committed_gateway(committed, part).filter(|_| !is_wanted);
        let spec = kept.or_else(|| {
            let spec = parent.spec.as_ref()?;
            let front = front_or_self(&gateway, spec)?;
            Some(GatewaySpec {
                tenant: self.tenant_of_part(committed, part),
                // Otherwise, each edit of the Gateway would be a revision of each part.
                generation: 0,
                sharing: Some(Sharing::Member(front.clone())),
                // Only wildcard listeners need them, and those of a front never move to a part.
                host_owners: spec.host_owners.clone().filter(|_| *front != gateway),
                former_addresses: former_addresses_of(entries, spec),
                uid: spec.uid.clone(),
                tracing: spec.tracing.clone(),
            })
        });
        for key in &layout.common {
            entries.insert(key.clone(), layout.entries.value(key).map(<[u8]>::to_vec));
        }
        let Some(spec) = spec else {
            return;
        };
        let is_kept = !is_wanted || self.versions.kept().keeps_tenant(&spec.tenant);
        if !is_kept || self.allocator.shards(part).is_none() {
            let request = Request {
                tier: TenantSettings::of(self.index(), &spec.tenant).tier(),
                tenant: spec.tenant.clone(),
                pool: self.allocator.pool_of(&gateway),
                sharing: spec.sharing.clone(),
                address: AddressRequest::Static(Vec::new()),
                ports: BTreeSet::new(),
            };
            let placement = Fact::Placement(self.allocator.plan(part, &request).placement);
            plan.put(committed, &FactKey::Placement(part.clone()), &placement);
        }
        let former = spec.former_addresses.iter();
        let former = former.map(|address| address.front.clone()).collect();
        self.allocator.set_former_fronts(part, former);
        let front = front_or_self(&gateway, &spec).unwrap_or(&gateway).clone();
        parent
            .parts
            .insert(part.clone(), (spec.tenant.clone(), front));
        let entry = encode(&GatewayEntry::Gateway(spec));
        entries.insert(encode(&GatewayEntryKey::Gateway), Some(entry));
    }

    fn remove_part(
        &mut self,
        committed: &RoutingSnapshot,
        parent: &mut DividedGateway,
        part: &GatewayKey,
        plan: &mut Plan,
    ) {
        self.remove_gateway(committed, part, plan);
        self.sync_secret(committed, part, plan);
        self.shard_zones.mark_gateway(part);
        parent.parts.remove(part);
        parent.served.remove(part);
        parent.handovers.remove(&part.namespace);
    }
}

/// Adds the committed entries of a table that `entries` neither write nor remove.
fn add_unchanged_entries(
    committed: &RoutingSnapshot,
    table: &GatewayKey,
    entries: &mut TableWrites,
) {
    let chain = committed.gateway(table);
    let all = chain.map(GatewayChain::tip_entries).unwrap_or_default();
    for (key, value) in all.iter() {
        entries
            .entry(key.to_vec())
            .or_insert_with(|| Some(value.to_vec()));
    }
}

/// Brings a table to exactly these entries.
fn put_table(
    committed: &RoutingSnapshot,
    table: &GatewayKey,
    entries: TableWrites,
    plan: &mut Plan,
) {
    let entries = entries.iter();
    let entries = entries.filter_map(|(key, value)| Some((key.clone(), value.as_deref()?)));
    let delta = delta::table_delta_to(committed, table, &entries.collect());
    plan.delta.gateways.extend(delta);
}

/// The former addresses of a Gateway, with only the names that these entries have.
fn former_addresses_of(entries: &TableWrites, spec: &GatewaySpec) -> Vec<FormerAddress> {
    let addresses = spec.former_addresses.iter().filter_map(|address| {
        let values = entries.values().flatten();
        let names = values.filter_map(|value| match decode("entry", value) {
            Ok(GatewayEntry::Listener(listener)) => shared_name(listener),
            _ => None,
        });
        let names = names.filter(|name| address.names.binary_search(name).is_ok());
        let names: BTreeSet<SharedName> = names.collect();
        (!names.is_empty()).then(|| FormerAddress {
            front: address.front.clone(),
            names: names.into_iter().collect(),
            phase: address.phase,
        })
    });
    addresses.collect()
}

fn front_or_self<'a>(gateway: &'a GatewayKey, spec: &'a GatewaySpec) -> Option<&'a GatewayKey> {
    Some(spec.sharing.as_ref()?.front().unwrap_or(gateway))
}

fn spec_in(entries: &EntrySet) -> Option<GatewaySpec> {
    match decode("entry", entries.value(&encode(&GatewayEntryKey::Gateway))?) {
        Ok(GatewayEntry::Gateway(spec)) => Some(spec),
        _ => None,
    }
}
