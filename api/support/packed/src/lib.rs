//! Compresses the JSON that the operator keeps in memory for each object: its spec, its decoded form and its status. [pure]
//!
//! One object is too short for a compressor to learn from, but all have the same field names. So zstd gets sample objects as its dictionary.
//! A route then needs about a fifth of its JSON, and a tenth of its decoded form.
//!
//! **Invariants**
//! - Packed bytes never leave the process, so each release can have another dictionary.
//! - Any bytes can be packed. The dictionary only decides how small they get.
//!
//! It deliberately does not know the types of the objects.

use std::cell::RefCell;
use std::sync::LazyLock;

use zstd::bulk::{Compressor, Decompressor};
use zstd::dict::{DecoderDictionary, EncoderDictionary};
use zstd::zstd_safe::get_frame_content_size;

/// Typical objects in each of the forms.
const SAMPLES: &[u8] = include_bytes!("samples.txt");
/// The fastest level that also compresses literals.
const LEVEL: i32 = 1;

static FOR_PACKING: LazyLock<EncoderDictionary<'_>> =
    LazyLock::new(|| EncoderDictionary::copy(SAMPLES, LEVEL));
static FOR_UNPACKING: LazyLock<DecoderDictionary<'_>> =
    LazyLock::new(|| DecoderDictionary::copy(SAMPLES));

// zstd fails here only without memory, which ends a Rust program anyway.
thread_local! {
    static COMPRESSOR: RefCell<Compressor<'static>> =
        RefCell::new(Compressor::with_prepared_dictionary(&FOR_PACKING).expect("create a compressor"));
    static DECOMPRESSOR: RefCell<Decompressor<'static>> =
        RefCell::new(Decompressor::with_prepared_dictionary(&FOR_UNPACKING).expect("create a decompressor"));
}

/// Compresses bytes. Cost: about 5 µs for each KiB.
///
/// # Panics
/// Without memory.
pub fn pack(bytes: &[u8]) -> Box<[u8]> {
    let packed = COMPRESSOR.with_borrow_mut(|compressor| compressor.compress(bytes));
    // A copy, because shrinking in place can keep the larger allocation.
    packed.expect("compress in memory").as_slice().into()
}

/// The inverse of [`pack`]. Cost: about 2 µs for each KiB.
///
/// # Panics
/// If the bytes are not from [`pack`].
pub fn unpack(packed: &[u8]) -> Vec<u8> {
    let size = get_frame_content_size(packed).ok().flatten();
    let size = size.and_then(|size| usize::try_from(size).ok());
    let bytes =
        size.and_then(|size| DECOMPRESSOR.with_borrow_mut(|of| of.decompress(packed, size).ok()));
    bytes.expect("the bytes are packed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_are_restored() {
        let noise = Vec::from_iter((0..300_000_u32).map(|n| (n.wrapping_mul(n) >> 7) as u8));
        for bytes in [&b""[..], b"a", SAMPLES, &noise] {
            assert_eq!(unpack(&pack(bytes)), bytes);
        }
    }
}
