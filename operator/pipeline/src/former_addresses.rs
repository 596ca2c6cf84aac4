//! Tells the planner when the new address of a Gateway serves it, and when its status is written.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ObjectKey};
use api_snapshot::former_address::Phase;
use operator_planner::NewAddress;
use operator_translate::status::gateway_object;
use serde_json::Value;

use crate::pipeline::{Pipeline, unix_time};
use crate::proposer::Cause;
use crate::status::View;

impl Pipeline {
    /// Commits the next phases of former addresses. Call it each second.
    pub(crate) async fn advance_former_addresses(&mut self) {
        let gateways = self.planner.former_members();
        let observed: BTreeMap<GatewayKey, NewAddress> = gateways
            .map(|gateway| (gateway.clone(), self.observe_new_address(gateway)))
            .collect();
        if observed.is_empty() || self.proposer.needs_resync() {
            return;
        }
        let (plan, changed) = self.planner.advance_former_addresses(
            &self.state.snapshot_copy(),
            unix_time(),
            &observed,
        );
        if changed.is_empty() {
            return;
        }
        let cause = Cause::internal("gateways moved to another address");
        self.commit(plan, cause).await;
        if self.proposer.needs_resync() {
            return;
        }
        for gateway in &changed {
            let addresses = self.planner.former_addresses(gateway).iter();
            let former: Vec<String> = addresses
                .map(|address| format!("{}: {:?}", address.front, address.phase))
                .collect();
            tracing::info!(%gateway, ?former, "former addresses changed");
        }
        let objects = changed
            .iter()
            .flat_map(|gateway| self.statuses_affected_by(gateway));
        self.update_statuses(objects.collect());
    }

    fn observe_new_address(&self, gateway: &GatewayKey) -> NewAddress {
        let view = View {
            planner: &self.planner,
            services: self.services.as_ref(),
            unread: &self.unread,
        };
        let addresses = self.planner.former_addresses(gateway);
        let has_phase = |phase| addresses.iter().any(|address| address.phase == phase);
        let is_served = (has_phase(Phase::Joined) || has_phase(Phase::Replaced))
            && self.status.serves_new_address(view, gateway);
        // After a further move, the status has the address in between.
        let is_rendered = is_served || self.planner.front_in_status(gateway).is_some();
        NewAddress {
            is_served,
            is_written: has_phase(Phase::Replaced) && is_rendered && self.is_written(gateway),
        }
    }

    /// Whether the API server has the addresses in the statuses of a Gateway and of its Ingresses.
    /// With a folder, the admin endpoint has each status as soon as it is rendered.
    fn is_written(&self, gateway: &GatewayKey) -> bool {
        let own = gateway_object(gateway);
        let mut objects = self.planner.versions().ingresses().ingresses_of(&own);
        if !self.planner.index().is_derived(&own) {
            objects.push(own);
        }
        objects
            .iter()
            .all(|object| self.has_written_addresses(object))
    }

    fn has_written_addresses(&self, object: &ObjectKey) -> bool {
        if self.status.outdated().contains(object) {
            return false;
        }
        let Some(api) = &self.api else {
            return true;
        };
        let ours = self.status.statuses.read().get(object).unwrap_or_default();
        let Some(stored) = api.status_writer.stored(object) else {
            self.status.statuses.write().mark_unsaved([object.clone()]);
            return false;
        };
        // Another controller can own the status of an Ingress.
        published_addresses(object, &ours)
            .is_none_or(|ours| Some(ours) == published_addresses(object, &stored))
    }
}

/// The addresses that external-dns reads from a status; `None` if it lacks the field.
fn published_addresses<'a>(object: &ObjectKey, status: &'a Value) -> Option<BTreeSet<&'a str>> {
    let (list, fields): (_, &[&str]) = if api::Kind::of(object) == Some(api::Kind::Ingress) {
        (&status["loadBalancer"]["ingress"], &["ip", "hostname"])
    } else {
        (&status["addresses"], &["value"])
    };
    let addresses = list.as_array()?.iter();
    let values = addresses.flat_map(|address| fields.iter().map(move |field| &address[*field]));
    Some(values.filter_map(Value::as_str).collect())
}
