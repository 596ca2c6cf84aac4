//! Which Ingresses an installation serves, and what they may do.

use api::{ObjectKey, TenantId};
use api_snapshot::Level;
use operator_index::{HostRights, Index};
use operator_objects::spec::{Ingress, IngressClass};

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
}

/// Why an Ingress is served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Own,
    Adopted,
}

/// The Ingresses that are converted together: those of one tenant for one host. So no tenant can change the objects of another one. If
/// several sites have one host, translate decides which Gateway gets the name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Site {
    pub(super) host: String,
    /// `None` if all tenants share the host.
    pub(super) tenant: Option<TenantId>,
}

impl Site {
    pub(super) fn of(index: &Index, namespace: &str, host: &str) -> Self {
        Self {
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

    /// The options for one site.
    pub(super) fn options(&self, level: Level) -> Options {
        let default_certificate = self.default_certificate.as_ref();
        Options {
            gateway_class: self.gateway_class.clone(),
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
        HostRights {
            class: self.gateway_class.clone(),
            can_catch_all: self.shared_hosts || self.is_local,
            shares_hosts: self.shared_hosts,
        }
    }

    /// `None` for an Ingress of another controller.
    pub(super) fn role(&self, index: &Index, ingress: &Ingress) -> Option<Role> {
        let name = ingress.class.as_ref();
        let is_its =
            |class: &IngressClass| name.map_or(class.is_default, |name| class.meta.name == *name);
        if self.is_local
            || index
                .ingress_classes()
                .any(|class| is_its(class) && class.controller == api::controller_name())
        {
            return Some(Role::Own);
        }
        name.map_or(self.adopts_classless, |name| {
            self.adopted_classes.contains(name)
        })
        .then_some(Role::Adopted)
    }
}
