//! Builds the programs of a cluster and the conformance suites from Go modules. `tools/*/go.mod` and `go.sum` pin their versions and
//! checksums. A module is built again only if these files or the build flags change. Kubernetes and Helm come from conda-forge if possible.

mod packaged;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};
use perf_conda::Packages;
use sha2::{Digest, Sha256};

pub use self::packaged::{helm_4, old_etcd};
use crate::Cluster;
use crate::progress::Progress;
use crate::run::output;
use crate::suite::Suite;

/// A Go module that pins the versions of external programs.
struct Module {
    name: &'static str,
    /// Names and contents of the module's files.
    files: &'static [(&'static str, &'static str)],
    /// Names of programs, and their Go packages.
    programs: &'static [(&'static str, &'static str)],
    /// Names of test binaries, and their Go packages.
    tests: &'static [(&'static str, &'static str)],
    /// Additional linker flags.
    link: &'static str,
    /// The conformance suite in this module.
    suite: Option<Suite>,
    /// Additional compiler flags.
    compile: &'static [&'static str],
    /// The packages of conda-forge that have the same programs.
    packages: Option<Packages>,
}

/// The name of the module of Kubernetes.
const KUBERNETES: &str = "kubernetes";

/// The usual values of a module's fields.
const PLAIN: Module = Module {
    name: "",
    files: &[],
    programs: &[],
    tests: &[],
    link: "",
    suite: None,
    compile: UNOPTIMISED_CLIENT,
    packages: None,
};

/// For programs that use the Kubernetes client little. Its packages are most of their code, and compile much faster without optimisation.
const UNOPTIMISED_CLIENT: &[&str] = &[
    "-gcflags=k8s.io/...=-dwarf=false -N -l",
    "-gcflags=sigs.k8s.io/...=-dwarf=false -N -l",
];
/// The flags of `perf/tests/neighbours`. Modules with its versions of Go and of the Kubernetes client then share the compiled packages.
const AS_NEIGHBOURS: &[&str] = &["-gcflags=all=-N -l -dwarf=false"];
/// `go test` would otherwise analyse all dependencies first.
const TEST_PROGRAM: &[&str] = &["test", "-c", "-vet=off"];

macro_rules! module_files {
    ($name:literal, $($file:literal),+) => {
        &[$(($file, include_str!(concat!("../tools/", $name, "/", $file)))),+]
    };
}

const MODULES: &[Module] = &[
    Module {
        name: "pause",
        files: module_files!("pause", "go.mod", "main.go"),
        programs: &[("pause", ".")],
        ..PLAIN
    },
    Module {
        name: "etcd",
        files: module_files!("etcd", "go.mod", "go.sum"),
        programs: &[("etcd", "go.etcd.io/etcd/server/v3")],
        ..PLAIN
    },
    Module {
        name: KUBERNETES,
        files: module_files!("kubernetes", "go.mod", "go.sum"),
        programs: &[
            ("kube-apiserver", "k8s.io/kubernetes/cmd/kube-apiserver"),
            (
                "kube-controller-manager",
                "k8s.io/kubernetes/cmd/kube-controller-manager",
            ),
            ("kube-scheduler", "k8s.io/kubernetes/cmd/kube-scheduler"),
            ("kubelet", "k8s.io/kubernetes/cmd/kubelet"),
            ("kube-proxy", "k8s.io/kubernetes/cmd/kube-proxy"),
            ("kubectl", "k8s.io/kubernetes/cmd/kubectl"),
        ],
        link: "-X k8s.io/component-base/version.gitVersion=v1.36.3 -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=36",
        compile: &[],
        packages: Some(perf_conda::KUBERNETES),
        ..PLAIN
    },
    Module {
        name: "gateway",
        files: module_files!("gateway", "go.mod", "go.sum", "suite.go"),
        programs: &[(
            "echo-basic",
            "sigs.k8s.io/gateway-api/conformance/echo-basic",
        )],
        suite: Some(Suite::V1_6_3),
        ..PLAIN
    },
    Module {
        name: "coredns",
        files: module_files!("coredns", "go.mod", "go.sum", "main.go"),
        programs: &[("coredns", ".")],
        ..PLAIN
    },
    Module {
        name: "helm",
        files: module_files!("helm", "go.mod", "go.sum"),
        programs: &[("helm", "helm.sh/helm/v3/cmd/helm")],
        compile: &[],
        packages: Some(perf_conda::HELM),
        ..PLAIN
    },
];

/// Only several nodes need it. The neighbours pin it.
const NETWORK_POLICIES: Module = Module {
    name: "kube-network-policies",
    files: &[
        (
            "go.mod",
            include_str!("../../neighbours/tools/kube-network-policies/go.mod"),
        ),
        (
            "go.sum",
            include_str!("../../neighbours/tools/kube-network-policies/go.sum"),
        ),
    ],
    programs: &[(
        "kube-network-policies",
        "sigs.k8s.io/kube-network-policies/cmd",
    )],
    compile: AS_NEIGHBOURS,
    ..PLAIN
};

/// Only `cargo xtask bench gateways` needs it. All of it is optimised, because it is measured.
const ENVOY_GATEWAY: Module = Module {
    name: "envoy-gateway",
    files: module_files!("envoy-gateway", "go.mod", "go.sum"),
    programs: &[(
        "envoy-gateway",
        "github.com/envoyproxy/gateway/cmd/envoy-gateway",
    )],
    compile: &[],
    ..PLAIN
};

/// A cluster runs without it.
const SUITE_V1_6_3: Module = Module {
    name: "gateway-suite",
    files: module_files!("gateway", "go.mod", "go.sum", "suite.go"),
    tests: &[(
        Suite::V1_6_3.program(),
        "sigs.k8s.io/gateway-api/conformance",
    )],
    ..PLAIN
};

/// Only the CRDs and the names of the images.
const MANIFESTS_V1_7_0: Module = Module {
    name: "gateway-v1.7.0-manifests",
    files: module_files!(
        "gateway-v1.7.0",
        "go.mod",
        "go.sum",
        "suite.go",
        "images/go.mod"
    ),
    suite: Some(Suite::V1_7_0),
    ..PLAIN
};

/// Only the CRDs, the admission policies and the names of the images.
const MANIFESTS_V1_7_1: Module = Module {
    name: "gateway-v1.7.1-manifests",
    files: module_files!("gateway-v1.7.1", "go.mod", "go.sum"),
    suite: Some(Suite::V1_7_1),
    ..PLAIN
};

/// Only built for its conformance run, because it needs newer versions of Go and of the Kubernetes client.
const SUITE_V1_7_0: Module = Module {
    name: "gateway-v1.7.0",
    tests: &[(
        Suite::V1_7_0.program(),
        "sigs.k8s.io/gateway-api/conformance",
    )],
    suite: None,
    compile: AS_NEIGHBOURS,
    ..MANIFESTS_V1_7_0
};

/// Packages that the suite v1.7.0 imports from a module that is not published. They are those of v1.6.3.
const IMAGE_PACKAGES: [&str; 3] = ["grpcechoserver", "udpechoserver", "tcpserver"];

/// Copies the CRDs of a conformance suite, and lists its images.
pub(crate) fn fetch_manifests(
    cluster: &Cluster,
    suite: Suite,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    match suite {
        // Each cluster has them.
        Suite::V1_6_3 => Ok(()),
        Suite::V1_7_0 => MANIFESTS_V1_7_0.build_if_outdated(cluster, progress),
        Suite::V1_7_1 => MANIFESTS_V1_7_1.build_if_outdated(cluster, progress),
    }
}

/// Builds a conformance suite if it is missing or outdated.
///
/// # Errors
/// As for [`build`].
pub(crate) fn build_suite(
    cluster: &Cluster,
    suite: Suite,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    match suite {
        Suite::V1_6_3 => SUITE_V1_6_3.build_if_outdated(cluster, progress),
        Suite::V1_7_0 | Suite::V1_7_1 => {
            copy_image_packages(cluster)?;
            SUITE_V1_7_0.build_if_outdated(cluster, progress)
        }
    }
}

/// Program of our own conformance tests.
pub(crate) const OUR_SUITE: &str = "conformance-ours.test";

/// Builds our own conformance tests and their authorizer from `folder`.
pub(crate) fn build_our_suite(cluster: &Cluster, folder: &Path) -> anyhow::Result<()> {
    for (kind, program, package) in [
        (TEST_PROGRAM, OUR_SUITE, "."),
        (&["build"], "authorizer", "./authorizer"),
    ] {
        output(
            go(folder)
                .args(kind)
                .args(UNOPTIMISED_CLIENT)
                .args(["-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o"])
                .arg(cluster.bin().join(program))
                .arg(package),
        )?;
    }
    Ok(())
}

fn copy_image_packages(cluster: &Cluster) -> anyhow::Result<()> {
    let build = cluster.home().join("build");
    let from = module_folder(
        &build.join("gateway"),
        "sigs.k8s.io/gateway-api/conformance",
    )?;
    for package in IMAGE_PACKAGES {
        let package = format!("echo-basic/{package}");
        let to = build.join("gateway-v1.7.0/images").join(&package);
        fs::create_dir_all(&to)?;
        for entry in fs::read_dir(from.join(&package))?.flatten() {
            let is_test = entry.file_name().to_string_lossy().ends_with("_test.go");
            if entry.path().is_file() && !is_test {
                fs::write(to.join(entry.file_name()), fs::read(entry.path())?)?;
            }
        }
    }
    Ok(())
}

/// Provides the programs of a cluster that are missing or outdated.
///
/// # Errors
/// Returns an error if Go is missing or too old, or if a build fails.
pub(crate) fn build(cluster: &Cluster, progress: &mut Progress) -> anyhow::Result<()> {
    let mut modules = MODULES.iter();
    modules.try_for_each(|module| module.provide(cluster, progress))
}

/// Builds the enforcer of NetworkPolicies if it is missing or outdated.
pub(crate) fn build_network_policies(
    cluster: &Cluster,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    NETWORK_POLICIES.build_if_outdated(cluster, progress)
}

/// Provides the programs of a cluster with one node, and the default conformance suite. Does not need root.
///
/// # Errors
/// Returns an error if Go is missing or too old, or if a build fails.
pub fn build_for_one_node(cluster: &Cluster) -> anyhow::Result<()> {
    let mut progress = Progress::new();
    let _lock = cluster.lock()?;
    build(cluster, &mut progress)?;
    build_suite(cluster, Suite::default(), &mut progress)
}

/// Provides the programs of a cluster, the default conformance suite, and our own suite in `ours`. Does not need root.
///
/// # Errors
/// Returns an error if Go is missing or too old, or if a build fails.
pub fn build_all(cluster: &Cluster, ours: &Path) -> anyhow::Result<()> {
    build_for_one_node(cluster)?;
    let mut progress = Progress::new();
    let _lock = cluster.lock()?;
    build_network_policies(cluster, &mut progress)?;
    build_our_suite(cluster, ours)?;
    progress.done("built our conformance tests");
    Ok(())
}

/// Provides only Helm, if it is missing or outdated, and returns its path. Does not need root.
///
/// # Errors
/// Returns an error if Go is missing or too old, or if the build fails.
pub fn helm(cluster: &Cluster) -> anyhow::Result<PathBuf> {
    let mut modules = MODULES.iter().filter(|module| module.name == "helm");
    modules.try_for_each(|module| module.provide(cluster, &mut Progress::new()))?;
    Ok(cluster.bin().join("helm"))
}

/// Builds Envoy Gateway if it is missing or outdated. Returns its program, and the folder of its source, which has its chart.
///
/// # Errors
/// Returns an error if Go is missing or too old, or if the build fails.
pub fn envoy_gateway(cluster: &Cluster) -> anyhow::Result<(PathBuf, PathBuf)> {
    ENVOY_GATEWAY.build_if_outdated(cluster, &mut Progress::new())?;
    let folder = cluster.home().join("build").join(ENVOY_GATEWAY.name);
    let source = module_folder(&folder, "github.com/envoyproxy/gateway")?;
    Ok((cluster.bin().join(ENVOY_GATEWAY.name), source))
}

impl Module {
    fn build_if_outdated(&self, cluster: &Cluster, progress: &mut Progress) -> anyhow::Result<()> {
        let stamp = self.stamp(cluster);
        let hash = self.hash();
        if fs::read_to_string(&stamp).is_ok_and(|built| built == hash) && self.is_built(cluster) {
            return Ok(());
        }
        output(Command::new("go").arg("version"))
            .context("programs of the cluster are built from source; install Go 1.21 or newer")?;
        progress.note(&format!(
            "building {} (the first build takes minutes)",
            self.name
        ));
        // After an interrupted build, the stamp must not exist.
        let _ = fs::remove_file(&stamp);
        self.build(cluster)
            .with_context(|| format!("build {}", self.name))?;
        fs::write(&stamp, hash)?;
        progress.done(&format!("built {}", self.name));
        Ok(())
    }

    /// Takes the programs from conda-forge if it has them, and builds them otherwise.
    fn provide(&self, cluster: &Cluster, progress: &mut Progress) -> anyhow::Result<()> {
        match packaged::packages_for(self)? {
            Some(packages) => packaged::link(cluster, self, packages, progress),
            None => self.build_if_outdated(cluster, progress),
        }
    }

    /// The file that identifies the origin of the module's programs.
    fn stamp(&self, cluster: &Cluster) -> PathBuf {
        cluster.bin().join(format!(".{}", self.name))
    }

    /// Hash of the module's files and build flags.
    fn hash(&self) -> String {
        let mut hash = Sha256::new();
        let mut add = |text: &str| {
            hash.update(text.len().to_be_bytes());
            hash.update(text);
        };
        for (name, content) in self.files.iter().chain(self.programs).chain(self.tests) {
            add(name);
            add(content);
        }
        add(self.link);
        add(&self.compile.join(" "));
        hash.finalize()
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect()
    }

    fn is_built(&self, cluster: &Cluster) -> bool {
        self.programs
            .iter()
            .chain(self.tests)
            .all(|(program, _)| cluster.bin().join(program).exists())
            && self.suite.is_none_or(|suite| suite.crds(cluster).exists())
    }

    fn build(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let folder = cluster.home().join("build").join(self.name);
        fs::create_dir_all(&folder)?;
        fs::create_dir_all(cluster.bin())?;
        for (name, content) in self.files {
            let file = folder.join(name);
            fs::create_dir_all(file.parent().unwrap_or(&folder))?;
            fs::write(file, content)?;
        }
        let link = format!("-s -w {}", self.link);
        for (kind, programs) in [
            (&["build"] as &[&str], self.programs),
            (TEST_PROGRAM, self.tests),
        ] {
            for (program, package) in programs {
                let new = folder.join(format!("{program}.new"));
                let mut go = go(&folder);
                go.args(kind)
                    .args(self.compile)
                    .args(["-trimpath", "-ldflags", &link, "-o"])
                    .arg(&new)
                    .arg(package);
                output(&mut go)?;
                // A running program keeps its old file.
                fs::rename(&new, cluster.bin().join(program))?;
            }
        }
        if let Some(suite) = self.suite {
            copy_manifests(cluster, &folder, suite)?;
        }
        Ok(())
    }
}

/// Copies the Gateway API's CRDs, and writes a list of the images in the suite's manifests.
fn copy_manifests(cluster: &Cluster, folder: &Path, suite: Suite) -> anyhow::Result<()> {
    let crds = suite.crds(cluster);
    let _ = fs::remove_dir_all(&crds);
    for channel in ["standard", "experimental"] {
        let from = module_folder(folder, "sigs.k8s.io/gateway-api")?
            .join("config/crd")
            .join(channel);
        let to = crds.join(channel);
        fs::create_dir_all(&to)?;
        for entry in fs::read_dir(&from)
            .with_context(|| format!("read {}", from.display()))?
            .flatten()
        {
            let path = entry.path();
            // `kubectl apply -f FOLDER` fails for files that are not objects.
            let is_object = path
                .extension()
                .is_some_and(|extension| extension == "yaml")
                && entry.file_name() != "kustomization.yaml";
            if is_object {
                fs::write(to.join(entry.file_name()), fs::read(path)?)?;
            }
        }
    }
    let mut images = Vec::new();
    collect_images(
        &module_folder(folder, "sigs.k8s.io/gateway-api/conformance")?,
        &mut images,
    );
    images.sort();
    images.dedup();
    if images.is_empty() {
        bail!("found no image in the suite's manifests");
    }
    fs::write(suite.images(cluster), images.join("\n") + "\n")?;
    Ok(())
}

fn collect_images(folder: &Path, images: &mut Vec<String>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            collect_images(&path, images);
        } else if path
            .extension()
            .is_some_and(|extension| extension == "yaml")
        {
            let text = fs::read_to_string(&path).unwrap_or_default();
            images.extend(text.lines().filter_map(image_of).map(str::to_owned));
        }
    }
}

/// The name of the image in a line of a manifest.
fn image_of(line: &str) -> Option<&str> {
    let line = line.trim_start().trim_start_matches("- ");
    let name = line
        .strip_prefix("image:")?
        .trim()
        .trim_matches(['"', '\'']);
    (!name.is_empty()).then_some(name)
}

fn module_folder(folder: &Path, module: &str) -> anyhow::Result<PathBuf> {
    output(go(folder).args(["mod", "download", module]))?;
    let mut go = go(folder);
    go.args(["list", "-m", "-f", "{{.Dir}}", module]);
    Ok(output(&mut go)?.trim().into())
}

/// The command `go` with a low priority, because a build uses all processors for minutes.
fn go(folder: &Path) -> Command {
    let more = std::env::var("GOFLAGS").unwrap_or_default();
    let mut go = Command::new("nice");
    go.args(["-n", "10", "go"])
        .current_dir(folder)
        .env("CGO_ENABLED", "0")
        .env("GOWORK", "off")
        // The compiler then spends less time on garbage.
        .env("GOGC", "400")
        // A module can need a newer version, which is then downloaded.
        .env("GOTOOLCHAIN", "auto")
        // The linker drops debug information, so the compiler need not generate it.
        .env(
            "GOFLAGS",
            format!("{more} -mod=readonly -gcflags=all=-dwarf=false").trim(),
        );
    go
}

#[cfg(test)]
mod tests;
