//! Quotas and hostnames go to whichever object came first, so a new leader reads their holders from the committed entries.

use std::collections::{BTreeMap, BTreeSet};

use api::ingress::{DERIVED_GATEWAY_UID, is_derived_name};
use api::{ListenerOwner, ObjectKey, TenantId};
use api_snapshot::{Fact, FactKey, GatewayEntry, GatewayEntryKey, RoutingSnapshot, decode};
use operator_index::{Dirty, Parent};
use operator_objects::Unread;
use operator_translate::status::listener_set_object;
use operator_translate::{AdmittedListeners, NameHolder, QuotaObject};

use crate::update::Translated;
use crate::versions::Versions;

impl Versions {
    /// Cost: O(committed entries).
    pub(crate) fn restore_admitted(&mut self, committed: &RoutingSnapshot) {
        let mut admitted = BTreeMap::<QuotaObject, AdmittedListeners>::new();
        let mut hostnames = BTreeMap::<_, BTreeSet<String>>::new();
        let (mut holders, mut hosts) = (BTreeMap::new(), BTreeSet::new());
        let reservations =
            BTreeMap::from_iter(committed.facts().iter().filter_map(|(key, value)| {
                let FactKey::ReservedName(name) = decode("fact key", key).ok()? else {
                    return None;
                };
                let Fact::ReservedName(reservation) = decode("fact", value).ok()? else {
                    return None;
                };
                Some((name, reservation))
            }));
        for (gateway, chain) in committed
            .gateways()
            .filter(|(_, chain)| !chain.removed_at_tip())
        {
            admitted
                .entry(QuotaObject::Gateway(gateway.clone()))
                .or_default();
            let spec = crate::kept::committed_gateway(committed, gateway);
            let is_member = spec
                .as_ref()
                .and_then(|spec| spec.sharing.as_ref()?.front())
                .is_some();
            let is_ingress_host = self.index.gateway_with_host_rights(gateway).is_some()
                || spec
                    .as_ref()
                    .is_some_and(|spec| spec.uid == DERIVED_GATEWAY_UID);
            hosts.extend(is_ingress_host.then(|| gateway.clone()));
            hostnames
                .entry((gateway.clone(), ListenerOwner::Gateway))
                .or_default();
            for (key, value) in chain.tip_entries().iter() {
                match decode("entry key", key) {
                    Ok(GatewayEntryKey::Rule(route, _)) if !is_derived_name(&route.name) => {
                        admitted.insert(QuotaObject::Route(route), AdmittedListeners::new());
                    }
                    Ok(GatewayEntryKey::Listener(key)) => {
                        if let Ok(GatewayEntry::Listener(listener)) = decode("entry", value) {
                            // The quota may be the reason why it is closed.
                            if !listener.is_closed {
                                let object = Parent::of_owner(gateway, &key.owner).into();
                                admitted
                                    .entry(object)
                                    .or_default()
                                    .insert(key.clone(), listener.certificates.len() as i32);
                            }
                            if is_ingress_host
                                || is_member
                                    && listener
                                        .hostname
                                        .as_ref()
                                        .is_some_and(|name| reservations.contains_key(name))
                            {
                                let name = listener
                                    .hostname
                                    .as_deref()
                                    .unwrap_or(operator_translate::ANY_HOST);
                                // The namespace can have left its tenant while no operator ran. A ListenerSet has no committed tenant.
                                let tenant = match key.owner {
                                    ListenerOwner::Gateway => spec.as_ref().map(|of| &of.tenant),
                                    _ => reservations.get(name).map(|of| &of.tenant),
                                };
                                let parent = Parent::of_owner(gateway, &key.owner);
                                holders.insert(name.to_owned(), self.name_holder(&parent, tenant));
                            }
                            hostnames
                                .entry((gateway.clone(), key.owner))
                                .or_default()
                                .extend(listener.hostname);
                        }
                    }
                    _ => {}
                }
            }
        }
        self.translation
            .restore_quotas(&self.index, admitted, &hosts);
        self.translation.restore_hostnames(hostnames);
        self.translation.restore_name_holders(holders);
        self.translation.restore_reservations(reservations);
    }

    /// Gives the room of objects that were deleted while no leader ran to those that wait. Returns whether there were any.
    pub(crate) fn release_deleted(&mut self, unread: &Unread, all: &mut Translated) -> bool {
        let (index, last_good) = (&self.index, &self.last_good);
        let is_unreadable =
            |key: ObjectKey| unread.contains(&key) || index.rejected(&key).is_some();
        let may_exist = |object: &QuotaObject| match object {
            QuotaObject::Gateway(key) => last_good.has_gateway(key),
            QuotaObject::ListenerSet(key) => is_unreadable(listener_set_object(key)),
            QuotaObject::Route(key) => is_unreadable(key.object()),
        };
        let has_released = self.translation.release_deleted(index, may_exist);
        if has_released {
            let mut admitted = self.translate_dirty(Dirty::default());
            // A reconciliation compares all entries itself.
            admitted.changes.gateways.clear();
            all.append(admitted);
        }
        has_released
    }

    fn name_holder(&self, parent: &Parent, committed_tenant: Option<&TenantId>) -> NameHolder {
        let namespace = parent.namespace();
        NameHolder {
            namespace: namespace.into(),
            last_tenant: committed_tenant
                .cloned()
                .unwrap_or_else(|| self.index.tenant_of(namespace)),
        }
    }
}
