//! The public names of a product, from its checkout and from its running programs.

mod console;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Instant;

use perf_e2e::{TIMEOUT, bin, wait_for};
use perf_reference::help::Help;
use perf_reference::{Source, names, without_test_modules};
use serde_json::Value;

use super::installation::{Installation, Release, SHARDS, Shape, curl};
use super::observed::assert_served;
use super::pins;

type Names = BTreeSet<String>;

/// Commands whose JSON is recorded, if the release has them.
const QUERIES: [&str; 11] = [
    "status",
    "version",
    "get gateway",
    "get httproute",
    "revisions",
    "shards",
    "placement",
    "slo",
    "explain http://api.team-b.test:8080/search",
    "check manifests",
    "translate -f manifests",
];

/// Further commands, which need the data of format level 3.
const QUERIES_OF_LEVEL_3: [&str; 7] = [
    "get ingress",
    "get securitypolicy",
    "get rollback",
    "rollout",
    "diff REVISION",
    "rollback REVISION -n early --dry-run",
    "migrate --ingress-class shardway manifests/ingresses.yaml",
];

/// Further commands of the releases with format level 4.
const QUERIES_OF_LEVEL_4: [&str; 2] = ["usage", "plan -f proposed.yaml"];

/// Names that cannot work beside their successors, which a later release has promised too. A condition has only one reason.
const REPLACED: [(&str, &str); 1] = [("reason ScaleInWaits", "reason ScaleInPending")];

/// A route without its backend, and one that is rejected. Without them, the lists of problems would have no keys.
const MISTAKES: &str = "apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-b, name: unresolved}
spec: {parentRefs: [{name: api}], hostnames: [unresolved.test], rules: [{backendRefs: [{name: missing, port: 80}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-b, name: rejected}
spec: {typo: 1}
";

/// A change for `plan`: it takes the policy off a route, by a removed label, and changes its backend.
const PROPOSED: &str = "apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: selected}
spec: {parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /selected}}], backendRefs: [{name: other, port: 80}]}]}
";

/// Panics with the recorded names of a release that today's product lacks.
pub(super) fn assert_none_is_gone(release: Release) {
    let file = release.file("names.txt");
    if let Some(checkout) = release.checkout_to_record() {
        let installation = running(release, checkout.join("target/debug"));
        let mut names = of_checkout(&checkout, &installation.bin);
        // Some keys appear only after the first reports of the shards.
        let began = Instant::now();
        while began.elapsed() < TIMEOUT / 6 {
            assert_served(&installation, &release.recorded(Shape::Single));
        }
        names.extend(of_running(&installation));
        fs::write(
            &file,
            String::from_iter(names.into_iter().map(|name| name + "\n")),
        )
        .unwrap();
    }
    let mut gone = Names::from_iter(fs::read_to_string(file).unwrap().lines().map(str::to_owned));
    let mut today = of_checkout(&todays_checkout(), &bin());
    today.extend(names::of_reasons());
    gone.retain(|name| !today.contains(name) && !is_hidden_alias(name));
    gone.retain(|name| {
        !REPLACED
            .iter()
            .any(|(old, new)| old == name && today.contains(*new))
    });

    let installation = running(release, bin());
    let recorded = release.recorded(Shape::Single);
    std::thread::scope(|scope| {
        let reading = scope.spawn(|| {
            let began = Instant::now();
            // As long as `wait_for`: beside the requests, one reading is slow on a busy machine.
            while !gone.is_empty() && began.elapsed() < 3 * TIMEOUT {
                gone = &gone - &of_running(&installation);
            }
        });
        // A shard reports only the Gateways with requests in its last second, so the requests must not pause for the reading.
        while !reading.is_finished() {
            assert_served(&installation, &recorded);
        }
    });
    drop(installation);
    assert!(
        gone.is_empty(),
        "commit {} offered these names:\n{}",
        release.commit,
        Vec::from_iter(gone).join("\n")
    );
}

/// The fixture, after it has served requests.
fn running(release: Release, bin: PathBuf) -> Installation {
    let mut installation = Installation::unpack(release, Shape::Single, bin);
    installation.write("mistakes.yaml", MISTAKES);
    fs::write(installation.path("proposed.yaml"), PROPOSED).unwrap();
    installation.exports = true;
    installation.start_operators();
    installation.start_shards();
    wait_for("both shards to connect", || {
        let shards = installation.leader_json("/api/v1/shards")?;
        SHARDS
            .iter()
            .all(|shard| shards[shard]["connected"] == true)
            .then_some(())
    });
    assert_served(&installation, &release.recorded(Shape::Single));
    if release.has_level_3() {
        installation.start_console();
    }
    installation
}

fn todays_checkout() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

fn of_checkout(root: &Path, bin: &Path) -> Names {
    let mut all = Names::new();
    let mut commands = Vec::from(["shardway", "operator", "shard-proxy"].map(str::to_owned));
    // No help lists this command.
    commands.extend(
        root.join("operator/src/crds.rs")
            .exists()
            .then(|| "operator crds".to_owned()),
    );
    while let Some(command) = commands.pop() {
        let text = String::from_utf8(run(bin, &format!("{command} --help"), root).stdout).unwrap();
        let help = Help::parse(&command, &text).unwrap();
        commands.extend(help.subcommands());
        all.extend(names::of_help(&help));
    }
    let files = ["api", "operator", "shard-proxy"]
        .into_iter()
        .flat_map(|folder| files_below(root, folder, ".rs"));
    let sources = files
        // The simulation was in this folder up to 0.2.0, but no release has its program.
        .filter(|(path, _)| path.contains("/src/") && !path.starts_with("operator/sim/"))
        .map(|(path, text)| Source::new(&path, &text));
    all.extend(names::of_sources(&without_test_modules(sources.collect())));
    for (path, text) in files_below(root, "helm", ".yaml") {
        if path.contains("/crds/") && text.contains("\n  group: shardway.dev\n") {
            all.extend(names::of_crd(&text).unwrap());
        }
    }
    all.extend(
        names::of_chart(
            &fs::read_to_string(root.join("helm/shardway/values.schema.json")).unwrap(),
        )
        .unwrap(),
    );
    let conditions = fs::read_to_string(root.join("docs/reference/conditions.md"));
    all.extend(names::of_conditions(&conditions.unwrap_or_default()));
    add_of_manual(root, &mut all);
    console::add_of_checkout(root, &mut all);
    all
}

/// Adds the names in tables of the manual that other tests compare with the code.
fn add_of_manual(root: &Path, all: &mut Names) {
    let mut add = |kind: &str, page: &str, heading: &str, selects: fn(&str) -> bool| {
        let text = fs::read_to_string(root.join("docs").join(page)).unwrap_or_default();
        let section = text.lines().skip_while(|line| *line != heading).skip(1);
        for line in section.take_while(|line| !line.starts_with('#')) {
            if let ["", first, second, ..] = Vec::from_iter(line.split('|'))[..]
                && selects(second.trim())
            {
                let names = first.split('`').skip(1).step_by(2);
                all.extend(names.map(|name| format!("{kind} {name}")));
            }
        }
    };
    add(
        "annotation or label",
        "reference/annotations.md",
        "# Annotations and labels",
        |_| true,
    );
    add(
        "ingress annotation",
        "reference/ingress.md",
        "## Annotations",
        |verdict| ["equal", "changed"].contains(&verdict),
    );
    // The releases have this table on the first of these pages.
    for (page, heading) in [
        ("troubleshooting.md", "## Response flags"),
        ("reference/response-flags.md", "# Response flags"),
    ] {
        add("response flag", page, heading, |_| true);
    }
}

/// Whether today's program accepts a flag or a value that its help does not list.
fn is_hidden_alias(name: &str) -> bool {
    let parse = |words: &str| run(&bin(), &format!("{words} --help"), Path::new("."));
    match name.split_once(' ') {
        Some(("value", words)) => parse(words).status.success(),
        Some(("flag", words)) => [words, &format!("{words} 1")]
            .iter()
            .any(|words| parse(words).status.success()),
        _ => false,
    }
}

fn of_running(installation: &Installation) -> Names {
    let mut all = Names::new();
    let operator = installation.operator_admin(0);
    let (mut queries, mut revision) = (Vec::from(QUERIES), 0);
    if installation.release.has_level_3() {
        queries.extend(QUERIES_OF_LEVEL_3);
        revision = pins::first_revision(installation);
        console::add_of_running(installation, revision, &mut all);
    }
    if installation.release.has_level_4() {
        queries.extend(QUERIES_OF_LEVEL_4);
    }
    add_routes("operator", &operator, revision, &mut all);
    for shard in SHARDS {
        add_routes(
            "shard-proxy",
            &installation.shard_admin(shard),
            revision,
            &mut all,
        );
    }
    for query in queries {
        let query = query.replace("REVISION", &revision.to_string());
        let command = format!("shardway --operator {operator} {query} -o json");
        let output = run(&installation.bin, &command, &installation.path(""));
        let name = query
            .split(' ')
            .take(if query.starts_with("get ") { 2 } else { 1 });
        let name = format!("json shardway {} ", Vec::from_iter(name).join(" "));
        add_keys(
            &name,
            &serde_json::from_slice(&output.stdout).unwrap_or_default(),
            &mut all,
        );
    }
    // These show the snapshot in its own types.
    let internal = [
        "json operator /dump ",
        "json shardway translate .snapshot.gateways[].entries[]",
    ];
    all.retain(|name| !internal.iter().any(|start| name.starts_with(start)));
    all
}

/// Requests each route that an admin endpoint lists, and adds it with its JSON keys or its series.
fn add_routes(program: &str, admin: &str, revision: u64, all: &mut Names) {
    let get = |path: &str| curl(&["-f", &format!("http://{admin}{path}")]);
    let list = curl(&[&format!("http://{admin}/unknown")]).unwrap_or_default()
        + &get("/api/v1").unwrap_or_default();
    let routes = list
        .split([' ', ',', '"', '\n', '?', '[', ';'])
        .filter(|word| word.starts_with('/'));
    for route in BTreeSet::from_iter(routes) {
        let path = example_of(route, revision);
        let Some(body) = get(&path) else { continue };
        all.insert(format!("route {program} {route}"));
        add_keys(
            &format!("json {program} {route} "),
            &serde_json::from_str(&body).unwrap_or_default(),
            all,
        );
        if route == "/metrics" {
            body.lines()
                .filter(|line| !line.starts_with('#'))
                .for_each(|line| add_series(program, line, all));
        }
    }
}

/// The path and the query of a request for a route.
fn example_of(route: &str, revision: u64) -> String {
    match route {
        "/api/v1/diff" => format!("{route}?from={revision}"),
        "/api/v1/rollback-plan" | "/api/v1/previous-revision" => {
            format!("{route}?revision={revision}")
        }
        _ => route
            .replace("GROUP/KIND", "gateway.networking.k8s.io/Gateway")
            .replace("KIND", "HTTPRoute")
            .replace("NAMESPACE", "team-b")
            .replace("NAME", "api")
            .replace("PORT", "8080"),
    }
}

fn add_keys(path: &str, value: &Value, all: &mut Names) {
    for item in value.as_array().into_iter().flatten() {
        add_keys(&format!("{path}[]"), item, all);
    }
    for (key, value) in value.as_object().into_iter().flatten() {
        let path = format!("{path}.{key}");
        add_keys(&path, value, all);
        all.insert(path);
    }
}

/// Adds the name and the labels of a sample: `name{label="value"} 1 # exemplar`.
fn add_series(program: &str, line: &str, all: &mut Names) {
    let name = line.split(['{', ' ']).next().unwrap();
    all.insert(format!("series {program} {name}"));
    let labels = line[name.len()..]
        .strip_prefix('{')
        .and_then(|rest| rest.split_once("} "));
    for pair in labels
        .into_iter()
        .flat_map(|(labels, _)| labels.split("\","))
    {
        all.insert(format!(
            "label {program} {name} {}",
            pair.split('=').next().unwrap()
        ));
    }
}

fn run(bin: &Path, line: &str, folder: &Path) -> Output {
    let mut words = line.split(' ');
    let mut command = Command::new(bin.join(words.next().unwrap()));
    // Without a terminal, clap wraps at COLUMNS.
    command
        .args(words)
        .current_dir(folder)
        .env_clear()
        .env("COLUMNS", "10000")
        .output()
        .unwrap()
}

/// The path within the checkout and the text of each file with an ending.
fn files_below(root: &Path, folder: &str, ending: &str) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(root.join(folder)).unwrap().map(Result::unwrap) {
        let path = format!("{folder}/{}", entry.file_name().display());
        // Cargo marks its build folders. Packages of npm can contain Rust too.
        let is_foreign =
            entry.path().join("CACHEDIR.TAG").exists() || entry.file_name() == "node_modules";
        if entry.path().is_dir() && !is_foreign {
            files.extend(files_below(root, &path, ending));
        } else if path.ends_with(ending) {
            files.push((path, fs::read_to_string(entry.path()).unwrap()));
        }
    }
    files
}
