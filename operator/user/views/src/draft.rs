//! Translates unsaved objects, and applies the difference to the committed entries.
//!
//! A scratch index gets the drafts' neighbourhood, and is translated before and after the drafts. What the missing objects cause is
//! in both results, so the difference is that of the real index. The exceptions are limits that count other objects.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, Revision, RouteKey, Timestamp};
use api::{Problem, problem};
use api_admin::Scope;
use api_snapshot::draft::{Draft, DraftGateway};
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use api_snapshot::reach::{self, PublicPorts};
use api_snapshot::{EntrySet, Fact, FactKey, GatewayEntry, GatewayEntryKey, Op, decode};
use operator_neighbourhood::Model;
use operator_objects::spec::{Event, Object};
use operator_objects::{Decoded, Document, Provenance};
use operator_planner::committed_fact;
use operator_source::{PLACEHOLDER_LABEL, placeholder_secret};
use operator_status::status_problems;
use operator_translate::GatewayChange;

use crate::entries::{active_gateway, public_ports};
use crate::health::no_parent;
use crate::inspector::{Busy, Inspector, Objects};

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

/// The saved objects around some drafts, translated.
pub(crate) struct Translated {
    pub(crate) scratch: Model,
    /// They add the valid drafts that differ from the saved objects.
    pub(crate) events: Vec<Event>,
    pub(crate) rejected: Vec<(ObjectKey, Problem)>,
    /// Those that the scratch translation cannot find.
    pub(crate) problems: Vec<(ObjectKey, Problem)>,
    pub(crate) is_partial: bool,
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
    pub fn draft(&self, scope: &Scope, drafts: &Drafts) -> Result<Draft, Busy> {
        let Translated {
            mut scratch,
            events,
            rejected,
            problems,
            is_partial,
        } = self.translate(drafts)?;
        let as_text = |(key, problem): &(ObjectKey, Problem)| (key.clone(), problem.to_string());
        let at_field = |(key, problem): &(ObjectKey, Problem)| {
            let (field, text) = problem.split();
            (key.clone(), field.to_owned(), text)
        };
        let mut draft = Draft {
            rejected: rejected.iter().map(as_text).collect(),
            problems: problems.iter().map(as_text).collect(),
            errors: Some(rejected.iter().map(at_field).collect()),
            is_partial,
            ..Draft::default()
        };
        let keys = Vec::from_iter(drafts.documents.iter().map(Document::key));
        let mut changes = scratch.apply(events).gateways;
        let mut problems =
            status_problems(&scratch.index, &scratch.ingresses, &scratch.translation);
        for key in &keys {
            let found = problems
                .remove(key)
                .into_iter()
                .flatten()
                .chain(unserved(&scratch, key));
            draft
                .problems
                .extend(found.map(|problem| (key.clone(), problem.to_string())));
        }
        let translation = &scratch.translation;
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

    pub(crate) fn translate(&self, drafts: &Drafts) -> Result<Translated, Busy> {
        let (objects, rejected) = decoded(drafts);
        let (deleted, secrets) = (drafts.deleted.clone(), drafts.secrets.clone());
        let found = self.inspect(move |of| {
            let mut found = operator_neighbourhood::Drafts::of(
                of.planner.versions().model(),
                objects,
                deleted,
                &secrets,
            );
            found.problems.extend(ended_placeholder(of, &secrets));
            found
        })?;
        let mut scratch = found.neighbourhood.translate();
        let placeholders = found
            .neighbourhood
            .stand_ins
            .iter()
            .filter(|(key, _)| scratch.index.copy_of(key).is_none());
        let (new, unread): (Vec<_>, Vec<_>) =
            placeholders.partition(|(key, _)| drafts.secrets.contains(key));
        let apply = |(key, is_certificate): (&ObjectKey, &bool)| {
            Event::Apply(placeholder_secret(key, *is_certificate))
        };
        scratch.apply(unread.into_iter().map(apply));
        Ok(Translated {
            events: new.into_iter().map(apply).chain(found.events).collect(),
            scratch,
            rejected,
            problems: found.problems,
            is_partial: found.neighbourhood.is_partial,
        })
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
            let chain = objects.snapshot.whole(&key);
            Committed {
                entries: chain.map(|chain| (chain.active(), chain.entries())),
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

/// The first Secret in a folder ends all placeholder certificates, so their listeners close.
fn ended_placeholder(objects: &Objects<'_>, new: &[ObjectKey]) -> Option<(ObjectKey, Problem)> {
    let (first, translation) = (new.first()?, objects.translation());
    let listeners = translation
        .gateways()
        .flat_map(|gateway| translation.listeners(gateway));
    let served = listeners
        .flat_map(|(_, spec)| &spec.certificates)
        .filter_map(|key| Some((key, objects.index().secret(key)?)));
    // Either all Secrets are placeholders, or none.
    let mut placeholders =
        served.take_while(|(_, secret)| secret.meta.labels.contains_key(PLACEHOLDER_LABEL));
    let (key, _) = placeholders
        .find(|(key, _)| !new.contains(&Kind::Secret.object(&key.namespace, &key.name)))?;
    let message = format!(
        "as the first Secret of the folder, it ends the placeholder certificates, and their listeners close; first add Secret {}/{}, or replace it under Certificates",
        key.namespace, key.name
    );
    Some((first.clone(), Problem::invalid(message)))
}

/// The valid drafts, and why the others are rejected.
fn decoded(drafts: &Drafts) -> (Vec<Object>, Vec<(ObjectKey, Problem)>) {
    let provenance = Provenance {
        uid: "draft".into(),
        generation: 1,
        created_at: drafts.now,
    };
    let decode = match drafts.are_admitted {
        true => operator_objects::decode_admitted,
        false => operator_objects::decode,
    };
    let (mut objects, mut invalid) = (Vec::new(), Vec::new());
    for document in &drafts.documents {
        match decode(document, &provenance) {
            Decoded::Object(object) => objects.push(object),
            Decoded::Rejected(rejected) => invalid.extend(
                rejected
                    .problems
                    .into_iter()
                    .map(|problem| (rejected.key.clone(), problem)),
            ),
            Decoded::Ignored { message, .. } => {
                invalid.push((document.key(), Problem::invalid(message)));
            }
        }
    }
    (objects, invalid)
}

/// Why a draft would get no status at all.
pub(crate) fn unserved(scratch: &Model, key: &ObjectKey) -> Option<Problem> {
    let gateway =
        (Kind::of(key) == Some(Kind::Gateway)).then(|| GatewayKey::new(&key.namespace, &key.name));
    if gateway.is_some_and(|gateway| {
        scratch.index.gateway(&gateway).is_some()
            && scratch.translation.gateway_status(&gateway).is_none()
    }) {
        return Some(problem!(
            "spec.gatewayClassName",
            "Shardway serves no GatewayClass of this name"
        ));
    }
    scratch
        .translation
        .route_status(&RouteKey::of(key)?)?
        .parents
        .is_empty()
        .then(no_parent)
}
