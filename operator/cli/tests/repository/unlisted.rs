//! Manifests that no Kustomization lists.

use super::rendering::CHART;
use super::unrelated::flux;
use super::*;

const UNAPPLIED: &str = "no deployer or script applies these manifests";
const SOURCE: &str = "sourceRef: {kind: GitRepository, name: own}";

/// Flux applies the Gateway in `apps/shop`, but not the route beside it.
fn repository(files: &[(&str, &str)]) -> Option<Repository> {
    let own = [
        ("cluster/shop.yaml", &*flux("apps/shop", SOURCE)),
        (
            "apps/shop/kustomization.yaml",
            "resources: [gateway.yaml]\n",
        ),
        ("apps/shop/gateway.yaml", GATEWAY),
        ("apps/shop/route.yaml", ROUTE),
    ];
    Repository::new(&[&own, files].concat()).with(Counterpart::Kustomize)
}

#[test]
fn a_manifest_that_nothing_applies_can_be_edited() {
    let broken = [("old/kustomization.yaml", "resources: [missing.yaml]\n")];
    let Some(repository) = repository(&broken) else {
        return;
    };
    let edited = ROUTE.replace("shop.test", "new.test");
    for name in ["apps/shop/route.yaml", "apps/shop/next/route.yaml"] {
        let changes = [(name, &*edited)];
        let result = repository.plan_ignoring_unrelated(&changes);
        expect(result, 0, &[UNAPPLIED, name]);
        expect(repository.plan(&changes), 3, &[name]);
    }
    for name in [".deploy/route.yaml", "apps/shop/.next/route.yaml"] {
        let result = repository.plan_ignoring_unrelated(&[(name, &edited)]);
        expect(result, 3, &[name]);
    }
}

#[test]
fn an_unlisted_manifest_is_not_known_if_anything_may_apply_it() {
    let root = flux("root", SOURCE).replace("./root", "./");
    let inner = flux("apps/shop/inner", SOURCE);
    let spec = "spec: {resources: [{spec: {path: '<< inputs.path >>', sourceRef: {name: own}}}]}";
    let set = object("sets.test/v1", "ResourceSet", "a", spec);
    let cases: [&[(&str, &str)]; 9] = [
        &[("cluster/set.yaml", &set)],
        &[("up.sh", "kubectl apply -f apps/shop/route.yaml\n")],
        &[(
            "Taskfile.yaml",
            "tasks: {up: 'kubectl apply -f apps/{{.APP}}/route.yaml'}\n",
        )],
        &[(
            ".github/workflows/up.yml",
            "run: kubectl apply -R -f apps\n",
        )],
        &[("cluster/root.yaml", &root)],
        &[(
            "edge/kustomization.yaml",
            "resources: ['https://git.test/own//apps/shop']\n",
        )],
        &[(
            "edge/kustomization.yaml",
            "later: [../apps/shop/route.yaml]\n",
        )],
        &[
            (
                "edge/kustomization.yaml",
                "resources: [inner.yaml, missing.yaml]\n",
            ),
            ("edge/inner.yaml", &inner),
            ("apps/shop/inner/kustomization.yaml", "resources: []\n"),
        ],
        &[("apps/shop/Chart.yaml", CHART)],
    ];
    for files in cases {
        let Some(repository) = repository(files) else {
            return;
        };
        let edited = [(
            "apps/shop/route.yaml",
            &*ROUTE.replace("shop.test", "new.test"),
        )];
        let (code, text) = repository.plan_ignoring_unrelated(&edited);
        assert!(code == 3 && !text.contains(UNAPPLIED), "{files:?}: {text}");
    }
}
