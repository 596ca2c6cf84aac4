//! The interoperability tests of gRPC, with its Go client and server, through a GRPCRoute.
//!
//! Source: `doc/interop-test-descriptions.md` in the repository `grpc/grpc`.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, bail};

use super::network::Network;
use crate::one_shard::{HOST, WebGateway};
use crate::proc::{Process, free_address};

/// All test cases that need neither the credentials of a cloud nor a server of a special kind.
const CASES: &[&str] = &[
    "empty_unary",
    "large_unary",
    "client_streaming",
    "server_streaming",
    "ping_pong",
    "empty_stream",
    "timeout_on_sleeping_server",
    "cancel_after_begin",
    "cancel_after_first_response",
    "status_code_and_message",
    "special_status_message",
    "custom_metadata",
    "unimplemented_method",
    "unimplemented_service",
];

/// Longest run of one case, seconds.
const SECONDS_MAX: &str = "30";

/// Runs all cases in clear text and over TLS. `programs` contains `client` and `server`.
pub(super) fn run(programs: &Path, network: &Network) -> anyhow::Result<()> {
    let address = free_address()?;
    let mut server = Command::new(programs.join("server"));
    server.args(["--port", &address.port().to_string()]);
    let _server = Process::start(server, address)?;
    let backend = network.reach(address).to_string();
    let gateway = WebGateway::start_with("GRPCRoute", &backend, None, network.settings())?;
    let mut failed = 0;
    for case in CASES {
        for (name, address) in [("clear text", gateway.http), ("TLS", gateway.https)] {
            let address = network.reach(address);
            let mut client = Command::new("timeout");
            client
                .arg(SECONDS_MAX)
                .arg(programs.join("client"))
                .args(["--test_case", case])
                .args(["--server_host", &address.ip().to_string()])
                .args(["--server_port", &address.port().to_string()])
                .args(["--server_host_override", HOST])
                .stdin(Stdio::null());
            if name == "TLS" {
                client.args(["--use_tls", "--use_test_ca", "--ca_file"]);
                client.arg(gateway.certificate.authority_file());
            }
            let output = client.output().context("start the client")?;
            if !output.status.success() {
                failed += 1;
                let text = String::from_utf8_lossy(&output.stderr);
                println!("FAILED  {case}, {name}: {}\n{text}", output.status);
            }
        }
    }
    let all = 2 * CASES.len();
    println!("{} of {all} cases passed", all - failed);
    if failed > 0 {
        bail!("{failed} cases failed");
    }
    Ok(())
}
