//! `status`: the health of the operator and its shards, and all problems.

use std::fmt::Write as _;

use api::{Kind, TenantId};
use api_admin::installation::Problem;
use api_admin::rollout::Rollouts;
use api_admin::{ListQuery, ObjectProblem, Page, Scope};
use serde::Serialize;
use serde_json::Value;

use crate::client::{Client, with_query};
use crate::compatibility::of_installation;
use crate::foreign;
use crate::notes::{foreign_classes, notes};
use crate::objects::{list, plain};
use crate::output::Output;
use crate::placement;
use crate::shards;
use crate::store::Store;
use crate::targets;
use crate::tenancy::tenants_in;
use crate::terminal::one_line;

/// Notes in the output. A folder may contain many unsupported objects.
const NOTES_MAX: usize = 20;

/// The result of `status`.
#[derive(Serialize)]
struct Status {
    healthy: bool,
    /// The only namespace whose problems and notes are listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<String>,
    /// `/api/v1/info`.
    operator: Value,
    shards: Vec<Value>,
    problems: Vec<String>,
    notes: Vec<String>,
    /// The routes and listeners with many errors in the last minute. Scripts use the exit code for the configuration, so these do not change it.
    traffic: Vec<String>,
}

/// Prints the health of the operator and its shards. Fails if there is a problem.
pub(crate) async fn status(
    client: &Client,
    namespace: Option<&str>,
    output: Output,
) -> anyhow::Result<()> {
    let status = Status::read(client, namespace).await?;
    crate::terminal::print(&output.render(&serde_json::json!(status), || status.text())?);
    anyhow::ensure!(
        status.healthy,
        "found {}",
        counted(status.problems.len(), "problem")
    );
    Ok(())
}

impl Status {
    async fn read(client: &Client, namespace: Option<&str>) -> anyhow::Result<Self> {
        let operator: Value = client.json("/api/v1/info").await?;
        let mut page = object_problems(client, namespace).await;
        let traffic = page.iter_mut().flat_map(take_traffic).collect();
        let reported = match namespace {
            Some(namespace) => problems_in(page?, namespace),
            None => client.json("/api/v1/problems").await?,
        };
        let messages = |is_error: bool| {
            let selected = reported
                .iter()
                .filter(move |problem| problem.error == is_error);
            selected.map(|problem| problem.message.clone())
        };
        // The operator reports missing parents itself for `up` and for a namespace. Without access to the folder, the rest is still useful.
        let store = Store::new(client);
        let unserved = match operator["placeholders"] == true || namespace.is_some() {
            true => Vec::new(),
            false => unserved(&store).await.unwrap_or_default(),
        };
        let path = with_query(
            "/api/v1/rollouts",
            namespace.map(|name| (Scope::PARAMETER, name)),
        );
        let rollouts = client.json::<Rollouts>(&path).await.ok();
        let earlier = rollouts.iter().flat_map(|all| &all.earlier).map(|record| {
            let causes: Vec<_> = record.causes.iter().map(|one| one.cause.as_str()).collect();
            let (object, generations) = (&record.object, record.generations());
            format!("{object}: {generations} ({})", causes.join(", "))
        });
        let rollbacks = rollouts.iter().flat_map(|all| &all.rollbacks);
        let rollbacks =
            rollbacks.map(|one| format!("{}: {}; see `shardway rollout`", one.object, one.message));
        let policies = targets::notes(&store, namespace).await.unwrap_or_default();
        let unprotected =
            foreign::warnings_for_installation(&store, namespace, !reported.is_empty())
                .await
                .unwrap_or_default();
        // Without a namespace, the operator lists them itself.
        let shortages = match namespace {
            Some(namespace) => Box::pin(shortages(client, &store, namespace))
                .await
                .unwrap_or_default(),
            None => Vec::new(),
        };
        let problems: Vec<_> = messages(true).chain(unprotected).chain(shortages).collect();
        Ok(Self {
            healthy: problems.is_empty(),
            namespace: namespace.map(str::to_owned),
            shards: shards::reports(client).await?,
            problems,
            traffic,
            // Rollbacks come first, because the text has only the first notes.
            notes: rollbacks
                .chain(messages(false))
                .chain(unserved)
                .chain(policies)
                .chain(earlier)
                .collect(),
            operator,
        })
    }

    fn text(&self) -> String {
        let field = |pointer: &str| {
            self.operator
                .pointer(pointer)
                .map_or_else(String::new, plain)
        };
        let count = |name: &str| self.operator[name].as_u64().unwrap_or_default() as usize;
        let (version, pid, role, term) = (
            field("/version"),
            field("/pid"),
            field("/raft/role"),
            field("/raft/term"),
        );
        let store = self.operator["store"].as_str().unwrap_or("raft");
        let mut lines = vec![format!(
            "operator   {version} (pid {pid}), {store} {role} in term {term}"
        )];
        lines.extend(members(&self.operator).map(|members| format!("replicas   {members}")));
        lines.push(format!("source     {}", one_line(&field("/source"))));
        lines.push(format!(
            "revision   {} (root hash {})",
            field("/revision"),
            field("/rootHash")
        ));
        lines.extend(
            format_level(&self.operator["formatLevel"]).map(|level| format!("format     {level}")),
        );
        lines.push(format!(
            "objects    {}, {}, {} rejected{}{}",
            counted(count("gateways"), "gateway"),
            counted(count("routes"), "route"),
            count("rejected"),
            self.namespace
                .as_ref()
                .map_or(", ".into(), |name| format!("\nnamespace  {name}: ")),
            counted(self.problems.len(), "problem")
        ));
        lines.push(format!("\n{}", shards::table(&self.shards)));
        lines.extend(
            self.problems
                .iter()
                .map(|problem| format!("problem: {}", one_line(problem))),
        );
        // Only the platform team can change these settings.
        let notices = of_installation(&self.operator).filter(|_| self.namespace.is_none());
        lines.extend(notices.map(|notice| {
            let text = format!("{}; {}", notice.message, notice.fix);
            format!("warning: {}", one_line(&text))
        }));
        let traffic = self.traffic.iter().take(NOTES_MAX);
        lines.extend(traffic.map(|problem| format!("traffic: {}", one_line(problem))));
        if self.traffic.len() > NOTES_MAX {
            lines.push(format!(
                "traffic: and {} more",
                self.traffic.len() - NOTES_MAX
            ));
        }
        lines.extend(
            self.notes
                .iter()
                .take(NOTES_MAX)
                .map(|note| format!("note: {}", one_line(note))),
        );
        if self.notes.len() > NOTES_MAX {
            lines.push(format!("note: and {} more", self.notes.len() - NOTES_MAX));
        }
        format!("{}\n", lines.join("\n").trim_end())
    }
}

async fn object_problems(
    client: &Client,
    namespace: Option<&str>,
) -> anyhow::Result<Page<ObjectProblem>> {
    let limit = ListQuery::LIMIT_MAX.to_string();
    let parameters = [
        ("namespace", namespace.unwrap_or_default()),
        ("limit", &limit),
    ];
    client
        .view(&with_query("/api/v1/object-problems", parameters))
        .await
}

/// The capacity that the tenant of a namespace lacks.
async fn shortages(
    client: &Client,
    store: &Store<'_>,
    namespace: &str,
) -> anyhow::Result<Vec<String>> {
    let mut limited = placement::read(client, None).await?.tenants;
    limited.retain(|tenant| tenant.shortage.is_some());
    if limited.is_empty() {
        return Ok(Vec::new());
    }
    // A user who may not read Tenants still sees the tenant of a single namespace.
    let mut tenants = tenants_in(store, [namespace.to_owned()].into())
        .await
        .unwrap_or_default();
    let own = tenants
        .remove(namespace)
        .unwrap_or_else(|| TenantId::Namespace(namespace.to_owned()));
    let own = own.to_string();
    limited.retain(|tenant| tenant.id == own);
    Ok(limited.iter().filter_map(placement::shortage).collect())
}

/// Removes the failing clients of routes and listeners from a page, and returns their lines.
fn take_traffic(page: &mut Page<ObjectProblem>) -> Vec<String> {
    let is_of_clients = |one: &mut ObjectProblem| {
        let kind = one
            .object
            .as_ref()
            .and_then(|of| Kind::by_any_name(&of.kind));
        one.is_traffic && kind.is_some_and(crate::health::has_traffic)
    };
    let taken = page.items.extract_if(.., is_of_clients);
    let lines =
        Vec::from_iter(taken.filter_map(|one| Some(format!("{}: {}", one.object?, one.message))));
    page.total -= lines.len();
    lines
}

/// The problems and notes of the objects in a namespace.
fn problems_in(page: Page<ObjectProblem>, namespace: &str) -> Vec<Problem> {
    let omitted = page.total.saturating_sub(page.items.len());
    // Errors come first.
    let omits_errors = page.items.last().is_some_and(|last| last.error);
    let problem = |message, error| Problem {
        message,
        error,
        identity: None,
    };
    let listed = page.items.into_iter().map(|one| {
        let parts = [
            one.location,
            one.object.map(|of| of.to_string()),
            Some(one.message),
        ];
        problem(
            Vec::from_iter(parts.into_iter().flatten()).join(": "),
            one.error && !one.is_traffic,
        )
    });
    let more = format!("and {omitted} more; `shardway get all -n {namespace}` lists their objects");
    listed
        .chain((omitted > 0).then(|| problem(more, omits_errors)))
        .collect()
}

/// The objects that get no status, because of their class or a missing parent.
async fn unserved(store: &Store<'_>) -> anyhow::Result<Vec<String>> {
    const UNCHECKED: &str = "the folder is large, so missing parents and classes are not listed; run `shardway check FOLDER`";
    if let Some(documents) = store.documents().await? {
        return Ok(notes(documents));
    }
    let class = Kind::GatewayClass.info();
    let classes = store.documents_of(&[(class.group, class.kind)]).await?;
    let foreign = foreign_classes(&classes).map(|(class, message)| format!("{class}: {message}"));
    Ok(foreign.chain([UNCHECKED.to_owned()]).collect())
}

/// Shown only during an upgrade or before a rollback.
fn format_level(levels: &Value) -> Option<String> {
    let (active, highest) = (levels["active"].as_u64()?, levels["highest"].as_u64()?);
    let rollback = match levels["stored"].as_u64()? == active {
        true => "a rollback is possible",
        false => "not all replicas have saved it; do not roll back yet",
    };
    (active < highest).then(|| format!("level {active} of {highest}; {rollback}"))
}

/// `1 route`, `2 routes`.
fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// The members of a Raft group of several: how many answer, and how far they are behind.
fn members(info: &Value) -> Option<String> {
    let members: Vec<&Value> = list(&info["raft"]["members"]).collect();
    if members.len() < 2 {
        return None;
    }
    let commit = info["raft"]["commit"].as_u64().unwrap_or_default();
    let away = |member: &&&Value| member["active"] == false;
    let learners = members.iter().filter(|member| member["voter"] == false);
    let behind = members.iter().filter_map(|member| {
        let matched = member["matched"].as_u64()?;
        let lacks = commit.saturating_sub(matched);
        (lacks > 0).then(|| format!("member {} is {lacks} entries behind", member["id"]))
    });
    let mut text = format!("{} members", members.len());
    let counts = [
        (learners.count(), "joining"),
        (members.iter().filter(away).count(), "unreachable"),
    ];
    for (count, what) in counts.into_iter().filter(|(count, _)| *count > 0) {
        let _ = write!(text, ", {count} {what}");
    }
    for behind in behind {
        let _ = write!(text, ", {behind}");
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_problems_of_members_are_listed() {
        let member = |id: u64, voter: bool, matched: u64, active: bool| json!({"id": id, "voter": voter, "matched": matched, "active": active});
        let info = |members: Vec<Value>| json!({"raft": {"commit": 9, "members": members}});
        let alone = info(vec![member(1, true, 9, true)]);
        assert_eq!(members(&alone), None);
        let well = (1..4).map(|id| member(id, true, 9, true)).collect();
        assert_eq!(members(&info(well)).as_deref(), Some("3 members"));
        let ill = info(vec![
            member(1, true, 9, true),
            member(2, true, 7, false),
            member(4, false, 9, true),
        ]);
        let text = members(&ill);
        let expected = "3 members, 1 joining, 1 unreachable, member 2 is 2 entries behind";
        assert_eq!(text.as_deref(), Some(expected));
    }
}
