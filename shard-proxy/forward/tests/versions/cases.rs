//! The table of messages: targets, headers, bodies and the filters that change them.

use api_snapshot::config::{
    Filter, HeaderChanges, NameValue, PathChange, Redirect, Rewrite, RuleSpec, ValueMatch,
    ValuePattern,
};

use super::backend::Reply;
use super::case::{Case, case, fields};
use crate::support::rule;

/// The rules without a backend answer 500, which shows that they matched.
pub(super) fn rules() -> Vec<RuleSpec> {
    let to_backend = |prefix, filters| rule(prefix, &[("a", 1)], filters);
    let exact = |name: &str, value: &str| {
        vec![ValueMatch {
            name: name.into(),
            value: ValuePattern::Exact(value.into()),
        }]
    };
    let (mut by_header, mut by_query) = (rule("/", &[], vec![]), rule("/", &[], vec![]));
    by_header.matches[0].headers = exact("x-role", "admin");
    by_query.matches[0].query = exact("q", "a \"b\"");
    let set = || HeaderChanges {
        set: vec![NameValue {
            name: "x-set".into(),
            value: "1".into(),
        }],
        remove: vec!["x-removed".into()],
        ..HeaderChanges::default()
    };
    let rewrite = Filter::Rewrite(Rewrite {
        hostname: Some("b.test".into()),
        path: Some(PathChange::Prefix("/new".into())),
    });
    let redirect = Filter::Redirect(Redirect {
        scheme: Some("https".into()),
        hostname: None,
        path: None,
        port: None,
        status: 301,
    });
    let mut slow = to_backend("/slow", vec![]);
    slow.timeouts.request_ms = Some(3_600_000);
    vec![
        to_backend("/", vec![]),
        by_header,
        by_query,
        slow,
        rule("/admin", &[], vec![]),
        rule("/@me", &[], vec![]),
        to_backend("/items;v=1", vec![Filter::RequestHeaders(set())]),
        to_backend(
            "/headers",
            vec![
                Filter::RequestHeaders(set()),
                Filter::ResponseHeaders(set()),
            ],
        ),
        to_backend("/old", vec![rewrite]),
        rule("/moved", &[], vec![redirect]),
        to_backend("/limited", vec![Filter::BodyLimit(3)]),
    ]
}

pub(super) fn all() -> Vec<Case> {
    [
        targets(),
        request_headers(),
        request_bodies(),
        responses(),
        filters(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[rustfmt::skip] // a table
fn targets() -> Vec<Case> {
    let passes = |name, sent: &str, forwarded: &str| case(name, sent).backend(&[&format!("GET {forwarded}\n")]);
    let unchanged = |name, target| passes(name, target, target);
    // All that a query can contain as it is, so that each code of HPACK is decoded.
    let printable: String = ('!'..='~').filter(|letter| !"#\"<>".contains(*letter)).collect();
    let usual = "a".repeat(400);
    vec![
        unchanged("brackets", "/a|b/{c}/[d]?e[]={f}|^"),
        unchanged("escapes", "/caf%c3%a9/%7Edraft/a%2fb?x=%7e"),
        unchanged("empty segments", "/a//b;c=1"),
        passes("JSON in a query", "/?ids=[\"1\",\"2\"]", "/?ids=[%221%22,%222%22]"),
        passes("comparisons", "/<a>`?b>5&c<6", "/%3Ca%3E%60?b%3E5&c%3C6"),
        passes("each character", &format!("/{usual}?{printable}\""), &format!("/{usual}?{printable}%22")),
        passes("a backslash", "/a\\b", "/a%5Cb"),
        passes("dot segments", "/a/./b/../c", "/a/c"),
        case("an escape that selects a rule", "/%61dmin").answered_by_shard(500),
        passes("an escape in the prefix of a rule", "/%73low/%7e", "/slow/~"),
        case("a backslash that leads to another rule", "/a\\..\\admin").answered_by_shard(400),
        case("a parameter that leads to another rule", "/admin;x").answered_by_shard(400),
        case("a parameter that a rule names", "/items;v=1/a").backend(&["GET /items;v=1/a\n", "x-set: 1"]),
        case("dots behind such a parameter", "/items;v=1/..;/a").answered_by_shard(400),
        case("a fragment", "/a#b").answered_by_shard(400),
        case("no path", "?a=b").answered_by_shard(400),
        case("another spelling of the path of a rule", "/%40me").answered_by_shard(400),
        case("an incomplete escape", "/a%2").answered_by_shard(400),
        case("a byte above ASCII", "/caf\u{e9}").answered_by_shard(400),
        passes("UTF-8 in a query", "/?a=\u{f1}", "/?a=%C3%B1"),
        case("an encoded query value", "/?q=a+%22b%22").answered_by_shard(500),
        case("a query value with quotes", "/?q=a%20\"b\"").answered_by_shard(500),
        case("OPTIONS *", "*").with(&["-X", "OPTIONS"]).answered_by_shard(404),
    ]
}

#[rustfmt::skip] // a table
fn request_headers() -> Vec<Case> {
    let cookies = Vec::from_iter((0..150).map(|number| format!("c{number}=1")));
    let lines = |count| (0..count).map(|number| format!("x-{number}: 1"));
    let large = |kib: usize| format!("cookie: a={}", "b".repeat(kib * 1024));
    vec![
        case("the client's connection", "/").headers(["x-forwarded-for: 6.6.6.6", "x-forwarded-user: eve", "x_real_ip: 6.6.6.6"])
            .backend(&["\nhost: a.test\n", "x-forwarded-for: 127.", "x-forwarded-proto: http\n", "x-forwarded-host: a.test\n", "!6.6.6.6", "!eve"]),
        case("many cookies", "/").headers(cookies[..90].iter().map(|one| format!("cookie: {one}")))
            .backend(&[&format!("\ncookie: {}\n", cookies[..90].join("; "))]),
        case("a large cookie", "/").headers([large(30)]).backend(&[&large(30)]),
        case("90 lines", "/").headers(lines(90)).backend(&["x-89: 1"]),
        case("110 lines", "/").headers(lines(110)).answered_by_shard(431).client(&["too many header lines"]),
        case("repeated lines", "/").headers(["x-a: 1", "x-a: 2"]).backend(&["x-a: 1\nx-a: 2\n"]),
        case("an empty value", "/").headers(["x-a;"]).backend(&["\nx-a: \n"]),
        case("a space after a value", "/").headers(["authorization: Bearer "]).backend(&["\nauthorization: Bearer\n"]),
        case("a space that would hide a value", "/").headers(["x-role: admin \t"]).answered_by_shard(500),
        case("an underscore and UTF-8", "/").headers(["x_a: K\u{f6}ln"]).backend(&["x_a: K\u{f6}ln\n"]),
        case("a proxy's credentials", "/").headers(["proxy-authorization: Basic a"]).backend(&["GET", "!proxy-auth"]),
        case("trailers are accepted", "/").headers(["te: trailers"]).backend(&["te: trailers"]),
        case("a loop", "/").headers(["cdn-loop: shardway,shardway,shardway,shardway,shardway"]).answered_by_shard(508),
    ]
}

#[rustfmt::skip] // a table
fn request_bodies() -> Vec<Case> {
    let large = "0123456789".repeat(10_000);
    let early = |mut case: Case| { case.reply.is_early = true; case };
    vec![
        case("a body", "/").with(&["-d", "a=1"]).backend(&["POST /\n", "content-length: 3\n", "\n\na=1"]),
        case("an empty body", "/").with(&["-d", ""]).backend(&["POST /\n", "content-length: 0\n"]),
        case("a body of GET", "/").with(&["-X", "GET", "-d", "a"]).backend(&["GET /\n", "\n\na"]),
        case("a body without a length", "/").with(&["-d", "abc"]).headers(["transfer-encoding: chunked"]).backend(&["\n\nabc"]),
        case("a large body", "/").with(&["-X", "PUT", "-d", &large]).backend(&[&format!("\n\n{large}")]),
        case("100 Continue", "/").with(&["-d", "abc"]).headers(["expect: 100-continue"]).client(&[" 100 "]).backend(&["\n\nabc"]),
        early(case("a response before the end of the body", "/")).with(&["-d", &large]).backend(&[&format!("\n\n{large}")]),
        case("another method", "/").with(&["-X", "PROPFIND"]).backend(&["PROPFIND /\n"]),
        case("a body above a limit", "/limited").with(&["-d", "abcd"]).answered_by_shard(413),
    ]
}

#[rustfmt::skip] // a table
fn responses() -> Vec<Case> {
    let large = "0123456789".repeat(100_000);
    let replies = |name, status, headers: &[(&str, &str)], body: Option<&str>| {
        let reply = Reply { status, headers: fields(headers), body: body.map(Into::into), ..Reply::default() };
        Case { reply, client: vec![format!("status={status} complete")], ..case(name, "/") }
    };
    let changed = |mut case: Case, change: fn(&mut Reply)| { change(&mut case.reply); case };
    let many = Vec::from_iter((0..1001).map(|number| (format!("x-{number}"), "1".to_owned())));
    let bad_gateway = |name, headers| Case {
        reply: Reply { status: 200, headers, ..Reply::default() },
        client: vec!["malformed response".into(), "status=502 complete".into()],
        ..case(name, "/")
    };
    vec![
        replies("a length", 200, &[("content-length", "2")], Some("ok")).client(&["content-length: 2\n", "date: ", "\n\nok\n"]),
        replies("a large body", 200, &[], Some(&large)).client(&[&format!("\n\n{large}\n")]),
        replies("204 with a length", 204, &[("content-length", "2")], None).client(&["!content-length"]),
        replies("304 with a length", 304, &[("content-length", "2")], None).client(&["content-length: 2\n"]),
        replies("HEAD", 200, &[("content-length", "7")], None).with(&["-I"]).client(&["content-length: 7\n"]),
        replies("an unknown status", 599, &[], Some("no")),
        replies("cookies", 200, &[("set-cookie", "a=1"), ("set-cookie", "b=2")], Some("ok")).client(&["set-cookie: a=1\nset-cookie: b=2\n"]),
        replies("110 cookies", 200, &[("set-cookie", "a=1"); 110], Some("ok")).client(&[&"set-cookie: a=1\n".repeat(110)]),
        replies("spaces around a value", 200, &[("x-a", " 1 ")], Some("ok")).client(&["\nx-a: 1\n"]),
        replies("an offer to log in", 401, &[("www-authenticate", "NTLM")], Some("no")).client(&["www-authenticate: NTLM\n"]),
        changed(case("early hints", "/"), |reply| reply.hints = fields(&[("link", "</a.css>")])).client(&[" 103 ", "link: </a.css>\n"]),
        changed(case("trailers", "/"), |reply| reply.trailers = fields(&[("x-sum", "7"), ("set-cookie", "a=1")])).client(&["x-sum: 7", "!set-cookie"]),
        Case { client: vec!["!status=200 complete".into()], ..changed(case("a body that breaks off", "/"), |reply| reply.breaks_off = true) },
        bad_gateway("too many lines", many),
        bad_gateway("a large head", vec![("x-a".into(), "b".repeat(65 * 1024))]),
    ]
}

#[rustfmt::skip] // a table
fn filters() -> Vec<Case> {
    vec![
        case("changed headers", "/headers").headers(["x-removed: 1"]).backend(&["x-set: 1", "!x-removed"]).client(&["x-set: 1"]),
        case("a rewrite", "/old/%7e?a=\"").backend(&["GET /new/~?a=%22\n", "\nhost: b.test\n"]),
        case("a redirect", "/moved?a=1").answered_by_shard(301).client(&["location: https://a.test/moved?a=1\n"]),
    ]
}
