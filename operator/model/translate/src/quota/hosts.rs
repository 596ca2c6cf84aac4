//! Lets a host of Ingresses keep its room when its Gateway changes its namespace or its name.

use api::{GatewayKey, TenantId};
use operator_index::Index;
use operator_index::host_names::{gateway_name_in, host_id};

use super::{QuotaKind, QuotaObject, Quotas, Room};

impl Quotas {
    /// Gives a new Gateway the room of its host's former one. Otherwise, an older object that waits could get the room, and another tenant
    /// the hostname. The Gateway's name identifies the host, so an alias that becomes a host gets no room.
    pub(crate) fn hand_over(
        &mut self,
        view: &Index,
        to: &GatewayKey,
        holds_hostname: impl Fn(&GatewayKey) -> bool,
    ) {
        let host = QuotaObject::Gateway(to.clone());
        let has_room = self.room(&host).is_some_and(Room::is_one_route);
        if has_room || !holds_hostname(to) {
            return;
        }
        let tenant = view.tenant_of(&to.namespace);
        let continues = |former: &GatewayKey, counted_for: &TenantId| {
            let is_in_tenant = view.tenant_of(&former.namespace) == tenant;
            match view.gateway_with_host_rights(former) {
                // A shared host serves other tenants too, so the quota of this one must not end it.
                None => is_in_tenant || *counted_for == tenant || is_shared(view, to),
                // The namespace has left the tenant with its Gateway, and the hostname has stayed.
                Some(_) => !is_in_tenant && *counted_for == tenant && !holds_hostname(former),
            }
        };
        let former = self.hosts.of(&host_id(&to.name)).find_map(|key| {
            let former = QuotaObject::Gateway(key.clone());
            let room = self.admitted.get(&former)?;
            continues(key, &room.tenant).then(|| (former, room.listeners.clone()))
        });
        if let Some((former, listeners)) = former {
            let room = Room {
                tenant,
                kind: QuotaKind::Route,
                listeners,
            };
            self.set(&former, None);
            self.set(&host, Some(room));
        }
    }
}

/// Whether a Gateway has a shared host, and is named after it. With any other name, it could take the room of an owned host.
fn is_shared(view: &Index, key: &GatewayKey) -> bool {
    let Some((gateway, rights)) = view.gateway(key).zip(view.host_rights()) else {
        return false;
    };
    let class = rights.separate_class_of(gateway);
    gateway.listeners.iter().any(|listener| {
        let host = listener.hostname.as_deref().unwrap_or_default();
        view.is_shared_host(host) && host_id(&gateway_name_in(class, host)) == host_id(&key.name)
    })
}
