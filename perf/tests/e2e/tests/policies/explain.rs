//! `shardway explain` beside the real responses.

use std::fs;

use perf_e2e::Up;

use super::{Demo, file};

#[test]
fn explain_predicts_the_status_under_each_policy() {
    let demo = Demo::of(Up::start("policies"));
    let [ann, bob] = ["ann.jwt", "bob.jwt"].map(|name| {
        format!(
            "Authorization: Bearer {}",
            fs::read_to_string(file(name)).unwrap().trim()
        )
    });
    let (password, key) = (
        "Authorization: Basic YW5uOm9wZW4tc2VzYW1l",
        "X-API-Key: example-key-of-acme",
    );
    let check = |path: &str, flags: &[&str], status: u16| {
        let quoted = String::from_iter(flags.iter().map(|flag| format!("'{flag}' ")));
        demo.wait_for_status(&quoted, path, status);
        let url = format!("{}{path}", demo.origin);
        let text = demo
            .up
            .shardway(&[&["explain", &url], flags].concat())
            .unwrap();
        let result = text
            .lines()
            .find_map(|line| line.strip_prefix("result"))
            .unwrap();
        assert!(
            result
                .trim()
                .replace("forward", "200")
                .starts_with(&status.to_string()),
            "{path} {flags:?}: {text}"
        );
    };
    check("/office", &[], 200);
    check("/staff", &[], 401);
    check("/staff", &["-H", password], 200);
    check("/partners", &[], 401);
    check("/partners", &["-H", key], 200);
    check("/api", &[], 401);
    check("/orders", &["-X", "DELETE", "-H", &ann], 200);
    check("/orders", &["-X", "DELETE", "-H", &bob], 403);
    check("/wiki", &[], 401);
    check(
        "/forms",
        &["-d", "a=b", "-H", "Origin: https://other.test"],
        403,
    );
    check("/comments", &["-d", &"x".repeat(4000)], 413);
    for (origin, status) in [
        ("Origin: https://app.test", 200),
        ("Origin: https://other.test", 403),
    ] {
        check(
            "/widgets",
            &[
                "-X",
                "OPTIONS",
                "-H",
                origin,
                "-H",
                "Access-Control-Request-Method: PUT",
            ],
            status,
        );
    }

    for name in ["basic-auth.yaml", "api-key.yaml", "jwt.yaml", "oidc.yaml"] {
        demo.add(name, |text| {
            text.replace("Ref: {name: ", "Ref: {name: missing-")
        });
    }
    check("/staff", &["-H", password], 500);
    check("/staff", &[], 401);
    check("/partners", &["-H", key], 500);
    check("/api", &["-H", &ann], 500);
    check("/wiki", &["-H", "Accept: text/html"], 500);
}
