//! One connection for each protocol to each address. A client ends at its first failure, so a closed connection counts too.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::ensure;
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt, Empty};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

use super::ROUTES_PER_TENANT;
use crate::calls::{self, Call};

/// Pause of a client between two requests. The operator needs the processors too.
const PAUSE: Duration = Duration::from_millis(10);
const RESPONSE_WITHIN: Duration = Duration::from_secs(10);
const MESSAGE_BYTES: usize = 105;

#[derive(Clone, Copy)]
enum Protocol {
    Http1,
    Http2,
    Grpc,
}

pub(super) struct Traffic {
    has_ended: Arc<AtomicBool>,
    /// The protocol, the number of requests and the result of each.
    clients: JoinSet<(&'static str, usize, anyhow::Result<()>)>,
}

struct Pace {
    has_ended: Arc<AtomicBool>,
    sent: usize,
}

impl Traffic {
    pub(super) fn start(runtime: &Runtime, addresses: impl Iterator<Item = SocketAddr>) -> Self {
        let (has_ended, mut clients) = (Arc::<AtomicBool>::default(), JoinSet::new());
        for address in addresses {
            for (name, protocol) in [
                ("HTTP/1.1", Protocol::Http1),
                ("HTTP/2", Protocol::Http2),
                ("gRPC", Protocol::Grpc),
            ] {
                let mut pace = Pace {
                    has_ended: Arc::clone(&has_ended),
                    sent: 0,
                };
                let client = async move {
                    let result = send(address, protocol, &mut pace).await;
                    (name, pace.sent, result)
                };
                clients.spawn_on(client, runtime.handle());
            }
        }
        Self { has_ended, clients }
    }

    /// Prints the counts, and returns the number of failures.
    pub(super) async fn finish(self) -> anyhow::Result<usize> {
        self.has_ended.store(true, Ordering::Relaxed);
        let (mut counts, mut failures) = (BTreeMap::<_, usize>::new(), 0);
        let Ok(clients) = tokio::time::timeout(RESPONSE_WITHIN, self.clients.join_all()).await
        else {
            anyhow::bail!("a request got no response");
        };
        for (name, sent, result) in clients {
            *counts.entry(name).or_default() += sent;
            if let Err(error) = result {
                println!("  {name}: {error:#}");
                failures += 1;
            }
        }
        for (name, sent) in counts {
            println!("  {name}: {sent} sent");
        }
        Ok(failures)
    }
}

impl Pace {
    /// The host for the next request.
    async fn next(&mut self) -> Option<String> {
        tokio::time::sleep(PAUSE).await;
        (!self.has_ended.load(Ordering::Relaxed)).then(|| {
            self.sent += 1;
            format!("r{}.test", self.sent % ROUTES_PER_TENANT)
        })
    }
}

async fn send(address: SocketAddr, protocol: Protocol, pace: &mut Pace) -> anyhow::Result<()> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    match protocol {
        Protocol::Http1 => http1(stream, pace).await,
        Protocol::Http2 => http2(stream, pace).await,
        Protocol::Grpc => grpc(stream, pace).await,
    }
}

async fn http1(stream: TcpStream, pace: &mut Pace) -> anyhow::Result<()> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    while let Some(host) = pace.next().await {
        sender.ready().await?;
        let request = Request::get("/")
            .header("host", &host)
            .body(Empty::<Bytes>::new())?;
        let response = sender.send_request(request).await?;
        ensure!(
            response.status() == 200,
            "{host} answers {}",
            response.status()
        );
        response.into_body().collect().await?;
    }
    Ok(())
}

async fn http2(stream: TcpStream, pace: &mut Pace) -> anyhow::Result<()> {
    let mut sender = calls::connect(stream).await?;
    while let Some(host) = pace.next().await {
        sender = sender.ready().await?;
        let (response, _) =
            sender.send_request(Request::get(format!("http://{host}/")).body(())?, true)?;
        let (head, mut body) = response.await?.into_parts();
        ensure!(head.status == 200, "{host} answers {}", head.status);
        while let Some(data) = body.data().await.transpose()? {
            body.flow_control().release_capacity(data.len())?;
        }
    }
    Ok(())
}

/// Unary calls, beside one stream that stays open through all changes.
async fn grpc(stream: TcpStream, pace: &mut Pace) -> anyhow::Result<()> {
    let connection = calls::connect(stream).await?;
    let mut chat = Call::start(&connection, "http://grpc.test/echo.Echo/Chat").await?;
    while pace.next().await.is_some() {
        let call = Call::start(&connection, "http://grpc.test/echo.Echo/Say").await?;
        call.unary(MESSAGE_BYTES).await?;
        chat.exchange(MESSAGE_BYTES).await?;
    }
    chat.finish().await
}
