//! The API of the console, and the operator's views behind it, without a browser.

mod editing;
mod scope;

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};

/// The console of an `up`.
struct Console(String);

impl Console {
    fn of(up: &Up) -> Self {
        let line = up.wait_for_line("up: console: ");
        Self(
            line.rsplit(' ')
                .next()
                .unwrap()
                .trim_end_matches('/')
                .to_owned(),
        )
    }

    fn get(&self, path: &str) -> Value {
        request(&format!("{}/api/v1/{path}", self.0), &[], None).1
    }

    fn post(&self, path: &str, body: &Value) -> Value {
        let url = format!("{}/api/v1/{path}", self.0);
        request(
            &url,
            &["-H", "content-type: application/json"],
            Some(&body.to_string()),
        )
        .1
    }
}

/// The status, and the body as JSON or as one string.
fn request(url: &str, flags: &[&str], body: Option<&str>) -> (u16, Value) {
    let mut curl = Command::new("curl");
    curl.args(["-s", "-w", "%{http_code}", url]).args(flags);
    curl.args(body.map(|_| ["--data-binary", "@-"]).into_iter().flatten());
    let mut child = curl
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child
        .stdin
        .take()
        .unwrap()
        .write_all(body.unwrap_or_default().as_bytes())
        .unwrap();
    let output = String::from_utf8_lossy(&child.wait_with_output().unwrap().stdout).into_owned();
    let (body, status) = output.split_at(output.len() - 3);
    (
        status.parse().unwrap(),
        serde_json::from_str(body).unwrap_or_else(|_| json!(body)),
    )
}

fn route(namespace: &str, name: &str, spec: &str) -> String {
    format!(
        "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{namespace: {namespace}, name: {name}}}\nspec: {spec}\n"
    )
}

/// One field of each item of a list.
fn column(list: &Value, pointer: &str) -> Vec<Value> {
    let items = list
        .as_array()
        .unwrap_or_else(|| panic!("no list: {list}"))
        .iter();
    items
        .map(|item| item.pointer(pointer).cloned().unwrap_or_default())
        .collect()
}

#[test]
fn lists_are_paged_and_searched_and_begin_with_problems() {
    let up = Up::start("quickstart");
    let console = Console::of(&up);
    let mesh = (0..2).map(|at| {
        route(
            "bulk",
            &format!("r{at:04}"),
            "{parentRefs: [{kind: Service, group: '', name: mesh}]}",
        )
    });
    fs::write(
        up.folder.join("mesh.yaml"),
        Vec::from_iter(mesh).join("---\n"),
    )
    .unwrap();
    let mistakes = [
        route("team-b", "typo", "{parentRefs: [{name: apo}]}"),
        route(
            "team-b",
            "invalid",
            "{parentRefs: [{name: api}], hostnames: [Not_A_Host]}",
        ),
        route(
            "team-b",
            "lost",
            "{parentRefs: [{name: api}], hostnames: [lost.test], rules: [{backendRefs: [{name: gone, port: 80}]}]}",
        ),
    ];
    fs::write(up.folder.join("mistakes.yaml"), mistakes.join("---\n")).unwrap();
    wait_for("the mistakes first, and no route of a mesh", || {
        let (page, has_mesh) = (
            console.get("routes"),
            console.get("health/HTTPRoute/bulk/r0001")["state"].is_string(),
        );
        let states = page["items"]
            .is_array()
            .then(|| column(&page["items"], "/health/state"))?;
        (has_mesh && states == ["failed", "degraded", "failed", "live", "live", "live"])
            .then_some(())
    });
    let names = |query: &str| {
        let page = console.get(query);
        (
            column(&page["items"], "/object/name"),
            page["total"].clone(),
        )
    };
    assert_eq!(
        names("routes?offset=2&limit=2"),
        (vec![json!("typo"), json!("moved")], json!(6))
    );
    assert_eq!(names("routes?q=https://OLD.team-a.test/x").0, ["moved"]);
    assert_eq!(names("routes?q=shop-v2+team-a").0, ["shop"]);
    assert_eq!(
        names("routes?gateway=team-b/api&failing=true").0,
        ["invalid", "lost"]
    );
    assert_eq!(names("gateways").0, ["api", "web"]);
    assert_eq!(names("gateways?tenant=namespace/team-a").0, ["web"]);
    assert_eq!(
        names("object-problems?namespace=team-b").0,
        ["invalid", "typo", "lost"]
    );
    assert_eq!(
        console.get("gateways/team-b/api")["gateway"]["failingRoutes"],
        2
    );
    assert_eq!(console.get("routes?limit=x")["code"], "invalid");
    assert_eq!(
        console.get("routes/HTTPRoute/team-a/a%3Fvisible=b")["code"],
        "notFound"
    );
}

#[test]
fn routes_have_their_own_rates_beside_the_scrapes_of_prometheus() {
    let up = Up::start("quickstart");
    let (console, (address, port, _)) = (Console::of(&up), up.binding("team-a", "web", 80));
    let scrape = format!(
        "for file in {}/shard-*/admin.addr; do curl -s $(cat $file)/metrics; done",
        up.data.display()
    );
    let detail = wait_for("failures of one route", || {
        up.shell(&format!("curl -s -H 'Host: shop.team-a.test' 'http://{address}:{port}/status/503?[1-5]'; {scrape}"));
        Some(console.get("gateways/team-a/web")).filter(|detail| {
            detail["routes"]["items"][0]["route"]["rates"]["failed"].as_f64() > Some(0.0)
        })
    });
    assert_eq!(
        column(&detail["routes"]["items"], "/route/object/name"),
        ["shop", "moved"]
    );
    assert_eq!(
        column(&detail["routes"]["items"], "/route/rates/requests")[1],
        0.0
    );
    assert!(
        detail["gateway"]["rates"]["failed"].as_f64() > Some(0.0),
        "{detail}"
    );
}

#[test]
fn without_a_login_only_the_own_page_and_the_own_user_are_served() {
    let up = Up::start("quickstart");
    let console = Console::of(&up);
    let (save, session) = (
        format!("{}/api/v1/save", console.0),
        format!("{}/api/v1/session", console.0),
    );
    for header in [
        "Host: rebound.test",
        "Origin: http://localhost:1",
        "Sec-Fetch-Site: cross-site",
        "CDN-Loop: shardway",
    ] {
        assert_eq!(request(&session, &["-H", header], None).0, 403, "{header}");
    }
    // A form of another site can send this type without a preflight request.
    assert_eq!(
        request(
            &save,
            &["-H", "content-type: text/plain"],
            Some(r#"{"edits": []}"#)
        )
        .0,
        400
    );
    let large = json!({"edits": [], "padding": " ".repeat(2 << 20)});
    assert!(
        console.post("save", &large)["message"]
            .to_string()
            .contains("1 MiB")
    );
    assert_eq!(
        console.get("documents/Secret/team-a/team-a-tls")["code"],
        "notFound"
    );
    let head = up.shell(&format!("curl -sI {}/routes", console.0));
    assert!(
        head.contains("content-security-policy: default-src 'none'"),
        "{head}"
    );
    let public = up
        .shardway(&["console", "--listen", "0.0.0.0:0"])
        .unwrap_err();
    assert!(public.contains("only on loopback"), "{public}");
    if !rustix::process::geteuid().is_root() {
        return perf_testing::skip("a request of another user needs root");
    }
    let other = up.shell(&format!(
        "setpriv --reuid 65534 --regid 65534 --clear-groups curl -qs {session}"
    ));
    assert!(other.contains("another user of this machine"), "{other}");
}

#[test]
fn a_route_without_rules_does_not_stay_pending() {
    let up = Up::start("quickstart");
    let empty = route("team-a", "empty", "{parentRefs: [{name: web}]}");
    fs::write(
        up.folder.join("empty.yaml"),
        empty.replace("HTTPRoute", "GRPCRoute"),
    )
    .unwrap();
    let console = Console::of(&up);
    let health = wait_for("a final state", || {
        Some(console.get("health/GRPCRoute/team-a/empty")).filter(|of| of["state"] == "failed")
    });
    assert!(
        health["messages"][0]
            .as_str()
            .unwrap()
            .starts_with("spec.rules:"),
        "{health}"
    );
    let selected = console.get("gateways/team-a/web?object=HTTPRoute/team-a/shop");
    assert_eq!(
        column(&selected["routes"]["items"], "/route/object/name"),
        ["shop"]
    );
}
