//! Runs programs, and waits for conditions.

use std::io::Write;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};

/// `PATH` for the programs of the system.
pub(crate) const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Runs a program and returns its standard output.
///
/// # Errors
/// Returns an error if the program does not start or fails. The error contains its standard error.
pub fn output(command: &mut Command) -> anyhow::Result<String> {
    let name = command_line(command);
    let output = command
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("start {name}"))?;
    if !output.status.success() {
        bail!(
            "{name} failed ({}): {}",
            output.status,
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Runs a program of the system and returns its standard output.
///
/// # Errors
/// See [`output`].
pub(crate) fn run(program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    output(
        Command::new(program)
            .env("PATH", SYSTEM_PATH)
            .args(arguments),
    )
}

/// Runs a program with `input` as its standard input.
///
/// # Errors
/// See [`output`].
pub(crate) fn run_with_input(command: &mut Command, input: &str) -> anyhow::Result<()> {
    filter(command, input.as_bytes()).map(drop)
}

/// Passes `input` through a program and returns its standard output.
///
/// # Errors
/// See [`output`].
pub fn filter(command: &mut Command, input: &[u8]) -> anyhow::Result<Vec<u8>> {
    let name = command_line(command);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .with_context(|| format!("start {name}"))?;
    let mut stdin = child
        .stdin
        .take()
        .context("open the program's standard input")?;
    let output = std::thread::scope(|scope| {
        // Fails if the program ends early. Its status is checked below.
        scope.spawn(move || stdin.write_all(input));
        child.wait_with_output()
    })?;
    if !output.status.success() {
        bail!(
            "{name} failed ({}): {}",
            output.status,
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    Ok(output.stdout)
}

/// Waits until `check` returns true. `operation` is for the error text.
///
/// # Errors
/// Returns an error after `timeout`, and the error of `check`.
pub fn wait(
    operation: &str,
    timeout: Duration,
    mut check: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + timeout;
    loop {
        if check()? {
            return Ok(());
        }
        if Instant::now() >= deadline {
            bail!("{operation}: timeout after {} s", timeout.as_secs());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn command_line(command: &Command) -> String {
    let mut text = command.get_program().to_string_lossy().into_owned();
    for argument in command.get_args() {
        text.push(' ');
        text.push_str(&argument.to_string_lossy());
    }
    text
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn an_error_contains_the_standard_error_of_the_program() {
        let error = run("sh", &["-c", "echo broken >&2; exit 3"]).unwrap_err();
        assert!(error.to_string().contains("broken"), "{error}");
    }

    #[test]
    fn waiting_ends_after_the_timeout() {
        let error = wait("start", Duration::ZERO, || Ok(false)).unwrap_err();
        assert_eq!(error.to_string(), "start: timeout after 0 s");
    }
}
