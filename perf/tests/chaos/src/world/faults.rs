//! Begins and ends the faults.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rustix::process::Signal;

use super::kubelet::Kubelet;
use super::network::{Network, Trouble};
use super::recorder::Recorder;
use super::threads::{Held, threads};
use crate::fault::{Fault, Peers};
use crate::history::Event;
use crate::process::Process;

/// The faults that are in effect.
pub(super) struct Faults {
    network: Network,
    recorder: Recorder,
    /// Each fault with its end.
    active: BTreeMap<Process, (Fault, Instant)>,
    held: BTreeMap<Process, Vec<Held>>,
}

impl Faults {
    pub(super) fn new(network: Network, recorder: Recorder) -> Self {
        Self {
            network,
            recorder,
            active: BTreeMap::new(),
            held: BTreeMap::new(),
        }
    }

    pub(super) fn affect(&self, process: Process) -> bool {
        self.active.contains_key(&process)
    }

    /// The process must run, and have no other fault.
    pub(super) fn begin(
        &mut self,
        process: Process,
        fault: Fault,
        duration: Duration,
        kubelet: &mut Kubelet,
    ) -> anyhow::Result<()> {
        let pid = kubelet.pid(process).context("the process does not run")?;
        self.recorder.record(Event::FaultBegan(process, fault));
        self.active
            .insert(process, (fault, Instant::now() + duration));
        match fault {
            Fault::Kill => kubelet.kill(process)?,
            Fault::Evict => {
                kubelet.hold_down(process, true);
                kubelet.delete(process)?;
            }
            Fault::Pause => kubelet.signal(process, Signal::STOP)?,
            Fault::PauseThread(number) => {
                let threads = threads(pid);
                if let Some(place) = (number as usize).checked_rem(threads.len()) {
                    let thread = &threads[place];
                    self.held
                        .entry(process)
                        .or_default()
                        .extend(Held::stop(thread)?);
                    self.recorder
                        .record(Event::Note(format!("the thread is {}", thread.name)));
                }
            }
            Fault::Partition(peers) => {
                self.network
                    .set_trouble(process, Some(Trouble::Partition(peers)));
                kubelet.set_lost(process, peers == Peers::All);
            }
            Fault::Delay(delay) => self
                .network
                .set_trouble(process, Some(Trouble::Delay(delay))),
            Fault::FullDisk => {
                kubelet.signal(process, Signal::STOP)?;
                while !threads(pid).iter().all(|thread| thread.is_stopped) {
                    std::thread::sleep(Duration::from_millis(1));
                }
                kubelet.host(process).disk.fill()?;
                kubelet.signal(process, Signal::CONT)?;
            }
            Fault::ClockStep(seconds) => kubelet.host(process).clock.set(seconds)?,
        }
        Ok(())
    }

    pub(super) fn end_those_due(&mut self, kubelet: &mut Kubelet) -> anyhow::Result<()> {
        let now = Instant::now();
        for (process, (fault, _)) in self.active.extract_if(.., |_, (_, end)| *end <= now) {
            match fault {
                Fault::Kill | Fault::Evict => kubelet.hold_down(process, false),
                Fault::Pause => kubelet.signal(process, Signal::CONT)?,
                Fault::PauseThread(_) => drop(self.held.remove(&process)),
                Fault::Partition(_) | Fault::Delay(_) => {
                    self.network.set_trouble(process, None);
                    kubelet.set_lost(process, false);
                }
                Fault::FullDisk => kubelet.host(process).disk.free(),
                Fault::ClockStep(_) => kubelet.host(process).clock.set(0)?,
            }
            self.recorder.record(Event::FaultEnded(process));
        }
        Ok(())
    }

    /// Stops the workers of a shard, and removes each way in which the product could react.
    pub(super) fn plant_stuck_workers(
        &mut self,
        shard: Process,
        kubelet: &mut Kubelet,
    ) -> anyhow::Result<()> {
        for operator in Process::operators() {
            self.network
                .set_trouble(operator, Some(Trouble::Partition(Peers::ApiServer)));
        }
        kubelet.hold_down(shard, true);
        let threads = threads(kubelet.pid(shard).context("the shard does not run")?);
        let held = self.held.entry(shard).or_default();
        for worker in threads
            .iter()
            .filter(|thread| thread.name.starts_with("traffic"))
        {
            held.extend(Held::stop(worker)?);
        }
        ensure!(!held.is_empty(), "{shard} has no worker among {threads:?}");
        Ok(())
    }
}
