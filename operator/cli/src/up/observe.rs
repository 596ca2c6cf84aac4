//! `--observe`: Prometheus, an OpenTelemetry Collector and the dashboards, with light traffic.
//!
//! ```text
//!   operator, shards <--scrapes-- Prometheus <--queries-- the page with the dashboards
//!                    ---OTLP----> collector --> traces.json, logs.json, and its own /metrics
//! ```

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::Context;
use api_monitoring::{DASHBOARDS, rules};
use serde_json::{Value, json};
use tokio::net::TcpStream;

use super::child::Child;
use super::logs::Logs;
use super::supervise::{self, Supervised};
use super::{READY_TIMEOUT, print_line};

/// Time between two rounds of the example requests.
const TRAFFIC_EVERY: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
#[group(id = "observers")]
pub(super) struct Options {
    /// Also run Prometheus, an OpenTelemetry Collector and the dashboards, and repeat the example requests
    #[arg(long, env = "SHARDWAY_OBSERVE", hide = true)]
    observe: bool,
    /// Folder in which `cargo xtask observe` has installed these programs
    #[arg(long, env = "SHARDWAY_OBSERVE_TOOLS", hide = true)]
    tools: Option<PathBuf>,
    /// Divides the windows of the rules
    #[arg(
        long,
        env = "SHARDWAY_OBSERVE_SPEEDUP",
        hide = true,
        default_value_t = 1
    )]
    speedup: u32,
}

/// The running programs, with their ports on 127.0.0.1.
pub(super) struct Observers {
    data: PathBuf,
    prometheus: u16,
    /// OTLP and `/metrics`.
    collector: Option<[u16; 2]>,
    page: Option<u16>,
}

impl Observers {
    /// Starts the installed programs, and waits until they listen. `None` without `--observe`.
    pub(super) async fn start(
        options: &Options,
        data: &Path,
        logs: &Logs,
    ) -> anyhow::Result<Option<Self>> {
        if !options.observe {
            return Ok(None);
        }
        let tools = options
            .tools
            .as_ref()
            .context("use `cargo xtask observe`, which installs the programs")?;
        std::fs::create_dir_all(data.join("observe"))?;
        // Held until all are found, so that they differ.
        let sockets = [(); 4].map(|()| TcpListener::bind("127.0.0.1:0"));
        let [prometheus, otlp, metrics, page] =
            sockets.map(|socket| Ok::<_, std::io::Error>(socket?.local_addr()?.port()));
        let observers = Self {
            data: data.to_owned(),
            prometheus: prometheus?,
            collector: tools.join("otelcol").exists().then_some([otlp?, metrics?]),
            page: tools.join("page/bundle/page.js").exists().then_some(page?),
        };
        let mut programs = vec![(
            "prometheus",
            observers.prometheus,
            observers.prometheus(tools, options.speedup)?,
        )];
        if let Some(ports) = observers.collector {
            programs.push(("collector", ports[0], observers.collector(tools, ports)?));
        }
        if let Some(port) = observers.page {
            programs.push(("page", port, observers.page(tools, port)?));
        }
        for (name, port, command) in programs {
            Supervised::new(name, command, logs).start();
            let listens = async {
                while TcpStream::connect(("127.0.0.1", port)).await.is_err() {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            };
            tokio::time::timeout(READY_TIMEOUT, listens)
                .await
                .with_context(|| format!("start {name}; see {}/{name}.log", data.display()))?;
        }
        Ok(Some(observers))
    }

    /// The variables that make operator and shards export everything to the collector.
    pub(super) fn variables(&self) -> Vec<(&'static str, String)> {
        let Some([otlp, _]) = self.collector else {
            return Vec::new();
        };
        vec![
            (
                "OTEL_EXPORTER_OTLP_ENDPOINT",
                format!("http://127.0.0.1:{otlp}"),
            ),
            ("OTEL_LOGS_EXPORTER", "otlp".into()),
            ("OTEL_METRIC_EXPORT_INTERVAL", "5000".into()),
            ("SHARDWAY_TRACE_PERCENT", "100".into()),
        ]
    }

    /// Prints the addresses. From now on, it repeats the requests, and follows the admin ports of shards, which change with a restart.
    pub(super) fn attach(self, operator: SocketAddr, curls: Vec<String>) -> anyhow::Result<()> {
        let mut targets = self.targets(operator);
        self.write("targets.json", &targets)?;
        print_line(&format!("Prometheus: http://127.0.0.1:{}", self.prometheus));
        if let Some([otlp, metrics]) = self.collector {
            print_line(&format!("collector, OTLP: 127.0.0.1:{otlp}"));
            print_line(&format!(
                "collector, metrics: http://127.0.0.1:{metrics}/metrics"
            ));
            print_line(&format!(
                "collector, spans and access log: {}",
                self.path("{traces,logs}.json").display()
            ));
        }
        match self.page {
            Some(port) => print_line(&format!("dashboards: http://127.0.0.1:{port}")),
            None => print_line("dashboards for Grafana: helm/shardway/monitoring/grafana"),
        }
        let curls = curls.iter().filter(|command| command.starts_with("curl "));
        let script = String::from_iter(curls.map(|curl| format!("{curl} --max-time 2\n")));
        tokio::spawn(async move {
            loop {
                let mut requests = Command::new("sh");
                requests.args(["-c", &script]).stdin(Stdio::null());
                requests.stdout(Stdio::null()).stderr(Stdio::null());
                if let Ok(mut requests) = Child::spawn(&mut requests) {
                    let _ = requests.wait().await;
                }
                tokio::time::sleep(TRAFFIC_EVERY).await;
                let current = self.targets(operator);
                if current != targets && self.write("targets.json", &current).is_ok() {
                    targets = current;
                }
            }
        });
        Ok(())
    }

    fn targets(&self, operator: SocketAddr) -> Value {
        let shards = supervise::names("shard-").into_iter().filter_map(|name| {
            Some((
                std::fs::read_to_string(self.data.join(&name).join("admin.addr")).ok()?,
                name,
            ))
        });
        let all = shards.chain([(operator.to_string(), "operator-0".to_owned())]);
        all.map(|(address, name)| json!({"targets": [address], "labels": {"instance": name}}))
            .collect()
    }

    fn prometheus(&self, tools: &Path, speedup: u32) -> anyhow::Result<Command> {
        self.write("rules.yaml", &rules::file(speedup))?;
        self.write("targets.json", &"[]")?;
        let config = json!({
            "global": {"scrape_interval": if speedup > 1 { "500ms" } else { "1s" }},
            "rule_files": ["rules.yaml"],
            "scrape_configs": [{"job_name": "shardway", "file_sd_configs": [{"files": ["targets.json"]}]}],
        });
        let mut command = ending_with_parent(&tools.join("prometheus"));
        command
            .arg("--config.file")
            .arg(self.write("prometheus.yaml", &config)?)
            .arg("--web.local-assets")
            .arg(tools.join("usr/share/prometheus/web"))
            .arg("--storage.tsdb.path")
            .arg(self.path("tsdb"))
            .arg(format!(
                "--web.listen-address=127.0.0.1:{}",
                self.prometheus
            ))
            .args([
                "--storage.tsdb.retention.time=1d",
                "--enable-feature=exemplar-storage",
            ]);
        Ok(command)
    }

    fn collector(&self, tools: &Path, [otlp, metrics]: [u16; 2]) -> anyhow::Result<Command> {
        let file = |name| json!({"path": self.path(name), "rotation": {"max_megabytes": 10, "max_backups": 1}});
        let to = |exporter| json!({"receivers": ["otlp"], "exporters": [exporter]});
        let config = json!({
            "receivers": {"otlp": {"protocols": {"grpc": {"endpoint": format!("127.0.0.1:{otlp}")}}}},
            "exporters": {
                "prometheus": {"endpoint": format!("127.0.0.1:{metrics}")},
                "file/traces": file("traces.json"),
                "file/logs": file("logs.json"),
            },
            "service": {
                "pipelines": {"metrics": to("prometheus"), "traces": to("file/traces"), "logs": to("file/logs")},
                "telemetry": {"metrics": {"level": "none"}},
            },
        });
        let mut command = ending_with_parent(&tools.join("otelcol"));
        command
            .arg("--config")
            .arg(self.write("collector.yaml", &config)?);
        Ok(command)
    }

    fn page(&self, tools: &Path, port: u16) -> anyhow::Result<Command> {
        let dashboards = json!(DASHBOARDS.map(|dashboard| dashboard.perses()));
        let mut command = ending_with_parent(Path::new("node"));
        command
            .arg(tools.join("page/serve.js"))
            .args([port.to_string(), self.prometheus.to_string()])
            .arg(self.write("dashboards.json", &dashboards)?);
        Ok(command)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.data.join("observe").join(name)
    }

    fn write(&self, name: &str, content: &impl ToString) -> anyhow::Result<PathBuf> {
        let path = self.path(name);
        std::fs::write(&path, content.to_string())
            .with_context(|| format!("write {}", path.display()))?;
        Ok(path)
    }
}

fn ending_with_parent(program: &Path) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).arg(program);
    command
}
