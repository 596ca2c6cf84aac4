//! A large part of a report that a shard may send again.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};
use serde::{Serialize, Serializer};

/// A value that several reports contain. Its clones share it, and it is encoded only once.
#[derive(Debug, Clone, Default)]
pub struct Repeated<T>(Arc<(T, OnceLock<Vec<u8>>)>);

impl<T> From<T> for Repeated<T> {
    fn from(value: T) -> Self {
        Self(Arc::new((value, OnceLock::new())))
    }
}

impl<T> Deref for Repeated<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

impl<T: PartialEq> PartialEq for Repeated<T> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<T: Eq> Eq for Repeated<T> {}

impl<C, T: Encode<()>> Encode<C> for Repeated<T> {
    fn encode<W: encode::Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        let (value, bytes) = &*self.0;
        let bytes = bytes.get_or_init(|| crate::encode(value));
        let written = encoder.writer_mut().write_all(bytes);
        written.map_err(encode::Error::write)
    }
}

impl<'b, C, T: Decode<'b, C>> Decode<'b, C> for Repeated<T> {
    fn decode(decoder: &mut Decoder<'b>, context: &mut C) -> Result<Self, decode::Error> {
        T::decode(decoder, context).map(Self::from)
    }
}

impl<T: Serialize> Serialize for Repeated<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (**self).serialize(serializer)
    }
}
