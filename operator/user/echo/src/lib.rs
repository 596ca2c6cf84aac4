//! Backends that respond with their name and a description of the request, for `shardway up` and for tests.
//!
//! | request | response |
//! |---|---|
//! | `/bytes/N` | N bytes, streamed |
//! | `/delay/MS` | the description, after MS milliseconds |
//! | `/status/N` | the description, with status N |
//! | `/authorize/...` | as an authorizer: 200 with `x-user: NAME` for `Authorization: Bearer NAME`, otherwise 401 |
//! | `/echo`, except with GET | the request's body and trailers, streamed |
//! | a gRPC call | an empty message, with the name in the header `x-backend` |
//! | any other | the description as JSON: name, method, path, host, headers, length of the body |
//! | a UDP datagram | the name and the length of the datagram, as JSON |
//!
//! A connection can use HTTP/1.1 or HTTP/2, in clear text or with TLS. The certificate is self-signed.

mod http;

use std::io;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use rustls::ServerConfig;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio_rustls::TlsAcceptor;

/// The first byte of a TLS connection. Source: RFC 8446, section 5.1.
const TLS_HANDSHAKE: u8 = 22;
/// Pause after `accept` has failed, usually because the process has no free file descriptor.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves connections until cancelled.
pub async fn serve(listener: TcpListener, name: String) {
    let name: Arc<str> = name.into();
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tokio::spawn(serve_connection(stream, Arc::clone(&name)))),
            Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
        }
    }
}

/// Answers datagrams until cancelled.
pub async fn serve_datagrams(socket: UdpSocket, name: String) {
    let mut buffer = [0; 2048];
    loop {
        if let Ok((length, client)) = socket.recv_from(&mut buffer).await {
            let response = serde_json::json!({"backend": name, "bytes": length});
            // UDP may lose datagrams.
            let _ = socket
                .send_to(format!("{response}\n").as_bytes(), client)
                .await;
        }
    }
}

async fn serve_connection(stream: TcpStream, name: Arc<str>) -> io::Result<()> {
    static ACCEPTOR: LazyLock<Option<TlsAcceptor>> = LazyLock::new(acceptor);
    stream.set_nodelay(true)?;
    let mut first = [0];
    stream.peek(&mut first).await?;
    if first == [TLS_HANDSHAKE] {
        let acceptor = ACCEPTOR.as_ref().ok_or(io::ErrorKind::Unsupported)?;
        http::serve(Box::pin(acceptor.accept(stream)).await?, name).await;
    } else {
        http::serve(stream, name).await;
    }
    Ok(())
}

fn acceptor() -> Option<TlsAcceptor> {
    let generated = rcgen::generate_simple_self_signed(["echo.localhost".to_owned()]).ok()?;
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .ok()?
        .with_no_client_auth()
        .with_single_cert(
            vec![generated.cert.der().clone()],
            generated.signing_key.serialize_der().try_into().ok()?,
        )
        .ok()?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Some(Arc::new(config).into())
}
