//! Decodes the Huffman code of HPACK (RFC 7541 appendix B).

/// The bits of each byte's code. The code is canonical, so they determine it. The code for the end of a string follows the last one.
#[rustfmt::skip] // a table
const LENGTHS: [u8; 256] = [
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
     6, 10, 10, 12, 13,  6,  8, 11, 10, 10,  8, 11,  8,  6,  6,  6,  5,  5,  5,  6,  6,  6,  6,  6,  6,  6,  7,  8, 15,  6, 12, 10,
    13,  6,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  8,  7,  8, 13, 19, 13, 14,  6,
    15,  5,  6,  5,  6,  5,  6,  6,  6,  5,  7,  7,  6,  6,  6,  5,  6,  7,  6,  5,  5,  6,  7,  7,  7,  7,  7, 15, 11, 14, 13, 28,
    20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
    22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
    26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
    20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
];
const LENGTH_MIN: usize = 5;
const LENGTH_MAX: u32 = 30;

/// Each byte with the length of its code, in the order of the codes, and the first code of each of them, aligned to the left.
static CODES: ([(u8, u8); 256], [u32; 257]) = {
    let (mut symbols, mut codes) = ([(0, 0); 256], [0; 257]);
    let (mut length, mut at) = (1, 0);
    while length <= LENGTH_MAX {
        let mut byte = 0;
        while byte < LENGTHS.len() {
            if LENGTHS[byte] as u32 == length {
                symbols[at] = (byte as u8, length as u8);
                codes[at + 1] = codes[at] + (1 << (32 - length));
                at += 1;
            }
            byte += 1;
        }
        length += 1;
    }
    (symbols, codes)
};

/// The symbol and its length for each first eight bits. Letters, digits and the usual signs have at most eight.
static SHORT: [(u8, u8); 256] = {
    let (mut table, mut bits, mut at) = ([(0, 0); 256], 0, 0);
    while bits < table.len() {
        while CODES.1[at + 1] <= (bits as u32) << 24 {
            at += 1;
        }
        table[bits] = CODES.0[at];
        bits += 1;
    }
    table
};

/// Appends the decoded bytes to `text`. `None` if the code is invalid.
pub(super) fn decode(code: &[u8], text: &mut Vec<u8>) -> Option<()> {
    text.reserve(code.len() * 8 / LENGTH_MIN);
    let mut bytes = code.iter();
    // The next bits are the highest ones.
    let (mut bits, mut count) = (0_u64, 0);
    loop {
        if count < LENGTH_MAX {
            while count <= 56
                && let Some(byte) = bytes.next()
            {
                bits |= u64::from(*byte) << (56 - count);
                count += 8;
            }
            if count < 8 && bits.leading_ones() == count {
                return Some(()); // the padding
            }
        }
        let (symbol, length) = match SHORT[(bits >> 56) as usize] {
            short @ (_, ..=8) => short,
            _ => long_symbol((bits >> 32) as u32)?,
        };
        count = count.checked_sub(length.into())?;
        bits <<= length;
        text.push(symbol);
    }
}

/// `None` for the code of the end, which a string must not contain (section 5.2).
fn long_symbol(bits: u32) -> Option<(u8, u8)> {
    let (symbols, codes) = &CODES;
    let above = codes.partition_point(|code| *code <= bits);
    symbols.get(above - 1).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(code: &[u8]) -> Option<Vec<u8>> {
        let mut text = Vec::new();
        decode(code, &mut text).map(|()| text)
    }

    #[test]
    fn codes_of_the_specification_are_decoded() {
        let code = b"\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff";
        assert_eq!(text(code), Some(b"www.example.com".to_vec()));
        assert_eq!(text(b"\xff\xc7"), Some(vec![0]));
        assert_eq!(text(b"\xff\xff\xff\xfb"), Some(vec![22]));
        assert_eq!(text(b"\xff\xff\xfb\xbf"), Some(vec![255]));
        assert_eq!(text(b""), Some(vec![]));
    }

    #[test]
    fn invalid_padding_and_the_code_of_the_end_are_refused() {
        assert_eq!(text(b"\x1f"), Some(b"a".to_vec()));
        assert_eq!(text(b"\x1e"), None);
        assert_eq!(text(b"\x1f\xff"), None);
        assert_eq!(text(b"\xff\xff\xff\xff"), None);
        assert_eq!(text(b"\xff\xff\xff\xfc\x7f"), None);
    }
}
