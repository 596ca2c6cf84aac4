//! Memory for idle connections.

use crate::compare::fleet::{Job, Options};
use crate::compare::schedule::INSTALLED;
use crate::http::Client;
use crate::peers::Peer;
use crate::proc::anonymous_mib;
use crate::verdict;

const NAME: &str = "KiB for each idle connection";
/// With a limit of 20,000 open files, one tenant can have about 3,400.
const CONNECTIONS: usize = 2_400;
const KIB_MAX: f64 = 2.0;

pub(super) fn compare(options: &Options) -> anyhow::Result<()> {
    if !options.selects(NAME) {
        return Ok(());
    }
    // New processes, because others would reuse the memory that earlier connections have freed.
    let fleet = options.start(Job::Plain)?;
    println!();
    for proxy in &fleet.proxies {
        let kib = memory_kib(proxy)?;
        match proxy.name {
            INSTALLED => verdict(NAME, kib, KIB_MAX),
            name => println!("{name}: {kib:.1} {NAME}"),
        }
    }
    Ok(())
}

/// Memory of the process for each idle keep-alive connection, KiB. Each connection has served one request.
fn memory_kib(proxy: &Peer) -> anyhow::Result<f64> {
    let open = |count: usize| -> anyhow::Result<Vec<Client>> {
        let connections = (0..count).map(|_| {
            let mut client = Client::open(proxy.address.parse()?)?;
            client.status("a.test")?;
            Ok(client)
        });
        connections.collect()
    };
    // The allocator gets memory from the kernel in large steps.
    let before = open(CONNECTIONS / 4)?;
    let anonymous = anonymous_mib(proxy.pid);
    let clients = open(CONNECTIONS)?;
    let added = 1024.0 * (anonymous_mib(proxy.pid) - anonymous);
    drop((before, clients));
    Ok(added / CONNECTIONS as f64)
}
