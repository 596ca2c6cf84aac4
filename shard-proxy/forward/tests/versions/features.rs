//! The table of features: failures and retries, mirrors, authorizers, CORS, sessions, and rules that read the body.

use api_snapshot::config::{
    AuthProtocol, BackendTarget, BodyMatch, BodyPart, Cors, DirectResponse, ExternalAuth, Filter,
    Mirror, PathMatch, RuleSpec, SessionCookie, SessionPersistence, ValuePattern,
};

use super::backend::Failure;
use super::case::{Case, case, fields};
use crate::support::retry::retry;
use crate::support::{backend_key, rule};

#[rustfmt::skip] // a table
pub(super) fn rules() -> Vec<RuleSpec> {
    let to_backend = |prefix, filters| rule(prefix, &[("a", 1)], filters);
    let list = |value: &str| vec![value.to_owned()];
    let side = || BackendTarget::Backend(backend_key("side"));
    let authorizer = |body_bytes_max| {
        let protocol = AuthProtocol::Http { path_prefix: "/check".into(), response_headers: list("x-user") };
        Filter::ExternalAuth(Box::new(ExternalAuth { target: side(), protocol, request_headers: list("cookie"), body_bytes_max, copies_only_listed: false }))
    };
    let cors = Cors {
        allow_origins: list("https://b.test"), allow_credentials: true, allow_methods: list("PUT"),
        allow_headers: list("x-a"), expose_headers: list("x-b"), max_age_secs: 5, matches_one_label: None,
    };
    let cookie = Some(SessionCookie { path: "/".into(), is_permanent: false });
    let session = SessionPersistence { name: "s".into(), cookie, timeout_secs: None, key: [1; 32] };
    let conditions = vec![(BodyPart::Json(list("task")), ValuePattern::Exact("one".into()))];
    let by_body = BodyMatch { content_types: list("application/json"), bytes_max: 64, conditions };
    let direct = || Filter::DirectResponse(DirectResponse { status: 201, headers: vec![], body: "made".into() });
    let (mut impatient, mut by_expression) = (to_backend("/impatient", vec![]), rule("/", &[], vec![]));
    impatient.timeouts.request_ms = Some(100);
    by_expression.matches[0].path = PathMatch::Regex("/users/[0-9]+".into());
    vec![
        impatient,
        by_expression,
        RuleSpec { retry: Some(retry(1, &[503])), ..to_backend("/retried", vec![]) },
        rule("/no-endpoint", &[("missing", 1)], vec![]),
        to_backend("/mirrored", vec![Filter::Mirror(Mirror { target: side(), numerator: 1, denominator: 1 })]),
        to_backend("/private", vec![authorizer(0)]),
        to_backend("/signed", vec![authorizer(8)]),
        to_backend("/cors", vec![Filter::Cors(cors)]),
        to_backend("/session", vec![Filter::SessionPersistence(Box::new(session))]),
        to_backend("/tasks", vec![]),
        rule("/tasks", &[], vec![Filter::BodyMatch(by_body), direct()]),
        rule("/direct", &[], vec![direct()]),
    ]
}

pub(super) fn all() -> Vec<Case> {
    [failures(), side_backends(), rules_and_policies()]
        .into_iter()
        .flatten()
        .collect()
}

#[rustfmt::skip] // a table
fn failures() -> Vec<Case> {
    let fails = |name, target, failure, status: u16| {
        let mut case = Case { client: vec![format!("status={status} complete")], ..case(name, target) };
        case.reply.failure = Some(failure);
        case
    };
    let large = "0123456789".repeat(3000);
    vec![
        fails("503 without retry", "/", Failure::Unavailable, 503).backend(&["requests=1"]),
        fails("a retry", "/retried", Failure::Unavailable, 200).backend(&["requests=2"]),
        fails("a retry with a body", "/retried", Failure::Unavailable, 200).with(&["-d", &large]).backend(&[&format!("\n\n{large}\nrequests=2")]),
        fails("a retry with a body without a length", "/retried", Failure::Unavailable, 200).with(&["-d", "abc"])
            .headers(["transfer-encoding: chunked"]).backend(&["\n\nabc\nrequests=2"]),
        fails("a POST that may have been processed", "/retried", Failure::Closed, 502).with(&["-d", "a"]).backend(&["requests=1"]),
        // On a slow machine, the time can end before the backend has the request.
        Case { backend: Vec::new(), ..fails("no response in time", "/impatient", Failure::Silent, 504) },
        case("no endpoint", "/no-endpoint").answered_by_shard(503),
        case("a failure of HEAD", "/no-endpoint").with(&["-I"]).answered_by_shard(503),
    ]
}

#[rustfmt::skip] // a table
fn side_backends() -> Vec<Case> {
    let side_replies = |mut case: Case, status, headers: &[(&str, &str)]| {
        (case.side_reply.status, case.side_reply.headers) = (status, fields(headers));
        case
    };
    let side_closes = |mut case: Case| { case.side_reply.failure = Some(Failure::Closed); case };
    vec![
        case("a mirror", "/mirrored?a").headers(["x-a: 1"]).side(&["GET /mirrored?a\n", "\nhost: a.test\n", "x-a: 1\n"]),
        case("a mirror of a body", "/mirrored").with(&["-d", "abc"]).backend(&["\n\nabc"]).side(&["POST /mirrored\n", "\n\nabc"]),
        side_closes(case("a mirror that fails", "/mirrored")).side(&["GET /mirrored\n"]),
        side_replies(case("an identity", "/private/x/../%61"), 200, &[("x-user", "ann")]).headers(["x-user: eve", "cookie: c", "x-a: 1"])
            .side(&["GET /check/private/a\n", "cookie: c\n", "!x-a"]).backend(&["GET /private/a\n", "x-user: ann\n", "!eve"]),
        side_replies(case("a denial", "/private"), 401, &[("www-authenticate", "Bearer")]).answered_by_shard(401).client(&["www-authenticate: Bearer\n"]),
        case("a body for the authorizer", "/signed").with(&["-d", "abc"]).side(&["\n\nabc"]).backend(&["\n\nabc"]),
        case("no body for the authorizer", "/private").with(&["-d", "abc"]).side(&["POST /check/private\n", "!abc"]).backend(&["\n\nabc"]),
        case("hidden dots before the authorizer", "/private/..;/a").answered_by_shard(400),
    ]
}

#[rustfmt::skip] // a table
fn rules_and_policies() -> Vec<Case> {
    let json = |name, body: &str| case(name, "/tasks").with(&["-d", body]).headers(["content-type: application/json"]);
    vec![
        case("a preflight request", "/cors").with(&["-X", "OPTIONS"]).headers(["origin: https://b.test", "access-control-request-method: PUT"])
            .answered_by_shard(200).client(&["access-control-allow-origin: https://b.test\n", "access-control-allow-methods: PUT\n"]),
        case("an allowed origin", "/cors").headers(["origin: https://b.test"]).client(&["access-control-expose-headers: x-b\n"]),
        case("another origin", "/cors").headers(["origin: https://c.test"]).client(&["!access-control-allow"]),
        case("a new session", "/session").client(&["set-cookie: s="]),
        case("a forged session", "/session").headers(["cookie: a=1", "cookie: s=forged"]).client(&["set-cookie: s="]),
        case("an expression", "/users/%31").answered_by_shard(500),
        case("a path that an expression matches in part", "/users/1/a"),
        case("a direct response", "/direct").answered_by_shard(201).client(&["\n\nmade\n"]),
        json("a body that selects a rule", r#"{"task": "one"}"#).answered_by_shard(201),
        json("a body that selects no rule", r#"{"task": "two"}"#).backend(&[r#"{"task": "two"}"#]),
        json("a body that is too long for a rule", &format!("{:65}", "{}")).answered_by_shard(413),
    ]
}
