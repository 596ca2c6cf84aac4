//! The routes of the console, and their JSON keys.

use std::path::Path;

use serde_json::{Value, json};

use super::super::installation::{Installation, curl};
use super::{Names, add_keys, add_routes, example_of, files_below};

const VIEWS: [&str; 18] = [
    "/healthz",
    "/api/v1/login",
    "/api/v1/session",
    "/api/v1/gateways",
    "/api/v1/gateways/NAMESPACE/NAME",
    "/api/v1/routes",
    "/api/v1/routes/KIND/NAMESPACE/NAME",
    "/api/v1/health/KIND/NAMESPACE/NAME",
    "/api/v1/changes",
    "/api/v1/previous-revision",
    "/api/v1/rollouts",
    "/api/v1/diff",
    "/api/v1/rollback-plan",
    "/api/v1/object-problems",
    "/api/v1/choices/NAMESPACE",
    "/api/v1/tenants",
    "/api/v1/pool",
    "/api/v1/documents/KIND/NAMESPACE/NAME",
];

/// Further views of the releases with format level 4.
const VIEWS_OF_LEVEL_4: [&str; 7] = [
    "/api/v1/policies",
    "/api/v1/services",
    "/api/v1/certificates",
    "/api/v1/migration",
    "/api/v1/migration/policies/rewritten",
    "/api/v1/held/HTTPRoute/undone/pinned",
    "/api/v1/manifests/KIND/NAMESPACE/NAME",
];

/// These routes need an API server, so they are looked up in the sources.
const LOGIN_ROUTES: [&str; 3] = ["/api/v1/logout", "/oauth2/start", "/oauth2/callback"];

pub(super) fn add_of_checkout(root: &Path, all: &mut Names) {
    // The second one is the folder of 0.2.
    let folders = ["operator/user/console/src", "operator/console/src"];
    let Some(folder) = folders
        .into_iter()
        .find(|folder| root.join(folder).exists())
    else {
        return;
    };
    for (_, text) in files_below(root, folder, ".rs") {
        let routes = LOGIN_ROUTES
            .iter()
            .filter(|route| text.contains(&format!("\"{route}\"")));
        all.extend(routes.map(|route| format!("route console {route}")));
    }
}

/// Adds each route that answers a request with success.
pub(super) fn add_of_running(installation: &Installation, revision: u64, all: &mut Names) {
    let [address, admin] = installation.console_addresses();
    let mut add = |route: &str, arguments: &[&str]| {
        let url = format!("http://{address}{}", example_of(route, revision));
        if let Some(body) = curl(&[&["-f", "-H", "Host: localhost", &url], arguments].concat()) {
            all.insert(format!("route console {route}"));
            add_keys(
                &format!("json console {route} "),
                &serde_json::from_str(&body).unwrap_or_default(),
                all,
            );
        }
    };
    for route in VIEWS {
        add(route, &[]);
    }
    if installation.release.has_level_4() {
        for route in VIEWS_OF_LEVEL_4 {
            add(route, &[]);
        }
    }
    // Its body never ends.
    add("/api/v1/events", &["--head"]);
    for (route, body) in posts() {
        add(
            route,
            &[
                "-H",
                "Content-Type: application/json",
                "-d",
                &body.to_string(),
            ],
        );
    }
    add_routes("console-admin", &admin, revision, all);
}

/// None of these requests writes: the route to save has a mistake.
fn posts() -> [(&'static str, Value); 4] {
    let edits = |spec: &str| {
        let yaml = format!(
            "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{namespace: team-b, name: draft}}\nspec: {spec}\n"
        );
        json!({"edits": [{"object": {"kind": "HTTPRoute", "namespace": "team-b", "name": "draft"}, "yaml": yaml, "version": null}]})
    };
    let valid = "{parentRefs: [{name: api}], hostnames: [api.team-b.test], rules: [{matches: [{path: {value: /orders/new}}]}]}";
    [
        ("/api/v1/preview", edits(valid)),
        ("/api/v1/save", edits("{typo: 1}")),
        (
            "/api/v1/secret",
            json!({"namespace": "team-b", "name": "draft", "content": {"selfSigned": ["draft.test"]}}),
        ),
        (
            "/api/v1/explain",
            json!({"method": "GET", "url": "http://app.test:8080/staff", "headers": [], "gateway": "policies/edge"}),
        ),
    ]
}
