//! Reads documents, previews edits, and saves them.

use std::sync::Arc;
use std::time::Duration;

use api::Kind;
use api_admin::{Document, Edits, ErrorCode, FieldError, Health, Preview, Saved, SavedObject};
use api_telemetry::task;
use axum::extract::{Path, State};
use axum::{Extension, Json};
use tokio::time::Instant;

use super::views::health_of;
use super::{AsUser, Body, Shared, drafts, key};
use crate::access::User;
use crate::failure::{Failure, Result};
use crate::state;
use crate::store::{self, Change, Refusal};

/// How long a save waits until the operator has read a restriction, or the deletion of a route.
const ORDER_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_EVERY: Duration = Duration::from_millis(20);

pub(super) async fn document(
    State(state): Shared,
    Extension(user): AsUser,
    Path(path): Path<(String, String, String)>,
) -> Result<Json<Document>> {
    let (kind, key) = key(&path.0, &path.1, &path.2)?;
    if !store::is_editable(kind) {
        return Err(Failure::not_found());
    }
    state
        .store
        .read(&user, kind, &key)
        .await?
        .map(Json)
        .ok_or_else(Failure::not_found)
}

pub(super) async fn preview(
    State(state): Shared,
    Extension(user): AsUser,
    Body(Edits { edits }): Body<Edits>,
) -> Result<Json<Preview>> {
    let _turn = state.heavy_turn().await?;
    let mut checked = drafts::check(&state, &user, edits).await?;
    let translated = checked.translate(&state, &user, &[]).await;
    let mut preview = checked.preview;
    let draft = match translated {
        Ok(Some(draft)) => draft,
        Ok(None) => return Ok(Json(preview)),
        Err(failure) => {
            preview.incomplete = Some(failure.to_string());
            return Ok(Json(preview));
        }
    };
    let is_partial = draft.is_partial;
    let comparison =
        tokio::task::spawn_blocking(move || operator_explain::compare(&draft, &user.scope)).await;
    match comparison
        .map_err(anyhow::Error::from)
        .and_then(|comparison| comparison)
    {
        Ok(comparison) => {
            let reason = "the change affects too many routes or Gateways to list them all";
            preview.incomplete = (is_partial || comparison.is_partial).then(|| reason.into());
            (preview.host_changes, preview.shadowed) =
                (comparison.host_changes, comparison.shadowed);
        }
        Err(error) => preview.incomplete = Some(format!("{error:#}")),
    }
    Ok(Json(preview))
}

pub(super) async fn save(
    State(state): Shared,
    Extension(user): AsUser,
    Body(Edits { edits }): Body<Edits>,
) -> Result<Json<Saved>> {
    let checked = {
        let _turn = state.heavy_turn().await?;
        let mut checked = drafts::check(&state, &user, edits).await?;
        match checked.translate(&state, &user, &[]).await {
            // An API server has validated the objects, and a user may need to save while the operator is down.
            Err(failure)
                if !failure.is(ErrorCode::Unavailable) || state.store.api_server().is_none() =>
            {
                return Err(failure);
            }
            _ => checked,
        }
    };
    if !checked.can_be_saved() {
        return Ok(Json(Saved {
            saved: Vec::new(),
            errors: checked.preview.errors,
            conflicts: checked.preview.conflicts,
        }));
    }
    // In its own task, so that a closed tab does not leave half of a save.
    let saved = task::spawn("save", write_all(Arc::clone(&state), user, checked.changes)).await;
    saved
        .ok()
        .flatten()
        .ok_or_else(|| Failure::unavailable("the save was interrupted; check the objects"))?
        .map(Json)
}

async fn write_all(state: Arc<state::State>, user: User, changes: Vec<Change>) -> Result<Saved> {
    let (mut result, steps) = (Saved::default(), state.store.steps(changes).await?);
    for (position, step) in steps.iter().enumerate() {
        let written = async {
            // The operator watches each kind and each file separately, so it could serve a route before its policy.
            let earlier = steps[..position].iter().flat_map(|step| &step.changes);
            for (change, saved) in earlier
                .zip(&result.saved)
                .filter(|(change, _)| must_precede(change, &step.changes))
            {
                wait_until_read(&state, change, saved).await?;
            }
            state.store.write(&user, step).await
        };
        match written.await {
            Ok(Ok(saved)) => {
                for object in &saved {
                    tracing::info!(user = user.name, object = %object.object, "object saved");
                }
                result.saved.extend(saved);
                continue;
            }
            Ok(Err(Refusal::Invalid(errors))) => result.errors = errors,
            Ok(Err(Refusal::Conflict(conflict))) => result.conflicts.push(*conflict),
            Err(failure) if result.saved.is_empty() => return Err(failure),
            // The page must learn which objects have new versions.
            Err(failure) => result
                .errors
                .extend(step.changes.iter().map(|change| FieldError {
                    object: (&change.key).into(),
                    field: String::new(),
                    line: None,
                    message: format!("not saved: {failure}"),
                })),
        }
        break;
    }
    Ok(result)
}

/// Whether a route would be open for a moment if the operator read `later` first.
fn must_precede(earlier: &Change, later: &[Change]) -> bool {
    let is_restriction = |change: &Change| change.kind == Kind::SecurityPolicy;
    let is_target = |change: &Change| {
        change.kind.route().is_some() || matches!(change.kind, Kind::Gateway | Kind::ListenerSet)
    };
    match earlier.new {
        Some(_) => {
            is_restriction(earlier) && later.iter().any(|of| is_target(of) && of.new.is_some())
        }
        None => is_target(earlier) && later.iter().any(is_restriction),
    }
}

async fn wait_until_read(state: &state::State, change: &Change, saved: &SavedObject) -> Result<()> {
    let deadline = Instant::now() + ORDER_TIMEOUT;
    while Instant::now() < deadline {
        let is_read = match health_of(state, &change.key, saved.receipt.as_deref()).await {
            Ok(health) if change.new.is_none() => health.is_none(),
            Ok(health) => health.is_some_and(|health| health != Health::unread()),
            Err(_) => false,
        };
        if is_read {
            return Ok(());
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
    Err(Failure::unavailable(format!(
        "the operator has not read the change of {} yet, so a route could be served without its policy; save again",
        change.key
    )))
}
