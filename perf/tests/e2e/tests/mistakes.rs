//! Mistakes of users: they do not affect other Gateways, and can be corrected.

use std::fs;
use std::net::TcpListener;

use perf_e2e::{Up, wait_for};
use serde_json::Value;

/// A Gateway with one port, and a route with a redirect to NAME.test.
fn gateway(name: &str, address: &str, port: u16) -> String {
    format!(
        "apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {{name: {name}, namespace: team-c}}\nspec:\n  \
         gatewayClassName: shardway\n  addresses: [{{value: {address}}}]\n  \
         listeners: [{{name: http, port: {port}, protocol: HTTP}}]\n---\n\
         apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{name: {name}, namespace: team-c}}\nspec:\n  \
         parentRefs: [{{name: {name}}}]\n  rules: [{{filters: [{{type: RequestRedirect, requestRedirect: {{hostname: {name}.test}}}}]}}]\n"
    )
}

/// Reason of a Gateway's Programmed condition.
fn programmed(up: &Up, name: &str) -> Option<String> {
    let text = up
        .shardway(&["get", "gateway", name, "-n", "team-c", "-o", "json"])
        .ok()?;
    let document: Value = serde_json::from_str(&text).ok()?;
    let object = document.get("items").map_or(&document, |items| &items[0]);
    let conditions = object["status"]["conditions"].as_array()?;
    let condition = conditions.iter().find(|c| c["type"] == "Programmed")?;
    Some(condition["reason"].as_str()?.to_owned())
}

fn wait_programmed(up: &Up, name: &str, reason: &str) {
    wait_for(&format!("{name} to be {reason}"), || {
        (programmed(up, name)? == reason).then_some(())
    });
}

/// The target of the redirect at an address.
fn location(up: &Up, address: &str, port: u16) -> String {
    up.shell(&format!(
        "curl -s -m 5 -o /dev/null -w '%{{redirect_url}}' http://{address}:{port}/ || true"
    ))
}

#[test]
fn a_gateway_whose_address_is_in_use_waits_until_it_is_free_or_changed() {
    let up = Up::start("quickstart");
    let (one, two) = (up.address(200), up.address(201));
    fs::write(up.folder.join("a.yaml"), gateway("a", &one, 8080)).unwrap();
    wait_programmed(&up, "a", "Programmed");
    fs::write(up.folder.join("b.yaml"), gateway("b", &one, 8080)).unwrap();
    fs::write(up.folder.join("c.yaml"), gateway("c", &one, 8080)).unwrap();
    wait_programmed(&up, "b", "AddressNotUsable");
    wait_programmed(&up, "c", "AddressNotUsable");
    assert!(location(&up, &one, 8080).starts_with("http://a.test"));

    // A Gateway changes its address.
    up.edit("c.yaml", |text| text.replace(&one, &two));
    wait_programmed(&up, "c", "Programmed");
    assert!(location(&up, &two, 8080).starts_with("http://c.test"));

    // The Gateway that has the address is deleted.
    fs::remove_file(up.folder.join("a.yaml")).unwrap();
    wait_programmed(&up, "b", "Programmed");
    assert!(location(&up, &one, 8080).starts_with("http://b.test"));

    // Two Gateways swap their addresses.
    up.edit("b.yaml", |text| text.replace(&one, "SWAP"));
    up.edit("c.yaml", |text| text.replace(&two, &one));
    up.edit("b.yaml", |text| text.replace("SWAP", &two));
    wait_for("the swap", || {
        let swapped = location(&up, &one, 8080).starts_with("http://c.test")
            && location(&up, &two, 8080).starts_with("http://b.test");
        swapped.then_some(())
    });
}

#[test]
fn a_port_in_use_is_retried_also_after_other_changes() {
    let up = Up::start("quickstart");
    let address = up.address(200);
    let other = TcpListener::bind((address.as_str(), 8080)).unwrap();
    fs::write(up.folder.join("a.yaml"), gateway("a", &address, 8080)).unwrap();
    wait_for("the port to be unavailable", || {
        let yaml = up
            .shardway(&["get", "gateway", "a", "-n", "team-c", "-o", "yaml"])
            .ok()?;
        yaml.contains("PortUnavailable").then_some(())
    });
    // An unrelated change of the same Gateway.
    up.edit("a.yaml", |text| {
        text.replace(
            "protocol: HTTP}",
            "protocol: HTTP}, {name: more, port: 8081, protocol: HTTP}",
        )
    });
    wait_for("the new listener", || {
        location(&up, &address, 8081)
            .starts_with("http://a.test")
            .then_some(())
    });
    drop(other);
    wait_for("the port that was in use", || {
        location(&up, &address, 8080)
            .starts_with("http://a.test")
            .then_some(())
    });
    wait_programmed(&up, "a", "Programmed");
}

#[test]
fn invalid_manifests_keep_their_last_valid_version_after_a_restart() {
    let mut up = Up::start("quickstart");
    let (address, port, _) = up.binding("team-b", "api", 8080);
    let (shop, shop_port, _) = up.binding("team-a", "web", 80);
    let api = format!("curl -s -m 30 -f -H 'Host: api.team-b.test' http://{address}:{port}/");
    let web = format!("curl -s -m 30 -f -H 'Host: shop.team-a.test' http://{shop}:{shop_port}/");
    // A file that is not valid YAML, and a route with an unknown field.
    up.edit("team-b.yaml", |text| text.replacen("spec:", "spec: [", 1));
    up.edit("team-a.yaml", |text| {
        text.replacen("backendRefs:", "backendRfs:", 1)
    });
    wait_for("both problems", || {
        let status = up.shardway(&["status"]).err()?;
        (status.contains("team-b.yaml") && status.contains("backendRfs")).then_some(())
    });
    assert_eq!(up.interrupt(), Some(0));
    up.run();
    for line in [&api, &web] {
        up.shell(line);
    }
    let status = up.shardway(&["status"]).unwrap_err();
    let lines = status.lines().filter(|line| line.contains("backendRfs"));
    assert_eq!(lines.count(), 1, "{status}");
    // After the corrections, edits take effect again.
    up.edit("team-b.yaml", |text| text.replacen("spec: [", "spec:", 1));
    up.edit("team-a.yaml", |text| {
        text.replace("backendRfs:", "backendRefs:")
    });
    up.wait_for_line("HTTPRoute team-a/");
    for line in [&api, &web] {
        up.shell(line);
    }
    // A deleted file is not served any more.
    fs::remove_file(up.folder.join("team-b.yaml")).unwrap();
    wait_for("the deletion of team-b's Gateway", || {
        let code = up.shell(&format!("{api} -o /dev/null; echo $?"));
        (code.trim() != "0").then_some(())
    });
}
