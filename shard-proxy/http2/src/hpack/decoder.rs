//! Decodes the blocks of one peer.

use std::collections::VecDeque;
use std::sync::LazyLock;

use super::entry::{Entry, FIELD_OVERHEAD_BYTES};
use super::field::{Field, Kind};
use super::{huffman, static_table};

/// The size of the dynamic table. The shard never announces another one.
pub(crate) const TABLE_BYTES_MAX: usize = 4096;
/// A larger buffer for decoded text is not kept between blocks.
const KEPT_TEXT_BYTES_MAX: usize = 512;

static STATIC: LazyLock<[Entry; 61]> = LazyLock::new(|| {
    static_table::FIELDS
        .map(|(name, value)| Entry::new(Kind::parse(name.as_bytes()), name.len(), value.as_bytes()))
});

/// The dynamic table of a peer.
#[derive(Debug)]
pub(crate) struct Decoder {
    /// The newest one first.
    entries: VecDeque<Entry>,
    bytes: usize,
    bytes_max: usize,
    /// The last name and the last value with Huffman's code.
    name: Vec<u8>,
    value: Vec<u8>,
}

/// A block was not decoded to its end, so the table no longer agrees with that of the peer.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Invalid {
    Code,
    /// Its fields have more than the permitted size.
    Size,
}

impl Default for Decoder {
    fn default() -> Self {
        Self {
            entries: VecDeque::new(),
            bytes: 0,
            bytes_max: TABLE_BYTES_MAX,
            name: Vec::new(),
            value: Vec::new(),
        }
    }
}

impl Decoder {
    /// Calls `emit` with each field, and with the size of all fields up to it. A few bytes can refer to large fields again and again, so it
    /// stops when that size exceeds `bytes_max`.
    #[inline]
    pub(crate) fn decode(
        &mut self,
        mut block: &[u8],
        bytes_max: usize,
        mut emit: impl FnMut(Field<'_>, usize),
    ) -> Result<(), Invalid> {
        while let Some(0x20..0x40) = block.first() {
            let size = integer(&mut block, 5).filter(|size| *size <= TABLE_BYTES_MAX);
            self.bytes_max = size.ok_or(Invalid::Code)?;
            self.evict();
        }
        let mut total = 0;
        let mut emit = |field: Field<'_>, bytes| {
            total += bytes;
            (total <= bytes_max)
                .then(|| emit(field, total))
                .ok_or(Invalid::Size)
        };
        while !block.is_empty() {
            self.field(&mut block, &mut emit).ok_or(Invalid::Code)??;
        }
        for text in [&mut self.name, &mut self.value] {
            if text.capacity() > KEPT_TEXT_BYTES_MAX {
                *text = Vec::new();
            }
        }
        Ok(())
    }

    /// Calls `emit` with the next field and its size (section 6).
    #[inline]
    fn field<T>(
        &mut self,
        block: &mut &[u8],
        emit: impl FnOnce(Field<'_>, usize) -> T,
    ) -> Option<T> {
        let first = *block.first()?;
        let prefix_bits = match first {
            0x80.. => {
                let entry = entry(&self.entries, integer(block, 7)?)?;
                return Some(emit(entry.field(), entry.bytes));
            }
            0x40.. => 6,
            // The size of the table can only change at the start of a block (section 4.2).
            0x20.. => return None,
            _ => 4,
        };
        let (kind, name_bytes) = match integer(block, prefix_bits)? {
            0 => string(block, 7, &mut self.name).map(|name| (Kind::parse(name), name.len()))?,
            index => entry(&self.entries, index).map(|entry| (entry.kind(), entry.name_bytes))?,
        };
        let value = string(block, 7, &mut self.value)?;
        if first >= 0x40 {
            let entry = Entry::new(kind, name_bytes, value);
            let emitted = emit(entry.field(), entry.bytes);
            self.insert(entry);
            return Some(emitted);
        }
        let field = match kind.with_value(value) {
            Field::Regular(name, value) => Field::Regular(name, value.sensitive(first & 0x10 != 0)),
            other => other,
        };
        Some(emit(field, name_bytes + value.len() + FIELD_OVERHEAD_BYTES))
    }

    /// An entry that is larger than the table empties it (section 4.4).
    fn insert(&mut self, entry: Entry) {
        self.bytes += entry.bytes;
        self.entries.push_front(entry);
        self.evict();
    }

    fn evict(&mut self) {
        while self.bytes > self.bytes_max
            && let Some(oldest) = self.entries.pop_back()
        {
            self.bytes -= oldest.bytes;
        }
    }
}

#[inline]
fn entry(dynamic: &VecDeque<Entry>, index: usize) -> Option<&Entry> {
    let at = index.checked_sub(1)?;
    match at.checked_sub(static_table::FIELDS.len()) {
        Some(at) => dynamic.get(at),
        None => STATIC.get(at),
    }
}

/// Section 5.1. It refuses more than four further bytes, because no valid size or index needs them.
#[inline]
pub(crate) fn integer(block: &mut &[u8], prefix_bits: u32) -> Option<usize> {
    let prefix_max = (1 << prefix_bits) - 1;
    let mut value = usize::from(*block.split_off_first()?) & prefix_max;
    if value < prefix_max {
        return Some(value);
    }
    for shift in [0, 7, 14, 21] {
        let byte = *block.split_off_first()?;
        value += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

/// Section 5.2. The result is a part of the block, or it is in `text`.
#[inline]
pub(crate) fn string<'text, 'block: 'text>(
    block: &mut &'block [u8],
    prefix_bits: u32,
    text: &'text mut Vec<u8>,
) -> Option<&'text [u8]> {
    let is_huffman = *block.first()? & 1 << prefix_bits != 0;
    let length = integer(block, prefix_bits)?;
    let bytes = block.split_off(..length)?;
    if !is_huffman {
        return Some(bytes);
    }
    text.clear();
    huffman::decode(bytes, text)?;
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The regular fields of a block; `!` for an invalid one.
    fn lines(decoder: &mut Decoder, block: &[u8]) -> Result<Vec<String>, Invalid> {
        let mut lines = Vec::new();
        decoder.decode(block, 20_000, |field, _| match field {
            Field::Regular(name, value) => lines.push(format!("{}={value:?}", name.as_str())),
            Field::Invalid => lines.push("!".into()),
            _ => {}
        })?;
        Ok(lines)
    }

    #[test]
    fn the_name_of_an_invalid_entry_can_get_a_valid_value() {
        let found = lines(
            &mut Decoder::default(),
            b"\x40\x02te\x04gzip\xbe\x0f\x2f\x08trailers",
        );
        assert_eq!(
            found,
            Ok(vec!["!".into(), "!".into(), "te=\"trailers\"".into()])
        );
    }

    #[test]
    fn the_oldest_entries_leave_a_full_table() {
        // The table gets room for two entries of 34 bytes.
        let mut decoder = Decoder::default();
        let block = b"\x3f\x25\x40\x01a\x011\x40\x01b\x012\x40\x01c\x013";
        assert_eq!(lines(&mut decoder, block).map(|all| all.len()), Ok(3));
        let both = vec!["c=\"3\"".into(), "b=\"2\"".into()];
        assert_eq!(lines(&mut decoder, b"\xbe\xbf"), Ok(both));
        assert_eq!(lines(&mut decoder, b"\xc0"), Err(Invalid::Code));
    }

    #[test]
    fn invalid_blocks_are_refused() {
        let blocks: [&[u8]; 6] = [
            b"\x80",
            b"\x82\x20",
            b"\x3f\xe2\x1f",
            b"\x00\x05a",
            b"\xff\x80\x80\x80\x80\x00",
            b"\x00\x01a",
        ];
        for block in blocks {
            let found = lines(&mut Decoder::default(), block);
            assert_eq!(found, Err(Invalid::Code), "{block:?}");
        }
    }

    #[test]
    fn references_to_a_large_entry_stop_at_the_limit() {
        let block = [
            b"\x40\x01a\x7f\x81\x1e".as_slice(),
            &[b'x'; 3968],
            &[0xbe; 10],
        ]
        .concat();
        assert_eq!(lines(&mut Decoder::default(), &block), Err(Invalid::Size));
    }
}
