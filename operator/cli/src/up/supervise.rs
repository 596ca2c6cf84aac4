//! Starts programs, restarts them when they end, and stops them.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::child::Child;
use super::logs::{self, Logs, OperatorLine};
use super::print_line;

/// A start is successful if the program runs this long.
const STARTED_AFTER: Duration = Duration::from_secs(5);
/// Failed starts in a row of a program that has never worked. Its arguments are probably wrong, so it is not started again.
const FAILED_STARTS_MAX: u32 = 5;
/// Shortest and longest pause before a restart.
const RESTART_PAUSE_MIN: Duration = Duration::from_millis(50);
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct State {
    pid: Option<u32>,
    is_stopping: bool,
    has_worked: bool,
    has_failed: bool,
}

static PROGRAMS: LazyLock<Mutex<BTreeMap<String, State>>> = LazyLock::new(Mutex::default);

/// Set by [`stop`], so that no new shard starts while `up` ends.
static IS_ENDING: AtomicBool = AtomicBool::new(false);

fn with_state<T>(name: &str, change: impl FnOnce(&mut State) -> T) -> T {
    let mut programs = PROGRAMS.lock().unwrap_or_else(PoisonError::into_inner);
    change(programs.entry(name.to_owned()).or_default())
}

/// A program that is restarted when it ends.
#[derive(Debug, Clone)]
pub(super) struct Supervised {
    name: String,
    program: OsString,
    variables: Vec<(OsString, OsString)>,
    arguments: Arc<Mutex<Vec<OsString>>>,
    logs: Logs,
    /// Receives the program's output lines.
    output: Option<mpsc::Sender<OperatorLine>>,
}

impl Supervised {
    /// A program with its arguments and variables. It must end with its parent.
    pub(super) fn new(name: &str, command: Command, logs: &Logs) -> Self {
        let arguments = command.get_args().map(ToOwned::to_owned).collect();
        Self {
            name: name.to_owned(),
            program: command.get_program().to_owned(),
            variables: command
                .get_envs()
                .filter_map(|(name, value)| Some((name.into(), value?.into())))
                .collect(),
            arguments: Arc::new(Mutex::new(arguments)),
            logs: logs.clone(),
            output: None,
        }
    }

    /// Sends the lines of the operator to `output`.
    pub(super) fn with_output(self, output: mpsc::Sender<OperatorLine>) -> Self {
        Self {
            output: Some(output),
            ..self
        }
    }

    /// Starts the program, and restarts it until [`stop`] or [`retire`]. The task ends with its last process.
    pub(super) fn start(&self) -> JoinHandle<()> {
        // Removes the log of the last run. Without the file, errors are still printed.
        let _ = std::fs::File::create(self.logs.file(&self.name));
        with_state(&self.name, |state| {
            state.is_stopping = IS_ENDING.load(Ordering::SeqCst);
        });
        tokio::spawn(self.clone().run())
    }

    /// Sets flags for the next starts: pairs of a flag and its value, which replace earlier values.
    pub(super) fn set_flags(&self, flags: &[&str]) {
        let mut arguments = self
            .arguments
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        for pair in flags.chunks(2) {
            if let Some(at) = arguments.iter().position(|argument| argument == pair[0]) {
                let end = (at + 2).min(arguments.len());
                arguments.drain(at..end);
            }
            arguments.extend(pair.iter().map(Into::into));
        }
    }

    async fn run(self) {
        let mut starts = Starts::default();
        loop {
            if with_state(&self.name, |state| state.is_stopping) {
                return;
            }
            let started = Instant::now();
            let ended = match self.spawn() {
                Ok(child) => self.wait(child).await,
                Err(error) => error.to_string(),
            };
            let runtime = started.elapsed();
            let (is_stopping, has_worked) = with_state(&self.name, |state| {
                state.pid = None;
                state.has_worked |= runtime >= STARTED_AFTER;
                (state.is_stopping, state.has_worked)
            });
            if is_stopping {
                return;
            }
            let Some(pause) = starts.ended(runtime, has_worked) else {
                print_line(&format!(
                    "{} ended {FAILED_STARTS_MAX} times in a row ({ended}); it is not started again",
                    self.name
                ));
                with_state(&self.name, |state| state.has_failed = true);
                return;
            };
            print_line(&format!("{} ended ({ended}); restarting it", self.name));
            tokio::time::sleep(pause).await;
        }
    }

    fn spawn(&self) -> std::io::Result<Child> {
        let arguments = self
            .arguments
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let mut command = Command::new(&self.program);
        command
            .args(arguments)
            .envs(self.variables.iter().cloned())
            // An error that ends the program is a sentence. Panics still have a backtrace, if RUST_BACKTRACE is set.
            .env("RUST_LIB_BACKTRACE", "0")
            .process_group(0)
            .stdin(Stdio::null())
            .stderr(Stdio::piped());
        if self.output.is_some() {
            command.stdout(Stdio::piped());
        }
        Child::spawn(&mut command)
    }

    /// Waits for the end of the program and of its log. Returns the exit status as text.
    async fn wait(&self, mut child: Child) -> String {
        let is_stopping = with_state(&self.name, |state| {
            state.pid = Some(child.id());
            state.is_stopping
        });
        // The request to stop came before the process had an id.
        if is_stopping {
            signal(child.id(), rustix::process::Signal::TERM);
        }
        if let (Some(stdout), Some(output)) = (child.stdout.take(), self.output.clone()) {
            tokio::spawn(async move { logs::forward_revisions(stdout, &output).await });
        }
        if let Some(stderr) = child.stderr.take() {
            self.logs
                .copy(&self.name, stderr, self.output.as_ref())
                .await;
        }
        child
            .wait()
            .await
            .map_or_else(|error| error.to_string(), |status| status.to_string())
    }
}

/// Counts failed starts in a row.
#[derive(Debug, Default)]
struct Starts {
    failed: u32,
}

impl Starts {
    /// Returns the pause before the next start, or `None` after too many failed starts. A program that has worked before is always
    /// restarted: the reason why it does not start now may be temporary.
    fn ended(&mut self, runtime: Duration, has_worked: bool) -> Option<Duration> {
        if runtime >= STARTED_AFTER {
            self.failed = 0;
        }
        let pause = RESTART_PAUSE_MIN * 2_u32.pow(self.failed.min(10));
        self.failed = self
            .failed
            .saturating_add(u32::from(runtime < STARTED_AFTER));
        (has_worked || self.failed < FAILED_STARTS_MAX).then(|| pause.min(RESTART_PAUSE_MAX))
    }
}

/// Records that all programs that were started so far work.
pub(super) fn mark_started() {
    let mut programs = PROGRAMS.lock().unwrap_or_else(PoisonError::into_inner);
    programs
        .values_mut()
        .for_each(|state| state.has_worked = true);
}

/// The name of a program that failed too often and is not started again.
pub(super) fn failed() -> Option<String> {
    let programs = PROGRAMS.lock().unwrap_or_else(PoisonError::into_inner);
    programs
        .iter()
        .find(|(_, state)| state.has_failed)
        .map(|(name, _)| name.clone())
}

/// The names of the programs with this prefix.
pub(super) fn names(prefix: &str) -> Vec<String> {
    let programs = PROGRAMS.lock().unwrap_or_else(PoisonError::into_inner);
    let names = programs.keys().filter(|name| name.starts_with(prefix));
    names.cloned().collect()
}

/// Stops one program and forgets it, so that it can start again. `task` is that of its start.
pub(super) async fn retire(name: String, task: JoinHandle<()>) {
    stop_selected(|other| other == name).await;
    // A task that has panicked has ended too.
    let _ = task.await;
    let mut programs = PROGRAMS.lock().unwrap_or_else(PoisonError::into_inner);
    programs.remove(&name);
}

/// Stops all programs with this prefix, and waits for their end. No further program starts afterwards.
pub(super) async fn stop(prefix: &str) {
    IS_ENDING.store(true, Ordering::SeqCst);
    stop_selected(|name| name.starts_with(prefix)).await;
}

async fn stop_selected(is_selected: impl Fn(&str) -> bool) {
    let pids: Vec<(String, u32)> = {
        let mut programs = PROGRAMS.lock().unwrap_or_else(PoisonError::into_inner);
        programs
            .iter_mut()
            .filter(|(name, _)| is_selected(name))
            .filter_map(|(name, state)| {
                state.is_stopping = true;
                Some((name.clone(), state.pid?))
            })
            .collect()
    };
    for (_, pid) in &pids {
        signal(*pid, rustix::process::Signal::TERM);
    }
    let deadline = Instant::now() + stop_timeout();
    let mut poll = tokio::time::interval(Duration::from_millis(10));
    for (name, pid) in pids {
        while with_state(&name, |state| state.pid.is_some()) {
            if Instant::now() >= deadline {
                print_line(&format!(
                    "{name} did not stop within {} s; killing it",
                    stop_timeout().as_secs()
                ));
                signal(pid, rustix::process::Signal::KILL);
                break;
            }
            poll.tick().await;
        }
    }
}

fn signal(pid: u32, signal: rustix::process::Signal) {
    if let Some(pid) = i32::try_from(pid)
        .ok()
        .and_then(rustix::process::Pid::from_raw)
    {
        // Fails if the process has ended.
        let _ = rustix::process::kill_process(pid, signal);
    }
}

/// Time for a program to end after SIGTERM. Then it is killed. The shards inherit the variable for their drain.
fn stop_timeout() -> Duration {
    let drain = std::env::var("SHARDWAY_DRAIN_TIMEOUT_S")
        .ok()
        .and_then(|seconds| seconds.parse::<u32>().ok());
    Duration::from_secs(20 + u64::from(drain.unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_program_that_has_worked_is_restarted_without_limit() {
        let short = Duration::from_millis(1);
        let mut starts = Starts::default();
        let pauses: Vec<Option<Duration>> = (0..5).map(|_| starts.ended(short, false)).collect();
        assert!(pauses[..4].is_sorted() && pauses[..4].iter().all(Option::is_some));
        assert_eq!(pauses[4], None);

        let mut starts = Starts::default();
        for _ in 0..100 {
            assert!(starts.ended(short, true).is_some());
        }
        assert_eq!(starts.ended(short, true), Some(RESTART_PAUSE_MAX));
        assert_eq!(starts.ended(STARTED_AFTER, true), Some(RESTART_PAUSE_MIN));
    }
}
