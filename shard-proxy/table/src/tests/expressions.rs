//! Regular expressions: precedence, many of them, and their limits for each request.

use super::fixture::{self, Request, RuleOf, exact, get, pattern, prefix, regex, rule};
use super::precedence::with;
use crate::Outcome;

/// The route that takes a request.
fn taken(rules: Vec<RuleOf>, request: &Request) -> Option<String> {
    let table = fixture::build(&with(rules));
    match table.route(request.port, &request.view()) {
        Outcome::Matched(found) => Some(found.rule.route.name.to_string()),
        _ => None,
    }
}

#[test]
fn expressions_come_between_exact_paths_and_prefixes_and_longer_ones_first() {
    let rules = || {
        vec![
            rule("ns/exact", None, vec![exact("/a/b")]),
            rule("ns/long", None, vec![regex("/a/[a-z]+")]),
            rule("ns/short", None, vec![regex("/a/.*")]),
            rule("ns/prefix", None, vec![prefix("/a/b/c/d/e/f")]),
            rule("ns/root", None, vec![prefix("/")]),
        ]
    };
    for (url, expected) in [
        ("h/a/b", "exact"),
        ("h/a/c", "long"),
        ("h/a/1", "short"),
        ("h/a/b/c/d/e/f", "short"),
        ("h/b", "root"),
    ] {
        assert_eq!(taken(rules(), &get(url)).as_deref(), Some(expected));
    }
}

#[test]
fn among_expressions_of_one_length_the_other_criteria_decide() {
    let mut headers = regex("/a|/b");
    headers.headers = vec![pattern("x-a", "1")];
    let rules = vec![
        rule("ns/a-old", None, vec![regex("/a|/c")]).age(1),
        rule("ns/b-header", None, vec![headers]).age(2),
    ];
    let request = get("h/a");
    assert_eq!(taken(rules.clone(), &request).as_deref(), Some("a-old"));
    let request = request.header("x-a", "1");
    assert_eq!(taken(rules, &request).as_deref(), Some("b-header"));
}

#[test]
fn several_header_lines_are_compared_as_one_list() {
    let mut condition = prefix("/");
    condition.headers = vec![pattern("x-a", "1,2|3")];
    let rules = || vec![rule("ns/r", None, vec![condition.clone()])];
    for (lines, expected) in [
        (&["1", "2"][..], true),
        (&["3"], true),
        (&["1"], false),
        (&["3", "3"], false),
        (&[], false),
    ] {
        let request = lines
            .iter()
            .fold(get("h/"), |of, line| of.header("x-a", line));
        assert_eq!(taken(rules(), &request).is_some(), expected, "{lines:?}");
    }
}

#[test]
fn an_explanation_contains_the_expression() {
    let table = fixture::build(&with(vec![rule("ns/r", None, vec![regex("/a")])]));
    let explained = table.explain(80, &get("h/a/b").view());
    assert_eq!(
        explained.near_misses[0].reason,
        "path /a/b does not match RegularExpression /a"
    );
}

#[test]
fn a_request_is_not_routed_if_its_expressions_would_take_too_long() {
    let rules = |count: usize| {
        let mut rules = vec![rule("ns/root", None, vec![prefix("/")])];
        let one = |at: usize| rule(&format!("ns/{at}"), None, vec![regex(&format!("/.*{at}"))]);
        rules.extend((0..count).map(one));
        rules
    };
    let long = get(&format!("h/{}", "a".repeat(60_000)));
    assert_eq!(taken(rules(30), &long).as_deref(), Some("root"));
    // Not to the rule with the prefix, because it could have fewer restrictions.
    assert_eq!(taken(rules(40), &long), None);
    assert_eq!(taken(rules(40), &get("h/a")).as_deref(), Some("root"));
}
