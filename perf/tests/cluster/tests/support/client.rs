//! A client that sends requests in the cluster's network while a test changes something.

use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;
use std::process::Child;
use std::time::{Duration, Instant};

use perf_cluster::Cluster;

/// A URL, and the address to which its host resolves.
pub(crate) struct Target {
    pub(crate) url: String,
    pub(crate) host: String,
    pub(crate) address: String,
}

/// Sends a request to each target in turn, on a new connection each.
pub(crate) struct Client {
    shell: Child,
    folder: tempfile::TempDir,
}

impl Client {
    pub(crate) fn start(cluster: &Cluster, targets: &[Target]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut config = String::new();
        for Target { url, host, address } in targets {
            let port = if url.starts_with("https") { 443 } else { 80 };
            writeln!(config, "url = {url}\noutput = /dev/null").unwrap();
            writeln!(config, "resolve = {host}:{port}:{address}").unwrap();
        }
        fs::write(folder.path().join("config"), config).unwrap();
        let script = "while [ ! -e stop ]; do curl -sk -m 60 -K config -H 'Connection: close' \
                      -w '%{http_code} %{url} %{errormsg}\\n'; done > responses";
        let mut shell = cluster.command("sh");
        let shell = shell.args(["-c", script]).current_dir(folder.path());
        Self {
            shell: shell.spawn().unwrap(),
            folder,
        }
    }

    /// Waits for more than ten responses. Panics unless every response had this status.
    #[track_caller]
    pub(crate) fn stop_and_expect(mut self, status: &str) {
        let file = |name: &str| -> PathBuf { self.folder.path().join(name) };
        let deadline = Instant::now() + Duration::from_secs(240);
        let responses = || fs::read_to_string(file("responses")).unwrap_or_default();
        while responses().lines().count() <= 10 && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(50));
        }
        fs::write(file("stop"), "").unwrap();
        self.shell.wait().unwrap();
        let responses = fs::read_to_string(file("responses")).unwrap();
        let failed = responses.lines().filter(|line| !line.starts_with(status));
        let failed: Vec<&str> = failed.collect();
        let sent = responses.lines().count();
        eprintln!("{} of {sent} requests failed", failed.len());
        assert!(sent > 10 && failed.is_empty(), "{failed:?}");
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        // After a panic of the test.
        let _ = self.shell.kill();
        let _ = self.shell.wait();
    }
}
