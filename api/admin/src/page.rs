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
    /// Words that must all occur in the namespace, the name, a hostname or a backend. Case is ignored.
    pub q: Option<String>,
    /// Only this namespace.
    pub namespace: Option<String>,
    /// Only what belongs to this Gateway, `NAMESPACE/NAME`.
    pub gateway: Option<String>,
    /// Only this route, or only the changes of this object; `KIND/NAMESPACE/NAME`.
    pub object: Option<String>,
    /// Only the Gateways of this tenant, `tenant/NAME` or `namespace/NAME`.
    pub tenant: Option<String>,
    /// Only objects with a problem.
    pub failing: Option<bool>,
    /// The position of the first item; default: 0.
    pub offset: Option<usize>,
    /// The number of items; default: 50, at most 500.
    pub limit: Option<usize>,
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
