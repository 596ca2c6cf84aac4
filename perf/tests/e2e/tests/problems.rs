//! Each mistake is visible in `up`, `status` and `get`, and so is its fix.

use std::fs;

use perf_e2e::{Up, wait_for};

/// A file of the quickstart, a text in it, the mistake that replaces the text, and a part of the message.
#[rustfmt::skip] // a table
const MISTAKES: &[(&str, &str, &str, &str)] = &[
    ("team-a.yaml", "- name: shop-v2", "- name: shop-v3", "Service team-a/shop-v3 does not exist"),
    ("team-a.yaml", "port: 80\n      weight: 20", "port: 81\n      weight: 20", "has no TCP port 81"),
    ("team-a.yaml", "shop-v2\n  namespace: team-a\n  annotations:\n    shardway.dev/endpoints: ", "shop-v2\n  namespace: team-a\n  annotations:\n    shardway.dev/endpoints: '' # ", "no endpoint of team-a/shop-v2:80 is ready"),
    ("team-a.yaml", "port: 80\n  - backendRefs:", "port: 80\n      weight: 0\n  - backendRefs:", "spec.rules[0]: no backendRef has a weight"),
    ("team-a.yaml", "- name: team-a-tls", "- name: team-a-tsl", "Secret team-a/team-a-tsl does not exist"),
    ("team-a.yaml", "value: \"true\"\n", "value: '('\n        type: RegularExpression\n", "unclosed group"),
    ("team-a.yaml", "sectionName: http", "sectionName: web", "has no listener with name web"),
    ("team-a.yaml", "  - name: web\n    sectionName", "  - name: wep\n    sectionName", "Gateway team-a/wep does not exist"),
    ("team-b.yaml", "gatewayClassName: shardway", "gatewayClassName: shardwey", "GatewayClass shardwey does not exist"),
    ("team-b.yaml", "kind: HTTPRoute\nmetadata", "kind: HttpRoute\nmetadata", "did you mean HTTPRoute?"),
];

/// Waits for a line of `up` after the first `from` bytes.
fn wait_for_line(up: &Up, from: usize, start: &str, text: &str) {
    wait_for(&format!("{start}{text}"), || {
        up.output()[from..]
            .lines()
            .any(|line| line.starts_with(start) && line.contains(text))
            .then_some(())
    });
}

fn wait_until_shown(up: &Up, from: usize, message: &str) {
    wait_for_line(up, from, "problem: ", message);
    let status = up.shardway(&["status"]).unwrap_err();
    assert!(status.contains(message), "{status}");
    let table = up.shardway(&["get", "gateway,httproute", "-A"]).unwrap();
    assert!(table.contains(message), "{message}\n{table}");
}

#[test]
fn each_mistake_and_its_fix_are_reported_everywhere() {
    let up = Up::start("quickstart");
    for (file, text, mistake, message) in MISTAKES {
        let (good, from) = (
            fs::read_to_string(up.folder.join(file)).unwrap(),
            up.output().len(),
        );
        assert!(good.contains(text), "{text}");
        up.edit(file, |good| good.replacen(text, mistake, 1));
        wait_until_shown(&up, from, message);
        up.edit(file, |_| good);
        wait_for_line(&up, from, "fixed: ", message);
        wait_for("a healthy status", || up.shardway(&["status"]).ok());
    }
    up.wait_for_line("up: all problems are fixed");
}

#[test]
fn an_expired_certificate_is_a_problem() {
    let up = Up::start("quickstart");
    let key = rcgen::KeyPair::generate().unwrap();
    let mut parameters = rcgen::CertificateParams::new(["*.team-a.test".to_owned()]).unwrap();
    parameters.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let secret = serde_json::json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "team-a", "name": "team-a-tls"}, "type": "kubernetes.io/tls",
        "stringData": {"tls.crt": parameters.self_signed(&key).unwrap().pem(), "tls.key": key.serialize_pem()},
    });
    up.edit("tls-team-a.yaml", |_| secret.to_string());
    wait_until_shown(&up, 0, "certificate team-a/team-a-tls expired at");
}

#[test]
fn a_mistyped_kind_removes_nothing_and_a_replaced_folder_leaves_no_problem() {
    let up = Up::start("quickstart");
    for mistake in ["HttpRoute", "Root"] {
        let (good, from) = (
            fs::read_to_string(up.folder.join("team-b.yaml")).unwrap(),
            up.output().len(),
        );
        up.edit("team-b.yaml", |text| {
            text.replace(
                "kind: HTTPRoute\nmetadata",
                &format!("kind: {mistake}\nmetadata"),
            )
        });
        wait_for_line(&up, from, "problem: ", mistake);
        for curl in up.curls() {
            up.shell(&format!("{curl} -f"));
        }
        up.edit("team-b.yaml", |_| good);
        wait_for_line(&up, from, "fixed: ", mistake);
    }
    assert!(!up.output().contains("- HTTPRoute"), "{}", up.output());

    let (folder, from) = (up.folder.display(), up.output().len());
    up.shell(&format!("mv {folder} {folder}.old && mkdir {folder}.new && cp {folder}.old/[0t]* {folder}.new && rm -r {folder}.old {folder}.new/team-b.yaml && mv {folder}.new {folder}"));
    wait_for_line(&up, from, "revision ", "- ");
    wait_for("a healthy status", || up.shardway(&["status"]).ok());
}

#[test]
fn a_new_route_gets_an_echo_backend_a_command_and_a_name_for_browsers() {
    let up = Up::start_with_files(&[]);
    up.wait_for_line("the folder has no Gateway yet");
    let route = |hostname: &str| {
        format!(
            "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{name: app}}\n\
             spec: {{parentRefs: [{{name: web}}], hostnames: [{hostname}], rules: [{{backendRefs: [{{name: app, port: 80}}]}}]}}\n"
        )
    };
    fs::write(
        up.folder.join("app.yaml"),
        route("app.localhost, www.example.com"),
    )
    .unwrap();
    let command = up.wait_for_line("try: curl ");
    assert!(
        up.shell(&command["try: ".len()..])
            .contains("\"backend\":\"app\"")
    );

    // curl resolves names below localhost like a browser.
    let browser = up.wait_for_line("in a browser: ");
    let port = browser
        .split("http://localhost:")
        .nth(1)
        .unwrap()
        .split('/')
        .next()
        .unwrap();
    let open = |name: &str| up.shell(&format!("curl -s http://{name}:{port}/"));
    assert!(open("app.localhost").contains("\"host\":\"app.localhost\""));
    assert!(open("www.example.com.localhost").contains("\"host\":\"www.example.com\""));
    assert!(open("localhost").contains(&format!("http://app.localhost:{port}/")));
    assert!(!open("127.0.0.1").contains("app"));

    fs::remove_file(up.folder.join("app.yaml")).unwrap();
    assert!(
        up.wait_for_line("- HTTPRoute default/app")
            .contains("  removed  ")
    );
}

#[test]
fn a_browser_reaches_https_listeners_and_follows_redirects_also_after_a_typo() {
    let up = Up::start("quickstart");
    up.edit("team-a.yaml", |text| {
        text.replace("weight: 80", "wieght: 80")
    });
    wait_for_line(&up, 0, "problem: ", "wieght");
    // A new revision makes `up` read the folder again.
    up.edit("team-b.yaml", |text| {
        text.replace("api.team-b.test", "new.team-b.test")
    });
    up.wait_for_line("~ HTTPRoute team-b/api");
    let browser = up.wait_for_line("in a browser: ");
    let port = browser
        .split("http://localhost:")
        .nth(1)
        .unwrap()
        .split('/')
        .next()
        .unwrap();
    let response = up.shell(&format!(
        "curl -sL http://old.team-a.test.localhost:{port}/"
    ));
    assert!(
        response.contains("\"host\":\"shop.team-a.test\"")
            && response.contains("\"x-forwarded-proto\":\"https\""),
        "{response}"
    );

    let is_listed = || {
        up.shell(&format!("curl -s http://localhost:{port}/"))
            .contains("new.team-b.test")
    };
    wait_for("the name of the route", || is_listed().then_some(()));
    up.edit("team-b.yaml", |text| {
        text.replace(
            "parentRefs:\n  - name: api",
            "parentRefs:\n  - name: api\n    sectionName: missing",
        )
    });
    wait_for("a route without a listener to lose its name", || {
        (!is_listed()).then_some(())
    });
}

#[test]
fn a_hostile_folder_controls_neither_the_terminal_nor_other_files() {
    let up = Up::start("quickstart");
    up.edit("team-a.yaml", |text| {
        text.replacen("- name: shop-v2", r#"- name: "x\e[2J\nforged""#, 1)
    });
    wait_for_line(&up, 0, "problem: ", "forged does not exist");
    let table = up.shardway(&["get", "httproute"]).unwrap();
    let log = fs::read_to_string(up.data.join("operator.log")).unwrap();
    for text in [
        up.output(),
        up.shardway(&["status"]).unwrap_err(),
        table,
        log,
    ] {
        assert!(
            !text.contains('\x1b') && !text.contains("\nforged"),
            "{text}"
        );
    }

    let (folder, bin) = (up.folder.display(), perf_e2e::bin());
    let plant = "mkdir -p .shardway/a && ln -s ../../team-a.yaml .shardway/a/operator.log";
    let output = up.shell(&format!(
        "cd {folder} && {plant} && timeout 20 {}/shardway up . 2>&1 || true",
        bin.display()
    ));
    assert!(output.contains("is a symbolic link"), "{output}");
}

#[test]
fn wait_works_with_a_class_of_another_controller() {
    let up = Up::start("quickstart");
    up.edit("00-gatewayclass.yaml", |text| {
        text.replace("shardway.dev/gateway-controller", "example.com/other")
    });
    up.shardway(&["wait", "gatewayclass/shardway"]).unwrap();
    up.wait_for_line("is served although it belongs to example.com/other");
}

#[test]
fn a_second_mistake_hides_no_problem_and_a_mirror_without_endpoints_is_none() {
    let up = Up::start("quickstart");
    let manifests = |rule: &str| {
        format!(
            "apiVersion: v1\nkind: Service\nmetadata: {{namespace: team-b, name: none, annotations: {{shardway.dev/endpoints: ''}}}}\nspec: {{ports: [{{port: 80}}]}}\n---\n\
             apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{namespace: team-b, name: r}}\nspec: {{parentRefs: [{{name: api}}], rules: [{rule}]}}\n"
        )
    };
    let file = up.folder.join("r.yaml");
    fs::write(&file, manifests("{backendRefs: [{name: none, port: 80}]}")).unwrap();
    wait_for_line(&up, 0, "problem: ", "no endpoint of team-b/none:80");
    up.edit("r.yaml", |_| {
        manifests("{backendRefs: [{name: none, port: 80}, {name: gone, port: 80}]}")
    });
    wait_for_line(&up, 0, "problem: ", "team-b/gone does not exist");
    assert!(
        up.shardway(&["status"]).unwrap_err().contains("2 problems")
            && !up.output().contains("fixed: ")
    );

    // A syntax error leaves the endpoints unknown, which fixes nothing.
    let (broken, from) = (up.folder.join("broken.yaml"), up.output().len());
    fs::write(&broken, "kind: [").unwrap();
    wait_for_line(&up, from, "problem: ", "broken.yaml");
    up.edit("r.yaml", |text| text.replace("name: gone", "name: lost"));
    wait_for_line(&up, from, "problem: ", "team-b/lost does not exist");
    let status = up.shardway(&["status"]).unwrap_err();
    assert!(status.contains("no endpoint of team-b/none:80"), "{status}");
    fs::remove_file(broken).unwrap();

    let mirror = "{type: RequestMirror, requestMirror: {backendRef: {name: none, port: 80}}}";
    up.edit("r.yaml", |_| {
        manifests(&format!(
            "{{filters: [{mirror}], backendRefs: [{{name: api, port: 8080}}]}}"
        ))
    });
    up.wait_for_line("up: all problems are fixed");
}
