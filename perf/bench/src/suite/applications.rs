//! Real clients and servers: each case must have the same result through a shard as with a direct connection.
//!
//! The programs are in `perf/bench/applications`. A client prints one line of JSON for each case, with its result or its error. The
//! direct connection gives the expected result, so an error there also fails the suite.

mod client;
mod gateway;
mod outcomes;
mod programs;
mod server;
mod way;

use anyhow::{bail, ensure};

use self::client::{Client, Target};
use self::gateway::Gateway;
use self::programs::Programs;
use self::server::Server;
use self::way::Way;
use super::network::{self, Network};
use crate::certificate::Certificate;
use crate::one_shard::HOST;

/// Flags of the suite.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Run only the pairs that have this text in their names, such as "git" or "java to uvicorn"
    #[arg(long, value_name = "TEXT", default_value = "")]
    only: String,
    /// Print the result of each case with a direct connection
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    programs: Programs,
    #[command(flatten)]
    network: network::Options,
}

/// A client, a server, and the ways in which the client connects to the shard.
struct Pair(Client, Server, &'static [Way]);

#[rustfmt::skip] // a table
const PAIRS: &[Pair] = {
    use Way::{Http1, Http1Tls, Http2, Http2Tls, Tcp};
    &[
        Pair(Client::Node,     Server::Uvicorn,   &[Http1, Http2Tls]),
        Pair(Client::Node,     Server::NodeHttp1, &[Http1, Http1Tls, Http2, Http2Tls]),
        Pair(Client::Node,     Server::NodeH2c,   &[Http1, Http2Tls]),
        Pair(Client::Node,     Server::NodeTls,   &[Http1Tls, Http2]),
        Pair(Client::Java,     Server::Uvicorn,   &[Http1, Http1Tls, Http2Tls]),
        Pair(Client::Java,     Server::NodeH2c,   &[Http1, Http2Tls]),
        Pair(Client::Grpcio,   Server::Grpcio,    &[Http2, Http2Tls]),
        Pair(Client::Git,      Server::Git,       &[Http1, Http1Tls, Http2Tls]),
        Pair(Client::Boto3,    Server::SeaweedFs, &[Http1, Http1Tls]),
        Pair(Client::Chromium, Server::NodeTls,   &[Http1Tls, Http2Tls]),
        Pair(Client::Chromium, Server::NodeH2c,   &[Http2Tls]),
        Pair(Client::Curl,     Server::Nginx,     &[Http1, Http2Tls]),
        Pair(Client::Curl,     Server::Kestrel,   &[Http1, Http2Tls]),
        Pair(Client::GrpcEcho, Server::GrpcJava,  &[Http2, Http2Tls]),
        Pair(Client::Psql,     Server::Postgres,  &[Tcp]),
    ]
};

/// Cases that ran through the shard.
#[derive(Default)]
struct Count {
    all: usize,
    failed: usize,
}

/// Runs the selected pairs, one at a time.
pub(super) fn run(options: &Options) -> anyhow::Result<()> {
    let network = options.network.enter()?;
    let certificate = Certificate::for_hosts(HOST, &[&format!("*.{HOST}")])?;
    let mut count = Count::default();
    let pairs = PAIRS.iter();
    for pair in pairs.filter(|pair| pair.name().contains(&options.only)) {
        pair.run(options, &network, &certificate, &mut count)?;
    }
    let Count { all, failed } = count;
    ensure!(all > 0, "no pair has {:?} in its name", options.only);
    println!("{} of {all} cases passed", all - failed);
    if failed > 0 {
        bail!("{failed} cases failed");
    }
    Ok(())
}

impl Pair {
    fn name(&self) -> String {
        format!("{} to {}", self.0.name(), self.1.name())
    }

    fn run(
        &self,
        options: &Options,
        network: &Network,
        certificate: &Certificate,
        count: &mut Count,
    ) -> anyhow::Result<()> {
        let &Self(client, server, ways) = self;
        let start = |server: Server| server.start(&options.programs, network, certificate);
        let run = |way, address, shard| {
            client.run(
                server,
                way,
                Target { address, shard },
                &options.programs,
                certificate,
            )
        };
        let mut running = start(server)?;
        let direct = match (client, server) {
            // These clients speak HTTP/2 only with TLS.
            (Client::Java | Client::Chromium, Server::NodeH2c) => {
                let _with_tls = start(Server::NodeTls)?;
                run(Way::Http2Tls, Server::NodeTls.address(network), None)
            }
            _ => run(server.direct_way(), server.address(network), None),
        }?;
        if options.verbose {
            println!("{}, directly:\n{direct}", self.name());
        }
        for &way in ways {
            // The last case can stop the shard.
            let gateway = Gateway::start(server, network, certificate)?;
            let name = format!("{}, {}", self.name(), way.name());
            let differences = run(
                way,
                network.reach(gateway.address(way)?),
                Some(gateway.shard_pid()),
            )?
            .differences(&direct);
            for difference in &differences {
                println!("FAILED  {name}: {difference}");
            }
            let passed = direct.len() - differences.len();
            println!("{name}: {passed} of {}", direct.len());
            count.all += direct.len();
            count.failed += differences.len();
        }
        running.ensure_alive()
    }
}
