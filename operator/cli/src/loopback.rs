//! Sockets on loopback for a browser.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};

/// Listens on `port`, or on the first free one from `first`.
pub(crate) fn listen_on_loopback(port: Option<u16>, first: u16) -> io::Result<Vec<TcpListener>> {
    match port {
        Some(port) => bind(port),
        None => (first..first + 100)
            .find_map(|port| bind(port).ok())
            .map_or_else(|| bind(0), Ok),
    }
}

/// Binds a port for both IP families, because a browser tries both. A machine may lack IPv6.
fn bind(port: u16) -> io::Result<Vec<TcpListener>> {
    let v4 = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
    match TcpListener::bind((Ipv6Addr::LOCALHOST, v4.local_addr()?.port())) {
        Ok(v6) => Ok(vec![v4, v6]),
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => Err(error),
        Err(_) => Ok(vec![v4]),
    }
}
