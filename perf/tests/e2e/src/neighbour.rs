//! A tenant that only wants to be served, while a test harms the shards that it shares with another one.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use crate::Up;

/// Pause between two requests.
const PAUSE: Duration = Duration::from_millis(10);

/// Sends requests of the example's tenant `team-b` until the test ends, each on its own connection.
pub struct Neighbour {
    stop: Arc<AtomicBool>,
    requests: JoinHandle<(usize, Vec<String>)>,
}

impl Neighbour {
    /// Starts the requests. `up` must serve the example `quickstart`.
    pub fn start(up: &Up) -> Self {
        let (address, port, _) = up.binding("team-b", "api", 8080);
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let requests = std::thread::spawn(move || {
            let (mut sent, mut errors) = (0, Vec::new());
            while !stopped.load(Ordering::Relaxed) {
                sent += 1;
                errors.extend(request(&address, port).err());
                std::thread::park_timeout(PAUSE);
            }
            (sent, errors)
        });
        Self { stop, requests }
    }

    /// Stops the requests. Panics if one of them failed.
    pub fn expect_no_errors(self) {
        self.stop.store(true, Ordering::Relaxed);
        let (sent, errors) = self.requests.join().unwrap();
        let first = errors.first().map_or("", String::as_str);
        assert!(
            errors.is_empty(),
            "{} of {sent} requests of the other tenant failed; the first: {first}",
            errors.len()
        );
        assert!(sent > 0, "the other tenant sent no request");
    }
}

fn request(address: &str, port: u16) -> Result<(), String> {
    let text = |error: std::io::Error| error.to_string();
    let mut connection = TcpStream::connect((address, port)).map_err(text)?;
    connection
        .set_read_timeout(Some(crate::TIMEOUT))
        .map_err(text)?;
    connection
        .write_all(b"GET / HTTP/1.1\r\nHost: api.team-b.test\r\nConnection: close\r\n\r\n")
        .map_err(text)?;
    let mut response = Vec::new();
    connection.read_to_end(&mut response).map_err(text)?;
    if response.starts_with(b"HTTP/1.1 200 ") {
        return Ok(());
    }
    let line = response.split(|byte| *byte == b'\r').next();
    Err(format!(
        "response {:?}",
        String::from_utf8_lossy(line.unwrap_or_default())
    ))
}
