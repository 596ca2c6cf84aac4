//! Brings the content of a backup into the state: into a new history, or into one that already serves.
//!
//! A restore only adds. The objects and the running shards take precedence, so it cannot change what valid objects mean. A
//! Rollback is such an object, so its pins return. The one exception is the age of the installation: with the
//! backup of an older one, its defaults return.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use api::{Kind, ObjectKey, Revision};
use api_snapshot::backup::Backup;
use api_snapshot::hold::Pin;
use api_snapshot::{
    Command, Delta, EntrySet, Epoch, Fact, FactKey, GatewayDelta, Level, Op, decode, encode,
};
use operator_objects::stored;
use operator_planner::Plan;
use operator_slo::usage::UsageLedger;
use tokio::sync::oneshot;

use crate::backups::RestoreRequest;
use crate::pipeline::Pipeline;
use crate::proposer::Cause;
use crate::source::Source;

/// Pause after a failed read of the recovered state.
const READ_RETRY: Duration = Duration::from_secs(1);
const INTERRUPTED: &str = "the restore was not committed; see `shardway status`, then run it again";

impl Pipeline {
    /// Waits for the backup with which a new history must begin, if any. `Err` if the term ends first.
    pub(crate) async fn first_backup(
        &mut self,
        term: u64,
        source: &mut Source,
    ) -> Result<Option<RestoreRequest>, ()> {
        let has_begun = self.state.snapshot.read().epoch() != Epoch::NONE;
        if has_begun || !self.backups.is_awaited || self.backups.recovered.exists() {
            return Ok(None);
        }
        self.metrics.overview.write().awaits_backup = true;
        let request = loop {
            tokio::select! {
                Some(request) = self.backups.requests.recv() => break Ok(Some(request)),
                batch = source.next(false) => self.follow(batch),
                _ = self.leadership.changed() => {}
            }
            if self.leadership.borrow().own_term() != Some(term) {
                break Err(());
            }
        };
        self.metrics.overview.write().awaits_backup = false;
        request
    }

    /// Sets the level of a new history, and fills it from a backup.
    pub(crate) async fn prepare_history(&mut self, backup: Option<RestoreRequest>) {
        let wanted = self.wanted_level.unwrap_or(Level::MAX);
        let recovered = match self.recovered_state() {
            Ok(recovered) => recovered,
            Err(error) => {
                let path = self.backups.recovered.display();
                tracing::error!(%error, %path, "the state of the lost cluster cannot be read; trying again. Delete the file to continue without it");
                tokio::time::sleep(READ_RETRY).await;
                return self.proposer.request_resync();
            }
        };
        let interrupted = self.interrupted_backup.take();
        let backup = backup.or_else(|| Some((interrupted?, oneshot::channel().0)));
        // The next attempt reads a recovered state from its file again, and so keeps its level.
        let is_from_user = backup.is_some();
        let (level, backup) = match (backup, recovered) {
            (Some(request), _) => (wanted.max(request.0.level), Some(request)),
            // A recovery must not end the time in which a rollback is possible.
            (None, Some(state)) => (state.level, Some((state, oneshot::channel().0))),
            (None, None) => (wanted, None),
        };
        let level = level.min(Level::MAX);
        let is_raised = level > self.state.snapshot.read().level();
        if is_raised && !self.proposer.command(Command::SetLevel(level)).await {
            if let Some((backup, reply)) = backup {
                self.interrupted_backup = is_from_user.then_some(backup);
                let _ = reply.send(Err(INTERRUPTED.into()));
            }
            return;
        }
        if let Some((backup, reply)) = backup {
            let delta = self.missing_parts(&backup, |_| true, |_| true);
            let result = self.commit_backup(delta, backup.history.clone()).await;
            self.interrupted_backup = (is_from_user && result.is_err()).then_some(backup);
            let _ = reply.send(result);
        } else {
            self.record_first_level().await;
        }
    }

    /// Marks an installation as new, so that it gets the defaults of this release.
    async fn record_first_level(&mut self) {
        let committed = self.state.snapshot_copy();
        // Facts come from an earlier attempt, from a backup, or from a release without histories.
        if committed.level() < Level::FIRST_LEVEL_FACT || !committed.facts().is_empty() {
            return;
        }
        let mut delta = Delta::default();
        let fact = Fact::FirstLevel(committed.level());
        delta.facts.ops.push(Op::put(&FactKey::FirstLevel, &fact));
        self.proposer
            .commit(delta, Cause::objects(&[]), |_| {})
            .await;
    }

    /// Adds the history, the error budgets, the pins, and the last valid versions of invalid objects that have none or an older one.
    pub(crate) async fn restore(&mut self, (backup, reply): RestoreRequest) {
        let level = self.state.snapshot.read().level();
        if !self.leads() || level < Level::SPECS {
            let reason = match self.leads() {
                true => format!(
                    "a restore needs format level 2, and the installation has {level}; set formatLevel: 2 in the ShardPool"
                ),
                false => "this replica does not lead; `shardway status` names the leader, or says why there is none".to_owned(),
            };
            return drop(reply.send(Err(reason)));
        }
        // An unread object may have been deleted since the backup.
        let is_needed = |key: &ObjectKey| self.planner.index().rejected(key).is_some();
        let mut delta = self.missing_parts(&backup, is_needed, |key| match key {
            FactKey::Fallback(_) => true,
            FactKey::ReservedName(_) => level >= Level::FIRST_USE,
            _ => false,
        });
        // The objects of a folder lose their uids with the data. In a cluster, another uid means that the route was deleted.
        let is_folder = self.sizing_of_flags.is_some();
        for value in delta
            .facts
            .ops
            .iter_mut()
            .flat_map(|op| &mut op.value)
            .filter(|_| is_folder)
        {
            if let Some(fallback) = self.planner.versions().fallback_from_backup(value) {
                *value = encode(&fallback);
            }
        }
        let counts = merged_counts(self.state.snapshot.read().facts(), &backup);
        delta.facts.ops.extend(counts);
        if level >= Level::USAGE {
            delta
                .facts
                .ops
                .extend(merged_usage(self.state.snapshot.read().facts(), &backup));
        }
        if level >= Level::HISTORY {
            self.add_pins(&backup, &mut delta);
        }
        let result = self.commit_backup(delta, backup.history).await;
        self.proposer.request_resync();
        let _ = reply.send(result);
    }

    /// Adds the pins that still apply, with the versions that they pin and the results of their Rollbacks.
    fn add_pins(&self, backup: &Backup, delta: &mut Delta) {
        let (mut objects, mut results) = (BTreeSet::new(), BTreeSet::new());
        for op in &backup.facts {
            let fact = decode("fact", op.value.as_deref().unwrap_or_default());
            if let (Ok(FactKey::Pin(key)), Ok(Fact::Pin(pin, _))) =
                (decode("fact key", &op.key), fact)
                && self.planner.versions().holds().lacks_pin(&key, &pin)
            {
                delta.facts.ops.push(op.clone());
                objects.insert(encode(&key));
                if let Pin::Rollback { name, .. } = pin {
                    // Its result is valid only with the uid in its spec.
                    let rollback = Kind::Rollback.object(&key.namespace, &name);
                    objects.insert(encode(&rollback));
                    results.insert(encode(&FactKey::Rollback(rollback)));
                }
            }
        }
        delta.facts.ops.extend(
            backup
                .facts
                .iter()
                .filter(|op| results.contains(&op.key))
                .cloned(),
        );
        delta.specs.retain(|op| !objects.contains(&op.key));
        let saved = BTreeMap::from_iter(backup.specs.iter().map(|op| (&op.key, &op.value)));
        delta.specs.extend(objects.into_iter().map(|key| Op {
            value: saved.get(&key).and_then(|value| (*value).clone()),
            key,
        }));
    }

    /// The selected specs and facts of a backup, and its Gateways, as far as the state lacks them or has older specs.
    fn missing_parts(
        &self,
        backup: &Backup,
        selects_spec: impl Fn(&ObjectKey) -> bool,
        selects_fact: impl Fn(&FactKey) -> bool,
    ) -> Delta {
        let committed = self.state.snapshot_copy();
        let specs = backup.specs.iter().filter(|op| {
            is_newer(
                op.value.as_deref(),
                committed.specs().value(&op.key).as_deref(),
            ) && decode("object key", &op.key).is_ok_and(|key| selects_spec(&key))
        });
        let facts = backup.facts.iter().filter(|op| {
            committed.facts().value(&op.key).is_none()
                && decode("fact key", &op.key).is_ok_and(|key| selects_fact(&key))
        });
        let gateways = backup
            .gateways
            .iter()
            .filter(|(gateway, _)| committed.gateway(gateway).is_none());
        let gateways = gateways.map(|(gateway, ops)| GatewayDelta {
            base: Some(Revision(0)),
            ..GatewayDelta::full(gateway.clone(), &EntrySet::from_iter(ops))
        });
        let mut delta = Delta {
            specs: specs.cloned().collect(),
            gateways: gateways.collect(),
            ..Delta::default()
        };
        delta.facts.ops = facts.cloned().collect();
        // The installation is as old as its backup, whose objects can rely on earlier defaults.
        let first_level = encode(&FactKey::FirstLevel);
        if committed.first_level().is_some() && backup.facts.iter().all(|op| op.key != first_level)
        {
            delta.facts.ops.push(Op::remove(&FactKey::FirstLevel));
        }
        delta
    }

    async fn commit_backup(&mut self, delta: Delta, history: Vec<u8>) -> Result<(), String> {
        if self.state.snapshot.read().level() >= Level::SPECS {
            self.proposer
                .command(Command::RestoreHistory(history))
                .await;
        }
        let plan = Plan {
            delta,
            ..Plan::default()
        };
        self.commit(plan, Cause::internal("backup restored")).await;
        match self.proposer.needs_resync() {
            true => Err(INTERRUPTED.into()),
            false => Ok(()),
        }
    }

    /// `None` if there is none, or if it is damaged.
    fn recovered_state(&self) -> io::Result<Option<Backup>> {
        let bytes = match std::fs::read(&self.backups.recovered) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read?,
        };
        let backup = Backup::from_bytes(&bytes).inspect_err(|error| {
            tracing::error!(%error, "the state of the lost cluster is not used");
        });
        Ok(backup.ok())
    }

    pub(crate) fn remove_recovered_state(&self) {
        let epoch = self.state.snapshot.read().epoch();
        self.backups.remove_recovered_unless_needed(epoch);
    }
}

/// The operations that add the request counts of a backup to the committed ones.
fn merged_counts(committed: &EntrySet, backup: &Backup) -> Vec<Op> {
    let counts = |bytes: &[u8]| match decode("fact", bytes) {
        Ok(Fact::Requests(counts)) => Some(counts),
        _ => None,
    };
    let ops = backup.facts.iter().filter_map(|op| {
        let saved = counts(op.value.as_deref()?)?;
        let mut merged = committed
            .value(&op.key)
            .and_then(counts)
            .unwrap_or_default();
        merged.merge(&saved);
        Some(Op {
            key: op.key.clone(),
            value: Some(encode(&Fact::Requests(merged))),
        })
    });
    ops.collect()
}

/// The operations that add the usage of a backup to the committed usage.
fn merged_usage(committed: &EntrySet, backup: &Backup) -> Vec<Op> {
    let mut ledger = UsageLedger::restored(committed.iter());
    ledger.merge(&UsageLedger::restored(
        backup
            .facts
            .iter()
            .filter_map(|op| Some((&op.key[..], op.value.as_deref()?))),
    ));
    let facts =
        std::iter::from_fn(|| ledger.has_unsaved().then(|| ledger.take_unsaved())).flatten();
    facts
        .filter_map(|(key, fact)| Some(Op::put(&key, &fact?)))
        .collect()
}

/// Whether a saved spec has a higher generation than the committed one, or there is none.
fn is_newer(saved: Option<&[u8]>, committed: Option<&[u8]>) -> bool {
    let generation = |spec: Option<&[u8]>| Some(stored::summary(spec?)?.0);
    generation(saved) > generation(committed)
}
