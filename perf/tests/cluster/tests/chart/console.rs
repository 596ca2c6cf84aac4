//! The values of the web console. `installed/console.rs` runs it.

use serde_json::{Value, json};

use super::platforms::{allows, first, objects, of_kind, pod};
use super::{documents, helm, rendered, stderr, template};

const ENABLED: &str = "--set=console.enabled=true";

#[test]
fn every_setting_has_its_effect() {
    let Some(helm) = helm() else { return };
    let text = rendered(
        &helm,
        &[
            "console.enabled=true,console.url=https://console.example.com:8443/",
            "console.replicas=2,console.cookieSecret=cookie,console.env.NO_PROXY=.svc",
            "console.oidc.issuer=https://issuer.example.com/realm,console.oidc.clientId=shardway",
            "console.oidc.clientSecret=client,console.oidc.caConfigMap=issuer",
            "console.oidc.scopes={openid,groups},console.oidc.parameters.prompt=consent",
            "console.route.parentRefs[0].name=edge,console.route.parentRefs[0].sectionName=https",
            "console.podLabels.team=edge,console.podAnnotations.note=edge",
            "console.nodeSelector.edge=yes,console.tolerations[0].key=edge",
            "console.priorityClassName=high,console.securityContext.runAsUser=1000",
            "console.topologySpreadConstraints[0].topologyKey=rack",
            "image.registry=mirror.test,image.console.tag=v2,image.pullSecrets={mirror}",
        ],
    );
    // The golden file has each object that the console adds or changes.
    let before = rendered(
        &helm,
        &["image.registry=mirror.test,image.pullSecrets={mirror}"],
    );
    let changed = documents(&text).filter(|document| !before.contains(document));
    insta::assert_snapshot!("objects", Vec::from_iter(changed).join("\n---\n"));
}

#[test]
fn an_upgrade_with_the_values_of_an_older_chart_adds_nothing() {
    let Some(helm) = helm() else { return };
    let older = rendered(&helm, &["console=null,image.console=null"]);
    assert_eq!(older, rendered(&helm, &[]));
}

#[test]
fn the_error_for_an_incomplete_setting_names_the_missing_one() {
    let Some(helm) = helm() else { return };
    let issuer = "console.oidc.issuer=https://issuer.test";
    for (values, expected) in [
        (vec!["console.replicas=2"], "needs console.cookieSecret"),
        (vec![issuer, "console.oidc.clientId=a"], "needs console.url"),
        (
            vec![issuer, "console.url=https://a.test"],
            "needs console.oidc.clientId",
        ),
        (vec!["console.oidc.clientId=a"], "console.oidc.issuer"),
        (
            vec!["console.route.parentRefs[0].name=a"],
            "needs console.url",
        ),
        (vec!["console.route.parentRefs[0].port=1"], "'name'"),
        (vec!["console.url=http://a.test"], "/console/url"),
        (vec!["console.url=https://a.test/path"], "/console/url"),
        (vec!["console.oidc.issuer=http://a.test"], "/oidc/issuer"),
        (vec!["console.oidc.scopes={email}"], "'openid'"),
        (vec!["image.console=null"], "--reset-then-reuse"),
    ] {
        let output = template(&helm, &[&["console.enabled=true"], &values[..]].concat());
        let error = stderr(&output);
        assert!(!output.status.success(), "{values:?} was accepted");
        assert!(error.contains(expected), "{values:?}: {error}");
    }
}

#[test]
fn only_the_objects_of_the_console_select_its_pods() {
    let Some(helm) = helm() else { return };
    let labels = r"--set=console.podLabels.app\.kubernetes\.io/name=shardway";
    let monitors = "--api-versions=monitoring.coreos.com/v1";
    let values = "--set=monitoring.enabled=true,console.replicas=2,console.cookieSecret=a";
    let all = objects(&helm, &[ENABLED, labels, monitors, values]);
    let selecting = all.iter().filter(|object| {
        let spec = &object["spec"];
        let (selector, of_policy) = (&spec["selector"], &spec["podSelector"]["matchLabels"]);
        let selectors = [selector, &selector["matchLabels"], of_policy];
        selectors.iter().any(|labels| selects_console(labels, &all))
    });
    let mut kinds = Vec::from_iter(selecting.map(|object| {
        assert_eq!(object["metadata"]["name"], "shardway-console");
        object["kind"].as_str().unwrap()
    }));
    kinds.sort_unstable();
    assert_eq!(
        kinds.join(" "),
        "Deployment NetworkPolicy PodDisruptionBudget PodMonitor Service"
    );
}

#[test]
fn the_console_reaches_the_operator_and_its_own_metrics_are_restricted() {
    let Some(helm) = helm() else { return };
    let peers = json!([{"podSelector": {"matchLabels": {"app": "prometheus"}}}]);
    let values = format!("--set-json=networkPolicy.adminFrom={peers}");
    let all = objects(&helm, &[ENABLED, &values]);
    let sources = |name: &str, port| {
        let mut policies = of_kind(&all, "NetworkPolicy");
        let policy = policies.find(|policy| policy["metadata"]["name"] == name);
        let rules = policy.unwrap()["spec"]["ingress"].as_array().unwrap();
        let rules = rules.iter().filter(|rule| allows(rule, port));
        // The rule for the probes of Istio's ambient mode has only addresses.
        let sources = rules.map(|rule| &rule["from"]);
        Vec::from_iter(sources.filter(|from| from[0]["ipBlock"].is_null()))
    };
    let has_console = |from: &&Value| selects_console(&from[0]["podSelector"]["matchLabels"], &all);
    assert!(sources("shardway-operator", 7002).iter().any(has_console));
    assert!(!sources("shardway-operator", 7000).iter().any(has_console));
    assert_eq!(sources("shardway-console", 7002), [&peers]);
    assert_eq!(sources("shardway-console", 7180), [&Value::Null]);
}

#[test]
fn by_default_it_needs_no_secret_and_on_openshift_it_has_no_fixed_user() {
    let Some(helm) = helm() else { return };
    let all = objects(&helm, &[ENABLED, "--set=openShift=true"]);
    assert_eq!(first(&all, "Deployment")["spec"]["replicas"], 1);
    assert_eq!(of_kind(&all, "HTTPRoute").count(), 0);
    let spec = &pod(&all, "Deployment")["spec"];
    assert_eq!(spec["volumes"].as_array().unwrap().len(), 1);
    assert_eq!(spec["securityContext"]["runAsNonRoot"], true);
    assert_eq!(spec["securityContext"].get("runAsUser"), None);
}

/// Whether the console's pods have all of these labels.
fn selects_console(labels: &Value, all: &[Value]) -> bool {
    let own = &pod(all, "Deployment")["metadata"]["labels"];
    let labels = labels.as_object();
    labels.is_some_and(|labels| labels.iter().all(|(name, value)| own[name] == *value))
}
