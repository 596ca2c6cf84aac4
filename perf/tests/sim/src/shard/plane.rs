//! A data plane that keeps what it is given. Each rule gets ten requests a second.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{
    BackendKey, CertificateKey, GatewayKey, PortKey, Revision, RouteKey, RouteKind, TenantId,
    TrustBundleKey,
};
use api_snapshot::config::BackendTls;
use api_snapshot::facts::{Backend, Binding, Certificate, TrustBundle};
use api_snapshot::stage::{Observation, Outcomes, Traffic};
use api_snapshot::tenancy::TenantFact;
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Fact, FactKey};
use parking_lot::Mutex;
use shard_proxy_subscribe::PrepareFailure;
use shard_proxy_table::SubTable;

use crate::determinism::now;
use crate::plant::Plant;

/// All requests of a rule fail whose name ends with this.
pub(crate) const BAD: &str = "-bad";
/// The Secret with the certificate of an Ingress.
pub(crate) const MEMBER_SECRET: &str = "member";

#[derive(Default)]
pub(crate) struct Plane(pub(crate) Mutex<Served>);

#[derive(Default)]
pub(crate) struct Served {
    /// Each with its target ports.
    pub(crate) tables: BTreeMap<GatewayKey, (SubTable<()>, Vec<u16>)>,
    pub(crate) backends: BTreeMap<BackendKey, Backend>,
    /// The certificates and secrets, each with the Gateway that uses it.
    keys: BTreeSet<(GatewayKey, &'static str)>,
    /// The facts by which it passes connections on.
    pub(crate) directory: BTreeMap<FactKey, Fact>,
    /// Whether a table, a key or the directory has changed since the checks have looked.
    pub(crate) has_changed: bool,
    stages: BTreeMap<GatewayKey, (Revision, Duration)>,
}

impl Served {
    /// Each table and key, with its Gateway.
    pub(crate) fn holdings(&self) -> impl Iterator<Item = (GatewayKey, &'static str)> {
        let tables = self
            .tables
            .keys()
            .map(|gateway| (gateway.clone(), "the table"));
        self.keys.iter().cloned().chain(tables)
    }

    /// Each Gateway has at most one key of each kind. The member of a namespace, whose name is
    /// derived, goes by the name of its Secret. All other keys are those of the Gateway `g`.
    fn set_key(&mut self, (namespace, name): (&str, &str), kind: &'static str, is_held: bool) {
        let user = if name == MEMBER_SECRET { name } else { "g" };
        let key = (GatewayKey::new(namespace, user), kind);
        if is_held {
            self.keys.insert(key);
        } else if !Plant::KeepKeys.is_active() {
            self.keys.remove(&key);
        }
        self.has_changed = true;
    }

    pub(crate) fn owner_of(&self, port: u16) -> Option<&GatewayKey> {
        self.tables
            .iter()
            .find(|(_, (_, ports))| ports.contains(&port))
            .map(|(gateway, _)| gateway)
    }

    fn observe(
        &self,
        gateway: &GatewayKey,
        (after, since): (Revision, Duration),
    ) -> Option<Observation> {
        let ((table, _), seconds) = (self.tables.get(gateway)?, (now() - since).as_secs());
        let routes = table.rules().map(|rule| {
            let (total, is_bad) = (
                10 * seconds,
                rule.name().is_some_and(|name| name.ends_with(BAD)),
            );
            let during = Outcomes {
                total,
                failed: if is_bad { total } else { 0 },
                ..Outcomes::default()
            };
            (
                RouteKey::clone(&rule.route),
                Traffic {
                    before: Outcomes {
                        total: 100,
                        ..Outcomes::default()
                    },
                    during,
                },
            )
        });
        Some(Observation {
            gateway: gateway.clone(),
            after,
            serving: table.revision(),
            seconds,
            all: Traffic::default(),
            routes: routes.collect(),
        })
    }
}

impl shard_proxy_subscribe::Plane for Plane {
    type Backend = ();
    type Prepared = (SubTable<()>, Vec<u16>);

    fn backend(&self, _: &BackendKey, _: RouteKind, _: Option<&BackendTls>) {}

    fn set_backend(&self, key: &BackendKey, backend: &Backend) {
        self.0.lock().backends.insert(key.clone(), backend.clone());
    }

    fn remove_backend(&self, key: &BackendKey) {
        self.0.lock().backends.remove(key);
    }

    fn change_certificates(
        &self,
        changes: Vec<(CertificateKey, Option<Certificate>)>,
    ) -> Vec<String> {
        let mut served = self.0.lock();
        for (key, certificate) in changes {
            served.set_key(
                (&key.namespace, &key.name),
                "the private key",
                certificate.is_some(),
            );
        }
        Vec::new()
    }

    fn change_authorities(&self, _: Vec<(TrustBundleKey, Option<TrustBundle>)>) {}

    fn set_policy_fact(&self, key: &FactKey, fact: Option<Fact>) {
        let secret = match key {
            FactKey::PolicyData(data) => Some((data.object.namespace.as_str(), "the passwords")),
            FactKey::GatewaySecret(gateway) => Some((gateway.namespace.as_str(), "the secret")),
            _ => None,
        };
        if let Some((namespace, kind)) = secret {
            self.0
                .lock()
                .set_key((namespace, "g"), kind, fact.is_some());
        }
        if let FactKey::ShardedFront(_)
        | FactKey::Member { .. }
        | FactKey::MemberNames { .. }
        | FactKey::Peers = key
        {
            let mut served = self.0.lock();
            served.has_changed = true;
            match fact {
                Some(Fact::Member(_))
                    if Plant::KeepLocations.is_active() && served.directory.contains_key(key) => {}
                Some(fact) => _ = served.directory.insert(key.clone(), fact),
                None => _ = served.directory.remove(key),
            }
            return;
        }
        let FactKey::Stage(gateway) = key else { return };
        let stages = &mut self.0.lock().stages;
        let known = stages.remove(gateway);
        if let Some(Fact::Stage(stage)) = fact {
            stages.insert(
                gateway.clone(),
                known
                    .filter(|(after, _)| *after == stage.after)
                    .unwrap_or((stage.after, now())),
            );
        }
    }

    fn prepare(
        &self,
        table: SubTable<()>,
        bindings: &BTreeMap<PortKey, Binding>,
    ) -> Result<Self::Prepared, PrepareFailure> {
        let ports = table
            .listeners()
            .filter_map(|listener| Some(bindings.get(&listener.spec.port_key())?.target_port))
            .collect();
        Ok((table, ports))
    }

    async fn activate(&self, prepared: Vec<Self::Prepared>) {
        let mut served = self.0.lock();
        for (table, mut ports) in prepared {
            if Plant::SkipPorts.is_active() && !served.tables.contains_key(table.gateway()) {
                ports.clear();
            }
            tracing::info!(gateway = %table.gateway(), revision = %table.revision(), rules = ?Vec::from_iter(table.rules().filter_map(|rule| rule.name())), ?ports, "activated");
            // As with real sockets, a port has one owner.
            served
                .tables
                .values_mut()
                .for_each(|(_, others)| others.retain(|port| !ports.contains(port)));
            served
                .tables
                .insert(table.gateway().clone(), (table, ports));
        }
        served.has_changed = true;
    }

    async fn remove(&self, gateway: &GatewayKey) {
        tracing::info!(%gateway, "removed");
        let mut served = self.0.lock();
        served.tables.remove(gateway);
        served.has_changed = true;
    }

    async fn leave(&self, gateway: &GatewayKey) {
        self.remove(gateway).await;
    }

    fn load(&self) -> (u64, u64, u64) {
        (0, 0, 0)
    }

    fn usage(&self) -> ShardUsage {
        let served = self.0.lock();
        // The largest port first, so that the set grows once.
        let tables = served.tables.values();
        let ports: BTreeSet<_> = tables
            .flat_map(|(_, ports)| ports.iter().copied())
            .collect();
        ShardUsage {
            cpu_millis_max: 1000,
            // No simulated shard connects to another one.
            peer_address: Some(([127, 0, 0, 1], 7001).into()),
            target_ports: ports.into_iter().rev().collect(),
            stages: served
                .stages
                .iter()
                .filter_map(|(gateway, stage)| served.observe(gateway, *stage))
                .collect(),
            ..ShardUsage::default()
        }
    }

    async fn waking(&self) {
        std::future::pending::<()>().await;
    }

    fn set_tenant(&self, _: &TenantId, _: Option<&TenantFact>) {}
}
