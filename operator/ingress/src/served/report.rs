//! What the status of an Ingress is made of.

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey};
use operator_index::Index;

use super::Served;
use super::settings::Role;
use crate::finding::{Finding, Verdict};

/// The result for one Ingress.
#[derive(Debug, Default)]
pub struct Report<'a> {
    /// Whether it gets `status.loadBalancer`.
    pub has_own_status: bool,
    /// Whether a host is not converted, so that its committed version stays.
    pub is_waiting: bool,
    /// Its own, and those of the ConfigMap that concern requests.
    pub findings: BTreeSet<&'a Finding>,
    /// One for each host that has a result.
    pub gateways: Vec<&'a GatewayKey>,
    /// Its routes, filters and policies.
    pub objects: BTreeSet<&'a ObjectKey>,
}

/// Identifies the `content` of an Ingress. Its generation does not change with its annotations.
pub fn version(content: &str) -> String {
    blake3::hash(content.as_bytes()).to_hex()[..16].to_owned()
}

impl Served {
    /// `None` if the Ingress has no valid version, or belongs to another controller.
    pub fn report(&self, index: &Index, key: &ObjectKey) -> Option<Report<'_>> {
        let (sites, role) = (
            self.sites.get(key)?,
            self.settings.role(index, index.ingress(key)?)?,
        );
        let of_config = self.config.findings.iter();
        let mut report = Report {
            has_own_status: role == Role::Own || self.settings.writes_status,
            is_waiting: sites.iter().any(|site| self.is_waiting(site)),
            findings: of_config
                .filter(|one| ![Verdict::Equal, Verdict::Ignored].contains(&one.verdict))
                .collect(),
            ..Report::default()
        };
        for derived in sites.iter().filter_map(|site| self.derived.get(site)) {
            report.gateways.extend(&derived.gateway);
            report
                .findings
                .extend(derived.findings.iter().filter(|one| one.object == *key));
            let own = derived
                .objects
                .iter()
                .filter(|(object, ingress)| ingress == key && object.kind != Kind::Gateway.name());
            report.objects.extend(own.map(|(object, _)| object));
        }
        Some(report)
    }

    /// The Ingresses whose status depends on that of an object.
    pub fn ingresses_of(&self, object: &ObjectKey) -> Vec<ObjectKey> {
        match object
            .source_ingress()
            .filter(|ingress| self.sites.contains_key(ingress))
        {
            Some(ingress) => vec![ingress],
            None => self
                .users
                .of(object)
                .flat_map(|site| self.members.of(&**site))
                .cloned()
                .collect(),
        }
    }
}
