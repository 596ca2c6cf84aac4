//! The checks of the replicated state.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, Revision};
use api_snapshot::{Epoch, Fact, FactKey, GatewayEntry, RoutingSnapshot, SetHash, decode, encode};
use operator_objects::version::Version;

use super::{Checked, edit_after, ensure};
use crate::shard::BAD;
use crate::users::{NAMESPACES, other};

#[derive(Default)]
pub(super) struct Ledger {
    hashes: BTreeMap<Revision, SetHash>,
    newest: RoutingSnapshot,
    /// The newest edit of the endpoints or the key in each fact.
    edits: BTreeMap<Vec<u8>, u8>,
    /// The namespaces whose grant a leader has seen revoked.
    revoked: BTreeSet<&'static str>,
}

impl Ledger {
    pub(super) fn check(&mut self, state: &RoutingSnapshot, has_lost_all: bool) -> Checked {
        let (revision, hash) = (state.revision(), state.root_hash());
        ensure(*self.hashes.entry(revision).or_insert(hash) == hash, || {
            format!("replicas: two states have revision {revision}")
        })?;
        if revision <= self.newest.revision() || state.epoch() == Epoch::NONE {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.newest, state.clone());
        check_specs(&before, state)?;
        self.check_facts(&before, state)?;
        for namespace in NAMESPACES {
            let has_grant = state
                .specs()
                .value(&encode(
                    &Kind::ReferenceGrant.object(other(namespace), "grant"),
                ))
                .is_some();
            self.revoked
                .extend((!has_grant).then_some(other(namespace)));
            let Some(chain) = state.gateway(&GatewayKey::new(namespace, "g")) else {
                continue;
            };
            let uses_grant = || {
                let is_foreign = |entry: GatewayEntry| {
                    entry
                        .backends()
                        .any(|backend| backend.namespace != namespace)
                };
                chain
                    .tip_entries()
                    .iter()
                    .any(|(_, value)| decode("entry", value).is_ok_and(is_foreign))
            };
            ensure(
                !self.revoked.contains(other(namespace)) || !has_grant && !uses_grant(),
                || format!("revival: {namespace} has its revoked grant in revision {revision}"),
            )?;
            let is_bad = chain
                .entries()
                .iter()
                .any(|(_, value)| String::from_utf8_lossy(value).contains(BAD));
            ensure(!is_bad || has_lost_all, || {
                format!(
                    "stages: revision {} is bad, and was activated",
                    chain.active()
                )
            })?;
        }
        Ok(())
    }

    fn check_facts(&mut self, before: &RoutingSnapshot, state: &RoutingSnapshot) -> Checked {
        for (key, value) in state
            .facts()
            .iter()
            .filter(|(key, value)| before.facts().value(key) != Some(value))
        {
            let edit = match decode("fact", value) {
                Ok(Fact::Backend(backend)) => {
                    edit_after(&format!("{:?}", backend.endpoints), "10.9.9.")
                }
                _ => edit_after(&String::from_utf8_lossy(value), "key-"),
            };
            let Some(edit) = edit else { continue };
            let newest = self.edits.insert(key.to_vec(), edit).unwrap_or_default();
            ensure(edit >= newest, || {
                format!(
                    "revival: {:?} has edit {edit} after {newest}",
                    decode::<FactKey>("fact key", key).ok()
                )
            })?;
        }
        Ok(())
    }
}

fn check_specs(before: &RoutingSnapshot, state: &RoutingSnapshot) -> Checked {
    for encoded in state.specs().keys_that_differ(before.specs()) {
        let key: ObjectKey = decode("object key", encoded).map_err(|error| error.to_string())?;
        let [old, new] =
            [before, state].map(|of| Version::of(of.specs().value(encoded).as_deref()));
        let facts = |key: FactKey| [before, state].map(|of| of.facts().value(&encode(&key)));
        let ([old_pin, pin], [old_rollback, rollback]) = (
            facts(FactKey::Pin(key.clone())),
            facts(FactKey::Rollback(
                Kind::Rollback.object(&key.namespace, "undo"),
            )),
        );
        let is_same_object = old.object()["metadata"]["uid"] == new.object()["metadata"]["uid"];
        ensure(
            !is_same_object || pin.is_some() || new.generation() >= old.generation(),
            || {
                format!(
                    "generations: {key} has {} after {}",
                    new.generation(),
                    old.generation()
                )
            },
        )?;
        // No user of the simulation deletes a route or adds a restriction, which would end a pin too.
        let is_rolled_back = old_pin.is_some_and(|pin| {
            matches!(
                decode("fact", pin),
                Ok(Fact::Pin(api_snapshot::hold::Pin::Rollback { .. }, _))
            )
        });
        ensure(!is_rolled_back || rollback != old_rollback, || {
            format!("pins: {key} has changed while it was pinned")
        })?;
    }
    Ok(())
}
