//! `errorPages`: replaces the body of an error. Its status and its other headers stay, so that `Retry-After` and challenges still work.

use api_snapshot::config::{ErrorPage, PageBody};
use api_snapshot::policy_facts::PolicyDataKey;
use bytes::Bytes;
use http::header::{
    CONTENT_DISPOSITION, CONTENT_ENCODING, CONTENT_LANGUAGE, CONTENT_LENGTH, CONTENT_RANGE,
    CONTENT_TYPE, ETAG, LAST_MODIFIED, TRAILER,
};
use http::{HeaderName, HeaderValue};

use super::compression::DIGESTS;
use super::head::ResponseHead;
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

/// One error page.
#[derive(Debug)]
pub struct Page {
    statuses: Vec<u16>,
    includes_backends: bool,
    content_type: HeaderValue,
    content: PageContent,
}

/// The body of a page.
#[derive(Debug)]
pub enum PageContent {
    /// These bytes.
    Inline(Bytes),
    /// The text of a fact.
    Data(PolicyDataKey),
}

impl Page {
    pub(crate) fn compile(spec: ErrorPage) -> Result<Self, InvalidValue> {
        let content_type = HeaderValue::from_str(&spec.content_type);
        Ok(Self {
            statuses: spec.statuses,
            includes_backends: spec.includes_backends,
            content_type: content_type.map_err(|_| invalid("media type", spec.content_type))?,
            content: match spec.body {
                PageBody::Inline(text) => PageContent::Inline(text.into()),
                PageBody::Data(key) => PageContent::Data(key),
            },
        })
    }
}

/// Returns the body of the first page that fits, and lets the head describe it.
pub(super) fn replace<T>(
    pages: &[Page],
    head: &mut ResponseHead<'_>,
    load: impl FnOnce(&PageContent) -> Option<T>,
) -> Option<T> {
    let page = pages.iter().find(|page| {
        (head.is_own_error || page.includes_backends)
            && page.statuses.contains(&head.status.as_u16())
    })?;
    let body = load(&page.content)?;
    OF_BODY
        .iter()
        .chain(&DIGESTS)
        .for_each(|name| head.remove(name));
    head.set(CONTENT_TYPE, page.content_type.clone());
    Some(body)
}
