//! Keeps the objects that are derived from Ingresses in the index.
//!
//! ```text
//!   changed inputs of the index --> sites --derive--> objects with another hash --> index --> Dirty
//! ```
//!
//! **Invariants**
//! - All objects of a site change in one update, so they are in one revision.
//! - After any sequence of updates, the index has the objects that one update would give it.
//! - No object of a user is changed or removed.

mod controller_config;
mod derive;
mod report;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use api::{GatewayKey, Kind, Name, ObjectKey};
use operator_index::{Dirty, Index, Multimap};
use operator_objects::Unread;
use operator_objects::spec::Event;

use self::controller_config::ControllerConfig;
use self::derive::{Context, Derived, Documents, Input, NewObjects};
pub use self::report::{Report, version};
pub use self::settings::Settings;
use self::settings::Site;
use crate::finding::{Finding, Verdict};
use crate::names::{gateway_name, spare_gateway_name};

/// A site is not converted while objects of these kinds are unread, because its routes would lose their backends or policies. For an unread
/// Ingress, the index has the stored version.
const PREREQUISITES: [Kind; 11] = [
    Kind::Service,
    Kind::EndpointSlice,
    Kind::Namespace,
    Kind::Tenant,
    Kind::Gateway,
    Kind::ReferenceGrant,
    Kind::BackendTlsPolicy,
    Kind::BackendPolicy,
    Kind::ClientPolicy,
    Kind::SecurityPolicy,
    Kind::TrafficPolicy,
];

/// The Ingresses that an installation serves. The default serves none. Memory: O(derived objects).
#[derive(Debug, Default)]
pub struct Served {
    settings: Settings,
    config: ControllerConfig,
    /// The sites of each Ingress that is served.
    sites: BTreeMap<ObjectKey, Vec<Site>>,
    members: Multimap<Site, ObjectKey>,
    derived: BTreeMap<Arc<Site>, Derived>,
    /// The sites that need each object.
    users: Multimap<ObjectKey, Arc<Site>>,
    readers: Multimap<Input, Arc<Site>>,
    /// Of the derived objects in the index.
    hashes: BTreeMap<ObjectKey, u64>,
    /// The Gateways of users that can replace a derived one, by name.
    successors: Multimap<Name, GatewayKey>,
    /// Sites with unread [`PREREQUISITES`].
    blocked: BTreeSet<Site>,
    /// Sites that the next update converts.
    outdated: BTreeSet<Site>,
}

impl Served {
    /// No Ingresses yet, and the empty index for them.
    pub fn with_index(settings: Settings) -> (Self, Index) {
        let index = Index::with_host_rights(Some(settings.host_rights()));
        (
            Self {
                config: ControllerConfig::new(&settings),
                settings,
                ..Self::default()
            },
            index,
        )
    }

    /// The ConfigMap that the source must read.
    pub fn config_map(&self) -> Option<&ObjectKey> {
        self.settings.config_map.as_ref()
    }

    /// Brings the derived objects up to date, and adds the changed ones to `dirty`. Returns the Ingresses whose reports may have changed.
    ///
    /// Cost: O(paths of the changed hosts); for a Tenant, an IngressClass or the ConfigMap also O(Ingresses).
    pub fn update(&mut self, index: &mut Index, dirty: &mut Dirty) -> BTreeSet<ObjectKey> {
        let mut reported = self.find_outdated(index);
        let (documents, mut released) = (Documents::default(), Vec::new());
        for site in std::mem::take(&mut self.outdated) {
            reported.extend(self.members.of(&site).cloned());
            let (derived, new) = self.derive(index, &site, &documents);
            for (key, (hash, object)) in new {
                self.hashes.insert(key, hash);
                dirty.merge(index.set_last_valid(object));
            }
            released.extend(self.replace(site, derived));
        }
        // Last, because an object passes to another site if its namespace gets another tenant.
        for key in released {
            if self.users.of(&key).next().is_none() && self.hashes.remove(&key).is_some() {
                dirty.merge(index.apply(Event::Delete(key)));
            }
        }
        // These are the derived Gateways themselves.
        index.take_changed_ingress_inputs();
        reported
    }

    /// Makes the sites wait whose prerequisites are unread, and no others. The next update removes their objects, so the caller must
    /// keep their committed entries; see [`Served::waiting`].
    pub fn wait_for(&mut self, index: &mut Index, unread: &Unread) {
        self.find_outdated(index);
        let is_blocked = |namespace: &str, site: &Site| {
            PREREQUISITES
                .iter()
                .any(|kind| unread.has_kind(*kind, namespace))
                || unread.contains(&Kind::Namespace.object("", namespace))
                || unread.contains(&Kind::Gateway.object(namespace, &gateway_name(&site.host)))
        };
        let mut blocked = BTreeSet::new();
        // In a folder, the stored versions stand in for the objects of a broken file.
        if !unread.is_empty() && !unread.any {
            for (ingress, sites) in &self.sites {
                blocked.extend(
                    sites
                        .iter()
                        .filter(|site| is_blocked(&ingress.namespace, site))
                        .cloned(),
                );
            }
        }
        self.outdated
            .extend(blocked.symmetric_difference(&self.blocked).cloned());
        self.blocked = blocked;
    }

    /// Whether any site is not converted, because an input is missing.
    pub fn has_waiting(&self) -> bool {
        !self.blocked.is_empty() || self.config.config.is_none() && !self.sites.is_empty()
    }

    /// The Ingresses that are not converted, and the Gateways that their hosts can have. Cost: O(Ingresses).
    pub fn waiting(&self) -> BTreeSet<ObjectKey> {
        let mut objects = BTreeSet::new();
        for (ingress, sites) in &self.sites {
            for site in sites.iter().filter(|site| self.is_waiting(site)) {
                objects.insert(ingress.clone());
                objects.extend(
                    [gateway_name, spare_gateway_name]
                        .map(|name| Kind::Gateway.object(&ingress.namespace, &name(&site.host))),
                );
            }
        }
        objects
    }

    fn is_waiting(&self, site: &Site) -> bool {
        self.config.config.is_none() || self.blocked.contains(site)
    }

    /// Marks the sites that depend on the changes of the index. Returns Ingresses whose reports may change in any case.
    fn find_outdated(&mut self, index: &mut Index) -> BTreeSet<ObjectKey> {
        let (mut edited, mut moved, mut reported) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        let (mut has_moved_all, mut reports_all) = (false, false);
        for key in index.take_changed_ingress_inputs() {
            match Kind::of(&key) {
                Some(Kind::Ingress) => drop(edited.insert(key)),
                Some(Kind::IngressClass) => (has_moved_all, reports_all) = (true, true),
                Some(Kind::Tenant) => has_moved_all = true,
                Some(Kind::Namespace) => moved.extend(index.ingresses(Some(&key.name)).cloned()),
                Some(Kind::Service) => self.mark_readers(&Input::Service(key)),
                Some(Kind::Gateway) => self.gateway_changed(index, &key),
                _ => {
                    reports_all |= self.config_map() == Some(&key);
                    if self.config.update(&self.settings, index, &key) {
                        self.outdated.extend(self.sites.values().flatten().cloned());
                    }
                }
            }
        }
        moved.extend(index.ingresses(None).take_while(|_| has_moved_all).cloned());
        reported.extend(index.ingresses(None).take_while(|_| reports_all).cloned());
        for key in edited.union(&moved) {
            self.assign_sites(index, key, edited.contains(key));
        }
        reported.append(&mut edited);
        reported
    }

    fn gateway_changed(&mut self, index: &Index, key: &ObjectKey) {
        let (gateway, is_derived) = (
            GatewayKey::new(&key.namespace, &key.name),
            index.is_derived(key),
        );
        if !is_derived {
            self.hashes.remove(key);
        }
        self.successors.set(
            &key.name,
            &gateway,
            !is_derived && index.ingress_host(&gateway).is_some(),
        );
        self.mark_readers(&Input::Gateway(key.name.clone()));
    }

    fn assign_sites(&mut self, index: &Index, key: &ObjectKey, is_edited: bool) {
        let served = index
            .ingress(key)
            .filter(|ingress| self.settings.role(index, ingress).is_some());
        let hosts = served.into_iter().flat_map(|ingress| &ingress.hosts);
        let new = Vec::from_iter(hosts.map(|host| self.settings.site(index, &key.namespace, host)));
        if !is_edited && self.sites.get(key) == Some(&new) {
            return;
        }
        for (sites, is_member) in [
            (self.sites.remove(key).unwrap_or_default(), false),
            (new.clone(), true),
        ] {
            for site in sites {
                self.members.set(&site, key, is_member);
                self.mark_readers(&Input::Host(site.host.clone()));
                self.outdated.insert(site);
            }
        }
        if !new.is_empty() {
            self.sites.insert(key.clone(), new);
        }
    }

    fn mark_readers(&mut self, input: &Input) {
        self.outdated
            .extend(self.readers.of(input).map(|site| Site::clone(site)));
    }

    fn derive(&self, index: &Index, site: &Site, documents: &Documents) -> (Derived, NewObjects) {
        let Some(config) = self
            .config
            .config
            .as_ref()
            .filter(|_| !self.is_waiting(site))
        else {
            return Default::default();
        };
        let context = Context {
            settings: &self.settings,
            config,
            index,
            members: &self.members,
            successors: &self.successors,
            hashes: &self.hashes,
            documents,
        };
        // As in translate, the input of one tenant must not stop the operator.
        catch_unwind(AssertUnwindSafe(|| context.derive(site))).unwrap_or_else(|_| {
            let message = "the conversion failed, so the host is not served until it changes; please report this error";
            let findings = self.members.of(site).map(|ingress| Finding::new(ingress, "spec", Verdict::Refused, message)).collect();
            (Derived { findings, ..Derived::default() }, NewObjects::new())
        })
    }

    /// Stores the result for a site, and returns the objects of the previous one.
    fn replace(&mut self, site: Site, new: Derived) -> Vec<ObjectKey> {
        let site = Arc::new(site);
        let old = self.derived.remove(&site).unwrap_or_default();
        self.link(&site, &old, false);
        if self.members.of(&*site).next().is_some() {
            self.link(&site, &new, true);
            self.derived.insert(site, new);
        }
        old.objects.into_iter().map(|(key, _)| key).collect()
    }

    fn link(&mut self, site: &Arc<Site>, derived: &Derived, is_linked: bool) {
        for (key, _) in &derived.objects {
            self.users.set(key, site, is_linked);
        }
        for input in &derived.inputs {
            self.readers.set(input, site, is_linked);
        }
    }
}
