//! Measures a difference of CPU that is smaller than the noise of a long run.
//!
//! The speed of a virtual machine changes within seconds, so two addresses of one process take turns every few milliseconds. The place of
//! a socket in memory also matters, so each block of such pairs has new connections, and only blocks count as independent samples.

use std::fmt;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::ensure;

use crate::proc::cpu;

const CONNECTIONS: usize = 64;
/// Size of the backend's body.
const BODY_BYTES: usize = 1024;

/// The medians of one block, microseconds for each request.
pub(super) struct Block {
    /// The CPU at the first address.
    pub(super) base: f64,
    /// What the second address needs more.
    pub(super) added: f64,
}

impl Block {
    /// Sends the same request to two addresses of a process. It must share its processor with the caller: the kernel's account of a
    /// running thread is not exact.
    pub(super) fn measure(
        pid: u32,
        addresses: [SocketAddr; 2],
        request: &[u8],
        pairs: usize,
    ) -> anyhow::Result<Self> {
        let mut sides = [Vec::new(), Vec::new()];
        for number in 0..CONNECTIONS {
            for side in [number % 2, 1 - number % 2] {
                let stream = TcpStream::connect(addresses[side])?;
                stream.set_read_timeout(Some(Duration::from_secs(30)))?;
                sides[side].push(stream);
            }
        }
        sides.iter().try_for_each(|side| batch(side, request))?;
        let (mut base, mut added) = (Vec::new(), Vec::new());
        let mut before = cpu(&[pid]);
        for _ in 0..pairs {
            let mut micros = [0.0; 2];
            // Each side always follows the other. Two turns in a row would find warmer caches.
            for side in [0, 1] {
                batch(&sides[side], request)?;
                let after = cpu(&[pid]);
                micros[side] =
                    after.saturating_sub(before).as_secs_f64() * 1e6 / CONNECTIONS as f64;
                before = after;
            }
            base.push(micros[0]);
            added.push(micros[1] - micros[0]);
        }
        Ok(Self {
            base: Estimate::of(base).median,
            added: Estimate::of(added).median,
        })
    }
}

/// Sends a request on each connection, and then reads all responses. Each must be a 200.
fn batch(connections: &[TcpStream], request: &[u8]) -> anyhow::Result<()> {
    for mut stream in connections {
        stream.write_all(request)?;
    }
    let mut buffer = [0; 4 * BODY_BYTES];
    for mut stream in connections {
        let mut length = 0_usize;
        while !buffer[..length.saturating_sub(BODY_BYTES)].ends_with(b"\r\n\r\n") {
            let count = stream.read(&mut buffer[length..])?;
            length += count;
            ensure!(
                count > 0 && buffer.starts_with(b"HTTP/1.1 200"),
                "a request failed: {}",
                String::from_utf8_lossy(&buffer[..length])
            );
        }
    }
    Ok(())
}

/// A median with its confidence interval of 95%.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Estimate {
    pub(super) median: f64,
    pub(super) low: f64,
    pub(super) high: f64,
}

impl Estimate {
    /// The interval is that of the sign test, which assumes no distribution. It needs at least 6 samples.
    pub(super) fn of(mut samples: Vec<f64>) -> Self {
        samples.sort_by(f64::total_cmp);
        let count = samples.len();
        let outside = ((count as f64 - 1.96 * (count as f64).sqrt() - 1.0) / 2.0) as usize;
        Self {
            median: f64::midpoint(samples[(count - 1) / 2], samples[count / 2]),
            low: samples[outside],
            high: samples[count - 1 - outside],
        }
    }
}

impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:.2} ({:.2} to {:.2})",
            self.median, self.low, self.high
        )
    }
}

#[cfg(test)]
mod tests {
    use super::Estimate;

    #[test]
    fn the_interval_has_the_ranks_of_the_binomial_distribution() {
        for (count, low, median, high) in [
            (6, 1.0, 3.5, 6.0),
            (25, 8.0, 13.0, 18.0),
            (100, 40.0, 50.5, 61.0),
        ] {
            let samples = (1..=count).rev().map(f64::from).collect();
            assert_eq!(Estimate::of(samples), Estimate { median, low, high });
        }
    }
}
