//! What the status of an Ingress is made of.

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey};
use operator_index::Index;

use super::Served;
use super::settings::Role;
use crate::finding::{Finding, Findings, Verdict};

/// The result for one Ingress.
#[derive(Debug, Default)]
pub struct Report<'a> {
    /// Whether the operator may write its `status.loadBalancer`.
    pub is_status_writable: bool,
    /// Whether another controller may serve it too.
    pub is_adopted: bool,
    /// Whether a host is not converted, so that its committed version stays.
    pub is_waiting: bool,
    /// The ConfigMap of ingress-nginx that the settings name for it.
    pub config_map: Option<&'a ObjectKey>,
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
        let (sites, ingress) = (self.sites.get(key)?, index.ingress(key)?);
        let settings = self.addresses.settings();
        let (role, class) = settings.role(index, ingress.class.as_deref())?;
        let address = self.addresses.of(class);
        let of_config = address.config.findings.iter();
        let mut report = Report {
            is_adopted: role == Role::Adopted,
            is_status_writable: role == Role::Own || address.settings.writes_status,
            config_map: address.settings.config_map.as_ref(),
            is_waiting: sites.iter().any(|site| self.is_waiting(site)),
            findings: of_config
                .filter(|one| ![Verdict::Equal, Verdict::Ignored].contains(&one.verdict))
                .collect(),
            ..Report::default()
        };
        for derived in sites.iter().filter_map(|site| self.derived.get(site)) {
            report.gateways.extend(&derived.gateway);
            report.findings.extend(findings_of(&derived.findings, key));
            let first = derived
                .objects
                .partition_point(|(_, ingress)| ingress < key);
            for (object, _) in derived.objects[first..]
                .iter()
                .take_while(|(_, ingress)| ingress == key)
            {
                if object.kind != Kind::Gateway.name() {
                    report.objects.insert(object);
                }
                for found in self
                    .findings_by_port
                    .get(object)
                    .into_iter()
                    .flat_map(|all| findings_of(all, key))
                {
                    report.findings.retain(|other| {
                        other.field != found.field || other.verdict != Verdict::Equal
                    });
                    report.findings.insert(found);
                }
            }
        }
        Some(report)
    }

    /// Whether the class of an Ingress is served, also if the Ingress is invalid.
    pub fn serves_class_of(&self, index: &Index, key: &ObjectKey) -> bool {
        let rejected = index
            .rejected(key)
            .and_then(|rejected| rejected.ingress.as_deref());
        index
            .ingress(key)
            .into_iter()
            .chain(rejected)
            .any(|ingress| {
                self.addresses
                    .settings()
                    .role(index, ingress.class.as_deref())
                    .is_some()
            })
    }

    /// The Ingresses whose status depends on that of an object.
    pub fn ingresses_of(&self, object: &ObjectKey) -> Vec<ObjectKey> {
        match object
            .source_ingress()
            .filter(|ingress| self.sites.contains_key(ingress))
        {
            Some(ingress) => vec![ingress],
            None => self
                .sites_by_object
                .of(object)
                .flat_map(|site| self.ingresses_by_site.of(&**site))
                .cloned()
                .collect(),
        }
    }
}

fn findings_of<'a>(all: &'a Findings, ingress: &ObjectKey) -> impl Iterator<Item = &'a Finding> {
    all.range(Finding::new(ingress, "", Verdict::Equal, "")..)
        .take_while(move |one| one.object == *ingress)
}
