//! Three operators and two shards, configured as in a cluster. Each tenant has a namespace and a Gateway with its name, and the route `app`.

use std::fs;
use std::net::SocketAddr;
use std::process::Child;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use perf_e2e::{Programs, SmallVolume, wait_for};
use perf_load::marked;
use serde_json::{Value, json};

use super::invariants::Invariants;
use super::link::Link;
use perf_e2e::api_server::ApiServer;
use perf_e2e::store::Store;

const STREAM_PORT: u16 = 7000;
const PEER_PORT: u16 = 7001;
const ADMIN_PORT: u16 = 7002;

pub(crate) struct Group {
    pub(crate) store: Arc<Mutex<Store>>,
    pub(crate) api_servers: [Arc<ApiServer>; 3],
    /// The volumes of the replicas; without them, they use folders.
    pub(crate) volumes: Vec<SmallVolume>,
    /// From each shard to each replica.
    links: Vec<[Link; 3]>,
    /// The replicas, then the shards. Process N has the address `RANGE.(N + 1)`.
    processes: [Option<Child>; 5],
    range: String,
    programs: Programs,
    version: AtomicU64,
    pub(crate) invariants: Invariants,
}

impl Group {
    /// Returns when both shards serve the tenant `steady`. From then on, the [`Invariants`] are checked.
    pub(crate) fn start(volumes: Vec<SmallVolume>) -> Self {
        let store = Arc::<Mutex<Store>>::default();
        let mut group = Self {
            api_servers: [(); 3].map(|()| ApiServer::start(Arc::clone(&store))),
            invariants: Invariants::start(Arc::clone(&store)),
            store,
            volumes,
            links: Vec::new(),
            processes: Default::default(),
            range: perf_testing::LoopbackRange::claim().to_string(),
            programs: Programs::new(),
            version: AtomicU64::new(1),
        };
        let class = json!({"controllerName": "shardway.dev/gateway-controller"});
        group.put(
            "gatewayclasses",
            json!({"metadata": {"name": "shardway"}, "spec": class}),
        );
        group.put(
            "shardpools",
            json!({"metadata": {"namespace": "system", "name": "default"}, "spec": {"shards": 2}}),
        );
        (0..3).for_each(|replica| group.start_operator(replica));
        for shard in 0..2 {
            group.start_shard(shard);
            group.mark_ready(shard);
        }
        group.create("steady", 1);
        group.change_and_wait("steady");
        group
    }

    fn address(&self, process: usize, port: u16) -> SocketAddr {
        format!("{}.{}:{port}", self.range, process + 1)
            .parse()
            .unwrap()
    }

    pub(crate) fn start_operator(&mut self, replica: usize) {
        let name = format!("operator-{replica}");
        let kubeconfig = self.programs.path(&format!("{name}.kubeconfig"));
        let config = json!({
            "current-context": "fake",
            "contexts": [{"name": "fake", "context": {"cluster": "fake"}}],
            "clusters": [{"name": "fake", "cluster": {"server": format!("http://{}", self.api_servers[replica].address)}}],
        });
        fs::write(&kubeconfig, config.to_string()).unwrap();
        let data = self
            .volumes
            .get(replica)
            .map_or(self.programs.path(&name), |volume| volume.path().to_owned());
        let mut arguments = vec![
            format!("--data={}", data.display()),
            format!("--ordinal={replica}"),
            // With the default, starved replicas elect a new leader before the last one has caught up.
            "--raft-tick-ms=400".to_owned(),
            format!("--stream={}", self.address(replica, STREAM_PORT)),
            format!("--peer={}", self.address(replica, PEER_PORT)),
            format!("--admin={}", self.address(replica, ADMIN_PORT)),
        ];
        arguments
            .extend((0..3).map(|peer| format!("--peers={peer}={}", self.address(peer, PEER_PORT))));
        let mut command = self
            .programs
            .command("operator", &arguments, &format!("{replica}.log"));
        command.args("--source=kube --replicas=3 --pool=default --pod-namespace=system --peers-service=peers --insecure-stream".split(' '));
        self.processes[replica] = Some(
            command
                .env_clear()
                .env("KUBECONFIG", kubeconfig)
                // As with a limit of one CPU: a second worker would often hide a task that blocks the first.
                .env("TOKIO_WORKER_THREADS", "1")
                .spawn()
                .unwrap(),
        );
    }

    /// Starts a killed replica, and waits until it is ready.
    pub(crate) fn restart_operator(&mut self, replica: usize) {
        self.start_operator(replica);
        wait_for("the restart", || {
            let response = self.admin(replica, "/readyz");
            response.contains("200 OK").then_some(())
        });
    }

    /// Stops a shard as a rolling update does, and starts it again.
    pub(crate) fn replace_shard(&mut self, shard: usize) {
        let mut pod = self
            .store
            .lock()
            .get("pods", "system", &format!("default-shard-{shard}"));
        pod["status"]["conditions"][0]["status"] = "False".into();
        self.put("pods", pod);
        wait_for("the shard to leave the slices", || {
            let slices = self.store.lock().list("endpointslices");
            slices
                .iter()
                .all(|slice| marked::endpoints(slice, "serving").len() == 1)
                .then_some(())
        });
        self.invariants.wait_for_check();
        let mut child = self.processes[3 + shard].take().unwrap();
        assert!(
            std::process::Command::new("kill")
                .arg(child.id().to_string())
                .status()
                .unwrap()
                .success()
        );
        child.wait().unwrap();
        self.start_shard(shard);
        wait_for("the readiness probe", || {
            self.admin(3 + shard, "/readyz")
                .starts_with("HTTP/1.1 200")
                .then_some(())
        });
        self.mark_ready(shard);
    }

    fn start_shard(&mut self, shard: usize) {
        let links = [0, 1, 2].map(|replica| Link::to(self.address(replica, STREAM_PORT)));
        let admin = self.address(3 + shard, ADMIN_PORT);
        let mut arguments = vec![
            format!("--id={shard}"),
            format!("--data={}", self.programs.path("shards").display()),
            format!("--target-address={}", admin.ip()),
            format!("--admin={admin}"),
        ];
        arguments
            .extend(["--workers=1", "--access-log=false", "--insecure-stream"].map(str::to_owned));
        arguments.extend(
            links
                .iter()
                .map(|link| format!("--operator={}", link.address)),
        );
        self.processes[3 + shard] = Some(self.programs.spawn(
            "shard-proxy",
            &arguments,
            &format!("{}.log", 3 + shard),
        ));
        self.links
            .splice(shard..self.links.len().min(shard + 1), [links]);
    }

    fn mark_ready(&self, shard: usize) {
        let admin = self.address(3 + shard, ADMIN_PORT);
        let pod = json!({
            "metadata": {"namespace": "system", "name": format!("default-shard-{shard}"), "labels": {"shardway.dev/pool": "default"}},
            "status": {"podIPs": [{"ip": admin.ip()}], "conditions": [{"type": "Ready", "status": "True"}]},
        });
        self.put("pods", pod);
    }

    pub(crate) fn kill(&mut self, process: usize) {
        if let Some(mut child) = self.processes[process].take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    pub(crate) fn pid(&self, process: usize) -> u32 {
        self.processes[process].as_ref().unwrap().id()
    }

    /// Waits until a process ends by itself, and returns its exit code.
    pub(crate) fn wait_for_exit(&mut self, process: usize) -> Option<i32> {
        let child = self.processes[process].as_mut().unwrap();
        wait_for("the end of the process", || child.try_wait().unwrap()).code()
    }

    /// Lets a shard reach only these replicas.
    pub(crate) fn connect(&self, shard: usize, replicas: &[usize]) {
        for (replica, link) in self.links[shard].iter().enumerate() {
            link.set_open(replicas.contains(&replica));
        }
    }

    /// Moves a shard to a replica. It can reach all of them afterwards.
    pub(crate) fn move_shard(&self, shard: usize, replica: usize) {
        self.connect(shard, &[replica]);
        self.change_and_wait("steady");
        self.connect(shard, &[0, 1, 2]);
    }

    pub(crate) fn admin(&self, process: usize, path: &str) -> String {
        marked::get(self.address(process, ADMIN_PORT), path).unwrap_or_default()
    }

    pub(crate) fn metric(&self, process: usize, series: &str) -> Option<f64> {
        marked::metric(self.address(process, ADMIN_PORT), series)
    }

    pub(crate) fn shard_metric(&self, shard: usize, series: &str) -> Option<f64> {
        self.metric(3 + shard, series)
    }

    pub(crate) fn leader(&self) -> usize {
        wait_for("a leader", || {
            (0..3).find(|replica| self.metric(*replica, "shardway_leader") == Some(1.0))
        })
    }

    pub(crate) fn log(&self, process: usize) -> String {
        fs::read_to_string(self.programs.path(&format!("{process}.log"))).unwrap_or_default()
    }

    pub(crate) fn put(&self, plural: &str, object: Value) {
        self.store.lock().put(plural, object);
    }

    pub(crate) fn create(&self, tenant: &str, listeners: u16) {
        self.change(tenant);
        self.put("gateways", marked::gateway(tenant, tenant, listeners));
    }

    /// Writes a new version of a tenant's route, and returns it.
    pub(crate) fn change(&self, tenant: &str) -> u64 {
        let version = self.version.fetch_add(1, Ordering::Relaxed);
        self.put("httproutes", marked::route(tenant, tenant, "app", version));
        version
    }

    /// Changes a route, and waits until both shards are ready for its Gateway and serve the change.
    pub(crate) fn change_and_wait(&self, tenant: &str) {
        let expected = Some((tenant.to_owned(), self.change(tenant)));
        wait_for(&format!("both shards to serve {expected:?}"), || {
            let endpoints = self.endpoints(tenant, "ready").into_iter();
            (endpoints
                .filter(|address| marked::served(*address, "app").ok().flatten() == expected)
                .count()
                == 2)
                .then_some(())
        });
    }

    pub(crate) fn slice(&self, tenant: &str) -> Value {
        self.store
            .lock()
            .get("endpointslices", tenant, &format!("shardway-{tenant}-v4"))
    }

    /// One address for each shard that has the condition in the tenant's slice.
    pub(crate) fn endpoints(&self, tenant: &str, condition: &str) -> Vec<SocketAddr> {
        let mut endpoints = marked::endpoints(&self.slice(tenant), condition);
        endpoints.dedup_by_key(|address| address.ip());
        endpoints
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let violations = self.invariants.finish();
        for process in 0..self.processes.len() {
            self.kill(process);
            if std::thread::panicking() || !violations.is_empty() {
                eprintln!("process {process}:\n{}", self.log(process));
            }
        }
        eprintln!("violations: {violations:#?}");
        assert!(violations.is_empty() || std::thread::panicking());
    }
}
