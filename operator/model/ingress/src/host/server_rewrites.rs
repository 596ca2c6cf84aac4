//! A `rewrite` in a `server-snippet`, after which nginx selects the location by the new path.
//!
//! A shard selects the rule first, by the old path. Both have the same result only if one location
//! forwards all requests, and if nothing else looks at the path.

use api::template::Variable;

use super::{Host, Location, Target};
use crate::annotations::lose;
use crate::catalogue::Scope;
use crate::config::Config;
use crate::finding::{Findings, Verdict};
use crate::pattern::Pattern;
use crate::snippet::{HeaderLine, Piece, Snippet};

const NAME: &str = "server-snippet";

impl Host<'_> {
    /// Sets [`Host::server_rewrites`], or refuses the host.
    pub(super) fn decide_server_rewrites(&mut self, config: &Config, findings: &mut Findings) {
        let Some((source, snippet)) = self
            .snippet
            .filter(|(_, snippet)| !snippet.rewrites.is_empty())
        else {
            return;
        };
        if self.keeps_location(snippet, config) {
            self.server_rewrites = &snippet.rewrites;
            let message = "a location that answers the old path wins over a rewrite";
            findings.insert(source.ingress.finding(NAME, Verdict::Changed, message));
            return;
        }
        let cause = "rewrite: nginx would look for another location. The host must have only the path /, without conditions or other rewrites; or use a redirect";
        if lose(&source.ingress, NAME, cause, findings) == Scope::Host {
            self.locations = super::locations::of_refused_host(self);
        }
    }

    fn keeps_location(&self, snippet: &Snippet, config: &Config) -> bool {
        let lasting = self
            .locations
            .iter()
            .filter(|location| !location.is_challenge());
        let (answering, others): (Vec<_>, Vec<_>) =
            lasting.partition(|location| matches!(location.target, Target::Reply(_)));
        let reaches_root = |path: &str| {
            api::path::normalise(path).is_some_and(|normal| normal == path)
                && !path.contains("//")
                && !path.starts_with(crate::config::ACME)
                && !answering
                    .iter()
                    .any(|location| location.pattern.matches(path))
        };
        let mut targets = snippet
            .rewrites
            .iter()
            .map(|(_, target)| target.path.constant());
        // The snippet of the ConfigMap follows, and `last` would skip it.
        matches!(others[..], [only] if is_plain_root(only, config))
            && config.server.answers.is_empty()
            && targets.all(|path| path.is_some_and(reaches_root))
    }
}

fn is_plain_root(location: &Location<'_>, config: &Config) -> bool {
    let is_unchanged = location
        .forward()
        .is_some_and(|forward| forward.rewrite.is_none());
    location.pattern == Pattern::root()
        && is_unchanged
        && location.snippets(config).into_iter().all(ignores_uri)
}

/// Whether a snippet has the same effect before and after a rewrite.
fn ignores_uri(snippet: &Snippet) -> bool {
    let is_of_uri = |piece: &Piece| {
        matches!(
            piece,
            Piece::Request(
                Variable::Path | Variable::Query | Variable::Search | Variable::Parameter(_)
            )
        )
    };
    // A value with several cases can come from a map of the path.
    let is_fixed = |line: &HeaderLine| matches!(&line.value.0[..], [(_, text)] if !text.0.iter().any(is_of_uri));
    snippet.answers.is_empty()
        && snippet.rewrites.is_empty()
        && snippet.branches.is_empty()
        && snippet.header_lines().all(is_fixed)
}
