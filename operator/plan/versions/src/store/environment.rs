//! The inputs of a translation beside the objects: the source, the time, the pools and the
//! addresses.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, PoolName, TenantId, Timestamp};
use api_pool::rollback::RolloutMode;
use api_snapshot::former_address::FormerAddress;
use operator_index::Parallel;
use operator_ingress::{Served, Settings};

use super::Store;

/// Sets inputs of the next translation. None of them causes an update by itself.
#[derive(Debug)]
pub struct Environment<'a>(&'a mut Store);

impl Store {
    pub(crate) fn environment(&mut self) -> Environment<'_> {
        Environment(self)
    }
}

impl<'a> Environment<'a> {
    /// Also serves Ingresses. Call it before the first object.
    pub fn serve_ingresses(self, settings: Settings, parallel: Parallel) {
        let (model, (ingresses, index)) = (&mut self.0.model, Served::with_empty_index(settings));
        model.index = index.with_main_pool(model.translation.settings().pool.clone());
        model.ingresses = ingresses;
        model.ingresses.set_parallel(parallel);
    }

    /// Lets the translation of all objects use a second thread.
    pub fn translate_in_parallel(self, parallel: Parallel) {
        self.0.model.translation.set_parallel(parallel);
    }

    /// From now on, the source reads Secrets and ConfigMaps one by one.
    pub fn enable_reads_by_name(self) {
        self.0.model.index.enable_reads_by_name();
    }

    /// Sets the time for certificates that expire.
    pub fn set_time(self, now: Timestamp) {
        self.0.model.translation.set_now(now);
    }

    /// Sets the rollout of the tenants that do not choose one.
    pub fn set_rollout(self, mode: RolloutMode) {
        self.0.rollout = mode;
    }

    /// The tenants with a Gateway in an additional pool that stages its changes.
    pub fn staged_tenants(self) -> &'a mut BTreeSet<TenantId> {
        &mut self.0.staged_tenants
    }

    /// Sets the memory of the shards of each pool; `None` without a limit.
    pub fn set_reported_memory(self, reported: BTreeMap<PoolName, Option<u64>>) {
        let model = &mut self.0.model;
        model
            .translation
            .set_reported_memory(&model.index, reported);
    }

    /// See [`operator_translate::Translation::return_to_pool`].
    pub fn return_to_pool(self, gateway: &GatewayKey, pool: PoolName) {
        self.0.model.translation.return_to_pool(gateway, pool);
    }

    /// See [`operator_translate::Translation::replace_former_addresses`].
    pub fn replace_former_addresses(
        self,
        gateway: &GatewayKey,
        old: &[FormerAddress],
        new: &[FormerAddress],
    ) {
        self.0
            .model
            .translation
            .replace_former_addresses(gateway, old, new);
    }

    /// See [`operator_translate::Translation::forget_served`].
    pub fn forget_served(self, gateway: &GatewayKey) {
        self.0.model.translation.forget_served(gateway);
    }
}
