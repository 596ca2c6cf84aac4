//! The conditions of Ingresses in a cluster. The API has no field for them, so they come from the operator.

use api::Kind;
use operator_objects::spec::Ingress;
use serde_json::Value;

use super::folder::statuses;
use crate::client::Client;
use crate::query::Objects;
use crate::terminal::{line, report};

/// Whether the operator has statuses for Ingresses.
pub(crate) async fn serves_ingresses(client: &Client) -> anyhow::Result<bool> {
    Ok(client.json::<Value>("/api/v1/info").await?["servesIngresses"] == true)
}

/// Adds the operator's status to each Ingress whose current version the operator has read. `loadBalancer` stays that of the API server.
pub(crate) async fn add_ingress_statuses(
    client: &Client,
    objects: &mut Objects,
) -> anyhow::Result<()> {
    let ids = Vec::from_iter(
        objects
            .iter()
            .filter(|(id, object)| id.is(Kind::Ingress) && object.get("spec").is_some())
            .map(|(id, _)| id),
    );
    if ids.is_empty() || client.cluster().is_none() {
        return Ok(());
    }
    for (id, mut status) in statuses(client, ids.into_iter()).await? {
        let Some(object) = objects.get_mut(&id) else {
            continue;
        };
        // The status of a rejected version has only a generation.
        if status
            .get("version")
            .is_none_or(|read| *read == operator_ingress::version(&Ingress::content_of(object)))
        {
            status["loadBalancer"] = object["status"]["loadBalancer"].take();
            object["status"] = status;
        }
    }
    Ok(())
}

/// As [`add_ingress_statuses`], but a user who cannot reach the operator gets a note.
pub(crate) async fn try_add_ingress_statuses(client: &Client, objects: &mut Objects) {
    if let Err(error) = Box::pin(add_ingress_statuses(client, objects)).await {
        report(&line(
            "note:",
            &format!("the conditions of Ingresses are missing; see their Events: {error:#}"),
        ));
    }
}
