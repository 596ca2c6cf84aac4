//! Parses the header of the PROXY protocol. [pure]
//!
//! Source: HAProxy, "The PROXY protocol, versions 1 & 2", sections 2.1 and 2.2.

use std::net::{IpAddr, SocketAddr};

use crate::upstream::V2_SIGNATURE;

/// Largest header of version 2, with its extensions (TLVs), which are skipped.
pub(super) const HEADER_BYTES_MAX: usize = 4096;
const V1_BYTES_MAX: usize = 107;
const V1_SIGNATURE: &[u8] = b"PROXY ";
/// Version 2 and the command LOCAL: a connection of the load balancer itself.
const V2_LOCAL: u8 = 0x20;
const V2_PROXY: u8 = 0x21;
const TCP_OVER_IPV4: u8 = 0x11;
const TCP_OVER_IPV6: u8 = 0x21;

/// What the first bytes of a connection are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Parsed {
    /// A header of `length` bytes. `source` has the client, and the port to which it has connected. Without it, the peer is the client.
    Header {
        length: usize,
        source: Option<(SocketAddr, u16)>,
    },
    Incomplete,
    /// Another protocol.
    Absent,
    Malformed,
}

pub(super) fn parse(bytes: &[u8]) -> Parsed {
    if bytes.starts_with(V1_SIGNATURE) {
        version_1(bytes).unwrap_or(Parsed::Malformed)
    } else if let Some(rest) = bytes.strip_prefix(V2_SIGNATURE) {
        version_2(rest).unwrap_or(Parsed::Malformed)
    } else if V1_SIGNATURE.starts_with(bytes) || V2_SIGNATURE.starts_with(bytes) {
        Parsed::Incomplete
    } else {
        Parsed::Absent
    }
}

fn version_1(bytes: &[u8]) -> Option<Parsed> {
    let Some(end) = bytes
        .iter()
        .take(V1_BYTES_MAX)
        .position(|byte| *byte == b'\n')
    else {
        return (bytes.len() < V1_BYTES_MAX).then_some(Parsed::Incomplete);
    };
    let line = str::from_utf8(bytes[..end].strip_suffix(b"\r")?).ok()?;
    let source = match line.split(' ').collect::<Vec<_>>()[1..] {
        ["UNKNOWN", ..] => None,
        [
            family @ ("TCP4" | "TCP6"),
            source,
            destination,
            source_port,
            destination_port,
        ] => {
            let address = |ip: &str, port: &str| {
                let address = SocketAddr::new(ip.parse().ok()?, port.parse().ok()?);
                // Signs and leading zeros are forbidden.
                (address.is_ipv4() == (family == "TCP4") && address.port().to_string() == port)
                    .then_some(address)
            };
            Some((
                address(source, source_port)?,
                address(destination, destination_port)?.port(),
            ))
        }
        _ => return None,
    };
    Some(Parsed::Header {
        length: end + 1,
        source,
    })
}

/// `bytes` follow the signature.
fn version_2(bytes: &[u8]) -> Option<Parsed> {
    let Some((&[command, family, high, low], rest)) = bytes.split_first_chunk() else {
        return Some(Parsed::Incomplete);
    };
    let size = usize::from(u16::from_be_bytes([high, low]));
    let length = V2_SIGNATURE.len() + 4 + size;
    if length > HEADER_BYTES_MAX {
        return None;
    }
    let Some(addresses) = rest.get(..size) else {
        return Some(Parsed::Incomplete);
    };
    let source = match (command, family) {
        (V2_PROXY, TCP_OVER_IPV4) => Some(source::<4>(addresses)?),
        (V2_PROXY, TCP_OVER_IPV6) => Some(source::<16>(addresses)?),
        // Unspecified, UDP and UNIX sockets.
        (V2_LOCAL, _) | (V2_PROXY, 0x00 | 0x12 | 0x22 | 0x31 | 0x32) => None,
        _ => return None,
    };
    Some(Parsed::Header { length, source })
}

/// Reads two addresses of `N` bytes and two ports. The source is the first of each.
fn source<const N: usize>(addresses: &[u8]) -> Option<(SocketAddr, u16)>
where
    IpAddr: From<[u8; N]>,
{
    let port = |at: usize| Some(u16::from_be_bytes(*addresses.get(at..)?.first_chunk()?));
    let client = SocketAddr::new((*addresses.first_chunk::<N>()?).into(), port(2 * N)?);
    Some((client, port(2 * N + 2)?))
}
