//! Saturation, scale-out, scale-in, a drain and a change of tier, all under traffic.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::tenants::{Example, GLOBEX, SHOP};
use super::{TIMEOUT, wait};
use crate::support::client::{Client, Target};

const POOL: &str = "shardpool default -n shardway-system";
/// Connections that saturate two shards with 200m CPU each.
const CONNECTIONS: usize = 200;

pub(crate) fn the_pool_follows_the_load(example: &Example<'_>, programs: &Path) {
    example.kubectl(r#"patch tenant globex --type=merge -p {"spec":{"budget":null}}"#);
    // Enough connections that some are on the third shard when it is removed.
    let neighbour = Load::start(
        example,
        &example.shared_address,
        GLOBEX,
        16,
        Duration::from_millis(500),
    );
    let begun = Instant::now();
    let flood = Load::start(
        example,
        &example.shop_address,
        SHOP,
        CONNECTIONS,
        Duration::ZERO,
    );
    wait_for_shards_of_shop(example, |shards| shards.len() == 3);
    eprintln!(
        "a third shard serves the Gateway {:.1?} after the start of the load",
        begun.elapsed()
    );
    example.wait_for(
        &format!("get {POOL} -o json"),
        "raise spec.autoscaling.maxShards",
    );
    eprintln!("{}", example.kubectl(&format!("get {POOL}")));
    shardway(example, programs, "top");
    flood.stop_and_expect(&["200", "503 with Retry-After"]);

    let ended = Instant::now();
    let customers = Load::start(
        example,
        &example.shop_address,
        SHOP,
        1,
        Duration::from_millis(50),
    );
    example.kubectl("rollout restart statefulset shardway-operator -n shardway-system");
    example.wait_for(&format!("get {POOL} -o json"), "ScaleInDelayed");
    example.wait_for(&format!("get {POOL} -o jsonpath={{.status.target}}"), "2");
    // A new leader knows no load of the past, so it must wait for a whole window.
    assert!(ended.elapsed() >= Duration::from_secs(60));
    example.wait_for(
        "get statefulset default-shard -n shardway-system -o jsonpath={.status.replicas}",
        "2",
    );
    eprintln!(
        "the third shard is gone {:.0?} after the end of the load",
        ended.elapsed()
    );
    customers.stop_and_expect(&["200"]);
    neighbour.stop_and_expect(&["200"]);
}

pub(crate) fn a_drain_and_a_change_of_tier_lose_no_request(example: &Example<'_>, programs: &Path) {
    let shardway = |line| shardway(example, programs, line);
    let targets = [
        (SHOP, &example.shop_address),
        (GLOBEX, &example.shared_address),
    ];
    let targets = targets.map(|(host, address)| Target {
        url: format!("http://{host}/"),
        host: host.into(),
        address: address.clone(),
    });
    let client = Client::start(example.cluster, &targets);
    example.kubectl(r#"patch tenant acme --type=merge -p {"spec":{"tier":"Dedicated"}}"#);
    example.wait_for(
        "get tenant acme -o json",
        "the tier Dedicated needs a pool of 4 shards",
    );
    example.kubectl(&format!("scale {POOL} --replicas=4"));
    example.wait_for("get tenant acme -o jsonpath={.status.tier}", "Dedicated");
    wait_for_shards_of_shop(example, |shards| {
        let common = ready_shards(example, "shardway-system", "shared");
        shards.len() == 2 && common.len() == 2 && shards.iter().all(|shard| !common.contains(shard))
    });
    shardway("placement");
    shardway("top");
    example.kubectl(r#"patch tenant acme --type=merge -p {"spec":{"tier":"Shared"}}"#);
    wait_for_shards_of_shop(example, |shards| shards.len() == 4);
    shardway("drain shard-1");
    assert_eq!(ready_shards(example, "acme", "shop").len(), 3);
    shardway("drain 1 --undo");
    wait_for_shards_of_shop(example, |shards| shards.len() == 4);
    shardway("rebalance");
    client.stop_and_expect("200");
}

/// Runs the CLI, and prints its output.
fn shardway(example: &Example<'_>, programs: &Path, line: &str) {
    let mut command = example.cluster.command(programs.join("shardway"));
    let output = command
        .arg("--cluster")
        .args(line.split(' '))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    eprintln!(
        "$ shardway {line}\n{}",
        String::from_utf8_lossy(&output.stdout)
    );
}

/// The addresses of the ready endpoints of a Gateway's Service.
fn ready_shards(example: &Example<'_>, namespace: &str, gateway: &str) -> Vec<String> {
    let ready = "{.items[*].endpoints[?(@.conditions.ready==true)].addresses[0]}";
    let addresses = example.kubectl(&format!("get endpointslices -n {namespace} -l gateway.networking.k8s.io/gateway-name={gateway} -o jsonpath={ready}"));
    addresses.split_whitespace().map(str::to_owned).collect()
}

#[track_caller]
fn wait_for_shards_of_shop(example: &Example<'_>, is_expected: impl Fn(&[String]) -> bool) {
    wait("the shards of the Gateway", || {
        let shards = ready_shards(example, "acme", "shop");
        if is_expected(&shards) {
            Ok(())
        } else {
            Err(format!(
                "{shards:?}; {}",
                example.kubectl(&format!("get {POOL} -o jsonpath={{.status}}"))
            ))
        }
    });
}

/// Clients with one keep-alive connection each. They do not retry.
struct Load {
    stop: Arc<AtomicBool>,
    clients: Vec<JoinHandle<Vec<String>>>,
}

impl Load {
    fn start(
        example: &Example<'_>,
        address: &str,
        host: &'static str,
        connections: usize,
        pause: Duration,
    ) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let start_client = |_| {
            let (stop, address) = (Arc::clone(&stop), address.to_owned());
            std::thread::spawn(move || {
                let (mut connection, mut results) = (None, Vec::new());
                while !stop.load(Relaxed) {
                    results.push(
                        request(&mut connection, &address, host)
                            .unwrap_or_else(|error| error.to_string()),
                    );
                    std::thread::sleep(pause);
                }
                results
            })
        };
        let clients = example
            .cluster
            .inside(|| Ok((0..connections).map(start_client).collect()))
            .unwrap();
        Self { stop, clients }
    }

    #[track_caller]
    fn stop_and_expect(mut self, allowed: &[&str]) {
        self.stop.store(true, Relaxed);
        let mut counts = BTreeMap::<String, usize>::new();
        for result in self
            .clients
            .drain(..)
            .flat_map(|client| client.join().unwrap())
        {
            *counts.entry(result).or_default() += 1;
        }
        eprintln!("responses: {counts:?}");
        assert!(
            counts.contains_key("200")
                && counts
                    .keys()
                    .all(|result| allowed.contains(&result.as_str())),
            "{counts:?}"
        );
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.stop.store(true, Relaxed);
    }
}

/// Returns the status. Keeps the connection unless the response closes it.
fn request(kept: &mut Option<TcpStream>, address: &str, host: &str) -> io::Result<String> {
    let mut stream = kept
        .take()
        .map_or_else(|| TcpStream::connect((address, 80)), Ok)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(format!("GET /health HTTP/1.1\r\nhost: {host}\r\n\r\n").as_bytes())?;
    let (mut reader, mut head) = (BufReader::new(&stream), String::new());
    while reader.read_line(&mut head)? > "\r\n".len() {}
    let head = head.to_lowercase();
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    reader.read_exact(&mut vec![0; length.ok_or(io::ErrorKind::UnexpectedEof)?])?;
    *kept = (!head.contains("connection: close")).then_some(stream);
    let status = head.split(' ').nth(1).unwrap_or_default();
    Ok(if head.contains("retry-after") {
        format!("{status} with Retry-After")
    } else {
        status.to_owned()
    })
}
