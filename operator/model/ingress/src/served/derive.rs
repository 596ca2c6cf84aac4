//! Converts the Ingresses of one site.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use api::ingress::DERIVED_GATEWAY_UID;
use api::{GatewayKey, Kind, Name, ObjectKey, Timestamp};
use operator_index::host_names::host_id;
use operator_index::{Index, Multimap};
use operator_objects::Document;
use operator_objects::spec::{Object, ObjectRef};

use super::settings::{AddressNumber, Settings, Site};
use super::stored::{Input, Stored, ingress_document};
use crate::Options;
use crate::catalogue::Scope;
use crate::config::Config;
use crate::finding::{Finding, Findings, Verdict, without_outdated};
use crate::host::{self, Host, Location, with_or_without_www};
use crate::ingress::Ingress;
use crate::names::Naming;
use crate::objects::{self, Generated, Output, PortUse};
use crate::settings::{Annotated, Surroundings};
use crate::values::Parsed;

/// Paths of one site. A change of one of them converts all again.
const SITE_PATHS_MAX: usize = 4096;
/// The age of derived objects that must lose against those of users. It is a valid date.
pub(super) const YOUNGEST: Timestamp = Timestamp(250_000_000_000);

/// What is kept of a conversion.
#[derive(Debug, Default)]
pub(super) struct Derived {
    pub(super) gateway: Option<GatewayKey>,
    /// Each object with its Ingress, sorted by the Ingress. The Gateway is among them also if a user has replaced it.
    pub(super) objects: Vec<(ObjectKey, ObjectKey)>,
    pub(super) findings: Findings,
    /// Each with the key of its BackendPolicy.
    pub(super) ports: Vec<(ObjectKey, PortUse)>,
    pub(super) inputs: Vec<Input>,
}

/// The objects that the index lacks, each with the hash of its content.
pub(super) type NewObjects = BTreeMap<ObjectKey, (u64, Object)>;

/// The parsed Ingresses with several hosts, for one update.
pub(super) type Documents = RefCell<BTreeMap<ObjectKey, Rc<Document>>>;

#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) settings: &'a Settings,
    pub(super) config: &'a Config,
    pub(super) options: &'a Options,
    pub(super) index: &'a Index,
    pub(super) ingresses_by_site: &'a Multimap<Site, ObjectKey>,
    pub(super) successors: &'a Multimap<Name, GatewayKey>,
    pub(super) hashes: &'a BTreeMap<ObjectKey, u64>,
    pub(super) documents: &'a Documents,
}

impl Context<'_> {
    pub(super) fn derive(self, site: &Site) -> (Derived, NewObjects) {
        let inputs = RefCell::new(BTreeSet::from([Input::Gateway(
            self.options.gateway_name(&site.host).as_str().into(),
        )]));
        let stores = Stored {
            index: self.index,
            inputs: &inputs,
        };
        let services = stores.services();
        let around = Surroundings {
            config: self.config,
            options: self.options,
            services: &services,
            stores: &stores,
        };
        let mut findings = Findings::new();
        let own = self.documents_of(site);
        let mut ingresses = self.read(&site.host, &own, around, &mut findings);
        let mut neighbours = Vec::new();
        for (host, namespace) in other_hosts(&site.host, &ingresses) {
            inputs.borrow_mut().insert(Input::Host(host.clone()));
            neighbours.extend(
                self.trusted_site(&namespace, &host, site.address)
                    .map(|other| (host, self.documents_of(&other))),
            );
        }
        for (host, documents) in &neighbours {
            ingresses.extend(self.read(host, documents, around, &mut Findings::new()));
        }
        let (mut derived, new) = self.generate(site, &ingresses, &mut findings);
        let members = BTreeSet::from_iter(self.ingresses_by_site.of(site));
        findings.retain(|finding| members.contains(&finding.object));
        derived.findings = without_outdated(findings);
        derived.inputs = Vec::from_iter(inputs.take());
        (derived, new)
    }

    fn documents_of(self, site: &Site) -> Vec<Rc<Document>> {
        let parse = |key: &ObjectKey| {
            if let Some(known) = self.documents.borrow().get(key) {
                return Some(Rc::clone(known));
            }
            let ingress = self.index.ingress_or_its_parts(key)?;
            let parsed = Rc::new(ingress_document(self.index, key)?);
            if ingress.hosts.len() > 1 {
                self.documents
                    .borrow_mut()
                    .insert(key.clone(), Rc::clone(&parsed));
            }
            Some(parsed)
        };
        self.ingresses_by_site.of(site).filter_map(parse).collect()
    }

    /// The parts of Ingresses for one host, the oldest first.
    fn read<'d>(
        self,
        host: &str,
        documents: &'d [Rc<Document>],
        around: Surroundings<'_>,
        findings: &mut Findings,
    ) -> Vec<Annotated<'d>> {
        let mut all = Vec::from_iter(
            documents
                .iter()
                .filter_map(|one| Ingress::read(one, Some(host), around.services, findings)),
        );
        all.sort_by(|a, b| a.seniority().cmp(&b.seniority()));
        let mut paths = 0;
        let fitting = all.into_iter().filter_map(|ingress| {
            let own: usize = ingress.hosts.values().map(Vec::len).sum();
            let mut one = Annotated::read(ingress, around, findings);
            if self.index.ingress(&one.ingress.key).is_none() {
                one.refused = if own == 0 { Scope::Host } else { Scope::Paths };
            }
            if paths + own.max(1) <= SITE_PATHS_MAX {
                paths += own.max(1);
                return Some(one);
            }
            let (verdict, effect) = match one.restricts() {
                true => (Verdict::Refused, "it answers 500"),
                false => (Verdict::Omitted, "older Ingresses get these requests"),
            };
            let message = format!("the host {host:?} has more than {SITE_PATHS_MAX} paths, so {effect}; use another host");
            findings.insert(one.ingress.finding("spec.rules", verdict, &message));
            one.refused = Scope::Host;
            (verdict == Verdict::Refused).then_some(one)
        });
        fitting.collect()
    }

    /// The site with a host on which an Ingress in `namespace` may rely. An Ingress of a stranger must not become its authorizer.
    fn trusted_site(self, namespace: &str, host: &str, class: AddressNumber) -> Option<Site> {
        let of_platform = self
            .settings
            .authorizers
            .iter()
            .map(|service| service.namespace.as_str());
        let mut sites = of_platform
            .chain([namespace])
            .map(|namespace| Site::of(self.index, namespace, host, class));
        sites.find(|site| self.ingresses_by_site.of(site).next().is_some())
    }

    fn generate(
        self,
        site: &Site,
        ingresses: &[Annotated<'_>],
        findings: &mut Findings,
    ) -> (Derived, NewObjects) {
        let hosts = host::gather(ingresses, self.config, self.options, findings);
        let Some(mut host) = hosts.into_iter().find(|host| host.name == site.host) else {
            return Default::default();
        };
        let successor = self.successor(site);
        let gateway = successor.clone().unwrap_or_else(|| self.own_gateway(&host));
        host.namespace = &gateway.namespace;
        if successor.is_some() {
            self.require_client_validation(&mut host, &gateway, findings);
        }
        let (mut new, naming) = (
            NewObjects::new(),
            Naming::Derived {
                gateway: &gateway.name,
            },
        );
        let validate =
            &mut |one: &Generated| self.decode_if_changed(one, successor.is_some(), &mut new);
        let hosts = [host];
        let (objects, mut grants) = objects::generate(
            &hosts,
            self.config,
            self.options,
            Output::new(naming, validate),
            findings,
        );
        grants.retain(|grant| self.is_approved(&grant.document, successor.as_ref()));
        let (mut derived, mut kept) = (Derived::default(), NewObjects::new());
        for one in objects.into_iter().chain(grants) {
            let key = one.document.key();
            let is_replaced = successor.is_some() && Kind::of(&key) == Some(Kind::Gateway);
            if !is_replaced
                && let Err(error) = self.decode_if_changed(&one, successor.is_some(), &mut new)
            {
                findings.insert(Finding::new(
                    &one.ingress,
                    "spec",
                    Verdict::Refused,
                    &format!("{error}. The host {:?} is not served", site.host),
                ));
                return Default::default();
            }
            kept.extend(new.remove_entry(&key));
            derived.objects.push((key, one.ingress));
        }
        for port in objects::port_uses(&hosts, findings) {
            let policy = port.policy_key();
            derived.objects.push((policy.clone(), port.main.clone()));
            derived.ports.push((policy, port));
        }
        derived.objects.sort_by(|(_, a), (_, b)| a.cmp(b));
        derived.objects.shrink_to_fit();
        derived.ports.shrink_to_fit();
        derived.gateway = Some(gateway);
        (derived, kept)
    }

    /// The Gateway of a user that has replaced the derived one.
    fn successor(self, site: &Site) -> Option<GatewayKey> {
        let namesakes = self
            .successors
            .of(&Name::from(self.options.gateway_name(&site.host).as_str()));
        let own = namesakes.filter(|key| {
            // On another address, it would show the Ingresses to other clients.
            let gateway = self.index.gateway(key);
            gateway.is_some_and(|gateway| gateway.class_name == self.options.gateway_class)
                && Site::of(self.index, &key.namespace, &site.host, site.address) == *site
        });
        own.min_by_key(|key| {
            self.index
                .gateway(key)
                .map(|gateway| gateway.meta.created_at)
        })
        .cloned()
    }

    fn own_gateway(self, host: &Host<'_>) -> GatewayKey {
        let usual = GatewayKey::new(host.namespace, &self.options.gateway_name(host.name));
        match self.index.gateway(&usual) {
            Some(other) if other.meta.uid != DERIVED_GATEWAY_UID => {
                GatewayKey::new(host.namespace, &host_id(&usual.name))
            }
            _ => usual,
        }
    }

    /// Client certificates are a setting of the Gateway, so a successor could remove the restriction of an Ingress.
    fn require_client_validation(
        self,
        host: &mut Host<'_>,
        successor: &GatewayKey,
        findings: &mut Findings,
    ) {
        let Some(wanted) = host.client_validation else {
            return;
        };
        let (namespace, name) = (
            wanted.authority.namespace.as_str(),
            wanted.authority.name.as_str(),
        );
        let is_same = |ca: &ObjectRef| {
            ca.name == name && ca.namespace.as_deref().unwrap_or(&successor.namespace) == namespace
        };
        let validation = self
            .index
            .gateway(successor)
            .and_then(|gateway| gateway.tls.validation(443));
        if validation.is_none_or(|(found, _)| {
            found.allows_insecure && wanted.is_in_handshake || !found.ca_refs.iter().all(is_same)
        }) {
            let message = format!(
                "Gateway {successor} has the listeners of this host; its spec.tls.frontend must require certificates of {namespace}/{name} on port 443. The host answers 500"
            );
            findings.extend(host.ingresses.iter().map(|one| {
                one.ingress
                    .finding("auth-tls-secret", Verdict::Refused, &message)
            }));
            host.locations = vec![Location::refusing_all(host.owner())];
        }
    }

    /// An Ingress can name any Service as its authorizer, and each tenant can write the successor of a shared host. Each other target
    /// belongs to an Ingress of the site.
    fn is_approved(self, grant: &Document, successor: Option<&GatewayKey>) -> bool {
        let spec = &grant.object["spec"];
        let (from, name) = (
            &spec["from"][0],
            spec["to"][0]["name"].as_str().unwrap_or_default(),
        );
        if let Some(successor) = successor.filter(|_| from["kind"] == Kind::Gateway.name()) {
            return self.index.tenant_of(&successor.namespace)
                == self.index.tenant_of(&grant.namespace)
                || self
                    .settings
                    .default_certificate
                    .iter()
                    .chain(&self.settings.client_authorities)
                    .any(|secret| *secret == Kind::Secret.object(&grant.namespace, name));
        }
        // The conversion has refused the other Secrets with passwords.
        from["kind"] != Kind::SecurityPolicy.name()
            || spec["to"][0]["kind"] == Kind::Secret.name()
            || self
                .settings
                .authorizers
                .iter()
                .chain(
                    self.settings
                        .firewall
                        .iter()
                        .map(|firewall| &firewall.service),
                )
                .any(|service| *service == Kind::Service.object(&grant.namespace, name))
    }

    /// Decoding is most of the cost, and a change leaves most objects as they are.
    fn decode_if_changed(
        self,
        one: &Generated,
        has_successor: bool,
        new: &mut NewObjects,
    ) -> Parsed<()> {
        let (key, (uid, created_at)) = (one.document.key(), self.identity(one, has_successor));
        let mut hasher = DefaultHasher::new();
        (&one.document.object["spec"], &uid, created_at).hash(&mut hasher);
        let hash = hasher.finish();
        if self.hashes.get(&key) == Some(&hash) {
            new.remove(&key);
        } else if new.get(&key).is_none_or(|(known, _)| *known != hash) {
            new.insert(key, (hash, with_identity(one.decode()?, uid, created_at)));
        }
        Ok(())
    }

    /// The uid and the age of an object.
    fn identity(
        self,
        Generated { ingress, document }: &Generated,
        has_successor: bool,
    ) -> (String, Timestamp) {
        let meta = self
            .index
            .ingress_or_its_parts(ingress)
            .map(|ingress| &ingress.meta);
        let (uid, created_at) = meta
            .map(|meta| (meta.uid.clone(), meta.created_at))
            .unwrap_or_default();
        match Kind::named(&document.group, &document.kind) {
            Some(Kind::Gateway) => (DERIVED_GATEWAY_UID.into(), created_at),
            Some(Kind::ClientPolicy | Kind::ReferenceGrant) => (String::new(), YOUNGEST),
            // The Ingresses of a host depend on each other, so the user's routes must serve it while they are deleted one by one.
            Some(kind) if has_successor && kind.route().is_some() => (uid, YOUNGEST),
            _ => (uid, created_at),
        }
    }
}

pub(super) fn with_identity(mut object: Object, uid: String, created_at: Timestamp) -> Object {
    let meta = object.meta_mut();
    // The generation is below that of each real object, and the Ingress is the stored version.
    (meta.uid, meta.created_at, meta.generation, meta.stored.0) = (uid, created_at, 0, None);
    object
}

/// The hosts that annotations name, each with the namespace of an Ingress that names it.
fn other_hosts(own: &str, ingresses: &[Annotated<'_>]) -> BTreeMap<String, String> {
    let mut hosts = BTreeMap::new();
    for one in ingresses {
        let authorizer = one
            .paths
            .security
            .authorizer
            .as_ref()
            .and_then(|authorizer| authorizer.host.clone());
        let www = one.host.redirects_www.then(|| with_or_without_www(own));
        for host in one
            .host
            .aliases
            .iter()
            .cloned()
            .chain(authorizer)
            .chain(www)
        {
            hosts
                .entry(host)
                .or_insert_with(|| one.namespace().to_owned());
        }
    }
    if let Some(first) = ingresses.first()
        && ingresses
            .iter()
            .all(|one| one.ingress.listed_secret(own).is_none())
    {
        hosts.extend(
            host::wildcard_above(own).map(|wildcard| (wildcard, first.namespace().to_owned())),
        );
    }
    hosts.remove(own);
    hosts
}
