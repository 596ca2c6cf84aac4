//! With `-o json`, standard output is one document, also of commands that mainly act or wait.

use perf_e2e::wait_for;
use serde_json::{Value, json};

use super::{run, start_with_policies};

#[test]
fn each_result_is_one_document() {
    let up = start_with_policies();
    let backup = up.data.join("backup").display().to_string();
    let (save, restore) = (format!("backup {backup}"), format!("restore {backup}"));
    let verify = format!("{restore} --dry-run");
    let version = json!(env!("CARGO_PKG_VERSION"));
    let route = "describe httproute/shop -n team-a";
    let explain = "explain shop.team-a.test/cart";
    for (line, pointer, expected) in [
        ("version", "/operator", version.clone()),
        ("version --client", "/client", version),
        ("top", "/shards/1/reporting", json!(true)),
        (
            "top -n team-b",
            "/tenants/0/tenant",
            json!("namespace/team-b"),
        ),
        (
            "wait httproute/shop -n team-a",
            "/objects/0/met",
            json!(true),
        ),
        (route, "/items/0/object/metadata/name", json!("shop")),
        (route, "/items/0/links/0/type", json!("parent")),
        (
            route,
            "/items/0/effectiveFields/0/text",
            json!("headerSize 4 KiB"),
        ),
        (
            "describe svc/shop-v1 -n team-a",
            "/items/0/endpoints/0/0/ready",
            json!(true),
        ),
        // Scripts keep the base units.
        (
            explain,
            "/gateways/0/policies/0/value",
            json!("headerSize 4096"),
        ),
        (
            explain,
            "/gateways/0/policies/0/text",
            json!("headerSize 4 KiB"),
        ),
        ("rebalance --dry-run", "/started", json!(false)),
        (save.as_str(), "/formatLevel", level(&up)),
        (verify.as_str(), "/formatLevel", level(&up)),
        (restore.as_str(), "/formatLevel", level(&up)),
    ] {
        wait_for(&format!("{line} {pointer}"), || {
            if line.starts_with("top") {
                up.shell(&format!("({}) || true", up.curls().join("; ")));
            }
            let text = run(&up, &format!("{line} -o json")).unwrap();
            let document: Value = serde_json::from_str(&text).unwrap();
            (document.pointer(pointer) == Some(&expected)).then_some(())
        });
    }
    let failed = run(&up, "wait httproute/gone -n team-a -o json").unwrap_err();
    assert!(failed.contains(r#""met": false"#), "{failed}");
    let secrets = run(&up, "describe secret -o json").unwrap();
    assert!(
        secrets.contains(r#""Secret""#) && !secrets.contains("tls.key"),
        "{secrets}"
    );
}

fn level(up: &perf_e2e::Up) -> Value {
    let status: Value = serde_json::from_str(&run(up, "status -o json").unwrap()).unwrap();
    status["operator"]["formatLevel"]["active"].clone()
}
