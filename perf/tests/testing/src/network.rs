//! Separates the network of a test from that of other tests and of the machine.

use std::fmt;
use std::fs;
use std::net::{Ipv4Addr, UdpSocket};
use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::{skip, test_name};

/// Runs `test` in a network namespace that has only the loopback interface, so that even a broken address guard reaches nothing.
///
/// If this process is not in such a namespace, the test runs in a child process. If the machine allows no namespace, the test is skipped.
///
/// # Panics
/// If the test fails.
pub fn in_own_network(test: impl FnOnce()) {
    if has_only_loopback() {
        return test();
    }
    let Some(flags) = allowed_flags() else {
        return skip(NOT_ALLOWED);
    };
    assert!(
        std::env::var_os(IS_CHILD).is_none(),
        "the new network namespace has a route out"
    );
    let output = unshare(flags)
        .arg(std::env::current_exe().expect("find the test's program"))
        .args([&test_name(), "--exact", "--include-ignored"])
        .env(IS_CHILD, "1")
        .output()
        .expect("start unshare");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    // With a wrong name, the child would run no test and succeed.
    assert!(
        output.status.success() && text.contains(" 1 passed"),
        "{text}"
    );
}

/// Starts this program again in a network namespace that has only the loopback interface, unless it is in one.
///
/// # Errors
/// If the machine allows no namespace.
pub fn enter_own_network() -> Result<(), String> {
    if has_only_loopback() {
        return Ok(());
    }
    if std::env::var_os(IS_CHILD).is_some() {
        return Err("the new network namespace has a route out".into());
    }
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let error = unshare(allowed_flags().ok_or(NOT_ALLOWED)?)
        .arg(program)
        .args(std::env::args_os().skip(1))
        .env(IS_CHILD, "1")
        .exec();
    Err(format!("start unshare: {error}"))
}

const NOT_ALLOWED: &str =
    "it needs a network namespace: install iproute2, and run it as root with CAP_SYS_ADMIN";

/// The flags with which `unshare` works on this machine.
fn allowed_flags() -> Option<&'static [&'static str]> {
    // The second form needs no root.
    let forms: [&[&str]; 2] = [&["--net"], &["--user", "--map-root-user", "--net"]];
    forms.into_iter().find(|flags| {
        let probe = unshare(flags).arg("true").output();
        probe.is_ok_and(|output| output.status.success())
    })
}

/// Set in the child process, which must not start another one.
const IS_CHILD: &str = "SHARDWAY_IN_OWN_NETWORK";

fn unshare(flags: &[&str]) -> Command {
    let mut command = Command::new("unshare");
    let script = r#"ip link set lo up && exec "$@""#;
    command.args(flags).args(["sh", "-c", script, "sh"]);
    command
}

fn has_only_loopback() -> bool {
    let read = |name: &str| fs::read_to_string(format!("/proc/thread-self/net/{name}"));
    // A kernel without IPv6 lacks the second file.
    read("route").is_ok_and(|ipv4| has_no_way_out(&ipv4, &read("ipv6_route").unwrap_or_default()))
}

/// Reads the kernel's tables of routes. Interfaces would be a worse sign: some kernels add unused tunnel devices to each namespace.
fn has_no_way_out(ipv4: &str, ipv6: &str) -> bool {
    let ipv4 = ipv4
        .lines()
        .skip(1)
        .map(|row| row.split_whitespace().next());
    let ipv6 = ipv6.lines().map(|row| row.split_whitespace().last());
    ipv4.chain(ipv6).flatten().all(|device| device == "lo")
}

/// The addresses `127.SECOND.THIRD.0/24`, which no other test uses until this process ends. It is displayed as `127.SECOND.THIRD`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LoopbackRange {
    /// From 100 to 199. A user's `shardway up` has lower numbers.
    pub second: u8,
    /// From 0 to 199.
    pub third: u8,
}

impl LoopbackRange {
    /// Claims a free range.
    ///
    /// # Panics
    /// If all 20,000 ranges are claimed.
    pub fn claim() -> Self {
        const COUNT: u32 = 100 * 200;
        /// A socket with this port marks the range. The kernel releases the socket also if the test is killed.
        const MARK_PORT: u16 = 19_999;
        // Programs of an ended test can outlive it for a moment, so each process begins elsewhere.
        let first = std::process::id().wrapping_mul(211) % COUNT;
        for number in (first..COUNT).chain(0..first) {
            let range = Self {
                second: 100 + (number / 200) as u8,
                third: (number % 200) as u8,
            };
            if let Ok(mark) = UdpSocket::bind((range.address(255), MARK_PORT)) {
                std::mem::forget(mark);
                return range;
            }
        }
        panic!("no range of loopback addresses is free");
    }

    /// An address of this range.
    pub fn address(self, last: u8) -> Ipv4Addr {
        Ipv4Addr::new(127, self.second, self.third, last)
    }
}

impl fmt::Display for LoopbackRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "127.{}.{}", self.second, self.third)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_claim_gets_another_range() {
        let ranges = Vec::from_iter((0..300).map(|_| LoopbackRange::claim()));
        for (at, range) in ranges.iter().enumerate() {
            assert!(!ranges[..at].contains(range), "{range}");
        }
    }

    #[test]
    fn a_route_through_any_other_device_is_a_way_out() {
        let head = "Iface\tDestination\tGateway\n";
        assert!(has_no_way_out(head, "0000 80 0000 00 lo\n"));
        assert!(!has_no_way_out(&format!("{head}eth0\t0000\t0100\n"), ""));
        assert!(!has_no_way_out(head, "0000 80 0000 00 lo\nfe80 40 eth0\n"));
    }

    #[test]
    fn the_own_network_has_loopback_and_no_other_address() {
        in_own_network(|| {
            let output = Command::new("ip").args(["-o", "address"]).output();
            let text = String::from_utf8(output.expect("start ip").stdout).expect("text");
            assert!(text.contains(" 127.0.0.1/8 "), "{text}");
            assert!(text.lines().all(|line| line.contains(": lo ")), "{text}");
        });
    }
}
