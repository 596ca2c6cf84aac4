//! Paths that a backend may read as those of another rule.

use std::sync::Arc;

use api::path::{
    Change, Escaping, Reading, RequestPath, readings, readings_with_dots,
    readings_without_decoding, respell,
};
use api_snapshot::config::{DotSegments, EncodedSlash, PathChange, PathHandling};
use http::Uri;

use crate::condition::PathCondition;
use crate::filter::CompiledFilter;
use crate::message::target::PathForm;
use crate::request::{Lookup, RequestView};
use crate::rule::Rule;
use crate::table::{Match, Outcome, SubTable};

impl<B> SubTable<B> {
    /// Decides in which form a path is forwarded. `sent` is the target of the client, `path` the normal form of its path, and `found` the result of
    /// [`SubTable::route`] for `request`.
    ///
    /// Cost: nothing for a plain path; otherwise, one [`SubTable::route`] for each way to read it.
    ///
    /// # Errors
    /// A reading of the path with which the request bypasses a rule. Such a request must be refused.
    #[inline]
    pub fn path_form(
        &self,
        port: u16,
        request: &RequestView<'_>,
        sent: &Uri,
        path: &RequestPath<'_>,
        found: Option<&Match<'_, B>>,
    ) -> Result<PathForm, String> {
        if !path.is_ambiguous && !path.has_reserved && path.change == Change::None {
            return Ok(PathForm::Normal);
        }
        let routed = Routed {
            table: self,
            port,
            request,
            found,
        };
        routed.path_form(sent.path(), path)
    }
}

/// A request with the rule that the normal form of its path selects.
struct Routed<'a, B> {
    table: &'a SubTable<B>,
    port: u16,
    request: &'a RequestView<'a>,
    found: Option<&'a Match<'a, B>>,
}

impl<B> Routed<'_, B> {
    #[cold]
    fn path_form(&self, sent: &str, path: &RequestPath<'_>) -> Result<PathForm, String> {
        let listener = self.table.listener_extensions(self.port, self.request.host);
        let handling = listener.map_or_else(PathHandling::default, |of| of.client_policy.paths);
        if path.is_ambiguous
            && let Some(reading) = self.misread(handling.encoded_slash)
        {
            return Err(reading);
        }
        if path.has_reserved
            && let Some(spelling) = self.spelling_of_other_rule(self.request.path)
        {
            return Err(spelling);
        }
        // Authorizers get the normal form, and must decide about the resource that the backend serves.
        let has_checks = listener.is_some_and(|listener| listener.has_filters())
            || self.found.is_some_and(|found| self.has_checks(found));
        match path.change {
            _ if has_checks => Ok(PathForm::Normal),
            // A backend that does not decode the path must find the same rule in it.
            Change::Escapes if self.selects_same_rule(sent) => Ok(PathForm::Sent),
            Change::DotSegments if handling.dot_segments == Some(DotSegments::Keep) => {
                let readings = readings_with_dots(sent).ok_or_else(|| sent.to_owned())?;
                let mut readings = readings.into_iter();
                let other = readings.find(|reading| self.bypasses_rule(reading));
                other.map_or(Ok(PathForm::Sent), Err)
            }
            _ => Ok(PathForm::Normal),
        }
    }

    /// A reading that selects another rule, or that had dot segments although the rule depends on the start of the path.
    fn misread(&self, encoded_slash: EncodedSlash) -> Option<String> {
        let literal = self.found.and_then(ambiguous_literal).unwrap_or_default();
        let rest = self.request.path.get(literal.len()..)?;
        if rest.is_empty() {
            return None;
        }
        let readings = match encoded_slash {
            EncodedSlash::Keep => readings_without_decoding(rest),
            _ => readings(rest),
        };
        let depends_on_start =
            !literal.is_empty() || self.found.is_some_and(|found| replaces_prefix(found.rule));
        readings.into_iter().find_map(|Reading { path, has_dots }| {
            let path = format!("{literal}{path}");
            (has_dots && depends_on_start || self.bypasses_rule(&path)).then_some(path)
        })
    }

    fn has_checks(&self, found: &Match<'_, B>) -> bool {
        let policies = self.table.policies(&found.listener.key, Some(found.rule));
        found.rule.has_checks || policies.is_some_and(|policies| policies.depends_on_path)
    }

    fn bypasses_rule(&self, reading: &str) -> bool {
        !self.selects_same_rule(reading) || self.spelling_of_other_rule(reading).is_some()
    }

    /// A spelling of `path` for which another rule takes precedence, as `/@admin` for `/%40admin`. A spelling that the selected rule does
    /// not match is harmless: that rule names the character itself.
    fn spelling_of_other_rule(&self, path: &str) -> Option<String> {
        let found = self.found?;
        [Escaping::Shortest, Escaping::Escaped]
            .into_iter()
            .find_map(|spelling| {
                let respelled = Some(respell(path, spelling)).filter(|other| other != path)?;
                let request = RequestView {
                    path: &respelled,
                    ..*self.request
                };
                let Outcome::Matched(other) = self.table.route(self.port, &request) else {
                    return None;
                };
                // An expression that permits escapes does not mean this character.
                let is_meant = spelling == Escaping::Shortest
                    || !matches!(path_condition(&other), PathCondition::Regex(_));
                let takes_precedence = !Arc::ptr_eq(other.rule, found.rule)
                    && path_condition(found).holds(&Lookup::new(&request));
                (is_meant && takes_precedence).then(|| respelled.clone())
            })
    }

    fn selects_same_rule(&self, path: &str) -> bool {
        let request = RequestView {
            path,
            ..*self.request
        };
        let rule = match self.table.route(self.port, &request) {
            Outcome::Matched(other) => Some(Arc::as_ptr(other.rule)),
            _ => None,
        };
        rule == self.found.map(|found| Arc::as_ptr(found.rule))
    }
}

/// The path of a match, if it has `;` or `//`. Its author means this spelling, so only what follows it can be misread.
fn ambiguous_literal<'a, B>(found: &Match<'a, B>) -> Option<&'a str> {
    match path_condition(found) {
        PathCondition::Exact(path) | PathCondition::Prefix(path) => {
            (path.contains(';') || path.contains("//")).then_some(path)
        }
        PathCondition::Regex(_) => None,
    }
}

fn path_condition<'a, B>(found: &Match<'a, B>) -> &'a PathCondition {
    &found.rule.matches[usize::from(found.index)].path
}

#[deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]
fn replaces_prefix<B>(rule: &Rule<B>) -> bool {
    let of_backends = rule.backends.iter().flat_map(|backend| &backend.filters);
    rule.filters()
        .chain(of_backends)
        .any(|filter| match filter {
            CompiledFilter::Rewrite(to) => matches!(to.path, Some(PathChange::Prefix(_))),
            CompiledFilter::RequestHeaders(_)
            | CompiledFilter::ResponseHeaders(_)
            | CompiledFilter::Redirect(_)
            | CompiledFilter::Fail(_)
            | CompiledFilter::PathRewrite(_)
            | CompiledFilter::DirectResponse(..) => false,
        })
}
