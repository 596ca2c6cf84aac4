//! The details in which a plan must read a repository as Flux and Argo CD do.

use super::applications::{argo, expect_definite, release_from, with_archives};
use super::rendering::{CHART, with_chart};
use super::unrelated::flux;
use super::*;

/// Flux applies a protected route from the folder `shop`.
fn with_flux(spec: &str, files: &[(&str, &str)]) -> Option<Repository> {
    let own = [
        ("cluster/shop.yaml", &*flux("shop", spec)),
        ("shop/gateway.yaml", GATEWAY),
        ("shop/route.yaml", ROUTE),
        ("shop/policy.yaml", POLICY),
    ];
    Repository::new(&[&own, files].concat()).with(Counterpart::Kustomize)
}

fn application(source: &str) -> String {
    let spec = format!("destination: {{namespace: shop}}, source: {{repoURL: a, {source}}}");
    argo("Application", &spec)
}

fn local_release(spec: &str) -> String {
    let spec = format!(
        "spec: {{chart: {{spec: {{chart: ./chart, sourceRef: {{kind: GitRepository, name: a}}}}}}, {spec}}}"
    );
    object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "shop", &spec)
}

#[test]
fn flux_does_not_collect_json() {
    let Some(repository) = with_flux("", &[]) else {
        return;
    };
    let policy: serde_json::Value = serde_saphyr::from_str(POLICY).unwrap();
    let changes = [
        ("shop/policy.yaml", ""),
        ("shop/policy.json", &*policy.to_string()),
    ];
    expect(repository.plan(&changes), 1, &[OPENS]);
}

#[test]
fn a_missing_component_can_be_optional() {
    let Some(repository) = with_flux(
        "components: [../absent], ignoreMissingComponents: true",
        &[],
    ) else {
        return;
    };
    expect_definite(repository.plan(&[("shop/policy.yaml", "")]), 1, OPENS);
}

#[test]
fn a_default_that_is_written_out_changes_nothing() {
    let Some(repository) = with_flux("sourceRef: {name: a}", &[]) else {
        return;
    };
    let spec = "sourceRef: {name: a, namespace: shop}, suspend: false, prune: true";
    let plan = |spec: &str| repository.plan(&[("cluster/shop.yaml", &flux("shop", spec))]);
    expect_definite(plan(spec), 0, NO_EFFECT);
    expect(plan(&spec.replace("shop", "other")), 3, &["sourceRef"]);
    expect(plan(&spec.replace("false", "true")), 3, &["suspend"]);
}

#[test]
fn variables_are_substituted_as_by_flux() {
    let map = |host: &str| object("v1", "ConfigMap", "a", &format!("data: {{HOST: {host}}}"));
    let of_other_namespace =
        map("other.test").replace("shop", "other") + "---\n" + &map("shop.test");
    let from_map = "substituteFrom: [{kind: ConfigMap, name: a}]";
    let from_both = from_map.replace("}]", "}, {kind: Secret, name: b}]");
    let secret = object("v1", "Secret", "b", "stringData: {HOST: private.test}");
    for (settings, sources, host, shown) in [
        (from_map, of_other_namespace, "${HOST}", "shop.test"),
        (from_map, map("\"shop.\\ntest\\n\""), "${HOST}", "shop.test"),
        (
            &from_both,
            map("shop.test") + "---\n" + &secret,
            "${HOST}",
            "${HOST}",
        ),
        (
            "substituteStrategy: Always",
            map("a"),
            "${HOST:=shop.test}",
            "shop.test",
        ),
    ] {
        let files = [
            ("cluster/sources.yaml", &*sources),
            ("shop/route.yaml", &ROUTE.replace("shop.test", host)),
        ];
        let Some(repository) = with_flux(&format!("postBuild: {{{settings}}}"), &files) else {
            return;
        };
        let result = repository.plan(&[("shop/policy.yaml", "")]);
        expect(result, 1, &[&OPENS.replace("shop.test", shown)]);
    }
}

#[test]
fn other_sources_of_variables_matter_only_for_a_folder_that_has_some() {
    let spec = "postBuild: {substituteFrom: [{kind: Secret, name: first}]}";
    let route = ROUTE
        .replace("admin, namespace", "blog, namespace")
        .replace("shop.test", "${HOST}");
    let files = [
        ("cluster/blog.yaml", &*flux("blog", spec)),
        ("blog/route.yaml", &route),
    ];
    let Some(repository) = with_flux(spec, &files) else {
        return;
    };
    for (name, code) in [("shop", 0), ("blog", 3)] {
        let deployer = flux(name, &spec.replace("first", "second"));
        let result = repository.plan(&[(&format!("cluster/{name}.yaml"), &deployer)]);
        expect(result, code, &[]);
    }
}

#[test]
fn a_hidden_value_that_a_chart_only_tests_is_not_known() {
    let secret = object("v1", "Secret", "a", "stringData: {SWITCH: 'true'}");
    let spec = "postBuild: {substituteFrom: [{kind: Secret, name: a}]}";
    let repository = with_chart(&[
        ("cluster/app.yaml", &flux("app", spec)),
        ("cluster/secret.yaml", &secret),
        (
            "app/release.yaml",
            &local_release("values: {protected: '${SWITCH}'}"),
        ),
    ]);
    let Some(repository) = repository.and_then(|own| own.with(Counterpart::Kustomize)) else {
        return;
    };
    let result = repository.plan(&[("cluster/secret.yaml", &secret.replace("true", "false"))]);
    expect(result, 3, &["changes the variable ${SWITCH}"]);
}

#[test]
fn a_route_that_is_not_pruned_can_lose_its_policy() {
    let kept = ROUTE.replace(
        "metadata: {",
        "metadata: {annotations: {kustomize.toolkit.fluxcd.io/prune: disabled}, ",
    );
    for (spec, route, code) in [
        ("prune: true", ROUTE, 0),
        ("prune: false", ROUTE, 3),
        ("prune: true", &kept, 3),
    ] {
        let repository = Repository::new(&[
            ("cluster/shop.yaml", &flux("shop", spec)),
            ("cluster/policy.yaml", POLICY),
            ("shop/gateway.yaml", GATEWAY),
            ("shop/route.yaml", route),
        ]);
        let Some(repository) = repository.with(Counterpart::Kustomize) else {
            return;
        };
        let both = [("shop/route.yaml", ""), ("cluster/policy.yaml", "")];
        expect(repository.plan(&both), code, &["loses its route"]);
    }
}

#[test]
fn a_suspended_deployer_does_not_move_a_policy_with_its_route() {
    for (spec, code, text) in [
        ("suspend: false", 0, ""),
        ("suspend: true", 3, "is suspended"),
    ] {
        let repository = Repository::new(&[
            ("cluster/shop.yaml", &flux("shop", spec)),
            ("cluster/gateway.yaml", GATEWAY),
            ("cluster/route.yaml", ROUTE),
            ("shop/policy.yaml", POLICY),
        ]);
        let Some(repository) = repository.with(Counterpart::Kustomize) else {
            return;
        };
        let [route, policy] =
            [ROUTE, POLICY].map(|text| text.replace("name: admin", "name: renamed"));
        let both = [
            ("cluster/route.yaml", &*route),
            ("shop/policy.yaml", &policy),
        ];
        expect(repository.plan(&both), code, &[text]);
    }
}

#[test]
fn an_application_without_a_finalizer_leaves_its_routes() {
    let old = application("path: shop");
    let finalizer = "metadata: {finalizers: [resources-finalizer.argocd.argoproj.io], ";
    for (text, code) in [(old.replace("metadata: {", finalizer), 0), (old, 3)] {
        let repository = Repository::new(&[
            ("cluster/shop.yaml", &text),
            ("cluster/gateway.yaml", GATEWAY),
            ("cluster/policy.yaml", POLICY),
            ("shop/route.yaml", ROUTE),
        ]);
        let all = [
            "cluster/shop.yaml",
            "cluster/policy.yaml",
            "shop/route.yaml",
        ];
        expect(repository.plan(&all.map(|name| (name, ""))), code, &[]);
    }
}

#[test]
fn a_downloaded_file_does_not_stop_its_folder() {
    let settings = "namespace: shop\nresources: [gateway.yaml, route.yaml, policy.yaml]\nconfigMapGenerator: [{name: a, files: ['https://files.test/1/a.json']}]\n";
    let Some(repository) = with_flux("", &[("shop/kustomization.yaml", settings)]) else {
        return;
    };
    let changes = [
        (
            "shop/kustomization.yaml",
            &*settings.replace(", policy.yaml", ""),
        ),
        ("shop/policy.yaml", ""),
    ];
    expect_definite(repository.plan(&changes), 1, OPENS);
}

#[test]
fn values_that_only_a_cluster_or_a_server_has_are_not_known() {
    let generator = "namespace: shop\nresources: [release.yaml]\nconfigMapGenerator: [{name: a, files: ['https://files.test/1/values.yaml'], options: {disableNameSuffixHash: true}}]\n";
    let preserving = local_release("upgrade: {preserveValues: true}, values: {host: 1.test}");
    let referring = local_release("valuesFrom: [{kind: ConfigMap, name: a}]");
    for (release, name, text) in [
        (&preserving, "app/release.yaml", &*preserving),
        (&referring, "app/kustomization.yaml", generator),
    ] {
        let files = [
            ("app/kustomization.yaml", generator),
            ("app/release.yaml", release),
        ];
        let repository = with_chart(&files).and_then(|own| own.with(Counterpart::Kustomize));
        let Some(repository) = repository else { return };
        let changed = text.replace("/1/", "/2/").replace("1.test", "2.test");
        expect(
            repository.plan(&[(name, &changed)]),
            3,
            &["HelmRelease shop/shop"],
        );
    }
}

#[test]
fn a_release_can_label_its_objects_and_lack_a_file_of_values() {
    let selector = "targetSelectors: [{kind: HTTPRoute, matchLabels: {tier: office}}]";
    let targets = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}]";
    let release = local_release("commonMetadata: {labels: {tier: office}}").replace(
        "chart: ./chart",
        "chart: ./chart, valuesFiles: [chart/values.yaml, absent.yaml], ignoreMissingValuesFiles: true",
    );
    let files = [
        ("app.yaml", &*release),
        ("policy.yaml", &POLICY.replace(targets, selector)),
    ];
    let Some(repository) = with_chart(&files).and_then(|own| own.with(Counterpart::Kustomize))
    else {
        return;
    };
    let changes = [("app.yaml", &*release.replace("office", "public"))];
    expect(repository.plan(&changes), 1, &[OPENS]);
}

#[test]
fn a_chart_sees_the_apis_of_its_repository() {
    let check = "{{ if not (.Capabilities.APIVersions.Has \"alerts.test/v1/Rule\") }}{{ fail \"no API\" }}{{ end }}";
    let release = local_release("values: {protected: true}");
    let Some(repository) = with_chart(&[
        ("app.yaml", &release),
        ("rule.yaml", &object("alerts.test/v1", "Rule", "a", "")),
        ("chart/templates/check.yaml", check),
    ]) else {
        return;
    };
    let changes = [("app.yaml", &*release.replace("true", "false"))];
    expect_definite(repository.plan(&changes), 1, OPENS);
}

#[test]
fn another_repository_of_a_chart_needs_another_archive() {
    let Some(repository) = with_archives() else {
        return;
    };
    repository.write(&[("a.yaml", &release_from("https://charts.test"))]);
    repository.commit();
    let plan = |text: &str| {
        let line = "plan --base HEAD --charts ../charts --ignore-unrelated";
        repository.run_after(&[("a.yaml", text)], line)
    };
    let moved = release_from("https://other.test");
    expect(plan(&moved), 3, &["one archive for both"]);
    expect_definite(plan(&moved.replace("1.0.0", "2.0.0")), 1, OPENS);
}

#[test]
fn argo_cd_selects_its_tool_by_the_settings_and_then_by_the_files() {
    let repository = Repository::protected(&[]);
    let Some(repository) = repository.with(Counterpart::Kustomize) else {
        return;
    };
    repository.write(&[
        ("policy.yaml", ""),
        (
            "app.yaml",
            &application("path: shop, directory: {recurse: false}"),
        ),
        ("shop/kustomization.yaml", "resources: [more/policy.yaml]\n"),
        ("shop/more/policy.yaml", POLICY),
    ]);
    repository.commit();
    let result = repository.plan(&[("shop/Chart.yaml", CHART)]);
    assert!(!result.1.contains(OPENS) && result.0 != 2, "{}", result.1);
    let changes = [(
        "app.yaml",
        &*application("path: shop, directory: {include: 'a*'}"),
    )];
    expect(repository.plan(&changes), 1, &[OPENS]);
}

#[test]
fn argo_cd_skips_a_file_with_its_marker() {
    let repository = Repository::new(&[
        ("app.yaml", &application("path: shop")),
        ("shop/gateway.yaml", GATEWAY),
        ("shop/route.yaml", ROUTE),
        ("shop/policy.yaml", POLICY),
    ]);
    let skipped = format!("# +argocd:skip-file-rendering\n{POLICY}");
    expect(
        repository.plan(&[("shop/policy.yaml", &skipped)]),
        1,
        &[OPENS],
    );
}

#[test]
fn a_parameter_of_argo_cd_has_the_variables_of_its_application() {
    let old = application(
        "path: chart, helm: {parameters: [{name: host, value: '$ARGOCD_APP_NAME${UNSET}.test'}, {name: protected, value: 'true'}]}",
    );
    let Some(repository) = with_chart(&[("app.yaml", &old)]) else {
        return;
    };
    let result = repository.plan(&[("app.yaml", &old.replace("'true'", "'$UNSET'"))]);
    expect_definite(result, 1, OPENS);
}

#[test]
fn the_service_of_a_gateway_is_judged_without_the_routes_of_a_remote_chart() {
    let spec = "spec: {values: {route: {parentRefs: [{name: web}]}}}";
    let release = object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "app", spec);
    let gateway = format!(
        "{GATEWAY}  addresses: [{{value: 10.0.0.1}}]\n  infrastructure: {{labels: {{team: red}}, annotations: {{external-dns.alpha.kubernetes.io/hostname: a.test, cloud.test/funnel: closed}}}}\n"
    );
    let repository = Repository::protected(&[("gateway.yaml", &gateway), ("app.yaml", &release)]);
    for (old, new, code, part) in [
        ("team: red", "team: blue", 0, NO_EFFECT),
        ("a.test", "b.test", 0, "asks for other DNS records"),
        ("closed", "open", 3, "other clients may reach"),
        ("10.0.0.1", "192.0.2.1", 3, "other clients may reach"),
        ("port: 80", "port: 81", 3, "may define routes"),
    ] {
        let changes = [("gateway.yaml", &*gateway.replace(old, new))];
        expect(repository.plan_ignoring_unrelated(&changes), code, &[part]);
    }
    let changes = [("gateway.yaml", &*gateway.replace("a.test", "b.test"))];
    expect(repository.plan(&changes), 3, &[]);
}

#[test]
fn the_source_of_a_chart_does_not_name_a_gateway() {
    let spec = "spec: {chartRef: {kind: OCIRepository, name: web}}";
    let release = object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "app", spec);
    let repository = Repository::protected(&[("app.yaml", &release)]);
    let changes = [("gateway.yaml", &*GATEWAY.replace("80", "81"))];
    expect(repository.plan(&changes), 0, &[]);
}

#[test]
fn the_variables_of_a_folder_with_missing_output_are_not_known() {
    let spec = "postBuild: {substitute: {HOST: a.test}}";
    for settings in [
        "resources: [gateway.yaml, 'https://files.test/route.yaml']\n",
        "resources: [gateway.yaml]\ncomponents: ['https://git.test/a//b']\n",
    ] {
        let Some(repository) = with_flux(spec, &[("shop/kustomization.yaml", settings)]) else {
            return;
        };
        let deployer = flux("shop", &spec.replace("a.test", "b.test"));
        let result = repository.plan(&[("cluster/shop.yaml", &deployer)]);
        expect(result, 3, &["shop has changed"]);
    }
}

#[test]
fn flux_does_not_collect_an_ignored_file() {
    let source = object(
        "source.toolkit.fluxcd.io/v1",
        "GitRepository",
        "a",
        "spec: {ignore: /shop/old}",
    );
    let files = [
        (".sourceignore", "*.off.yaml\n"),
        ("cluster/source.yaml", &source),
    ];
    let Some(repository) = with_flux("sourceRef: {kind: GitRepository, name: a}", &files) else {
        return;
    };
    for (name, code) in [
        ("shop/policy.off.yaml", 1),
        ("shop/old/policy.yaml", 1),
        ("shop/new/policy.yaml", 0),
    ] {
        expect(
            repository.plan(&[("shop/policy.yaml", ""), (name, POLICY)]),
            code,
            &[],
        );
    }
}
