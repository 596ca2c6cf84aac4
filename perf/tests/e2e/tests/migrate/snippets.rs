//! Snippets give the same responses in Shardway as in nginx, also for errors.

use std::process::Command;

use serde_json::json;

use super::nginx::Nginx;
use super::{Form, Migrated, full_name, ingress, output_of, service};

/// A `server-snippet` and a `configuration-snippet`.
#[rustfmt::skip] // a table
const SNIPPETS: &[[&str; 2]] = &[
    ["", "expires 1y; etag on;"],
    ["expires 1h; add_header X-A server;", "add_header Cache-Control public always;"],
    ["expires 1h; add_header X-A server; add_header X-B kept always;", "expires off;"],
    ["", "add_header X-A first always; add_header X-A second; add_header X-B 'only success';"],
    ["add_header X-A server always; location /robots.txt { add_header X-B own; return 200 none; } location ~ /\\.git { deny all; }", ""],
    ["add_header X-A server; if ($request_method = 'OPTIONS') { return 204; }", ""],
    ["", "add_header X-A outer; if ($request_method ~ ^(OPTIONS|DELETE)$) { add_header X-B inner; return 204; }"],
    ["if ( $http_user_agent ~* \"bot|scanner\" ) { return 403; }", "if ($http_x_role = guest) { return 302 https://other.test/login; }"],
    ["if ($uri ~* ^/EXACT) { return 403; } if ($uri = /robots.txt) { return 301 https://other.test/; }", ""],
    ["if ($uri ~ ^/status/2) { return 410; } return 308 https://other.test$request_uri;", ""],
    ["rewrite ^/robots\\.txt$ https://other.test/new permanent; rewrite ^/exact https://other.test/bare? redirect;", ""],
    ["", "rewrite ^/(.*)$ https://other.test/$1 permanent;"],
    ["if ($host = HOST) { rewrite ^ https://other.test$request_uri? permanent; }", ""],
    ["if ($host = other.test) { return 403; }", ""],
];
/// A target, and flags of curl.
const REQUESTS: [&str; 13] = [
    "/exact -Xdelete",
    "/status/200",
    "/status/404",
    "/status/503",
    "/exact?a=1",
    "/robots.txt?a=1",
    "/a/.git/config",
    "/status/200 -XOPTIONS",
    "/exact -XDELETE",
    "/status/200 -AGoodBot/1.0",
    "/exact -Ascanner -HBeta:always",
    "/status/200 -HX-Role:guest",
    "/status/200 -HX-Role:guests",
];
const BACKEND: &str = "server { listen unix:backend; location / { return 200; } location /status/404 { return 404; } location /status/503 { return 503; } }";

#[test]
fn snippets_answer_as_in_nginx() {
    let (mut ingresses, mut servers) = (Vec::new(), BACKEND.to_owned());
    for (number, [server, location]) in SNIPPETS.iter().enumerate() {
        let (name, host) = (format!("h{number}"), full_name(&format!("h{number}")));
        let (server, paths) = (
            server.replace("HOST", &host),
            ["Prefix / main", "Exact /exact main"],
        );
        ingresses.push(ingress(
            &name,
            &name,
            &paths,
            &json!({"server-snippet": server, "configuration-snippet": location}),
        ));
        ingresses.push(ingress(
            &format!("{name}-next"),
            &name,
            &paths,
            &json!({"canary": "true", "canary-by-header": "Beta"}),
        ));
        let body = format!("{{ {location} proxy_pass http://unix:backend; }}");
        servers += &format!(
            "server {{ listen unix:socket; server_name {host}; {server} location / {body} location = /exact {body} }}\n"
        );
    }
    for form in [Form::Original, Form::Converted] {
        let migrated = Migrated::serve(form, &ingresses, &[service("main")]);
        let Some(nginx) = Nginx::start(migrated.folder.path(), &servers) else {
            return;
        };
        for (number, snippets) in SNIPPETS.iter().enumerate() {
            let host = full_name(&format!("h{number}"));
            for request in REQUESTS {
                let [ours, theirs] =
                    [migrated.curl(), nginx.curl()].map(|curl| summary(curl, &host, request));
                assert_eq!(
                    ours, theirs,
                    "{request} with {snippets:?}\n{}",
                    migrated.report
                );
            }
        }
    }
}

/// The status, and the values of the headers that the snippets set.
fn summary(mut curl: Command, host: &str, request: &str) -> Vec<String> {
    let mut words = request.split(' ');
    let url = format!("http://{host}{}", words.next().unwrap());
    let head = output_of(curl.args(["-o/dev/null", "-D-", &url]).args(words)).to_lowercase();
    let values = ["location", "cache-control", "x-a", "x-b"].map(|name| {
        let lines = head
            .lines()
            .filter_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        format!("{name}: {}", Vec::from_iter(lines).join(", "))
    });
    head.split(' ')
        .nth(1)
        .map(str::to_owned)
        .into_iter()
        .chain(values)
        .collect()
}
