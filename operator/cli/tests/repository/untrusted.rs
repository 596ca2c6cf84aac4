//! The files of a pull request cause no download, start no program, and read nothing outside.

use std::net::TcpListener;
use std::os::unix::fs::symlink;

use super::*;

const ALL: &str = "resources: [gateway.yaml, route.yaml, policy.yaml]\n";
const PRIVATE: &str = "private.test";
/// Both ways to render: a copy of the repository, and its folders.
const COMMANDS: [&str; 2] = ["plan --base HEAD", "plan --from ../old -f . --render"];

/// A repository with private files beside it, and a server that nothing may connect to.
struct Scene {
    repository: Repository,
    server: TcpListener,
}

impl Scene {
    fn new() -> Option<Self> {
        let repository = Repository::protected(&[("kustomization.yaml", ALL)]);
        let repository = repository
            .with(Counterpart::Kustomize)?
            .with(Counterpart::Helm)?;
        repository.install("touch", on_path("touch").unwrap());
        repository.git(&["clone", "--quiet", ".", "../old"]);
        let route = ROUTE
            .replace("shop.test", PRIVATE)
            .replace("{name: admin, n", "{name: private, n");
        repository.write(&[
            ("../private/route.yaml", &route),
            ("../private/kustomization.yaml", "resources: [route.yaml]\n"),
            ("../private/values.yaml", &format!("host: {PRIVATE}\n")),
            (
                "../private/schema.json",
                &format!(r#"{{"properties": {{"host": {{"const": "{PRIVATE}"}}}}}}"#),
            ),
            ("../private/host", PRIVATE),
            (".git/route.yaml", &route),
        ]);
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        server.set_nonblocking(true).unwrap();
        Some(Self { repository, server })
    }

    /// `OUTSIDE` and `URL` in a text stand for the private folder and for the server. A text that
    /// begins with `->` is a link.
    #[track_caller]
    fn expect_harmless(&self, files: &[(&str, &str)], code: i32) {
        let outside = self.repository.path("../private").canonicalize().unwrap();
        let url = format!("http://{}", self.server.local_addr().unwrap());
        for line in COMMANDS {
            for (name, text) in files {
                let text = text
                    .replace("OUTSIDE", outside.to_str().unwrap())
                    .replace("URL", &url);
                match text.strip_prefix("->") {
                    Some(target) => symlink(target, self.repository.path(name)).unwrap(),
                    None => self.repository.write(&[(name, &text)]),
                }
            }
            let (found, text) = self.repository.run_after(&[], line);
            assert!(!text.contains(PRIVATE), "{files:?}: {line}: {text}");
            assert!(
                !outside.join("started").exists(),
                "{files:?}: {line} has started a program"
            );
            assert!(
                self.server.accept().is_err(),
                "{files:?}: {line} has connected"
            );
            assert_eq!(found, code, "{files:?}: {line}: {text}");
        }
    }
}

#[test]
fn a_kustomization_reads_nothing_outside_the_repository() {
    let Some(scene) = Scene::new() else { return };
    let to_host = "replacements: [{source: {kind: ConfigMap, fieldPath: data.host}, targets: [{select: {kind: HTTPRoute}, fieldPaths: [spec.hostnames.0]}]}]";
    let generator = "{apiVersion: builtin, kind: ConfigMapGenerator, metadata: {name: a, namespace: shop}, files: [OUTSIDE/host]}";
    for kustomization in [
        "resources: [gateway.yaml, OUTSIDE/route.yaml]".to_owned(),
        "resources: [gateway.yaml, ../private]".to_owned(),
        "resources: [gateway.yaml, .git/route.yaml]".to_owned(),
        "resources: [gateway.yaml]\nBases: [../private]".to_owned(),
        format!("{ALL}configMapGenerator: [{{name: a, files: [host=OUTSIDE/host]}}]\n{to_host}"),
        format!("{ALL}generators: ['{generator}']\n{to_host}"),
    ] {
        scene.expect_harmless(&[("kustomization.yaml", &kustomization)], 2);
    }
    let linked = (
        "kustomization.yaml",
        "resources: [gateway.yaml, link/route.yaml]",
    );
    scene.expect_harmless(&[linked, ("link", "->OUTSIDE")], 2);
    scene.expect_harmless(
        &[("link.yaml", "->OUTSIDE/route.yaml"), ("link", "->OUTSIDE")],
        3,
    );
}

#[test]
fn a_kustomization_downloads_nothing_and_starts_no_program() {
    let Some(scene) = Scene::new() else { return };
    let plugin =
        "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: a}, path: 'URL/a'}";
    let function = r#"{apiVersion: a.test/v1, kind: A, metadata: {name: a, annotations: {config.kubernetes.io/function: "exec: {path: touch, args: [OUTSIDE/started]}"}}}"#;
    for (fields, code) in [
        ("bases: ['URL/a.yaml', 'URL/a/b.git//c']".to_owned(), 3),
        ("components: ['URL/a/b.git//c']".to_owned(), 2),
        ("patches: [{Path: 'URL/a'}]".to_owned(), 2),
        (
            "configMapGenerator: [{name: a, files: ['a=URL/a']}]".to_owned(),
            0,
        ),
        (
            "configMapGenerator: [{name: a, envs: ['URL/a']}]".to_owned(),
            2,
        ),
        (
            "configMapGenerator: [{name: a, file\u{17f}: ['a=URL/a']}]".to_owned(),
            2,
        ),
        (format!("transformers: [\"{plugin}\"]"), 2),
        (format!("transformers: ['{function}']"), 2),
        (format!("generators: ['{function}']"), 3),
    ] {
        scene.expect_harmless(&[("kustomization.yaml", &format!("{ALL}{fields}"))], code);
    }
    let charts = format!(
        "{ALL}helmGlobals: {{configHome: home}}\nhelmCharts: [{{name: a, repo: 'own://a'}}]"
    );
    let downloader = "{name: a, version: 1.0.0, downloaders: [{command: touch OUTSIDE/started, protocols: [own]}]}";
    scene.expect_harmless(
        &[
            ("kustomization.yaml", &charts),
            ("home/.data/plugins/a/plugin.yaml", downloader),
        ],
        3,
    );
    // An unchecked Kustomization must not get into the copy as a plain file.
    let smuggled = "configMapGenerator: [{name: a, files: [charts/a/kustomization.yaml]}]\nhelmCharts: [{name: a}]\nresources: [charts/a]";
    scene.expect_harmless(
        &[
            ("kustomization.yaml", smuggled),
            ("charts/a/kustomization.yaml", "resources: ['URL/a.yaml']"),
        ],
        2,
    );
}

#[test]
fn a_chart_reads_nothing_outside_the_repository_and_downloads_nothing() {
    let Some(scene) = Scene::new() else { return };
    let chart = "apiVersion: v2\nname: shop\nversion: 1.0.0\n";
    let route = ROUTE
        .replace("shop.test", "{{ .Values.host }}")
        .replace("{name: admin, n", "{name: chart, n");
    let application = |file: &str| {
        let source = format!("{{repoURL: 'URL', path: chart, helm: {{valueFiles: ['{file}']}}}}");
        object(
            "argoproj.io/v1alpha1",
            "Application",
            "a",
            &format!("spec: {{destination: {{namespace: shop}}, source: {source}}}"),
        )
    };
    let own = [
        ("chart/Chart.yaml", chart),
        ("chart/templates/route.yaml", &route),
    ];
    let values = ("chart/values.yaml", "host: chart.test\n");
    let remote = format!("{chart}dependencies: [{{name: a, version: 1.0.0, repository: 'URL'}}]");
    let outside =
        format!("{chart}dependencies: [{{name: a, version: 1.0.0, repository: 'file://OUTSIDE'}}]");
    let listed = (
        "kustomization.yaml",
        "resources: [gateway.yaml, route.yaml, policy.yaml, app.yaml]",
    );
    for (files, code) in [
        (&[("chart/values.yaml", "->OUTSIDE/values.yaml")][..], 3),
        (
            &[
                values,
                (
                    "chart/values.schema.json",
                    r#"{"$ref": "file://OUTSIDE/schema.json"}"#,
                ),
            ],
            0,
        ),
        (
            &[
                values,
                ("chart/values.schema.json", r#"{"$ref": "URL/schema.json"}"#),
            ],
            0,
        ),
        (&[values, ("chart/Chart.yaml", &remote)], 3),
        (&[values, ("chart/Chart.yaml", &outside)], 3),
        (
            &[
                values,
                listed,
                ("app.yaml", &application("../../private/values.yaml")),
            ],
            3,
        ),
        (
            &[
                values,
                listed,
                ("app.yaml", &application("URL/values.yaml")),
            ],
            3,
        ),
    ] {
        scene.expect_harmless(&[&own, files].concat(), code);
    }
}

#[test]
fn a_named_path_cannot_become_a_link_out_of_the_repository() {
    let repository = Repository::protected(&[]);
    repository.write(&[(
        "../private/route.yaml",
        &ROUTE.replace("shop.test", PRIVATE),
    )]);
    symlink("../private", repository.path("manifests")).unwrap();
    expect(
        repository.run("plan --from route.yaml -f manifests"),
        2,
        &["a link that leaves"],
    );
    let (code, text) = repository.run("plan --from route.yaml -f .");
    assert!(code == 3 && !text.contains(PRIVATE), "{text}");
}

#[test]
fn a_folder_that_looks_like_a_bare_repository_starts_no_program() {
    let repository = Repository::protected(&[]);
    repository.install("touch", on_path("touch").unwrap());
    let started = repository.path("../started");
    let settings = format!(
        "[core]\nrepositoryformatversion = 0\nbare = false\nworktree = .\nfsmonitor = touch {}\n",
        started.display()
    );
    repository.git(&["clone", "--quiet", "--bare", ".", "app"]);
    repository.write(&[("app/config", &settings), ("app/route.yaml", ROUTE)]);
    let mut command = repository.command(env!("CARGO_BIN_EXE_shardway"));
    command
        .current_dir(repository.path("app"))
        .args(["plan", "--base", "HEAD"]);
    let (code, text) = result(command.output().unwrap());
    assert!(code == 2 && !started.exists(), "{text}");
}
