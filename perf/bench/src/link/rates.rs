//! The rate of one transfer, with the link on either side of a proxy.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context;
use anyhow::bail;
use http_body_util::BodyExt;
use perf_load::client::{Client, Protocol};
use perf_testing::Link;
use tokio::runtime::Runtime;

use super::backend::{Backend, LARGE_WINDOW, Pattern};
use super::proxy::{FAR_HTTP1, FAR_HTTP2, Kind, NEAR, port};
use crate::verdict;

/// More than the link carries during a measurement.
const ENDLESS: usize = 1 << 40;
/// The queues of the last transfer are empty after this time.
const PAUSE: Duration = Duration::from_millis(700);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    Client,
    Backend,
}

#[derive(Debug, Clone, Copy)]
enum Direction {
    Download,
    Upload,
}

/// A transfer's protocol on the link. The other side of the proxy has HTTP/1.1.
#[derive(Debug, Clone, Copy)]
struct Case {
    side: Side,
    direction: Direction,
    protocol: Protocol,
}

pub(super) fn measure(
    runtime: &Runtime,
    link: &Link,
    backend: &Backend,
    time: Duration,
) -> anyhow::Result<()> {
    println!("link: Mbit/s of one transfer in its first {time:?}, with HTTP/1.1 and HTTP/2");
    for kind in Kind::ALL {
        let _proxy = kind.start(link, backend.port, Duration::from_secs(3600))?;
        for side in [Side::Client, Side::Backend] {
            if (kind, side) == (Kind::Nginx, Side::Backend) {
                println!("  nginx has HTTP/2 to backends only for gRPC");
                continue;
            }
            for direction in [Direction::Download, Direction::Upload] {
                let rate = |protocol| {
                    let case = Case {
                        side,
                        direction,
                        protocol,
                    };
                    runtime.block_on(case.megabits_per_second(link, backend, time))
                };
                let (http1, http2) = (rate(Protocol::Http1)?, rate(Protocol::Http2)?);
                let name = format!("{}, {direction:?}, distant {side:?}", kind.name());
                println!("  {name}: {http1:.0} and {http2:.0}");
                if kind == Kind::Shardway {
                    verdict(
                        "part of the rate that HTTP/2 loses",
                        1.0 - http2 / http1,
                        0.2,
                    );
                }
            }
        }
    }
    Ok(())
}

impl Case {
    async fn megabits_per_second(
        self,
        link: &Link,
        backend: &Backend,
        time: Duration,
    ) -> anyhow::Result<f64> {
        tokio::time::sleep(PAUSE).await;
        let direct = SocketAddr::from((link.server(), port(Protocol::Http1)));
        let (address, protocol, host) = match (self.side, self.protocol) {
            (Side::Client, protocol) => (link.to(port(protocol)), protocol, NEAR),
            (Side::Backend, Protocol::Http1) => (direct, Protocol::Http1, FAR_HTTP1),
            (Side::Backend, Protocol::Http2) => (direct, Protocol::Http1, FAR_HTTP2),
        };
        let mut client = Client::connect(address, protocol, LARGE_WINDOW).await?;
        let (uploaded_before, mut downloaded) = (backend.uploaded(), 0);
        let transfer = async {
            let mut body = match self.direction {
                Direction::Download => client
                    .request(host, &format!("/{ENDLESS}"), Pattern(0))
                    .await?
                    .context("GOAWAY")?,
                Direction::Upload => client
                    .request(host, "/0", Pattern(ENDLESS))
                    .await?
                    .context("GOAWAY")?,
            };
            while let Some(frame) = body.frame().await {
                downloaded += frame?.data_ref().map_or(0, |data| data.len() as u64);
            }
            anyhow::Ok(())
        };
        if let Ok(end) = tokio::time::timeout(time, transfer).await {
            bail!("{self:?} has ended early: {end:?}");
        }
        let bytes = match self.direction {
            Direction::Download => downloaded,
            Direction::Upload => backend.uploaded() - uploaded_before,
        };
        Ok(bytes as f64 * 8e-6 / time.as_secs_f64())
    }
}
