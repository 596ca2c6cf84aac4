//! Plays the kubelets and the controller of the StatefulSets: starts, probes, restarts and removes
//! the processes, and reports the pods of the shards.

use std::collections::BTreeMap;
use std::fs;
use std::process::Child;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use perf_e2e::store::Store;
use rustix::process::{Pid, Signal, kill_process};

use super::host::Host;
use super::network::{Network, address};
use super::objects::{self, PodState};
use super::probes::Probes;
use super::programs::{self, ADMIN_PORT, Programs};
use super::recorder::Recorder;
use crate::history::{Container, Event};
use crate::process::Process;
use crate::settings;

/// The pause before a process that has ended starts again.
const RESTART_DELAY: Duration = Duration::from_secs(1);
/// The time between SIGTERM and SIGKILL.
const GRACE_PERIOD: Duration = Duration::from_secs(20);

/// The owner of all processes.
pub(super) struct Kubelet {
    programs: Programs,
    store: Arc<Mutex<Store>>,
    recorder: Recorder,
    nodes: BTreeMap<Process, Node>,
}

/// A host, and the pod on it.
struct Node {
    host: Host,
    running: Option<(Child, Probes)>,
    ended_at: Option<Instant>,
    /// When the deletion of the pod began.
    deleted_at: Option<Instant>,
    /// A fault keeps the process from starting.
    is_held_down: bool,
    /// A fault keeps the kubelet from acting and reporting.
    is_lost: bool,
    reported: Option<PodState>,
}

impl Kubelet {
    pub(super) fn new(
        programs: Programs,
        network: &Network,
        store: Arc<Mutex<Store>>,
        recorder: Recorder,
    ) -> anyhow::Result<Self> {
        let mut nodes = BTreeMap::new();
        for process in Process::all() {
            let node = Node {
                host: Host::new(process, network)?,
                running: None,
                ended_at: None,
                deleted_at: None,
                is_held_down: false,
                is_lost: false,
                reported: None,
            };
            nodes.insert(process, node);
        }
        Ok(Self {
            programs,
            store,
            recorder,
            nodes,
        })
    }

    pub(super) fn host(&self, process: Process) -> &Host {
        &self.nodes[&process].host
    }

    /// `None` while the process does not run.
    pub(super) fn pid(&self, process: Process) -> Option<u32> {
        self.nodes[&process]
            .running
            .as_ref()
            .map(|(child, _)| child.id())
    }

    pub(super) fn signal(&self, process: Process, signal: Signal) -> anyhow::Result<()> {
        match &self.nodes[&process].running {
            Some((child, _)) => Ok(kill_process(Pid::from_child(child), signal)?),
            None => Ok(()),
        }
    }

    /// Kills a process, and holds it down.
    pub(super) fn kill(&mut self, process: Process) -> anyhow::Result<()> {
        self.hold_down(process, true);
        self.signal(process, Signal::KILL)
    }

    /// Begins the deletion of a pod.
    pub(super) fn delete(&mut self, process: Process) -> anyhow::Result<()> {
        if self.nodes[&process].deleted_at.is_some() {
            return Ok(());
        }
        self.node(process).deleted_at = Some(Instant::now());
        self.signal(process, Signal::TERM)
    }

    pub(super) fn hold_down(&mut self, process: Process, is_held_down: bool) {
        self.node(process).is_held_down = is_held_down;
    }

    pub(super) fn set_lost(&mut self, process: Process, is_lost: bool) {
        self.node(process).is_lost = is_lost;
    }

    /// Takes the next step for each process.
    pub(super) fn reconcile(&mut self) -> anyhow::Result<()> {
        let shards = self.shards_to_run()?;
        for process in Process::all() {
            let is_wanted = match process {
                Process::Etcd => self.programs.settings.store() == settings::Store::Etcd,
                Process::Operator(_) => true,
                Process::Shard(number) => shards.contains(&number),
            };
            if !self.nodes[&process].is_lost {
                self.follow_container(process, is_wanted)?;
                self.report(process);
            }
        }
        Ok(())
    }

    /// The ordinals of the StatefulSets. No pod starts before its volume with the CA exists.
    fn shards_to_run(&self) -> anyhow::Result<Vec<u16>> {
        let store = self.store.lock();
        if !programs::trust_file().exists() {
            let Some(bundle) = objects::trust_bundle(&store) else {
                return Ok(Vec::new());
            };
            fs::write(programs::trust_file(), bundle)?;
        }
        Ok(objects::ordinals(&store))
    }

    fn follow_container(&mut self, process: Process, is_wanted: bool) -> anyhow::Result<()> {
        if !is_wanted && self.nodes[&process].reported.is_some() {
            self.delete(process)?;
        }
        let node = self
            .nodes
            .get_mut(&process)
            .expect("each process has a node");
        if let Some((child, probes)) = &mut node.running {
            if let Some(status) = child.try_wait()? {
                self.recorder
                    .record(Event::Note(format!("{process} has ended with {status}")));
                (node.running, node.ended_at) = (None, Some(Instant::now()));
            } else if node.deleted_at.is_some_and(|at| at.elapsed() > GRACE_PERIOD)
                // etcd has no admin endpoint.
                || (probes.is_dead() && process != Process::Etcd)
            {
                child.kill()?;
            }
        } else if node.deleted_at.take().is_some() {
            node.reported = None;
            if let Process::Shard(number) = process {
                objects::delete_pod(&mut self.store.lock(), number);
                // A shard that has never received a table has no data folder.
                let _ = fs::remove_dir_all(node.host.disk.data());
                fs::remove_dir_all(programs::files(process))?;
            }
        } else if is_wanted
            && !node.is_held_down
            && node.ended_at.is_none_or(|at| at.elapsed() > RESTART_DELAY)
        {
            let child = self.programs.start(process, &node.host)?;
            node.running = Some((child, Probes::start((address(process), ADMIN_PORT).into())));
        }
        Ok(())
    }

    fn report(&mut self, process: Process) {
        let node = self
            .nodes
            .get_mut(&process)
            .expect("each process has a node");
        let container = match &node.running {
            Some((_, probes)) if probes.is_ready() || process == Process::Etcd => Container::Ready,
            Some(_) => Container::NotReady,
            None if node.reported.is_none() => return,
            None => Container::Ended,
        };
        let state = PodState {
            container,
            is_terminating: node.deleted_at.is_some(),
        };
        let before = node.reported.replace(state);
        if before.map(|state| state.container) != Some(container) {
            self.recorder.record(Event::Container(process, container));
        }
        if before != Some(state)
            && let Process::Shard(number) = process
        {
            objects::write_pod(&mut self.store.lock(), number, state);
        }
    }

    fn node(&mut self, process: Process) -> &mut Node {
        self.nodes
            .get_mut(&process)
            .expect("each process has a node")
    }
}
