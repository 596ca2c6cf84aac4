//! A child process for async code.
//!
//! Tokio's feature `process` offers the same. But the shard is built with the features of this
//! package, and with that feature each of its wake-ups would look for ended children.

use std::io;
use std::os::fd::OwnedFd;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use tokio::net::unix::pipe::Receiver;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// No SIGCHLD arrives if the parent of this process has blocked it.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A running program. It is killed when this value is dropped.
#[derive(Debug)]
pub(super) struct Child {
    process: std::process::Child,
    /// Receives SIGCHLD, for any child of this process.
    exits: Signal,
    /// Its standard output, if the command has asked for a pipe.
    pub(super) stdout: Option<Receiver>,
    /// Its standard error, if the command has asked for a pipe.
    pub(super) stderr: Option<Receiver>,
}

impl Child {
    /// Starts a program.
    pub(super) fn spawn(command: &mut Command) -> io::Result<Self> {
        let exits = signal(SignalKind::child())?;
        let mut child = Self {
            process: command.spawn()?,
            exits,
            stdout: None,
            stderr: None,
        };
        child.stdout = child.process.stdout.take().map(receiver).transpose()?;
        child.stderr = child.process.stderr.take().map(receiver).transpose()?;
        Ok(child)
    }

    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }

    /// Waits for the end of the program.
    pub(super) async fn wait(&mut self) -> io::Result<ExitStatus> {
        loop {
            if let Some(status) = self.process.try_wait()? {
                return Ok(status);
            }
            let _ = tokio::time::timeout(POLL_INTERVAL, self.exits.recv()).await;
        }
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        // Neither call has an effect after the end of the program.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn receiver(pipe: impl Into<OwnedFd>) -> io::Result<Receiver> {
    Receiver::from_owned_fd(pipe.into())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::path::Path;
    use std::process::Stdio;

    use tokio::io::AsyncReadExt;

    use super::*;

    fn shell(script: &str) -> Child {
        let mut command = Command::new("sh");
        Child::spawn(command.args(["-c", script]).stdout(Stdio::piped())).unwrap()
    }

    #[tokio::test]
    async fn each_child_gives_its_own_output_and_status() {
        let (mut slow, mut quick) = (shell("sleep 0.2; echo slow; exit 3"), shell("exit 4"));
        assert_eq!(slow.wait().await.unwrap().code(), Some(3));
        assert_eq!(quick.wait().await.unwrap().code(), Some(4));
        let mut output = String::new();
        let mut stdout = slow.stdout.take().unwrap();
        stdout.read_to_string(&mut output).await.unwrap();
        assert_eq!(output, "slow\n");
    }

    #[test]
    fn an_exit_is_noticed_if_the_signal_is_blocked_or_ignored() {
        for flag in ["--block-signal=CHLD", "--ignore-signal=CHLD"] {
            let mut test = Command::new("timeout");
            test.args(["60", "env", flag]);
            test.arg(std::env::current_exe().unwrap());
            let output = test.arg("each_child_gives").output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            assert!(text.contains("ok. 1 passed"), "{flag}: {text}");
        }
    }

    #[tokio::test]
    async fn a_dropped_child_is_gone() {
        let child = shell("exec sleep 600");
        let entry = format!("/proc/{}", child.id());
        assert!(Path::new(&entry).exists());
        drop(child);
        assert!(!Path::new(&entry).exists());
    }
}
