//! Changes of input that Shardway does not read, and that cannot reach a request.

use super::*;

const ASSUMED: &str = "assumes that they have no effect";

fn other(kind: &str, name: &str, spec: &str) -> String {
    object("example.com/v1", kind, name, &format!("spec: {{{spec}}}"))
}

fn application(source: &str) -> String {
    let spec = format!(
        "spec: {{destination: {{namespace: shop}}, source: {{repoURL: 'https://git.test/a', {source}}}}}"
    );
    object("argoproj.io/v1alpha1", "Application", "shop", &spec)
}

/// Argo CD applies a protected route from the folder `shop`.
fn deployed(files: &[(&str, &str)]) -> Repository {
    let own = [
        ("argo/app.yaml", &*application("path: shop")),
        ("shop/gateway.yaml", GATEWAY),
        ("shop/route.yaml", ROUTE),
        ("shop/policy.yaml", POLICY),
    ];
    Repository::new(&[&own, files].concat())
}

#[test]
fn the_content_of_an_object_decides_whether_it_matters() {
    let repository = Repository::protected(&[]);
    let plan = |text: &str| repository.plan_ignoring_unrelated(&[("new.yaml", text)]);
    for harmless in [
        other("Database", "db", "instances: 2, host: db.shop.svc"),
        other("Rule", "a", "groups: [{alert: Down}]"),
        other("Dashboard", "a", "ingress: {enabled: false}"),
        other("WideNetworkPolicy", "a", "ingress: [{from: all}]"),
    ] {
        expect(plan(&harmless), 0, &[NO_EFFECT, ASSUMED]);
        expect(repository.plan(&[("new.yaml", &harmless)]), 3, &[]);
    }
    for related in [
        other("Dashboard", "a", "ingress: {enabled: true}"),
        other("Login", "a", "host: login.test"),
        other("Limit", "a", "targetRef: {kind: Service, name: admin}"),
        other("Mutation", "a", "match: {kinds: [HTTPRoute]}"),
        other(
            "Bundle",
            "a",
            "items: [{apiVersion: a.test/v1, kind: A, spec: {}}]",
        ),
        other("Install", "a", "chart: a"),
        other("Service", "a", "image: a"),
    ] {
        expect(
            plan(&related),
            3,
            &["is new, and Shardway does not read it"],
        );
    }
}

#[test]
fn an_object_matters_if_either_state_connects_it_with_routing() {
    let filter = "rules: [{filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: Plugin, name: a}}], ";
    let composition = other("Composition", "a", "compositeTypeRef: {kind: Shop}");
    for (context, old, new) in [
        (
            "# Empty\n",
            other("A", "a", "ingress: {port: 1}"),
            other("A", "a", ""),
        ),
        (
            &*composition,
            other("Shop", "a", "size: 1"),
            other("Shop", "a", "size: 2"),
        ),
        (
            &*ROUTE.replace("rules: [{", filter),
            other("Plugin", "a", "size: 1"),
            other("Plugin", "a", "size: 2"),
        ),
        (
            ROUTE,
            other("App", "admin", "port: 80"),
            other("App", "admin", "port: 81"),
        ),
        (ROUTE, other("App", "admin", "image: a"), String::new()),
    ] {
        let files = [
            ("web.yaml", GATEWAY),
            ("context.yaml", context),
            ("a.yaml", &old),
        ];
        expect(
            Repository::new(&files).plan_ignoring_unrelated(&[("a.yaml", &new)]),
            3,
            &["shop/a"],
        );
    }
}

#[test]
fn an_object_that_writes_a_secret_matters_through_that_secret() {
    let policy = POLICY.replace(
        "clientIPs: {allow: ['10.0.0.0/8']}",
        "basicAuth: {secretRef: {name: users}}",
    );
    let gateway = GATEWAY.replace(
        "protocol: HTTP}",
        "protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}",
    );
    let repository = Repository::protected(&[("policy.yaml", &policy), ("gateway.yaml", &gateway)]);
    let certificate = other("Certificate", "a", "secretName: site");
    for (text, code) in [
        (other("Copy", "users", "key: a"), 3),
        (other("Copy", "a", "target: {name: users}"), 3),
        (other("Copy", "a", "target: {name: database}"), 0),
        (certificate.clone(), 0),
    ] {
        expect(
            repository.plan_ignoring_unrelated(&[("a.yaml", &text)]),
            code,
            &[],
        );
    }
    repository.write(&[("a.yaml", &certificate)]);
    repository.commit();
    expect(
        repository.plan_ignoring_unrelated(&[("a.yaml", "")]),
        3,
        &["may provide a certificate"],
    );
}

#[test]
fn only_the_pods_of_a_remote_chart_can_change_without_a_doubt() {
    let release = "spec: {interval: 1h, chartRef: {kind: OCIRepository, name: app}, valuesFrom: [{kind: ConfigMap, name: values}], values: {image: {tag: v1}, auth: basic}}";
    let files = [
        object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "app", release),
        object(
            "v1",
            "ConfigMap",
            "values",
            "data: {values.yaml: '{replicas: 1, size: 1}'}",
        ),
        object(
            "source.toolkit.fluxcd.io/v1",
            "OCIRepository",
            "app",
            "spec: {url: 'oci://charts.test/app', ref: {tag: 1.0.0}}",
        ),
    ];
    let text = files.join("---\n");
    let repository = Repository::protected(&[("app.yaml", &text)]);
    for (old, new, code, part) in [
        ("tag: v1", "tag: v2", 0, ASSUMED),
        ("1h", "2h", 0, NO_EFFECT),
        ("replicas: 1", "replicas: 2", 0, ASSUMED),
        ("size: 1", "size: 2", 3, "values.size"),
        ("basic", "none", 3, "has changed in spec.values.auth"),
        (
            "1.0.0",
            "2.0.0",
            3,
            "The compared objects keep their restrictions",
        ),
    ] {
        expect(
            repository.plan_ignoring_unrelated(&[("app.yaml", &text.replace(old, new))]),
            code,
            &[part],
        );
    }
}

#[test]
fn known_deployers_decide_which_files_can_be_read() {
    let repository = deployed(&[(
        "terraform/charts.tf",
        "resource \"helm_release\" \"a\" {}\n",
    )]);
    let script = format!("kubectl apply -f - <<END\n{ROUTE}END\n");
    for (name, text, code) in [
        ("shop/test.bats", "grep 'kind: HTTPRoute' route.yaml\n", 0),
        ("Makefile", "all:\n", 0),
        ("dns/main.tf", "a = 1\n", 0),
        ("nodes/talos.yaml", "machine: {hostname: a}\n", 0),
        ("tasks/all.yaml", "a: {{ b }} c: [\n", 0),
        ("terraform/variables.tf", "a = 1\n", 3),
        ("scripts/apply.sh", &script, 3),
        ("lib/main.libsonnet", "{}\n", 3),
        ("other/values.yaml", "route:\n  hostnames: [a.test]\n", 3),
        (".sourceignore", "shop\n", 3),
    ] {
        let (found, output) = repository.plan_ignoring_unrelated(&[(name, text)]);
        assert_eq!(found, code, "{name}: {output}");
        expect(repository.plan(&[(name, text)]), 3, &[name]);
    }
}

#[test]
fn a_deployer_that_is_not_followed_can_read_the_files_that_it_names() {
    let set = "spec: {generators: [{clusters: {}}], template: {spec: {source: {repoURL: a, chart: a, helm: {valueFiles: ['$values/clusters/{{name}}.yaml']}}}}}";
    let repository = deployed(&[
        (
            "argo/set.yaml",
            &object("argoproj.io/v1alpha1", "ApplicationSet", "a", set),
        ),
        (
            "argo/plugin.yaml",
            &application("path: generated").replace("name: shop,", "name: b,"),
        ),
        (
            "argo/root.yaml",
            &application("path: argo").replace("name: shop,", "name: root,"),
        ),
        ("generated/main.k", "import lib\n"),
    ]);
    for (name, code) in [
        ("clusters/a.yaml", 3),
        ("clusters/test.sh", 0),
        ("elsewhere/a.yaml", 0),
        ("generated/data.txt", 3),
        ("argo/test.sh", 0),
        ("lib/a.k", 3),
    ] {
        let (found, output) = repository.plan_ignoring_unrelated(&[(name, "a: 1\n")]);
        assert_eq!(found, code, "{name}: {output}");
    }
}

#[test]
fn another_controller_reads_only_its_own_annotations_of_a_route() {
    let class = "apiVersion: gateway.networking.k8s.io/v1\nkind: GatewayClass\nmetadata: {name: shardway}\nspec: {controllerName: example.com/controller}\n";
    let repository = Repository::protected(&[("class.yaml", class)]);
    for (file, text, name, code) in [
        ("route.yaml", ROUTE, "homepage.dev/icon", 0),
        ("route.yaml", ROUTE, "plugins.example.com/list", 3),
        ("gateway.yaml", GATEWAY, "argocd.argoproj.io/sync-wave", 0),
        ("policy.yaml", POLICY, "argocd.argoproj.io/hook", 3),
        ("policy.yaml", POLICY, "helm.sh/hook", 3),
    ] {
        let text = text.replace(
            "metadata: {",
            &format!("metadata: {{annotations: {{{name}: a}}, "),
        );
        let (found, output) = repository.plan_ignoring_unrelated(&[(file, &text)]);
        assert_eq!(found, code, "{name}: {output}");
    }
}

#[test]
fn a_problem_whose_cause_is_in_the_manifests_is_certain() {
    let service = object("v1", "Service", "admin", "spec: {ports: [{port: 80}]}");
    let repository = Repository::new(&[("web.yaml", GATEWAY), ("service.yaml", &service)]);
    for (old, new, code) in [
        ("port: 80", "port: 81", 0),
        ("name: web", "name: web, sectionName: typo", 0),
        ("port: 80", "port: 80, namespace: other", 3),
    ] {
        let route = ROUTE.replace(old, new);
        expect(
            repository.plan_ignoring_unrelated(&[("route.yaml", &route)]),
            code,
            &["Problems:"],
        );
    }
}

pub(super) fn flux(name: &str, spec: &str) -> String {
    let spec = format!("spec: {{path: ./{name}, {spec}}}");
    let name = &name.replace('/', "-");
    object(
        "kustomize.toolkit.fluxcd.io/v1",
        "Kustomization",
        name,
        &spec,
    )
}

#[test]
fn a_manifest_that_its_kustomization_leaves_out_can_be_archived() {
    let Some(repository) = Repository::new(&[
        ("cluster/shop.yaml", &flux("shop", "")),
        ("shop/kustomization.yaml", "resources: [gateway.yaml]\n"),
        ("shop/gateway.yaml", GATEWAY),
        ("shop/route.yaml", ROUTE),
    ])
    .with(Counterpart::Kustomize) else {
        return;
    };
    let changes = [("shop/route.yaml", ""), (".archive/route.yaml", ROUTE)];
    let result = repository.plan_ignoring_unrelated(&changes);
    expect(result, 0, &[NO_EFFECT, ASSUMED, "shop/route.yaml"]);
    expect(repository.plan(&changes), 3, &[]);
    let open = flux("other", "").replace("./other", "'./${FOLDER}'");
    repository.write(&[("cluster/other.yaml", &open)]);
    repository.commit();
    expect(repository.plan_ignoring_unrelated(&changes), 3, &[]);
}

#[test]
fn only_the_used_variables_of_a_bootstrap_matter() {
    let variables = "postBuild: {substituteFrom: [{kind: ConfigMap, name: a}]}";
    let map = object("v1", "ConfigMap", "a", "data: {HOST: a.test, ZONE: east}");
    let repository = Repository::new(&[
        ("cluster/flux.yaml", &flux("cluster", variables)),
        ("cluster/map.yaml", &map),
        ("cluster/route.yaml", &ROUTE.replace("shop.test", "${HOST}")),
    ]);
    let plan = |old, new| repository.plan(&[("cluster/map.yaml", &map.replace(old, new))]);
    expect(plan("east", "west"), 0, &[NO_EFFECT]);
    expect(plan("a.test", "b.test"), 3, &["${HOST}"]);
    let second = ROUTE.replace("admin, namespace", "b, namespace");
    let added = [
        ("cluster/map.yaml", &*map.replace("ZONE", "NEW")),
        ("cluster/b.yaml", &*second.replace("shop.test", "${NEW}")),
    ];
    expect(repository.plan(&added), 0, &["of ${NEW}:", "is new"]);
}

#[test]
fn a_writer_matters_only_for_the_objects_that_have_read_its_secret() {
    let secret = |name: &str| {
        let spec = format!("secretStoreRef: {{name: users}}, target: {{name: {name}}}");
        other("Copy", name, &spec)
    };
    let login = POLICY.replace(
        "clientIPs: {allow: ['10.0.0.0/8']}",
        "basicAuth: {secretRef: {name: users}}",
    );
    let repository = Repository::new(&[("gateway.yaml", GATEWAY)]);
    let users = secret("users");
    let new = [
        ("route.yaml", ROUTE),
        ("policy.yaml", &login),
        ("users.yaml", &users),
    ];
    expect(repository.plan_ignoring_unrelated(&new), 0, &["is new"]);
    repository.write(&new[..2]);
    repository.commit();
    let plan = |text: &str| repository.plan_ignoring_unrelated(&[("new.yaml", text)]);
    expect(plan(&users), 3, &["may write"]);
    expect(plan(&secret("backup")), 0, &[ASSUMED]);
    let alerts = object(
        "monitoring.test/v1",
        "Alerts",
        "a",
        "spec: {route: {to: a}}",
    );
    expect(plan(&alerts), 0, &[ASSUMED]);
}

#[test]
fn a_folder_that_loses_its_deployer_is_not_taken_for_unchanged() {
    let Some(repository) = Repository::new(&[
        ("cluster/gateway.yaml", GATEWAY),
        ("cluster/shop.yaml", &flux("apps/shop", "")),
        ("kubernetes/apps/shop/route.yaml", ROUTE),
    ])
    .with(Counterpart::Kustomize) else {
        return;
    };
    // The path is that in an artifact of the folder `kubernetes`.
    let moved = flux("apps/shop", "targetNamespace: blog");
    let result = repository.plan(&[("cluster/shop.yaml", &moved)]);
    expect(result, 0, &["loses its route"]);
    let result = repository.plan_ignoring_unrelated(&[("cluster/shop.yaml", "")]);
    expect(result, 3, &["moves from what cluster applies"]);
}

#[test]
fn the_source_of_a_password_installs_nothing() {
    let repository = Repository::protected(&[]);
    for (source, code) in [
        ("{generatorRef: {kind: Password, name: a}}", 0),
        ("{innerRef: {kind: GitRepository, name: a}}", 3),
        ("{kind: Bucket, name: a}", 3),
    ] {
        let copy = other("Copy", "a", &format!("from: [{{sourceRef: {source}}}]"));
        expect(
            repository.plan_ignoring_unrelated(&[("a.yaml", &copy)]),
            code,
            &[],
        );
    }
}
