//! The requests of the suite. `perf/bench/processor` defines the actions.

use super::proxies::Setup;

pub(super) struct Case {
    pub(super) name: &'static str,
    pub(super) setup: Setup,
    /// The phase in which the processor acts, and what it does.
    pub(super) action: Option<&'static str>,
    pub(super) target: &'static str,
    /// For curl.
    pub(super) flags: &'static [&'static str],
    pub(super) expected: Expected,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Expected {
    /// Equal responses, with this status and this text.
    Equal(u16, &'static str),
    /// The statuses of Shardway and of Envoy. Each proxy has its own words for a failure.
    Statuses(u16, u16),
}

const HEADERS: &[&str] = &[
    "-HX-Test-Old: old",
    "-HX-Test-Secret: 1",
    "-HX-Test-Both: 1",
    "-HX-Test-List: first",
    "-HX-Test-Text: gr\u{fc}n",
    "-HCookie: a=1; b=2",
];
const FORM: &[&str] = &["--data", "name=ann", "-HX-Test-Old: old"];
const LARGE: &[&str] = &["--data-binary", "@large"];
const TOO_LARGE: &[&str] = &["--data-binary", "@too-large"];
const JSON: &str = "-HContent-Type: application/json";
const FAILED: Expected = Expected::Statuses(503, 500);

const fn probe(
    name: &'static str,
    setup: Setup,
    action: &'static str,
    flags: &'static [&'static str],
    expected: Expected,
) -> Case {
    Case {
        name,
        setup,
        action: Some(action),
        target: "/a/b?c=%20d&e",
        flags,
        expected,
    }
}

const fn firewall(
    name: &'static str,
    target: &'static str,
    flags: &'static [&'static str],
    status: u16,
) -> Case {
    let expected = Expected::Equal(
        status,
        if status == 200 {
            "backend:"
        } else {
            "the firewall"
        },
    );
    Case {
        name,
        setup: Setup::Firewall,
        action: None,
        target,
        flags,
        expected,
    }
}

#[rustfmt::skip] // a table
pub(super) const CASES: &[Case] = {
    use Expected::{Equal, Statuses};
    use Setup::{All, FailsOpen, Gone, Head, Prefix};
    &[
    probe("the head of a GET", Head, "none", HEADERS, Equal(200, "end=true")),
    probe("the head of a POST", Head, "none", FORM, Equal(200, "end=false")),
    probe("changes of the request", Head, "head change", HEADERS, Equal(200, "first,last")),
    probe("all phases of a GET", All, "none", HEADERS, Equal(200, "x-test-seen-response")),
    probe("a small body", All, "none", FORM, Equal(200, "seen 8 bytes")),
    probe("a large body", All, "none", LARGE, Equal(200, "seen 614400 bytes")),
    probe("a body after 100 Continue", All, "none", &["--data", "a", "-HExpect: 100-continue"], Equal(200, "seen 1 bytes")),
    probe("a body without a length", All, "none", &["--data-binary", "@large", "-HTransfer-Encoding: chunked"], Equal(200, "seen 614400 bytes")),
    // With HTTP/2, Envoy sends a message for the empty body, and a shard sends none.
    probe("an empty body", All, "none", &["--data", ""], Statuses(200, 200)),
    probe("a body above the limit", All, "none", TOO_LARGE, Statuses(413, 413)),
    probe("a body within the prefix", Prefix, "none", FORM, Equal(200, "seen 8 bytes")),
    probe("a body above the prefix", Prefix, "none", TOO_LARGE, Equal(200, "seen a prefix")),
    probe("changes after the body", All, "body change", FORM, Equal(200, "X-Test-Both")),
    probe("changes of the response", All, "response change", &[], Equal(200, "x-test-both")),
    probe("another status", All, "response status", &[], Equal(202, "backend:")),
    probe("a refusal of the head", All, "head refuse", FORM, Equal(403, "refused")),
    probe("a refusal of the body", All, "body refuse", FORM, Equal(403, "refused")),
    probe("a refusal of the response", All, "response refuse", FORM, Equal(403, "refused")),
    probe("a response of the processor", Head, "head serve", &[], Equal(200, "from the processor")),
    probe("a response without a body", Head, "head empty", &[], Equal(204, "x-test-reason")),
    probe("a regular end at the head", All, "head close", FORM, Equal(200, "backend:")),
    probe("a regular end at the body", All, "body close", FORM, Equal(200, "backend:")),
    probe("a regular end at the response", All, "response close", FORM, Equal(200, "backend:")),
    probe("a request for more time", Head, "head ask-for-time", &[], Equal(200, "X-Test-Seen-Head")),
    probe("an error at the head", All, "head fail", FORM, FAILED),
    probe("an error at the body", All, "body fail", FORM, FAILED),
    probe("an error at the response", All, "response fail", FORM, FAILED),
    probe("an invalid header", Head, "head invalid-header", &[], FAILED),
    probe("an answer of another type", Head, "head wrong-type", &[], FAILED),
    probe("no answer", Head, "head stall", &[], Statuses(503, 504)),
    probe("no processor", Gone, "none", &[], FAILED),
    probe("an error that is allowed", FailsOpen, "body fail", FORM, Equal(200, "X-Test-Seen-Head")),
    probe("silence that is allowed", FailsOpen, "head stall", FORM, Equal(200, "backend:")),
    probe("a refusal although failures are allowed", FailsOpen, "body refuse", FORM, Equal(403, "refused")),
    firewall("a page", "/shoes?size=42", &[], 200),
    firewall("a form", "/", FORM, 200),
    firewall("JSON", "/", &["--data", r#"{"name": "ann"}"#, JSON], 200),
    firewall("the method PUT", "/", &["-XPUT", "--data", "name=ann"], 200),
    firewall("too many arguments", "/", &["--data-binary", "@arguments"], 400),
    firewall("SQL in the query", "/?id=1%27%20OR%20%271%27=%271", &[], 403),
    firewall("a script in a form", "/", &["--data", "text=<script>alert(1)</script>"], 403),
    firewall("a script in JSON without a length", "/", &["--data", r#"{"a": "<script>alert(1)</script>"}"#, JSON, "-HTransfer-Encoding: chunked"], 403),
    ]
};
