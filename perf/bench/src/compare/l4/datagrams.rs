//! A client and a backend for datagrams, in threads of this process.

use std::net::{SocketAddr, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;

/// Clients, each with its own socket.
const CLIENTS: usize = 16;
/// Datagrams of each client that wait for their answer.
const WINDOW: usize = 8;
/// After this time without an answer, all datagrams of a client are lost.
const LOST_AFTER: Duration = Duration::from_millis(200);

/// Starts a backend that returns every datagram, and returns its address.
pub(super) fn start_echo_backend() -> anyhow::Result<String> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    let address = socket.local_addr()?.to_string();
    thread::spawn(move || {
        let mut buffer = [0; 2048];
        loop {
            if let Ok((length, from)) = socket.recv_from(&mut buffer) {
                let _ = socket.send_to(&buffer[..length], from);
            }
        }
    });
    Ok(address)
}

/// Sends datagrams of 100 bytes for some seconds, and returns the number of answers.
pub(super) fn exchange(address: SocketAddr, seconds: u64) -> anyhow::Result<u64> {
    let until = Instant::now() + Duration::from_secs(seconds);
    let clients: Vec<_> = (0..CLIENTS)
        .map(|_| thread::spawn(move || client(address, until)))
        .collect();
    let mut answers = 0;
    for client in clients {
        match client.join() {
            Ok(count) => answers += count?,
            Err(_) => bail!("a client panicked"),
        }
    }
    if answers == 0 {
        bail!("no datagram came back from {address}");
    }
    Ok(answers)
}

fn client(address: SocketAddr, until: Instant) -> anyhow::Result<u64> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    socket.connect(address)?;
    socket.set_read_timeout(Some(LOST_AFTER))?;
    let (mut answers, mut buffer) = (0, [7; 100]);
    let mut to_send = WINDOW;
    while Instant::now() < until {
        for _ in 0..to_send {
            socket.send(&buffer)?;
        }
        to_send = match socket.recv(&mut buffer) {
            Ok(_) => {
                answers += 1;
                1
            }
            Err(_) => WINDOW,
        };
    }
    Ok(answers)
}
