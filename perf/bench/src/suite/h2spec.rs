//! h2spec: conformance of HTTP/2 (RFC 9113) and HPACK (RFC 7541), over clear text with prior knowledge.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, bail};

use crate::backend;

/// Size of a response. Tests of flow control need more than 10 KB.
const BODY_BYTES: usize = 16 << 10;
/// Longest run, seconds. A run takes a few seconds, and each failed test up to two more.
const SECONDS_MAX: &str = "120";

/// Tests that may fail: section, name, reason.
const ACCEPTED: &[(&str, &str, &str)] = &[(
    "http2/3.5",
    "Sends invalid connection preface",
    // RFC 9113 section 3.4 allows omitting GOAWAY, because such a client does not use HTTP/2. RFC 9112 section 3 asks for a 400.
    "the port also serves HTTP/1.1, so the shard answers 400 and closes; h2spec expects only the close",
)];

/// Runs all tests of h2spec's `program`.
pub(super) fn run(program: &Path) -> anyhow::Result<()> {
    let backend = backend::start(BODY_BYTES, || ())?;
    let (_shard, address) = super::start_shard(&backend)?;
    let folder = tempfile::tempdir()?;
    let report = folder.path().join("h2spec.xml");
    let mut command = Command::new("timeout");
    command.arg(SECONDS_MAX).arg(program).arg("--strict");
    command.args(["--host", &address.ip().to_string()]);
    command.args(["--port", &address.port().to_string()]);
    let output = command.arg("--junit-report").arg(&report).output()?;
    // It also exits with an error if a test fails, so only the report shows whether the run is complete.
    let report = fs::read_to_string(&report).with_context(|| {
        let text = String::from_utf8_lossy(&output.stdout);
        format!("{command:?} ended with {}:\n{text}", output.status)
    })?;
    judge(&tests(&report), ACCEPTED)
}

/// Result of a test.
#[derive(Debug, PartialEq, Eq)]
struct Test {
    section: String,
    name: String,
    /// Expected and actual events.
    failure: Option<String>,
}

/// Reads a JUnit report as h2spec writes it: `<testcase package="SECTION" classname="NAME" ...>`, then `<error>` if the test failed.
fn tests(report: &str) -> Vec<Test> {
    let cases = report.split("<testcase ").skip(1);
    let test = |case: &str| Test {
        section: between(case, "package=\"", "\"").unwrap_or_default(),
        name: between(case, "classname=\"", "\"").unwrap_or_default(),
        failure: between(case, "<error>", "</error>"),
    };
    cases.map(test).collect()
}

fn between(text: &str, start: &str, end: &str) -> Option<String> {
    let (_, rest) = text.split_once(start)?;
    let (found, _) = rest.split_once(end)?;
    Some(found.replace("&#34;", "\""))
}

/// Prints the failed tests and a summary. Fails if they are not exactly the accepted ones.
fn judge(tests: &[Test], accepted: &[(&str, &str, &str)]) -> anyhow::Result<()> {
    let (mut failed, mut wrong) = (0, 0);
    for test in tests {
        let Test { section, name, .. } = test;
        let reason = accepted
            .iter()
            .find(|accepted| (accepted.0, accepted.1) == (section, name))
            .map(|accepted| accepted.2);
        failed += usize::from(test.failure.is_some());
        match (&test.failure, reason) {
            (None, None) => {}
            (Some(_), Some(reason)) => println!("accepted  {section} {name}: {reason}"),
            (Some(failure), None) => {
                wrong += 1;
                println!("FAILED    {section} {name}:\n{failure}");
            }
            (None, Some(_)) => {
                wrong += 1;
                println!("PASSED    {section} {name}: remove it from ACCEPTED");
            }
        }
    }
    println!(
        "h2spec: {} of {} tests passed",
        tests.len() - failed,
        tests.len()
    );
    if tests.is_empty() || wrong > 0 {
        bail!("{wrong} tests have an unexpected result");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPORT: &str = r#"<testsuite name="3.5. HTTP/2 Connection Preface" package="http2/3.5" id="3.5" tests="2">
        <testcase package="http2/3.5" classname="Sends &#34;a&#34;" time="0.0004"></testcase>
        <testcase package="http2/3.5" classname="Sends b" time="0.0004">
          <error>Connection closed
Timeout</error>
        </testcase>"#;

    #[test]
    fn a_report_has_passed_and_failed_tests() {
        let test = |name: &str, failure: Option<&str>| Test {
            section: "http2/3.5".into(),
            name: name.into(),
            failure: failure.map(str::to_owned),
        };
        let expected = [
            test("Sends \"a\"", None),
            test("Sends b", Some("Connection closed\nTimeout")),
        ];
        assert_eq!(tests(REPORT), expected);
    }

    #[test]
    fn only_the_accepted_tests_must_fail() {
        let is_accepted = |accepted: &[(&str, &str, &str)]| judge(&tests(REPORT), accepted).is_ok();
        let (a, b) = (
            ("http2/3.5", "Sends \"a\"", ""),
            ("http2/3.5", "Sends b", ""),
        );
        assert!(is_accepted(&[b]));
        assert!(!is_accepted(&[]));
        assert!(!is_accepted(&[a, b]));
    }
}
