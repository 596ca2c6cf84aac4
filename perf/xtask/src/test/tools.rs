//! Installs the programs and files of other projects that tests use. A test whose tool is missing reports that it is skipped.

use std::path::PathBuf;
use std::process::Command;

use perf_testing::Counterpart;

use crate::workspace::{root, target};
use crate::{cache, npm, page, setup};

/// The folder of the scripts that test policies with other programs.
pub(super) const SCRIPTS: &str = "perf/e2e/counterparts";

/// Go modules whose example manifests tests read.
const EXAMPLE_MODULES: &[&str] = &[
    "sigs.k8s.io/gateway-api@v1.7.0",
    "sigs.k8s.io/gateway-api/conformance@v1.6.3",
    "sigs.k8s.io/gateway-api/conformance@v1.7.0",
    "github.com/envoyproxy/gateway@v1.9.1",
];

/// The environment variable and the path of each installed tool.
pub(super) type Variables = Vec<(&'static str, PathBuf)>;

/// Installs what the unit and socket tests need.
pub(super) fn for_unit_tests() -> Variables {
    // For tests with their own network or file system.
    let packages = [
        ("iproute2", "/usr/bin/ip"),
        ("e2fsprogs", "/sbin/mkfs.ext4"),
    ];
    if setup::is_root()
        && let Err(error) = setup::packages(&packages)
    {
        println!("xtask: {error}");
    }
    download_examples();
    if !perf_conda::is_available() {
        return Vec::new();
    }
    let tools = [
        (perf_testing::KUBECTL_FILE, perf_conda::KUBECTL, "kubectl"),
        (perf_testing::ETCD_FILE, perf_conda::OLD_ETCD, "etcd"),
        (
            perf_testing::OAUTH2_PROXY_FILE,
            perf_conda::OAUTH2_PROXY,
            "oauth2-proxy",
        ),
    ];
    installed(tools.map(|(variable, packages, program)| {
        let bin = packages.install(&cache::tools());
        (
            variable,
            bin.map(|bin| bin.join(program))
                .map_err(|error| error.to_string()),
        )
    }))
}

/// Installs the browser and the other counterparts of the tests with real processes.
pub(super) fn counterparts() -> Variables {
    let results = [
        (Counterpart::Chromium, setup::chromium()),
        (Counterpart::Nginx, setup::program("nginx", "nginx-light")),
        (Counterpart::Envoy, setup::envoy(&cache::tools())),
        (Counterpart::NodeModules, node_modules()),
        (Counterpart::Page, page::install()),
    ];
    installed(results.map(|(counterpart, result)| (counterpart.variable(), result)))
}

/// Installs the packages of the [`SCRIPTS`] below the target folder, unless they are there.
pub(super) fn node_modules() -> Result<PathBuf, String> {
    npm::install(&root().join(SCRIPTS), &target().join("tools/counterparts"))
}

/// Keeps the installed tools, and prints the errors of the others.
fn installed(
    results: impl IntoIterator<Item = (&'static str, Result<PathBuf, String>)>,
) -> Variables {
    let installed = results.into_iter().filter_map(|(variable, result)| {
        let path = result.inspect_err(|error| println!("xtask: cannot set {variable}: {error}"));
        Some((variable, path.ok()?))
    });
    installed.collect()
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
