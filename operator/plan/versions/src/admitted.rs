//! Quotas and hostnames go to whichever object came first, so a new leader reads their holders from the committed entries.

use std::collections::{BTreeMap, BTreeSet};

use api::ingress::{DERIVED_GATEWAY_UID, is_derived_name};
use api::{ListenerOwner, TenantId};
use api_snapshot::{Fact, FactKey, GatewayEntry, GatewayEntryKey, RoutingSnapshot, decode};
use operator_index::Parent;
use operator_translate::{AdmittedListeners, NameHolder, QuotaObject};

use crate::versions::Versions;

impl Versions {
    /// Cost: O(committed entries).
    pub(crate) fn restore_admitted(&mut self, committed: &RoutingSnapshot) {
        let mut admitted = BTreeMap::<QuotaObject, AdmittedListeners>::new();
        let mut hostnames = BTreeMap::<_, BTreeSet<String>>::new();
        let mut holders = BTreeMap::new();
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
        self.translation.restore_quotas(&self.index, admitted);
        self.translation.restore_hostnames(hostnames);
        self.translation.restore_name_holders(holders);
        self.translation.restore_reservations(reservations);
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
