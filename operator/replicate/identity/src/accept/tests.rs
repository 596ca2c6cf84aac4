#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::net::SocketAddr;

use api::ShardId;
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream as ClientStream;
use tokio_stream::StreamExt;

use super::*;
use crate::{Authority, Identity, OPERATOR_NAME};

/// A limit that only [`skip_an_hour`] reaches.
const HOUR: Duration = Duration::from_secs(3600);

/// The clock runs at other times, because a paused one jumps to the next timer while the test waits for the kernel.
async fn skip_an_hour() {
    tokio::time::pause();
    tokio::time::advance(HOUR).await;
    tokio::time::resume();
}

struct Server {
    authority: Arc<Authority>,
    incoming: Incoming,
    failures: Arc<HandshakeFailures>,
    address: SocketAddr,
}

impl Server {
    async fn start(limits: Limits) -> Self {
        let authority = Arc::new(Authority::generate().unwrap());
        let identity = Identity::Operator(0);
        let credentials = Credentials::renewing(Arc::clone(&authority), identity).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let failures = Arc::<HandshakeFailures>::default();
        let counted = Arc::clone(&failures);
        Self {
            authority,
            incoming: incoming_with(listener, Some(credentials), counted, limits),
            failures,
            address,
        }
    }

    /// Connects with the certificate of a shard.
    async fn connect_as(&self, shard: u32) -> ClientStream<TcpStream> {
        let authority = Arc::clone(&self.authority);
        let credentials = Credentials::renewing(authority, Identity::Shard(ShardId(shard)));
        self.connect(credentials.unwrap().client_config()).await
    }

    /// Connects without a certificate.
    async fn connect_anonymously(&self) -> ClientStream<TcpStream> {
        let mut roots = RootCertStore::empty();
        roots.add(self.authority.trust_bundle()[0].clone()).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        self.connect(Arc::new(config)).await
    }

    async fn connect(&self, config: Arc<ClientConfig>) -> ClientStream<TcpStream> {
        let stream = TcpStream::connect(self.address).await.unwrap();
        let name = OPERATOR_NAME.try_into().unwrap();
        let stream = TlsConnector::from(config).connect(name, stream).await;
        stream.unwrap()
    }

    async fn next(&mut self) -> Connection {
        let next = tokio::time::timeout(Duration::from_secs(20), self.incoming.next());
        next.await.unwrap().unwrap().unwrap()
    }

    async fn wait_for_failure(&self, cause: impl Fn(&HandshakeFailures) -> &AtomicU64) {
        let deadline = Instant::now() + Duration::from_secs(20);
        while cause(&self.failures).load(Ordering::Relaxed) == 0 {
            assert!(Instant::now() < deadline, "the handshake did not fail");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

#[tokio::test]
async fn anonymous_connections_are_limited_in_number_and_time() {
    let mut server = Server::start(Limits {
        anonymous_max: 1,
        handshake_timeout: 10 * HOUR,
        anonymous_timeout: HOUR,
        ..LIMITS
    })
    .await;
    let mut first = server.connect_anonymously().await;
    let mut accepted = server.next().await;
    assert_eq!(accepted.remote(), Remote::Anonymous);
    let shard = Identity::Shard(ShardId(0));
    assert!(!accepted.remote().may_act_as(shard));
    first.write_u8(7).await.unwrap();
    assert_eq!(accepted.read_u8().await.unwrap(), 7, "before the deadline");

    let mut second = server.connect_anonymously().await;
    server.wait_for_failure(|failures| &failures.limit).await;
    assert!(second.read_u8().await.is_err(), "closed");
    // The limit does not apply to an authenticated shard.
    let _shard = server.connect_as(4).await;
    let authenticated = server.next().await.remote();
    let shard = Identity::Shard(ShardId(4));
    assert_eq!(authenticated.identity(), Some(shard));

    skip_an_hour().await;
    let read = tokio::time::timeout(Duration::from_secs(20), accepted.read_u8());
    let error = read.await.unwrap().unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    drop(accepted);
    let _third = server.connect_anonymously().await;
    server.next().await;
}

#[tokio::test]
async fn a_client_without_a_handshake_does_not_block_others() {
    let mut server = Server::start(Limits {
        handshakes_max: 1,
        handshake_timeout: HOUR,
        ..LIMITS
    })
    .await;
    let _silent = TcpStream::connect(server.address).await.unwrap();
    let mut plaintext = TcpStream::connect(server.address).await.unwrap();
    plaintext
        .write_all(b"GET / HTTP/1.1\r\n\r\n")
        .await
        .unwrap();
    // The time of the silent client begins when the server accepts it.
    let time_out = async {
        for skipped in 0.. {
            if server.failures.timeout.load(Ordering::Relaxed) > 0 {
                break;
            }
            assert!(skipped < 1000, "the handshake did not time out");
            skip_an_hour().await;
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    let (_shard, ()) = tokio::join!(server.connect_as(0), time_out);
    let remote = server.next().await.remote();
    assert_eq!(remote.identity(), Some(Identity::Shard(ShardId(0))));
    server.wait_for_failure(|failures| &failures.tls).await;
}
