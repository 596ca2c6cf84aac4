//! Paths that backends read in different ways.

use perf_e2e::{Neighbour, Up};

use super::tenant::{Backend, Rule, at, get, serve};

#[test]
fn no_path_bypasses_a_rule_and_those_of_gitlab_and_npm_pass() {
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    let (open, login) = (
        Backend::start("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nopen"),
        Backend::start("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nlogin"),
    );
    let rule = |path, backend: &Backend| Rule {
        path,
        service: at(backend.address),
    };
    let gateway = serve(&up, None, &[rule("/", &open), rule("/admin", &login)]);
    for (path, expected) in [
        ("/admin/users", "login"),
        ("/api/v4/projects/group%2Fproject", "open"),
        ("/@scope%2fname", "open"),
        ("/list;jsessionid=1", "open"),
        ("/public/..;/admin", "400"),
        ("/public/..%2Fadmin", "400"),
        ("/public/..%5cadmin", "400"),
        ("/%2Fadmin", "400"),
        ("//admin", "400"),
        ("/admin;x", "400"),
    ] {
        let response = get(gateway, path);
        let refused = response.starts_with("HTTP/1.1 400 ") && response.contains("another route");
        let is_expected = match expected {
            "400" => refused,
            body => response.ends_with(&format!("\r\n\r\n{body}")),
        };
        assert!(is_expected, "{path}: {response}");
        let url = format!("http://{gateway}{path}");
        let explained = up.shardway(&["explain", "GET", &url]).unwrap();
        assert_eq!(explained.contains("result     400"), refused, "{explained}");
    }
    assert!(!open.seen().contains("admin"));
    neighbour.expect_no_errors();
}
