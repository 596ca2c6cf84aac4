//! The encoding of [`GatewayEntry`]: `[number, [value]]`, as a derived one.
//!
//! A listener with filters or client settings has its own number. Older shards ignore unknown fields, so they would serve it without its
//! authorizer. They reject an unknown number.

use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};

use super::GatewayEntry;

impl<C> Encode<C> for GatewayEntry {
    fn encode<W: encode::Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        match self {
            Self::Gateway(spec) => encoder.encode((0, [spec])),
            Self::Listener(spec) if spec.has_extensions() => encoder.encode((5, [spec])),
            Self::Listener(spec) => encoder.encode((1, [spec])),
            Self::Rule(spec) => encoder.encode((2, [spec])),
            Self::StreamRule(spec) => encoder.encode((3, [spec])),
            Self::Policy(spec) => encoder.encode((4, [spec])),
        }?
        .ok()
    }
}

impl<C> Decode<'_, C> for GatewayEntry {
    fn decode(decoder: &mut Decoder<'_>, _: &mut C) -> Result<Self, decode::Error> {
        match (decoder.array()?, decoder.i64()?, decoder.array()?) {
            (Some(2), 0, Some(1)) => decoder.decode().map(Self::Gateway),
            (Some(2), 1 | 5, Some(1)) => decoder.decode().map(Self::Listener),
            (Some(2), 2, Some(1)) => decoder.decode().map(Self::Rule),
            (Some(2), 3, Some(1)) => decoder.decode().map(Self::StreamRule),
            (Some(2), 4, Some(1)) => decoder.decode().map(Self::Policy),
            (_, number, _) => Err(decode::Error::unknown_variant(number)),
        }
    }
}
