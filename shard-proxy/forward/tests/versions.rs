//! The HTTP version makes no difference: each case runs with HTTP/1.1 and HTTP/2 on both sides, and with HTTP/3 from the client. The client is curl.

mod backend;
mod case;
mod cases;
mod features;
mod policies;
mod sequences;

use std::process::{Command, Output};

use api_snapshot::config::{ClientField, ClientSetting, ListenerSpec, RuleSpec};
use api_snapshot::facts::BackendProtocol;
use perf_testing::Counterpart;
use shard_proxy_forward::ForwardConfig;

use self::backend::Backend;
use self::case::Case;
use crate::support::http3::http3_listener;
use crate::support::{Shard, certificate, listener, set_certificate, wait_for};

/// The flag of curl.
const HTTP3: &str = "--http3-only";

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

#[test]
fn from_http3_to_http1() {
    if Counterpart::Http3Curl.find().is_some() {
        run(HTTP3, BackendProtocol::Http1);
    }
}

#[test]
fn from_http3_to_http2() {
    if Counterpart::Http3Curl.find().is_some() {
        run(HTTP3, BackendProtocol::H2c);
    }
}

fn start(version: &str, rules: Vec<RuleSpec>, configure: impl FnOnce(&mut ForwardConfig)) -> Shard {
    let listeners = vec![("web", listener_for(version, &[]))];
    let shard = Shard::serving(listeners, rules, configure, |plane| {
        set_certificate(plane, "server", &certificate("a.test"));
    });
    // This waits until the shard listens; curl does not try again.
    drop(shard.connect());
    shard
}

fn run(version: &str, protocol: BackendProtocol) {
    let rules = [cases::rules(), features::rules()].concat();
    let shard = start(version, rules.clone(), |_| {});
    let mut failures = Vec::new();
    let tables = [cases::all(), features::all(), policies::all()];
    for case in tables.into_iter().flatten() {
        // The operator turns HTTP/3 off on such a port.
        if version == HTTP3 && matches!(*case.policy, [ClientField::ProxyProtocol(_)]) {
            continue;
        }
        shard.serve(
            vec![("web", listener_for(version, &case.policy))],
            rules.clone(),
        );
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
                let part = match version {
                    HTTP3 => {
                        part.replace("x-forwarded-proto: http\n", "x-forwarded-proto: https\n")
                    }
                    _ => part.to_owned(),
                };
                if text.contains(&part) != is_wanted {
                    failures.push(format!("{}: {line:.80?} in {text:.600?}", case.name));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    sequences::run(version, protocol);
}

fn listener_for(version: &str, policy: &[ClientField]) -> ListenerSpec {
    if version == HTTP3 {
        return http3_listener(None, policy);
    }
    let settings = policy.iter().map(|field| ClientSetting {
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
    let (mut command, scheme) = match version {
        HTTP3 => (
            Command::new(Counterpart::Http3Curl.find().unwrap()),
            "https",
        ),
        _ => (Command::new("curl"), "http"),
    };
    command
        .args(["-qsigk", "--noproxy", "*", "--max-time", "30", version])
        .args(["--expect100-timeout", "3600", "-w", "\nstatus=%{http_code}"])
        .args(["-H", "Host: a.test", "--request-target", &case.target])
        .args(&case.arguments)
        .arg(format!("{scheme}://{}/", shard.address));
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
