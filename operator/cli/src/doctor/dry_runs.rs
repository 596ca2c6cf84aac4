//! Sends the operator's writes to the API server as dry runs, which pass validation, admission and
//! quotas, and store nothing.

mod verdict;
mod writes;

use futures::{StreamExt, stream};
use http::header::CONTENT_TYPE;
use http::{Request, StatusCode};
use operator::dry_run::FIELD_MANAGER;
use serde_json::{Value, json};

use self::verdict::{Actor, Attempt, Outcome};
use self::writes::Write;
use super::facts::Facts;
use super::{Check, Finding};
use crate::cluster::Cluster;
use crate::objects::text;

const CHECK: Check = Check("dry run");
const CONCURRENT_MAX: usize = 8;
const IMPERSONATE: &str = "impersonate-user";

pub(super) async fn check(cluster: &Cluster, facts: &Facts) -> Vec<Finding> {
    if facts.unknown_installation.is_some() {
        return vec![CHECK.not_tried("it is not known whether Shardway is installed")];
    }
    let account = facts.installation.as_ref().map(|installation| {
        let name = text(&installation.operators[0]["spec"]["serviceAccountName"]);
        format!("system:serviceaccount:{}:{name}", installation.namespace)
    });
    let plan = match Box::pin(writes::plan(cluster, facts)).await {
        Ok(plan) => plan,
        Err(error) => return vec![CHECK.not_tried(&format!("{error:#}"))],
    };
    let attempts = plan.writes.iter().map(|write| async {
        let outcome = attempt(cluster, account.as_deref(), write).await;
        Attempt {
            write,
            outcome: outcome.unwrap_or_else(|error| Outcome::NotTried(format!("{error:#}"))),
        }
    });
    let attempts: Vec<_> = stream::iter(attempts)
        .buffered(CONCURRENT_MAX)
        .collect()
        .await;
    verdict::findings(&attempts, &plan.gaps, account.is_some())
}

/// Admission can depend on who writes, so the user acts as the operator's `account` if possible.
async fn attempt(
    cluster: &Cluster,
    account: Option<&str>,
    write: &Write,
) -> anyhow::Result<Outcome> {
    // RBAC, quotas and admission all refuse with 403, so the permissions are asked for first.
    let (actor, account) = if account.is_some() && is_permitted(cluster, account, write).await? {
        (Actor::Operator, account)
    } else if is_permitted(cluster, None, write).await? {
        (Actor::User, None)
    } else {
        return Ok(Outcome::NotPermitted);
    };
    let url = format!(
        "{}/{}?dryRun=All&fieldManager={FIELD_MANAGER}",
        write.kind.collection(&write.namespace),
        write.name
    );
    let (url, type_, body) = match &write.object {
        Some(object) => (url + "&force=true", "apply-patch+yaml", object.to_string()),
        // Admission also sees a patch that changes nothing.
        None => (url, "merge-patch+json", "{}".into()),
    };
    let request = acting_as(Request::patch(url), account)
        .header(CONTENT_TYPE, format!("application/{type_}"))
        .body(body.into_bytes())?;
    let (code, answer) = cluster.exchange(request).await?;
    Ok(Outcome::of(actor, code, &answer))
}

/// Whether `account`, or without one the user, may send the write. False if the user cannot act as
/// the account.
async fn is_permitted(
    cluster: &Cluster,
    account: Option<&str>,
    write: &Write,
) -> anyhow::Result<bool> {
    let verbs: &[&str] = match write.object {
        Some(_) => &["create", "patch"],
        None => &["patch"],
    };
    for verb in verbs {
        let attributes = json!({
            "namespace": write.namespace, "verb": verb,
            "group": write.kind.group, "resource": write.kind.plural,
        });
        let review = json!({
            "apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
            "spec": {"resourceAttributes": attributes},
        });
        let request = Request::post("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews");
        let request = acting_as(request, account)
            .header(CONTENT_TYPE, "application/json")
            .body(review.to_string().into_bytes())?;
        let (code, answer) = cluster.exchange(request).await?;
        anyhow::ensure!(
            code.is_success() || code == StatusCode::FORBIDDEN,
            "the API server answers {code} to a question about permissions"
        );
        if answer["status"]["allowed"] != Value::Bool(true) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn acting_as(request: http::request::Builder, account: Option<&str>) -> http::request::Builder {
    match account {
        Some(account) => request.header(IMPERSONATE, account),
        None => request,
    }
}
