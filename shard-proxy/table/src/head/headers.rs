//! The header lines of a message.

use std::fmt;
use std::ops::Range;

use bytes::{Bytes, BytesMut};
use http::HeaderMap;

use super::field::{AsName, AsValue, LOWER_TOKEN, Name, Value};
use super::store::{Line, Store, bit};

/// The memory of a longer target is not reused, bytes.
const KEPT_TARGET_BYTES_MAX: usize = 512;

/// The header lines of a message, in their order. Finding a name costs O(1) if it is absent, otherwise O(lines).
#[derive(Default)]
pub struct Headers(Option<Box<Store>>);

/// Where a parser has found a name and its value in a received head.
#[derive(Debug, Clone)]
pub struct ReceivedLine {
    /// In any case.
    pub name: Range<usize>,
    /// Without the spaces around it. It can be folded over several lines.
    pub value: Range<usize>,
}

/// The values of all lines with one name.
#[derive(Debug, Clone)]
pub struct Values<'a, N> {
    name: N,
    tag: u8,
    text: &'a [u8],
    lines: std::slice::Iter<'a, Line>,
}

impl Headers {
    /// No lines.
    #[inline]
    pub const fn new() -> Self {
        Self(None)
    }

    /// Copies a received head of HTTP/1.1. Lines in another form than `name: value\r\n` are written again. `None` if a name or a value is
    /// not valid.
    ///
    /// # Panics
    /// If a range is outside the head.
    #[inline]
    pub fn received(head: &[u8], lines: impl Iterator<Item = ReceivedLine>) -> Option<Self> {
        let mut headers = Self::new();
        let store = headers.store();
        store.text.extend_from_slice(head);
        for ReceivedLine { name, value } in lines {
            let mut is_token = !name.is_empty();
            for byte in &mut store.text[name.clone()] {
                *byte = LOWER_TOKEN[usize::from(*byte)];
                is_token &= *byte != 0;
            }
            let line = Line {
                start: u32::try_from(name.start).ok()?,
                value_bytes: u32::try_from(value.len()).ok()?,
                name_bytes: u16::try_from(name.len()).ok().filter(|_| is_token)?,
                tag: Name(&store.text[name.clone()]).tag(),
                is_sensitive: false,
            };
            let is_canonical = value.start == name.end + 2
                && head[name.end..].starts_with(b": ")
                && head[value.end..].starts_with(b"\r\n")
                && Value::new(&head[value.clone()]).is_some();
            let line = match is_canonical {
                true => line,
                false => write_canonical(store, name, &head[value])?,
            };
            store.tag_filter |= bit(line.tag);
            store.lines.push(line);
        }
        Some(headers)
    }

    /// A copy of the target of the request. It reuses the memory of an earlier one.
    #[inline]
    pub fn copy_target(&mut self, target: &[u8]) -> Bytes {
        if target.len() > KEPT_TARGET_BYTES_MAX {
            return Bytes::copy_from_slice(target);
        }
        let memory = &mut self.store().target;
        if !memory.try_reclaim(target.len()) {
            *memory = BytesMut::with_capacity(KEPT_TARGET_BYTES_MAX);
        }
        memory.extend_from_slice(target);
        memory.split().freeze()
    }

    /// Number of lines.
    #[inline]
    pub fn len(&self) -> usize {
        self.parts().1.len()
    }

    /// Whether it has no lines.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All lines.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (Name<'_>, Value<'_>)> {
        let (text, lines) = self.parts();
        lines.iter().map(|line| (line.name(text), line.value(text)))
    }

    /// The name of each line, so a repeated name appears repeatedly.
    #[inline]
    pub fn names(&self) -> impl Iterator<Item = Name<'_>> {
        let (text, lines) = self.parts();
        lines.iter().map(|line| line.name(text))
    }

    /// The value of the first line with a name.
    #[inline(always)] // most names are constant and absent, and then cost only the test of one bit
    pub fn get(&self, name: impl AsName) -> Option<Value<'_>> {
        let name = name.as_name();
        let store = self.0.as_deref()?;
        store.may_have(name.tag()).then(|| self.search(name))?
    }

    #[inline(never)]
    fn search(&self, name: Name<'_>) -> Option<Value<'_>> {
        let ((text, lines), tag) = (self.parts(), name.tag());
        let mut lines = lines.iter();
        let line = lines.find(|line| line.is(name, tag, text))?;
        Some(line.value(text))
    }

    /// The values of all lines with a name.
    #[inline]
    pub fn get_all<N: AsName>(&self, name: N) -> Values<'_, N> {
        let tag = name.as_name().tag();
        let store = self.0.as_deref().filter(|store| store.may_have(tag));
        let (text, lines) = store.map_or((&[][..], &[][..]), |of| (&of.text, &of.lines));
        Values {
            name,
            tag,
            text,
            lines: lines.iter(),
        }
    }

    /// As [`Headers::get_all`], for a name from the configuration.
    pub fn get_all_ignoring_case<'a>(
        &'a self,
        name: &'a str,
    ) -> impl DoubleEndedIterator<Item = Value<'a>> {
        let (text, lines) = self.parts();
        let is_named = move |line: &&Line| line.name(text).0.eq_ignore_ascii_case(name.as_bytes());
        lines.iter().filter(is_named).map(|line| line.value(text))
    }

    /// Whether a line has this name.
    #[inline]
    pub fn contains_key(&self, name: impl AsName) -> bool {
        self.get(name).is_some()
    }

    /// Adds a line at the end.
    #[inline]
    pub fn append(&mut self, name: impl AsName, value: impl AsValue) {
        self.append_line(name.as_name(), value.as_value());
    }

    fn append_line(&mut self, name: Name<'_>, value: Value<'_>) {
        let store = self.store();
        let line = store.write(name, value);
        store.lines.push(line);
    }

    /// Replaces all lines with a name by one, in the place of the first.
    #[inline]
    pub fn insert(&mut self, name: impl AsName, value: impl AsValue) {
        self.insert_line(name.as_name(), value.as_value());
    }

    fn insert_line(&mut self, name: Name<'_>, value: Value<'_>) {
        let first = self.position(name);
        if first.is_some() {
            self.remove(name);
        }
        let store = self.store();
        let line = store.write(name, value);
        store.lines.insert(first.unwrap_or(store.lines.len()), line);
    }

    /// Removes all lines with a name. Returns whether there were any.
    #[inline]
    pub fn remove(&mut self, name: impl AsName) -> bool {
        let (name, before) = (name.as_name(), self.len());
        let tag = name.tag();
        if let Some(store) = self.0.as_deref_mut().filter(|store| store.may_have(tag)) {
            store.lines.retain(|line| !line.is(name, tag, &store.text));
        }
        self.len() < before
    }

    /// Removes the lines whose name `is_kept` refuses.
    #[inline]
    pub fn retain(&mut self, mut is_kept: impl FnMut(Name<'_>) -> bool) {
        if let Some(store) = self.0.as_deref_mut() {
            store.lines.retain(|line| is_kept(line.name(&store.text)));
        }
    }

    /// Replaces the lines of each name in `other` by those of `other`. Cost: O(n log n).
    pub fn replace_from(&mut self, other: &Self) {
        let names = std::collections::BTreeSet::from_iter(other.names());
        self.retain(|name| !names.contains(&name));
        for (name, value) in other.iter() {
            self.append(name, value);
        }
    }

    /// Writes all lines as HTTP/1.1. Lines that are neighbours in the text need one copy.
    #[inline]
    pub fn write_lines(&self, output: &mut BytesMut) {
        let (text, lines) = self.parts();
        let mut run = 0..0;
        for line in lines {
            if line.start as usize != run.end {
                output.extend_from_slice(&text[run]);
                run = line.start as usize..0;
            }
            run.end = line.end();
        }
        output.extend_from_slice(&text[run]);
    }

    /// A copy without spare memory, for a cache.
    #[must_use]
    pub fn compact(&self) -> Self {
        let mut store = Store::default();
        for (name, value) in self.iter() {
            let line = store.write(name, value);
            store.lines.push(line);
        }
        store.text.shrink_to_fit();
        store.lines.shrink_to_fit();
        Self((!self.is_empty()).then(|| Box::new(store)))
    }

    /// A copy for a library. `None` if there are more names than a map holds.
    pub fn to_map(&self) -> Option<HeaderMap> {
        let mut map = HeaderMap::try_with_capacity(self.len()).ok()?;
        for (name, value) in self.iter() {
            map.try_append(name.to_owned(), value.to_owned()).ok()?;
        }
        Some(map)
    }

    #[inline]
    fn position(&self, name: Name<'_>) -> Option<usize> {
        let tag = name.tag();
        let store = self.0.as_deref().filter(|store| store.may_have(tag))?;
        store
            .lines
            .iter()
            .position(|line| line.is(name, tag, &store.text))
    }

    #[inline]
    fn parts(&self) -> (&[u8], &[Line]) {
        self.0
            .as_deref()
            .map_or((&[], &[]), |store| (&store.text, &store.lines))
    }

    #[inline]
    fn store(&mut self) -> &mut Store {
        self.0.get_or_insert_with(Store::take)
    }
}

/// Joins the lines of a folded value with spaces (RFC 9112 section 5.2).
#[cold]
fn write_canonical(store: &mut Store, name: Range<usize>, value: &[u8]) -> Option<Line> {
    let lines = value.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
    let value = Vec::from_iter(lines.filter(|line| !line.is_empty())).join(&b' ');
    let name = store.text[name].to_vec();
    Some(store.write(Name(&name), Value::new(&value)?))
}

impl<'a, N: AsName> Iterator for Values<'a, N> {
    type Item = Value<'a>;

    #[inline]
    fn next(&mut self) -> Option<Value<'a>> {
        let line = self
            .lines
            .find(|line| line.is(self.name.as_name(), self.tag, self.text))?;
        Some(line.value(self.text))
    }
}

impl Drop for Headers {
    #[inline]
    fn drop(&mut self) {
        if let Some(store) = self.0.take() {
            store.release();
        }
    }
}

impl Clone for Headers {
    fn clone(&self) -> Self {
        self.iter().collect()
    }
}

/// Lines are equal in their order.
impl PartialEq for Headers {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl fmt::Debug for Headers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<N: AsName, V: AsValue> FromIterator<(N, V)> for Headers {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(lines: I) -> Self {
        let mut headers = Self::new();
        for (name, value) in lines {
            headers.append(name, value);
        }
        headers
    }
}

impl From<&HeaderMap> for Headers {
    fn from(map: &HeaderMap) -> Self {
        map.iter().collect()
    }
}
