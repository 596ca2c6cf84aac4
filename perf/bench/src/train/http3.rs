//! The client of the training for HTTP/3.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use quinn::crypto::rustls::QuicClientConfig;

use super::mix::{HOSTS, nth_request};

/// A connection. It closes when its last clone is dropped.
#[derive(Clone)]
pub(super) struct Http3(h3::client::SendRequest<h3_quinn::OpenStreams, Bytes>);

impl Http3 {
    pub(super) async fn connect(
        address: SocketAddr,
        mut tls: rustls::ClientConfig,
    ) -> anyhow::Result<Self> {
        tls.alpn_protocols = vec![b"h3".into()];
        let config = quinn::ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls)?));
        let endpoint = quinn::Endpoint::client((Ipv4Addr::LOCALHOST, 0).into())?;
        let quic = endpoint.connect_with(config, address, HOSTS[0])?.await?;
        let (mut driver, requests) = h3::client::new(h3_quinn::Connection::new(quic)).await?;
        tokio::spawn(async move { driver.wait_idle().await });
        Ok(Self(requests))
    }

    /// Sends the requests with these numbers, one after the other.
    pub(super) async fn fetch(mut self, numbers: Range<usize>) -> anyhow::Result<()> {
        for (sample, host) in numbers.map(nth_request) {
            let request = sample.head(&format!("https://{host}")).body(())?;
            let mut stream = self.0.send_request(request).await?;
            if sample.body_bytes > 0 {
                stream
                    .send_data(vec![b'b'; sample.body_bytes].into())
                    .await?;
            }
            stream.finish().await?;
            sample.check(stream.recv_response().await?.status())?;
            while stream.recv_data().await?.is_some() {}
        }
        Ok(())
    }
}
