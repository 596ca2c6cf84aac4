//! The key that seals the file. It is stored in memory (tmpfs), so a copy of the disk reveals no secret.

use std::fs::{self, DirBuilder, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::{hmac, rand};

const KEY_BYTES: usize = 32;

/// Seals the values of the file with AES-256-GCM-SIV (RFC 8452) and random nonces.
pub struct TableKey {
    values: LessSafeKey,
    secrets: hmac::Key,
}

/// The key cannot be read or created.
#[derive(Debug, thiserror::Error)]
#[error("key of the shard table file, {}", path.display())]
pub struct KeyError {
    path: PathBuf,
    #[source]
    source: io::Error,
}

impl TableKey {
    /// Reads the key from a folder, or creates both. The folder must be in memory (tmpfs), because the key decrypts all
    /// private keys in the file. Processes that start at the same time get the same key.
    ///
    /// # Errors
    /// [`KeyError`] if the folder or the key is not accessible, or if the folder belongs to another user.
    pub fn in_folder(folder: &Path) -> Result<Self, KeyError> {
        let path = folder.join("table.key");
        let read = private_folder(folder).and_then(|()| read_or_create(&path));
        let bytes = read.map_err(|source| KeyError { path, source })?;
        Ok(Self::new(&bytes))
    }

    pub(super) fn new(bytes: &[u8; KEY_BYTES]) -> Self {
        #[allow(clippy::expect_used)] // fails only for another length
        let key = UnboundKey::new(&AES_256_GCM_SIV, bytes).expect("a key of 32 bytes");
        Self {
            values: LessSafeKey::new(key),
            secrets: hmac::Key::new(hmac::HMAC_SHA256, bytes),
        }
    }

    /// Derives a secret of the shard with this data folder. The shards of one user share the key.
    pub fn secret_of(&self, folder: &Path) -> [u8; 32] {
        let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
        let tag = hmac::sign(&self.secrets, folder.as_os_str().as_encoded_bytes());
        let mut secret = [0; 32];
        secret.copy_from_slice(tag.as_ref());
        secret
    }

    /// Seals the value of a row. It can be opened only as the value of this row.
    pub(super) fn seal(&self, row: &[&[u8]], value: &[u8]) -> Result<Vec<u8>, Unspecified> {
        let mut nonce = [0; NONCE_LEN];
        rand::fill(&mut nonce)?;
        let mut sealed = Vec::with_capacity(value.len() + AES_256_GCM_SIV.tag_len() + NONCE_LEN);
        sealed.extend_from_slice(value);
        let tag = self.values.seal_in_place_separate_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::from(name(row)),
            &mut sealed,
        )?;
        sealed.extend_from_slice(tag.as_ref());
        sealed.extend_from_slice(&nonce);
        Ok(sealed)
    }

    /// Opens the value of a row; `None` if it was not sealed with this key and for this row.
    pub(super) fn open(&self, row: &[&[u8]], sealed: &[u8]) -> Option<Vec<u8>> {
        let (sealed, nonce) = sealed.split_last_chunk::<NONCE_LEN>()?;
        let mut value = sealed.to_vec();
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let opened = self
            .values
            .open_in_place(nonce, Aad::from(name(row)), &mut value);
        let length = opened.ok()?.len();
        value.truncate(length);
        Some(value)
    }
}

/// The parts of a row's name with their lengths, so that no two rows have the same.
fn name(row: &[&[u8]]) -> Vec<u8> {
    let lengths = row.iter().map(|part| size_of::<u64>() + part.len());
    let mut name = Vec::with_capacity(lengths.sum());
    for part in row {
        name.extend_from_slice(&(part.len() as u64).to_le_bytes());
        name.extend_from_slice(part);
    }
    name
}

/// Creates a folder that only this user can read. If it exists, checks its owner: all users can create files in `/dev/shm`.
fn private_folder(folder: &Path) -> io::Result<()> {
    match DirBuilder::new().mode(0o700).create(folder) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let found = fs::symlink_metadata(folder)?;
    let own = fs::metadata("/proc/self").map_or(found.uid(), |process| process.uid());
    if !found.is_dir() || found.uid() != own {
        let text = "the folder must belong to the user of this process; remove it";
        return Err(io::Error::new(ErrorKind::PermissionDenied, text));
    }
    fs::set_permissions(folder, Permissions::from_mode(0o700))
}

fn read_or_create(path: &Path) -> io::Result<[u8; KEY_BYTES]> {
    let read = || -> io::Result<[u8; KEY_BYTES]> {
        let bytes = fs::read(path)?;
        let length = bytes.len();
        bytes.try_into().map_err(|_| {
            let text = format!("has {length} bytes instead of {KEY_BYTES}; remove it");
            io::Error::new(ErrorKind::InvalidData, text)
        })
    };
    match read() {
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        read => return read,
    }
    let mut bytes = [0; KEY_BYTES];
    rand::fill(&mut bytes).map_err(io::Error::other)?;
    // Written completely under another name first. The link fails if another process was faster.
    let new = path.with_extension(format!("{}.new", std::process::id()));
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600);
    options.open(&new)?.write_all(&bytes)?;
    let linked = fs::hard_link(&new, path);
    fs::remove_file(&new)?;
    match linked {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        _ => read(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn a_restarted_process_has_the_same_key() {
        let memory = tempfile::tempdir().unwrap();
        let folder = memory.path().join("shardway");
        let sealed = TableKey::in_folder(&folder)
            .unwrap()
            .seal(&[b"a", b"b"], b"secret")
            .unwrap();
        let key = TableKey::in_folder(&folder).unwrap();
        assert_eq!(key.open(&[b"a", b"b"], &sealed).unwrap(), b"secret");
        assert!(key.open(&[b"ab", b""], &sealed).is_none());
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
        let mode = fs::metadata(folder.join("table.key")).unwrap().mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn the_folder_is_private() {
        let memory = tempfile::tempdir().unwrap();
        let folder = memory.path().join("shardway");
        fs::create_dir(&folder).unwrap();
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o755)).unwrap();
        TableKey::in_folder(&folder).unwrap();
        assert_eq!(fs::metadata(&folder).unwrap().mode() & 0o777, 0o700);
        // A link could lead to a folder of another user.
        let link = memory.path().join("link");
        std::os::unix::fs::symlink(&folder, &link).unwrap();
        let Err(error) = TableKey::in_folder(&link) else {
            panic!("a link was followed");
        };
        let text = api_telemetry::Chain(&error).to_string();
        assert!(text.contains("must belong to the user"), "{text}");
    }
}
