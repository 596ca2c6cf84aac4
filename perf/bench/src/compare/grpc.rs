//! `grpc`: unary calls and streams, compared with HAProxy, nginx and Envoy. All proxies use HTTP/2 on both sides.

use std::fs;
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::task::JoinSet;

use super::fleet::{Job, Options};
use super::schedule::{Limits, Scenario};
use crate::calls::{self, Call};
use crate::load::h2load;
use crate::one_shard::HOST;
use crate::peers::{BACKEND, Peer};
use crate::proc::pin_this_process;

/// Bytes of a request and of a response: the prefix of a message, and 100 bytes. Proxies do not read them, so their content is arbitrary.
const MESSAGE_BYTES: usize = 5 + 100;
const LIMITS: Limits = Limits::new(1.0, 0.75);
const CONNECTIONS: usize = 8;
const STREAMS_PER_CONNECTION: usize = 8;

pub(crate) fn grpc(options: &Options) -> anyhow::Result<()> {
    // Its threads are the backend, and the client of the streams.
    pin_this_process("1")?;
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()?;
    runtime.spawn(calls::echo(runtime.block_on(TcpListener::bind(BACKEND))?));
    let message = tempfile::NamedTempFile::new()?;
    fs::write(&message, [0; MESSAGE_BYTES])?;
    let message = message.path().display().to_string();
    let url = format!("http://{HOST}/echo.Echo/Say");
    let unary = Scenario::new("a unary gRPC call", LIMITS, |proxy, seconds| {
        let flags = ["-c16", "-m10", "-d", &message, "-H", "te: trailers"];
        let kind = ["-H", "content-type: application/grpc", &url];
        h2load(&proxy.address, &[&flags[..], &kind].concat(), seconds)
    });
    let streams = Scenario::new(
        "a message of a gRPC stream, and its answer",
        LIMITS,
        |proxy, seconds| runtime.block_on(exchange_messages(proxy, seconds)),
    );
    options.compare(Job::Grpc, "call or message", vec![unary, streams])
}

/// Each stream sends its next message when it has the answer. Returns the number of answers.
async fn exchange_messages(proxy: &Peer, seconds: u64) -> anyhow::Result<u64> {
    let until = Instant::now() + Duration::from_secs(seconds);
    let mut streams = JoinSet::new();
    for _ in 0..CONNECTIONS {
        let stream = TcpStream::connect(&proxy.address).await?;
        stream.set_nodelay(true)?;
        let connection = calls::connect(stream).await?;
        for _ in 0..STREAMS_PER_CONNECTION {
            let mut call =
                Call::start(&connection, &format!("http://{HOST}/echo.Echo/Chat")).await?;
            streams.spawn(async move {
                let mut count = 0;
                while Instant::now() < until {
                    call.exchange(MESSAGE_BYTES).await?;
                    count += 1;
                }
                call.finish().await?;
                anyhow::Ok(count)
            });
        }
    }
    streams.join_all().await.into_iter().sum()
}
