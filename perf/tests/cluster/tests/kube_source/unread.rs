//! What the operator has not read yet never fails a request.

use serde_json::json;

use super::run::{Process, Run, list};
use crate::support::client::{Client, Target};

/// Gateways with 64 certificates each.
const GATEWAYS: usize = 8;
const LISTENERS: usize = 64;
/// Their namespace, as an argument of kubectl.
const IN_CERTIFICATES: &str = "--namespace=certificates";

/// Each change refers to a valid Secret that the operator has not read before.
pub(crate) fn a_changed_reference_fails_no_handshake(run: &Run<'_>, address: &str) {
    const CHANGES: usize = 10;
    let target = Target {
        url: "https://shop.team-a.test/".into(),
        host: "shop.team-a.test".into(),
        address: address.into(),
    };
    let client = Client::start(run.cluster, &[target]);
    let mut secret = run.object("secret", "team-a", "team-a-tls");
    for change in 0..CHANGES {
        let name = format!("next-{change}");
        secret["metadata"] = json!({"name": name, "namespace": "team-a"});
        run.apply(&secret.to_string());
        let certificate = "/spec/listeners/1/tls/certificateRefs/0/name";
        run.replace("gateway", "web", certificate, &json!(name));
        run.wait("the change to be served", || {
            let gateway = run.object("gateway", "team-a", "web");
            let conditions = &gateway["status"]["listeners"][1]["conditions"];
            let generation = &gateway["metadata"]["generation"];
            let programmed = list(conditions).find(|of| of["type"] == "Programmed")?;
            let is_served =
                programmed["status"] == "True" && programmed["observedGeneration"] == *generation;
            is_served.then_some(())
        });
    }
    client.stop_and_expect("200");
}

/// The operator may not read Secrets after its restart. Listeners stay, other changes are served, and no status claims that a Secret is
/// missing.
pub(crate) fn a_restart_without_secrets_fails_no_handshake(run: &Run<'_>, operator: &mut Process) {
    create_certificates(run);
    let mut targets = Vec::new();
    for gateway in 0..GATEWAYS {
        let address = run.wait_programmed("certificates", &format!("g{gateway}"));
        targets.extend((0..LISTENERS).step_by(16).map(|listener| {
            let host = format!("h{listener}.g{gateway}.test");
            Target {
                url: format!("https://{host}/"),
                host,
                address: address.clone(),
            }
        }));
    }
    let before = run.objects_with_status(IN_CERTIFICATES);
    let client = Client::start(run.cluster, &targets);

    run.set_permission("secrets", false);
    operator.end();
    *operator = run.operator();
    run.wait("a problem about the Secrets", || {
        run.problems().contains("cannot be read").then_some(())
    });
    run.set_host("during.team-a.test");
    let web = run.wait_programmed("team-a", "web");
    run.wait("a change while Secrets cannot be read", || {
        let response = run.get("during.team-a.test", &web);
        response.contains("shop-v").then_some(())
    });
    run.expect_unchanged(&before, IN_CERTIFICATES);

    run.set_permission("secrets", true);
    run.wait_solved("cannot be read");
    run.expect_unchanged(&before, IN_CERTIFICATES);
    client.stop_and_expect("404");
    run.kubectl(&["delete", "namespace", "certificates"]);
}

/// The operator may not read Services after its restart. Routes and their statuses stay as they are.
pub(crate) fn a_restart_without_services_changes_no_route(run: &Run<'_>, operator: &mut Process) {
    let host = "during.team-a.test";
    let web = run.wait_programmed("team-a", "web");
    let target = Target {
        url: format!("http://{host}/"),
        host: host.into(),
        address: web.clone(),
    };
    let before = run.objects_with_status("-A");
    let client = Client::start(run.cluster, &[target]);
    run.set_permission("services", false);
    operator.end();
    *operator = run.operator();
    run.wait("a problem about the Services", || {
        let problems = run.problems();
        problems
            .contains("kind Service cannot be watched")
            .then_some(())
    });
    run.expect_unchanged(&before, "-A");

    run.set_permission("services", true);
    run.wait_solved("cannot be watched");
    client.stop_and_expect("200");
    run.set_host("after.team-a.test");
    run.wait("a change", || {
        let response = run.get("after.team-a.test", &web);
        response.contains("shop-v").then_some(())
    });
}

fn create_certificates(run: &Run<'_>) {
    let mut secret = run.object("secret", "team-a", "team-a-tls");
    run.kubectl(&["create", "namespace", "certificates"]);
    let mut items = Vec::new();
    for gateway in 0..GATEWAYS {
        let mut listeners = Vec::new();
        for listener in 0..LISTENERS {
            let name = format!("g{gateway}-{listener}");
            secret["metadata"] = json!({"name": name, "namespace": "certificates"});
            items.push(secret.clone());
            listeners.push(json!({
                "name": format!("l{listener}"), "port": 443, "protocol": "HTTPS",
                "hostname": format!("h{listener}.g{gateway}.test"),
                "tls": {"certificateRefs": [{"name": name}]},
            }));
        }
        items.push(json!({
            "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
            "metadata": {"name": format!("g{gateway}"), "namespace": "certificates"},
            "spec": {"gatewayClassName": "shardway", "listeners": listeners},
        }));
    }
    run.apply(&json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string());
}
