//! ApplicationSets, Applications with several sources, and remote charts.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::rendering::{CHART, with_chart, without_namespace};
use super::*;

pub(super) fn argo(kind: &str, spec: &str) -> String {
    object(
        "argoproj.io/v1alpha1",
        kind,
        "shop",
        &format!("spec: {{{spec}}}"),
    )
}

#[track_caller]
pub(super) fn expect_definite((code, text): (i32, String), expected: i32, part: &str) {
    assert!(
        code == expected && text.contains(part) && !text.contains("Not known"),
        "{code}: {text}"
    );
}

#[test]
fn the_applications_of_a_set_are_followed() {
    let set = |generator: &str, name: &str, path: &str| {
        let template = format!(
            "{{metadata: {{name: '{name}'}}, spec: {{destination: {{namespace: '{name}'}}, source: {{repoURL: a, targetRevision: main, path: '{path}'}}}}}}"
        );
        let is_go = name.contains("{{ .");
        argo(
            "ApplicationSet",
            &format!("goTemplate: {is_go}, generators: [{generator}], template: {template}"),
        )
    };
    let git = |items: &str| format!("{{git: {{repoURL: a, revision: main, {items}}}}}");
    let folders = git("directories: [{path: 'apps/*'}]");
    let first = set(&folders, "{{path.basename}}", "{{path}}");
    let repository = Repository::new(&[
        ("argo/set.yaml", &first),
        ("apps/shop/gateway.yaml", &without_namespace(GATEWAY)),
        ("apps/shop/route.yaml", &without_namespace(ROUTE)),
        ("apps/shop/policy.yaml", &without_namespace(POLICY)),
    ]);
    expect_definite(repository.plan(&[("apps/shop/policy.yaml", "")]), 1, OPENS);
    let list = "{list: {elements: [{app: shop}]}}";
    let matrix = format!(
        "{{matrix: {{generators: [{list}, {}]}}}}",
        git("directories: [{path: 'apps/{{ .app }}'}]")
    );
    for equal in [
        set(list, "{{app}}", "apps/{{app}}"),
        set(&matrix, "{{ .app }}", "{{ .path.path }}"),
        set(
            list,
            "{{ .app }}",
            r#"{{ if hasKey . "path" }}{{ .path }}{{ else }}{{ printf "apps/%s" (dig "app" "" .) }}{{ end }}"#,
        ),
    ] {
        expect_definite(repository.plan(&[("argo/set.yaml", &equal)]), 0, NO_EFFECT);
    }
    let by_file = [
        (
            "argo/set.yaml",
            &*set(
                &git("files: [{path: 'settings/*.json'}]"),
                "{{ .app.name }}",
                "apps/shop",
            ),
        ),
        ("settings/a/b.json", r#"{"app": {"name": "shop"}}"#),
    ];
    expect_definite(repository.plan(&by_file), 0, NO_EFFECT);
    for unknown in [
        first.replace(&folders, "{clusters: {}}"),
        first.replace("revision: main", "revision: next"),
        set(list, "{{ .app | sha1sum }}", "apps/shop"),
    ] {
        expect(
            repository.plan(&[("argo/set.yaml", &unknown)]),
            3,
            &["ApplicationSet"],
        );
    }
}

#[test]
fn the_local_sources_of_an_application_are_followed_beside_a_remote_one() {
    let sources = "destination: {namespace: shop}, sources: [{repoURL: a, ref: own}, {repoURL: a, path: shop, directory: {exclude: '{draft*,b}'}}, {repoURL: charts.test, chart: app, targetRevision: 1.0.0, helm: {valueFiles: [$own/values/app.yaml]}}]";
    let repository = Repository::new(&[
        ("app.yaml", &argo("Application", sources)),
        ("values/app.yaml", "image: a\nauth: basic\n"),
        ("shop/gateway.yaml", &without_namespace(GATEWAY)),
        ("shop/route.yaml", &without_namespace(ROUTE)),
        ("shop/policy.yaml", &without_namespace(POLICY)),
    ]);
    let excluded = [("shop/policy.yaml", ""), ("shop/draft.yaml", POLICY)];
    expect(repository.plan(&excluded), 1, &[OPENS]);
    let values = |text| repository.plan_ignoring_unrelated(&[("values/app.yaml", text)]);
    expect_definite(values("image: b\nauth: basic\n"), 0, NO_EFFECT);
    expect(
        values("image: a\nauth: none\n"),
        3,
        &["values.auth", "--charts"],
    );
}

#[test]
fn a_release_gets_the_values_that_its_deployer_would_use() {
    let flux = |chart: &str, fields: &str| {
        let spec = format!(
            "spec: {{chart: {{spec: {{chart: ./chart, sourceRef: {{kind: GitRepository, name: a}}, {chart}}}}}, {fields}}}"
        );
        object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "shop", &spec)
    };
    let map = object(
        "v1",
        "ConfigMap",
        "values",
        "data: {values.yaml: 'protected: true'}",
    );
    let from_map = flux("", "valuesFrom: [{kind: ConfigMap, name: values}]");
    let application = argo(
        "Application",
        "destination: {}, source: {repoURL: a, path: chart}",
    );
    let overrides = "helm: {parameters: [{name: protected, value: 'true'}]}\n";
    let defaults = "host: shop.test\nprotected: true\n";
    for (files, name, new) in [
        (
            [("app.yaml", &*from_map), ("map.yaml", &*map)],
            "map.yaml",
            map.replace("true", "false"),
        ),
        (
            [
                ("app.yaml", &*application),
                ("chart/.argocd-source.yaml", overrides),
            ],
            "chart/.argocd-source.yaml",
            String::new(),
        ),
        // In Flux, these files replace the defaults of the chart.
        (
            [
                ("app.yaml", &*flux("", "")),
                ("chart/values.yaml", defaults),
            ],
            "app.yaml",
            flux("valuesFiles: [chart/host.yaml]", ""),
        ),
    ] {
        let Some(repository) =
            with_chart(&[&files[..], &[("chart/host.yaml", "host: shop.test\n")]].concat())
        else {
            return;
        };
        expect(repository.plan(&[(name, &new)]), 1, &[OPENS]);
    }
}

/// Has `shop-1.0.0.tgz` in `../charts`, whose version 2.0.0 has no policy.
pub(super) fn with_archives() -> Option<Repository> {
    let repository = with_chart(&[])?.with(Counterpart::Kustomize)?;
    for version in ["1.0.0", "2.0.0"] {
        repository.write(&[("chart/Chart.yaml", &CHART.replace("1.0.0", version))]);
        let packed = repository
            .command("helm")
            .args(["package", "chart", "-d", "../charts"])
            .output();
        expect(result(packed.unwrap()), 0, &[]);
        repository.write(&[("chart/templates/policy.yaml", "# None\n")]);
    }
    fs::remove_dir_all(repository.path("chart")).unwrap();
    Some(repository)
}

pub(super) fn release_from(url: &str) -> String {
    let spec = "spec: {chart: {spec: {chart: shop, version: 1.0.0, sourceRef: {kind: HelmRepository, name: a}}}, values: {protected: true}}";
    let release = object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "shop", spec);
    let source = object(
        "source.toolkit.fluxcd.io/v1",
        "HelmRepository",
        "a",
        &format!("spec: {{url: '{url}'}}"),
    );
    format!("{release}---\n{source}")
}

#[test]
fn remote_charts_are_rendered_from_a_folder() {
    let by_reference = [
        object(
            "helm.toolkit.fluxcd.io/v2",
            "HelmRelease",
            "shop",
            "spec: {chartRef: {kind: OCIRepository, name: a}, values: {protected: true}}",
        ),
        object(
            "source.toolkit.fluxcd.io/v1",
            "OCIRepository",
            "a",
            "spec: {url: 'oci://charts.test/shop', ref: {tag: 1.0.0}}",
        ),
    ];
    let source = "destination: {}, source: {repoURL: charts.test, chart: shop, targetRevision: 1.0.0, helm: {valuesObject: {protected: true}}}";
    let chart = "{name: shop, version: 1.0.0, REPOSITORY: 'https://charts.test'";
    let charts = format!(
        "helmCharts: [{}, valuesInline: {{protected: true}}}}]\n",
        chart.replace("REPOSITORY", "repo")
    );
    let umbrella = format!(
        "apiVersion: v2\nname: a\nversion: 0.1.0\ndependencies: [{}}}]\n",
        chart.replace("REPOSITORY", "repository")
    );
    for (name, text) in [
        ("app/release.yaml", release_from("https://charts.test")),
        ("app/release.yaml", by_reference.join("---\n")),
        ("app/application.yaml", argo("Application", source)),
        ("app/kustomization.yaml", charts),
        ("app/Chart.yaml", umbrella),
    ] {
        let Some(repository) = with_archives() else {
            return;
        };
        repository.write(&[
            (name, &text),
            ("app/values.yaml", "shop: {protected: true}\n"),
        ]);
        repository.commit();
        let plan = |version: &str, flags: &str| {
            let changes = [(name, &*text.replace("1.0.0", version))];
            let line = format!("plan --base HEAD --ignore-unrelated{flags}");
            repository.run_after(&changes, &line)
        };
        expect_definite(plan("2.0.0", " --charts ../charts"), 1, OPENS);
        expect(plan("2.0.0", ""), 3, &[]);
        // With only the old version, all routes would seem to be deleted.
        let (code, output) = plan("3.0.0", " --charts ../charts");
        assert!(code == 3 && !output.contains("loses its route"), "{output}");
    }
}

#[test]
fn helm_pulls_only_from_the_allowed_places() {
    let Some(repository) = with_archives() else {
        return;
    };
    let charts = repository.path("../charts");
    let indexed = repository
        .command("helm")
        .args(["repo", "index", "../charts"])
        .output();
    expect(result(indexed.unwrap()), 0, &[]);
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", server.local_addr().unwrap());
    let requests = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&requests);
    std::thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            count.fetch_add(1, Ordering::SeqCst);
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let name = head[0]
                .split(' ')
                .nth(1)
                .unwrap()
                .rsplit('/')
                .next()
                .unwrap();
            let body = fs::read(charts.join(name)).unwrap();
            let head = format!(
                "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
                body.len()
            );
            stream
                .write_all(&[head.into_bytes(), body].concat())
                .unwrap();
        }
    });
    let release = release_from(&format!("{url}/shop"));
    repository.write(&[("release.yaml", &release), ("../cache/.keep", "\n")]);
    repository.commit();
    let plan = |version: &str, flags: &str| {
        let changes = [("release.yaml", &*release.replace("1.0.0", version))];
        repository.run_after(
            &changes,
            &format!("plan --base HEAD --charts ../cache{flags}"),
        )
    };
    expect(plan("2.0.0", ""), 3, &[]);
    expect(plan("2.0.0", &format!(" --pull-from {url}/other")), 3, &[]);
    assert_eq!(requests.load(Ordering::SeqCst), 0);
    let allowed = format!(" --pull-from {url}/shop");
    expect_definite(plan("2.0.0", &allowed), 1, OPENS);
    expect(plan("3.0.0", &allowed), 3, &["3.0.0 is not compared: helm"]);
    let before = requests.load(Ordering::SeqCst);
    expect_definite(plan("2.0.0", ""), 1, OPENS);
    assert_eq!(requests.load(Ordering::SeqCst), before);
}

#[test]
fn an_application_that_applies_itself_has_its_other_sources_followed() {
    let sources = "destination: {namespace: shop}, sources: [{repoURL: a, path: argo}, {repoURL: a, path: shop}]";
    let repository = Repository::new(&[
        ("argo/root.yaml", &argo("Application", sources)),
        ("shop/gateway.yaml", &without_namespace(GATEWAY)),
        ("shop/route.yaml", &without_namespace(ROUTE)),
        ("shop/policy.yaml", &without_namespace(POLICY)),
    ]);
    expect_definite(repository.plan(&[("shop/policy.yaml", "")]), 1, OPENS);
}

#[test]
fn applications_that_apply_each_other_are_followed() {
    let application = |name: &str, path: &str| {
        let spec = format!(
            "spec: {{destination: {{namespace: shop}}, source: {{repoURL: a, path: {path}}}}}"
        );
        object("argoproj.io/v1alpha1", "Application", name, &spec)
    };
    let repository = Repository::new(&[
        ("argo/root.yaml", &application("root", "apps")),
        ("apps/argo.yaml", &application("argo", "argo")),
        ("apps/shop.yaml", &application("shop", "shop")),
        ("shop/gateway.yaml", &without_namespace(GATEWAY)),
        ("shop/route.yaml", &without_namespace(ROUTE)),
        ("shop/policy.yaml", &without_namespace(POLICY)),
    ]);
    expect_definite(repository.plan(&[("shop/policy.yaml", "")]), 1, OPENS);
}
