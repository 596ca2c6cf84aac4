//! A switch between the TUN devices of all hosts, which can drop and delay packets. It works in user
//! space, because many kernels lack netem.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Write};
use std::net::Ipv4Addr;
use std::process::Command;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use parking_lot::RwLock;

use crate::fault::Peers;
use crate::process::Process;

/// The addresses of the harness itself. Its own connections come from [`CLIENTS`].
pub(super) const API_SERVER: Ipv4Addr = Ipv4Addr::new(10, 88, 0, 1);
pub(super) const CLIENTS: Ipv4Addr = Ipv4Addr::new(10, 88, 0, 2);
pub(super) const BACKENDS: Ipv4Addr = Ipv4Addr::new(10, 88, 0, 3);
const RANGE: &str = "10.88.0.0/16";

const PACKET_BYTES_MAX: usize = 1500;
/// The delayed packets of one host. Further ones are lost.
const DELAYED_MAX: usize = 4096;

pub(super) fn address(process: Process) -> Ipv4Addr {
    match process {
        Process::Etcd => Ipv4Addr::new(10, 88, 1, 10),
        Process::Operator(number) => Ipv4Addr::new(10, 88, 2, 10 + number),
        Process::Shard(number) => {
            let [pool, position] = [number / 1000, number % 1000].map(|part| part as u8);
            Ipv4Addr::new(10, 88, 3 + pool, 10 + position)
        }
    }
}

/// The inverse of [`address`].
pub(super) fn process_at(ip: Ipv4Addr) -> Option<Process> {
    Process::all().find(|process| address(*process) == ip)
}

/// What the switch does to the packets of one process.
#[derive(Debug, Clone, Copy)]
pub(super) enum Trouble {
    Partition(Peers),
    Delay(Duration),
}

/// A handle of the switch.
#[derive(Clone, Default)]
pub(super) struct Network(Arc<RwLock<Switch>>);

#[derive(Default)]
struct Switch {
    devices: BTreeMap<Ipv4Addr, Arc<File>>,
    troubles: BTreeMap<Ipv4Addr, Trouble>,
}

impl Network {
    /// Starts the switch, and connects the namespace of the harness.
    pub(super) fn start() -> anyhow::Result<Self> {
        let network = Self::default();
        network.connect(std::process::id(), &[CLIENTS, API_SERVER, BACKENDS])?;
        Ok(network)
    }

    /// Gives the network namespace of a process a device with these addresses.
    pub(super) fn connect(&self, pid: u32, addresses: &[Ipv4Addr]) -> anyhow::Result<()> {
        let (device, number) = perf_testing::create_device().context("create a TUN device")?;
        let name = format!("link{number}");
        ip(std::process::id(), &format!("link set {name} netns {pid}"))?;
        ip(pid, "link set lo up")?;
        ip(pid, &format!("link set {name} up txqueuelen 10000"))?;
        let device = Arc::new(device);
        for address in addresses {
            ip(pid, &format!("address add {address}/32 dev {name}"))?;
            self.0.write().devices.insert(*address, Arc::clone(&device));
        }
        ip(
            pid,
            &format!("route add {RANGE} dev {name} src {}", addresses[0]),
        )?;
        let network = self.clone();
        std::thread::spawn(move || network.forward(&device));
        Ok(())
    }

    pub(super) fn set_trouble(&self, process: Process, trouble: Option<Trouble>) {
        let troubles = &mut self.0.write().troubles;
        match trouble {
            Some(trouble) => troubles.insert(address(process), trouble),
            None => troubles.remove(&address(process)),
        };
    }

    /// Forwards the packets of one device.
    fn forward(&self, mut device: &File) {
        let (delayed, queue) = mpsc::sync_channel::<(Instant, Arc<File>, Vec<u8>)>(DELAYED_MAX);
        std::thread::spawn(move || {
            for (due, receiver, packet) in queue {
                std::thread::sleep(due.saturating_duration_since(Instant::now()));
                let _ = (&*receiver).write(&packet);
            }
        });
        let mut buffer = [0; PACKET_BYTES_MAX];
        while let Ok(length) = device.read(&mut buffer) {
            let packet = &buffer[..length];
            match self.0.read().route(packet) {
                Some((receiver, Duration::ZERO)) => drop((&*receiver).write(packet)),
                Some((receiver, delay)) => {
                    let _ = delayed.try_send((Instant::now() + delay, receiver, packet.to_vec()));
                }
                None => {}
            }
        }
    }
}

impl Switch {
    /// The receiver and the delay of a packet of IPv4; `None` if it is lost.
    fn route(&self, packet: &[u8]) -> Option<(Arc<File>, Duration)> {
        let address_at = |at: usize| Some(Ipv4Addr::from(*packet.get(at..)?.first_chunk::<4>()?));
        let (from, to) = (address_at(12)?, address_at(16)?);
        let is_cut = |one, other| match self.troubles.get(&one) {
            Some(Trouble::Partition(peers)) => is_among(other, *peers),
            Some(Trouble::Delay(_)) | None => false,
        };
        if packet[0] >> 4 != 4 || is_cut(from, to) || is_cut(to, from) {
            return None;
        }
        let delay = match self.troubles.get(&from) {
            // No status could report a fault that only clients or backends see.
            Some(Trouble::Delay(delay)) if to != CLIENTS && to != BACKENDS => *delay,
            Some(Trouble::Delay(_) | Trouble::Partition(_)) | None => Duration::ZERO,
        };
        Some((Arc::clone(self.devices.get(&to)?), delay))
    }
}

fn is_among(ip: Ipv4Addr, peers: Peers) -> bool {
    match peers {
        Peers::All => true,
        Peers::Operators => matches!(process_at(ip), Some(Process::Operator(_))),
        Peers::Shards => matches!(process_at(ip), Some(Process::Shard(_))),
        Peers::ApiServer => ip == API_SERVER,
        Peers::Etcd => ip == address(Process::Etcd),
    }
}

/// The command that runs a program in the network namespace of a process.
pub(super) fn enter(pid: u32) -> Command {
    let mut command = Command::new("nsenter");
    command.arg(format!("--net=/proc/{pid}/ns/net"));
    command
}

fn ip(pid: u32, line: &str) -> anyhow::Result<()> {
    let output = enter(pid)
        .arg("ip")
        .args(line.split(' '))
        .output()
        .context("start nsenter")?;
    ensure!(
        output.status.success(),
        "ip {line}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}
