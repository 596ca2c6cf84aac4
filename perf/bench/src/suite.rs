//! `cargo xtask suites NAME`: suites that test a shard through its sockets.

mod applications;
mod autobahn;
mod bodies;
mod curl;
mod grpc;
mod h2spec;
mod http3;
mod network;
mod requests;
mod slow;
mod tls;

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Subcommand;

use crate::manifests::{GATEWAY_PORT, ONE_RULE, catch_all, gateway, service};
use crate::one_shard::OneShard;

/// A suite.
#[derive(Debug, Subcommand)]
pub(crate) enum Suite {
    /// Run real servers and clients, and compare each result with that of a direct connection
    Applications(applications::Options),
    /// Conformance of WebSockets, compared with connections that bypass the shard
    Autobahn(autobahn::Options),
    /// Transfer large bodies in both directions, and fail if one stalls
    Bodies(bodies::Options),
    /// Send requests with curl in each version of HTTP
    Curl,
    /// Run the interoperability tests of gRPC
    Grpc {
        /// Folder with the programs client and server; `cargo xtask suites grpc` builds them
        #[arg(long, value_name = "FOLDER")]
        programs: PathBuf,
        #[command(flatten)]
        network: network::Options,
    },
    /// Conformance of HTTP/2
    H2spec {
        /// h2spec's program; `cargo xtask suites h2spec` builds it
        #[arg(long, value_name = "FILE")]
        program: PathBuf,
    },
    /// Send requests over HTTP/3 with curl, quic-go and Chromium
    Http3(http3::Options),
    /// Send requests through the same external processors behind Shardway and Envoy, and compare the results
    Processors(crate::processors::Programs),
    /// Send malformed and ambiguous requests to Shardway, HAProxy, nginx and Envoy, and print what each forwards
    Requests(requests::Options),
    /// Send and read slowly on many connections, and fail if this delays other clients
    Slow,
    /// Scan an HTTPS listener for weak versions, cipher suites and vulnerabilities
    Tls {
        /// sslyze's program; `cargo xtask suites tls` installs it
        #[arg(long, value_name = "FILE")]
        program: PathBuf,
    },
}

impl Suite {
    /// Runs the suite. A failed test is an error.
    pub(crate) fn run(self) -> anyhow::Result<()> {
        match self {
            Self::Applications(options) => applications::run(&options),
            Self::Autobahn(options) => autobahn::run(&options),
            Self::Bodies(options) => bodies::run(options),
            Self::Curl => curl::run(),
            Self::Grpc { programs, network } => grpc::run(&programs, &network.enter()?),
            Self::H2spec { program } => h2spec::run(&program),
            Self::Http3(options) => http3::run(&options),
            Self::Processors(programs) => crate::processors::suite(&programs),
            Self::Requests(options) => requests::run(&options),
            Self::Slow => slow::run(),
            Self::Tls { program } => tls::run(&program),
        }
    }
}

/// Starts a shard that sends all HTTP requests to `backend`. Returns also the address of the Gateway.
fn start_shard(backend: &str) -> anyhow::Result<(OneShard, SocketAddr)> {
    let manifests = gateway("suite", "all")
        + &service("suite", "b", backend)
        + &catch_all("suite", "all", "all", ONE_RULE);
    let shard = OneShard::start(manifests, 1, None)?;
    let address = shard.address(GATEWAY_PORT)?;
    Ok((shard, address))
}
