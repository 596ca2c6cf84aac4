//! An HTTP/3 client on quinn and `h3`, and a shard that serves it.

use std::net::SocketAddr;
use std::sync::Arc;

use api_snapshot::config::{ClientField, ClientSetting, Http3, ListenerSpec};
use bytes::{Buf, Bytes};
use h3::error::StreamError;
use http::{HeaderMap, Request, Response};
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ConnectionError, Endpoint};

use super::tls::{Authority, Identity};
use super::{WAIT, listener};

pub type RequestStream = h3::client::RequestStream<h3_quinn::BidiStream<Bytes>, Bytes>;

/// An HTTPS listener on a port with HTTP/3. Its certificate has the name `server`.
pub fn http3_listener(hostname: Option<&str>, others: &[ClientField]) -> ListenerSpec {
    let fields = others
        .iter()
        .cloned()
        .chain([ClientField::Http3(Http3::default())]);
    let settings = fields.map(|field| ClientSetting {
        policy: api::Kind::ClientPolicy.object("shop", "p"),
        field,
    });
    ListenerSpec {
        client_settings: settings.collect(),
        ..listener(hostname, Some("server"))
    }
}

pub fn client_config(servers: &Authority, identity: Option<Identity>) -> quinn::ClientConfig {
    let builder = rustls::ClientConfig::builder().with_root_certificates(servers.roots());
    let mut tls = match identity {
        Some(own) => builder.with_client_auth_cert(own.chain, own.key).unwrap(),
        None => builder.with_no_client_auth(),
    };
    tls.alpn_protocols = vec![b"h3".into()];
    quinn::ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).unwrap()))
}

/// One UDP socket, from which all its connections come.
pub fn endpoint(config: quinn::ClientConfig) -> Endpoint {
    let mut endpoint = Endpoint::client(([0, 0, 0, 0], 0).into()).unwrap();
    endpoint.set_default_client_config(config);
    endpoint
}

/// Fails the test if the future takes longer than [`WAIT`].
pub async fn soon<F: IntoFuture>(future: F) -> F::Output {
    tokio::time::timeout(WAIT, future).await.expect("timed out")
}

/// A connection with its control streams.
#[derive(Clone)]
pub struct Client {
    pub quic: quinn::Connection,
    requests: h3::client::SendRequest<h3_quinn::OpenStreams, Bytes>,
    host: String,
}

impl Client {
    pub async fn connect(
        endpoint: &Endpoint,
        address: SocketAddr,
        host: &str,
    ) -> Result<Self, ConnectionError> {
        let quic = soon(endpoint.connect(address, host).unwrap()).await?;
        let Ok((mut driver, requests)) =
            h3::client::new(h3_quinn::Connection::new(quic.clone())).await
        else {
            return Err(quic.closed().await);
        };
        tokio::spawn(async move { driver.wait_idle().await });
        let host = host.to_owned();
        Ok(Self {
            quic,
            requests,
            host,
        })
    }

    /// Sends a head, and leaves the stream open. A target with a slash at its start is one of the connection's host.
    pub async fn begin(&self, method: &str, target: &str) -> Result<RequestStream, StreamError> {
        let host = if target.starts_with('/') {
            &*self.host
        } else {
            ""
        };
        let request = Request::builder()
            .method(method)
            .uri(format!("https://{host}{target}"));
        soon(
            self.requests
                .clone()
                .send_request(request.body(()).unwrap()),
        )
        .await
    }

    pub async fn get(&self, target: &str) -> Result<Response<Vec<u8>>, StreamError> {
        let mut stream = self.begin("GET", target).await?;
        stream.finish().await?;
        Ok(receive(&mut stream).await?.0)
    }
}

/// The final response, and its trailers.
pub async fn receive(
    stream: &mut RequestStream,
) -> Result<(Response<Vec<u8>>, HeaderMap), StreamError> {
    let head = soon(stream.recv_response()).await?;
    let body = rest(stream).await?;
    let trailers = soon(stream.recv_trailers()).await?;
    Ok((head.map(|()| body), trailers.unwrap_or_default()))
}

/// The rest of the data.
pub async fn rest(stream: &mut RequestStream) -> Result<Vec<u8>, StreamError> {
    let mut body = Vec::new();
    while let Some(mut data) = soon(stream.recv_data()).await? {
        body.extend_from_slice(&data.copy_to_bytes(data.remaining()));
    }
    Ok(body)
}

/// Sends requests until the client has got GOAWAY. None of them may fail.
pub async fn request_until_goaway(client: &Client) {
    let requesting = async {
        loop {
            match client.get("/2").await {
                Ok(response) => assert_eq!(response.status(), 200),
                Err(StreamError::RemoteClosing { .. }) => return,
                Err(error) => panic!("{error}"),
            }
        }
    };
    soon(requesting).await;
}
