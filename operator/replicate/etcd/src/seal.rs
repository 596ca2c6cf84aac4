//! Encrypts values, because the state contains private keys and others can read etcd and its backups.

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};

use crate::config::Config;
use crate::error::EtcdError;

const KEY_FILE: &str = "key";
const KEY_CHARACTERS_MIN: usize = 32;

/// A sealed value is `nonce | AES-256-GCM`.
pub(crate) struct Seal(RandomizedNonceKey);

impl Seal {
    pub(crate) fn open(config: &Config) -> Result<Self, EtcdError> {
        let unusable = || {
            let fix = format!(
                "it must contain at least {KEY_CHARACTERS_MIN} random characters, for example from `openssl rand -hex 32`"
            );
            config.unusable(KEY_FILE, fix)
        };
        let text = config
            .credential(KEY_FILE)?
            .filter(|text| text.len() >= KEY_CHARACTERS_MIN);
        let key = blake3::derive_key(
            "shardway 2026 values in etcd",
            text.ok_or_else(unusable)?.as_bytes(),
        );
        RandomizedNonceKey::new(&AES_256_GCM, &key)
            .map(Self)
            .map_err(|_| unusable())
    }

    /// `place` ties the value to its key.
    pub(crate) fn seal(&self, place: &str, mut value: Vec<u8>) -> Result<Vec<u8>, EtcdError> {
        let nonce = self
            .0
            .seal_in_place_append_tag(Aad::from(place), &mut value);
        let nonce = nonce.map_err(|_| EtcdError::Sealed(place.into()))?;
        Ok([&nonce.as_ref()[..], &value].concat())
    }

    pub(crate) fn unseal(&self, place: &str, sealed: &[u8]) -> Result<Vec<u8>, EtcdError> {
        let opened = sealed
            .split_first_chunk::<NONCE_LEN>()
            .and_then(|(nonce, rest)| {
                let (nonce, mut value) = (Nonce::assume_unique_for_key(*nonce), rest.to_vec());
                let length = self
                    .0
                    .open_in_place(nonce, Aad::from(place), &mut value)
                    .ok()?
                    .len();
                value.truncate(length);
                Some(value)
            });
        opened.ok_or_else(|| EtcdError::Sealed(place.into()))
    }
}
