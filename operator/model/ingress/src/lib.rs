//! Maps Ingresses with the annotations of ingress-nginx to Gateways, routes and policies.
//!
//! ```text
//!   Ingress, ConfigMap --> settings --> host: its owner, and its locations --> objects
//!                              \---------------\--------------------------------\--> findings
//! ```
//!
//! [`convert`] does this once, for `shardway migrate`. [`Served`] does it for each host that changes, and puts the objects into the index.
//!
//! A *location* is nginx's term for a pattern of paths together with what answers them.
//!
//! **Invariants**
//! - Each annotation of ingress-nginx has a finding.
//! - The paths of a restriction that cannot be translated answer 500. They never fall to another rule. The exception is an Ingress
//!   for a host of another namespace, which must have no effect at all.
//! - A mistake affects only the hosts of its Ingress.
//! - The result does not depend on the order of the input.
//!
//! Of a Secret, the crate reads only whether it exists, and the names in its certificate.

mod annotations;
pub mod catalogue;
mod config;
mod escapes;
mod finding;
mod firewall;
mod headers;
mod host;
mod ingress;
mod names;
mod objects;
pub mod other_gateways;
mod pattern;
mod precedence;
mod reply;
mod rewrite;
mod samples;
mod served;
mod services;
mod settings;
mod snippet;
mod stores;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeSet;

use api::ObjectKey;
use api_snapshot::Level;
use operator_index::host_names::gateway_name_in;
use operator_objects::Document;

use self::config::Config;
pub use self::config::{
    CONTROLLER_LABEL, cipher_suite, header_maps, is_config_of_controller, proxy_protocol,
};
pub use self::finding::{Finding, Verdict};
pub use self::firewall::Firewall;
use self::ingress::Ingress;
pub use self::ingress::is_ingress;
use self::names::Naming;
pub use self::objects::{Generated, document, prune};
pub use self::samples::{Sample, Samples};
pub use self::served::{
    ClassSettings, Report, Served, Settings, WaitingHost, class_name_for, version,
};
use self::services::Services;
use self::settings::{Annotated, Surroundings};
pub use self::stores::config_maps_of;

/// The decisions of the platform.
#[derive(Debug, Clone)]
#[allow(clippy::struct_excessive_bools)] // each is a flag
pub struct Options {
    /// The class of all Gateways.
    pub gateway_class: String,
    /// The IngressClass, if it has its own address. It is a part of the name of each Gateway.
    pub separate_class: Option<String>,
    /// Whether a namespace can add paths to a host of another one.
    pub shared_hosts: bool,
    /// The namespace and the name of the Secret for hosts without a certificate of their own.
    pub default_certificate: Option<(String, String)>,
    /// Whether `ssl-passthrough` has no effect, as without `--enable-ssl-passthrough` of ingress-nginx.
    pub ignores_passthrough: bool,
    /// Whether clients get the answers of ingress-nginx also where those of Shardway differ on purpose.
    pub is_exact: bool,
    /// The Secrets of other namespaces that `auth-tls-secret` can name. `None` for all, if a person approves the ReferenceGrants.
    pub client_authorities: Option<Vec<ObjectKey>>,
    /// Likewise for `auth-secret`.
    pub password_secrets: Option<Vec<ObjectKey>>,
    /// It replaces ModSecurity.
    pub firewall: Option<Firewall>,
    /// Whether a Service that the input lacks does not exist.
    pub has_all_services: bool,
    /// The format level that the objects can need.
    pub level: Level,
}

impl Options {
    fn gateway_name(&self, host: &str) -> String {
        gateway_name_in(self.separate_class.as_deref(), host)
    }

    /// [`Options::is_exact`] needs format level 4.
    fn mimics_nginx(&self) -> bool {
        self.is_exact && self.level >= Level::ACTIONS
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            gateway_class: api::ingress::GATEWAY_CLASS.into(),
            separate_class: None,
            shared_hosts: false,
            default_certificate: None,
            ignores_passthrough: false,
            is_exact: false,
            client_authorities: None,
            password_secrets: None,
            firewall: None,
            has_all_services: false,
            level: Level::MAX,
        }
    }
}

/// The result of [`convert`].
#[derive(Debug, Default, PartialEq)]
pub struct Conversion {
    /// The objects, with the routes at the end.
    pub objects: Vec<Generated>,
    /// The ReferenceGrants that the objects need. An Ingress must not grant itself access, so a person must approve them.
    pub grants: Vec<Generated>,
    /// What happens to each annotation, and the mistakes.
    pub findings: BTreeSet<Finding>,
    /// Requests for each location.
    pub samples: Samples,
}

/// Converts the Ingresses among `documents`. Its Services give the numbers of named ports, and its ConfigMaps the [`header_maps`]. `config_map` is that of the controller.
///
/// Cost: O(n log n) for n paths, and O(m²) for the m paths of one host.
pub fn convert(
    documents: &[Document],
    config_map: Option<&Document>,
    options: &Options,
) -> Conversion {
    let mut findings = BTreeSet::new();
    let config = Config::read(
        config_map,
        documents,
        options.firewall.as_ref(),
        &mut findings,
    );
    let services = Services::of_documents(documents);
    let around = Surroundings {
        config: &config,
        options,
        services: &services,
        stores: &documents,
    };
    convert_in(documents, config_map, around, findings)
}

/// `findings` are those of the ConfigMap.
fn convert_in(
    documents: &[Document],
    config_map: Option<&Document>,
    around: Surroundings<'_>,
    mut findings: BTreeSet<Finding>,
) -> Conversion {
    let (config, options) = (around.config, around.options);
    let mut ingresses = Vec::new();
    for document in documents.iter().filter(|document| is_ingress(document)) {
        let ingress = Ingress::read(document, None, around.services, &mut findings);
        ingresses.extend(ingress.map(|ingress| Annotated::read(ingress, around, &mut findings)));
    }
    ingresses.sort_by(|a, b| a.ingress.seniority().cmp(&b.ingress.seniority()));
    let hosts = host::gather(&ingresses, config, options, &mut findings);
    let validate = &mut |one: &Generated| one.decode().map(drop);
    let output = objects::Output::new(Naming::Manifests, validate);
    let (objects, grants) = objects::generate(&hosts, config, options, output, &mut findings);
    Conversion {
        objects,
        grants,
        findings: finding::without_outdated(findings),
        samples: Samples::of_hosts(&hosts, config_map),
    }
}
