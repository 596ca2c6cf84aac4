//! Runs the guides exactly as they are written: all blocks of type `sh` in one shell, in an empty directory.
//!
//! Each line of a block of type `text` must be in the output of the commands since the last such block, or in that of `shardway up`.
//! A block of type `yaml` whose first line is a comment with a file name is saved under that name. Each task begins with [`START_OF_TASKS`].

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// `shardway up` runs in the background, as in another terminal. `expect` waits for a text. The programs end with the shell.
const PRELUDE: &str = r#"
set -e
touch .up
exec 3>&2 >> .output 2>&1
trap 'code=$?; [ $code = 0 ] || cat .output .up >&3; [ -z "$(jobs -p)" ] || kill $(jobs -p); wait; exit $code' EXIT
expect() {
  for _ in $(seq 600); do
    if grep -qF -- "$1" .output .up; then return; fi
    sleep 0.1
  done
  echo "the output lacks: $1"
  return 1
}
next_step() { : > .output; }
"#;

const START_OF_TASKS: &str = "docs/tasks/README.md";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

fn script(page: &str) -> String {
    let mut script = PRELUDE.to_owned();
    for block in page.split("```").skip(1).step_by(2) {
        let (language, text) = block.split_once('\n').unwrap();
        let file = text.lines().next().and_then(|line| line.strip_prefix("# "));
        if let Some(file) =
            file.filter(|file| language == "yaml" && file.ends_with(".yaml") && !file.contains(' '))
        {
            let _ = writeln!(script, "cat > {file} <<'END_OF_FILE'\n{text}END_OF_FILE");
        }
        for line in text.lines() {
            let _ = match language {
                "sh" if line.starts_with("shardway up") => {
                    writeln!(script, "{line} > .up 2>&1 &\nexpect 'up: ready'")
                }
                "sh" => writeln!(script, "{line}"),
                "text" => writeln!(script, "expect '{}'", line.replace('\'', r"'\''")),
                _ => Ok(()),
            };
        }
        if language == "text" {
            script.push_str("next_step\n");
        }
    }
    script
}

fn run(page: &str) {
    let directory = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(root().join("api"), directory.path().join("api")).unwrap();
    let start = page.starts_with("docs/tasks/").then_some(START_OF_TASKS);
    let pages = start.into_iter().chain([page]);
    let script = script(&String::from_iter(
        pages.map(|page| fs::read_to_string(root().join(page)).unwrap()),
    ));
    let mut path = format!(
        "{}:{}",
        perf_e2e::bin().display(),
        std::env::var("PATH").unwrap()
    );
    // These pages begin with `go install`, which would need the network.
    if script.contains("shardway-waf") || script.contains("hello-processor") {
        let Some(processors) = perf_testing::Counterpart::Processors.find() else {
            return;
        };
        path = format!("{}:{path}", processors.display());
    }
    if script.contains("--http3-only") {
        let Some(curl) = perf_testing::Counterpart::Http3Curl.find() else {
            return;
        };
        path = format!("{}:{path}", curl.parent().unwrap().display());
    }
    let output = Command::new("bash")
        .args(["-c", &script])
        .current_dir(&directory)
        .env("PATH", path)
        .envs(perf_e2e::LONG_TIMEOUTS)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{page}:\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

/// Defines a test for each page, so that the pages run in parallel, and `PAGES` with their paths.
macro_rules! guides {
    ($($test:ident: $page:literal,)*) => {
        const PAGES: &[&str] = &[$($page),*];
        $(
            #[test]
            fn $test() {
                run($page);
            }
        )*
    };
}

// The commands of the other pages need a cluster or Prometheus, and their tests are there.
guides! {
    the_readme_works: "README.md",
    the_page_on_up_works: "docs/up.md",
    the_page_on_ingresses_works: "docs/ingress.md",
    the_page_on_envoy_gateway_works: "docs/envoy-gateway.md",
    the_page_on_troubleshooting_works: "docs/troubleshooting.md",
    the_page_on_the_command_line_works: "docs/reference/cli.md",
    the_page_on_a_shared_gateway_works: "docs/shared-gateway.md",
    the_page_on_the_shared_address_works: "docs/shared-address.md",
    the_quickstart_works: "api/examples/quickstart/README.md",
    the_sharded_quickstart_works: "api/examples/quickstart-shared/README.md",
    the_first_tenant_works: "api/examples/first-tenant/README.md",
    the_move_from_ingress_works: "api/examples/from-ingress/README.md",
    the_example_of_processors_works: "api/examples/processors/README.md",
    task_api_keys: "docs/tasks/api-keys.md",
    task_backend_tls: "docs/tasks/backend-tls.md",
    task_basic_auth: "docs/tasks/basic-auth.md",
    task_cells: "docs/tasks/cells.md",
    task_circuit_breaker: "docs/tasks/circuit-breaker.md",
    task_client_certificates: "docs/tasks/client-certificates.md",
    task_client_ip: "docs/tasks/client-ip.md",
    task_cors: "docs/tasks/cors.md",
    task_error_pages: "docs/tasks/error-pages.md",
    task_external_auth: "docs/tasks/external-auth.md",
    task_external_backend: "docs/tasks/external-backend.md",
    task_external_processor: "docs/tasks/external-processor.md",
    task_find_the_cause: "docs/tasks/find-the-cause.md",
    task_grpc: "docs/tasks/grpc.md",
    task_headers: "docs/tasks/headers.md",
    task_http3: "docs/tasks/http3.md",
    task_https: "docs/tasks/https.md",
    task_ip_allowlist: "docs/tasks/ip-allowlist.md",
    task_jwt: "docs/tasks/jwt.md",
    task_maintenance: "docs/tasks/maintenance.md",
    task_mirroring: "docs/tasks/mirroring.md",
    task_other_namespace: "docs/tasks/other-namespace.md",
    task_platform_policies: "docs/tasks/platform-policies.md",
    task_pools: "docs/tasks/pools.md",
    task_publish: "docs/tasks/publish.md",
    task_rate_limit: "docs/tasks/rate-limit.md",
    task_redirects: "docs/tasks/redirects.md",
    task_single_sign_on: "docs/tasks/single-sign-on.md",
    task_staged_rollout: "docs/tasks/staged-rollout.md",
    task_sticky_sessions: "docs/tasks/sticky-sessions.md",
    task_tcp: "docs/tasks/tcp.md",
    task_team_access: "docs/tasks/team-access.md",
    task_timeouts: "docs/tasks/timeouts.md",
    task_traffic_splitting: "docs/tasks/traffic-splitting.md",
    task_undo: "docs/tasks/undo.md",
    task_waf: "docs/tasks/waf.md",
}

fn names_in(folder: &str) -> impl Iterator<Item = String> {
    let entries = fs::read_dir(root().join(folder)).unwrap();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap())
}

/// `examples.rs` runs those whose commands are in a table.
#[test]
fn each_example_has_a_test() {
    let tables = include_str!("examples.rs");
    for name in names_in("api/examples") {
        let page = format!("api/examples/{name}/README.md");
        let is_example = root().join("api/examples").join(&name).is_dir();
        let is_started = ["start", "start_at_with_flags"]
            .iter()
            .any(|start| tables.contains(&format!("Up::{start}({name:?}")));
        let has_test = PAGES.contains(&page.as_str()) || is_started;
        assert!(!is_example || has_test, "add {page} to the guides");
    }
}

#[test]
fn each_page_with_commands_has_a_test() {
    for folder in ["docs", "docs/reference", "docs/tasks"] {
        for name in names_in(folder).filter(|name| name.ends_with(".md")) {
            let page = format!("{folder}/{name}");
            let text = fs::read_to_string(root().join(&page)).unwrap();
            assert!(
                !text.contains("```sh\n")
                    || PAGES.contains(&page.as_str())
                    || page == START_OF_TASKS,
                "add {page} to the guides"
            );
        }
    }
}
