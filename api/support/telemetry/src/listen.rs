//! Binds the listening sockets of admin endpoints and of the control plane.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use tokio::net::{TcpListener, TcpSocket};

/// Listens at an address. On a machine without IPv6, `::` means `0.0.0.0`.
///
/// # Errors
/// Returns the error of the system.
pub async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let without_ipv6 = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), address.port());
    let is_unspecified = address.ip() == Ipv6Addr::UNSPECIFIED;
    match TcpListener::bind(address).await {
        Err(error)
            if is_unspecified
                && (error.kind() == io::ErrorKind::AddrNotAvailable
                    || TcpSocket::new_v6().is_err()) =>
        {
            TcpListener::bind(without_ipv6).await
        }
        bound => bound,
    }
}
