//! `train`: the load from which a release records its profile for profile-guided optimisation. It also selects
//! the functions that the linker puts side by side in a shard without that profile.
//!
//! It resembles a small site, then many smaller tenants, and then quiet ones. Its routes, headers, sizes, clients and backend differ from
//! those of the comparisons with other proxies, but its quiet tenants take the same path through the code as those of `pool`. Code that
//! this load does not reach is optimised as without a profile.

mod backend;
mod client;
pub(crate) mod hot_functions;
mod http3;
mod mix;
mod site;

use std::path::PathBuf;
use std::sync::Arc;

use tokio::net::TcpListener;
use tokio::task::JoinSet;

use self::client::{Client, Port};
use self::hot_functions::Sampler;
use self::mix::nth_request;
use crate::calls::{self, Call};
use crate::proc;
use crate::system::Settings;

/// The programs of the training.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// The shard that records the profile; it writes the profile when it ends
    #[arg(long, value_name = "FILE")]
    shard: Option<PathBuf>,
    /// The operator, if it is not beside this program
    #[arg(long, value_name = "FILE")]
    operator: Option<PathBuf>,
    /// Sample the shard with perf, and write the linker script that orders its functions
    #[arg(long, value_name = "FILE", requires = "shard")]
    hot_functions: Option<PathBuf>,
}

type Clients = JoinSet<anyhow::Result<()>>;

/// Sends a fixed number of requests, so that the profile does not depend on the machine's speed. A failed request is an error.
pub(crate) fn train(options: Options) -> anyhow::Result<()> {
    proc::allow_many_files()?;
    let runtime = tokio::runtime::Runtime::new()?;
    let bind = || runtime.block_on(TcpListener::bind("127.0.0.1:0"));
    let (web, grpc) = (bind()?, bind()?);
    let backends = [web.local_addr()?, grpc.local_addr()?];
    runtime.spawn(backend::serve(web));
    runtime.spawn(calls::echo(grpc));
    let settings = Settings {
        shard: options.shard.clone(),
        operator: options.operator,
        logs_access: true,
        ..Settings::default()
    };
    let (mut system, clients) = site::start(backends, settings)?;
    let files = options.shard.zip(options.hot_functions);
    let sampler = files.map(|(shard, script)| Sampler::start(system.shards()[0], shard, script));
    let sampler = sampler.transpose()?;
    let site = Arc::new(clients.site);
    runtime.block_on(send_all(Arc::clone(&site)))?;
    runtime.block_on(send_over_quic(&site))?;
    runtime.block_on(send_to_small_tenants(clients.small_tenants))?;
    runtime.block_on(send_to_quiet_tenants(&clients.quiet_tenants))?;
    system.stop_all()?;
    sampler.map_or(Ok(()), Sampler::write_script)
}

/// Afterwards, because a worker with several busy tenants runs other code.
async fn send_to_small_tenants(all: Vec<Client>) -> anyhow::Result<()> {
    let send = |client| kept_alive(Arc::new(client), Port::Plain, 600);
    let clients = Clients::from_iter(all.into_iter().map(send));
    clients.join_all().await.into_iter().collect()
}

/// One request at a time, so that each wakes the worker, as in a pool that is far from its limit.
async fn send_to_quiet_tenants(all: &[Client]) -> anyhow::Result<()> {
    const REQUESTS: usize = 80_000;
    const NEW_CONNECTION_EVERY: usize = 23;
    let mut connections = Vec::new();
    for client in all {
        connections.push(client.http1(Port::Plain).await?);
    }
    for (number, at) in (0..REQUESTS).zip((0..all.len()).cycle()) {
        if number % NEW_CONNECTION_EVERY == 0 {
            connections[at] = all[at].http1(Port::Plain).await?;
        }
        connections[at].fetch(nth_request(number), false).await?;
    }
    Ok(())
}

async fn send_all(client: Arc<Client>) -> anyhow::Result<()> {
    let mut clients = Clients::new();
    for port in [Port::Plain, Port::Tls] {
        for _ in 0..12 {
            clients.spawn(kept_alive(Arc::clone(&client), port, 2500));
        }
    }
    for (port, connections) in [(Port::Plain, 3000), (Port::Tls, 1000)] {
        for _ in 0..3 {
            clients.spawn(new_connections(Arc::clone(&client), port, connections));
        }
    }
    for streams in [1, 2, 5, 6, 12] {
        let connection = client.http2(Port::Tls).await?;
        for stream in 0..streams {
            clients.spawn(client::fetch_with_http2(
                connection.clone(),
                stream..stream + 2000,
            ));
        }
    }
    for port in [Port::Plain, Port::Tls] {
        let connection = client.http2(port).await?;
        for _ in 0..7 {
            clients.spawn(grpc_calls(connection.clone(), port));
        }
    }
    clients.join_all().await.into_iter().collect()
}

async fn send_over_quic(client: &Client) -> anyhow::Result<()> {
    let mut clients = Clients::new();
    for streams in [1, 3, 6, 10] {
        let connection = client.http3().await?;
        for stream in 0..streams {
            clients.spawn(connection.clone().fetch(stream..stream + 1000));
        }
    }
    for number in 0..300 {
        client.http3().await?.fetch(number..number + 1).await?;
    }
    clients.join_all().await.into_iter().collect()
}

async fn kept_alive(client: Arc<Client>, port: Port, requests: usize) -> anyhow::Result<()> {
    let mut connection = client.http1(port).await?;
    for number in 0..requests {
        connection.fetch(nth_request(number), false).await?;
    }
    Ok(())
}

async fn new_connections(client: Arc<Client>, port: Port, count: usize) -> anyhow::Result<()> {
    for number in 0..count {
        let mut connection = client.http1(port).await?;
        let announces_close = number % 3 > 0;
        connection
            .fetch(nth_request(number), announces_close)
            .await?;
    }
    Ok(())
}

/// Unary calls, and now and then a stream.
async fn grpc_calls(connection: client::Http2, port: Port) -> anyhow::Result<()> {
    const MESSAGE_BYTES: [usize; 5] = [24, 60, 180, 700, 5000];
    let url = format!(
        "{}://{}/stock.Stock/Reserve",
        port.scheme(),
        site::GRPC_HOST
    );
    for (number, bytes) in (0..2500).zip(MESSAGE_BYTES.into_iter().cycle()) {
        let mut call = Call::start(&connection, &url).await?;
        if number % 49 > 0 {
            call.unary(bytes).await?;
            continue;
        }
        for _ in 0..50 {
            call.exchange(bytes).await?;
        }
        call.finish().await?;
    }
    Ok(())
}
