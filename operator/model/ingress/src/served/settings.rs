//! Which Ingresses an installation serves, and what they may do.

use api::ingress::for_class;
use api::{ObjectKey, TenantId};
use api_snapshot::Level;
use operator_index::{HostRights, Index};
use operator_objects::spec::IngressClass;

use crate::{Firewall, Options};

/// The decisions of the platform.
#[derive(Debug, Clone, Default)]
#[allow(clippy::struct_excessive_bools)] // each is a flag of the operator
pub struct Settings {
    /// The class with the shared address.
    pub gateway_class: String,
    /// Classes of other controllers that are served too. Their IngressClasses need not exist.
    pub adopted_classes: Vec<String>,
    /// Whether Ingresses without a class are adopted.
    pub adopts_classless: bool,
    /// Whether adopted Ingresses get `status.loadBalancer`.
    pub writes_status: bool,
    /// Whether all namespaces can add paths to a host that no Tenant owns, and have rules without a host.
    pub shared_hosts: bool,
    /// The ConfigMap of ingress-nginx. Without one, its defaults apply.
    pub config_map: Option<ObjectKey>,
    /// The Secret for hosts without a certificate of their own.
    pub default_certificate: Option<ObjectKey>,
    /// Services that each Ingress can use in `auth-url`.
    pub authorizers: Vec<ObjectKey>,
    /// Secrets that each Ingress can use in `auth-tls-secret`.
    pub client_authorities: Vec<ObjectKey>,
    /// Secrets that each Ingress can use in `auth-secret`.
    pub password_secrets: Vec<ObjectKey>,
    /// It replaces ModSecurity.
    pub firewall: Option<Firewall>,
    /// Whether `ssl-passthrough` has no effect.
    pub ignores_passthrough: bool,
    /// See [`Options::is_exact`].
    pub is_exact: bool,
    /// For `up` and `check`: all classes are served, rules need no host, and the ConfigMap is found by its name.
    pub is_local: bool,
    /// The IngressClasses with their own addresses. They are served without `adopted_classes`.
    pub classes: Vec<ClassSettings>,
    /// A class of this installation whose IngressClass the index can lack.
    pub own_class: Option<String>,
    /// Whether all `adopted_classes` are meant to have the same clients.
    pub wants_one_address: bool,
}

/// An IngressClass with its own address. These settings replace those of the installation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClassSettings {
    /// Its name, which is a DNS label.
    pub name: String,
    /// Further IngressClasses on this address.
    pub aliases: Vec<String>,
    /// Whether the Ingresses without a class are on this address.
    pub adopts_classless: bool,
    /// Whether its adopted Ingresses get `status.loadBalancer`, whatever the installation says.
    pub writes_status: bool,
    /// See [`Settings::config_map`].
    pub config_map: Option<ObjectKey>,
    /// See [`Settings::default_certificate`].
    pub default_certificate: Option<ObjectKey>,
    /// See [`Settings::ignores_passthrough`].
    pub ignores_passthrough: bool,
}

/// A position in [`Settings::classes`]. `None` stands for the shared address.
pub(super) type AddressNumber = Option<u8>;

impl ClassSettings {
    /// Its name and its aliases.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let all = std::iter::once(&self.name).chain(&self.aliases);
        all.map(String::as_str)
    }
}

/// Why an Ingress is served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Own,
    Adopted,
}

/// The Ingresses that are converted together: those of one tenant for one host on one address. So no tenant can change the objects of another one. If
/// several sites have one host, translate decides which Gateway gets the name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Site {
    pub(super) host: String,
    /// `None` if all tenants share the host.
    pub(super) tenant: Option<TenantId>,
    pub(super) address: AddressNumber,
}

impl Site {
    pub(super) fn of(index: &Index, namespace: &str, host: &str, address: AddressNumber) -> Self {
        Self {
            address,
            host: host.to_owned(),
            tenant: (!index.is_shared_host(host)).then(|| index.tenant_of(namespace)),
        }
    }
}

impl Settings {
    /// The settings for the manifests of a developer.
    pub fn local() -> Self {
        Self {
            gateway_class: api::ingress::GATEWAY_CLASS.into(),
            is_local: true,
            ..Self::default()
        }
    }

    /// Whether classes of other controllers are named, so that the remaining ones are not served.
    pub fn chooses_classes(&self) -> bool {
        self.adopts_classless || !self.adopted_classes.is_empty() || !self.classes.is_empty()
    }

    /// The entry of `classes` for an IngressClass, or for Ingresses without one.
    pub fn separate_class(&self, name: Option<&str>) -> Option<&ClassSettings> {
        self.classes.get(usize::from(self.address_of(name)?))
    }

    /// The adopted classes on the shared address, if there are several and that may be a mistake.
    /// With ingress-nginx, each of them can have had other clients.
    pub fn merged_classes(&self) -> Vec<&str> {
        let adopted = self.adopted_classes.iter().map(String::as_str);
        let mut merged: Vec<&str> = adopted
            .filter(|name| self.address_of(Some(name)).is_none())
            .collect();
        merged.sort_unstable();
        merged.dedup();
        if merged.len() < 2 || self.wants_one_address {
            merged.clear();
        }
        merged
    }

    /// The settings for the Ingresses of one of the `classes`.
    #[must_use]
    pub fn of_class(&self, class: &ClassSettings) -> Self {
        Self {
            gateway_class: for_class(&self.gateway_class, Some(&class.name)),
            writes_status: self.writes_status || class.writes_status,
            config_map: class.config_map.clone(),
            default_certificate: class.default_certificate.clone(),
            ignores_passthrough: class.ignores_passthrough,
            classes: Vec::new(),
            ..self.clone()
        }
    }

    /// The options for one site. `separate_class` is the one whose settings these are.
    pub(super) fn options(&self, separate_class: Option<&str>, level: Level) -> Options {
        let default_certificate = self.default_certificate.as_ref();
        Options {
            gateway_class: self.gateway_class.clone(),
            separate_class: separate_class.map(str::to_owned),
            // A site has only the namespaces that may share its host.
            shared_hosts: true,
            default_certificate: default_certificate
                .map(|secret| (secret.namespace.to_string(), secret.name.to_string())),
            ignores_passthrough: self.ignores_passthrough,
            client_authorities: (!self.is_local).then(|| self.client_authorities.clone()),
            password_secrets: (!self.is_local).then(|| self.password_secrets.clone()),
            firewall: self.firewall.clone(),
            is_exact: self.is_exact,
            has_all_services: true,
            level,
        }
    }

    pub(super) fn host_rights(&self) -> HostRights {
        let separate_classes = self.classes.iter().map(|class| {
            let gateway_class = for_class(&self.gateway_class, Some(&class.name));
            (gateway_class, class.name.clone())
        });
        HostRights {
            class: self.gateway_class.clone(),
            separate_classes: separate_classes.collect(),
            can_catch_all: self.shared_hosts || self.is_local,
            shares_hosts: self.shared_hosts,
        }
    }

    /// Why and where the Ingresses that name a class are served. `None` for those of another
    /// controller.
    pub(super) fn role(&self, index: &Index, name: Option<&str>) -> Option<(Role, AddressNumber)> {
        let is_its =
            |class: &IngressClass| name.map_or(class.is_default, |name| class.meta.name == name);
        let mut classes = index.ingress_classes();
        let own = classes.find(|class| is_its(class) && class.controller == api::controller_name());
        let number = self
            .address_of(name)
            .or_else(|| self.address_of(Some(&own?.meta.name)));
        let is_named = name.is_some() && name == self.own_class.as_deref();
        if self.is_local || own.is_some() || is_named {
            return Some((Role::Own, number));
        }
        let is_adopted = name.map_or(self.adopts_classless, |name| {
            self.adopted_classes.iter().any(|adopted| adopted == name)
        });
        (is_adopted || number.is_some()).then_some((Role::Adopted, number))
    }

    fn address_of(&self, name: Option<&str>) -> AddressNumber {
        let position = self.classes.iter().position(|class| {
            name.map_or(class.adopts_classless, |name| {
                class.names().any(|own| own == name)
            })
        });
        position?.try_into().ok()
    }
}
