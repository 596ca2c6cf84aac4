//! What operators and shards read from Raft, from the delta stream and from the disk.

use std::fmt::Debug;

use api_snapshot::{Command, Fact, FactKey, GatewayEntry, GatewayEntryKey, decode, encode};

/// The first byte selects the type.
pub(crate) fn snapshot(input: &[u8]) {
    let Some((kind, bytes)) = input.split_first() else {
        return;
    };
    match kind % 5 {
        0 => round_trip::<GatewayEntryKey>(bytes),
        1 => round_trip::<GatewayEntry>(bytes),
        2 => round_trip::<FactKey>(bytes),
        3 => round_trip::<Fact>(bytes),
        _ => round_trip::<Command>(bytes),
    }
}

/// What is decoded must be equal after it is encoded and decoded again.
fn round_trip<T>(bytes: &[u8])
where
    T: for<'b> minicbor::Decode<'b, ()> + minicbor::Encode<()> + PartialEq + Debug,
{
    if let Ok(value) = decode::<T>("input", bytes) {
        let again = decode::<T>("encoded value", &encode(&value));
        assert_eq!(again.ok(), Some(value));
    }
}
