//! The readiness and liveness probes of one container, with the settings of its pod.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Each probe has its own thread, which ends after this is dropped.
pub(super) struct Probes {
    /// Failures in a row.
    readiness: Arc<AtomicU32>,
    liveness: Arc<AtomicU32>,
}

const READINESS_FAILURES: u32 = 3;
const LIVENESS_FAILURES: u32 = 6;

impl Probes {
    pub(super) fn start(admin: SocketAddr) -> Self {
        let start = |path: &'static str, failures, period, timeout| {
            let failures = Arc::new(AtomicU32::new(failures));
            let shared = Arc::downgrade(&failures);
            let [period, timeout] = [period, timeout].map(Duration::from_secs);
            std::thread::spawn(move || {
                repeat(&shared, period, || get(admin, "chaos.test", path, timeout));
            });
            failures
        };
        Self {
            readiness: start("/readyz", READINESS_FAILURES, 1, 2),
            liveness: start("/healthz", 0, 10, 5),
        }
    }

    pub(super) fn is_ready(&self) -> bool {
        self.readiness.load(Relaxed) < READINESS_FAILURES
    }

    pub(super) fn is_dead(&self) -> bool {
        self.liveness.load(Relaxed) >= LIVENESS_FAILURES
    }
}

fn repeat(failures: &Weak<AtomicU32>, period: Duration, probe: impl Fn() -> io::Result<String>) {
    loop {
        std::thread::sleep(period);
        let Some(failures) = failures.upgrade() else {
            return;
        };
        if probe().is_ok_and(|response| response.starts_with("HTTP/1.1 200")) {
            failures.store(0, Relaxed);
        } else {
            failures.fetch_add(1, Relaxed);
        }
    }
}

/// The response to a GET on a new connection, with its head.
pub(super) fn get(
    address: SocketAddr,
    host: &str,
    path: &str,
    timeout: Duration,
) -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}
