//! What the steps of a request do with its response, also with an error of the proxy itself.

use std::sync::Arc;

use api_snapshot::config::Coding;
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Request, StatusCode};

use super::actions::ResponseEdit;
use super::compression::Negotiated;
use super::concurrency::Permit;
use super::cors_response::CrossOrigin;
use super::error_pages::{PageContent, Pages};
use super::head::ResponseHead;
use crate::filter::HeaderOps;
use crate::message::header_change::{Action, HeaderChange};
use crate::message::headers::is_framing;

/// Steps fill it while they run.
#[derive(Debug)]
pub struct ResponseHooks<B> {
    /// From authorizers.
    pub changes: Vec<HeaderChange>,
    /// The caller must keep it until the response has ended.
    pub permit: Option<Box<Permit>>,
    pub(super) edits: Vec<ResponseEdit>,
    pub(super) pages: Option<Pages<B>>,
    pub(super) compression: Option<Negotiated>,
    pub(super) headers: Option<Arc<HeaderOps>>,
    pub(super) default_headers: Option<Arc<[(HeaderName, HeaderValue)]>>,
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

impl<B> Default for ResponseHooks<B> {
    fn default() -> Self {
        Self {
            changes: Vec::new(),
            permit: None,
            edits: Vec::new(),
            pages: None,
            compression: None,
            headers: None,
            default_headers: None,
            cors: None,
        }
    }
}

impl<B> ResponseHooks<B> {
    /// The backend that supplies the page for an error, and the request for it.
    pub fn page_call(
        &self,
        status: StatusCode,
        is_own_error: bool,
    ) -> Option<(&B, Request<Bytes>)> {
        self.pages.as_ref()?.call(status, is_own_error)
    }

    /// The response is a page already, so no other page replaces it.
    pub fn skip_pages(&mut self) {
        self.pages = None;
    }

    /// Changes the head of a response. `load` returns the body of an error page; without one, the response stays as it is.
    pub fn on_response<T>(
        self,
        head: &mut ResponseHead<'_>,
        load: impl FnOnce(&PageContent<B>) -> Option<T>,
    ) -> BodyChange<T> {
        ResponseEdit::apply_all(&self.edits, head);
        for change in self.changes {
            apply(change, head);
        }
        let page = self.pages.and_then(|pages| pages.replace(head, load));
        for (name, value) in self.default_headers.as_deref().unwrap_or_default() {
            apply(
                HeaderChange {
                    action: Action::AddIfAbsent,
                    name: name.clone(),
                    value: value.clone(),
                },
                head,
            );
        }
        // Before the compression, whose headers must describe the body.
        if let Some(changes) = &self.headers {
            head.change(changes);
        }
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
