//! Checks a watch whose version does not advance. A frozen watch cache keeps its watches open, but
//! sends no changes; and with an old etcd, a healthy server sends no newer version either.

use std::ops::Range;
use std::time::Duration;

use kube::Client;
use kube::api::{Request, WatchEvent};
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::events::{OpenWatch, Start};
use super::requests::{PAGE_SIZE, newest_version, parse_version};
use super::{CATCH_UP_SECONDS, Collection, END_DELAY, FEW_OBJECTS, WatchError, Watched, decode};
use crate::jitter::between;

/// Time without a newer version after which a watch is checked.
const INTERVAL: Range<Duration> = Duration::from_secs(110)..Duration::from_secs(120);
/// The interval doubles up to this factor while the checks need a list.
const FACTOR_MAX: u32 = 16;
/// Time for the watch to deliver a change that the check has seen first.
const DELIVERY_TIME: Duration = Duration::from_secs(3);

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The server has no newer version, or a bookmark has reached it.
    Current,
    /// The server has a newer version, but a list shows the same objects.
    Unchanged,
    /// The server has other objects, or has gone back.
    Missed,
}

/// The time of the next check.
pub(super) struct Schedule {
    pub(super) due_at: Instant,
    factor: u32,
}

impl Schedule {
    pub(super) fn new() -> Self {
        Self {
            due_at: Instant::now() + between(INTERVAL),
            factor: 1,
        }
    }

    /// Records that the watch has delivered a newer version.
    pub(super) fn advanced(&mut self) {
        *self = Self::new();
    }

    /// Begins the interval again, because a quorum read has just ended.
    pub(super) fn postpone(&mut self) {
        self.due_at = Instant::now() + self.factor * between(INTERVAL);
    }

    /// Records the result of a check, and returns whether the watch has missed changes.
    pub(super) fn checked(&mut self, verdict: Result<Verdict, WatchError>) -> bool {
        match &verdict {
            Ok(Verdict::Current) => {}
            Ok(Verdict::Unchanged | Verdict::Missed) => {
                self.factor = FACTOR_MAX.min(2 * self.factor);
            }
            Err(error) => tracing::info!(%error, "a quiet watch cannot be checked; trying later"),
        }
        self.postpone();
        matches!(verdict, Ok(Verdict::Missed))
    }
}

/// Compares a quorum read with a watch that has this version and this number of objects. The caller
/// drops the check if the watch advances meanwhile.
pub(super) async fn check<K: Watched, M>(
    client: Client,
    collection: &Collection<'_, K, M>,
    version: u64,
    objects: usize,
) -> Result<Verdict, WatchError> {
    if objects > FEW_OBJECTS {
        let newest = newest_version(&client, collection).await?;
        if version == newest
            || version < newest && is_bookmarked(&client, collection, version, newest).await?
        {
            return Ok(Verdict::Current);
        }
    }
    let verdict = compare(&client, collection, version, objects).await?;
    if verdict == Verdict::Missed {
        tokio::time::sleep(DELIVERY_TIME).await;
    }
    Ok(verdict)
}

/// Whether a short watch gets from `version` to `newest` without a change.
async fn is_bookmarked<K: Watched, M>(
    client: &Client,
    collection: &Collection<'_, K, M>,
    version: u64,
    newest: u64,
) -> Result<bool, WatchError> {
    let start = Start::After(version);
    let mut events = OpenWatch::open(client.clone(), collection, start, CATCH_UP_SECONDS).await?;
    while let Some(WatchEvent::Bookmark(bookmark)) =
        timeout_at(events.ends_at + END_DELAY, events.next::<K>()).await??
    {
        if parse_version(Some(&bookmark.metadata.resource_version))? >= newest {
            return Ok(true);
        }
    }
    Ok(false)
}

#[derive(Clone, Deserialize)]
struct Listed {
    #[serde(default)]
    metadata: ListedMetadata,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ListedMetadata {
    resource_version: Option<String>,
}

/// Lists the metadata. A new or changed object has a newer version, and a deletion alone lowers the
/// number of objects.
async fn compare<K, M>(
    client: &Client,
    collection: &Collection<'_, K, M>,
    version: u64,
    objects: usize,
) -> Result<Verdict, WatchError> {
    let is_known = |item: &Listed| {
        parse_version(item.metadata.resource_version.as_deref()).is_ok_and(|own| own <= version)
    };
    let (mut params, mut listed) = (collection.selectors.clone().limit(PAGE_SIZE), 0);
    loop {
        let request = Request::new(&collection.path).list_metadata(&params);
        let request = request.map_err(kube::Error::BuildRequest)?;
        let page = decode::page::<Listed>(&client.request_text(request).await?)?;
        let newest = parse_version(page.metadata.resource_version.as_deref())?;
        if newest == version {
            return Ok(Verdict::Current);
        }
        listed += page.items.len();
        params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        let is_last = params.continue_token.is_none();
        if newest < version || !page.items.iter().all(is_known) || is_last && listed != objects {
            return Ok(Verdict::Missed);
        }
        if is_last {
            return Ok(Verdict::Unchanged);
        }
    }
}
