//! The order in which nginx tries the locations of a host.

use std::cmp::Reverse;

use super::{Location, Target};
use crate::pattern::Pattern;

pub(super) fn sort(locations: &mut [Location<'_>]) {
    let first = before_expressions(locations);
    locations.sort_by_cached_key(|one| Reverse((first.contains(&one.pattern), sort_key(one))));
}

/// The locations with `^~` that can come first. Below a longer prefix, nginx tries the expressions again, which no order can express:
/// the location then comes first only if it refuses requests that an expression would forward.
fn before_expressions(locations: &[Location<'_>]) -> Vec<Pattern> {
    let is_expression = |one: &&Location<'_>| matches!(one.pattern, Pattern::Expression { .. });
    let mut expressions = locations.iter().filter(is_expression);
    let can_forward = expressions.any(|one| matches!(one.target, Target::Upstream(_)));
    let marked = locations
        .iter()
        .filter(|one| one.block.is_some_and(|block| block.precedes_expressions));
    let first = marked.filter(|own| {
        let start = own.pattern.literal();
        let mut others = locations
            .iter()
            .filter(|one| !is_expression(one) && one.pattern != own.pattern);
        !others.any(|one| one.pattern.literal().starts_with(start))
            || can_forward && matches!(own.target, Target::Reply(_))
    });
    first.map(|one| one.pattern.clone()).collect()
}

/// Groups of locations, from the lowest precedence to the highest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    Root,
    IngressExpression,
    /// On a host with expressions, the prefixes of a snippet would lose in nginx. Here they win, because most of them deny access.
    Literal,
    SnippetExpression,
}

/// The location with the greater key wins. The sort is stable, so the expressions of a snippet keep their order.
///
/// ingress-nginx sorts the paths before it adds the slash of a Prefix, so that slash does not count in an expression.
fn sort_key(location: &Location<'_>) -> (Tier, usize, String) {
    match (&location.pattern, location.path) {
        (Pattern::Expression { .. }, None) => (Tier::SnippetExpression, 0, String::new()),
        (Pattern::Expression { .. }, Some(path)) => {
            (Tier::IngressExpression, path.text.len(), path.text.clone())
        }
        (Pattern::Segments(path), _) if path == "/" => (Tier::Root, 0, String::new()),
        // Its location in nginx ends with a slash.
        (Pattern::Segments(path), _) => (Tier::Literal, path.len() + 1, String::new()),
        (Pattern::Exact(path) | Pattern::Start(path), _) => {
            (Tier::Literal, path.len(), path.clone())
        }
    }
}
