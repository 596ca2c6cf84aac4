//! Translates unsaved objects, and applies the difference to the committed entries.
//!
//! A scratch index gets the drafts' [`Neighbourhood`], and is translated before and after the drafts. What the missing objects cause is
//! in both results, so the difference is that of the real index. The exceptions are limits that count other objects.

mod stand_in;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, Revision, RouteKey, Timestamp};
use api_admin::Scope;
use api_snapshot::draft::{Draft, DraftGateway};
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use api_snapshot::reach::{self, PublicPorts};
use api_snapshot::{EntrySet, Fact, FactKey, GatewayEntry, GatewayEntryKey, Op, decode};
use operator_index::Dirty;
use operator_objects::spec::Object;
use operator_objects::{Decoded, Document, Provenance};
use operator_planner::committed_fact;
use operator_planner::neighbourhood::Neighbourhood;
use operator_translate::status::ObjectStatus;
use operator_translate::{GatewayChange, Translation};

use crate::entries::{active_gateway, public_ports};
use crate::health::NO_PARENT;
use crate::inspector::{Busy, Inspector};

/// Gateways in a result. A policy on a class can change thousands.
const GATEWAYS_MAX: usize = 8;
/// Hosts by which the rules of one Gateway are selected.
const HOSTS_MAX: usize = 64;
/// No hostname has a space, so only the rules for all hosts match it.
const UNMATCHED_HOST: &str = " ";

/// Unsaved changes.
#[derive(Debug, Default)]
pub struct Drafts {
    /// New versions, without Secrets.
    pub documents: Vec<Document>,
    /// Whether an API server has validated and defaulted the documents.
    pub are_admitted: bool,
    /// Objects that would be deleted.
    pub deleted: Vec<ObjectKey>,
    /// Secrets that would be created. Their content does not reach the operator.
    pub secrets: Vec<ObjectKey>,
    /// Further hosts whose rules the result must have.
    pub hosts: Vec<String>,
    /// The creation time of a new object.
    pub now: Timestamp,
}

/// The committed state of a Gateway.
struct Committed {
    entries: Option<(Revision, EntrySet)>,
    ports: PublicPorts,
}

impl Inspector {
    /// What the drafts would change. Cost: O(the drafts' neighbourhood + the entries of their Gateways).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn draft(&self, scope: &Scope, drafts: Drafts) -> Result<Draft, Busy> {
        let mut draft = Draft::default();
        let objects = decoded(&drafts, &mut draft);
        let keys = Vec::from_iter(objects.iter().map(Object::key));
        let (deleted, secrets) = (drafts.deleted.clone(), drafts.secrets.clone());
        let found =
            self.inspect(move |of| Neighbourhood::of(of.planner, objects, deleted, &secrets))?;
        draft.is_partial = found.is_partial;
        draft.problems.clone_from(&found.problems);

        let secrets = Vec::from_iter(found.stand_ins.iter().map(|(key, is_certificate)| {
            operator_objects::spec::Event::Apply(stand_in::secret(key, *is_certificate))
        }));
        let (mut index, mut translation, events) = found.translate();
        let mut dirty = Dirty::default();
        for event in secrets.into_iter().chain(events) {
            dirty.merge(index.apply(event));
        }
        let mut changes = translation.update(&index, dirty).gateways;
        for key in &keys {
            let problems = problems(&translation, key).into_iter();
            draft
                .problems
                .extend(problems.map(|message| (key.clone(), message)));
        }
        // A draft that changes no entry of its Gateways must still be explained there.
        let statuses = keys
            .iter()
            .filter_map(|key| translation.route_status(&RouteKey::of(key)?));
        for parent in statuses
            .flat_map(|status| &status.parents)
            .filter(|of| of.served)
        {
            changes.entry(parent.gateway.clone()).or_default();
        }
        draft.is_partial |= changes.len() > GATEWAYS_MAX;
        let backends = translation
            .backends()
            .map(|(key, fact)| (key.clone(), fact.clone()));
        draft.backends = backends.collect();
        let data = BTreeMap::from_iter(translation.policy_data());
        for (gateway, change) in changes.into_iter().take(GATEWAYS_MAX) {
            let (drafted, lacks_hosts) =
                self.draft_gateway(&gateway, &change, (&drafts.hosts, scope), &data)?;
            draft.is_partial |= lacks_hosts;
            draft.gateways.insert(gateway, drafted);
        }
        Ok(draft)
    }

    /// Also returns whether the change affects more than [`HOSTS_MAX`] hosts.
    fn draft_gateway(
        &self,
        gateway: &GatewayKey,
        change: &GatewayChange,
        (hosts, scope): (&[String], &Scope),
        data: &BTreeMap<&PolicyDataKey, &PolicyData>,
    ) -> Result<(DraftGateway, bool), Busy> {
        let key = gateway.clone();
        let Committed { entries, mut ports } = self.inspect(move |objects| {
            let chain = objects.snapshot.gateway(&key);
            Committed {
                entries: chain.map(|chain| (chain.active(), chain.entries().clone())),
                ports: public_ports(objects.snapshot, &key),
            }
        })?;
        let (revision, mut after) = entries.clone().unwrap_or_default();
        let mut changed_hosts = BTreeSet::new();
        for (key, new) in &change.ops {
            let op = new
                .as_ref()
                .map_or_else(|| Op::remove(key), |new| Op::put(key, new));
            let old: Option<GatewayEntry> = after
                .value(&op.key)
                .and_then(|old| decode("entry", old).ok());
            let attachments = old.iter().chain(new).flat_map(GatewayEntry::attachments);
            let attached = attachments
                .flat_map(|of| &of.hosts)
                .map(|of| of.host.as_deref().unwrap_or(UNMATCHED_HOST));
            changed_hosts.extend(attached.map(str::to_owned));
            after.apply(&op);
        }
        let lacks_hosts = changed_hosts.len() > HOSTS_MAX;
        let changed_hosts = changed_hosts.into_iter().take(HOSTS_MAX);
        let hosts = Vec::from_iter(
            hosts
                .iter()
                .cloned()
                .chain(changed_hosts)
                .chain([UNMATCHED_HOST.into()]),
        );
        let bound = ports.clone();
        for (_, listener) in reach::listeners(&after) {
            if ports.iter().all(|(port, _)| *port != listener.port_key()) {
                ports.push((listener.port_key(), listener.port));
            }
        }
        // First each fact counts as missing, which lists them.
        let select = |entries: &EntrySet, ports| {
            active_gateway((revision, entries), ports, (&hosts, scope), |_| None)
        };
        let mut after = (!change.removed).then(|| select(&after, ports));
        if let Some(after) = &mut after {
            let used = std::mem::take(&mut after.unusable_data);
            let (drafted, others): (Vec<_>, _) =
                used.into_iter().partition(|key| data.contains_key(key));
            after.unusable_data = self.unusable(others)?;
            let drafted = drafted
                .into_iter()
                .filter(|key| *data[key] == PolicyData::Unusable);
            after.unusable_data.extend(drafted);
        }
        let routes = change.ops.iter().filter_map(|(key, _)| match key {
            GatewayEntryKey::Rule(route, _) => Some(route.clone()),
            _ => None,
        });
        let drafted = DraftGateway {
            before: entries.map(|(_, before)| select(&before, bound)),
            after,
            routes: routes.collect(),
        };
        Ok((drafted, lacks_hosts))
    }

    fn unusable(&self, mut keys: Vec<PolicyDataKey>) -> Result<Vec<PolicyDataKey>, Busy> {
        self.inspect(move |objects| {
            keys.retain(|key| {
                let fact = committed_fact(objects.snapshot, &FactKey::PolicyData(key.clone()));
                matches!(fact, None | Some(Fact::PolicyData(PolicyData::Unusable)))
            });
            keys
        })
    }
}

/// The valid drafts. The others are added to the result.
fn decoded(drafts: &Drafts, result: &mut Draft) -> Vec<Object> {
    let provenance = Provenance {
        uid: "draft".into(),
        generation: 1,
        created_at: drafts.now,
    };
    let decode = match drafts.are_admitted {
        true => operator_objects::decode_admitted,
        false => operator_objects::decode,
    };
    let mut objects = Vec::new();
    for document in &drafts.documents {
        match decode(document, &provenance) {
            Decoded::Object(object) => objects.push(object),
            Decoded::Rejected(rejected) => result.rejected.push((rejected.key, rejected.message)),
            Decoded::Ignored { message, .. } => result.rejected.push((document.key(), message)),
        }
    }
    objects
}

/// The problems that the status of a draft would report.
fn problems(translation: &Translation, key: &ObjectKey) -> Vec<String> {
    let Some(status) = translation.status(key) else {
        let is_gateway = Kind::of(key) == Some(Kind::Gateway);
        let message = "spec.gatewayClassName: Shardway serves no GatewayClass of this name";
        return Vec::from_iter(is_gateway.then(|| message.to_owned()));
    };
    let defects = operator_status::defects(&serde_json::json!(status)).into_iter();
    let mut messages = Vec::from_iter(defects.map(|defect| defect.message));
    if let (ObjectStatus::Route(status), Some(route)) = (status, RouteKey::of(key)) {
        let mut served = status.parents.iter().filter(|parent| parent.served);
        let degraded = served.find_map(|parent| translation.degraded(&route, &parent.gateway));
        messages.extend(degraded.map(|(_, message)| message));
        messages.extend(status.parents.is_empty().then(|| NO_PARENT.to_owned()));
    }
    messages
}
