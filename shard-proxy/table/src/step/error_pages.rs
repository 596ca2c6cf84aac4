//! `errorPages`: replaces the body of an error. Its other headers stay, so that `Retry-After` and challenges still work.

use std::sync::Arc;

use api_snapshot::config::{ErrorPage, PageBody};
use api_snapshot::policy_facts::PolicyDataKey;
use bytes::Bytes;
use http::header::{
    CONTENT_DISPOSITION, CONTENT_ENCODING, CONTENT_LANGUAGE, CONTENT_LENGTH, CONTENT_RANGE,
    CONTENT_TYPE, ETAG, LAST_MODIFIED, TRAILER,
};
use http::{HeaderName, HeaderValue, Request, StatusCode};

use super::compression::DIGESTS;
use super::head::{RequestHead, ResponseHead};
use super::{MakeBackend, called_backend};
use crate::invalid::{InvalidValue, invalid};

/// They describe the body that the page replaces.
const OF_BODY: [HeaderName; 8] = [
    CONTENT_DISPOSITION,
    CONTENT_ENCODING,
    CONTENT_LANGUAGE,
    CONTENT_LENGTH,
    CONTENT_RANGE,
    ETAG,
    LAST_MODIFIED,
    TRAILER,
];

/// One error page. `B` is the caller's type for a backend.
#[derive(Debug)]
pub struct Page<B> {
    statuses: Vec<u16>,
    includes_backends: bool,
    new_status: Option<StatusCode>,
    content_type: HeaderValue,
    content: PageContent<B>,
}

/// The body of a page.
#[derive(Debug)]
pub enum PageContent<B> {
    /// These bytes.
    Inline(Bytes),
    /// The text of a fact.
    Data(PolicyDataKey),
    /// The response of a backend; `None` without a valid reference.
    Backend(Option<B>),
}

/// The pages of one request.
#[derive(Debug)]
pub(super) struct Pages<B> {
    all: Arc<[Page<B>]>,
    /// What a backend learns about the request. Empty if no page has a backend.
    description: Vec<(&'static str, HeaderValue)>,
}

impl<B> Page<B> {
    pub(crate) fn compile(
        spec: ErrorPage,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        let content_type = HeaderValue::from_str(&spec.content_type);
        Ok(Self {
            statuses: spec.statuses,
            new_status: spec.new_status.and_then(|status| status.try_into().ok()),
            includes_backends: spec.includes_backends,
            content_type: content_type.map_err(|_| invalid("media type", spec.content_type))?,
            content: match spec.body {
                PageBody::Inline(text) => PageContent::Inline(text.into()),
                PageBody::Data(key) => PageContent::Data(key),
                PageBody::Backend(target) => {
                    PageContent::Backend(called_backend(Some(&target), make_backend))
                }
            },
        })
    }
}

impl<B> Pages<B> {
    pub(super) fn new(all: &Arc<[Page<B>]>, head: &RequestHead<'_>) -> Self {
        let has_backend = all
            .iter()
            .any(|page| matches!(page.content, PageContent::Backend(_)));
        Self {
            all: Arc::clone(all),
            description: if has_backend {
                describe(head)
            } else {
                Vec::new()
            },
        }
    }

    /// Returns the body of the first page that fits, and lets the head describe it.
    pub(super) fn replace<T>(
        &self,
        head: &mut ResponseHead<'_>,
        load: impl FnOnce(&PageContent<B>) -> Option<T>,
    ) -> Option<T> {
        let page = self.find(head.status, head.is_own_error)?;
        let body = load(&page.content)?;
        forget_body(head);
        head.status = page.new_status.unwrap_or(head.status);
        head.set(CONTENT_TYPE, page.content_type.clone());
        Some(body)
    }

    pub(super) fn call(
        &self,
        status: StatusCode,
        is_own_error: bool,
    ) -> Option<(&B, Request<Bytes>)> {
        let PageContent::Backend(Some(backend)) = &self.find(status, is_own_error)?.content else {
            return None;
        };
        let mut request = Request::get("/").header("x-code", status.as_str());
        for (name, value) in &self.description {
            request = request.header(*name, value);
        }
        Some((backend, request.body(Bytes::new()).ok()?))
    }

    fn find(&self, status: StatusCode, is_own_error: bool) -> Option<&Page<B>> {
        self.all.iter().find(|page| {
            (is_own_error || page.includes_backends) && page.statuses.contains(&status.as_u16())
        })
    }
}

/// Removes the headers that describe the body which a page replaces.
pub fn forget_body(head: &mut ResponseHead<'_>) {
    OF_BODY
        .iter()
        .chain(&DIGESTS)
        .for_each(|name| head.remove(name));
}

/// The headers that error backends for ingress-nginx read. They get no credentials.
fn describe(head: &RequestHead<'_>) -> Vec<(&'static str, HeaderValue)> {
    let copy = |name| head.text(&HeaderName::from_static(name));
    let target = match head.query() {
        Some(query) => format!("{}?{query}", head.path()),
        None => head.path().to_owned(),
    };
    let lines = [
        ("host", Some(head.authority())),
        ("x-original-uri", Some(&target)),
        ("x-format", copy("accept")),
        ("accept", copy("accept")),
        ("accept-language", copy("accept-language")),
        ("x-request-id", copy("x-request-id")),
        ("x-forwarded-for", copy("x-forwarded-for")),
        (
            "x-namespace",
            head.route.map(|route| route.namespace.as_str()),
        ),
        (
            "x-ingress-name",
            head.route
                .and_then(|route| api::ingress::source_name(&route.name)),
        ),
    ];
    let lines = lines
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?.try_into().ok()?)));
    // The backend can be behind a Gateway.
    let loop_marks = HeaderName::from_static("cdn-loop");
    lines
        .chain(
            head.values(&loop_marks)
                .map(|mark| ("cdn-loop", mark.to_owned())),
        )
        .collect()
}
