//! `cargo xtask suites`: builds, installs and starts the suites that test a shard through its sockets.

use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use crate::bench::envoy_flag;
use crate::workspace::{build_packages, link_programs, root, run, target};
use crate::{build, cache, machine, node, setup};

struct Suite {
    name: &'static str,
    tests: &'static str,
    /// Flags if all suites run.
    flags: &'static [&'static str],
}

const SUITES: &[Suite] = &[
    suite("requests", "malformed requests, next to other proxies"),
    suite("h2spec", "HTTP/2 and HPACK"),
    suite("grpc", "interoperability tests of gRPC"),
    Suite {
        flags: &["--link"],
        ..suite("grpc", "the same over a link with delay")
    },
    suite("autobahn", "WebSockets, next to direct connections"),
    suite("curl", "each version of HTTP"),
    suite("http3", "HTTP/3 with curl, quic-go and Chromium"),
    suite("applications", "real programs, next to direct connections"),
    Suite {
        flags: &["--link"],
        ..suite("applications", "the same over a link with delay")
    },
    suite("ingress", "the behavioural scenarios of ingress-nginx"),
    suite("providers", "logins with Keycloak and Dex"),
    suite(
        "processors",
        "external processors and a firewall, next to Envoy",
    ),
    suite("tls", "sslyze: versions, cipher suites, vulnerabilities"),
    suite("slow", "slowhttptest: slow clients"),
    Suite {
        flags: &["--minutes", "1"],
        ..suite("bodies", "large bodies in both directions")
    },
];

const fn suite(name: &'static str, tests: &'static str) -> Suite {
    Suite {
        name,
        tests,
        flags: &[],
    }
}

/// The name of each suite, with its flags for a run of all suites.
pub(crate) fn names_and_flags() -> impl Iterator<Item = (&'static str, &'static [&'static str])> {
    SUITES.iter().map(|suite| (suite.name, suite.flags))
}

/// The error says what this machine lacks for a suite.
pub(crate) fn require(name: &str) -> Result<(), String> {
    require_programs(name)?;
    setup::require_unless_root(|| install_packages(name))
}

fn install_packages(name: &str) -> Result<(), String> {
    const OPENSSL: (&str, &str) = ("openssl", "/usr/bin/openssl");
    const VENV: (&str, &str) = ("python3-venv", "/usr/share/doc/python3-venv");
    let packages: &[(&str, &str)] = match name {
        "applications" => {
            setup::chromium()?;
            &[
                ("git", "/usr/bin/git"),
                ("default-jdk-headless", "/usr/bin/javac"),
                ("maven", "mvn"),
                ("curl", "/usr/bin/curl"),
                ("nginx-light", "/usr/sbin/nginx"),
                ("postgresql", "/usr/bin/pg_ctlcluster"),
                OPENSSL,
                VENV,
            ]
        }
        "autobahn" | "grpc" => &[OPENSSL],
        "http3" => {
            setup::chromium()?;
            &[OPENSSL]
        }
        "ingress" => &[("curl", "/usr/bin/curl"), OPENSSL],
        "providers" => &[
            ("default-jdk-headless", "/usr/bin/javac"),
            ("maven", "mvn"),
            OPENSSL,
        ],
        "curl" | "processors" => &[("curl", "/usr/bin/curl"), OPENSSL],
        "requests" => &[
            ("nginx-light", "/usr/sbin/nginx"),
            ("haproxy", "/usr/sbin/haproxy"),
        ],
        "slow" => &[("slowhttptest", "/usr/bin/slowhttptest"), OPENSSL],
        "tls" => &[VENV, OPENSSL],
        _ => &[],
    };
    setup::packages(packages)
}

/// Checks for the programs that this command does not install.
fn require_programs(name: &str) -> Result<(), &'static str> {
    match name {
        "applications" => machine::conda().and_then(|()| node::require()),
        "grpc" | "h2spec" | "http3" | "processors" | "providers" => machine::go(),
        "autobahn" if own_python2().is_none() => machine::conda()
            .map_err(|_| "install micromamba on amd64, or set SHARDWAY_PYTHON2 to a Python 2.7"),
        _ => Ok(()),
    }
}

/// Runs the suite that the first argument names. Without arguments, runs all and prints a table.
pub(crate) fn start(arguments: Vec<OsString>) -> Result<(), String> {
    setup::build_tools()?;
    let Some(name) = arguments.first() else {
        return run_all();
    };
    let name = name.to_string_lossy();
    let flags = install(&name)?;
    let mut command = command(&name)?;
    command.args(&arguments[1..]).args(flags);
    Err(format!("start the suite {name}: {}", command.exec()))
}

/// Builds the programs, and returns their folder. The operator only configures the shard, so it needs no optimisation.
fn programs() -> Result<PathBuf, String> {
    let optimised = build_packages(&["perf-bench", "perf-load"], build::COUNTED)?;
    let programs = [
        build::programs()?.join("operator"),
        build::shard()?,
        optimised.join("shardway-bench"),
        optimised.join("echo-backend"),
    ];
    link_programs("suites/programs", &programs)
}

/// Builds what a suite needs, and returns its command without flags.
fn command(name: &str) -> Result<Command, String> {
    let script = match name {
        "ingress" => "perf/bench/ingress/scenarios.py",
        "providers" => "perf/bench/providers/providers.py",
        _ => {
            let mut command = Command::new(programs()?.join("shardway-bench"));
            command.current_dir(root()).args(["suites", name]);
            return Ok(command);
        }
    };
    // These suites measure nothing, so they need no optimised build.
    let mut command = Command::new("python3");
    command
        .current_dir(root())
        .args(["-B", script, "--programs"])
        .arg(build::programs()?);
    Ok(command)
}

/// Runs all suites. Their output goes to files.
fn run_all() -> Result<(), String> {
    let logs = target().join("suites/log");
    fs::create_dir_all(&logs).map_err(|error| format!("create {}: {error}", logs.display()))?;
    let mut table = String::from("| suite | tests | result | seconds |\n|---|---|---|---|\n");
    let mut failed = Vec::new();
    for Suite { name, tests, flags } in SUITES {
        eprintln!("xtask: {name}");
        let log = logs.join(format!("{name}{}.log", flags.concat()));
        let began = Instant::now();
        if let Err(reason) = require_programs(name) {
            table += &format!("| {name} | {tests} | skipped: {reason} | 0 |\n");
            continue;
        }
        let result = install(name).and_then(|installed| {
            let mut command = command(name)?;
            command.args(*flags).args(installed);
            run_logged(command, &log)
        });
        let text = match result {
            Ok(summary) => summary,
            Err(error) => {
                failed.push(*name);
                format!("FAILED: {error}")
            }
        };
        let seconds = began.elapsed().as_secs();
        table += &format!("| {name} | {tests} | {text} | {seconds} |\n");
    }
    println!("\n{table}");
    match failed.is_empty() {
        true => Ok(()),
        false => Err(format!("failed suites: {}", failed.join(", "))),
    }
}

/// Returns the last line of the output.
fn run_logged(mut command: Command, log: &Path) -> Result<String, String> {
    let failed = |error: std::io::Error| format!("write {}: {error}", log.display());
    let file = File::create(log).map_err(failed)?;
    command
        .stdout(file.try_clone().map_err(failed)?)
        .stderr(file);
    let status = command.status();
    let text = fs::read_to_string(log).map_err(failed)?;
    let last = text.lines().last().unwrap_or_default().to_owned();
    match status.is_ok_and(|status| status.success()) {
        true => Ok(last),
        false => Err(format!("{last}; see {}", log.display())),
    }
}

/// Installs what a suite needs, and returns the flags with the installed programs.
fn install(name: &str) -> Result<Vec<OsString>, String> {
    require_programs(name)?;
    install_packages(name)?;
    Ok(match name {
        "applications" => applications()?,
        "autobahn" => autobahn()?,
        "grpc" => {
            let module = "google.golang.org/grpc/interop";
            let packages = ["client", "server"].map(|name| format!("{module}/{name}"));
            vec!["--programs".into(), go("grpc-interop", &packages)?.into()]
        }
        "h2spec" => {
            let package = "github.com/summerwind/h2spec/cmd/h2spec".to_owned();
            let program = go("h2spec", &[package])?.join("h2spec");
            vec!["--program".into(), program.into()]
        }
        "http3" => {
            let curl = ["--curl".into(), setup::http3_curl(&cache::tools())?.into()];
            let chromium = ["--chromium".into(), setup::chromium()?.into()];
            [curl, chromium, crate::go::quic_go_flag()?].concat()
        }
        "providers" => {
            let folder = target().join("suites/providers");
            let mut script = Command::new("bash");
            script
                .arg(root().join("perf/bench/providers/install.sh"))
                .arg(&folder);
            run(script)?;
            vec!["--folder".into(), folder.into()]
        }
        "processors" => crate::go::processor_flags()?,
        "requests" => envoy_flag(),
        "tls" => vec!["--program".into(), sslyze()?.into()],
        _ => Vec::new(),
    })
}

/// Builds programs of the Go module in `perf/bench/FOLDER`, and returns their folder.
fn go(folder: &str, packages: &[String]) -> Result<PathBuf, String> {
    let programs = target().join("suites").join(folder);
    crate::go::build(&format!("perf/bench/{folder}"), packages, &programs)?;
    Ok(programs)
}

/// Installs the servers and clients in `perf/bench/applications`.
fn applications() -> Result<Vec<OsString>, String> {
    let folder = target().join("suites/applications");
    fs::create_dir_all(&folder).map_err(|error| format!("create {}: {error}", folder.display()))?;
    let install = |packages: perf_conda::Packages| {
        let programs = packages.install(&folder.join("conda"));
        programs.map_err(|error| error.to_string())
    };
    let mut script = Command::new("bash");
    script
        .arg(root().join("perf/bench/applications/install.sh"))
        .arg(setup::chromium()?)
        .arg(install(perf_conda::DOTNET)?.with_file_name("lib/dotnet"))
        .current_dir(&folder);
    run(script)?;
    let seaweedfs = install(perf_conda::SEAWEEDFS)?.join("weed");
    Ok(vec![
        "--folder".into(),
        folder.into(),
        "--seaweedfs".into(),
        seaweedfs.into(),
    ])
}

/// Installs sslyze in a virtual environment, and returns its program.
fn sslyze() -> Result<PathBuf, String> {
    let folder = target().join("suites/sslyze");
    let program = folder.join("bin/sslyze");
    if !program.exists() {
        let mut venv = Command::new("/usr/bin/python3");
        venv.args(["-m", "venv"]).arg(&folder);
        run(venv)?;
        let mut pip = Command::new(folder.join("bin/pip"));
        pip.args(["install", "--quiet", "--requirement"])
            .arg(root().join("perf/bench/sslyze.txt"));
        run(pip)?;
    }
    Ok(program)
}

/// The Python 2.7 that the user has named, or else the machine's if it starts.
fn own_python2() -> Option<OsString> {
    std::env::var_os("SHARDWAY_PYTHON2").or_else(|| {
        let output = Command::new("python2.7").arg("--version").output().ok()?;
        output.status.success().then(|| "python2.7".into())
    })
}

/// Installs Autobahn, and Python 2.7 if the machine has none.
fn autobahn() -> Result<Vec<OsString>, String> {
    let python = match own_python2() {
        Some(python) => python,
        None => perf_conda::PYTHON_2
            .install(&target().join("suites/conda"))
            .map_err(|error| error.to_string())?
            .join("python2.7")
            .into(),
    };
    let packages = target().join("suites/autobahn");
    if !packages.join("bin/wstest").exists() {
        let mut pip = Command::new(&python);
        pip.args(["-m", "pip", "install", "--quiet", "--target"])
            .arg(&packages)
            .arg("--requirement")
            .arg(root().join("perf/bench/autobahn.txt"));
        run(pip)?;
        // The package `zope` has no such file, which Python 2.7 needs.
        let file = packages.join("zope/__init__.py");
        fs::write(&file, "").map_err(|error| format!("write {}: {error}", file.display()))?;
    }
    Ok(vec![
        "--python".into(),
        python,
        "--packages".into(),
        packages.into(),
    ])
}
