//! The name and the value of a line.

use std::fmt;

use http::{HeaderName, HeaderValue};

/// A valid name in lower case.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name<'a>(pub(super) &'a [u8]);

/// A valid value.
#[derive(Clone, Copy)]
pub struct Value<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) is_sensitive: bool,
}

/// A value that borrows nothing. A short one needs no allocation.
#[derive(Debug, Clone)]
pub struct ValueCopy(Copied);

#[derive(Debug, Clone)]
enum Copied {
    Short(u8, [u8; SHORT_BYTES_MAX]),
    Long(Box<[u8]>),
}

/// Enough for an IPv6 address, and for nearly all hosts.
const SHORT_BYTES_MAX: usize = 62;

/// A value has bytes that are not ASCII.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NotText;

/// A name that is known to be valid.
pub trait AsName {
    /// The name.
    fn as_name(&self) -> Name<'_>;
}

/// A value that is known to be valid.
pub trait AsValue {
    /// The value.
    fn as_value(&self) -> Value<'_>;
}

/// The bytes of tokens (RFC 9110 section 5.6.2) in lower case; 0 for other bytes.
pub(super) static LOWER_TOKEN: [u8; 256] = {
    let (mut table, mut byte) = ([0; 256], 0_u8);
    while byte < 128 {
        if matches!(byte, b'!' | b'#'..=b'\'' | b'*' | b'+' | b'-' | b'.' | b'^'..=b'`' | b'|' | b'~')
            || byte.is_ascii_alphanumeric()
        {
            table[byte as usize] = byte.to_ascii_lowercase();
        }
        byte += 1;
    }
    table
};

impl<'a> Name<'a> {
    /// `None` unless the bytes are a token in lower case that a [`HeaderName`] can hold.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Option<Self> {
        let is_lower = |byte: &u8| *byte != 0 && LOWER_TOKEN[usize::from(*byte)] == *byte;
        let has_length = (1..=usize::from(u16::MAX)).contains(&bytes.len());
        (has_length && bytes.iter().all(is_lower)).then_some(Self(bytes))
    }

    /// Its bytes.
    #[inline]
    pub fn as_bytes(self) -> &'a [u8] {
        self.0
    }

    /// Its text.
    pub fn as_str(self) -> &'a str {
        str::from_utf8(self.0).unwrap_or_default()
    }

    /// A copy.
    ///
    /// # Panics
    /// Never: [`HeaderName`] accepts each name.
    pub fn to_owned(self) -> HeaderName {
        HeaderName::from_bytes(self.0).expect("a name is a token")
    }

    /// A hash of one byte, which is compared before the name.
    #[inline]
    pub(super) fn tag(self) -> u8 {
        let (first, last) = (self.0.first().unwrap_or(&0), self.0.last().unwrap_or(&0));
        let length = self.0.len() as u8;
        length.wrapping_mul(11).wrapping_add(first.wrapping_mul(7)) ^ last
    }
}

impl<'a> Value<'a> {
    #[inline]
    pub(crate) fn of_number(number: u16, digits: &'a mut itoa::Buffer) -> Self {
        Self {
            bytes: digits.format(number).as_bytes(),
            is_sensitive: false,
        }
    }

    /// `None` if the bytes contain a control character other than the tab (RFC 9110 section 5.5).
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Option<Self> {
        // Without an early exit, the compiler checks many bytes at once.
        let is_control = |byte: &u8| (*byte < b' ') & (*byte != b'\t') | (*byte == 0x7f);
        let has_control = bytes.iter().fold(false, |has, byte| has | is_control(byte));
        (!has_control).then_some(Self {
            bytes,
            is_sensitive: false,
        })
    }

    /// Its bytes.
    #[inline]
    pub fn as_bytes(self) -> &'a [u8] {
        self.bytes
    }

    /// Its text.
    ///
    /// # Errors
    /// [`NotText`].
    #[inline]
    pub fn to_str(self) -> Result<&'a str, NotText> {
        let text = str::from_utf8(self.bytes).ok();
        text.filter(|text| text.is_ascii()).ok_or(NotText)
    }

    /// The value without the spaces around it.
    #[inline]
    #[must_use]
    pub fn trimmed(self) -> Self {
        Self {
            bytes: self.bytes.trim_ascii(),
            ..self
        }
    }

    /// Its length, bytes.
    #[inline]
    pub fn len(self) -> usize {
        self.bytes.len()
    }

    /// Whether it has no bytes.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.bytes.is_empty()
    }

    /// Whether no hop may put it into a table of HPACK (RFC 7541 section 7.1.3).
    #[inline]
    pub fn is_sensitive(self) -> bool {
        self.is_sensitive
    }

    /// Sets [`Value::is_sensitive`].
    #[inline]
    #[must_use]
    pub fn sensitive(self, is_sensitive: bool) -> Self {
        Self {
            is_sensitive,
            ..self
        }
    }

    /// A copy.
    ///
    /// # Panics
    /// Never: [`HeaderValue`] accepts each value.
    pub fn to_owned(self) -> HeaderValue {
        let mut value =
            HeaderValue::from_bytes(self.bytes).expect("a value has no control character");
        value.set_sensitive(self.is_sensitive);
        value
    }
}

impl ValueCopy {
    /// Copies the bytes of a value.
    #[inline]
    pub fn of(value: Value<'_>) -> Self {
        let mut short = [0; SHORT_BYTES_MAX];
        let Some(start) = short.get_mut(..value.len()) else {
            return Self(Copied::Long(value.bytes.into()));
        };
        start.copy_from_slice(value.bytes);
        Self(Copied::Short(value.len() as u8, short))
    }
}

impl AsValue for ValueCopy {
    #[inline]
    fn as_value(&self) -> Value<'_> {
        let bytes = match &self.0 {
            Copied::Short(length, bytes) => &bytes[..usize::from(*length)],
            Copied::Long(bytes) => bytes,
        };
        Value {
            bytes,
            is_sensitive: false,
        }
    }
}

impl AsName for Name<'_> {
    #[inline]
    fn as_name(&self) -> Name<'_> {
        *self
    }
}

impl AsName for HeaderName {
    #[inline]
    fn as_name(&self) -> Name<'_> {
        Name(self.as_str().as_bytes())
    }
}

impl<T: AsName> AsName for &T {
    #[inline]
    fn as_name(&self) -> Name<'_> {
        T::as_name(self)
    }
}

/// # Panics
/// If it is no name in lower case, as [`HeaderName::from_static`] does.
impl AsName for &'static str {
    fn as_name(&self) -> Name<'_> {
        Name::new(self.as_bytes()).expect("a name in the code is a token in lower case")
    }
}

impl AsValue for Value<'_> {
    #[inline]
    fn as_value(&self) -> Value<'_> {
        *self
    }
}

impl AsValue for HeaderValue {
    #[inline]
    fn as_value(&self) -> Value<'_> {
        Value {
            bytes: self.as_bytes(),
            is_sensitive: self.is_sensitive(),
        }
    }
}

impl<T: AsValue> AsValue for &T {
    #[inline]
    fn as_value(&self) -> Value<'_> {
        T::as_value(self)
    }
}

impl PartialEq<HeaderName> for Name<'_> {
    #[inline]
    fn eq(&self, other: &HeaderName) -> bool {
        *self == other.as_name()
    }
}

impl PartialEq for Value<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl PartialEq<&str> for Value<'_> {
    #[inline]
    fn eq(&self, other: &&str) -> bool {
        self.bytes == other.as_bytes()
    }
}

impl fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl fmt::Debug for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&Value::to_owned(*self), f)
    }
}
