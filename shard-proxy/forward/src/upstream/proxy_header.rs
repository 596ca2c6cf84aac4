//! Writes the header of the PROXY protocol for an endpoint. [pure]
//!
//! Source: HAProxy, "The PROXY protocol, versions 1 & 2", sections 2.1 and 2.2.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use api_snapshot::backend_settings::ProxyVersion;

/// The start of a header of version 2.
pub(crate) const V2_SIGNATURE: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";

/// The address of a client, and the one to which it has connected.
pub(crate) type Addresses = [SocketAddr; 2];

/// Without `addresses`, the header says that the connection is the shard's own.
pub(super) fn header(version: ProxyVersion, addresses: Option<Addresses>) -> Vec<u8> {
    let Some(addresses) = addresses else {
        return match version {
            ProxyVersion::V1 => b"PROXY UNKNOWN\r\n".into(),
            ProxyVersion::V2 => [V2_SIGNATURE, &[0x20, 0, 0, 0]].concat(),
        };
    };
    let [source_port, port] = addresses.map(|address| address.port());
    let ips = addresses.map(|address| address.ip().to_canonical());
    let is_ipv4 = ips.iter().all(IpAddr::is_ipv4);
    let as_ipv6 = |ip| match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    };
    match version {
        ProxyVersion::V1 => {
            let (family, [source, destination]) = match is_ipv4 {
                true => (4, ips.map(|ip| ip.to_string())),
                false => (6, ips.map(as_ipv6).map(hexadecimal)),
            };
            format!("PROXY TCP{family} {source} {destination} {source_port} {port}\r\n").into()
        }
        ProxyVersion::V2 => {
            let (family, skipped) = if is_ipv4 { (0x11, 12) } else { (0x21, 0) };
            let [source, destination] = ips.map(|ip| as_ipv6(ip).octets());
            let ports = [source_port, port].map(u16::to_be_bytes);
            let body = [&source[skipped..], &destination[skipped..], &ports.concat()].concat();
            [V2_SIGNATURE, &[0x21, family, 0, body.len() as u8], &body].concat()
        }
    }
}

/// Version 1 does not permit the dotted form of a mapped address.
fn hexadecimal(ip: Ipv6Addr) -> String {
    ip.segments().map(|part| format!("{part:x}")).join(":")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn headers_have_the_forms_of_the_specification() {
        let of = |version, source: &str| {
            header(
                version,
                Some([source, "10.0.0.1:443"].map(|text| text.parse().unwrap())),
            )
        };
        assert_eq!(
            of(ProxyVersion::V1, "192.0.2.7:5000"),
            b"PROXY TCP4 192.0.2.7 10.0.0.1 5000 443\r\n"
        );
        assert_eq!(
            of(ProxyVersion::V1, "[2001:db8::7]:5000"),
            b"PROXY TCP6 2001:db8:0:0:0:0:0:7 0:0:0:0:0:ffff:a00:1 5000 443\r\n"
        );
        assert_eq!(
            of(ProxyVersion::V2, "192.0.2.7:5000")[12..],
            [
                0x21, 0x11, 0, 12, 192, 0, 2, 7, 10, 0, 0, 1, 0x13, 0x88, 1, 0xbb
            ]
        );
        assert_eq!(
            of(ProxyVersion::V2, "[2001:db8::7]:5000")[13..16],
            [0x21, 0, 36]
        );
        assert_eq!(header(ProxyVersion::V2, None)[12..], [0x20, 0, 0, 0]);
    }
}
