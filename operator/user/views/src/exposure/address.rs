//! Whether a Gateway keeps its address.

use super::Exposure;

/// What becomes of an address. Each text is the cause.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum AddressChange {
    Stays,
    /// The Gateway asks for another one.
    Requested(String),
    /// Its Service gets another one.
    Replaced(String),
    /// The load balancer decides, or the settings are not known.
    Possible(String),
}

impl AddressChange {
    pub(super) fn between(old: &Exposure, new: &Exposure) -> Self {
        match (&old.front, &new.front) {
            (before, Some(front)) if before.as_ref() != Some(front) => {
                return Self::Requested(format!("it joins the shared address of Gateway {front}"));
            }
            (Some(front), None) => {
                return Self::Requested(format!("it leaves the shared address of Gateway {front}"));
            }
            _ => {}
        }
        if !old.is_comparable(new) {
            return Self::Possible("the settings of its Service are not known".into());
        }
        if old.addresses != new.addresses {
            return Self::Requested("spec.addresses differs".into());
        }
        let (before, after) = (&old.service, &new.service);
        let replacement = if old.service_type() != new.service_type() {
            Some(format!(
                "the type of its Service changes from {} to {}",
                old.service_type().as_str(),
                new.service_type().as_str()
            ))
        } else {
            (before.load_balancer_class != after.load_balancer_class)
                .then(|| "its Service gets another loadBalancerClass".to_owned())
        };
        match replacement {
            Some(cause) if new.are_settings_known => return Self::Replaced(cause),
            Some(cause) => return Self::Possible(cause),
            None => {}
        }
        let fields = [
            ("annotations", before.annotations != after.annotations),
            (
                "IP families",
                (&before.ip_families, before.ip_family_policy)
                    != (&after.ip_families, after.ip_family_policy),
            ),
            ("node ports", before.node_ports != after.node_ports),
        ];
        let differing: Vec<&str> = fields
            .into_iter()
            .filter_map(|(field, differs)| differs.then_some(field))
            .collect();
        if differing.is_empty() {
            Self::Stays
        } else {
            Self::Possible(format!(
                "its Service gets other {}",
                differing.join(" and ")
            ))
        }
    }

    pub(super) fn text(&self, has_services: bool) -> String {
        let place = if has_services { "" } else { " in a cluster" };
        match self {
            Self::Stays => "it keeps its address".into(),
            Self::Requested(cause) => format!("its address changes, because {cause}"),
            Self::Replaced(cause) => format!("its address changes{place}, because {cause}"),
            Self::Possible(cause) => format!("its address can change{place}, because {cause}"),
        }
    }
}
