//! Keeps the objects that are derived from Ingresses in the index.
//!
//! ```text
//!   changed inputs of the index --> sites --derive--> objects with another hash --> index --> Dirty
//! ```
//!
//! A *site* is the Ingresses of one tenant for one host on one address. A *derived* object exists only in the operator. A *successor* is the Gateway of a
//! user, usually from `shardway migrate`, that replaces the derived one.
//!
//! **Invariants**
//! - All objects of a site change in one update, so they are in one revision.
//! - After any sequence of updates, the index has the objects that one update would give it.
//! - No object of a user is changed or removed.
//! - The routes of an Ingress attach only to a Gateway with the address of its class.

mod addresses;
mod chart_values;
mod controller_config;
mod copies;
mod derive;
mod manifests;
mod ports;
mod report;
mod settings;
mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use api::{GatewayKey, Kind, Name, ObjectKey};
use api_snapshot::Level;
use operator_index::{Dirty, Index, Multimap, Parallel};
use operator_objects::Unread;
use operator_objects::spec::Event;

use self::addresses::Addresses;
pub use self::chart_values::class_name_for;
use self::derive::{Context, Derived, Documents, NewObjects};
pub use self::report::{Report, version};
use self::settings::Site;
pub use self::settings::{ClassSettings, Settings};
use self::stored::Input;
use crate::finding::{Finding, Findings, Verdict};
use crate::stores::{MAP_ANNOTATIONS, config_maps_of};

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

/// Sites whose new objects are in memory together.
const SITES_PER_ROUND: usize = 256;
/// Fewer sites do not pay for a thread.
const SITES_PER_THREAD: usize = 64;

/// A host of an Ingress whose conversion waits.
pub struct WaitingHost<'a> {
    /// The Ingress.
    pub ingress: &'a ObjectKey,
    /// Empty for the rules without a host.
    pub host: &'a str,
    /// The IngressClass, if it has its own address.
    pub separate_class: Option<&'a str>,
    /// The GatewayClass with its address.
    pub gateway_class: &'a str,
}

/// The Ingresses that an installation serves. The default serves none. Memory: O(derived objects).
#[derive(Debug, Default)]
pub struct Served {
    addresses: Addresses,
    parallel: Option<Parallel>,
    /// The sites of each Ingress that is served.
    sites: BTreeMap<ObjectKey, Vec<Site>>,
    ingresses_by_site: Multimap<Site, ObjectKey>,
    /// The ConfigMaps that the annotations of a served Ingress name. Most have none.
    config_maps: BTreeMap<ObjectKey, Vec<ObjectKey>>,
    /// Whether `config_maps` has other names than the source knows.
    has_new_names: bool,
    derived: BTreeMap<Arc<Site>, Derived>,
    /// The sites that need each object.
    sites_by_object: Multimap<ObjectKey, Arc<Site>>,
    sites_by_input: Multimap<Input, Arc<Site>>,
    /// By the key of the BackendPolicy.
    findings_by_port: BTreeMap<ObjectKey, Findings>,
    /// A hash of the content of each derived object in the index, except BackendPolicies.
    hashes: BTreeMap<ObjectKey, u64>,
    /// The Gateways of users that can replace a derived one, by name.
    successors: Multimap<Name, GatewayKey>,
    /// Sites with unread [`PREREQUISITES`].
    blocked: BTreeSet<Site>,
    /// Whether the format level has no policies. Then all sites wait.
    is_level_too_low: bool,
    /// The format level that the derived objects can need.
    level: Level,
    wanted_level: Option<Level>,
    /// Sites that the next update converts.
    outdated: BTreeSet<Site>,
}

impl Served {
    /// No Ingresses yet, and the empty index for them.
    pub fn with_empty_index(settings: Settings) -> (Self, Index) {
        let index = Index::with_host_rights(Some(settings.host_rights()));
        (
            Self {
                addresses: Addresses::new(settings),
                ..Self::default()
            },
            index,
        )
    }

    /// Lets a large update convert its hosts in parallel. The result is the same.
    pub fn set_parallel(&mut self, parallel: Parallel) {
        self.parallel = Some(parallel);
    }

    /// Sets the format level that the platform asks for. The level can fall only after no derived object needs it.
    pub fn set_wanted_level(&mut self, level: Option<Level>) {
        self.wanted_level = level;
    }

    /// All ConfigMaps that the source must read.
    pub fn named_objects(&self) -> impl Iterator<Item = &ObjectKey> {
        let of_controllers = self.addresses.iter().flat_map(|address| {
            let named = address.settings.config_map.iter();
            named.chain(address.config.header_maps())
        });
        of_controllers.chain(self.config_maps.values().flatten())
    }

    /// Whether [`Served::named_objects`] has changed since the last call.
    pub fn take_named_objects_changed(&mut self) -> bool {
        self.addresses.take_new_names() | std::mem::take(&mut self.has_new_names)
    }

    /// Brings the derived objects up to date, and adds the changed ones to `dirty`. Returns the Ingresses whose reports may have changed.
    ///
    /// Cost: O(paths of the changed hosts); for a Tenant, an IngressClass or the ConfigMap also O(Ingresses).
    pub fn update(&mut self, index: &mut Index, dirty: &mut Dirty) -> BTreeSet<ObjectKey> {
        let mut reported = self.apply_changed_inputs(index);
        let level = self.wanted_level.unwrap_or(Level::MAX).min(index.level());
        if std::mem::replace(&mut self.level, level) != level {
            self.outdated.extend(self.sites.values().flatten().cloned());
        }
        let (mut released, mut ports) = (Vec::new(), BTreeSet::new());
        for sites in Vec::from_iter(std::mem::take(&mut self.outdated)).chunks(SITES_PER_ROUND) {
            let results = self.derive_all(index, sites);
            for (site, (derived, new)) in sites.iter().cloned().zip(results) {
                reported.extend(self.ingresses_by_site.of(&site).cloned());
                for (key, (hash, object)) in new {
                    self.hashes.insert(key, hash);
                    dirty.merge(index.set_last_valid(object));
                }
                let old_ports = self.derived.get(&site).map_or(&[][..], |old| &old.ports);
                if old_ports != derived.ports {
                    ports.extend(
                        old_ports
                            .iter()
                            .chain(&derived.ports)
                            .map(|(policy, _)| policy.clone()),
                    );
                }
                released.extend(self.replace(site, derived));
            }
        }
        for policy in ports {
            reported.extend(self.update_port(policy, index, dirty));
        }
        // Last, because an object passes to another site if its namespace gets another tenant.
        for key in released {
            if self.sites_by_object.of(&key).next().is_none() && self.hashes.remove(&key).is_some()
            {
                dirty.merge(index.apply(Event::Delete(key)));
            }
        }
        // The index has noted the derived Gateways as changed inputs. They must not cause another conversion.
        index.take_changed_ingress_inputs();
        reported
    }

    /// Decides which sites wait, for unread prerequisites or for the format level. The next update removes their objects, so the caller must
    /// keep their committed entries; see [`Served::waiting`].
    pub fn wait_for(&mut self, index: &mut Index, unread: &Unread) {
        self.apply_changed_inputs(index);
        let is_blocked = |namespace: &str, site: &Site| {
            let gateway = self.addresses.of(site.address).gateway_name(&site.host);
            PREREQUISITES
                .iter()
                .any(|kind| unread.has_kind(*kind, namespace))
                || unread.contains(&Kind::Namespace.object("", namespace))
                || unread.contains(&Kind::Gateway.object(namespace, &gateway))
        };
        let mut blocked = BTreeSet::new();
        // In a folder, the stored versions stand in for the objects of a broken file.
        if !unread.is_empty() && !unread.any {
            for (ingress, sites) in &self.sites {
                let lacks_map = self
                    .config_maps
                    .get(ingress)
                    .is_some_and(|maps| maps.iter().any(|map| unread.contains(map)));
                blocked.extend(
                    sites
                        .iter()
                        .filter(|site| lacks_map || is_blocked(&ingress.namespace, site))
                        .cloned(),
                );
            }
        }
        self.outdated
            .extend(blocked.symmetric_difference(&self.blocked).cloned());
        self.blocked = blocked;
        if self.is_level_too_low != (index.level() < Level::POLICIES) {
            self.is_level_too_low ^= true;
            self.outdated.extend(self.sites.values().flatten().cloned());
        }
        let mut waiting = BTreeMap::<_, BTreeSet<_>>::new();
        for WaitingHost { ingress, host, .. } in self.waiting() {
            let hosts = waiting.entry(ingress.namespace.clone()).or_default();
            hosts.insert(host.to_owned());
        }
        index.set_waiting_hosts(waiting);
    }

    /// A served Ingress, if this format level is too low for it.
    pub fn ingress_above(&self, level: Level) -> Option<&ObjectKey> {
        self.sites
            .keys()
            .next()
            .filter(|_| level < self.level.min(Level::NGINX_HEADERS).max(Level::POLICIES))
    }

    /// Whether any site is not converted, because an input is missing.
    pub fn has_waiting(&self) -> bool {
        let mut addresses = self.addresses.iter();
        let lacks_config = addresses.any(|address| address.config.current.is_none());
        !self.blocked.is_empty()
            || (self.is_level_too_low || lacks_config)
                && self
                    .sites
                    .values()
                    .flatten()
                    .any(|site| self.is_waiting(site))
    }

    /// The Ingresses that are not converted, once with each of their hosts. Cost, if there are any: O(Ingresses).
    pub fn waiting(&self) -> impl Iterator<Item = WaitingHost<'_>> {
        let all = self
            .has_waiting()
            .then_some(&self.sites)
            .into_iter()
            .flatten();
        all.flat_map(|(ingress, sites)| sites.iter().map(move |site| (ingress, site)))
            .filter(|(_, site)| self.is_waiting(site))
            .map(|(ingress, site)| WaitingHost {
                ingress,
                host: &site.host,
                separate_class: self.addresses.of(site.address).class.as_deref(),
                gateway_class: &self.addresses.of(site.address).settings.gateway_class,
            })
    }

    fn is_waiting(&self, site: &Site) -> bool {
        self.addresses.of(site.address).config.current.is_none()
            || self.is_level_too_low
            || self.blocked.contains(site)
    }

    /// Marks the sites that depend on the changes of the index. Returns Ingresses whose reports may change in any case.
    fn apply_changed_inputs(&mut self, index: &mut Index) -> BTreeSet<ObjectKey> {
        let (mut edited, mut moved, mut reported) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        let (mut has_moved_all, mut has_changed_namespace, mut reports_all) = (false, false, false);
        for key in index.take_changed_ingress_inputs() {
            match Kind::of(&key) {
                Some(Kind::Ingress) => drop(edited.insert(key)),
                Some(Kind::IngressClass) => (has_moved_all, reports_all) = (true, true),
                Some(Kind::Tenant) => has_moved_all = true,
                Some(Kind::Namespace) => {
                    has_changed_namespace = true;
                    moved.extend(index.ingresses(Some(&key.name)).cloned());
                }
                Some(Kind::Service | Kind::Secret) => self.mark_readers(&Input::Object(key)),
                Some(Kind::Gateway) => self.gateway_changed(index, &key),
                _ => {
                    self.mark_readers(&Input::Object(key.clone()));
                    reports_all |= self.is_config(&key);
                    for class in self.addresses.update(index, &key) {
                        let sites = self.sites.values().flatten();
                        self.outdated
                            .extend(sites.filter(|site| site.address == class).cloned());
                    }
                }
            }
        }
        if has_moved_all {
            moved.extend(index.ingresses(None).cloned());
        }
        if reports_all {
            reported.extend(index.ingresses(None).cloned());
        }
        if has_moved_all || has_changed_namespace {
            moved.extend(
                index
                    .rejections()
                    .filter(|one| one.ingress.is_some())
                    .map(|one| one.key.clone()),
            );
        }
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
            !is_derived && index.gateway_with_host_rights(&gateway).is_some(),
        );
        self.mark_readers(&Input::Gateway(key.name.clone()));
    }

    fn assign_sites(&mut self, index: &Index, key: &ObjectKey, is_edited: bool) {
        let (ingress, settings) = (index.ingress_or_its_parts(key), self.addresses.settings());
        let role = ingress.and_then(|ingress| settings.role(index, ingress.class.as_deref()));
        let served = ingress.filter(|_| role.is_some());
        let class = role.and_then(|(_, class)| class);
        let with_maps = served.filter(|ingress| {
            MAP_ANNOTATIONS
                .iter()
                .any(|name| ingress.content.contains(name))
        });
        let maps = with_maps.and_then(|ingress| {
            Some(config_maps_of(
                &key.namespace,
                &serde_json::from_str(&ingress.content).ok()?,
            ))
        });
        self.has_new_names |= self.config_maps.remove(key) != maps;
        self.config_maps
            .extend(maps.map(|maps| (key.clone(), maps)));
        let hosts = served.into_iter().flat_map(|ingress| &ingress.hosts);
        let new = Vec::from_iter(hosts.map(|host| Site::of(index, &key.namespace, host, class)));
        if !is_edited && self.sites.get(key) == Some(&new) {
            return;
        }
        for (sites, is_member) in [
            (self.sites.remove(key).unwrap_or_default(), false),
            (new.clone(), true),
        ] {
            for site in sites {
                self.ingresses_by_site.set(&site, key, is_member);
                // The edits of a stranger must not cause work for all users of a common authorizer.
                let is_trusted = |service: &ObjectKey| {
                    Site::of(index, &service.namespace, &site.host, site.address) == site
                };
                let concerns_all = !is_edited
                    || site.tenant.is_none()
                    || settings.authorizers.iter().any(is_trusted);
                let readers = self.sites_by_input.of(&Input::Host(site.host.clone()));
                let concerned = readers.filter(|reader| {
                    concerns_all || reader.tenant.is_none() || reader.tenant == site.tenant
                });
                self.outdated
                    .extend(concerned.map(|reader| Site::clone(reader)));
                self.outdated.insert(site);
            }
        }
        if !new.is_empty() {
            self.sites.insert(key.clone(), new);
        }
    }

    fn mark_readers(&mut self, input: &Input) {
        self.outdated
            .extend(self.sites_by_input.of(input).map(|site| Site::clone(site)));
    }

    /// The conversion is a third of a cold start, and sites are independent. So many of them get threads.
    fn derive_all(&self, index: &Index, sites: &[Site]) -> Vec<(Derived, NewObjects)> {
        let derive = |part: &[Site]| {
            let documents = Documents::default();
            Vec::from_iter(part.iter().map(|site| self.derive(index, site, &documents)))
        };
        let Some(run) = self.parallel.filter(|_| sites.len() > SITES_PER_THREAD) else {
            return derive(sites);
        };
        let parts = Vec::from_iter(
            sites
                .chunks(SITES_PER_THREAD)
                .map(|part| (part, std::sync::OnceLock::new())),
        );
        run(parts.len(), &|number| {
            let (part, result) = &parts[number];
            result.get_or_init(|| derive(part));
        });
        parts
            .into_iter()
            .flat_map(|(part, result)| result.into_inner().unwrap_or_else(|| derive(part)))
            .collect()
    }

    fn derive(&self, index: &Index, site: &Site, documents: &Documents) -> (Derived, NewObjects) {
        let address = self.addresses.of(site.address);
        let Some(config) = address
            .config
            .current
            .as_ref()
            .filter(|_| !self.is_waiting(site))
        else {
            return Default::default();
        };
        let context = Context {
            settings: &address.settings,
            config,
            options: &address.options(self.level),
            index,
            ingresses_by_site: &self.ingresses_by_site,
            successors: &self.successors,
            hashes: &self.hashes,
            documents,
        };
        // As in translate, the input of one tenant must not stop the operator.
        catch_unwind(AssertUnwindSafe(|| context.derive(site))).unwrap_or_else(|_| {
            let message = "the conversion failed, so the host is not served until it changes; please report this error";
            let findings: Findings = self.ingresses_by_site.of(site).map(|ingress| Finding::new(ingress, "spec", Verdict::Refused, message)).collect();
            (Derived { findings, ..Derived::default() }, NewObjects::new())
        })
    }

    /// Stores the result for a site, and returns the objects of the previous one.
    fn replace(&mut self, site: Site, new: Derived) -> Vec<ObjectKey> {
        let site = Arc::new(site);
        let old = self.derived.remove(&site).unwrap_or_default();
        self.link(&site, &old, false);
        if self.ingresses_by_site.of(&*site).next().is_some() {
            self.link(&site, &new, true);
            self.derived.insert(site, new);
        }
        old.objects.into_iter().map(|(key, _)| key).collect()
    }

    fn link(&mut self, site: &Arc<Site>, derived: &Derived, is_linked: bool) {
        for (key, _) in &derived.objects {
            self.sites_by_object.set(key, site, is_linked);
        }
        for input in &derived.inputs {
            self.sites_by_input.set(input, site, is_linked);
        }
    }
}
