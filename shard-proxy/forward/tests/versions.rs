//! The HTTP version makes no difference: each case runs with HTTP/1.1 and HTTP/2 on both sides. The client is curl.

mod backend;
mod case;
mod cases;
mod features;
mod policies;
mod sequences;

use std::process::{Command, Output};

use api_snapshot::config::{ClientSetting, ListenerSpec};
use api_snapshot::facts::BackendProtocol;

use self::backend::Backend;
use self::case::Case;
use crate::support::{Shard, listener, wait_for};

#[test]
fn from_http1_to_http1() {
    run("--http1.1", BackendProtocol::Http1);
}

#[test]
fn from_http1_to_http2() {
    run("--http1.1", BackendProtocol::H2c);
}

#[test]
fn from_http2_to_http1() {
    run("--http2-prior-knowledge", BackendProtocol::Http1);
}

#[test]
fn from_http2_to_http2() {
    run("--http2-prior-knowledge", BackendProtocol::H2c);
}

fn run(version: &str, protocol: BackendProtocol) {
    let rules = [cases::rules(), features::rules()].concat();
    let shard = Shard::with(rules.clone(), |_| {});
    // This waits until the shard listens; curl does not try again.
    drop(shard.connect());
    let mut failures = Vec::new();
    let tables = [cases::all(), features::all(), policies::all()];
    for case in tables.into_iter().flatten() {
        shard.serve(vec![("web", listener_for(&case))], rules.clone());
        let backend = Backend::start(protocol, case.reply.clone());
        shard.backend("a", protocol, &[backend.address]);
        let side = Backend::start(protocol, case.side_reply.clone());
        shard.backend("side", protocol, &[side.address]);
        let response = curl(&shard, version, &case);
        // A mirror can get its copy after the client has the response.
        let of_side = wait_for(|| {
            Some(side.request()).filter(|text| case.side.is_empty() || text != "no request")
        });
        let request = backend.request();
        for (expected, text) in [
            (&case.client, &response),
            (&case.backend, &request),
            (&case.side, &of_side),
        ] {
            for line in expected {
                let (part, is_wanted) = match line.strip_prefix('!') {
                    Some(part) => (part, false),
                    None => (line.as_str(), true),
                };
                if text.contains(part) != is_wanted {
                    failures.push(format!("{}: {line:.80?} in {text:.600?}", case.name));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    sequences::run(version, protocol);
}

fn listener_for(case: &Case) -> ListenerSpec {
    let settings = case.policy.iter().map(|field| ClientSetting {
        policy: api::Kind::ClientPolicy.object("shop", "p"),
        field: field.clone(),
    });
    ListenerSpec {
        client_settings: settings.collect(),
        ..listener(None, None)
    }
}

/// All heads, the body and the trailers, then `status=STATUS` and `complete` or `broken`.
fn curl(shard: &Shard, version: &str, case: &Case) -> String {
    describe(&command(shard, version, case).output().unwrap())
}

fn command(shard: &Shard, version: &str, case: &Case) -> Command {
    let mut command = Command::new("curl");
    command
        .args(["-qsig", "--noproxy", "*", "--max-time", "30", version])
        .args(["--expect100-timeout", "3600", "-w", "\nstatus=%{http_code}"])
        .args(["-H", "Host: a.test", "--request-target", &case.target])
        .args(&case.arguments)
        .arg(format!("http://{}/", shard.address));
    command
}

fn describe(output: &Output) -> String {
    let end = match output.status.success() {
        true => "complete",
        false => "broken",
    };
    let text = String::from_utf8_lossy(&output.stdout).replace('\r', "");
    format!("{text} {end}")
}
