//! Scales the pool under traffic. Gateways move between shards without failed requests.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use perf_e2e::{Programs, example, wait_for};
use serde_json::Value;

/// Number of running shards. The pool uses some or all of them.
const SHARDS: u32 = 4;

/// An operator with its shards.
struct Pool {
    programs: Programs,
    range: String,
    /// Outside the range of the Gateways. No other socket can take it between two operators.
    stream: SocketAddr,
    operator: Option<Child>,
    shards: Vec<Child>,
}

impl Pool {
    fn start() -> Self {
        let mut pool = Self {
            range: perf_testing::LoopbackRange::claim().to_string(),
            programs: Programs::new(),
            stream: (perf_testing::LoopbackRange::claim().address(1), 7000).into(),
            operator: None,
            shards: Vec::new(),
        };
        // The first operator creates the certificates, so it must have the maximum number of shards.
        pool.resize(SHARDS, 2);
        for shard in 0..SHARDS {
            let operator = pool.stream.to_string();
            let child = pool.programs.shard(shard, &operator, &pool.range);
            pool.shards.push(child);
        }
        pool
    }

    fn path(&self, name: &str) -> PathBuf {
        self.programs.path(name)
    }

    /// Restarts the operator with another size of the pool.
    fn resize(&mut self, shards: u32, shards_per_gateway: u32) {
        if let Some(mut operator) = self.operator.take() {
            operator.kill().unwrap();
            operator.wait().unwrap();
        }
        let arguments = [
            format!("--source=dir:{}", example("quickstart").display()),
            format!("--data={}", self.path("operator").display()),
            format!("--tls-dir={}", self.path("tls").display()),
            format!("--stream={}", self.stream),
            format!("--address-range={}.0/24", self.range),
            format!("--shards={shards}"),
            format!("--shards-per-gateway={shards_per_gateway}"),
        ];
        let operator = self.programs.spawn("operator", &arguments, "operator.log");
        self.operator = Some(operator);
    }

    /// Queries the operator's admin endpoint.
    fn query(&self, path: &str) -> Option<Value> {
        let info = fs::read_to_string(self.path("operator/operator.json")).ok()?;
        let info: Value = serde_json::from_str(&info).ok()?;
        // Until the new operator has written the file, it contains the address of the old one.
        let pid = self.operator.as_ref().map(Child::id);
        if info["pid"].as_u64() != pid.map(u64::from) {
            return None;
        }
        let url = format!("http://{}{path}", info["admin"].as_str()?);
        let output = Command::new("curl").args(["-s", "-m", "5", &url]).output();
        serde_json::from_slice(&output.unwrap().stdout).ok()
    }

    /// Waits until each Gateway is on the right number of shards and none moves. Returns the address and the shards of the Gateway `web`.
    fn wait_until_placed(&self, shards: u32, shards_per_gateway: usize) -> (SocketAddr, Vec<u64>) {
        wait_for("the placement of all Gateways", || {
            let dump = self.query("/dump")?.to_string();
            if dump.contains("\"joining\"") || dump.contains("\"leaving\"") {
                return None;
            }
            let bindings = self.query("/api/v1/bindings")?;
            let bindings = bindings.as_array().filter(|all| all.len() == 3)?;
            let shards_of = |binding: &Value| -> Vec<u64> {
                let shards = binding["shards"].as_array().unwrap().iter();
                shards.map(|shard| shard.as_u64().unwrap()).collect()
            };
            let is_placed = |binding: &Value| {
                let own = shards_of(binding);
                own.len() == shards_per_gateway && own.iter().all(|id| *id < u64::from(shards))
            };
            if !bindings.iter().all(is_placed) {
                return None;
            }
            let web = bindings
                .iter()
                .find(|b| b["name"] == "web" && b["port"] == 80)?;
            let ip = web["addresses"][0].as_str()?.parse().ok()?;
            let port = u16::try_from(web["publicPort"].as_u64()?).ok()?;
            Some((SocketAddr::new(ip, port), shards_of(web)))
        })
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        for child in self.operator.iter_mut().chain(&mut self.shards) {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            let log = fs::read_to_string(self.path("operator.log"));
            eprintln!("{}", log.unwrap_or_default());
        }
    }
}

/// Continuous requests. It counts them and collects the failures.
struct Traffic {
    stop: Arc<AtomicBool>,
    sent: Arc<AtomicU64>,
    clients: Vec<std::thread::JoinHandle<Vec<String>>>,
}

impl Traffic {
    /// Starts two clients that reuse their connections, and one that opens a connection for each request.
    fn to(address: SocketAddr) -> Self {
        let (stop, sent) = (Arc::new(AtomicBool::new(false)), Arc::default());
        let clients = [true, true, false];
        let clients = clients.map(|keep_alive| {
            let (stop, sent) = (Arc::clone(&stop), Arc::clone(&sent));
            std::thread::spawn(move || client(address, keep_alive, &stop, &sent))
        });
        Self {
            stop,
            sent,
            clients: clients.into(),
        }
    }

    fn wait_for_more(&self) {
        let before = self.sent.load(Ordering::Relaxed);
        wait_for("more requests", || {
            (self.sent.load(Ordering::Relaxed) > before + 20).then_some(())
        });
    }

    fn end(self) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        let clients = self.clients.into_iter();
        clients.flat_map(|client| client.join().unwrap()).collect()
    }
}

fn client(
    address: SocketAddr,
    keep_alive: bool,
    stop: &AtomicBool,
    sent: &AtomicU64,
) -> Vec<String> {
    let mut failures = Vec::new();
    let mut open: Option<TcpStream> = None;
    while !stop.load(Ordering::Relaxed) {
        let stream = open.take().map_or_else(|| connect(address), Ok);
        match stream.and_then(|mut stream| Ok((redirect(&mut stream)?, stream))) {
            Ok((response, stream)) => {
                if !response.starts_with("HTTP/1.1 301") {
                    failures.push(response.clone());
                }
                let closes = response.to_lowercase().contains("connection: close");
                open = (keep_alive && !closes).then_some(stream);
            }
            Err(error) => failures.push(error.to_string()),
        }
        sent.fetch_add(1, Ordering::Relaxed);
        // With this pause, connections are idle between requests.
        std::thread::park_timeout(Duration::from_millis(5));
    }
    failures
}

fn connect(address: SocketAddr) -> std::io::Result<TcpStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(perf_e2e::TIMEOUT))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Requests a redirect, which needs no backend, and returns the head of the response. It has no body.
fn redirect(stream: &mut TcpStream) -> std::io::Result<String> {
    stream.write_all(b"GET / HTTP/1.1\r\nHost: old.team-a.test\r\n\r\n")?;
    let mut response = Vec::new();
    while !response.ends_with(b"\r\n\r\n") {
        let mut buffer = [0; 4096];
        match stream.read(&mut buffer)? {
            0 => return Err(std::io::ErrorKind::UnexpectedEof.into()),
            n => response.extend(&buffer[..n]),
        }
    }
    Ok(String::from_utf8_lossy(&response).into_owned())
}

#[test]
fn no_request_fails_while_the_pool_is_scaled() {
    let mut pool = Pool::start();
    let (address, mut before) = pool.wait_until_placed(SHARDS, 2);
    wait_for("the redirect to be served", || {
        let response = connect(address).and_then(|mut stream| redirect(&mut stream));
        response
            .ok()
            .filter(|response| response.starts_with("HTTP/1.1 301"))
    });
    let traffic = Traffic::to(address);
    let mut moved = 0;
    for (shards, shards_per_gateway) in [(2, 2), (4, 3), (1, 1), (4, 2)] {
        traffic.wait_for_more();
        pool.resize(shards, shards_per_gateway);
        let shards_per_gateway = usize::try_from(shards_per_gateway).unwrap();
        let (new_address, after) = pool.wait_until_placed(shards, shards_per_gateway);
        assert_eq!(new_address, address);
        moved += u32::from(after != before);
        before = after;
    }
    traffic.wait_for_more();
    let failures = traffic.end();
    assert!(failures.is_empty(), "{failures:?}");
    assert!(moved >= 2, "the Gateway moved only {moved} times");
}

#[test]
fn wait_and_status_name_a_shard_that_hangs() {
    // The rollout must continue without the shard that hangs.
    let deadline = ("SHARDWAY_PREPARE_DEADLINE_MS", "500".to_owned());
    let up = perf_e2e::Up::start_with("quickstart", vec![deadline]);
    let shard = up.children("--id 1")[0];
    up.shell(&format!("kill -STOP {shard}"));
    up.edit("team-a.yaml", |text| {
        text.replace("old.team-a.test", "older.team-a.test")
    });
    let wait = |kind, name, seconds| {
        up.shardway(&["wait", kind, name, "-n", "team-a", "--timeout", seconds])
    };
    for (kind, name) in [("httproute", "moved"), ("gateway", "web")] {
        wait_for("the name of the shard", || {
            wait(kind, name, "1")
                .unwrap_err()
                .contains("shard-1 has not acknowledged")
                .then_some(())
        });
    }
    wait_for("a silent shard", || {
        up.shardway(&["status"])
            .err()?
            .contains("problem: shard-1 does not report")
            .then_some(())
    });
    // After some seconds of silence, the operator closes the stream.
    let top = up.shardway(&["top"]).unwrap();
    let is_named = |state| top.contains(&format!("shard-1   {state}"));
    assert!(is_named("silent") || is_named("disconnected"), "{top}");
    let placement = up.shardway(&["placement"]).unwrap();
    let problem = "problem: shard-1 does not report";
    assert!(placement.contains(problem), "{placement}");
    up.shell(&format!("kill -CONT {shard}"));
    assert!(
        wait("httproute", "moved", "30")
            .unwrap()
            .contains("2/2 shards")
    );
}
