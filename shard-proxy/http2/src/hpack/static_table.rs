//! The fields that both peers know from the start (RFC 7541 appendix A).

/// Names and values. The first one has the index 1.
#[rustfmt::skip] // a table
pub(super) const FIELDS: [(&str, &str); 61] = [
    (":authority", ""), (":method", "GET"), (":method", "POST"), (":path", "/"), (":path", "/index.html"), (":scheme", "http"),
    (":scheme", "https"), (":status", "200"), (":status", "204"), (":status", "206"), (":status", "304"), (":status", "400"),
    (":status", "404"), (":status", "500"), ("accept-charset", ""), ("accept-encoding", "gzip, deflate"), ("accept-language", ""),
    ("accept-ranges", ""), ("accept", ""), ("access-control-allow-origin", ""), ("age", ""), ("allow", ""), ("authorization", ""),
    ("cache-control", ""), ("content-disposition", ""), ("content-encoding", ""), ("content-language", ""), ("content-length", ""),
    ("content-location", ""), ("content-range", ""), ("content-type", ""), ("cookie", ""), ("date", ""), ("etag", ""), ("expect", ""),
    ("expires", ""), ("from", ""), ("host", ""), ("if-match", ""), ("if-modified-since", ""), ("if-none-match", ""), ("if-range", ""),
    ("if-unmodified-since", ""), ("last-modified", ""), ("link", ""), ("location", ""), ("max-forwards", ""), ("proxy-authenticate", ""),
    ("proxy-authorization", ""), ("range", ""), ("referer", ""), ("refresh", ""), ("retry-after", ""), ("server", ""), ("set-cookie", ""),
    ("strict-transport-security", ""), ("transfer-encoding", ""), ("user-agent", ""), ("vary", ""), ("via", ""), ("www-authenticate", ""),
];

/// For each length and for each last letter of a name: one bit for each field with such a name. Few names agree in both.
static CANDIDATES: ([u64; 32], [u64; 32]) = {
    let (mut by_length, mut by_letter, mut at) = ([0; 32], [0; 32], 0);
    while at < FIELDS.len() {
        let name = FIELDS[at].0.as_bytes();
        by_length[name.len()] |= 1 << at;
        by_letter[name[name.len() - 1] as usize % 32] |= 1 << at;
        at += 1;
    }
    (by_length, by_letter)
};

/// The index of the first field with this name.
#[inline]
pub(super) fn index_of(name: &[u8]) -> Option<usize> {
    let (by_length, by_letter) = &CANDIDATES;
    let letter = usize::from(*name.last()?) % 32;
    let mut candidates = by_length.get(name.len())? & by_letter[letter];
    while candidates != 0 {
        let at = candidates.trailing_zeros() as usize;
        if FIELDS[at].0.as_bytes() == name {
            return Some(at + 1);
        }
        candidates &= candidates - 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_has_the_index_of_its_first_field() {
        for name in FIELDS
            .map(|(name, _)| name)
            .into_iter()
            .chain(["x", "data", ""])
        {
            let first = FIELDS.iter().position(|(other, _)| *other == name);
            assert_eq!(index_of(name.as_bytes()), first.map(|at| at + 1), "{name}");
        }
    }
}
