//! Paths that a backend may read as those of another rule.

use std::sync::Arc;

use api::path::{readings, readings_without_decoding};
use api_snapshot::config::{EncodedSlash, PathChange};

use crate::filter::CompiledFilter;
use crate::request::RequestView;
use crate::rule::Rule;
use crate::table::{Outcome, SubTable};

impl<B> SubTable<B> {
    /// Returns a reading of the path with which the request bypasses a rule; such a request must be refused. The reading matches another
    /// rule than `found`, or it had dot segments and `found` rewrites the prefix of the path.
    ///
    /// Call it only for ambiguous paths. Cost: one [`SubTable::route`] for each of [`readings`].
    pub fn misread(
        &self,
        port: u16,
        request: &RequestView<'_>,
        found: Option<&Arc<Rule<B>>>,
    ) -> Option<String> {
        let replaces_prefix = found.is_some_and(|rule| replaces_prefix(rule));
        let bypasses = |path: &str, has_dots: bool| {
            let rule = match self.route(port, &RequestView { path, ..*request }) {
                Outcome::Matched(other) => Some(other.rule),
                _ => None,
            };
            rule.map(Arc::as_ptr) != found.map(Arc::as_ptr) || has_dots && replaces_prefix
        };
        let readings = match self
            .listener_extensions(port, request.host)
            .map(|listener| listener.client_policy.paths.encoded_slash)
        {
            Some(EncodedSlash::Keep) => readings_without_decoding(request.path),
            _ => readings(request.path),
        };
        let misread = readings
            .into_iter()
            .find(|reading| bypasses(&reading.path, reading.has_dots));
        misread.map(|reading| reading.path)
    }
}

fn replaces_prefix<B>(rule: &Rule<B>) -> bool {
    let of_backends = rule.backends.iter().flat_map(|backend| &backend.filters);
    rule.filters.iter().chain(of_backends).any(|filter| {
        matches!(filter, CompiledFilter::Rewrite(to) if matches!(to.path, Some(PathChange::Prefix(_))))
    })
}
