//! One HAProxy for one listener. Its targets change through the runtime API, so connections and the results of checks survive.

use std::fs;
use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self, UnixStream};
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, ensure};

use super::targets::{Listener, Mode};
use crate::run::wait;

/// Time for a connection to a target, also that of a check. Behind a load balancer for packets, a client can repeat its SYN several times.
/// kube-network-policies needs that: it drops the queued packets whenever a pod changes.
const CONNECT_TIMEOUT: &str = "5s";
/// Checks in a row after which a target is down.
const FAILURES: u8 = 2;

/// The process ends when this is dropped.
pub(super) struct Haproxy {
    listener: Listener,
    check_interval: Duration,
    process: Child,
}

impl Drop for Haproxy {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Haproxy {
    pub(super) fn start(
        listener: Listener,
        check_interval: Duration,
        folder: &Path,
    ) -> anyhow::Result<Self> {
        let Listener { address, mode } = listener;
        let check = match mode {
            Mode::Local { .. } => "option httpchk GET /healthz",
            Mode::NodePorts | Mode::Pods => "",
        };
        let socket = socket_name(address);
        // As in a load balancer for packets, a failed connection is not tried again at another target.
        let config = format!(
            "global
              nbthread 1
              maxconn 4000
              stats socket abns@{socket} level admin
            listen service
              bind {address}
              mode tcp
              balance roundrobin
              retries 0
              timeout connect {CONNECT_TIMEOUT}
              timeout check {CONNECT_TIMEOUT}
              timeout client 350s
              timeout server 350s
              {check}\n"
        );
        fs::create_dir_all(folder)?;
        let file = folder.join(format!("{address}.cfg"));
        fs::write(&file, config)?;
        let mut command = Command::new("setpriv");
        command
            .args(["--pdeathsig=KILL", "haproxy", "-db", "-f"])
            .arg(file);
        let process = command.spawn().context("start HAProxy")?;
        let started = Self {
            listener,
            check_interval,
            process,
        };
        wait("start HAProxy", Duration::from_secs(30), || {
            Ok(ask(address, "show info").is_ok())
        })?;
        Ok(started)
    }

    /// Adds a target, which gets connections after it has passed its checks.
    pub(super) fn register(&self, target: SocketAddr) -> anyhow::Result<()> {
        let (port, successes) = match self.listener.mode {
            Mode::NodePorts => (target.port(), 2),
            Mode::Local { check_port } => (check_port, 2),
            Mode::Pods => (target.port(), 3),
        };
        let (name, interval) = (server(target), self.check_interval.as_millis());
        // Source ports are used in turn. A random one could match the conntrack entry of a failed connection, which leads to a lost pod.
        let source = format!("{}:10000-61000", own_address(target)?);
        // A server that is enabled counts as healthy, so it has no weight until it is marked as down.
        let answer = ask(
            self.listener.address,
            &format!(
                "add server {name} {target} source {source} weight 0 check port {port} inter {interval} rise {successes} fall {FAILURES}; \
                 set server {name} weight 0; enable health {name}; enable server {name}; set server {name} health down; set server {name} weight 1"
            ),
        )?;
        ensure!(
            answer.contains("New server registered") || answer.contains("Already exists"),
            "add the target {target}: {answer}"
        );
        Ok(())
    }

    /// Sends no new connections to a target. Its open ones continue; HAProxy keeps its entry then.
    pub(super) fn deregister(&self, target: SocketAddr) -> anyhow::Result<()> {
        let name = server(target);
        ask(
            self.listener.address,
            &format!("disable server {name}; del server {name}"),
        )
        .map(drop)
    }
}

/// The targets that get new connections from the listener at an address. Works only in the cluster's network.
///
/// # Errors
/// Returns an error if no HAProxy has this address.
pub fn healthy_targets(listener: SocketAddr) -> anyhow::Result<Vec<SocketAddr>> {
    let table = ask(listener, "show stat")?;
    let mut rows = table.lines().map(|line| Vec::from_iter(line.split(',')));
    let head = rows.next().context("HAProxy has sent no table")?;
    let column = |name| {
        head.iter()
            .position(|of| *of == name)
            .context("a column of HAProxy is missing")
    };
    let (status, address) = (column("status")?, column("addr")?);
    let up = rows.filter(|row| row.get(status).is_some_and(|of| of.starts_with("UP")));
    Ok(up
        .filter_map(|row| row.get(address)?.parse().ok())
        .collect())
}

/// The address from which packets go to a target. HAProxy ignores a range of ports without it.
fn own_address(target: SocketAddr) -> anyhow::Result<IpAddr> {
    let socket = UdpSocket::bind(if target.is_ipv4() {
        "0.0.0.0:0"
    } else {
        "[::]:0"
    })?;
    socket.connect(target)?;
    Ok(socket.local_addr()?.ip())
}

fn server(target: SocketAddr) -> String {
    format!("service/{}", socket_name(target))
}

fn socket_name(address: SocketAddr) -> String {
    address.to_string().replace(['[', ']', ':'], "-")
}

/// Sends commands to the runtime API. Its abstract socket belongs to the network namespace, and needs no short path.
fn ask(listener: SocketAddr, commands: &str) -> anyhow::Result<String> {
    // HAProxy fills the whole field of the name with zeros.
    let mut name = socket_name(listener).into_bytes();
    name.resize(107, 0);
    let mut stream = UnixStream::connect_addr(&net::SocketAddr::from_abstract_name(name)?)?;
    stream.set_read_timeout(Some(Duration::from_secs(30)))?;
    stream.write_all(format!("{commands}\n").as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}
