//! Lists, and how a request selects a part of one.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// A part of a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Page<T> {
    /// The items from `offset` on.
    pub items: Vec<T>,
    /// The position of the first item.
    pub offset: usize,
    /// The number of all items that the query selects.
    pub total: usize,
}

/// The query of a list. A list ignores the fields that do not apply to it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
#[ts(optional_fields)]
pub struct ListQuery {
    /// Words that must all occur in the namespace, the name, a hostname, a path or a backend. Case is ignored. A URL selects the routes for its host and path.
    pub q: Option<String>,
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only what belongs to this Gateway, `NAMESPACE/NAME`.
    pub gateway: Option<String>,
    /// Only this route, or only the changes of this object; `KIND/NAMESPACE/NAME`.
    pub object: Option<String>,
    /// Only the Gateways, routes, changes or problems of this tenant, `tenant/NAME` or `namespace/NAME`.
    pub tenant: Option<String>,
    /// Only objects with a problem, or only open incidents.
    pub failing: Option<bool>,
    /// Of the problems, only the notes or only the errors.
    pub notes: Option<bool>,
    /// The position of the first item; default: 0.
    pub offset: Option<usize>,
    /// The number of items; default: 50, at most 500.
    pub limit: Option<usize>,
    /// By default, items with a problem come first.
    pub sort: Option<SortKey>,
    /// Reverses the order of `sort`.
    pub descending: Option<bool>,
}

/// The column by which a list is sorted. A list without this column is sorted by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub enum SortKey {
    /// The name, then the namespace.
    Name,
    /// The requests of the last minute.
    Requests,
    /// The failed requests of the last minute.
    Errors,
    /// The end of a certificate.
    Expiry,
    /// The ready endpoints.
    Endpoints,
}

impl std::str::FromStr for SortKey {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(serde::de::value::StrDeserializer::new(text))
    }
}

impl ListQuery {
    /// The default of `limit`.
    pub const LIMIT: usize = 50;
    /// The largest `limit`.
    pub const LIMIT_MAX: usize = 500;
    /// The longest `q`, in bytes.
    pub const SEARCH_BYTES_MAX: usize = 512;

    /// The part of a reader's scope that `namespace` selects.
    pub fn narrow(&self, scope: &crate::Scope) -> crate::Scope {
        let namespace = self.namespace.as_deref();
        namespace.map_or_else(|| scope.clone(), |of| scope.only(of))
    }

    /// Whether `object` is absent, or names this object. `-` is the namespace of a cluster-scoped one.
    pub fn selects(&self, of: &crate::ObjectRef) -> bool {
        let namespace = if of.namespace.is_empty() {
            "-"
        } else {
            &of.namespace
        };
        let asked = self.object.as_deref();
        asked.is_none_or(|asked| asked.split('/').eq([&*of.kind, namespace, &of.name]))
    }

    /// As [`ListQuery::page`], in the order of `compare` if the query has `sort`. Equal items keep their order.
    ///
    /// Cost: O(items), because only those up to the end of the page are sorted.
    pub fn sorted_page<T>(
        &self,
        all: Vec<T>,
        compare: impl Fn(SortKey, &T, &T) -> std::cmp::Ordering,
    ) -> Page<T> {
        let Some(key) = self.sort else {
            return self.page(all);
        };
        let order = |(a_at, a): &(usize, T), (b_at, b): &(usize, T)| {
            let (a, b) = if self.descending == Some(true) {
                (b, a)
            } else {
                (a, b)
            };
            compare(key, a, b).then(a_at.cmp(b_at))
        };
        let mut all = Vec::from_iter(all.into_iter().enumerate());
        let offset = self.offset.unwrap_or(0);
        let end = offset.saturating_add(Self::LIMIT_MAX).min(all.len());
        if end < all.len() {
            all.select_nth_unstable_by(end, order);
        }
        all[..end].sort_unstable_by(order);
        self.page(all.into_iter().map(|(_, item)| item))
    }

    /// The requested part of all selected items.
    pub fn page<T>(&self, all: impl IntoIterator<Item = T>) -> Page<T> {
        let offset = self.offset.unwrap_or(0);
        let limit = self.limit.unwrap_or(Self::LIMIT).min(Self::LIMIT_MAX);
        let (mut items, mut total) = (Vec::new(), 0);
        for item in all {
            if total >= offset && items.len() < limit {
                items.push(item);
            }
            total += 1;
        }
        Page {
            items,
            offset,
            total,
        }
    }
}

impl<T> Page<T> {
    /// Converts the items, and drops those that have just been deleted.
    pub fn filter_map<U>(self, convert: impl FnMut(T) -> Option<U>) -> Page<U> {
        Page {
            items: self.items.into_iter().filter_map(convert).collect(),
            offset: self.offset,
            total: self.total,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_of_a_sorted_list_have_each_item_once() {
        let all = Vec::from_iter((0..2000).map(|number| (number * 7919 % 13, number)));
        let pages = (0..4).flat_map(|number| {
            let query = ListQuery {
                offset: Some(500 * number),
                limit: Some(500),
                sort: "requests".parse().ok(),
                descending: Some(true),
                ..ListQuery::default()
            };
            query
                .sorted_page(all.clone(), |_, a, b| a.0.cmp(&b.0))
                .items
        });
        let mut expected = all.clone();
        expected.sort_by_key(|(rank, _)| -rank);
        assert_eq!(Vec::from_iter(pages), expected);
    }

    #[test]
    fn a_page_is_bounded_and_counts_all_items() {
        let page = |offset, limit| {
            let query = ListQuery {
                offset,
                limit,
                ..ListQuery::default()
            };
            let page = query.page(0..1000);
            (page.items.first().copied(), page.items.len(), page.total)
        };
        assert_eq!(page(None, None), (Some(0), 50, 1000));
        assert_eq!(page(Some(990), None), (Some(990), 10, 1000));
        assert_eq!(page(None, Some(usize::MAX)), (Some(0), 500, 1000));
        assert_eq!(page(Some(usize::MAX), None), (None, 0, 1000));
    }
}
