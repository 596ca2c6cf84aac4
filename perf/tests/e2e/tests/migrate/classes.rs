//! An IngressClass with its own address.

use std::fs;

use perf_e2e::{Up, wait_for};
use serde_json::json;

use super::{curl, full_name, ingress, output_of, service};

#[test]
fn an_internal_host_answers_only_on_the_address_of_its_class() {
    let manifests = |class_of_admin: &str| {
        let ingresses = [("shop", "public"), ("admin", class_of_admin)].map(|(name, class)| {
            let mut own = ingress(name, name, &["Prefix / main"], &json!({}));
            own["spec"]["ingressClassName"] = json!(class);
            own
        });
        let all = ingresses.into_iter().chain([service("main")]);
        all.map(|object| format!("---\n{object}\n"))
            .collect::<String>()
    };
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("all.yaml");
    fs::write(&file, manifests("internal")).unwrap();
    let flags = &[
        "--set=ingress.adopt={public,partner},ingress.configMap=none",
        "--set=ingress.classes[0].name=internal,ingress.classes[0].configMap=none",
    ];
    let up = Up::start_with_flags(&[file], flags);
    up.shardway(&["wait", "ingress", "--all", "-n", "apps"])
        .unwrap();

    let status = |front: &str, host: &str| {
        let (address, port, _) = up.binding("shardway-system", front, 80);
        let (host, url) = (
            format!("Host: {}", full_name(host)),
            format!("http://{address}:{port}/"),
        );
        output_of(curl().args(["-o", "/dev/null", "-w", "%{http_code}", "-H", &host, &url]))
    };
    let statuses = |host: &str| ["ingress", "ingress-internal"].map(|front| status(front, host));
    assert_eq!(statuses("shop"), ["200", "404"]);
    assert_eq!(statuses("admin"), ["404", "200"]);
    let examples = up.curls();
    assert!(!examples.is_empty());
    for example in examples {
        assert!(
            up.shell(&example).contains(r#""backend":"main""#),
            "{example}"
        );
    }
    let report = up.shardway(&["status"]).unwrap();
    assert!(
        report.contains("warning: the IngressClasses partner, public have one address"),
        "{report}"
    );

    up.edit("all.yaml", |_| manifests("public"));
    wait_for("the other address", || {
        (statuses("admin") == ["200", "404"]).then_some(())
    });
}
