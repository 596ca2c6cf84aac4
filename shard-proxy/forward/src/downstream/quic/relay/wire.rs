//! The datagrams in which the shards of a front pass QUIC on. Numbers are big-endian. [pure]
//!
//! ```text
//!   tag u8 | to | from | front u32 | listener port u16 | time u32 | kind u8 | body | MAC, 16 bytes
//!   to, from:        worker u16 | shard u32 | start u16 | port u32
//!   body of packets: flags u8 | client IP, 16 bytes | its port u16 | local IP, 16 bytes | datagram
//!   other bodies:    CBOR
//! ```
//! A recorded datagram is accepted again, but only by its receiver and for [`AGE_MAX_SECS`]. That does
//! no harm: QUIC discards a repeated packet, and the other messages only repeat a question or an
//! answer.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use api::ShardId;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use bytes::{Buf, BufMut};
use minicbor::{Decode, Encode};
use quinn_proto::EcnCodepoint;

use crate::downstream::hop::handshake::{Answer, PassedClient};
use crate::downstream::quic::group::Arrival;
use crate::downstream::quic::ids::Owner;

/// The first byte. The counts of rate limits, which share the port, begin with other ones.
pub(super) const TAG: u8 = 0x51;
/// The position of the receiving worker's number, by which the kernel selects the socket.
pub(super) const WORKER_OFFSET: u32 = 1;
/// What a datagram of QUIC grows by.
pub(super) const OVERHEAD_BYTES: usize = 36 + 35 + MAC_BYTES;
const MAC_BYTES: usize = 16;
/// The clocks of two shards can differ by almost as much. The token of a Retry needs 15 s.
const AGE_MAX_SECS: u32 = 30;

const ECN_BITS: u8 = 0b11;
const CLIENT_IS_V4: u8 = 1 << 2;
const HAS_LOCAL_IP: u8 = 1 << 3;
const LOCAL_IS_V4: u8 = 1 << 4;
const CONTROL: u8 = 0;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::downstream::quic) struct Head {
    pub(in crate::downstream::quic) to: Owner,
    pub(in crate::downstream::quic) from: Owner,
    pub(in crate::downstream::quic) listener_port: u16,
}

/// What a datagram of QUIC is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::downstream::quic) enum Purpose {
    /// From a client, for a connection that exists.
    Packet = 1,
    /// From a client that the serving shard has accepted. Only these can begin a connection.
    First = 2,
    /// As `First`, from a port that drains.
    LateFirst = 3,
    /// For a client.
    Reply = 4,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(in crate::downstream::quic) enum Control {
    /// Asks a shard to serve a handshake.
    #[n(0)]
    Ask(#[n(0)] HandshakeKey, #[n(1)] Box<PassedClient>),
    /// After `Accepted`, the sender in the head gets the first packets.
    #[n(1)]
    Answer(#[n(0)] HandshakeKey, #[n(1)] Answer),
    /// Asks for the connections that use the sender's port. If that drains, they must end.
    #[n(2)]
    Probe {
        #[n(0)]
        is_draining: bool,
    },
    #[n(3)]
    Remaining(#[n(0)] Remaining),
}

/// The client of a handshake, and the ID in its first packets.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode)]
pub(in crate::downstream::quic) struct HandshakeKey {
    #[n(0)]
    pub(in crate::downstream::quic) client: SocketAddr,
    #[cbor(n(1), with = "minicbor::bytes")]
    pub(in crate::downstream::quic) id: Vec<u8>,
}

/// The connections of a serving port that use one port of an entry shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub(in crate::downstream::quic) enum Remaining {
    #[n(0)]
    None,
    /// All of them began after that port had stopped.
    #[n(1)]
    Late,
    #[n(2)]
    Earlier,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::downstream::quic) enum Body<'a> {
    Quic(Purpose, Arrival, &'a [u8]),
    Control(Control),
}

/// Authenticates the datagrams of one front.
pub(super) struct Key {
    /// Names the front.
    pub(super) id: u32,
    mac: [u8; 32],
}

impl Key {
    pub(super) fn new(secret: &[u8; 32]) -> Self {
        let [a, b, c, d, ..] = blake3::derive_key("shardway front in QUIC relays", secret);
        Self {
            id: u32::from_be_bytes([a, b, c, d]),
            mac: blake3::derive_key("shardway QUIC relays", secret),
        }
    }

    /// Appends a datagram. `now` is in seconds since the Unix epoch.
    pub(super) fn seal(&self, output: &mut Vec<u8>, head: &Head, body: &Body<'_>, now: u32) {
        let start = output.len();
        output.put_u8(TAG);
        for owner in [head.to, head.from] {
            output.put_u16(owner.worker);
            output.put_u32(owner.shard.0);
            output.put_u16(owner.start);
            output.put_u32(owner.port);
        }
        output.put_u32(self.id);
        output.put_u16(head.listener_port);
        output.put_u32(now);
        match body {
            Body::Quic(purpose, arrival, datagram) => {
                output.put_u8(*purpose as u8);
                write_arrival(output, arrival);
                output.extend_from_slice(datagram);
            }
            Body::Control(control) => {
                output.put_u8(CONTROL);
                output.extend(api_snapshot::encode(control));
            }
        }
        let mac = blake3::keyed_hash(&self.mac, &output[start..]);
        output.extend_from_slice(&mac.as_bytes()[..MAC_BYTES]);
    }

    /// `None` if the datagram is not of this front, was changed, or is too old.
    pub(super) fn open<'a>(&self, datagram: &'a [u8], now: u32) -> Option<(Head, Body<'a>)> {
        let (signed, mac) = datagram.split_last_chunk::<MAC_BYTES>()?;
        let input = &mut signed.strip_prefix(&[TAG])?;
        let (to, from) = (read_owner(input)?, read_owner(input)?);
        (input.try_get_u32().ok()? == self.id).then_some(())?;
        let expected = blake3::keyed_hash(&self.mac, signed);
        verify_slices_are_equal(&expected.as_bytes()[..MAC_BYTES], mac).ok()?;
        let listener_port = input.try_get_u16().ok()?;
        (input.try_get_u32().ok()?.abs_diff(now) <= AGE_MAX_SECS).then_some(())?;
        let kind = input.try_get_u8().ok()?;
        let body = if kind == CONTROL {
            Body::Control(minicbor::decode(input).ok()?)
        } else {
            let purposes = [
                Purpose::Packet,
                Purpose::First,
                Purpose::LateFirst,
                Purpose::Reply,
            ];
            let purpose = purposes.into_iter().find(|known| *known as u8 == kind)?;
            Body::Quic(purpose, read_arrival(input)?, input)
        };
        let head = Head {
            to,
            from,
            listener_port,
        };
        Some((head, body))
    }
}

fn read_owner(input: &mut &[u8]) -> Option<Owner> {
    Some(Owner {
        worker: input.try_get_u16().ok()?,
        shard: ShardId(input.try_get_u32().ok()?),
        start: input.try_get_u16().ok()?,
        port: input.try_get_u32().ok()?,
    })
}

/// An IPv4 address and its mapped form stay different, because a socket takes only one of them.
fn write_arrival(output: &mut Vec<u8>, arrival: &Arrival) {
    let bits = |ip| match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().to_bits(),
        IpAddr::V6(ip) => ip.to_bits(),
    };
    let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
    output.put_u8(
        arrival.ecn.map_or(0, |ecn| ecn as u8)
            | flag(arrival.client.is_ipv4(), CLIENT_IS_V4)
            | flag(arrival.local_ip.is_some(), HAS_LOCAL_IP)
            | flag(arrival.local_ip.is_some_and(|ip| ip.is_ipv4()), LOCAL_IS_V4),
    );
    output.put_u128(bits(arrival.client.ip()));
    output.put_u16(arrival.client.port());
    output.put_u128(arrival.local_ip.map_or(0, bits));
}

fn read_arrival(input: &mut &[u8]) -> Option<Arrival> {
    let flags = input.try_get_u8().ok()?;
    let ip = |bits, v4_flag| {
        let ip = IpAddr::V6(Ipv6Addr::from_bits(bits));
        if flags & v4_flag == 0 {
            ip
        } else {
            ip.to_canonical()
        }
    };
    let client_ip = ip(input.try_get_u128().ok()?, CLIENT_IS_V4);
    let client = SocketAddr::new(client_ip, input.try_get_u16().ok()?);
    let local_ip = ip(input.try_get_u128().ok()?, LOCAL_IS_V4);
    Some(Arrival {
        client,
        local_ip: (flags & HAS_LOCAL_IP != 0).then_some(local_ip),
        ecn: EcnCodepoint::from_bits(flags & ECN_BITS),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    const HEAD: Head = Head {
        to: owner(1),
        from: owner(2),
        listener_port: 443,
    };

    const fn owner(number: u16) -> Owner {
        Owner {
            shard: ShardId(70_000 + number as u32),
            start: 10 + number,
            worker: number,
            port: 80_000 + number as u32,
        }
    }

    fn packet(client: &str, local_ip: Option<&str>) -> Body<'static> {
        let arrival = Arrival {
            client: client.parse().unwrap(),
            local_ip: local_ip.map(|ip| ip.parse().unwrap()),
            ecn: local_ip.and(Some(EcnCodepoint::Ect0)),
        };
        Body::Quic(Purpose::LateFirst, arrival, b"quic")
    }

    fn sealed(body: &Body<'_>) -> Vec<u8> {
        let mut datagram = Vec::new();
        Key::new(&[1; 32]).seal(&mut datagram, &HEAD, body, 1000);
        datagram
    }

    #[test]
    fn a_datagram_keeps_the_form_of_its_addresses() {
        for body in [
            packet("192.0.2.1:7", Some("192.0.2.2")),
            packet("[::ffff:192.0.2.1]:7", Some("::ffff:192.0.2.2")),
            packet("[2001:db8::1]:7", None),
        ] {
            let datagram = sealed(&body);
            assert_eq!(datagram.len(), OVERHEAD_BYTES + 4);
            assert_eq!(datagram[WORKER_OFFSET as usize..][..2], [0, 1]);
            assert_eq!(Key::new(&[1; 32]).open(&datagram, 1000), Some((HEAD, body)));
        }
    }

    #[test]
    fn a_changed_an_old_and_a_foreign_datagram_are_refused() {
        let key = Key::new(&[1; 32]);
        for body in [
            packet("192.0.2.1:7", None),
            Body::Control(Control::Remaining(Remaining::Late)),
        ] {
            let datagram = sealed(&body);
            for at in 0..datagram.len() {
                let mut changed = datagram.clone();
                changed[at] ^= 1;
                assert_eq!(key.open(&changed, 1000), None);
                assert_eq!(key.open(&datagram[..at], 1000), None);
            }
            let is_accepted = [969, 970, 1030, 1031].map(|now| key.open(&datagram, now).is_some());
            assert_eq!(is_accepted, [false, true, true, false]);
            assert_eq!(Key::new(&[2; 32]).open(&datagram, 1000), None);
        }
    }
}
