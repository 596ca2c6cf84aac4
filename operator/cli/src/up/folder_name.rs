//! The name of the data folder for a folder of manifests. [pure]
//!
//! The name must never change, or `up` would start from nothing. Release 0.1.0 took it from the standard library's default hasher, whose
//! result can change with each Rust version. This module computes what that hasher computed then, on a 64-bit little-endian machine.

use std::path::{Component, Path};

/// The last part of the path, and a hash that tells folders with the same name apart.
pub(super) fn name_for(manifests: &Path) -> String {
    let mut message = Vec::new();
    // Distinguishes `a/bc` from `ab/c`.
    let mut lengths: u64 = 0;
    for part in manifests.components() {
        if matches!(part, Component::Normal(_) | Component::ParentDir) {
            let bytes = part.as_os_str().as_encoded_bytes();
            message.extend(bytes);
            lengths = lengths.wrapping_add(bytes.len() as u64).rotate_right(2);
        }
    }
    message.extend(lengths.to_le_bytes());
    let name = manifests.file_name().unwrap_or_default().to_string_lossy();
    format!("{name}-{:06x}", sip_hash_1_3(&message) & 0xff_ffff)
}

/// SipHash with one round for each word, three final rounds, and a key of zeros.
fn sip_hash_1_3(message: &[u8]) -> u64 {
    let mut state =
        [b"somepseu", b"dorandom", b"lygenera", b"tedbytes"].map(|text| u64::from_be_bytes(*text));
    // The last byte of the last word is the length.
    let mut padded = message.to_vec();
    padded.resize(message.len() / 8 * 8 + 7, 0);
    padded.push(message.len() as u8);
    for word in padded.as_chunks().0 {
        let word = u64::from_le_bytes(*word);
        state[3] ^= word;
        state = round(state);
        state[0] ^= word;
    }
    state[2] ^= 0xff;
    let [a, b, c, d] = round(round(round(state)));
    a ^ b ^ c ^ d
}

fn round([a, b, c, d]: [u64; 4]) -> [u64; 4] {
    let mix = |sum: u64, other: u64, bits: u32| {
        let sum = sum.wrapping_add(other);
        (sum, other.rotate_left(bits) ^ sum)
    };
    let (a, b) = mix(a, b, 13);
    let (c, d) = mix(c, d, 16);
    let (a, d) = mix(a.rotate_left(32), d, 21);
    let (c, b) = mix(c, b, 17);
    [a, b, c.rotate_left(32), d]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_folder_of_manifests_has_its_own_data_folder() {
        let name = |path: &str| name_for(Path::new(path));
        assert!(name("/a/demo").starts_with("demo-"));
        assert_eq!(name("/a/demo"), name("/a/demo/"));
        assert_ne!(name("/a/demo"), name("/b/demo"));
    }

    /// `shardway up` of commit fc0b116 created these folders.
    #[test]
    fn the_folders_of_released_programs_are_found() {
        for (manifests, folder) in [
            ("/tmp/demo", "demo-a3b096"),
            ("/tmp/demo/a/bc", "bc-9e2ab3"),
            (
                "/tmp/demo/../demo/./shardway-quickstart/",
                "shardway-quickstart-bf8ade",
            ),
            ("/tmp/demo/größe/12345678", "12345678-7e0364"),
        ] {
            assert_eq!(name_for(Path::new(manifests)), folder);
        }
    }
}
