//! Values by host name pattern, found by the most specific pattern that matches.

use std::sync::Arc;

use crate::small_map::SmallMap;

/// A DNS name has at most 253 characters, so at most 127 labels. Longer names must not cost more.
const LABELS_MAX: usize = 127;

type Map<V> = SmallMap<Arc<str>, V>;

/// Values by host name pattern: a name, `*.suffix`, or none for all hosts. Cloning shares all of it.
#[derive(Debug, Clone)]
pub(crate) struct HostMap<V> {
    pub(crate) exact: Map<V>,
    /// By what follows the `*`: `.example.com`.
    wildcard: Map<V>,
    any: Option<V>,
}

impl<V> Default for HostMap<V> {
    fn default() -> Self {
        Self {
            exact: Map::default(),
            wildcard: Map::default(),
            any: None,
        }
    }
}

impl<V> HostMap<V> {
    pub(crate) fn is_empty(&self) -> bool {
        self.any.is_none() && self.exact.is_empty() && self.wildcard.is_empty()
    }

    /// The value of the most specific pattern that matches a host.
    ///
    /// Cost: one look-up for the host and one for each of its labels, at most 127.
    pub(crate) fn get(&self, host: &str) -> Option<&V> {
        self.exact
            .get(host)
            .or_else(|| suffixes(host).find_map(|suffix| self.wildcard.get(suffix)))
            .or(self.any.as_ref())
    }

    /// The values of all patterns that match a host, most specific pattern first.
    pub(crate) fn matching(&self, host: &str) -> impl Iterator<Item = &V> {
        self.exact
            .get(host)
            .into_iter()
            .chain(suffixes(host).filter_map(|suffix| self.wildcard.get(suffix)))
            .chain(&self.any)
    }

    /// All values, in no order.
    pub(crate) fn values(&self) -> impl Iterator<Item = &V> {
        let named = self.exact.values().chain(self.wildcard.values());
        named.chain(&self.any)
    }
}

impl<V: Clone> HostMap<V> {
    /// Replaces the value of a pattern; `change` gets the old value and returns the new one.
    pub(crate) fn change(
        &mut self,
        pattern: Option<&str>,
        change: impl FnOnce(Option<V>) -> Option<V>,
    ) {
        let Some(pattern) = pattern else {
            self.any = change(self.any.take());
            return;
        };
        let (map, key) = match pattern.strip_prefix('*') {
            Some(suffix) => (&mut self.wildcard, suffix),
            None => (&mut self.exact, pattern),
        };
        if let Some(value) = change(map.remove(key).map(|(_, value)| value)) {
            map.insert(key.into(), value);
        }
    }
}

/// `.b.c` and `.c` for `a.b.c`: the suffixes that a wildcard can precede, longest first. At most one for each label of a DNS
/// name, because clients choose the host.
pub(crate) fn suffixes(host: &str) -> impl Iterator<Item = &str> {
    host.bytes()
        .enumerate()
        .skip(1) // a wildcard stands for at least one character
        .filter(|(_, byte)| *byte == b'.')
        .take(LABELS_MAX)
        .map(|(at, _)| &host[at..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_of_dots_has_no_more_suffixes_than_a_dns_name() {
        assert_eq!(suffixes(&".".repeat(65_000)).count(), LABELS_MAX);
        let longest = ["a"; LABELS_MAX].join(".");
        assert_eq!(suffixes(&longest).last(), Some(".a"));
        assert_eq!(suffixes("a.b.c").collect::<Vec<_>>(), [".b.c", ".c"]);
    }
}
