//! An ordered map in sorted chunks.

mod iter;
#[cfg(test)]
mod tests;

use std::borrow::Borrow;
use std::fmt;
use std::ops::{Bound, Index, RangeBounds};
use std::sync::atomic::{AtomicU32, Ordering};

pub use self::iter::{Iter, Range};

/// Entries of one chunk. An insertion moves half of them.
const CHUNK_MAX: usize = 64;

/// An ordered map with the usual methods of `BTreeMap`.
///
/// Cost: a search is O(log n). One insertion in 32 also moves the list of the chunks, which takes
/// about 10 µs with a million entries. A map holds up to `u32::MAX` entries.
pub struct SortedMap<K, V> {
    /// No chunk is empty.
    chunks: Vec<Vec<(K, V)>>,
    /// With 32 bits for this field and the next one, a map has the size of a `Vec` and a `usize`.
    len: u32,
    /// The chunk of the last search. Most searches are near the last one, and each step of a binary
    /// search over the chunks is a cache miss. Any value gives the same results.
    recent_chunk: AtomicU32,
}

/// Where an entry is, or would be inserted.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    chunk: usize,
    offset: usize,
}

/// The place of a key in a map.
#[derive(Debug)]
pub struct Entry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    key: K,
}

impl<K, V> SortedMap<K, V> {
    /// Creates an empty map, without an allocation.
    pub const fn new() -> Self {
        Self {
            chunks: Vec::new(),
            len: 0,
            recent_chunk: AtomicU32::new(0),
        }
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// Whether the map has no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        *self = Self::new();
    }

    /// The entries, in the order of their keys.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter::new(&self.chunks, self.len())
    }

    /// The entries, in the order of their keys.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        let entries = self.chunks.iter_mut().flatten();
        entries.map(|(key, value)| (&*key, value))
    }

    /// The keys, in order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.iter().map(|(key, _)| key)
    }

    /// The values, in the order of their keys.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// The values, in the order of their keys.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    /// The keys, in order.
    pub fn into_keys(self) -> impl Iterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    /// Keeps only the entries for which `is_kept` returns true.
    pub fn retain(&mut self, mut is_kept: impl FnMut(&K, &mut V) -> bool) {
        self.chunks.retain_mut(|chunk| {
            chunk.retain_mut(|(key, value)| is_kept(key, value));
            release_room(chunk);
            !chunk.is_empty()
        });
        release_room(&mut self.chunks);
        self.len = self.chunks.iter().map(|chunk| chunk.len() as u32).sum();
    }

    fn at(&self, position: Position) -> &(K, V) {
        &self.chunks[position.chunk][position.offset]
    }

    fn value_at(&mut self, position: Position) -> &mut V {
        &mut self.chunks[position.chunk][position.offset].1
    }

    /// Returns the position that the entry has got.
    fn insert_at(&mut self, mut position: Position, entry: (K, V)) -> Position {
        match self.chunks.get_mut(position.chunk) {
            None => insert_tightly(&mut self.chunks, 0, Vec::new()),
            Some(chunk) if chunk.len() == CHUNK_MAX => {
                let upper = chunk.split_off(CHUNK_MAX / 2);
                chunk.shrink_to_fit();
                insert_tightly(&mut self.chunks, position.chunk + 1, upper);
                if position.offset > CHUNK_MAX / 2 {
                    position.chunk += 1;
                    position.offset -= CHUNK_MAX / 2;
                }
            }
            Some(_) => {}
        }
        insert_tightly(&mut self.chunks[position.chunk], position.offset, entry);
        self.len = self.len.strict_add(1);
        position
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.get_key_value(key).map(|(_, value)| value)
    }

    /// The stored key and its value.
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (key, value) = self.at(self.search(key).ok()?);
        Some((key, value))
    }

    /// The value of a key.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let position = self.search(key).ok()?;
        Some(self.value_at(position))
    }

    /// Whether the map has a key.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    /// Sets the value of a key, and returns the former one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(position) => Some(std::mem::replace(self.value_at(position), value)),
            Err(position) => {
                self.insert_at(position, (key, value));
                None
            }
        }
    }

    /// The place of a key, for a value that can be missing.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.remove_entry(key).map(|(_, value)| value)
    }

    /// Removes a key, and returns the stored key and its value.
    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        let position = self.search(key).ok()?;
        let chunk = &mut self.chunks[position.chunk];
        let entry = chunk.remove(position.offset);
        release_room(chunk);
        if chunk.is_empty() {
            self.chunks.remove(position.chunk);
            release_room(&mut self.chunks);
        }
        self.len -= 1;
        Some(entry)
    }

    /// The entries with a key in a range, in order. A range that ends before its start has none.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Range<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let before = |key| self.search(key).unwrap_or_else(|position| position);
        let after = |key| match self.search(key) {
            Ok(Position { chunk, offset }) => Position {
                chunk,
                offset: offset + 1,
            },
            Err(position) => position,
        };
        let start = match range.start_bound() {
            Bound::Included(key) => before(key),
            Bound::Excluded(key) => after(key),
            Bound::Unbounded => Position::default(),
        };
        let end = match range.end_bound() {
            Bound::Included(key) => after(key),
            Bound::Excluded(key) => before(key),
            Bound::Unbounded => Position {
                chunk: self.chunks.len().saturating_sub(1),
                offset: self.chunks.last().map_or(0, Vec::len),
            },
        };
        Range::new(&self.chunks, start, end)
    }

    /// The position of a key, or the one at which it belongs.
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let Some((_, later)) = self.chunks.split_first() else {
            return Err(Position::default());
        };
        let starts_at_or_before = |chunk: &Vec<(K, V)>| chunk[0].0.borrow() <= key;
        let mut chunk = (self.recent_chunk.load(Ordering::Relaxed) as usize).min(later.len());
        let (up_to_recent, after_recent) = later.split_at(chunk);
        if !up_to_recent.last().is_none_or(starts_at_or_before)
            || after_recent.first().is_some_and(starts_at_or_before)
        {
            chunk = later.partition_point(starts_at_or_before);
            self.recent_chunk.store(chunk as u32, Ordering::Relaxed);
        }
        let found = self.chunks[chunk].binary_search_by(|(other, _)| other.borrow().cmp(key));
        let position = |offset| Position { chunk, offset };
        found.map(position).map_err(position)
    }
}

/// Grows a list by an eighth. `Vec` itself would double it, and begin with four items.
fn insert_tightly<T>(list: &mut Vec<T>, at: usize, item: T) {
    if list.len() == list.capacity() {
        list.reserve_exact(1 + list.len() / 8);
    }
    list.insert(at, item);
}

fn release_room<T>(list: &mut Vec<T>) {
    if list.len() <= list.capacity() / 2 {
        list.shrink_to_fit();
    }
}

impl<'a, K: Ord, V> Entry<'a, K, V> {
    /// The value of the key. If the key has none, it gets the result of `create`.
    pub fn or_insert_with(self, create: impl FnOnce() -> V) -> &'a mut V {
        let Self { map, key } = self;
        let found = map.search(&key);
        let position = found.unwrap_or_else(|position| map.insert_at(position, (key, create())));
        map.value_at(position)
    }

    /// The value of the key. If the key has none, it gets the default.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Clone, V: Clone> Clone for SortedMap<K, V> {
    fn clone(&self) -> Self {
        Self {
            chunks: self.chunks.clone(),
            len: self.len,
            recent_chunk: AtomicU32::new(0),
        }
    }
}

/// Equal maps can have different chunks.
impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Ord + Borrow<Q>, V, Q: Ord + ?Sized> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map has the key")
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::iter::Flatten<std::vec::IntoIter<Vec<(K, V)>>>;

    fn into_iter(self) -> Self::IntoIter {
        self.chunks.into_iter().flatten()
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}
