//! Iterators over the chunks of a map.

use std::iter::{Chain, Flatten};
use std::slice;

use super::Position;

/// The rest of the first chunk, the chunks in between, and the start of the last one.
type Parts<'a, T> =
    Chain<Chain<slice::Iter<'a, T>, Flatten<slice::Iter<'a, Vec<T>>>>, slice::Iter<'a, T>>;

/// Some neighbouring entries of a map.
#[derive(Debug)]
pub struct Range<'a, K, V>(Parts<'a, (K, V)>);

/// All entries of a map.
#[derive(Debug)]
pub struct Iter<'a, K, V> {
    entries: Flatten<slice::Iter<'a, Vec<(K, V)>>>,
    remaining: usize,
}

impl<'a, K, V> Range<'a, K, V> {
    pub(super) fn new(chunks: &'a [Vec<(K, V)>], start: Position, end: Position) -> Self {
        let (first, between, last): (&[_], &[Vec<_>], &[_]) = if start >= end {
            (&[], &[], &[])
        } else if start.chunk == end.chunk {
            (&chunks[start.chunk][start.offset..end.offset], &[], &[])
        } else {
            (
                &chunks[start.chunk][start.offset..],
                &chunks[start.chunk + 1..end.chunk],
                &chunks[end.chunk][..end.offset],
            )
        };
        Self(first.iter().chain(between.iter().flatten()).chain(last))
    }
}

impl<'a, K, V> Iterator for Range<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(|(key, value)| (key, value))
    }
}

impl<K, V> DoubleEndedIterator for Range<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.0.next_back().map(|(key, value)| (key, value))
    }
}

impl<'a, K, V> Iter<'a, K, V> {
    pub(super) fn new(chunks: &'a [Vec<(K, V)>], len: usize) -> Self {
        Self {
            entries: chunks.iter().flatten(),
            remaining: len,
        }
    }
}

/// A derived `Clone` would need it for the keys and the values.
impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self {
            entries: self.entries.clone(),
            remaining: self.remaining,
        }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        let (key, value) = self.entries.next()?;
        self.remaining -= 1;
        Some((key, value))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.remaining, Some(self.remaining))
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let (key, value) = self.entries.next_back()?;
        self.remaining -= 1;
        Some((key, value))
    }
}

impl<K, V> ExactSizeIterator for Iter<'_, K, V> {}
