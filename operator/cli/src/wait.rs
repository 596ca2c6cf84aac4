//! `wait`: until the current version of each object has a condition, or cannot get it.

mod cluster;
mod folder;
mod goal;
mod lasting;
mod receipt;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{anyhow, bail, ensure};
use api::Kind;
use api_admin::ObjectRef;
use operator_status::verdict::Verdict;
use serde_json::{Value, json};

use self::cluster::Watches;
use self::folder::Folder;
use self::goal::{Goal, Goals, Observation};
pub(crate) use self::receipt::Receipts;
use crate::client::Client;
use crate::output::Output;
use crate::query::{Id, Objects};
use crate::selection::{Selection, Targets};
use crate::store::{Follower, Store, serves_ingresses};
use crate::terminal::{line, one_line, print, report};

/// Time for one check, also beyond the timeout. As in kubectl, `--timeout=0` checks once.
const CHECK_TIMEOUT_MIN: Duration = Duration::from_secs(2);
/// After this time, `wait` says what it waits for.
const EXPLAIN_AFTER: Duration = Duration::from_secs(2);
/// Objects for which it says that.
const EXPLAINED_MAX: usize = 10;
/// Attempts to read the parents of a blocked object. The user may lack the permission for that.
const PARENT_READS_MAX: u32 = 5;
/// Time in which the statuses follow the objects that the operator has read from a folder.
const SETTLE: Duration = Duration::from_secs(1);
/// The same in a cluster, where the operator gets the objects of one change from several watches.
const SETTLE_IN_CLUSTER: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
pub(crate) struct Wait {
    #[command(flatten)]
    selection: Selection,
    /// All objects of the kinds
    #[arg(long)]
    all: bool,
    /// What to wait for: create, delete, condition=TYPE[=STATUS], TYPE, or jsonpath={PATH}[=VALUE]. Can be repeated [default: no configuration error, and Propagated for a route, an Ingress or a Rollback, Programmed for a gateway, otherwise Accepted]
    #[arg(long = "for", value_name = "CONDITION", value_parser = Goal::parse)]
    goals: Vec<Goal>,
    /// Time for all objects, for example 30s or 2m
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = duration)]
    timeout: Duration,
    #[command(flatten)]
    output: Output,
}

/// The objects that have neither reached their goals nor failed.
struct Waiting<'w> {
    goals: Goals<'w>,
    objects: BTreeMap<Id, Pending>,
    failures: Vec<(Id, String)>,
    /// The JSON of the objects that have reached their goals.
    met: Vec<Value>,
    output: Output,
    /// Whether an Ingress of another controller is no failure, because it is only one of the selected objects.
    skips_other_classes: bool,
    /// With `None`, each object is printed when it has reached its goals.
    unconfirmed: Option<Unconfirmed>,
}

/// The objects that have reached their goals, and are checked again before they are printed.
#[derive(Default)]
struct Unconfirmed {
    ids: Vec<Id>,
    has_warnings: bool,
    /// Whether there is no other object that could change its status.
    is_only_object: bool,
}

#[derive(Default)]
struct Pending {
    reason: String,
    /// The uid at the first check.
    uid: Option<String>,
    /// Whether another object is missing or wrong.
    is_blocked: bool,
    /// In a cluster, the blocked object, until it is known whether that can end by itself.
    unjudged: Option<Value>,
    /// How often its parents could not be read.
    failed_reads: u32,
    /// Since when it is blocked although the operator has read all of its folder, or in a cluster
    /// although no controller can help.
    blocked_since: Option<Instant>,
}

enum Source<'c> {
    Cluster(Watches<'c>),
    Folder(Folder<'c>),
}

impl Wait {
    /// Continues after an object that fails, so that one run reports all of them.
    pub(crate) async fn run(mut self, client: &Client) -> anyhow::Result<()> {
        let end = Instant::now() + self.timeout;
        self.selection.or_default_namespace();
        let (targets, goals) = (self.selection.targets()?, Goals::new(&self.goals)?);
        ensure!(
            self.all || targets.are_limited(),
            "name an object, or use --all, --selector or -f"
        );
        let (mut ids, listed) = match targets.ids() {
            Some(ids) => (ids, None),
            None => {
                let objects = Box::pin(list(client, &targets, goals, end)).await?;
                (objects.keys().cloned().collect(), Some(objects))
            }
        };
        if goals.need_condition() {
            Box::pin(skip_unserved_ingresses(
                client,
                &mut ids,
                targets.are_of_files,
            ))
            .await?;
        }
        let mut waiting = Waiting::new(goals, ids, targets.are_of_files)?;
        waiting.output = self.output;
        waiting.run(client, listed, end).await;
        print(&self.output.render(&waiting.json(), String::new)?);
        waiting.finish()
    }
}

/// Waits for objects that a command has just written. [`Receipts`] waits for those without
/// conditions.
pub(crate) async fn until_served(
    client: &Client,
    mut ids: Vec<Id>,
    timeout: Duration,
    output: Output,
) -> anyhow::Result<()> {
    let (end, goals) = (Instant::now() + timeout, Goals::new(&[])?);
    ids.retain(|id| goals.apply_to(id.resource));
    Box::pin(skip_unserved_ingresses(client, &mut ids, true)).await?;
    let mut waiting = Waiting {
        output,
        unconfirmed: Some(Unconfirmed {
            is_only_object: ids.len() == 1,
            ..Unconfirmed::default()
        }),
        ..Waiting::new(goals, ids, true)?
    };
    waiting.run(client, None, end).await;
    // A changed annotation gives no new generation, so a refusal can be that of the previous version. And a warning can be about an object that follows.
    let unconfirmed = waiting.unconfirmed.take().unwrap_or_default();
    if unconfirmed.has_warnings || !waiting.failures.is_empty() {
        tokio::time::sleep(SETTLE).await;
    }
    // The status of an unchanged object can be older than the change of another one.
    let mut doubtful = unconfirmed.ids;
    doubtful.extend(waiting.failures.drain(..).map(|(id, _)| id));
    if !doubtful.is_empty() {
        let pending = doubtful.into_iter().map(|id| (id, Pending::default()));
        waiting.objects.extend(pending);
        waiting.run(client, None, end).await;
    }
    waiting.finish()
}

/// Waits for objects that a command has just deleted.
pub(crate) async fn until_deleted(
    client: &Client,
    ids: Vec<Id>,
    timeout: Duration,
    output: Output,
) -> anyhow::Result<()> {
    let goals = [Goal::Delete];
    let mut waiting = Waiting {
        output,
        ..Waiting::new(Goals::new(&goals)?, ids, true)?
    };
    waiting.run(client, None, Instant::now() + timeout).await;
    waiting.finish()
}

/// Manifests can have Ingresses for another controller beside routes, and their user may have no access to the operator.
async fn skip_unserved_ingresses(
    client: &Client,
    ids: &mut Vec<Id>,
    are_of_files: bool,
) -> anyhow::Result<()> {
    if !ids.iter().any(|id| id.is(Kind::Ingress)) {
        return Ok(());
    }
    let cause = match serves_ingresses(client).await {
        Ok(true) => return Ok(()),
        Ok(false) => "the operator serves no Ingresses; set the value ingress.enabled of the chart"
            .to_owned(),
        Err(error) => format!("only the operator has the conditions of Ingresses: {error:#}"),
    };
    ids.retain(|id| !id.is(Kind::Ingress));
    ensure!(are_of_files && !ids.is_empty(), "{cause}");
    report(&line("note:", &format!("Ingresses are skipped: {cause}")));
    Ok(())
}

/// The objects that the arguments select without naming them completely.
async fn list(
    client: &Client,
    targets: &Targets,
    goals: Goals<'_>,
    end: Instant,
) -> anyhow::Result<Objects> {
    const NOTHING: &str = "there is nothing to wait for; check the namespace, or use -A";
    let store = Store::current(client);
    let found = targets.existing(&store, |_| goals.detail()).await?;
    if let Some(damage) = store.damage() {
        bail!("{damage}");
    }
    let missing = |objects: &Objects| {
        targets
            .missing(objects)
            .or(objects.is_empty().then(|| NOTHING.into()))
    };
    match missing(&found.objects) {
        Some(_) if goals.has_create() => {}
        Some(missing) if !goals.has_delete() => bail!("{missing}"),
        _ => return Ok(found.objects),
    }
    let mut follower = Follower::new(client, found);
    loop {
        follower.objects.retain(|id, _| targets.includes(id));
        let Some(missing) = missing(&follower.objects) else {
            return Ok(follower.objects);
        };
        let update = tokio::time::timeout_at(end.into(), follower.next()).await;
        ensure!(
            update.is_ok(),
            "the objects were not created in time: {missing}"
        );
    }
}

impl<'w> Waiting<'w> {
    /// Manifests contain Services and other objects without conditions next to those with them.
    fn new(goals: Goals<'w>, mut ids: Vec<Id>, are_of_files: bool) -> anyhow::Result<Self> {
        let mut unfit = ids.iter().filter(|id| !goals.apply_to(id.resource));
        if let Some(id) = unfit.next() {
            ensure!(
                are_of_files && unfit.count() + 1 < ids.len(),
                "{} has no conditions; wait for a Gateway, a route or a policy that uses it, or use --for=create",
                id.resource
            );
        }
        ids.retain(|id| goals.apply_to(id.resource));
        Ok(Self {
            goals,
            skips_other_classes: ids.len() > 1,
            unconfirmed: None,
            objects: ids.into_iter().map(|id| (id, Pending::default())).collect(),
            failures: Vec::new(),
            met: Vec::new(),
            output: Output::default(),
        })
    }

    /// Ends when no object waits, or at `end`.
    async fn run(&mut self, client: &Client, listed: Option<Objects>, end: Instant) {
        let mut source = match client.cluster() {
            Some(_) => Source::Cluster(Watches::new(client, self.goals, listed)),
            None => Source::Folder(Folder::new(client)),
        };
        let mut explain_at = Some(Instant::now() + EXPLAIN_AFTER);
        // The only check must not fail because the API server is slow.
        let check_time = if client.cluster().is_some() && Instant::now() >= end {
            operator_kubeconfig::REQUEST_TIMEOUT
        } else {
            CHECK_TIMEOUT_MIN
        };
        while !self.objects.is_empty() {
            let limit = end.max(Instant::now() + check_time);
            let checked =
                tokio::time::timeout_at(limit.into(), Box::pin(self.check(client, &mut source)))
                    .await;
            // Failed requests are repeated.
            if let Err(error) = checked.unwrap_or_else(|_| Err(anyhow!("no answer"))) {
                self.objects
                    .values_mut()
                    .for_each(|pending| pending.reason = format!("{error:#}"));
            }
            if Instant::now() >= end {
                break;
            }
            if explain_at.take_if(|at| *at < Instant::now()).is_some() {
                self.explain();
            }
        }
    }

    /// Waits briefly for news, and prints the objects that have reached their goals.
    async fn check(&mut self, client: &Client, source: &mut Source<'_>) -> anyhow::Result<()> {
        let ids = Vec::from_iter(self.objects.keys());
        let observed = match source {
            Source::Cluster(watches) => watches.observe(&ids).await?,
            Source::Folder(folder) => folder.observe(&ids).await?,
        };
        for (id, observation) in observed {
            self.update(&id, &observation, matches!(source, Source::Folder(_)));
        }
        let is_new = |pending: &Pending| pending.is_blocked && pending.blocked_since.is_none();
        let settle = match source {
            Source::Folder(folder) => {
                if self.objects.values().any(is_new) && folder.is_read().await.unwrap_or(false) {
                    for pending in self.objects.values_mut().filter(|pending| is_new(pending)) {
                        pending.blocked_since = Some(Instant::now());
                    }
                }
                SETTLE
            }
            // An object that still waits can be the one that ends the block of another.
            Source::Cluster(_) if self.objects.values().all(|pending| pending.is_blocked) => {
                self.judge_next(client).await;
                SETTLE_IN_CLUSTER
            }
            Source::Cluster(_) => return Ok(()),
        };
        let is_settled = |_: &Id, pending: &mut Pending| {
            pending
                .blocked_since
                .is_some_and(|at| at.elapsed() >= settle)
        };
        let failed = self.objects.extract_if(.., is_settled);
        self.failures
            .extend(failed.map(|(id, pending)| (id, pending.reason)));
        Ok(())
    }

    /// Judges one blocked object, so that many of them do not flood the API server.
    async fn judge_next(&mut self, client: &Client) {
        for (id, pending) in &mut self.objects {
            if let Some(object) = pending.unjudged.take() {
                let stays = Box::pin(lasting::stays_blocked(client, id, &object)).await;
                if let Ok(stays) = stays {
                    pending.blocked_since = stays.then(Instant::now);
                } else {
                    pending.failed_reads += 1;
                    pending.unjudged = (pending.failed_reads < PARENT_READS_MAX).then_some(object);
                }
                return;
            }
        }
    }

    fn update(&mut self, id: &Id, observation: &Observation, is_in_folder: bool) {
        let Some(pending) = self.objects.get_mut(id) else {
            return;
        };
        if let Some(message) = observation
            .other_class()
            .filter(|_| self.goals.need_condition())
        {
            match self.skips_other_classes {
                true => report(&line("note:", &format!("{id} is skipped: {message}"))),
                false => self.failures.push((id.clone(), message.to_string())),
            }
            return drop(self.objects.remove(id));
        }
        pending.uid = pending.uid.take().or_else(|| observation.uid());
        let verdict =
            is_in_folder.then(|| self.goals.verdict_without_status(id.resource, observation));
        match verdict.flatten().unwrap_or_else(|| {
            self.goals
                .verdict(id.resource, observation, pending.uid.as_deref())
        }) {
            Verdict::Met(message, problems) => match &mut self.unconfirmed {
                Some(unconfirmed) if !unconfirmed.is_only_object || !problems.is_empty() => {
                    unconfirmed.ids.push(id.clone());
                    unconfirmed.has_warnings |= !problems.is_empty();
                }
                _ => {
                    self.output.progress(&format!("{id} {message}"));
                    let object = ObjectRef::from(&id.key());
                    self.met.push(json!({"object": object, "met": true, "message": message, "warnings": problems}));
                    for problem in problems {
                        report(&line("warning:", &format!("{id}: {problem}")));
                    }
                }
            },
            Verdict::Refused(reason) => self.failures.push((id.clone(), reason)),
            Verdict::Blocked(reason) => {
                let is_news = !pending.is_blocked || pending.reason != reason;
                if let Observation::Present { object, .. } = observation
                    && is_news
                    && !is_in_folder
                {
                    (pending.unjudged, pending.blocked_since) = (Some(object.clone()), None);
                }
                (pending.reason, pending.is_blocked) = (reason, true);
                return;
            }
            Verdict::Pending(reason) => {
                (pending.reason, pending.is_blocked, pending.blocked_since) = (reason, false, None);
                return;
            }
        }
        self.objects.remove(id);
    }

    fn explain(&self) {
        for (id, pending) in self.objects.iter().take(EXPLAINED_MAX) {
            report(&line(
                "note:",
                &format!("waiting for {id}: {}", pending.reason),
            ));
        }
        if let more @ 1.. = self.objects.len().saturating_sub(EXPLAINED_MAX) {
            report(&line("note:", &format!("waiting for {more} more")));
        }
    }

    fn json(&self) -> Value {
        let failed = self.failures.iter().map(|(id, reason)| (id, reason));
        let late = self
            .objects
            .iter()
            .map(|(id, pending)| (id, &pending.reason));
        let unmet = failed.chain(late).map(|(id, reason)| {
            let object = ObjectRef::from(&id.key());
            json!({"object": object, "met": false, "message": reason, "warnings": []})
        });
        let objects: Vec<Value> = self.met.iter().cloned().chain(unmet).collect();
        json!({"objects": objects})
    }

    fn finish(self) -> anyhow::Result<()> {
        let mut failures = Vec::from_iter(
            self.failures
                .iter()
                .map(|(id, reason)| format!("{id}: {reason}")),
        );
        for (id, Pending { reason, .. }) in &self.objects {
            let missed = self.goals.missed(id.resource);
            failures.push(format!("{id} {missed} in time: {reason}"));
        }
        let last = failures.pop();
        for failure in &failures {
            report(&line("error:", failure));
        }
        last.map_or(Ok(()), |failure| Err(anyhow!("{}", one_line(&failure))))
    }
}

/// Parses `90s` or `1m30s`. A number without a unit means seconds.
pub(crate) fn duration(text: &str) -> anyhow::Result<Duration> {
    match text.parse::<u32>() {
        Ok(seconds) => Ok(Duration::from_secs(seconds.into())),
        Err(_) => Ok(text.parse::<jiff::SignedDuration>()?.try_into()?),
    }
}
