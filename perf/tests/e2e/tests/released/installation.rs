//! Operators, shards and backends at the addresses of a fixture. Operators and shards get only flags that all releases have.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use api_snapshot::Level;
use perf_e2e::{wait_at_most, wait_for};
use serde_json::Value;
use tempfile::TempDir;

pub(super) const SHARDS: [usize; 2] = [0, 1];

/// A released commit.
#[derive(Clone, Copy)]
pub(super) struct Release {
    pub(super) commit: &'static str,
    /// Its version in the changelog.
    pub(super) version: Option<&'static str>,
    /// The highest format level that it reads.
    pub(super) level: Level,
    /// The second byte of its loopback addresses. Other tests have numbers below 200.
    pub(super) range: u8,
    /// Whether today's shards serve from its shards' copies.
    pub(super) has_usable_copies: bool,
}

/// The number of operators.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Shape {
    Single = 1,
    Group = 3,
}

impl Release {
    /// Whether it has policies for requests, Ingresses, Rollbacks, backups and the console.
    pub(super) fn has_level_3(self) -> bool {
        self.level >= Level(3)
    }

    /// Whether it has the objects of `level-4.yaml`, and stored usage.
    pub(super) fn has_level_4(self) -> bool {
        self.level >= Level(4)
    }

    pub(super) fn file(self, name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("released")
            .join(self.commit)
            .join(name)
    }

    pub(super) fn fixture(self, shape: Shape, extension: &str) -> PathBuf {
        let name = if shape == Shape::Single {
            "single"
        } else {
            "group"
        };
        self.file(&format!("{name}.{extension}"))
    }

    /// What its programs reported and served.
    pub(super) fn recorded(self, shape: Shape) -> Value {
        serde_json::from_slice(&fs::read(self.fixture(shape, "json")).unwrap()).unwrap()
    }

    /// The built checkout of this commit, if `record.sh` runs the test.
    pub(super) fn checkout_to_record(self) -> Option<PathBuf> {
        let checkout = PathBuf::from(std::env::var_os("SHARDWAY_RECORD")?);
        checkout.ends_with(self.commit).then_some(checkout)
    }
}

pub(super) struct Installation {
    pub(super) release: Release,
    shape: Shape,
    pub(super) bin: PathBuf,
    /// Whether the programs export by OTLP. A backend receives the exports, and they fail.
    pub(super) exports: bool,
    /// Whether an operator without data waits for a backup.
    pub(super) awaits_restore: bool,
    root: TempDir,
    operators: Vec<Child>,
    shards: Vec<Child>,
    consoles: Vec<Child>,
    _backends: Backends,
    /// Keeps other tests off the addresses. It is the last field, so that it is closed last.
    _claim: UdpSocket,
}

impl Installation {
    /// An installation without data. Waits until no other test uses its addresses.
    pub(super) fn empty(release: Release, shape: Shape, bin: PathBuf) -> Self {
        let address = |last| own_address(release, shape, last);
        let claim = wait_at_most(Duration::from_secs(600), "the addresses", || {
            UdpSocket::bind((address(255), 19_999)).ok()
        });
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("manifests")).unwrap();
        Self {
            release,
            shape,
            bin,
            exports: false,
            awaits_restore: false,
            root,
            operators: Vec::new(),
            shards: Vec::new(),
            consoles: Vec::new(),
            _backends: Backends::start(&address(100)),
            _claim: claim,
        }
    }

    /// An installation with the data of a fixture.
    pub(super) fn unpack(release: Release, shape: Shape, bin: PathBuf) -> Self {
        let installation = Self::empty(release, shape, bin);
        installation.tar("-xzf", &[]);
        if let Ok(key) = fs::read(installation.path("table.key")) {
            let file = installation.key_file();
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(&file, key).unwrap();
            for (path, mode) in [(&*file, 0o600), (file.parent().unwrap(), 0o700)] {
                fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
            }
        }
        installation
    }

    /// Kills the programs, and writes their data to the fixture.
    pub(super) fn pack(mut self) {
        kill(&mut self.operators);
        kill(&mut self.shards);
        // The folder of the key has the id of the user in its name.
        if self.key_file().exists() {
            fs::copy(self.key_file(), self.path("table.key")).unwrap();
        }
        fs::create_dir_all(self.release.file("")).unwrap();
        let left_out = [
            "*.log",
            "operator.json",
            "memory",
            "*.pem",
            "ca.key",
            "operator.key",
            "shard-?.key",
        ]
        .map(|name| format!("--exclude={name}"));
        let mut arguments = Vec::from_iter(left_out.iter().map(String::as_str));
        arguments.extend([
            "--sort=name",
            "--owner=0",
            "--group=0",
            "--numeric-owner",
            ".",
        ]);
        self.tar("-czf", &arguments);
    }

    fn tar(&self, mode: &str, arguments: &[&str]) {
        let mut tar = Command::new("tar");
        tar.arg(mode)
            .arg(self.release.fixture(self.shape, "tar.gz"));
        let status = tar.args(arguments).current_dir(self.root.path()).status();
        assert!(status.unwrap().success());
    }

    fn key_file(&self) -> PathBuf {
        let user = rustix::process::geteuid().as_raw();
        self.path(&format!("memory/shardway-{user}/table.key"))
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Writes a manifest in one step. The endpoints of the examples become the backends of this installation.
    pub(super) fn write(&self, file: &str, text: &str) {
        let text = text.replace("127.0.3.1:", &format!("{}:", self.address(100)));
        fs::write(self.path("manifest.new"), text).unwrap();
        fs::rename(self.path("manifest.new"), self.path("manifests").join(file)).unwrap();
    }

    fn address(&self, last: usize) -> String {
        own_address(self.release, self.shape, last)
    }

    pub(super) fn operator_admin(&self, ordinal: usize) -> String {
        format!("{}:7002", self.address(1 + ordinal))
    }

    pub(super) fn shard_address(&self, shard: usize) -> String {
        self.address(11 + shard)
    }

    pub(super) fn shard_admin(&self, shard: usize) -> String {
        format!("{}:7002", self.address(21 + shard))
    }

    fn ordinals(&self) -> std::ops::Range<usize> {
        0..self.shape as usize
    }

    pub(super) fn start_operators(&mut self) {
        self.operators = self
            .ordinals()
            .map(|ordinal| self.operator(ordinal))
            .collect();
    }

    /// Kills an operator, and starts it again.
    pub(super) fn restart_operator(&mut self, ordinal: usize) {
        self.operators[ordinal].kill().unwrap();
        self.operators[ordinal].wait().unwrap();
        self.operators[ordinal] = self.operator(ordinal);
    }

    fn operator(&self, ordinal: usize) -> Child {
        let own = self.address(1 + ordinal);
        let mut command = self.command("operator", ordinal);
        command.args([
            "--source=dir:manifests".to_owned(),
            format!("--data=operator-{ordinal}"),
            format!("--stream={own}:7000"),
            format!("--admin={}", self.operator_admin(ordinal)),
            format!(
                "--address-range=127.{}.{}.0/24",
                self.release.range, self.shape as u8
            ),
            "--privileged-ports=no".to_owned(),
            "--prepare-deadline-ms=10000".to_owned(),
        ]);
        command.env("SHARDWAY_INGRESS", self.release.has_level_3().to_string());
        command.env("SHARDWAY_AWAIT_RESTORE", self.awaits_restore.to_string());
        if self.shape == Shape::Group {
            let peers = self
                .ordinals()
                .map(|n| format!("{n}={}:7001", self.address(1 + n)));
            command.args([
                "--replicas=3".to_owned(),
                "--tls-dir=members".to_owned(),
                format!("--ordinal={ordinal}"),
                format!("--peer={own}:7001"),
                format!("--peers={}", Vec::from_iter(peers).join(",")),
            ]);
        }
        command.spawn().unwrap()
    }

    /// Only the second shard has the deprecated metrics, so that the shards together have all names.
    pub(super) fn start_shards(&mut self) {
        fs::create_dir_all(self.path("memory")).unwrap();
        let streams = Vec::from_iter(
            self.ordinals()
                .map(|n| format!("{}:7000", self.address(1 + n))),
        );
        let start = |shard| {
            let mut command = self.command("shard-proxy", shard);
            command.args([
                format!("--operator={}", streams.join(",")),
                format!("--id={shard}"),
                format!("--target-address={}", self.shard_address(shard)),
                format!("--admin={}", self.shard_admin(shard)),
            ]);
            command.args([
                "--data=shards",
                "--workers=1",
                "--access-log=false",
                "--connect-timeout-ms=10000",
            ]);
            // Variables, because a release that does not know them ignores them.
            command.env("SHARDWAY_MEMORY_DIR", self.path("memory"));
            command.env("SHARDWAY_DEPRECATED_METRICS", (shard == 1).to_string());
            command.spawn().unwrap()
        };
        self.shards = SHARDS.map(start).into();
    }

    pub(super) fn stop_shards(&mut self) {
        kill(&mut self.shards);
    }

    /// The addresses of the console for browsers and for metrics.
    pub(super) fn console_addresses(&self) -> [String; 2] {
        [7003, 7002].map(|port| format!("{}:{port}", self.address(31)))
    }

    pub(super) fn start_console(&mut self) {
        let [listen, admin] = self.console_addresses();
        let mut command = self.cli(&format!("console --listen={listen} --admin={admin}"));
        let log = fs::File::create(self.path("console.log")).unwrap();
        command.stdout(Stdio::null()).stderr(log);
        self.consoles.push(command.spawn().unwrap());
        wait_for("the console", || {
            curl(&[&format!("http://{listen}/healthz")])
        });
    }

    /// Runs a command against the leader. The error has its output.
    pub(super) fn shardway(&self, line: &str) -> Result<(), String> {
        let output = self.cli(line).output().unwrap();
        match output.status.success() {
            true => Ok(()),
            false => {
                Err(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
            }
        }
    }

    fn cli(&self, line: &str) -> Command {
        let mut command = Command::new(self.bin.join("shardway"));
        command
            .args(["--operator", &self.operator_admin(self.leader())])
            .args(line.split(' '))
            .current_dir(self.root.path())
            .stdin(Stdio::null());
        command
    }

    /// Paths are relative, so that the data contains no path of the machine. The stream has no TLS, because certificates would expire.
    fn command(&self, program: &str, number: usize) -> Command {
        let log = self.path(&format!("{program}-{number}.log"));
        let log = fs::File::options()
            .create(true)
            .append(true)
            .open(log)
            .unwrap();
        let mut command = Command::new(self.bin.join(program));
        if self.exports {
            command.env(
                "OTEL_EXPORTER_OTLP_ENDPOINT",
                format!("http://{}:9019", self.address(100)),
            );
        }
        command
            .args(["--exit-with-parent", "--insecure-stream"])
            .current_dir(self.root.path());
        command
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        command
    }

    /// Waits for a leader, and returns its ordinal.
    pub(super) fn leader(&self) -> usize {
        wait_for("a leader", || {
            self.ordinals().find(|ordinal| {
                let info = json(&self.operator_admin(*ordinal), "/api/v1/info");
                info.is_some_and(|info| {
                    info["raft"]["role"]
                        .as_str()
                        .unwrap()
                        .eq_ignore_ascii_case("leader")
                })
            })
        })
    }

    pub(super) fn leader_json(&self, path: &str) -> Option<Value> {
        json(&self.operator_admin(self.leader()), path)
    }

    /// Waits until each shard serves a host at the Gateway that a recording creates last.
    pub(super) fn wait_for_late_gateway(&self, host: &str) {
        for shard in SHARDS {
            wait_for(&format!("shard {shard} to serve {host}"), || {
                let bindings = self.leader_json("/api/v1/bindings")?;
                let binding = bindings
                    .as_array()?
                    .iter()
                    .find(|of| of["name"] == "late")?;
                let url = format!(
                    "http://{}:{}/",
                    self.shard_address(shard),
                    binding["targetPort"]
                );
                curl(&["-f", "-H", &format!("Host: {host}"), &url])
            });
        }
    }
}

impl Drop for Installation {
    fn drop(&mut self) {
        kill(&mut self.operators);
        kill(&mut self.shards);
        kill(&mut self.consoles);
        if std::thread::panicking() {
            let files = fs::read_dir(self.root.path())
                .unwrap()
                .flatten()
                .map(|file| file.path());
            for log in files.filter(|path| path.extension().is_some_and(|end| end == "log")) {
                eprintln!(
                    "{}:\n{}",
                    log.display(),
                    fs::read_to_string(&log).unwrap_or_default()
                );
            }
        }
    }
}

/// An address of a program or a backend, outside the range of the Gateways.
fn own_address(release: Release, shape: Shape, last: usize) -> String {
    format!("127.{}.{}.{last}", release.range, shape as u8 + 1)
}

fn kill(children: &mut Vec<Child>) {
    for mut child in children.drain(..) {
        let _ = child.kill();
        let _ = child.wait();
    }
}

/// The output of curl; `None` if it fails.
pub(super) fn curl(arguments: &[&str]) -> Option<String> {
    let mut curl = Command::new("curl");
    let output = curl
        .args(["-s", "-m", "10", "--noproxy", "*"])
        .args(arguments)
        .output()
        .unwrap();
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

pub(super) fn json(admin: &str, path: &str) -> Option<Value> {
    serde_json::from_str(&curl(&["-f", &format!("http://{admin}{path}")])?).ok()
}

/// HTTP servers on the ports of the examples. Each answers with its port and the parts of the request that filters change.
struct Backends {
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Backends {
    fn start(address: &str) -> Self {
        let listeners =
            Vec::from_iter((9001..=9019).map(|port| TcpListener::bind((address, port)).unwrap()));
        listeners
            .iter()
            .for_each(|listener| listener.set_nonblocking(true).unwrap());
        let is_stopped = Arc::new(AtomicBool::new(false));
        let stop = Arc::clone(&is_stopped);
        let thread = std::thread::spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                for (stream, _) in listeners
                    .iter()
                    .filter_map(|listener| listener.accept().ok())
                {
                    std::thread::spawn(move || answer(&stream));
                }
                std::thread::park_timeout(Duration::from_millis(5));
            }
        });
        Self {
            is_stopped,
            thread: Some(thread),
        }
    }
}

impl Drop for Backends {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn answer(mut stream: &TcpStream) -> std::io::Result<()> {
    // The endpoints of one Service must give the same response.
    let port = match stream.local_addr()?.port() {
        9012 => 9011,
        port => port,
    };
    let mut body = format!("backend {port}");
    let mut status = "200 OK";
    let mut head = BufReader::new(stream)
        .lines()
        .map_while(Result::ok)
        .peekable();
    // Its addresses and ports differ for each connection.
    if head.next_if(|line| line.starts_with("PROXY ")).is_some() {
        body += "; proxy protocol";
    }
    for (at, line) in head.take_while(|line| !line.is_empty()).enumerate() {
        match line.split(' ').nth(1) {
            Some("/oauth2/auth") => status = "403 Forbidden",
            Some("/status/503") => status = "503 Service Unavailable",
            _ => {}
        }
        if at == 0
            || ["host:", "x-asked-by:", "x-real-ip:", "x-user:"]
                .iter()
                .any(|name| line.to_lowercase().starts_with(name))
        {
            body += &format!("; {}", line.to_lowercase());
        }
    }
    write!(
        stream,
        "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
}
