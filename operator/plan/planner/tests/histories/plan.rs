//! Checks the comparison behind `shardway plan` with the oracle.

use api_snapshot::config::PathMatch;
use operator_effects::{Difference, Subject};

use crate::manifests::{OWNED_HOST, WILDCARD_GATEWAY};
use crate::objects::References;
use crate::shard::{Answer, Request};

/// A request that the change opens, or gives another backend, although the plan does not say so.
pub(crate) fn unreported(before: &References, after: &References) -> Option<Request> {
    let comparison =
        std::cell::LazyCell::new(|| Subject::new(&before.state, &after.state).compare_edit());
    let mut requests = before.written.iter();
    let unreported = requests.find(|(request, old)| {
        let new = &after.written[request];
        if old.backend() == new.backend() {
            return false;
        }
        // The repair of a dropped rule opens nothing.
        let was_refused = [*old, &before.meant[request]]
            .iter()
            .all(|old| matches!(old, Answer::Refused(_)));
        let is_opened = was_refused && new.backend().is_some();
        let mut differences = comparison.differences.iter();
        let mut unknown = comparison.unknown.iter();
        !differences.any(|difference| {
            covers(difference, request) && !(is_opened && difference.losses.is_empty())
        }) && !unknown.any(|unknown| unknown.can_hide_loss || !is_opened)
    });
    unreported.map(|(request, _)| *request)
}

fn covers(difference: &Difference, request: &Request) -> bool {
    let example = &difference.request;
    let has_host = match example.hostname.strip_prefix('*') {
        Some(suffix) => request.host.ends_with(suffix),
        // The name of a Tenant is the example for the names below it.
        None if request.host == OWNED_HOST => request.host.ends_with(&example.hostname),
        None => request.host == example.hostname,
    };
    let outcomes = [&difference.before, &difference.after];
    let mut matches = outcomes.into_iter().flat_map(|outcome| &outcome.matched);
    let has_path = matches.all(|(_, matched)| holds(&matched.path, request.path));
    [request.gateway, WILDCARD_GATEWAY].contains(&example.gateway.name.as_str())
        && example.port.port == request.port
        && has_host
        && has_path
}

/// A regular expression counts as holding for each path.
fn holds(matched: &PathMatch, path: &str) -> bool {
    match matched {
        PathMatch::Exact(exact) => path == exact,
        PathMatch::Prefix(prefix) => path
            .strip_prefix(prefix.trim_end_matches('/'))
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/')),
        _ => true,
    }
}
