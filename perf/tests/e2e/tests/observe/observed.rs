//! `up --observe`, with the windows of the rules divided by 60.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use perf_e2e::{Up, wait_at_most, wait_for};
use serde_json::Value;

const ALERT_TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) struct Observed {
    up: Up,
    api: String,
    /// The number of the operator and the shards.
    targets: usize,
}

impl Deref for Observed {
    type Target = Up;

    fn deref(&self) -> &Up {
        &self.up
    }
}

impl Observed {
    pub(crate) fn start() -> Self {
        Self::start_with(None, &[])
    }

    pub(crate) fn start_with(data: Option<PathBuf>, variables: &[(&'static str, &str)]) -> Self {
        Self::start_with_flags(data, variables, &[])
    }

    pub(crate) fn start_with_flags(
        data: Option<PathBuf>,
        variables: &[(&'static str, &str)],
        flags: &'static [&'static str],
    ) -> Self {
        let defaults = [
            ("SHARDWAY_OBSERVE", "true"),
            ("SHARDWAY_OBSERVE_SPEEDUP", "60"),
            // Some alerts need a rollout that continues without a shard.
            ("SHARDWAY_PREPARE_DEADLINE_MS", "500"),
        ];
        let variables = defaults.iter().chain(variables);
        let up = Up::start_at_with_flags(
            "quickstart",
            data,
            variables
                .map(|(name, value)| (*name, (*value).to_owned()))
                .collect(),
            flags,
        );
        let targets = 1 + up.children("--target-address").len();
        let (address, port, _) = up.binding("team-b", "api", 8080);
        let observed = Self {
            up,
            api: format!("http://{address}:{port}"),
            targets,
        };
        observed.wait_for_data(&format!(
            "count(up == 1) == {targets} and on () shardway:objective:ratio and on () absent(ALERTS{{alertname!='ShardwayDiskFull'}})",
        ));
        observed
    }

    /// The address that `up` has printed for a program.
    pub(crate) fn printed(&self, name: &str) -> String {
        self.wait_for_line(&format!("up: {name}: "))
            .rsplit(' ')
            .next()
            .unwrap()
            .to_owned()
    }

    /// Sends requests to team-b. The path can contain the ranges of curl.
    pub(crate) fn request(&self, path: &str, options: &str) -> String {
        self.shell(&format!(
            "curl -s -m 10 -H 'Host: api.team-b.test' {options} '{}{path}'",
            self.api
        ))
    }

    /// Changes a route of team-b, and waits for the commit.
    pub(crate) fn change(&self) {
        let last = || {
            self.shardway(&["revisions", "--last", "1000"])
                .unwrap()
                .lines()
                .count()
        };
        let before = last();
        self.edit("team-b.yaml", |text| text.replace("/search", "/searchx"));
        wait_for("the revision", || (last() > before).then_some(()));
    }

    /// Sends a signal to the programs whose command line contains a text.
    pub(crate) fn signal(&self, signal: &str, program: &str) {
        let pids = self.children(program);
        assert!(!pids.is_empty(), "{program}");
        for pid in pids {
            self.shell(&format!("kill -{signal} {pid}"));
        }
    }

    /// `data` of a response of Prometheus' API.
    pub(crate) fn prometheus(&self, endpoint: &str, query: &str) -> Value {
        let output = Command::new("curl")
            .args([
                "-s",
                "--data-urlencode",
                &format!("query={query}"),
                &format!("{}/api/v1/{endpoint}", self.printed("Prometheus")),
            ])
            .output()
            .unwrap();
        let mut response: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        assert_ne!(response["status"], "error", "{query}: {response}");
        response["data"].take()
    }

    pub(crate) fn has_data(&self, query: &str) -> bool {
        self.prometheus("query", query)["result"]
            .as_array()
            .is_some_and(|series| series.iter().any(|series| series["value"][1] != "NaN"))
    }

    pub(crate) fn wait_for_data(&self, query: &str) {
        self.wait_during(query, || {});
    }

    fn wait_during(&self, query: &str, fault: impl Fn()) {
        wait_at_most(ALERT_TIMEOUT, query, || {
            fault();
            std::thread::park_timeout(Duration::from_millis(100));
            self.has_data(query).then_some(())
        });
    }

    /// Waits for an alert, then runs the diagnosis of its runbook. Returns the output.
    pub(crate) fn fires(&self, alert: &str) -> String {
        self.fires_during(alert, || {})
    }

    /// As [`Observed::fires`], for a fault that must be repeated.
    pub(crate) fn fires_during(&self, alert: &str, fault: impl Fn()) -> String {
        let began = Instant::now();
        self.wait_during(
            &format!(r#"ALERTS{{alertname="{alert}", alertstate="firing"}}"#),
            fault,
        );
        eprintln!("  {alert} fires after {:.1?}", began.elapsed());
        for query in runbook(alert, "promql") {
            assert!(self.has_data(&query), "{alert}: {query}");
        }
        self.run_commands(alert, "shardway")
    }

    /// Runs the commands of a runbook that call a program. The cluster's tests run those with kubectl.
    pub(crate) fn run_commands(&self, alert: &str, program: &str) -> String {
        let commands = runbook(alert, "sh")
            .into_iter()
            .filter(|command| command.starts_with(program))
            .map(|command| match command.as_str() {
                // It exits with 1 if it finds a problem. It must not fail for another reason.
                "shardway status" => {
                    r#"text=$(shardway status 2>&1) || echo "$text" | grep -q '^error: found [0-9]* problem' && echo "$text""#.to_owned()
                }
                _ => command,
            });
        let data = self.data.display();
        commands.map(|command| self.shell(&format!("export PATH=$SHARDWAY_BIN_DIR:$PATH SHARDWAY_DATA={data}; cd {data}/tls; {command}"))).collect()
    }

    /// Except for that about the disk, because the disk of this machine can really be full.
    pub(crate) fn all_resolve(&self) {
        let began = Instant::now();
        self.wait_for_data(&format!(
            "count(up == 1) == {} and on () absent(ALERTS{{alertname!='ShardwayDiskFull'}})",
            self.targets
        ));
        eprintln!("  no alert after {:.1?}", began.elapsed());
    }

    pub(crate) fn expect_no_burn(&self) {
        assert!(self.has_data("sum(shardway_proxy_request_faults_total) <= 1"));
        assert!(
            !self.has_data(r#"count_over_time(ALERTS{alertname="ShardwayErrorBudgetBurn"}[1h])"#)
        );
    }
}

/// The lines in the code blocks of a language.
fn runbook(alert: &str, language: &str) -> Vec<String> {
    let page = std::fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../../runbooks/{alert}.md")),
    )
    .unwrap();
    let blocks = page
        .split("```")
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    blocks
        .flat_map(str::lines)
        .map(|line| line.replace("$GATEWAY", "team-b/api"))
        .collect()
}
