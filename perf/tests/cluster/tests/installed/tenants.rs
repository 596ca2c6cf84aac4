//! The example `tenants` in a cluster: quota, hostname theft, and wake from zero.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use perf_cluster::Cluster;

use super::{programmed_address, wait};

pub(crate) const SHOP: &str = "shop.acme.test";
pub(crate) const GLOBEX: &str = "api.globex.gateways.test";

/// A cluster that serves the example.
pub(crate) struct Example<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) shop_address: String,
    pub(crate) shared_address: String,
}

impl<'a> Example<'a> {
    pub(crate) fn apply(cluster: &'a Cluster, root: &Path) -> Self {
        for file in ["platform", "acme", "globex", "refused"] {
            let file = format!("{}/api/examples/tenants/{file}.yaml", root.display());
            cluster.kubectl(&["apply", "-f", &file]).unwrap();
        }
        let example = Self {
            cluster,
            shop_address: programmed_address(cluster, "acme", "shop"),
            shared_address: programmed_address(cluster, "globex", "api"),
        };
        assert_eq!(
            programmed_address(cluster, "acme", "preview"),
            example.shared_address
        );
        for (address, host) in [
            (&example.shop_address, SHOP),
            (&example.shared_address, GLOBEX),
        ] {
            wait(host, || contains(example.status(address, host), "200"));
        }
        example
    }

    pub(crate) fn quota_and_ownership_refuse_gateways(&self) {
        self.wait_for("get gateway copy -n globex -o yaml", "HostnameNotOwned");
        assert_eq!(self.status(&self.shared_address, SHOP), "404");
        let message = "uses 2 of 2 gateways; delete one, or ask platform@example.com";
        self.wait_for("get gateway third -n globex -o json", message);
        self.wait_for("get events -n globex", message);
        self.wait_for("get tenant globex -o json", "refused objects: 1");
        assert_eq!(
            self.kubectl("get services -n globex -o name").trim(),
            "service/api"
        );
        eprintln!("{}", self.kubectl("get tenants"));
        self.kubectl("delete gateway copy -n globex");
        programmed_address(self.cluster, "globex", "third");
    }

    pub(crate) fn a_backend_wakes_and_sleeps(&self) {
        self.kubectl("annotate service preview -n acme --overwrite shardway.dev/wake-idle=10s shardway.dev/wake-timeout=2m");
        // The second request arrives while the first pod terminates.
        for _ in 0..2 {
            self.wait_for(
                "get deployment preview -n acme -o jsonpath={.spec.replicas}",
                "0",
            );
            let sent = Instant::now();
            assert_eq!(
                self.status(&self.shared_address, "preview.acme.gateways.test"),
                "200"
            );
            eprintln!("response of a backend at zero after {:.1?}", sent.elapsed());
        }
        self.wait_for("get events -n acme", "scaled to 1, because a request waits");
    }

    /// Prints the time between two events of a watch: a new Gateway, and its condition Programmed. It includes the API server and the load
    /// balancer.
    pub(crate) fn measure_new_gateways(&self) {
        let mut watch = self.cluster.command(self.cluster.bin().join("kubectl"));
        let watch = watch.args([
            "get",
            "gateways",
            "-n",
            "acme",
            "--watch",
            "--request-timeout=10m",
        ]);
        let mut watch = watch.stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(watch.stdout.take().unwrap())
            .lines()
            .map(Result::unwrap);
        let file = tempfile::NamedTempFile::new().unwrap();
        let work_before = self.own_work();
        let times = ["new-1", "new-2", "new-3", "new-4", "new-5"].map(|name| {
            let spec = "{gatewayClassName: shardway, listeners: [{name: http, protocol: HTTP, port: 80}]}";
            let manifest = format!("apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {{name: {name}}}\nspec: {spec}");
            std::fs::write(&file, manifest).unwrap();
            std::thread::scope(|scope| {
                scope.spawn(|| self.kubectl(&format!("create -n acme -f {}", file.path().display())));
                let mut events = lines.by_ref().filter(|line| line.starts_with(name)).peekable();
                events.peek();
                let created = Instant::now();
                assert!(events.any(|line| line.contains("True")), "{name}");
                created.elapsed()
            })
        });
        eprintln!("new Gateways are programmed after {times:.0?}");
        let work = (self.own_work() - work_before) / times.len() as f64;
        eprintln!(
            "Shardway's own work for each: at most {:.0} ms",
            1000.0 * work
        );
        watch.kill().unwrap();
        watch.wait().unwrap();
    }

    /// An upper bound in seconds: the time of all rollouts, plus the CPU time of the leader, which also covers Services and statuses.
    fn own_work(&self) -> f64 {
        let addresses = self.kubectl("get pods -A -l app.kubernetes.io/component=operator -o jsonpath={.items[*].status.podIP}");
        let metrics = |address: &str| {
            let output = self
                .cluster
                .command("curl")
                .args(["-s", "-m", "60", &format!("{address}:7002/metrics")])
                .output()
                .unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        let mut page = String::new();
        wait("a leader", || {
            let mut pages = addresses.split_whitespace().map(metrics);
            let of_leader = pages.find(|page| page.contains("shardway_leader 1.0"));
            page = of_leader.ok_or("no replica leads")?;
            Ok(())
        });
        let value = |name| {
            page.lines()
                .find_map(|line| line.strip_prefix(name)?.parse::<f64>().ok())
                .unwrap()
        };
        value("shardway_propagation_duration_seconds_sum ") + value("process_cpu_seconds_total ")
    }

    /// Runs kubectl with arguments that contain no spaces.
    pub(crate) fn kubectl(&self, line: &str) -> String {
        self.cluster
            .kubectl(&Vec::from_iter(line.split(' ')))
            .unwrap()
    }

    /// Waits until the output of kubectl contains a text.
    #[track_caller]
    pub(crate) fn wait_for(&self, line: &str, expected: &str) {
        wait(expected, || contains(self.kubectl(line), expected));
    }

    pub(crate) fn status(&self, address: &str, host: &str) -> String {
        let mut curl = self.cluster.command("curl");
        curl.args([
            "-s",
            "--connect-timeout",
            "10",
            "-m",
            "130",
            "-o",
            "/dev/null",
            "-w",
            "%{http_code}",
            "-H",
            &format!("Host: {host}"),
            address,
        ]);
        String::from_utf8(curl.output().unwrap().stdout).unwrap()
    }
}

fn contains(output: String, expected: &str) -> Result<(), String> {
    if output.contains(expected) {
        Ok(())
    } else {
        Err(output)
    }
}
