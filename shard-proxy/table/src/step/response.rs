//! What the steps of a request do with its response, also with an error of the proxy itself.

use std::sync::Arc;

use api_snapshot::config::Coding;

use super::compression::Negotiated;
use super::cors_response::CrossOrigin;
use super::error_pages::{self, Page, PageContent};
use super::head::ResponseHead;
use crate::message::header_change::{Action, HeaderChange};
use crate::message::headers::is_framing;

/// Steps fill it while they run.
#[derive(Debug, Default)]
pub struct ResponseHooks {
    /// From authorizers.
    pub changes: Vec<HeaderChange>,
    pub(super) pages: Option<Arc<[Page]>>,
    pub(super) compression: Option<Negotiated>,
    pub(super) cors: Option<CrossOrigin>,
}

/// What the caller must do with the body of a response.
#[derive(Debug)]
pub enum BodyChange<T> {
    /// Nothing.
    Keep,
    /// Send this page instead. The head describes it already.
    Replace(T),
    /// Compress it if there is memory for that, and then call [`mark_compressed`](super::mark_compressed).
    Compress(Coding),
}

impl ResponseHooks {
    /// Changes the head of a response. `load` returns the body of an error page; without one, the response stays as it is.
    pub fn on_response<T>(
        self,
        head: &mut ResponseHead<'_>,
        load: impl FnOnce(&PageContent) -> Option<T>,
    ) -> BodyChange<T> {
        for change in self.changes {
            apply(change, head);
        }
        let page = self
            .pages
            .and_then(|pages| error_pages::replace(&pages, head, load));
        let change = match (page, self.compression) {
            (Some(page), _) => BodyChange::Replace(page),
            (None, Some(negotiated)) => negotiated
                .on_response(head)
                .map_or(BodyChange::Keep, BodyChange::Compress),
            (None, None) => BodyChange::Keep,
        };
        // Last, because it can list the names of all other headers.
        if let Some(cors) = self.cors {
            cors.on_response(head);
        }
        change
    }
}

fn apply(change: HeaderChange, head: &mut ResponseHead<'_>) {
    if is_framing(&change.name) || !change.applies(head.get(&change.name).is_some()) {
        return;
    }
    match change.action {
        Action::Append => head.append(change.name, change.value),
        _ => head.set(change.name, change.value),
    }
}
