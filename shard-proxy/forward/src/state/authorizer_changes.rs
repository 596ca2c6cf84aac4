//! What an authorizer changes in a request that it allows, and in its response.

use http::HeaderName;
use http::header::HOST;
use shard_proxy_table::head::Headers;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::step::ResponseHooks;

use crate::base::cause::Cause;
use crate::header_change::HeaderChange;
use crate::headers::{head_bytes, is_framing, join_cookies, remove_with_aliases};

/// Largest head of a request after the changes of all authorizers, bytes. The same limit applies to the headers that they add to the response.
pub(crate) const HEAD_BYTES_MAX: usize = 128 * 1024;

/// Header lines of a request after the changes of all authorizers. Each removal reads all names.
pub(crate) const HEADER_LINES_MAX: usize = 512;

#[derive(Clone, Default)]
pub(crate) struct Changes {
    /// Lower-case names. They are removed first.
    pub(crate) removed: Vec<String>,
    pub(crate) added: Headers,
    /// The new query; empty removes it.
    pub(crate) query: Option<String>,
    pub(crate) response_headers: Vec<HeaderChange>,
}

impl Changes {
    /// Its size in a cache, bytes. `None` if it fits only its own request: a repeated `Set-Cookie` could undo a newer one.
    pub(crate) fn cached_bytes(&self) -> Option<usize> {
        let added = self
            .added
            .iter()
            .map(|(name, value)| name.as_str().len() + value.len());
        let lines = added.chain(self.removed.iter().map(String::len));
        let is_reusable = self.query.is_none() && self.response_headers.is_empty();
        is_reusable.then(|| lines.map(|bytes| bytes + size_of::<HeaderChange>()).sum())
    }

    /// A copy that needs no more memory than [`Changes::cached_bytes`] counts.
    pub(crate) fn detached(&self) -> Self {
        Self {
            added: self.added.compact(),
            ..self.clone()
        }
    }

    /// Changes a request, except its host and its framing.
    pub(crate) fn apply<B>(
        self,
        parts: &mut Parts,
        response: &mut Option<ResponseHooks<B>>,
    ) -> Result<(), Cause> {
        if parts.headers.len() + self.added.len() > HEADER_LINES_MAX {
            return Err(Cause::AuthorizerFailed);
        }
        for name in self.removed.iter().filter(|name| is_changeable(name)) {
            remove_with_aliases(&mut parts.headers, name);
        }
        for (name, value) in self
            .added
            .iter()
            .filter(|(name, _)| is_changeable(name.as_str()))
        {
            parts.headers.append(name, value);
        }
        join_cookies(&mut parts.headers);
        if let Some(query) = self.query {
            let separator = if query.is_empty() { "" } else { "?" };
            parts.uri = format!("{}{separator}{query}", parts.uri.path())
                .parse()
                .map_err(|_| Cause::AuthorizerFailed)?;
        }
        if !self.response_headers.is_empty() {
            response
                .get_or_insert_default()
                .changes
                .extend(self.response_headers);
        }
        let response_bytes = response
            .iter()
            .flat_map(|hooks| &hooks.changes)
            .map(|change| change.name.as_str().len() + change.value.len());
        (head_bytes(parts).max(response_bytes.sum()) <= HEAD_BYTES_MAX)
            .then_some(())
            .ok_or(Cause::AuthorizerFailed)
    }
}

/// Whether an authorizer or a processor can change a header: it is neither the host nor a part of the framing, however it is spelled.
pub(crate) fn is_changeable(name: &str) -> bool {
    HeaderName::try_from(name.replace('_', "-"))
        .is_ok_and(|name| name != HOST && !is_framing(&name))
}
