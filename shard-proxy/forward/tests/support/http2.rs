//! Peers that use the library `h2` directly, so that a test decides about each frame and each window.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use h2::client::SendRequest;
use h2::server::{Builder, SendResponse};
use h2::{RecvStream, SendStream};
use http::Request;

use super::{Shard, block_on};

/// An HTTP/2 backend on its own thread.
pub struct Backend {
    pub address: SocketAddr,
    connections: Arc<AtomicUsize>,
}

impl Backend {
    /// Starts a task with `serve` for each request.
    pub fn start<F: Future<Output = Result<(), h2::Error>> + Send + 'static>(
        settings: Builder,
        serve: impl Fn(Request<RecvStream>, SendResponse<Bytes>) -> F + Send + Sync + 'static,
    ) -> Self {
        Self::on(
            std::net::TcpListener::bind("127.0.0.1:0").unwrap(),
            settings,
            serve,
        )
    }

    pub fn on<F: Future<Output = Result<(), h2::Error>> + Send + 'static>(
        listener: std::net::TcpListener,
        mut settings: Builder,
        serve: impl Fn(Request<RecvStream>, SendResponse<Bytes>) -> F + Send + Sync + 'static,
    ) -> Self {
        listener.set_nonblocking(true).unwrap();
        let address = listener.local_addr().unwrap();
        let connections = Arc::<AtomicUsize>::default();
        let (count, serve) = (Arc::clone(&connections), Arc::new(serve));
        settings.data_frame_budget(usize::MAX);
        let accepting = async move {
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            while let Ok((stream, _)) = listener.accept().await {
                count.fetch_add(1, Ordering::SeqCst);
                let (handshake, serve) = (settings.handshake(stream), Arc::clone(&serve));
                tokio::spawn(async move {
                    let mut connection = handshake.await?;
                    while let Some((request, respond)) = connection.accept().await.transpose()? {
                        tokio::spawn(serve(request, respond));
                    }
                    Ok::<(), h2::Error>(())
                });
            }
        };
        std::thread::spawn(|| block_on(accepting));
        Self {
            address,
            connections,
        }
    }

    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::SeqCst)
    }
}

/// A client whose streams have this window. That of its connection never closes.
pub async fn client(shard: &Shard, window: u32) -> SendRequest<Bytes> {
    client_on(shard.connect().0, window).await
}

pub async fn client_on(stream: std::net::TcpStream, window: u32) -> SendRequest<Bytes> {
    stream.set_nonblocking(true).unwrap();
    let (sender, connection) = h2::client::Builder::new()
        .initial_window_size(window)
        .initial_connection_window_size(1 << 30)
        .max_send_buffer_size(1 << 24)
        .data_frame_budget(usize::MAX)
        .handshake(tokio::net::TcpStream::from_std(stream).unwrap())
        .await
        .unwrap();
    tokio::spawn(connection);
    sender
}

pub async fn read_to_end(mut body: RecvStream) -> Result<Vec<u8>, h2::Error> {
    let mut all = Vec::new();
    while let Some(data) = body.data().await.transpose()? {
        body.flow_control().release_capacity(data.len())?;
        all.extend(data);
    }
    Ok(all)
}

/// Sends as much as the peer permits, until it resets the stream. Adds the bytes to `sent`.
pub async fn fill(mut stream: SendStream<Bytes>, sent: Arc<AtomicUsize>) -> Result<(), h2::Error> {
    loop {
        stream.reserve_capacity(16 * 1024);
        let Some(granted) = poll_fn(|cx| stream.poll_capacity(cx)).await.transpose()? else {
            return Ok(());
        };
        stream.send_data(vec![0; granted].into(), false)?;
        sent.fetch_add(granted, Ordering::SeqCst);
    }
}

pub fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}
