//! The two kinds of load: requests at a constant rate, and idle connections.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use perf_load::open_loop::{Settings, Target};

use crate::http::Client;
use crate::tenancy::joined;
use crate::tenancy::moves::send_requests;

const HOST: &str = "any.test";

/// Sends requests to the targets in turn while `observe` runs.
pub(super) fn with_requests<T>(
    targets: &[SocketAddr],
    per_sec: u32,
    observe: impl FnOnce() -> T,
) -> anyhow::Result<T> {
    let targets = targets.iter().map(|address| Target {
        address: *address,
        host: HOST.into(),
    });
    let settings = Settings {
        targets: targets.collect(),
        per_sec,
        response_within: Duration::from_secs(10),
    };
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let clients = scope.spawn(|| send_requests(&settings, &stop));
        let observed = observe();
        stop.store(true, Ordering::Relaxed);
        let report = joined(clients.join())?;
        if report.failed > 0 {
            println!("  {} of {} requests failed", report.failed, report.sent);
        }
        Ok(observed)
    })
}

/// Connections to one Gateway that stay open.
pub(super) struct Held {
    address: SocketAddr,
    clients: Vec<Client>,
}

impl Held {
    pub(super) fn new(address: SocketAddr) -> Self {
        let clients = Vec::new();
        Self { address, clients }
    }

    /// Tries once to open each missing connection. Returns whether all of them answer afterwards.
    pub(super) fn refill(&mut self, wanted: usize) -> bool {
        for _ in self.clients.len()..wanted {
            let opened = Client::open(self.address).ok();
            self.clients
                .extend(opened.and_then(|mut client| answers(&mut client).then_some(client)));
        }
        self.drop_closed();
        self.clients.len() >= wanted
    }

    /// Sends a request on each connection, and forgets those without a response.
    pub(super) fn drop_closed(&mut self) {
        self.clients.retain_mut(answers);
    }
}

fn answers(client: &mut Client) -> bool {
    client.status(HOST).is_ok_and(|status| status == 200)
}
