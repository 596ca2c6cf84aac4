//! Endpoints with DNS names, resolved by the system with the `resolv.conf` of a pod and a DNS server of the test.

use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::process::Command;
use std::sync::{Arc, Mutex};

use api_snapshot::facts::BackendProtocol::{self, H2c, Http1};
use api_snapshot::facts::{Backend, Endpoint, EndpointAddress};

use crate::support::{
    Shard, backend_key, http2, read_message, rule, status, unreachable, wait_for,
};

/// Set in the process that has its own network and mounts.
const IS_INSIDE: &str = "SHARDWAY_TEST_HAS_OWN_RESOLVER";

type Records = Arc<Mutex<Vec<(&'static str, Ipv4Addr)>>>;

/// Runs the test `name` again in new namespaces, and returns `None`. In there, it starts the DNS server.
fn own_dns(name: &str) -> Option<Records> {
    if std::env::var_os(IS_INSIDE).is_some() {
        return Some(serve_dns());
    }
    let unshare = || {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--net", "--mount"]);
        command
    };
    if !unshare()
        .args([
            "sh",
            "-c",
            "ip link set lo up && mount --bind /dev/null /etc/resolv.conf",
        ])
        .status()
        .is_ok_and(|status| status.success())
    {
        perf_testing::skip(
            "it needs namespaces and mounts: install iproute2, and run it as root with CAP_SYS_ADMIN",
        );
        return None;
    }
    let mut file = tempfile::NamedTempFile::new().unwrap();
    writeln!(
        file,
        "nameserver 127.0.0.1\nsearch own.svc.k8s.test svc.k8s.test k8s.test\noptions ndots:5"
    )
    .unwrap();
    let script = r#"ip link set lo up && mount --bind "$0" /etc/resolv.conf && exec "$@""#;
    let mut command = unshare();
    command
        .args(["sh", "-c", script])
        .arg(file.path())
        .arg(std::env::current_exe().unwrap());
    let output = command
        .args(["--exact", &format!("names::{name}")])
        .env(IS_INSIDE, "1")
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && text.contains("1 passed"),
        "{text}"
    );
    None
}

/// Answers queries for addresses (RFC 1035 section 4.1).
fn serve_dns() -> Records {
    let (socket, records) = (UdpSocket::bind("127.0.0.1:53").unwrap(), Records::default());
    let shared = Arc::clone(&records);
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((_, client)) = socket.recv_from(&mut query) {
            let (mut at, mut labels) = (12, Vec::new());
            while let length @ 1.. = usize::from(query[at]) {
                labels.push(String::from_utf8_lossy(&query[at + 1..=at + length]));
                at += length + 1;
            }
            let mut found = shared.lock().unwrap().clone();
            found.retain(|(name, _)| *name == labels.join("."));
            let code = if found.is_empty() { 3 } else { 0 };
            found.retain(|_| query[at + 2] == 1);
            let counts = [0, 1, 0, u8::try_from(found.len()).unwrap(), 0, 0, 0, 0];
            let mut answer = [
                &query[..2],
                &[0x85, 0x80 | code],
                &counts,
                &query[12..at + 5],
            ]
            .concat();
            for (_, address) in found {
                answer.extend(
                    [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4]
                        .into_iter()
                        .chain(address.octets()),
                );
            }
            socket.send_to(&answer, client).unwrap();
        }
    });
    records
}

fn loopback(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, last)
}

/// Answers with a status that shows its address: 202 at 127.0.0.2.
fn serve_http1(last: u8, port: u16) {
    let socket = TcpListener::bind((loopback(last), port)).unwrap();
    std::thread::spawn(move || {
        for mut stream in socket.incoming().flatten() {
            std::thread::spawn(move || {
                while read_message(&mut stream).is_some() {
                    let _ = write!(stream, "HTTP/1.1 20{last} \r\nContent-Length: 0\r\n\r\n");
                }
            });
        }
    });
}

fn shard(protocol: BackendProtocol, port: u16) -> Shard {
    shard_for("partner.test", protocol, port)
}

fn shard_for(host: &str, protocol: BackendProtocol, port: u16) -> Shard {
    let shard = Shard::with(vec![rule("/", &[("a", 1)], vec![])], |_| {});
    let backend = Backend {
        retry_constraint: None,
        protocol,
        endpoints: vec![Endpoint::new(EndpointAddress::Host(host.into()), port)],
        wake_timeout_ms: None,
        keep_alive_ms: None,
        shard_zones: None,
        settings: None,
    };
    shard.plane.set_backend(&backend_key("a"), &backend);
    shard
}

#[test]
fn a_name_is_absolute_and_open_connections_follow_its_record() {
    let Some(records) = own_dns("a_name_is_absolute_and_open_connections_follow_its_record") else {
        return;
    };
    *records.lock().unwrap() = vec![
        ("partner.test.svc.k8s.test", loopback(6)),
        ("partner.test", loopback(1)),
    ];
    let answer = async |_, mut respond: h2::server::SendResponse<_>| {
        respond
            .send_response(
                http::Response::builder().status(201).body(()).unwrap(),
                true,
            )
            .map(drop)
    };
    let port = http2::Backend::start(h2::server::Builder::new(), answer)
        .address
        .port();
    for last in [1, 2, 6] {
        serve_http1(last, 80);
    }
    let (of_http1, of_http2) = (shard(Http1, 80), shard(H2c, port));
    let mut clients = [of_http1.connect(), of_http2.connect()];
    let mut statuses = || clients.each_mut().map(|client| status(&client.get("/")));
    assert_eq!(statuses(), [201, 201]);
    *records.lock().unwrap() = vec![("partner.test", loopback(2))];
    // The new address has no server for HTTP/2.
    wait_for(|| (statuses() == [202, 503]).then_some(()));
}

#[test]
fn a_silent_address_does_not_hide_the_next_one() {
    let Some(records) = own_dns("a_silent_address_does_not_hide_the_next_one") else {
        return;
    };
    let silent: SocketAddr = unreachable();
    *records.lock().unwrap() = vec![("partner.test", loopback(1)), ("partner.test", loopback(2))];
    serve_http1(2, silent.port());
    assert_eq!(status(&shard(Http1, silent.port()).connect().get("/")), 202);
}

#[test]
fn only_a_name_with_svc_gets_the_domain_of_the_cluster() {
    let Some(records) = own_dns("only_a_name_with_svc_gets_the_domain_of_the_cluster") else {
        return;
    };
    *records.lock().unwrap() = vec![
        ("api.other.svc.k8s.test", loopback(1)),
        // A pod of the Service `other` in the namespace `svc`, which the search path would find first.
        ("api.other.svc.svc.k8s.test", loopback(6)),
        ("absolute.other.svc", loopback(2)),
    ];
    for last in [1, 2, 6] {
        serve_http1(last, 80);
    }
    for (host, expected) in [
        ("api.other.svc", 201),
        ("absolute.other.svc", 202),
        ("api.other.svc.", 503),
        ("api.other", 503),
    ] {
        let shard = shard_for(host, Http1, 80);
        assert_eq!(status(&shard.connect().get("/")), expected, "{host}");
    }
}
