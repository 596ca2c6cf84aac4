//! The examples work as their READMEs say.

use perf_e2e::Up;

#[test]
fn each_kind_has_a_working_example() {
    let up = Up::start("features");
    let (address, ..) = up.binding("demo", "edge", 8080);
    assert_eq!(up.run_readme(&address), 11);

    let translate = ["translate", "-f", up.folder.to_str().unwrap()];
    assert!(up.shardway(&translate).is_ok());
    up.edit("tcproute.yaml", |text| {
        text.replace("name: app", "name: gone")
    });
    assert!(up.shardway(&translate).is_err());
}

#[test]
fn two_tenants_share_a_pool_and_an_address() {
    let up = Up::start_at_with_flags("tenants", None, Vec::new(), &["--shards=3"]);
    let (address, port, _) = up.binding("shardway-system", "shared", 80);
    assert_eq!(up.run_readme(&format!("{address}:{port}")), 10);
    let shared = format!("'Host: api.globex.gateways.test' http://{address}:{port}/");
    assert!(
        up.curls().iter().any(|curl| curl.contains(&shared)),
        "{}",
        up.output()
    );
}

#[test]
fn each_extension_has_a_working_example() {
    let up = Up::start("extensions");
    let (address, ..) = up.binding("demo", "edge", 8080);
    assert_eq!(up.run_readme(&address), 23);
    up.shardway(&["translate", "-f", up.folder.to_str().unwrap()])
        .unwrap();
}

#[test]
fn each_policy_has_a_working_example() {
    let up = Up::start("policies");
    let (address, ..) = up.binding("demo", "edge", 8080);
    assert_eq!(up.run_readme(&address), 26);
    up.shardway(&["check", up.folder.to_str().unwrap()])
        .unwrap();
}

#[test]
fn a_tenant_replaces_a_default_of_the_platform_but_no_override() {
    let up = Up::start("platform");
    let (address, ..) = up.binding("demo", "edge", 8080);
    assert_eq!(up.run_readme(&address), 6);
}
