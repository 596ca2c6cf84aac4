//! Clients of one tenant that hold as much of a shard as they can: connections, slow uploads, responses that they do not read.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::Child;
use std::time::{Duration, Instant};

use perf_e2e::{Neighbour, Programs, Up, rss_mib, wait_for};
use rustix::process::{Resource, getrlimit, setrlimit};

use super::tenant::{self, Rule};

/// Connections that each shard accepts in these tests.
const CONNECTIONS_MAX: usize = 100;

/// Starts shards with few connections. All clients of a test have the same address, so the limit for an address is disabled.
fn start() -> Up {
    let variables = vec![
        ("SHARDWAY_CONNECTIONS_MAX", CONNECTIONS_MAX.to_string()),
        ("SHARDWAY_CLIENT_CONNECTIONS_MAX", "1000000".to_owned()),
    ];
    Up::start_with("quickstart", variables)
}

/// Connects to `team-a` and sends `request`, three times as often as both shards have connections. Refused clients try again until the
/// other tenant had time for many requests.
fn flood(request: &[u8]) {
    let up = start();
    let (address, port, _) = up.binding("team-a", "web", 80);
    let neighbour = Neighbour::start(&up);
    let until = Instant::now() + Duration::from_secs(3);
    let mut open = Vec::new();
    while open.len() < 6 * CONNECTIONS_MAX || Instant::now() < until {
        if let Ok(mut connection) = TcpStream::connect((address.as_str(), port)) {
            let _ = connection.write_all(request); // it may be refused
            open.push(connection);
        }
        if open.len() > 8 * CONNECTIONS_MAX {
            open.drain(..2 * CONNECTIONS_MAX);
        }
    }
    neighbour.expect_no_errors();
}

#[test]
fn idle_connections_of_one_tenant_leave_room_for_others() {
    flood(b"");
}

#[test]
fn uploads_that_never_end_leave_room_for_others() {
    flood(b"POST / HTTP/1.1\r\nHost: shop.team-a.test\r\nContent-Length: 1000\r\n\r\nx");
}

/// A frame of HTTP/2 (RFC 9113 section 4.1).
fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    let mut frame = vec![length[1], length[2], length[3], kind, flags];
    frame.extend(stream.to_be_bytes());
    frame.extend(payload);
    frame
}

/// Opens all windows, and requests 300 KB on each stream.
fn requests_without_reading(streams: u32) -> Vec<u8> {
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    bytes.extend(frame(4, 0, 0, &[0, 4, 0x7f, 0xff, 0xff, 0xff]));
    bytes.extend(frame(8, 0, 0, &0x7fff_0000_u32.to_be_bytes()));
    bytes.extend(frame(4, 1, 0, b""));
    let (path, host) = ("/bytes/300000", "evil.test");
    // HPACK: GET, http, a literal path and authority.
    let mut head = vec![0x82, 0x86, 0x04, u8::try_from(path.len()).unwrap()];
    head.extend(path.bytes());
    head.extend([0x01, u8::try_from(host.len()).unwrap()]);
    head.extend(host.bytes());
    for stream in 0..streams {
        bytes.extend(frame(1, 5, 1 + 2 * stream, &head));
    }
    bytes
}

/// HTTP/2 clients that read only the start of a response.
struct NonReaders {
    gateway: SocketAddr,
    /// A process of its own, so that only the shards are shared with the other tenant.
    backend: Child,
    clients: Vec<TcpStream>,
    /// Process ids.
    shards: Vec<u32>,
    /// Memory of all shards before the first client, MiB.
    mib_before: f64,
    /// The most memory that all shards needed in addition, MiB.
    added_mib: f64,
    /// Number of clients that got the start of a response.
    served: u16,
}

impl NonReaders {
    /// Serves their Gateway. No client connects yet.
    fn new(up: &Up, programs: &Programs) -> Self {
        // Many systems allow only 1,024 sockets by default.
        let mut files = getrlimit(Resource::Nofile);
        files.current = files.maximum;
        setrlimit(Resource::Nofile, files).unwrap();
        let address = SocketAddr::from((perf_testing::LoopbackRange::claim().address(1), 9000));
        let backend = programs.spawn("echo-backend", &[format!("evil={address}")], "echo.log");
        let rule = Rule {
            path: "/",
            service: tenant::at(address),
        };
        let gateway = tenant::serve(up, None, &[rule]);
        let shards = up.children("shard-proxy");
        Self {
            gateway,
            backend,
            clients: Vec::new(),
            mib_before: shards.iter().map(|pid| rss_mib(*pid)).sum(),
            shards,
            added_mib: 0.0,
            served: 0,
        }
    }

    fn measure(&mut self) {
        let mib: f64 = self.shards.iter().map(|pid| rss_mib(*pid)).sum();
        self.added_mib = self.added_mib.max(mib - self.mib_before);
    }

    /// Adds clients, and waits until the shards have answered each.
    fn connect(&mut self, count: u16, streams: u32) {
        let requests = requests_without_reading(streams);
        let mut clients = Vec::new();
        for _ in 0..count {
            let mut client = TcpStream::connect(self.gateway).unwrap();
            client.write_all(&requests).unwrap();
            clients.push(client);
            self.measure();
        }
        for client in &mut clients {
            client.set_read_timeout(Some(perf_e2e::TIMEOUT)).unwrap();
            self.served += u16::from(is_served(client, streams));
            self.measure();
        }
        self.clients.extend(clients);
    }

    /// Adds HTTP/1.1 clients that never complete a large head. All heads arrive together, however slowly the shards accept.
    fn connect_with_open_heads(&mut self, count: u16) {
        // A full shard can close a connection at any time, so the results of reads and writes do not matter.
        let mut clients = Vec::from_iter((0..count).map(|_| {
            let mut client = TcpStream::connect(self.gateway).unwrap();
            client.set_read_timeout(Some(perf_e2e::TIMEOUT)).unwrap();
            let _ = client.write_all(b"GET / HTTP/1.1\r\nHost: evil.test\r\n\r\n");
            client
        }));
        for client in &mut clients {
            let _ = client.read(&mut [0]);
        }
        let head = format!("GET / HTTP/1.1\r\nx-fill: {}", "x".repeat(60_000));
        for client in &mut clients {
            let _ = client.write_all(head.as_bytes());
        }
        self.clients.extend(clients);
        self.hold();
    }

    fn hold(&mut self) {
        let until = Instant::now() + Duration::from_secs(3);
        wait_for("the shards to buffer what they can", || {
            self.measure();
            (Instant::now() > until).then_some(())
        });
    }
}

impl Drop for NonReaders {
    fn drop(&mut self) {
        let _ = self.backend.kill();
        let _ = self.backend.wait();
    }
}

#[test]
fn clients_that_open_their_windows_and_never_read_cost_little() {
    const CLIENTS: u16 = 50;
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    let programs = Programs::new();
    let mut attack = NonReaders::new(&up, &programs);
    attack.connect(CLIENTS, 128);
    attack.hold();
    assert_eq!(attack.served, CLIENTS);
    let each = attack.added_mib / f64::from(CLIENTS);
    // Most of it is for the connections to the backend, which wait too. Full buffers for all streams would be 32 MiB.
    assert!(each < 12.0, "{each:.2} MiB for each client");
    neighbour.expect_no_errors();
}

#[test]
fn a_shard_ends_only_the_connections_that_need_the_most_memory() {
    const MIB_MAX: u16 = 80;
    let settings = vec![
        ("SHARDWAY_MEMORY_MIB_MAX", MIB_MAX.to_string()),
        ("SHARDWAY_CONNECTIONS_MAX", "10000".to_owned()),
    ];
    let up = Up::start_with("quickstart", settings);
    let (address, port, _) = up.binding("team-b", "api", 8080);
    let mut idle = TcpStream::connect((address, port)).unwrap();
    idle.set_read_timeout(Some(perf_e2e::TIMEOUT)).unwrap();
    let mut request = || {
        let head = b"HEAD / HTTP/1.1\r\nHost: api.team-b.test\r\n\r\n";
        idle.write_all(head).unwrap();
        let mut response = [0; 4096];
        let length = idle.read(&mut response).unwrap();
        assert!(response[..length].starts_with(b"HTTP/1.1 200 "));
    };
    request();
    let neighbour = Neighbour::start(&up);
    let programs = Programs::new();
    let mut attack = NonReaders::new(&up, &programs);
    let shards = attack.shards.len();
    let is_guard_active = |shard| {
        let log = std::fs::read_to_string(up.data.join(format!("shard-{shard}.log")));
        log.unwrap().contains("memory is nearly used up")
    };
    // With more streams, a shard without optimisation is too slow for the other tenant's timeout.
    let streams = 16;
    attack.connect(1000, streams);
    // The number of clients that fill a shard depends on its memory at the start and on the kernel's buffers. More clients of the first
    // kind would not fill a slow shard: it refuses their streams, and closes the idle connections before the guard acts.
    while !(0..shards).all(is_guard_active) {
        let (clients, mib) = (attack.clients.len(), attack.added_mib);
        assert!(clients < 5000, "{clients} clients added only {mib:.0} MiB");
        // The shard would close this connection after 60 s without a request.
        request();
        // 14 MiB for each shard: more than the range in which closing idle connections can hold the memory.
        attack.connect_with_open_heads(500);
    }
    attack.hold();
    let mib = attack.added_mib;
    assert!(mib < f64::from(MIB_MAX) * shards as f64, "{mib:.0} MiB");
    drop(attack);
    request();
    neighbour.expect_no_errors();
}

/// Whether a client gets 1,000 bytes. A full shard can refuse all streams with fewer bytes, and keeps the connection open.
fn is_served(client: &mut TcpStream, streams: u32) -> bool {
    let (mut bytes, mut length) = ([0; 1000], 0);
    while length < bytes.len() {
        let text = String::from_utf8_lossy(&bytes[..length]);
        if text.matches("is overloaded").count() == streams as usize {
            return false;
        }
        match client.read(&mut bytes[length..]) {
            Ok(count @ 1..) => length += count,
            _ => return false,
        }
    }
    true
}
