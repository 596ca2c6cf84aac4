//! Clients of the admin endpoint cannot block its probes.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use api_telemetry::admin::{Reply, serve};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

async fn connect(from: Ipv4Addr, to: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((from, 0).into()).unwrap();
    socket.connect(to).await.unwrap()
}

#[tokio::test]
async fn one_client_cannot_take_all_connections() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let server = tokio::spawn(serve(listener, |path, _| {
        Reply::text(http::StatusCode::OK, path)
    }));
    // They send nothing.
    let mut idle = Vec::new();
    for _ in 0..300 {
        idle.push(connect(Ipv4Addr::new(127, 0, 0, 2), address).await);
    }
    let mut probe = connect(Ipv4Addr::LOCALHOST, address).await;
    let request = b"GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    probe.write_all(request).await.unwrap();
    let mut response = String::new();
    // Less than the time after which the server closes idle connections.
    let read = probe.read_to_string(&mut response);
    let read = tokio::time::timeout(Duration::from_secs(5), read).await;
    assert!(
        read.is_ok_and(|read| read.is_ok()),
        "the probe got no response"
    );
    assert!(response.ends_with("/healthz"), "{response}");
    server.abort();
}
