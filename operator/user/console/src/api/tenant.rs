//! One tenant, and its members.

use api_admin::ListQuery;
use api_admin::overview::{Member, Members, TenantDetail};
use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use futures::future::try_join_all;
use http::Method;
use operator_objects::manifest::is_dns_subdomain;
use serde_json::Value;

use super::{CurrentUser, Shared, views};
use crate::failure::{Failure, Result};

/// Namespaces whose RoleBindings are read, each with one request to the API server.
const NAMESPACES_MAX: usize = 16;
/// RoleBindings of one namespace, and members of all.
const MEMBERS_MAX: usize = 200;

pub(super) async fn detail(
    State(state): Shared,
    Extension(user): CurrentUser,
    Path((kind, name)): Path<(String, String)>,
) -> Result<Response> {
    views::list(&state, &user, &path(&kind, &name)?, &ListQuery::default()).await
}

/// The operator reads no RoleBindings, so the user's own token lists them.
pub(super) async fn members(
    State(state): Shared,
    Extension(user): CurrentUser,
    Path((kind, name)): Path<(String, String)>,
) -> Result<Json<Members>> {
    let path = path(&kind, &name)?;
    let tenant: TenantDetail = state.leader.json(&user.scope, &path, &[]).await?;
    let mut members = Members::default();
    let Some(api) = state.store.as_user(&user) else {
        return Ok(Json(members));
    };
    let namespaces = tenant.namespaces.into_iter().take(NAMESPACES_MAX);
    let lists = namespaces.map(|namespace| async move {
        let path = format!(
            "/apis/rbac.authorization.k8s.io/v1/namespaces/{namespace}/rolebindings?limit={MEMBERS_MAX}"
        );
        let answer = api.send(Method::GET, &path, None).await?;
        Ok::<_, Failure>((namespace, answer))
    });
    members.is_incomplete = tenant.namespace_count > NAMESPACES_MAX;
    for (namespace, answer) in try_join_all(lists).await? {
        if !answer.status.is_success() {
            members.forbidden.push(namespace);
            continue;
        }
        let rest = answer.body["metadata"]["continue"].as_str();
        members.is_incomplete |= rest.is_some_and(|token| !token.is_empty());
        for binding in answer.body["items"].as_array().into_iter().flatten() {
            members.items.extend(subjects(&namespace, binding));
        }
    }
    members.items.sort();
    members.items.dedup();
    members.is_incomplete |= members.items.len() > MEMBERS_MAX;
    members.items.truncate(MEMBERS_MAX);
    Ok(Json(members))
}

/// The operator's path. The check of the names keeps them from changing it, or its query.
fn path(kind: &str, name: &str) -> Result<String> {
    if !matches!(kind, "tenant" | "namespace") || !is_dns_subdomain(name) {
        return Err(Failure::not_found());
    }
    Ok(format!("tenants/{kind}/{name}"))
}

fn subjects(namespace: &str, binding: &Value) -> Vec<Member> {
    let subjects = binding["subjects"].as_array().into_iter().flatten();
    let members = subjects.filter_map(|subject| {
        let (kind, name) = (subject["kind"].as_str()?, subject["name"].as_str()?);
        let name = if kind == "ServiceAccount" {
            let home = subject["namespace"].as_str().unwrap_or(namespace);
            format!("{home}/{name}")
        } else {
            name.to_owned()
        };
        Some(Member {
            kind: kind.to_owned(),
            name,
            namespace: namespace.to_owned(),
            role: binding["roleRef"]["name"].as_str()?.to_owned(),
        })
    });
    members.collect()
}
