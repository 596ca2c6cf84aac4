//! A map from hostnames to objects that can be searched by domain.

use std::ops::Bound;

use api_compact::SortedSet;

/// Objects by their hostnames. The labels are reversed, so the names of a domain are neighbours.
/// `None` sorts first, and only begins a range.
#[derive(Debug)]
pub(crate) struct ByDomain<K>(SortedSet<(Box<str>, Option<K>)>);

impl<K> Default for ByDomain<K> {
    fn default() -> Self {
        Self(SortedSet::new())
    }
}

impl<K: Ord + Clone> ByDomain<K> {
    /// Replaces the hostnames of an object.
    pub(crate) fn replace<'a>(
        &mut self,
        key: &K,
        old: impl IntoIterator<Item = &'a String>,
        new: impl IntoIterator<Item = &'a String>,
    ) {
        let entry = |hostname: &String| (reversed(hostname), Some(key.clone()));
        for hostname in old {
            self.0.remove(&entry(hostname));
        }
        self.0.extend(new.into_iter().map(entry));
    }

    /// The objects whose reversed hostname begins with `prefix`.
    pub(crate) fn starting_with(&self, prefix: Box<str>) -> impl Iterator<Item = &K> {
        let start = Bound::Included((prefix.clone(), None));
        let later = self.0.range((start, Bound::Unbounded));
        later
            .take_while(move |(name, _)| name.starts_with(&*prefix))
            .filter_map(|(_, key)| key.as_ref())
    }
}

/// `com.example.` for `example.com`. The last dot keeps `example2.com` out of its range.
pub(crate) fn reversed(hostname: &str) -> Box<str> {
    let labels = hostname.rsplit('.');
    labels.flat_map(|label| [label, "."]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_has_only_its_own_names() {
        let names = [
            "a.test",
            "*.a.test",
            "x.y.a.test",
            "aa.test",
            "a.test2",
            "test",
        ];
        let (names, mut by_domain) = (names.map(String::from), ByDomain::default());
        for (number, name) in names.iter().enumerate() {
            by_domain.replace(&number, [], [name]);
        }
        by_domain.replace(&1, [&names[1]], [&names[1], &names[3]]);
        by_domain.replace(&0, [&names[0]], []);
        let found = by_domain.starting_with(reversed("a.test"));
        assert_eq!(found.copied().collect::<Vec<_>>(), [1, 2]);
    }
}
