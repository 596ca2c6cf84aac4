//! Operators and two shards. Each tenant has a Gateway with its name, and a client that must always get that tenant's answer.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use perf_e2e::{Programs, bin, wait_at_most};
use perf_load::marked;
use perf_testing::LoopbackRange;
use serde_json::{Value, json};

/// A recovery takes half a minute of fixed waits.
const TIMEOUT: Duration = Duration::from_secs(150);
const REPLICAS_MAX: usize = 5;

pub(crate) fn wait_for<T>(condition: &str, check: impl FnMut() -> Option<T>) -> T {
    wait_at_most(TIMEOUT, condition, check)
}

pub(crate) struct Site {
    programs: Programs,
    /// For the Gateways and the shards; for the operators.
    ranges: [LoopbackRange; 2],
    /// The wanted number of replicas in a Raft group; `None` for an operator without peers.
    pub(crate) replicas: Option<usize>,
    /// Further flags of the operators.
    pub(crate) flags: Vec<String>,
    operators: [Option<Child>; REPLICAS_MAX],
    pub(crate) shards: Vec<Child>,
    version: u64,
    traffic: Arc<Mutex<Traffic>>,
}

#[derive(Default)]
struct Traffic {
    addresses: BTreeMap<String, SocketAddr>,
    failures: Vec<String>,
}

impl Site {
    /// Nothing runs yet.
    pub(crate) fn new(replicas: Option<usize>) -> Self {
        let site = Self {
            programs: Programs::new(),
            ranges: [(); 2].map(|()| LoopbackRange::claim()),
            replicas,
            flags: Vec::new(),
            operators: Default::default(),
            shards: Vec::new(),
            version: 0,
            traffic: Arc::default(),
        };
        fs::create_dir(site.path("manifests")).unwrap();
        // As in a tarball. A replica that restarts itself must keep this name.
        symlink(bin().join("shardway"), site.path("operator")).unwrap();
        let spec = json!({"controllerName": "shardway.dev/gateway-controller"});
        site.write("class", &json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "shardway"}, "spec": spec}));
        let traffic = Arc::downgrade(&site.traffic);
        std::thread::spawn(move || {
            while let Some(traffic) = traffic.upgrade() {
                let addresses = traffic.lock().addresses.clone();
                for (tenant, address) in addresses {
                    let answer = marked::served(address, "app");
                    if !matches!(&answer, Ok(Some((of, _))) if *of == tenant) {
                        traffic
                            .lock()
                            .failures
                            .push(format!("{tenant}: {answer:?}"));
                    }
                }
                std::thread::sleep(Duration::from_millis(50));
            }
        });
        site
    }

    /// Starts all programs. The tenant `z` gets the first address and `y` the second, unlike in a new state.
    pub(crate) fn start(mut self) -> Self {
        self.start_all();
        let streams = Vec::from_iter(
            (0..REPLICAS_MAX).map(|replica| self.address(replica, 7000).to_string()),
        );
        self.shards = Vec::from_iter((0..2).map(|shard| {
            self.programs
                .shard(shard, &streams.join(","), &self.ranges[0].to_string())
        }));
        self.add("z");
        self.add("y");
        self
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.programs.path(name)
    }

    pub(crate) fn data(&self, replica: usize) -> PathBuf {
        self.path(&format!("operator-{replica}"))
    }

    pub(crate) fn address(&self, replica: usize, port: u16) -> SocketAddr {
        (self.ranges[1].address(replica as u8 + 1), port).into()
    }

    pub(crate) fn start_all(&mut self) {
        (0..self.replicas.unwrap_or(1)).for_each(|replica| self.start_operator(replica));
    }

    pub(crate) fn start_operator(&mut self, replica: usize) {
        let mut arguments = vec![
            format!("--source=dir:{}", self.path("manifests").display()),
            format!("--data={}", self.data(replica).display()),
            format!("--tls-dir={}", self.path("tls").display()),
            format!("--stream={}", self.address(replica, 7000)),
            format!("--admin={}", self.address(replica, 7002)),
            format!("--address-range={}.0/24", self.ranges[0]),
            format!("--ordinal={replica}"),
            // A shard or a replica that stalls must keep its part.
            "--prepare-deadline-ms=10000".into(),
            "--raft-tick-ms=300".into(),
        ];
        if let Some(replicas) = self.replicas {
            arguments.extend([
                format!("--replicas={replicas}"),
                format!("--peer={}", self.address(replica, 7001)),
            ]);
            arguments.extend(
                (0..REPLICAS_MAX)
                    .map(|peer| format!("--peers={peer}={}", self.address(peer, 7001))),
            );
        }
        arguments.extend(self.flags.iter().cloned());
        self.operators[replica] = Some(self.programs.spawn(
            self.path("operator").to_str().unwrap(),
            &arguments,
            &format!("operator-{replica}.log"),
        ));
    }

    /// Replaces the operator's program with a new file, as an installation does.
    pub(crate) fn install_operator(&self) {
        // A file that this process had open for writing could be busy when a child starts it.
        let mut copy = Command::new("cp");
        copy.arg("--remove-destination").arg(bin().join("shardway"));
        assert!(copy.arg(self.path("operator")).status().unwrap().success());
    }

    pub(crate) fn kill(&mut self, replica: usize) {
        if let Some(mut child) = self.operators[replica].take() {
            child.kill().and_then(|()| child.wait()).unwrap();
        }
    }

    pub(crate) fn kill_all(&mut self) {
        (0..REPLICAS_MAX).for_each(|replica| self.kill(replica));
    }

    /// Kills a replica, and deletes its data folder.
    pub(crate) fn lose(&mut self, replica: usize) {
        self.kill(replica);
        fs::remove_dir_all(self.data(replica)).unwrap();
    }

    /// Copies a folder of the site.
    pub(crate) fn copy(&self, from: &str, to: &str) {
        let copied = Command::new("cp")
            .arg("-a")
            .args([self.path(from), self.path(to)])
            .status();
        assert!(copied.unwrap().success());
    }

    pub(crate) fn write(&self, name: &str, object: &Value) {
        fs::write(self.path("new"), object.to_string()).unwrap();
        fs::rename(
            self.path("new"),
            self.path(&format!("manifests/{name}.json")),
        )
        .unwrap();
    }

    /// Writes a ClientPolicy with these fields for the Gateway of `z`.
    pub(crate) fn write_policy(&self, mut spec: Value) {
        spec["targetRefs"] =
            json!([{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "z"}]);
        self.write("policy", &json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "ClientPolicy", "metadata": {"namespace": "z", "name": "p"}, "spec": spec}));
    }

    /// Whether both shards limit the size of a head at the Gateway of `z`, or neither.
    pub(crate) fn limits_heads(&self) -> Option<bool> {
        let refuses = |address| {
            !marked::get(address, &format!("/app?{}", "x".repeat(6000)))
                .unwrap_or_default()
                .contains(" 302 ")
        };
        let [first, second] = self.targets("z").map(refuses);
        (first == second).then_some(first)
    }

    /// Creates a tenant, waits until it is served, and starts its traffic.
    pub(crate) fn add(&mut self, tenant: &str) {
        self.write(tenant, &marked::gateway(tenant, tenant, 1));
        self.change(tenant);
        let binding = self.binding(tenant);
        let address = format!(
            "{}:{}",
            binding["addresses"][0].as_str().unwrap(),
            binding["publicPort"]
        );
        self.traffic
            .lock()
            .addresses
            .insert(tenant.into(), address.parse().unwrap());
    }

    /// Changes a tenant's route, and waits until both shards serve the change.
    pub(crate) fn change(&mut self, tenant: &str) {
        self.version += 1;
        self.write(
            &format!("{tenant}-route"),
            &marked::route(tenant, tenant, "app", self.version),
        );
        let serves = |address| {
            marked::served(address, "app").ok().flatten() == Some((tenant.into(), self.version))
        };
        wait_for(&format!("the change of {tenant}"), || {
            self.targets(tenant).into_iter().all(serves).then_some(())
        });
    }

    /// Gives a tenant's route a value that the schema accepts, and that no shard can serve.
    pub(crate) fn spoil_route(&self, tenant: &str) {
        let mut route = marked::route(tenant, tenant, "app", self.version + 1);
        route["spec"]["rules"][0]["retry"] = json!({"backoff": "10h"});
        self.write(&format!("{tenant}-route"), &route);
    }

    /// Whether both shards serve a version of a tenant's route.
    pub(crate) fn serves(&self, tenant: &str) -> bool {
        self.targets(tenant)
            .into_iter()
            .all(|address| marked::served(address, "app").is_ok_and(|served| served.is_some()))
    }

    fn targets(&self, tenant: &str) -> [SocketAddr; 2] {
        let port = self.binding(tenant)["targetPort"].as_u64().unwrap() as u16;
        [240, 241].map(|last| (self.ranges[0].address(last), port).into())
    }

    fn binding(&self, tenant: &str) -> Value {
        wait_for("the binding", || {
            let bindings = self.get(self.leader(), "/api/v1/bindings");
            bindings
                .as_array()?
                .iter()
                .find(|binding| binding["name"] == tenant)
                .cloned()
        })
    }

    /// Null without an answer.
    pub(crate) fn get(&self, replica: usize, path: &str) -> Value {
        let response = marked::get(self.address(replica, 7002), path).unwrap_or_default();
        let body = response.split_once("\r\n\r\n").unwrap_or_default().1;
        serde_json::from_str(body).unwrap_or_default()
    }

    pub(crate) fn info(&self) -> Value {
        self.get(self.leader(), "/api/v1/info")
    }

    pub(crate) fn leader(&self) -> usize {
        let leads =
            |replica: &usize| self.get(*replica, "/api/v1/info")["raft"]["role"] == "leader";
        wait_for("a leader", || (0..REPLICAS_MAX).find(leads))
    }

    /// Runs `shardway` in the site's folder, for one replica. The error is its output.
    pub(crate) fn shardway_at(&self, replica: usize, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new(bin().join("shardway"));
        let output = command
            .args(arguments)
            .arg("--data")
            .arg(self.data(replica))
            .current_dir(self.path(""))
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if output.status.success() {
            Ok(text)
        } else {
            Err(text)
        }
    }

    pub(crate) fn shardway(&self, arguments: &[&str]) -> Result<String, String> {
        self.shardway_at(self.leader(), arguments)
    }

    pub(crate) fn wait_for_problem(&self, text: &str) {
        wait_for(text, || {
            self.shardway(&["status"])
                .err()
                .filter(|output| output.contains(text))
        });
    }

    /// Waits until the wanted replicas are voters with one state, and `status` finds no problem.
    pub(crate) fn wait_until_healthy(&self) {
        let replicas = self.replicas.unwrap_or(1);
        wait_for("a healthy group", || {
            let info = self.info();
            let members = info["raft"]["members"].as_array()?;
            let are_voters =
                members.len() == replicas && members.iter().all(|member| member["voter"] == true);
            let are_equal = (0..replicas)
                .all(|replica| self.get(replica, "/api/v1/info")["rootHash"] == info["rootHash"]);
            (are_voters && are_equal && self.shardway(&["status"]).is_ok()).then_some(())
        });
    }

    pub(crate) fn log(&self, replica: usize) -> String {
        fs::read_to_string(self.path(&format!("operator-{replica}.log"))).unwrap_or_default()
    }

    /// Ends the traffic of all tenants so far.
    pub(crate) fn stop_traffic(&self) {
        self.traffic.lock().addresses.clear();
        std::thread::sleep(Duration::from_millis(500));
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let failures = std::mem::take(&mut self.traffic.lock().failures);
        self.kill_all();
        for shard in &mut self.shards {
            let _ = shard.kill().and_then(|()| shard.wait());
        }
        if std::thread::panicking() || !failures.is_empty() {
            (0..REPLICAS_MAX)
                .for_each(|replica| eprintln!("operator {replica}:\n{}", self.log(replica)));
        }
        assert!(
            failures.is_empty() || std::thread::panicking(),
            "{failures:#?}"
        );
    }
}
