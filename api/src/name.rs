//! The text in a key.
//!
//! The operator has the key of each route in more than a dozen maps. With a `String` for each part, the keys need more memory than the routes.

use std::borrow::Borrow;
use std::cell::RefCell;
use std::cmp::Ordering;
use std::fmt;
use std::hash::BuildHasher;
use std::ops::Deref;

use arcstr::ArcStr;
use foldhash::fast::FixedState;
use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};
use serde::{Serialize, Serializer};

/// A new name replaces the one in its slot, so the cache is never full. A miss costs one allocation.
const RECENT_SLOTS: usize = 1024;
/// The longest name in Kubernetes. Longer texts bypass the cache.
const RECENT_BYTES_MAX: usize = 253;

thread_local! {
    /// One for each thread, so that no worker of a shard waits for a lock.
    static RECENT: RefCell<Vec<ArcStr>> = RefCell::new(vec![ArcStr::new(); RECENT_SLOTS]);
}

/// An immutable text with the size of a pointer. Clones share their bytes, and so do most equal names that one thread creates.
///
/// It compares, hashes, prints and encodes as a `str`.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Name(ArcStr);

impl Name {
    /// The text.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Name {
    fn from(text: &str) -> Self {
        if text.len() > RECENT_BYTES_MAX {
            return Self(text.into());
        }
        let slot = FixedState::default().hash_one(text) as usize % RECENT_SLOTS;
        let shared = RECENT.try_with(|recent| {
            let known = &mut recent.borrow_mut()[slot];
            if known != text {
                *known = text.into();
            }
            known.clone()
        });
        // The cache no longer exists while the thread ends.
        Self(shared.unwrap_or_else(|_| text.into()))
    }
}

impl From<String> for Name {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<Name> for String {
    fn from(name: Name) -> Self {
        name.as_str().to_owned()
    }
}

impl Deref for Name {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for Name {
    #[inline]
    fn borrow(&self) -> &str {
        self
    }
}

impl Ord for Name {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        match ArcStr::ptr_eq(&self.0, &other.0) {
            true => Ordering::Equal,
            false => self.as_str().cmp(other.as_str()),
        }
    }
}

impl PartialOrd for Name {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

macro_rules! comparable_with {
    ($($text:ty),*) => {$(
        impl PartialEq<$text> for Name {
            #[inline]
            fn eq(&self, other: &$text) -> bool {
                self[..] == other[..]
            }
        }

        impl PartialEq<Name> for $text {
            #[inline]
            fn eq(&self, other: &Name) -> bool {
                other == self
            }
        }
    )*};
}

comparable_with!(str, &str, String);

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self)
    }
}

impl<C> Encode<C> for Name {
    fn encode<W: encode::Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        encoder.str(self)?.ok()
    }
}

impl<C> Decode<'_, C> for Name {
    fn decode(decoder: &mut Decoder<'_>, _: &mut C) -> Result<Self, decode::Error> {
        decoder.str().map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_replace_each_other_in_the_cache_behave_as_their_texts() {
        let numbers = (0..4 * RECENT_SLOTS).map(|number| number.to_string());
        let texts = Vec::from_iter(numbers.chain([String::new(), "é\"".repeat(200)]));
        let names = Vec::from_iter(texts.iter().cloned().map(Name::from));
        let hasher = FixedState::default();
        for (name, text) in names.iter().zip(&texts) {
            assert_eq!(name.cmp(&names[7]), text.cmp(&texts[7]));
            assert_eq!(hasher.hash_one(name), hasher.hash_one(text));
            assert_eq!(format!("{name:>5} {name:?}"), format!("{text:>5} {text:?}"));
            let encoded = minicbor::to_vec(text).unwrap_or_default();
            assert_eq!(minicbor::decode(&encoded).ok().as_ref(), Some(name));
            assert_eq!(minicbor::to_vec(name).ok(), Some(encoded));
        }
    }

    #[test]
    fn equal_names_share_their_bytes() {
        let [one, other] = ["team-a"; 2].map(Name::from);
        assert_eq!(one.as_ptr(), other.as_ptr());
    }
}
