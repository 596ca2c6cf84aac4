//! Reads the ClientHello from the first packets of a connection (RFC 9001 section 5.2). [pure]
//!
//! Browsers spread it over several packets, and shuffle its pieces. The serving shard reads the same
//! packets again with quinn, so a client gains nothing by making the two disagree.

use bytes::{Buf, BytesMut};
use quinn_proto::coding::Codec;
use quinn_proto::crypto::{Keys, ServerConfig};
use quinn_proto::{ConnectionId, VarInt};

use crate::downstream::quic::VERSION;
use crate::downstream::quic::tls::{HELLO_BYTES_MAX, server_name};

const ID_BYTES_MAX: usize = 20;
const PADDING: usize = 0;
const PING: usize = 1;
const CRYPTO: usize = 6;

/// The bytes that have arrived.
#[derive(Default)]
pub(super) struct Hello(Vec<Option<u8>>);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// The datagram has added nothing.
    Repeated,
    Incomplete,
    /// The lower-case server name; empty if there is none.
    Name(String),
    Malformed,
}

/// The clear part of an Initial packet (RFC 9000 section 17.2.2).
struct Initial<'a> {
    id: &'a [u8],
    packet: &'a [u8],
    number_offset: usize,
}

/// The destination ID of a datagram that begins with an Initial packet.
pub(super) fn initial_id(datagram: &[u8]) -> Option<&[u8]> {
    Some(Initial::parse(datagram)?.id)
}

impl Hello {
    pub(super) fn memory_bytes(&self) -> usize {
        self.0.capacity() * size_of::<Option<u8>>()
    }

    pub(super) fn add(&mut self, tls: &dyn ServerConfig, mut datagram: &[u8]) -> Progress {
        let mut is_new = false;
        let id = initial_id(datagram).map(ConnectionId::new);
        let Some(keys) = id.and_then(|id| tls.initial_keys(VERSION, &id).ok()) else {
            return Progress::Repeated;
        };
        while let Some(initial) = Initial::parse(datagram)
            && let Some(frames) = initial.decrypt(&keys)
        {
            datagram = &datagram[initial.packet.len()..];
            match self.add_frames(&frames) {
                Some(has_added) => is_new |= has_added,
                None => return Progress::Malformed,
            }
        }
        if is_new {
            self.progress()
        } else {
            Progress::Repeated
        }
    }

    /// Returns whether a byte was new. The client has got no packet yet, so it sends no ACK.
    fn add_frames(&mut self, mut frames: &[u8]) -> Option<bool> {
        let mut is_new = false;
        while !frames.is_empty() {
            match integer(&mut frames)? {
                PADDING | PING => {}
                CRYPTO => {
                    let offset = integer(&mut frames)?;
                    let length = integer(&mut frames)?;
                    let bytes = frames.split_off(..length)?;
                    let end = offset.checked_add(length)?;
                    (end <= HELLO_BYTES_MAX).then_some(())?;
                    self.0.resize(end.max(self.0.len()), None);
                    for (place, byte) in self.0[offset..].iter_mut().zip(bytes) {
                        is_new |= place.is_none();
                        place.get_or_insert(*byte);
                    }
                }
                _ => return None,
            }
        }
        Some(is_new)
    }

    fn progress(&self) -> Progress {
        let start: Vec<u8> = self.0.iter().map_while(|byte| *byte).collect();
        let Some(&[_, high, middle, low]) = start.first_chunk() else {
            return Progress::Incomplete;
        };
        let length = 4 + u32::from_be_bytes([0, high, middle, low]) as usize;
        match start.get(..length).map(server_name) {
            Some(Ok(name)) => Progress::Name(name.unwrap_or_default()),
            None if length <= HELLO_BYTES_MAX => Progress::Incomplete,
            None | Some(Err(_)) => Progress::Malformed,
        }
    }
}

impl<'a> Initial<'a> {
    fn parse(datagram: &'a [u8]) -> Option<Self> {
        let mut rest = datagram;
        let is_initial = rest.try_get_u8().ok()? & 0xf0 == 0xc0;
        (is_initial && rest.try_get_u32().ok()? == VERSION).then_some(())?;
        let mut next_id = || {
            let length = usize::from(rest.try_get_u8().ok()?);
            rest.split_off(..length).filter(|_| length <= ID_BYTES_MAX)
        };
        let (id, _source) = (next_id()?, next_id()?);
        let token_bytes = integer(&mut rest)?;
        rest.split_off(..token_bytes)?;
        let length = integer(&mut rest)?;
        let number_offset = datagram.len() - rest.len();
        Some(Self {
            id,
            packet: datagram.get(..number_offset.checked_add(length)?)?,
            number_offset,
        })
    }

    /// Returns the frames.
    fn decrypt(&self, keys: &Keys) -> Option<BytesMut> {
        let sample_end = self.number_offset + 4 + keys.header.remote.sample_size();
        let mut header = BytesMut::from(self.packet);
        (sample_end <= header.len()).then_some(())?;
        keys.header.remote.decrypt(self.number_offset, &mut header);
        let number_bytes = usize::from(header[0] & 3) + 1;
        let mut payload = header.split_off(self.number_offset + number_bytes);
        // Nothing is acknowledged yet, so the number is not abbreviated.
        let number = (&header[self.number_offset..]).get_uint(number_bytes);
        let decrypted = keys.packet.remote.decrypt(number, &header, &mut payload);
        decrypted.ok().map(|()| payload)
    }
}

fn integer(input: &mut &[u8]) -> Option<usize> {
    VarInt::decode(input).ok()?.into_inner().try_into().ok()
}

/// Reads the bytes as a packet, and as the frames in one. Anyone can encrypt such frames.
pub(crate) fn fuzz(bytes: &[u8]) {
    let _ = initial_id(bytes);
    let mut hello = Hello::default();
    if hello.add_frames(bytes).is_some() {
        hello.progress();
        assert_eq!(hello.add_frames(bytes), Some(false));
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use rustls::crypto::aws_lc_rs::cipher_suite::TLS13_AES_128_GCM_SHA256;
    use rustls::quic::{ClientConnection, Version};

    use super::*;
    use crate::downstream::quic::tls::ByServerName;

    fn client_hello() -> Vec<u8> {
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        let config = rustls::ClientConfig::builder_with_provider(provider.into())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth();
        let name = "Shop.test".try_into().unwrap();
        let mut client = ClientConnection::new(config.into(), Version::V1, name, vec![]).unwrap();
        let mut hello = Vec::new();
        client.write_hs(&mut hello);
        hello
    }

    /// A protected packet with a CRYPTO frame.
    fn packet(offset: usize, bytes: &[u8]) -> Vec<u8> {
        let suite = TLS13_AES_128_GCM_SHA256.tls13().unwrap().quic_suite();
        let keys = suite
            .unwrap()
            .keys(&[7; 8], rustls::Side::Client, Version::V1);
        let integer = |value: usize| (0x8000_0000 | value as u32).to_be_bytes();
        let mut frames = [
            &[1, 6],
            &integer(offset)[..],
            &integer(bytes.len()),
            bytes,
            &[0],
        ]
        .concat();
        let length = integer(1 + frames.len() + 16);
        let mut header = [
            &[0xc0, 0, 0, 0, 1, 8],
            &[7; 8][..],
            &[0, 1, 9],
            &length,
            &[5],
        ]
        .concat();
        let tag = keys.local.packet.encrypt_in_place(5, &header, &mut frames);
        frames.extend_from_slice(tag.unwrap().as_ref());
        let (first, rest) = header.split_first_mut().unwrap();
        let number = rest.last_chunk_mut::<1>().unwrap();
        let protected = keys
            .local
            .header
            .encrypt_in_place(&frames[3..19], first, number);
        protected.unwrap();
        [header, frames].concat()
    }

    fn progress(datagrams: &[&[u8]]) -> Vec<Progress> {
        let (tls, mut hello) = (ByServerName::new().unwrap(), Hello::default());
        let added = datagrams.iter().map(|datagram| hello.add(&*tls, datagram));
        added.collect()
    }

    #[test]
    fn pieces_can_come_in_any_order_overlap_and_share_a_datagram() {
        use Progress::{Incomplete, Repeated};
        let hello = client_hello();
        let (start, end) = (packet(0, &hello[..2]), packet(90, &hello[90..]));
        let middle = packet(1, &hello[1..100]);
        let name = || Progress::Name("shop.test".into());
        assert_eq!(
            progress(&[&end, &start, &end, &middle]),
            [Incomplete, Incomplete, Repeated, name()]
        );
        assert_eq!(progress(&[&[middle, end, start].concat()]), [name()]);
    }

    #[test]
    fn a_hello_that_is_too_large_or_not_one_is_malformed() {
        for datagram in [
            packet(HELLO_BYTES_MAX, b"x"),
            packet(0, &[1, 1, 0, 0]),
            packet(0, &[1, 0, 0, 1, 0]),
        ] {
            assert_eq!(progress(&[&datagram]), [Progress::Malformed]);
        }
    }

    #[test]
    fn a_damaged_packet_adds_nothing() {
        let whole = packet(0, &[1, 0, 9, 9]);
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 0x21;
            let both = progress(&[&changed, &whole[..at]]);
            assert_eq!(both, [Progress::Repeated, Progress::Repeated]);
        }
    }
}
