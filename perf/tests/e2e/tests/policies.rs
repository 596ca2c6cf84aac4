//! The example `policies` over time: several shards, changes, mistakes, restarts and logins. `examples.rs` runs its README.

mod actions;
mod explain;
mod issuer;
mod logins;
mod mistakes;
mod never_open;
mod traffic;

use std::fs;
use std::path::PathBuf;

use perf_e2e::{Up, example, wait_for};

/// `up` with the Gateway of the example.
struct Demo {
    up: Up,
    /// The scheme, address and port of the Gateway.
    origin: String,
}

impl Demo {
    /// Serves these files of the example.
    fn start(files: &[&str]) -> Self {
        let files = files.iter().chain(&["gateway.yaml"]).map(|name| file(name));
        Self::of(Up::start_with_files(&Vec::from_iter(files)))
    }

    fn of(up: Up) -> Self {
        let (address, port, _) = up.binding("demo", "edge", 8080);
        let origin = format!("http://{address}:{port}");
        Self { up, origin }
    }

    /// Adds a changed file of the example.
    fn add(&self, name: &str, change: impl FnOnce(String) -> String) {
        self.write(name, &change(fs::read_to_string(file(name)).unwrap()));
    }

    fn write(&self, name: &str, text: &str) {
        let temporary = self.up.folder.join(".new");
        fs::write(&temporary, text).unwrap();
        fs::rename(temporary, self.up.folder.join(name)).unwrap();
    }

    /// The heads and bodies of the responses.
    fn curl(&self, flags: &str, url: &str) -> String {
        self.up.shell(&format!(
            "curl -qsi --noproxy '*' -m 30 {flags} '{url}' || true"
        ))
    }

    /// The Gateway on each of the two shards.
    fn shards(&self) -> [String; 2] {
        let (.., port) = self.up.binding("demo", "edge", 8080);
        [0, 1].map(|shard| format!("http://{}:{port}", self.up.shard_address(shard)))
    }

    /// The status of a request on each shard; 0 without a response.
    fn statuses(&self, flags: &str, path: &str) -> [u16; 2] {
        self.shards().map(|shard| {
            let response = self.curl(flags, &format!("{shard}{path}"));
            response
                .split(' ')
                .nth(1)
                .map_or(0, |code| code.parse().unwrap())
        })
    }

    fn wait_for_status(&self, flags: &str, path: &str, status: u16) {
        wait_for(&format!("{status} for {flags} {path}"), || {
            (self.statuses(flags, path) == [status; 2]).then_some(())
        });
    }

    /// Waits until `shardway status` lists a problem with this text.
    fn wait_for_problem(&self, text: &str) {
        wait_for(&format!("the problem {text:?}"), || {
            self.up
                .shardway(&["status"])
                .err()
                .filter(|output| output.contains(text))
        });
    }

    /// Fails if one of the texts is in a dump, a status, a log or a backup.
    fn assert_hidden(&self, secrets: &[&str]) {
        let up = &self.up;
        let read = |name: &str| {
            String::from_utf8_lossy(&fs::read(up.data.join(name)).unwrap()).into_owned()
        };
        let dump = |admin: &str| {
            up.shell(&format!(
                "curl -qsf --noproxy '*' -m 30 http://{}/dump",
                admin.trim()
            ))
        };
        up.shardway(&["backup", up.data.join("backup").to_str().unwrap()])
            .unwrap();
        let mut places = vec![
            ("the output of up", up.output()),
            (
                "the operator's dump",
                dump(up.operator().unwrap()["admin"].as_str().unwrap()),
            ),
            (
                "the statuses",
                up.shardway(&["get", "policies,routes,gateways", "-A", "-o", "yaml"])
                    .unwrap(),
            ),
        ];
        places.extend(
            ["shard-0/admin.addr", "shard-1/admin.addr"]
                .map(|name| ("a shard's dump", dump(&read(name)))),
        );
        places.extend(
            ["backup", "operator.log", "shard-0.log", "shard-1.log"].map(|name| (name, read(name))),
        );
        // The texts of a backup can be found, so the absence of the secrets means something.
        assert!(read("backup").contains("secretRef"));
        for (place, text) in places {
            for secret in secrets {
                assert!(!text.contains(secret), "{place} contains {secret}");
            }
        }
    }
}

fn file(name: &str) -> PathBuf {
    example("policies").join(name)
}
