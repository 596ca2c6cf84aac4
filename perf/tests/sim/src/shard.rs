//! One shard: the real subscriber and tables, above a data plane without sockets.

mod plane;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use api::ShardId;
use api_snapshot::Level;
use api_wire::delivery::{FromShard, Heartbeat, ToShard, from_shard};
use futures::future::BoxFuture;
use futures::{Stream, StreamExt};
use shard_proxy_subscribe::{ClientConfig, MemoryDisk};
use tokio::sync::{mpsc, oneshot, watch};
use tokio_stream::wrappers::ReceiverStream;

pub(crate) use self::plane::{BAD, MEMBER_SECRET, Plane, Served};
use crate::network::{Endpoint, Host, Network};
use crate::plant::Plant;
use crate::process::{Process, spawn_on};

pub(crate) const SHARDS_PER_POOL: usize = 3;

/// The keepalive of the stream.
const PATIENCE: Duration = Duration::from_secs(20);

pub(crate) struct Shard {
    link: Link,
    /// `None` while it has no pod.
    id: Option<ShardId>,
    pub(crate) has_had_fault: bool,
    pub(crate) disk: MemoryDisk,
    pub(crate) running: Option<(Process, Arc<Plane>)>,
}

#[derive(Clone)]
struct Link {
    network: Arc<Network>,
    number: usize,
    /// The format level of its release.
    level: Level,
}

impl Shard {
    pub(crate) fn new(number: usize, network: Arc<Network>) -> Self {
        Self {
            link: Link {
                network,
                number,
                level: Level::MAX,
            },
            id: (number < SHARDS_PER_POOL).then_some(ShardId(number as u32)),
            has_had_fault: false,
            disk: MemoryDisk::default(),
            running: None,
        }
    }

    pub(crate) fn id(&self) -> Option<ShardId> {
        self.id
    }

    /// Deletes its pod, with the disk. The next one has this number.
    pub(crate) fn replace_pod(&mut self, id: Option<ShardId>) {
        (self.id, self.running, self.disk) = (id, None, MemoryDisk::default());
    }

    /// Stops it, so that it starts with another release.
    pub(crate) fn set_level(&mut self, level: Level) {
        self.has_had_fault |= self.running.is_some();
        (self.link.level, self.running) = (level, None);
    }

    /// Does nothing if it runs, or has no pod.
    pub(crate) fn start(&mut self) -> std::io::Result<()> {
        let Some(id) = self.id.filter(|_| self.running.is_none()) else {
            return Ok(());
        };
        let (process, plane) = (
            Process::new(&format!("shard-{}", self.link.number))?,
            Arc::<Plane>::default(),
        );
        let config = ClientConfig {
            shard: if Plant::CrossIdentities.is_active() {
                id.position()
            } else {
                id.0
            },
            operators: (0..3)
                .map(|ordinal| format!("10.0.0.{ordinal}:7000"))
                .collect(),
            admin: ([10, 0, 1, self.link.number as u8], 7001).into(),
            tls: None,
            network: Some(Arc::new(self.link.clone())),
        };
        let ((writer, stored), own) = (self.disk.open(), Arc::clone(&plane));
        process.spawn(Box::pin(async move {
            let mut shard = shard_proxy_subscribe::Shard::new(Arc::clone(&own));
            shard.boot(stored).await;
            shard_proxy_subscribe::run(
                config,
                shard,
                Some(writer),
                own,
                watch::Sender::default(),
                watch::Sender::default(),
            )
            .await;
        }));
        self.running = Some((process, plane));
        Ok(())
    }
}

impl Link {
    fn endpoint(&self, address: SocketAddr) -> Option<Arc<Endpoint>> {
        let IpAddr::V4(ip) = address.ip() else {
            return None;
        };
        self.network.endpoint(ip.octets()[3].into())
    }

    /// One direction of a connection.
    fn carry<T: Send + 'static, S: Stream<Item = T> + Send + 'static>(
        &self,
        operator: usize,
        messages: S,
    ) -> impl Stream<Item = T> + Unpin + use<T, S> {
        let (network, shard) = (Arc::clone(&self.network), Host::Shard(self.number));
        Box::pin(messages.take_while(move |_| {
            let network = Arc::clone(&network);
            async move {
                network
                    .pass(shard, Host::Operator(operator), PATIENCE)
                    .await
            }
        }))
    }

    async fn serve(
        self,
        operator: Arc<Endpoint>,
        answers: mpsc::Receiver<FromShard>,
        out: mpsc::Sender<ToShard>,
    ) -> Option<()> {
        let mut answers = self.carry(operator.ordinal, ReceiverStream::new(answers));
        let from_shard::Message::Hello(mut hello) =
            answers.next().await.filter(|_| !out.is_closed())?.message?
        else {
            return None;
        };
        hello.level_max = self.level.0;
        let mut messages = self.carry(
            operator.ordinal,
            operator.distributor.open_stream(hello, answers).await?,
        );
        loop {
            out.send(messages.next().await?).await.ok()?;
        }
    }
}

impl shard_proxy_subscribe::Network for Link {
    fn probe(&self, address: SocketAddr) -> BoxFuture<'_, Option<Heartbeat>> {
        Box::pin(async move {
            let (operator, (reply, answer)) = (self.endpoint(address)?, oneshot::channel());
            self.network
                .pass(
                    Host::Shard(self.number),
                    Host::Operator(operator.ordinal),
                    PATIENCE,
                )
                .await;
            spawn_on(&operator.runtime.clone(), async move {
                _ = reply.send(operator.distributor.probe());
            });
            answer.await.ok()
        })
    }

    fn subscribe(
        &self,
        address: SocketAddr,
        answers: mpsc::Receiver<FromShard>,
    ) -> Option<mpsc::Receiver<ToShard>> {
        let (operator, (out, messages)) = (self.endpoint(address)?, mpsc::channel(1024));
        let serving = self.clone().serve(Arc::clone(&operator), answers, out);
        spawn_on(&operator.runtime, async move { _ = serving.await });
        Some(messages)
    }
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Host::Shard(self.number).fmt(f)
    }
}
