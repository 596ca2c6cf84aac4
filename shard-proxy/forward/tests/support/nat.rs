//! A NAT between one client and a shard. The client does not notice its changes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use tokio::net::UdpSocket;
use tokio::sync::watch;

pub struct Nat {
    /// Where the client sends its packets.
    pub address: SocketAddr,
    mapping: watch::Sender<Mapping>,
    /// Datagrams from the shard that did not reach the client.
    dropped: Arc<AtomicUsize>,
}

#[derive(Clone)]
struct Mapping {
    outer: Arc<UdpSocket>,
    server: SocketAddr,
    passes_answers: bool,
}

impl Nat {
    pub async fn to(server: SocketAddr) -> Self {
        let inner = bind("127.0.0.1").await;
        let (mapping, mut changes) = watch::channel(Mapping {
            outer: bind("127.0.0.1").await,
            server,
            passes_answers: true,
        });
        let nat = Self {
            address: inner.local_addr().unwrap(),
            mapping,
            dropped: Arc::default(),
        };
        let dropped = Arc::clone(&nat.dropped);
        tokio::spawn(async move {
            let (mut request, mut answer, mut client) = ([0; 2048], [0; 2048], server);
            loop {
                let mapping = changes.borrow_and_update().clone();
                tokio::select! {
                    biased;
                    changed = changes.changed() => if changed.is_err() { return },
                    Ok((length, sender)) = inner.recv_from(&mut request) => {
                        client = sender;
                        mapping.outer.send_to(&request[..length], mapping.server).await.unwrap();
                    }
                    Ok((length, sender)) = mapping.outer.recv_from(&mut answer) => {
                        if mapping.passes_answers && sender == mapping.server {
                            inner.send_to(&answer[..length], client).await.unwrap();
                        } else {
                            dropped.fetch_add(1, Relaxed);
                        }
                    }
                }
            }
        });
        nat
    }

    /// Gives the client a new port at a loopback address.
    pub async fn rebind(&self, ip: &str) {
        let outer = bind(ip).await;
        self.mapping.send_modify(|mapping| mapping.outer = outer);
    }

    /// Sends the client to another shard, as a load balancer does after a change.
    pub fn redirect(&self, server: SocketAddr) {
        self.mapping.send_modify(|mapping| mapping.server = server);
    }

    pub fn pass_answers(&self, passes: bool) {
        self.mapping
            .send_modify(|mapping| mapping.passes_answers = passes);
    }

    pub fn dropped(&self) -> usize {
        self.dropped.load(Relaxed)
    }
}

async fn bind(ip: &str) -> Arc<UdpSocket> {
    Arc::new(UdpSocket::bind((ip, 0)).await.unwrap())
}
