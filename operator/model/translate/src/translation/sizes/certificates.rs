//! Decides which certificates and trust bundles a tenant has room for.
//!
//! The room for certificates belongs to the Gateway or the ListenerSet, not to a Secret. So a
//! renewal needs no free room, also if it comes in a new Secret.

use std::collections::{BTreeMap, BTreeSet};

use api::{CertificateKey, GatewayKey, TrustBundleKey};
use api_snapshot::facts::TrustBundle;
use operator_index::{Index, Parent};

use super::estimate::{self, CERTIFICATE_BYTES_MIN};
use super::ledger::{Item, Refusal};
use super::memory::Memory;
use crate::Translation;
use crate::certificate::NoRoom;
use crate::gateway::ListenerGroup;

impl Translation {
    /// Gives the certificates of an object's `new` listeners their room. Returns whether some get
    /// none. The caller must then translate the object again, and clear `cache.without_room`.
    pub(in crate::translation) fn fit_certificates(
        &mut self,
        view: &Index,
        parent: &Parent,
        gateway: Option<&GatewayKey>,
        new: Option<&ListenerGroup>,
    ) -> bool {
        let (item, none) = (Item::certificates(parent), ListenerGroup::default());
        let new = new.unwrap_or(&none);
        let wanted = sizes_of_listeners(new);
        let bytes: usize = wanted.values().sum();
        let guaranteed = self.sizes.ledger.guaranteed(&item);
        // With no more certificates than it has room for, only a longer chain can enlarge it.
        let is_renewal = wanted.len() * CERTIFICATE_BYTES_MIN <= guaranteed;
        let gateways = gateway.map_or(&[][..], std::slice::from_ref);
        let lacks_room = self
            .lacks_room(view, &item, bytes, gateways)
            .filter(|memory| !(is_renewal && self.may_renew(view, &item, bytes, *memory)));
        if let Some(memory) = lacks_room {
            self.refuse_certificates(view, parent, gateway, wanted, memory);
            return true;
        }
        // A Secret that is missing for a while keeps its room.
        let kept = if new.waiting.is_empty() {
            self.sizes.served_certificates.remove(parent);
            let missing = new.secrets.len().saturating_sub(new.certificates.len());
            guaranteed.min(bytes + missing * CERTIFICATE_BYTES_MIN)
        } else {
            let served = self.served_certificates(parent, gateway);
            let named = &served & &new.secrets;
            let all = named.into_iter().chain(wanted.into_keys());
            self.sizes
                .served_certificates
                .insert(parent.clone(), all.collect());
            guaranteed
        };
        self.sizes.ledger.hold(view, &item, bytes.max(kept));
        self.sizes.ledger.set_refusal(view, &item, None);
        false
    }

    /// Gives the room of an object to its served certificates, and the rest to new ones.
    fn refuse_certificates(
        &mut self,
        view: &Index,
        parent: &Parent,
        gateway: Option<&GatewayKey>,
        wanted: BTreeMap<CertificateKey, usize>,
        memory: Memory,
    ) {
        let (item, served) = (
            Item::certificates(parent),
            self.served_certificates(parent, gateway),
        );
        let (ledger, account) = (&self.sizes.ledger, item.account());
        let free = ledger.free(
            &view.tenant_of(item.namespace()),
            account,
            memory.limit(account),
        );
        let guaranteed = ledger.guaranteed(&item);
        let room = guaranteed.max(ledger.held(&item) + free);
        let problem = self.no_room(view, &item, memory);
        let mut ranked: Vec<(bool, usize, CertificateKey)> = wanted
            .into_iter()
            .map(|(key, bytes)| (!served.contains(&key), bytes, key))
            .collect();
        ranked.sort_unstable();
        let (mut granted, mut needed, mut still_served) = (0, None, BTreeSet::new());
        for (is_new, bytes, key) in ranked {
            // All after the first refusal wait too: a served one still needs room for its last version.
            let fits = needed.is_none() && granted + bytes <= room;
            if fits {
                granted += bytes;
            } else {
                needed.get_or_insert(granted + bytes);
                let (problem, is_served) = (problem.clone(), !is_new);
                self.cache
                    .without_room
                    .insert(key.clone(), NoRoom { problem, is_served });
            }
            if fits || !is_new {
                still_served.insert(key);
            }
        }
        self.sizes
            .served_certificates
            .insert(parent.clone(), still_served);
        let held = granted.max(guaranteed);
        let refusal = needed.map(|needed| Refusal {
            rank: Default::default(),
            lacking_bytes: needed - held,
            problem,
        });
        self.sizes.ledger.hold(view, &item, held);
        self.sizes.ledger.set_refusal(view, &item, refusal);
    }

    /// Returns the certificates that shards have for the listeners of an object.
    fn served_certificates(
        &self,
        parent: &Parent,
        gateway: Option<&GatewayKey>,
    ) -> BTreeSet<CertificateKey> {
        if let Some(served) = self.sizes.served_certificates.get(parent) {
            return served.clone();
        }
        let group = gateway.and_then(|key| self.gateways.get(key)?.group(&parent.owner()));
        let keys = group
            .into_iter()
            .flat_map(|group| group.certificates.keys());
        keys.cloned().collect()
    }

    /// Gives a trust bundle its room, and returns what is served. Without room, that is an empty
    /// bundle, because the last version could trust a certificate that is revoked now.
    pub(in crate::translation) fn fit_trust_bundle(
        &mut self,
        view: &Index,
        key: &TrustBundleKey,
        bundle: TrustBundle,
    ) -> TrustBundle {
        let Some(item) = Item::trust_bundle(key) else {
            return bundle;
        };
        let bytes = estimate::of_trust_bundle(&bundle);
        let is_served = self.sizes.ledger.guaranteed(&item) > 0;
        let lacks_room = self
            .lacks_room(view, &item, bytes, &[])
            .filter(|memory| !(is_served && self.may_renew(view, &item, bytes, *memory)));
        // A refused one keeps the room that it has, so that its author can undo the edit.
        let Some(memory) = lacks_room else {
            self.sizes.ledger.hold(view, &item, bytes);
            self.sizes.ledger.set_refusal(view, &item, None);
            return bundle;
        };
        let refusal = Refusal {
            rank: Default::default(),
            lacking_bytes: bytes - self.sizes.ledger.held(&item),
            problem: self.no_room(view, &item, memory),
        };
        self.sizes.ledger.set_refusal(view, &item, Some(refusal));
        TrustBundle::default()
    }

    /// Whether the larger version of served certificates is admitted without free room.
    fn may_renew(&self, view: &Index, item: &Item, bytes: usize, memory: Memory) -> bool {
        memory == Memory::Awaited || self.is_within_twice_the_limit(view, item, bytes, memory)
    }
}

/// Returns the size of each certificate of the served listeners.
fn sizes_of_listeners(group: &ListenerGroup) -> BTreeMap<CertificateKey, usize> {
    let keys = group
        .entries
        .iter()
        .flat_map(|(_, listener)| &listener.certificates);
    keys.filter_map(|key| {
        let certificate = group.certificates.get(key)?;
        Some((key.clone(), estimate::of_certificate(certificate)))
    })
    .collect()
}
