//! The ways in which Flux and Argo CD select a chart, give it values and patch its output.

use super::applications::{argo, expect_definite, release_from, with_archives};
use super::rendering::with_chart;
use super::*;

const WITH_CHARTS: &str = "plan --base HEAD --charts ../charts --ignore-unrelated";

fn release(name: &str, spec: &str) -> String {
    let spec = format!("spec: {{{spec}}}");
    object("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, &spec)
}

fn local_release(spec: &str) -> String {
    let chart = "chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: a}}}";
    release("shop", &format!("{chart}, {spec}"))
}

fn source(kind: &str, spec: &str) -> String {
    let spec = format!("spec: {{{spec}}}");
    object("source.toolkit.fluxcd.io/v1", kind, "a", &spec)
}

fn artifact(selected: &str) -> String {
    let spec = format!("url: 'oci://charts.test/shop', ref: {{{selected}}}");
    source("OCIRepository", &spec)
}

fn user_of(kind: &str, name: &str) -> String {
    let spec = format!("chartRef: {{kind: {kind}, name: a}}, values: {{protected: true}}");
    release(name, &spec) + "---\n"
}

#[test]
fn a_version_can_be_a_range_or_have_a_digest() {
    let user = user_of("OCIRepository", "shop");
    let by_chart = [
        user_of("HelmChart", "shop")
            + &source(
                "HelmChart",
                "chart: shop, version: 1.0.0, sourceRef: {kind: HelmRepository, name: a}",
            ),
        source("HelmRepository", "type: oci, url: 'oci://charts.test'"),
    ];
    let application = "destination: {}, sources: [{repoURL: a, ref: own}, {repoURL: charts.test, chart: shop, targetRevision: 1.0.*, helm: {valueFiles: [$own/values.yaml]}}]";
    for text in [
        format!("{user}{}", artifact("tag: 1.0.0, digest: 'sha256:1.0.'")),
        format!("{user}{}", artifact("tag: '1.0.0@sha256:1.0.'")),
        format!("{user}{}", artifact("semver: '>= 0.1.0 <= 1.0.9'")),
        user_of("OCIRepository", "second") + &user + &artifact("tag: 1.0.0"),
        by_chart.join("---\n"),
        release(
            "shop",
            "chart: {kind: OCIRepository, spec: {url: 'oci://charts.test/shop', ref: {tag: 1.0.0}}}, values: {protected: true}",
        ),
        release_from("https://charts.test").replace("1.0.0", "1.0.x"),
        argo("Application", application),
        argo(
            "Application",
            &application.replace(
                "charts.test, chart: shop",
                "'oci://charts.test/shop', path: .",
            ),
        ),
    ] {
        let Some(repository) = with_archives() else {
            return;
        };
        repository.write(&[("app/a.yaml", &text), ("values.yaml", "protected: true\n")]);
        repository.commit();
        let changes = [("app/a.yaml", &*text.replace("1.0.", "2.0."))];
        expect_definite(repository.run_after(&changes, WITH_CHARTS), 1, OPENS);
    }
}

#[test]
fn a_chart_that_the_folder_cannot_provide_is_not_known() {
    let Some(repository) = with_archives() else {
        return;
    };
    let text = |selected| user_of("OCIRepository", "shop") + &artifact(selected);
    repository.write(&[("a.yaml", &text("tag: 1.0.0, digest: 'sha256:a'"))]);
    repository.commit();
    for selected in [
        "tag: 1.0.0, digest: 'sha256:b'",
        "digest: 'sha256:b'",
        "tag: latest",
        "semver: 3.x",
    ] {
        let result = repository.run_after(&[("a.yaml", &text(selected))], WITH_CHARTS);
        expect(result, 3, &["OCIRepository shop/a has changed"]);
    }
    let new = text("tag: 3.0.0").replace("name: a", "name: b");
    let changes = [("b.yaml", &*new.replace("name: shop", "name: new"))];
    let result = repository.run_after(&changes, WITH_CHARTS);
    expect(result, 3, &["lack oci://charts.test/shop 3.0.0"]);
}

#[test]
fn post_renderers_patch_the_output() {
    let patched = |network: &str| {
        let patch = format!("- {{op: replace, path: /spec/clientIPs/allow/0, value: {network}}}");
        local_release(&format!(
            "values: {{protected: true}}, postRenderers: [{{kustomize: {{patches: [{{target: {{kind: SecurityPolicy}}, patch: '{patch}'}}]}}}}]"
        ))
    };
    let repository = with_chart(&[("app.yaml", &patched("10.0.0.0/9"))]);
    let Some(repository) = repository.and_then(|own| own.with(Counterpart::Kustomize)) else {
        return;
    };
    let result = repository.plan(&[("app.yaml", &patched("10.0.0.0/7"))]);
    expect_definite(result, 1, "from 10.0.0.0/9 to 10.0.0.0/7");
}

#[test]
fn single_values_come_from_config_maps_and_secrets() {
    let references = "valuesFrom: [{kind: ConfigMap, name: a, valuesKey: own, targetPath: protected}, {kind: Secret, name: b, valuesKey: host, targetPath: host}], values: {protected: true}";
    let map = object("v1", "ConfigMap", "a", "data: {own: 'true'}");
    let secret = object("v1", "Secret", "b", "stringData: {host: private.test}");
    let Some(repository) = with_chart(&[
        ("app.yaml", &local_release(references)),
        ("map.yaml", &map),
        ("secret.yaml", &secret),
    ]) else {
        return;
    };
    let result = repository.plan(&[("map.yaml", &map.replace("true", "false"))]);
    expect_definite(result, 1, "opens / of ${b_host}:80");
    let (code, text) = repository.plan(&[("secret.yaml", &secret.replace("private", "hidden"))]);
    assert!(code == 3 && !text.contains("hidden"), "{text}");
}

#[test]
fn values_can_come_from_a_generator_of_a_later_kustomization() {
    let flux = |name: &str| {
        let spec = format!("spec: {{path: ./{name}}}");
        object(
            "kustomize.toolkit.fluxcd.io/v1",
            "Kustomization",
            name,
            &spec,
        )
    };
    let generator = "namespace: shop\nconfigMapGenerator: [{name: a, files: [values.yaml], options: {disableNameSuffixHash: true}}]\n";
    let user = local_release("valuesFrom: [{kind: ConfigMap, name: a}]");
    let repository = with_chart(&[
        (
            "cluster/all.yaml",
            &["app", "settings"].map(flux).join("---\n"),
        ),
        ("app/release.yaml", &user),
        ("settings/kustomization.yaml", generator),
        ("settings/values.yaml", "protected: true\n"),
    ]);
    let Some(repository) = repository.and_then(|own| own.with(Counterpart::Kustomize)) else {
        return;
    };
    let changes = [("settings/values.yaml", "protected: false\n")];
    let result = repository.run_after(&changes, "plan --base HEAD -f cluster");
    expect_definite(result, 1, OPENS);
}

#[test]
fn an_application_sets_the_files_and_the_apis_of_its_chart() {
    let application = |helm: &str| {
        let source = format!("{{repoURL: a, path: chart, chart: '', helm: {{{helm}}}}}");
        argo(
            "Application",
            &format!("destination: {{}}, source: {source}"),
        )
    };
    let policy = format!(
        "{{{{ if and .Values.protected (.Capabilities.APIVersions.Has \"a.test/v1\") }}}}\n{POLICY}{{{{ end }}}}"
    );
    let random = object("v1", "Secret", "db", "stringData: {a: {{ randAlpha 9 }} }");
    let old = application("apiVersions: [a.test/v1], valueFiles: [on.yaml]");
    let Some(repository) = with_chart(&[
        ("app.yaml", &old),
        ("chart/templates/policy.yaml", &policy),
        ("chart/templates/secret.yaml", &random),
        ("chart/on.yaml", "protected: true\n"),
        ("chart/off.yaml", "protected: false\n"),
    ]) else {
        return;
    };
    for new in [
        old.replace("on.yaml", "on.yaml, off.yaml"),
        old.replace("a.test/v1", ""),
    ] {
        expect_definite(repository.plan(&[("app.yaml", &new)]), 1, OPENS);
    }
    // The Secret gets another random value.
    let result = repository.plan(&[("chart/on.yaml", "protected: true\nreplicas: 2\n")]);
    expect_definite(result, 0, NO_EFFECT);
}
