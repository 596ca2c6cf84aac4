//! `wait`: until the current version of an object has a condition.

use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use api::condition::{reasons, types};
use api::kind::StatusShape;
use api::{Kind, ObjectKey};
use operator_source::spec_hash;
use operator_status::defect;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{Id, conditions, documents, list, path, text};
use crate::selection::Selection;
use crate::terminal::print;

/// Interval of requests to an operator, and to an API server.
const POLL: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(100));
/// Interval at which the folder is read again, because the object may change meanwhile.
const READ_AGAIN: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Wait {
    #[command(flatten)]
    selection: Selection,
    /// All objects of the kinds
    #[arg(long)]
    all: bool,
    /// Condition that must be True, as TYPE or condition=TYPE [default: Propagated for a route, Programmed for a gateway, otherwise Accepted]
    #[arg(long = "for", value_name = "CONDITION", value_parser = condition_type)]
    condition: Option<String>,
    /// Time for all objects, for example 30s or 2m
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = duration)]
    timeout: Duration,
}

impl Wait {
    pub(crate) async fn run(mut self, client: &Client) -> anyhow::Result<()> {
        let end = Instant::now() + self.timeout;
        if !self.selection.all_namespaces {
            self.selection.namespace.get_or_insert("default".into());
        }
        for (kind, namespace, name) in self.objects(client).await? {
            let key = kind.object(if kind.is_namespaced() { &namespace } else { "" }, &name);
            let condition = self.condition.as_deref().unwrap_or(in_effect(kind)?);
            print(&wait(client, key, condition, end).await?);
        }
        Ok(())
    }

    /// An object with a namespace and a name does not have to exist yet.
    async fn objects(&self, client: &Client) -> anyhow::Result<Vec<Id>> {
        let (selection, targets) = (&self.selection, self.selection.targets()?);
        ensure!(
            self.all
                || !selection.labels.is_empty()
                || targets.iter().all(|(_, name)| name.is_some()),
            "name an object, or use --all or --selector"
        );
        let named = targets
            .iter()
            .map(|&(kind, name)| Some((kind, selection.namespace.clone()?, name?.to_owned())));
        if let Some(named) = named.collect() {
            return Ok(named);
        }
        let found = selection.find(client, false).await?;
        ensure!(
            !found.is_empty(),
            "there is nothing to wait for; check the namespace, or use -A"
        );
        Ok(found.into_iter().map(|(id, _)| id).collect())
    }
}

/// Parses `90s` or `1m30s`. A number without a unit means seconds.
pub(crate) fn duration(text: &str) -> anyhow::Result<Duration> {
    match text.parse::<u32>() {
        Ok(seconds) => Ok(Duration::from_secs(seconds.into())),
        Err(_) => Ok(text.parse::<jiff::SignedDuration>()?.try_into()?),
    }
}

fn condition_type(text: &str) -> anyhow::Result<String> {
    let name = text
        .trim_start_matches("condition=")
        .trim_end_matches("=True")
        .trim_end_matches("=true");
    ensure!(
        !name.contains('=') && !["delete", "create"].contains(&name),
        "only conditions that become True are supported; use condition=TYPE"
    );
    Ok(if name.eq_ignore_ascii_case("propagated") {
        types::PROPAGATED
    } else {
        name
    }
    .into())
}

/// Waits until the current version of an object has a condition. The status of an older version, which the operator may still
/// report, is ignored. Failed requests are repeated.
async fn wait(
    client: &Client,
    key: ObjectKey,
    condition: &str,
    end: Instant,
) -> anyhow::Result<String> {
    let mut folder = InFolder::default();
    let mut last = "no answer".to_owned();
    let mut poll = tokio::time::interval(if client.cluster().is_some() {
        POLL.1
    } else {
        POLL.0
    });
    poll.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    while Instant::now() < end {
        poll.tick().await;
        let Ok(checked) =
            tokio::time::timeout_at(end.into(), check(client, &key, &mut folder, condition)).await
        else {
            break;
        };
        match checked {
            Ok(Ok(message)) => return Ok(format!("{key} {condition}: {message}\n")),
            Ok(Err(not_yet)) => last = not_yet,
            Err(error) => last = format!("{error:#}"),
        }
    }
    bail!("{key} did not reach {condition} in time: {last}")
}

/// The condition that reports that an object is in effect.
fn in_effect(kind: Kind) -> anyhow::Result<&'static str> {
    Ok(match kind.info().status {
        StatusShape::Conditions | StatusShape::Ancestors => types::ACCEPTED,
        StatusShape::Listeners => types::PROGRAMMED,
        StatusShape::Parents => types::PROPAGATED,
        StatusShape::None => {
            bail!("{kind} has no conditions; wait for a Gateway, a route or a policy that uses it")
        }
    })
}

/// Versions of the object in the folder. There are several if two files contain it.
#[derive(Default)]
struct InFolder {
    hashes: Vec<String>,
    read_at: Option<Instant>,
}

impl InFolder {
    async fn read(&mut self, client: &Client, key: &ObjectKey) -> anyhow::Result<()> {
        let documents = documents(client).await?;
        let own = documents.iter().filter(|document| document.key() == *key);
        self.hashes = own.map(|document| spec_hash(&document.object)).collect();
        self.read_at = Some(Instant::now());
        Ok(())
    }
}

async fn check(
    client: &Client,
    key: &ObjectKey,
    folder: &mut InFolder,
    condition: &str,
) -> anyhow::Result<Result<String, String>> {
    if let Some(cluster) = client.cluster() {
        let object = cluster.get(key).await?;
        return Ok(match object {
            Some(object) => met(
                &object["status"],
                &object["metadata"]["generation"],
                condition,
            ),
            None => Err("it does not exist in the cluster".into()),
        });
    }
    if folder.read_at.is_none() {
        folder.read(client, key).await?;
    }
    if folder.hashes.is_empty() {
        folder.read_at = None;
        return Ok(Err("no file in the folder contains it".into()));
    }
    let Some(answer) = client.bytes_if_any(&path(key)).await? else {
        return Ok(Err("the operator has not read it yet".into()));
    };
    let answer: Value = serde_json::from_slice(&answer)?;
    let verdict = verdict(&answer, &folder.hashes, condition);
    if verdict.is_err() && folder.read_at.is_some_and(|at| at.elapsed() > READ_AGAIN) {
        folder.read_at = None;
    }
    Ok(verdict)
}

/// The message of the condition if it is True, or else the reason.
fn verdict(answer: &Value, hashes: &[String], condition: &str) -> Result<String, String> {
    let seen = &answer["seen"];
    if !hashes.iter().any(|hash| seen["spec"] == **hash) {
        return Err("the operator has not read its current version yet".into());
    }
    met(&answer["status"], &seen["generation"], condition)
}

/// The message of the condition if it is True for this generation, or else the reason. Ignores the parents of other
/// controllers.
fn met(status: &Value, generation: &Value, condition: &str) -> Result<String, String> {
    let generation = generation.as_i64().unwrap_or(i64::MAX);
    let is_ours = |parent: &&Value| {
        let controller = parent["controllerName"].as_str();
        controller.is_none_or(|name| name == api::CONTROLLER_NAME)
    };
    let entries = status.get("parents").or_else(|| status.get("ancestors"));
    let parents: Vec<&Value> = match entries {
        Some(parents) => list(parents).filter(is_ours).collect(),
        None => vec![status],
    };
    let mut message = None;
    for parent in parents {
        let found =
            conditions(parent).find(|found| text(&found["type"]).eq_ignore_ascii_case(condition));
        let Some(found) = found else {
            return Err(format!("no condition {condition}"));
        };
        let of = found["observedGeneration"].as_i64().unwrap_or_default();
        if of < generation {
            return Err(format!(
                "its status belongs to generation {of}, not {generation}"
            ));
        }
        let text = found["message"].as_str().unwrap_or_default();
        if found["reason"] == reasons::PARTIAL {
            return Err(format!("not on all shards: {text}"));
        }
        if found["status"] != "True" {
            let reason = found["reason"].as_str().unwrap_or_default();
            let text = defect(status).unwrap_or_else(|| text.to_owned());
            return Err(format!("{reason} {text}"));
        }
        message.get_or_insert_with(|| text.to_owned());
    }
    if let (Some(message), Some(defect)) = (&mut message, defect(status)) {
        message.push_str(&format!("; but {defect}"));
    }
    message.ok_or_else(|| "none of its parents is a Gateway of this controller".into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_condition_of_the_current_version_counts() {
        let answer = |spec: &str, generation: i64, of: &[(&str, i64)]| {
            let parents = of.iter().map(|(status, of)| {
                json!({"conditions": [{"type": "C", "status": status, "observedGeneration": of, "reason": "R", "message": "m"}]})
            });
            json!({
                "seen": {"spec": spec, "generation": generation},
                "status": {"parents": parents.collect::<Vec<_>>()},
            })
        };
        let hashes = ["new".to_owned()];
        let of = |answer: Value| verdict(&answer, &hashes, "C");
        // The file was just written, and the operator still reports the last version.
        let old = of(answer("old", 1, &[("True", 1)]));
        assert_eq!(
            old,
            Err("the operator has not read its current version yet".into())
        );
        let seen = of(answer("new", 2, &[("True", 1)]));
        assert_eq!(
            seen,
            Err("its status belongs to generation 1, not 2".into())
        );
        assert_eq!(of(answer("new", 2, &[("False", 2)])), Err("R m".into()));
        assert!(of(answer("new", 2, &[("True", 2), ("True", 1)])).is_err());
        assert!(of(answer("new", 2, &[])).is_err());
        assert_eq!(
            of(answer("new", 2, &[("True", 2), ("True", 2)])),
            Ok("m".into())
        );
        let gateway = json!({
            "seen": {"spec": "new", "generation": 2},
            "status": {"conditions": [{"type": "C", "status": "True", "observedGeneration": 2, "message": "m"}]},
        });
        assert_eq!(of(gateway), Ok("m".into()));
    }

    #[test]
    fn parents_of_other_controllers_are_ignored() {
        let parent = |controller: &str, status: &str| json!({"controllerName": controller, "conditions": [{"type": "C", "status": status, "observedGeneration": 1, "message": "m"}]});
        let theirs: Value = parent("example.net/other", "False");
        let status = json!({"parents": [theirs, parent(api::CONTROLLER_NAME, "True")]});
        assert_eq!(met(&status, &json!(1), "C"), Ok("m".into()));
        assert!(met(&json!({"parents": [theirs]}), &json!(1), "C").is_err());
    }

    #[test]
    fn each_kind_with_a_status_has_a_default() {
        for kind in [Kind::GatewayClass, Kind::Gateway, Kind::HttpRoute] {
            assert!(in_effect(kind).is_ok(), "{kind}");
        }
        assert!(in_effect(Kind::Service).is_err());
    }
}
