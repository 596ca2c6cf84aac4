//! Installs the programs and files of other projects that tests use. A test whose tool is missing reports that it is skipped.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use perf_testing::Counterpart;

use crate::workspace::{root, target};
use crate::{cache, npm, page, setup};

/// The folder of the scripts that test policies with other programs.
pub(super) const SCRIPTS: &str = "perf/tests/e2e/counterparts";

/// Go modules whose example manifests tests read.
const EXAMPLE_MODULES: &[&str] = &[
    "sigs.k8s.io/gateway-api@v1.7.0",
    "sigs.k8s.io/gateway-api/conformance@v1.6.3",
    "sigs.k8s.io/gateway-api/conformance@v1.7.0",
    "github.com/envoyproxy/gateway@v1.9.1",
];

/// For each tool, the environment variable with its path, or with the reason why it is missing.
pub(super) type Variables = Vec<(String, OsString)>;

/// The tests for which tools are installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ToolsFor {
    UnitTests,
    FirstTier,
    AllTests,
}

/// A tool that cannot be installed is no error here, because only its tests are skipped.
pub(super) fn install(tests: ToolsFor) -> Variables {
    let mut variables = for_unit_tests();
    match tests {
        ToolsFor::UnitTests => {}
        ToolsFor::FirstTier => variables.extend(for_main_paths()),
        ToolsFor::AllTests => {
            variables.extend(for_main_paths());
            variables.extend(for_other_processes());
            variables.extend(headless_shell());
        }
    }
    variables
}

fn for_unit_tests() -> Variables {
    // For tests with their own network or file system, and for those of `plan` in a pull request.
    let packages = [
        ("git", "/usr/bin/git"),
        ("jq", "/usr/bin/jq"),
        ("iproute2", "/usr/bin/ip"),
        ("e2fsprogs", "/sbin/mkfs.ext4"),
    ];
    if setup::is_root()
        && let Err(error) = setup::packages(&packages)
    {
        println!("xtask: {error}");
    }
    download_examples();
    let tools = [
        (Counterpart::Kubectl, perf_conda::KUBECTL, "kubectl"),
        (Counterpart::Kustomize, perf_conda::KUSTOMIZE, "kustomize"),
        (Counterpart::Helm, perf_conda::HELM, "helm"),
        (Counterpart::Etcd, perf_conda::OLD_ETCD, "etcd"),
        (
            Counterpart::Oauth2Proxy,
            perf_conda::OAUTH2_PROXY,
            "oauth2-proxy",
        ),
    ];
    let from_conda = tools.map(|(counterpart, packages, program)| {
        (counterpart, setup::from_conda(packages, program))
    });
    let curl = (Counterpart::Http3Curl, setup::http3_curl(&cache::tools()));
    variables(from_conda.into_iter().chain([curl]))
}

fn for_main_paths() -> Variables {
    variables([(Counterpart::Page, page::install())])
}

fn for_other_processes() -> Variables {
    let results = [
        (Counterpart::Chromium, setup::chromium()),
        (Counterpart::Nginx, setup::program("nginx", "nginx-light")),
        (
            Counterpart::Envoy,
            setup::envoy(&cache::tools(), &setup::ENVOY),
        ),
        (Counterpart::NodeModules, node_modules()),
        (Counterpart::Processors, crate::go::example_processors()),
    ];
    variables(results)
}

/// Chromium without windows and settings, in which the console's tests need less CPU. They use the
/// complete browser if the user has named one, or if the shell cannot be installed.
fn headless_shell() -> Option<(String, OsString)> {
    const SHELL: &str = "chromium-headless-shell";
    if std::env::var_os(Counterpart::Chromium.variable()).is_some() {
        return None;
    }
    let path = setup::program(SHELL, SHELL)
        .inspect_err(|_| {
            println!("xtask: no {SHELL}; the console's tests use the complete browser");
        })
        .ok()?;
    Some(("SHARDWAY_HEADLESS_SHELL".to_owned(), path.into()))
}

/// Installs the packages of the [`SCRIPTS`] below the target folder, unless they are there.
pub(super) fn node_modules() -> Result<PathBuf, String> {
    npm::install(&root().join(SCRIPTS), &target().join("tools/counterparts"))
}

fn variables(
    results: impl IntoIterator<Item = (Counterpart, Result<PathBuf, String>)>,
) -> Variables {
    let variables = results
        .into_iter()
        .map(|(counterpart, result)| match result {
            Ok(path) => (counterpart.variable().to_owned(), path.into()),
            Err(error) => {
                println!("xtask: cannot set {}: {error}", counterpart.variable());
                // The list of skipped tests has one line for each.
                let line = error.lines().next().unwrap_or_default();
                (counterpart.error_variable(), line.into())
            }
        });
    variables.collect()
}

/// Fills Go's module cache.
fn download_examples() {
    let Some(cache) = perf_testing::go_module_cache() else {
        return;
    };
    let is_missing = |module: &str| !cache.join(module).is_dir();
    for module in EXAMPLE_MODULES.iter().filter(|module| is_missing(module)) {
        let output = Command::new("go")
            .args(["mod", "download", module])
            // Go unpacks a module before it complains that the module needs a newer Go. Tests only read manifests.
            .env("GOTOOLCHAIN", "local")
            .env("GOFLAGS", "-mod=mod")
            .current_dir(std::env::temp_dir())
            .output();
        if is_missing(module) {
            let error = output.map(|output| output.stderr).unwrap_or_default();
            let error = String::from_utf8_lossy(&error);
            println!("xtask: cannot download the Go module {module}: {error}");
        }
    }
}
