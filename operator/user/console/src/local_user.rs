//! Finds the user of a connection on loopback. Without a login, each process of the machine could otherwise act as the console's user.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};

/// Whether the socket of the client belongs to this user or to root, who can read this user's credentials anyway. Cost: O(sockets).
pub(crate) fn is_own(client: SocketAddr, server: SocketAddr) -> bool {
    // The kernel can skip a line while other sockets come and go.
    let owner = (0..3).find_map(|_| owner(client, server));
    owner.is_some_and(|owner| owner == 0 || owner == rustix::process::geteuid().as_raw())
}

fn owner(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    // A socket of IPv6 can connect to an address of IPv4.
    let mapped = |address: SocketAddr| match address.ip() {
        IpAddr::V4(ip) => SocketAddr::new(ip.to_ipv6_mapped().into(), address.port()),
        IpAddr::V6(_) => address,
    };
    let tables = [
        ("/proc/net/tcp", client, server),
        ("/proc/net/tcp6", mapped(client), mapped(server)),
    ];
    tables.into_iter().find_map(|(table, client, server)| {
        let mut lines = BufReader::new(File::open(table).ok()?)
            .lines()
            .map_while(Result::ok);
        let ends = [client, server].map(in_table);
        lines.find_map(|line| owner_in(&line, &ends))
    })
}

/// Source: proc_net_tcp(5). A socket that its process has closed has the inode 0, and root as its user.
fn owner_in(line: &str, [client, server]: &[String; 2]) -> Option<u32> {
    match Vec::from_iter(line.split_ascii_whitespace().take(10))[..] {
        [_, local, remote, _, _, _, _, uid, _, inode]
            if local == client && remote == server && inode != "0" =>
        {
            uid.parse().ok()
        }
        _ => None,
    }
}

/// The kernel prints each four bytes of an address as a number in the machine's byte order.
fn in_table(address: SocketAddr) -> String {
    let bytes = match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let words = bytes.as_chunks::<4>().0.iter();
    let ip = String::from_iter(words.map(|word| format!("{:08X}", u32::from_ne_bytes(*word))));
    format!("{ip}:{:04X}", address.port())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn an_open_socket_has_its_user_and_a_closed_one_has_none() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        let stream = TcpStream::connect(server).unwrap();
        let (_accepted, client) = listener.accept().unwrap();
        assert_eq!(
            owner(client, server),
            Some(rustix::process::geteuid().as_raw())
        );
        drop(stream);
        assert!(!is_own(client, server));
    }
}
