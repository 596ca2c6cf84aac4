//! HTTP/3 through a Service, while the shards are replaced and drained.

use std::collections::BTreeMap;
use std::path::Path;

use perf_cluster::Cluster;
use perf_cluster::install::{self, Package};

use super::tenants::Example;
use super::{programmed_address, wait};

const POLICY: &str = "{apiVersion: shardway.dev/v1alpha1, kind: ClientPolicy, metadata: {namespace: team-a, name: http3},
  spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], http3: {}}}";
/// Each keeps a connection, so that several are on each shard.
const CLIENTS: usize = 6;

/// The Gateway `web` of the quickstart.
pub(crate) struct Site<'a> {
    example: Example<'a>,
    curl: &'a Path,
}

impl<'a> Site<'a> {
    pub(crate) fn new(cluster: &'a Cluster, curl: &'a Path) -> Self {
        let example = Example {
            cluster,
            shop_address: programmed_address(cluster, "team-a", "web"),
            shared_address: String::new(),
        };
        Self { example, curl }
    }

    pub(crate) fn the_udp_port_needs_the_permission_of_the_pool(&self, package: &Package) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, POLICY).unwrap();
        let example = &self.example;
        example.kubectl(&format!("apply -f {}", file.path().display()));
        example.wait_for("get gateway web -n team-a -o json", "does not allow HTTP/3");
        let protocols = "get services -n team-a -o jsonpath={.items[*].spec.ports[*].protocol}";
        assert!(!example.kubectl(protocols).contains("UDP"));
        install::upgrade(example.cluster, package, &["pool.http3=Allowed".into()]).unwrap();
        wait("Alt-Svc", || {
            let headers = self.send("--http2", 1, "%header{alt-svc}");
            (headers == [r#"h3=":443"; ma=600"#])
                .then_some(())
                .ok_or_else(|| headers.concat())
        });
        assert_eq!(
            self.send("--http3-only", 1, "%{http_version} %{http_code}"),
            ["3 200"]
        );
    }

    pub(crate) fn an_upgrade_and_a_drain_lose_no_request(&self, package: &Package) {
        let cluster = self.example.cluster;
        let shards = || {
            let line = "get statefulset default-shard -n shardway-system -o jsonpath={.status.updateRevision}";
            self.example.kubectl(line)
        };
        self.without_failures(|| {
            let before = shards();
            let values = ["pool.http3=Allowed", "pool.podAnnotations.version=next"];
            install::upgrade(cluster, package, &values.map(String::from)).unwrap();
            wait("a new version of the shards", || {
                (shards() != before).then_some(()).ok_or_else(String::new)
            });
            install::wait_shards_ready(cluster).unwrap();
        });
        self.without_failures(|| {
            let mut drain = cluster.command(package.programs.join("shardway"));
            let output = drain.args(["--cluster", "drain", "1"]).output().unwrap();
            assert!(output.status.success(), "{output:?}");
        });
    }

    /// Sends requests until `change` returns.
    #[track_caller]
    fn without_failures(&self, change: impl FnOnce() + Send) {
        let results = std::thread::scope(|scope| {
            let change = scope.spawn(change);
            let mut results = BTreeMap::<String, usize>::new();
            while !change.is_finished() {
                let send = || self.send("--http3-only", 100, "%{http_code}%{errormsg}");
                for client in [(); CLIENTS].map(|()| scope.spawn(send)) {
                    for result in client.join().unwrap() {
                        *results.entry(result).or_default() += 1;
                    }
                }
            }
            results
        });
        eprintln!("responses: {results:?}");
        assert!(results.keys().eq(["200"]), "{results:?}");
    }

    /// Sends five requests a second on one connection, and returns `format` for each. curl reconnects only after GOAWAY or a failure.
    fn send(&self, version: &str, requests: usize, format: &str) -> Vec<String> {
        let mut curl = self.example.cluster.command(self.curl);
        curl.args([
            version,
            "-sk",
            "-m",
            "20",
            "--rate",
            "5/s",
            "-o",
            "/dev/null",
        ])
        .args(["--connect-to", &format!("::{}:", self.example.shop_address)])
        .args(["-w", &format!("{format}\n")])
        .arg(format!("https://shop.team-a.test/?[1-{requests}]"));
        let output = String::from_utf8(curl.output().unwrap().stdout).unwrap();
        output.lines().map(str::to_owned).collect()
    }
}
