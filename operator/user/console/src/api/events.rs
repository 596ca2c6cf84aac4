//! Tells a page when to fetch its data again. An event has no content, and only the user's own objects cause one.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use api_admin::{Change, Page, Scope};
use axum::Extension;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::header::CONTENT_TYPE;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{CurrentUser, Shared};
use crate::access::User;
use crate::failure::{Failure, Result};
use crate::metrics::Limit;
use crate::state;

/// Streams of all users, and of one. A page without a stream still fetches its data every few seconds.
const STREAMS_MAX: usize = 256;
const STREAMS_PER_USER_MAX: usize = 16;
/// Interval at which a stream compares the revision, which all streams share.
const CHECK_EVERY: Duration = Duration::from_millis(250);
/// Shortest time between two requests of a stream to the operator.
const ASK_EVERY: Duration = Duration::from_secs(1);
/// Proxies close a stream that is silent for longer.
const KEEP_ALIVE: Duration = Duration::from_secs(10);
/// The browser then connects again, with its current cookie.
const LIFETIME: Duration = Duration::from_secs(300);

/// The open streams of each user.
#[derive(Default)]
pub(super) struct Streams(Mutex<HashMap<Option<String>, usize>>);

struct Watch {
    state: Arc<state::State>,
    streams: Arc<Streams>,
    user: User,
    ends_at: Instant,
    asked_at: Instant,
    /// The operator's revision at that time.
    revision: Option<u64>,
    /// The newest revision with an object of the user.
    own_revision: Option<u64>,
}

pub(super) async fn stream(
    State(state): Shared,
    Extension(user): CurrentUser,
    Extension(streams): Extension<Arc<Streams>>,
) -> Result<Response> {
    {
        let mut counts = streams.0.lock();
        if counts.values().sum::<usize>() >= STREAMS_MAX
            || counts.get(&user.name) >= Some(&STREAMS_PER_USER_MAX)
        {
            state.metrics.reached(Limit::Streams);
            return Err(Failure::unavailable("too many pages are open; close some"));
        }
        *counts.entry(user.name.clone()).or_default() += 1;
    }
    let mut watch = Watch {
        state,
        streams,
        user,
        ends_at: Instant::now() + LIFETIME,
        asked_at: Instant::now(),
        revision: None,
        own_revision: None,
    };
    watch.has_new_revision().await;
    let events = futures::stream::unfold(watch, |mut watch| async {
        Some((watch.next().await?, watch))
    });
    let events = futures::StreamExt::chain(futures::stream::iter(["retry: 1000\n\n"]), events);
    let body = axum::body::Body::from_stream(futures::StreamExt::map(events, Ok::<_, Infallible>));
    // nginx would otherwise collect the events in its buffer.
    Ok((
        [
            (CONTENT_TYPE.as_str(), "text/event-stream"),
            ("x-accel-buffering", "no"),
        ],
        body,
    )
        .into_response())
}

impl Watch {
    /// The next lines of the stream; `None` ends it.
    async fn next(&mut self) -> Option<&'static str> {
        let began = Instant::now();
        while began.elapsed() < KEEP_ALIVE {
            tokio::time::sleep(CHECK_EVERY).await;
            let user = self
                .state
                .access
                .user(self.user.token.clone(), None)
                .await
                .ok();
            let user = user.filter(|_| Instant::now() < self.ends_at)?;
            let view = |user: &User| (user.scope.clone(), user.is_discovering, user.is_admin);
            let has_other_rights =
                view(&std::mem::replace(&mut self.user, user)) != view(&self.user);
            if has_other_rights
                || self.asked_at.elapsed() >= ASK_EVERY && self.has_new_revision().await
            {
                return Some("event: change\ndata: {}\n\n");
            }
        }
        Some(":\n\n")
    }

    async fn has_new_revision(&mut self) -> bool {
        let revision = self.state.leader.revision().await.ok();
        if revision.is_none() || revision == self.revision {
            return false;
        }
        self.asked_at = Instant::now();
        let scope: &Scope = &self.user.scope;
        let Ok(page) = self
            .state
            .leader
            .json::<Page<Change>>(scope, "changes", &[("limit", "1")])
            .await
        else {
            return false;
        };
        self.revision = revision;
        let own = page.items.first().map(|change| change.revision);
        // The history also forgets a user's changes, when others make many.
        own.is_some() && std::mem::replace(&mut self.own_revision, own) != own
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        let mut counts = self.streams.0.lock();
        if let Some(count) = counts.get_mut(&self.user.name) {
            *count -= 1;
        }
        counts.retain(|_, count| *count > 0);
    }
}
