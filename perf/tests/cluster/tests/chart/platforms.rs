//! The values for OpenShift, meshes, policy engines, registries and GitOps tools.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::{KUBERNETES, chart, documents, helm, rendered, run, stderr};

const PORT_LIST: &str = "shardway-shard-ports";

#[test]
fn on_openshift_no_pod_has_a_fixed_user() {
    let Some(helm) = helm() else { return };
    let api = "--api-versions=security.openshift.io/v1";
    for (arguments, is_openshift) in [
        (vec![], false),
        (vec![api], true),
        (vec!["--set=openShift=true"], true),
        (vec![api, "--set=openShift=false"], false),
    ] {
        let all = objects(
            &helm,
            &[&arguments[..], &["--set=crds.keep=false"]].concat(),
        );
        for kind in ["StatefulSet", "Job"] {
            let context = &pod(&all, kind)["spec"]["securityContext"];
            assert_eq!(context["runAsNonRoot"], true);
            for field in ["runAsUser", "runAsGroup", "fsGroup"] {
                assert_eq!(context[field].is_null(), is_openshift, "{arguments:?}");
            }
        }
        let shards = &first(&all, "ShardPool")["spec"]["securityContext"];
        assert_eq!(*shards == json!({}), is_openshift, "{arguments:?}");
    }
}

#[test]
fn pods_and_accounts_get_their_settings() {
    let Some(helm) = helm() else { return };
    let settings = json!({
        "podLabels": {"team": "edge", "app.kubernetes.io/name": "other"},
        "podAnnotations": {"linkerd.io/inject": "enabled"},
        "serviceAccountAnnotations": {"cloud.example/role": "edge"},
        "securityContext": {"runAsUser": 1000, "runAsNonRoot": false},
        "affinity": {"podAntiAffinity": {}},
        "topologySpreadConstraints": [{"topologyKey": "rack"}],
    });
    let values = format!("--set-json=operator={settings},pool={settings}");
    let all = objects(&helm, &[&values, "--set=pool.service.labels.cost=edge"]);
    let operator = pod(&all, "StatefulSet");
    let (metadata, spec) = (&operator["metadata"], &operator["spec"]);
    assert_eq!(metadata["labels"]["team"], "edge");
    assert_eq!(metadata["labels"]["app.kubernetes.io/name"], "shardway");
    let mut annotations = settings["podAnnotations"].clone();
    annotations["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"] = json!("tmp");
    assert_eq!(metadata["annotations"], annotations);
    let context = json!({
        "runAsUser": 1000, "runAsNonRoot": false,
        "fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": {"type": "RuntimeDefault"},
    });
    assert_eq!(spec["securityContext"], context);
    let pool = &first(&all, "ShardPool")["spec"];
    for field in ["affinity", "topologySpreadConstraints"] {
        assert_eq!([&spec[field], &pool[field]], [&settings[field]; 2]);
    }
    for field in ["podLabels", "podAnnotations", "securityContext"] {
        assert_eq!(pool[field], settings[field]);
    }
    assert_eq!(pool["service"], json!({"labels": {"cost": "edge"}}));
    let accounts = of_kind(&all, "ServiceAccount").map(|of| &of["metadata"]["annotations"]);
    let expected = [&settings["serviceAccountAnnotations"]; 2];
    assert_eq!(accounts.collect::<Vec<_>>(), expected);
}

#[test]
fn one_registry_applies_to_all_images() {
    let Some(helm) = helm() else { return };
    let digest = format!("sha256:{}", "a".repeat(64));
    let pinned = format!("image.shardProxy.tag=v1,image.shardProxy.digest={digest}");
    let values = "image.registry=mirror.test:5000/edge/,image.operator.tag=v2,crds.keep=false";
    let text = rendered(&helm, &[values, &pinned]);
    let lines = text.lines().filter(|line| line.contains("mirror.test"));
    let mut images: Vec<&str> = lines
        .filter_map(|line| line.split(' ').next_back())
        .collect();
    images.sort_unstable();
    let operator = "mirror.test:5000/edge/shardway/operator:v2";
    let shard = format!("mirror.test:5000/edge/shardway/shard-proxy:v1@{digest}");
    assert_eq!(images, [operator, operator, &shard]);
}

#[test]
fn egress_is_open_unless_it_has_rules() {
    let Some(helm) = helm() else { return };
    for policy in of_kind(&objects(&helm, &[]), "NetworkPolicy") {
        assert_eq!(policy["spec"]["policyTypes"], json!(["Ingress"]));
    }
    let rule = json!({"ports": [{"port": 16443}]});
    let values = format!("--set-json=networkPolicy.egress=[{rule}]");
    let all = objects(&helm, &[&values]);
    let operator = &first(&all, "NetworkPolicy")["spec"];
    assert_eq!(operator["policyTypes"], json!(["Ingress", "Egress"]));
    assert!(allows(&operator["egress"][0], 7001) && allows(&operator["egress"][0], 15008));
    assert_eq!(operator["egress"][1], rule);
}

#[test]
fn ingress_allows_the_ambient_mesh_and_extra_rules() {
    let Some(helm) = helm() else { return };
    let rule = json!({"ports": [{"port": 4191}]});
    let values = format!("--set-json=networkPolicy.extraIngress=[{rule}]");
    let all = objects(&helm, &[&values]);
    // The operator writes the rules of the list.
    let policies =
        of_kind(&all, "NetworkPolicy").filter(|policy| policy["metadata"]["name"] != PORT_LIST);
    let policies: Vec<_> = policies.collect();
    assert_eq!(policies.len(), 3);
    for policy in policies {
        let rules = policy["spec"]["ingress"].as_array().unwrap();
        assert_eq!(rules.last(), Some(&rule));
        let mut between_pods = rules.iter().filter(|rule| allows(rule, 7000)).peekable();
        // The operator opens the target ports of additional pools.
        let has_ranges = policy["metadata"]["name"] != "shardway-pools";
        assert_eq!(between_pods.peek().is_some(), has_ranges);
        assert!(between_pods.all(|rule| allows(rule, 15008)));
    }
}

#[test]
fn the_operator_gets_the_name_of_the_list_of_ports_only_if_it_exists() {
    let Some(helm) = helm() else { return };
    let amazon = "--api-versions=networking.k8s.aws/v1alpha1";
    for (arguments, has_list) in [
        (vec![], true),
        (vec!["--set=networkPolicy.listPorts=null"], true),
        (vec![amazon], false),
        (vec![amazon, "--set=networkPolicy.listPorts=true"], true),
        (vec!["--set=networkPolicy.listPorts=false"], false),
        (vec!["--set=networkPolicy.enabled=false"], false),
    ] {
        let all = objects(&helm, &arguments);
        let list = all
            .iter()
            .find(|object| object["metadata"]["name"] == PORT_LIST);
        let variables = pod(&all, "StatefulSet")["spec"]["containers"][0]["env"].to_string();
        let found = [list.is_some(), variables.contains(PORT_LIST)];
        assert_eq!(found, [has_list; 2], "{arguments:?}");
        assert!(list.is_none_or(|list| list["spec"].get("ingress").is_none()));
    }
}

#[test]
fn each_service_has_its_own_selector_and_finds_the_pods_of_earlier_releases() {
    let Some(helm) = helm() else { return };
    let all = objects(&helm, &[]);
    let released = json!({
        "app.kubernetes.io/name": "shardway", "app.kubernetes.io/component": "operator",
        "app.kubernetes.io/instance": "shardway", "app.kubernetes.io/part-of": "shardway",
    });
    assert_eq!(pod(&all, "StatefulSet")["metadata"]["labels"], released);
    let mut seen = Vec::new();
    let services = of_kind(&all, "Service");
    for service in services.filter(|service| service["metadata"]["name"] != "shardway-pools") {
        let selector = service["spec"]["selector"].as_object().unwrap();
        assert!(
            selector
                .iter()
                .all(|(label, value)| released[label] == *value)
        );
        assert_eq!(selector["app.kubernetes.io/component"], "operator");
        assert!(!seen.contains(&selector), "{selector:?}");
        seen.push(selector);
    }
    assert_eq!(seen.len(), 3);
}

#[test]
fn all_pods_select_linux() {
    let Some(helm) = helm() else { return };
    let values = "--set=crds.keep=false,console.enabled=true,operator.nodeSelector.edge=a";
    let all = objects(&helm, &[values]);
    for kind in ["StatefulSet", "Job", "Deployment"] {
        let selector = &pod(&all, kind)["spec"]["nodeSelector"];
        assert_eq!(selector["kubernetes.io/os"], "linux", "{kind}");
        assert_eq!(selector["edge"] == "a", kind != "Deployment", "{kind}");
    }
}

#[test]
fn gitops_tools_see_no_false_difference() {
    let Some(helm) = helm() else { return };
    let all = objects(&helm, &["--set=pool.shards=null"]);
    assert_eq!(first(&all, "ShardPool")["spec"].get("shards"), None);
    let claim = &first(&all, "StatefulSet")["spec"]["volumeClaimTemplates"][0];
    assert_eq!(claim["apiVersion"], "v1");
    assert_eq!(claim["kind"], "PersistentVolumeClaim");
    let labels = json!({"velero.io/exclude-from-backup": "true"});
    assert_eq!(claim["metadata"]["labels"], labels);
}

#[test]
fn a_trial_needs_no_volume_claims() {
    let Some(helm) = helm() else { return };
    let all = objects(&helm, &["--set=operator.storage.persistent=false"]);
    let set = &first(&all, "StatefulSet")["spec"];
    assert_eq!(set.get("volumeClaimTemplates"), None);
    let volumes = json!([
        {"name": "tmp", "emptyDir": {"sizeLimit": "256Mi"}},
        {"name": "data", "emptyDir": {"sizeLimit": "1Gi"}},
    ]);
    assert_eq!(set["template"]["spec"]["volumes"], volumes);
}

/// The hook that updates CRDs needs a cluster: `installed/trial.rs` tests it.
#[test]
fn crds_are_installed_and_kept_unless_the_values_say_otherwise() {
    let Some(helm) = helm() else { return };
    for (values, crds, hooks) in [
        ("crds.enabled=true", api_pool::crds().len(), 0),
        ("crds.keep=false", api_pool::crds().len(), 4),
        ("crds.enabled=false,crds.keep=false", 0, 0),
    ] {
        let all = objects(&helm, &["--include-crds", "--set", values]);
        let found = of_kind(&all, "CustomResourceDefinition").count();
        assert_eq!(found, crds, "{values}");
        let events = all
            .iter()
            .filter_map(|of| of["metadata"]["annotations"]["helm.sh/hook"].as_str());
        assert_eq!(events.collect::<Vec<_>>(), vec!["post-delete"; hooks]);
    }
}

/// Whether a rule of a NetworkPolicy contains a port.
pub(super) fn allows(rule: &Value, port: u64) -> bool {
    rule["ports"].as_array().unwrap().iter().any(|range| {
        let start = range["port"].as_u64().unwrap();
        (start..=range["endPort"].as_u64().unwrap_or(start)).contains(&port)
    })
}

pub(super) fn objects(helm: &Path, arguments: &[&str]) -> Vec<Value> {
    let mut command = Command::new(helm);
    command.args(["template", "shardway", "--kube-version", KUBERNETES]);
    let output = run(command.arg(chart()).args(arguments));
    assert!(output.status.success(), "{}", stderr(&output));
    let text = String::from_utf8(output.stdout).unwrap();
    documents(&text)
        .map(|document| serde_saphyr::from_str(document).unwrap())
        .collect()
}

pub(super) fn of_kind<'a>(objects: &'a [Value], kind: &'a str) -> impl Iterator<Item = &'a Value> {
    objects.iter().filter(move |object| object["kind"] == kind)
}

pub(super) fn first<'a>(objects: &'a [Value], kind: &'a str) -> &'a Value {
    of_kind(objects, kind).next().unwrap()
}

pub(super) fn pod<'a>(objects: &'a [Value], kind: &'a str) -> &'a Value {
    &first(objects, kind)["spec"]["template"]
}
