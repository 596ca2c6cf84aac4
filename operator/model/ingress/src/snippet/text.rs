//! Values that depend on the request. nginx computes them step by step; here, each is a list of cases that exclude each other.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use api::template::Variable;

use crate::values::Parsed;

/// The CRD's limit for `when` of one action.
const TESTS_MAX: usize = 16;
/// Each case needs an action.
const CASES_MAX: usize = 64;
const PIECES_MAX: usize = 64;
/// The limit of a header in the Gateway API.
const TEXT_BYTES_MAX: usize = 4096;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Piece {
    Literal(String),
    Request(Variable),
    /// It is constant in each location.
    OfLocation(LocationPart),
    /// A header in the response of the authorizer.
    OfAuthorizer(String),
    /// The [`Test::id`] and the number of a group. The guard of its case has that test.
    Group(u64, usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum LocationPart {
    Namespace,
    Ingress,
    Service,
    Port,
    Path,
    ServerName,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Text(pub(crate) Vec<Piece>);

/// A comparison of a text with a pattern, which must match all of it.
#[derive(Debug, PartialEq)]
pub(crate) struct Test {
    /// Equal for equal tests.
    pub(crate) id: u64,
    pub(crate) value: Text,
    pub(crate) pattern: String,
    pub(crate) groups: usize,
}

/// The requests for which each test has the given result. The default has all requests.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Guard(pub(crate) Vec<(Arc<Test>, bool)>);

/// A value for each set of requests. No request is in two sets.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Cases<T = Text>(pub(crate) Vec<(Guard, T)>);

/// Sets of requests without a value.
pub(crate) type Requests = Cases<()>;

impl Text {
    pub(crate) fn literal(text: &str) -> Self {
        Self(Vec::from_iter(
            (!text.is_empty()).then(|| Piece::Literal(text.to_owned())),
        ))
    }

    /// `None` if it has a variable.
    pub(crate) fn constant(&self) -> Option<&str> {
        match &self.0[..] {
            [] => Some(""),
            [Piece::Literal(text)] => Some(text),
            _ => None,
        }
    }

    /// Its text up to the first variable.
    pub(super) fn start(&self) -> &str {
        match self.0.first() {
            Some(Piece::Literal(text)) => text,
            _ => "",
        }
    }

    pub(super) fn followed_by(&self, rest: &Self) -> Parsed<Self> {
        let mut all = self.0.clone();
        for piece in &rest.0 {
            match (all.last_mut(), piece) {
                (Some(Piece::Literal(last)), Piece::Literal(next)) => last.push_str(next),
                _ => all.push(piece.clone()),
            }
        }
        let is_long =
            |piece: &Piece| matches!(piece, Piece::Literal(text) if text.len() > TEXT_BYTES_MAX);
        match all.len() > PIECES_MAX || all.iter().any(is_long) {
            true => Err("a value is too long; shorten it".into()),
            false => Ok(Self(all)),
        }
    }

    /// The headers of the authorizer that it has.
    pub(crate) fn of_authorizer(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|piece| match piece {
            Piece::OfAuthorizer(name) => Some(name.as_str()),
            _ => None,
        })
    }
}

impl From<Piece> for Text {
    fn from(piece: Piece) -> Self {
        Self(vec![piece])
    }
}

impl Test {
    pub(crate) fn new(value: Text, pattern: String, groups: usize) -> Arc<Self> {
        let mut hasher = DefaultHasher::new();
        (&value, &pattern).hash(&mut hasher);
        Arc::new(Self {
            id: hasher.finish(),
            value,
            pattern,
            groups,
        })
    }
}

impl Guard {
    /// The requests that are in both. `None` if a test would need both results.
    pub(crate) fn and(&self, other: &Self) -> Option<Self> {
        let mut all = self.0.clone();
        for (test, result) in &other.0 {
            match self.0.iter().find(|(own, _)| own.id == test.id) {
                Some((_, own)) if own != result => return None,
                Some(_) => {}
                None => all.push((Arc::clone(test), *result)),
            }
        }
        Some(Self(all))
    }
}

impl<T> Cases<T> {
    /// One value for all requests.
    pub(crate) fn always(value: T) -> Self {
        Self(vec![(Guard::default(), value)])
    }

    /// The value, if it is that of all requests.
    pub(crate) fn only(&self) -> Option<&T> {
        match &self.0[..] {
            [(guard, value)] if guard.0.is_empty() => Some(value),
            _ => None,
        }
    }

    /// Combines the values for each request that has one in both.
    pub(crate) fn combine<U, V>(
        &self,
        other: &Cases<U>,
        combine: impl Fn(&T, &U) -> Parsed<V>,
    ) -> Parsed<Cases<V>> {
        let mut all = Vec::new();
        for (own_guard, own) in &self.0 {
            for (guard, value) in &other.0 {
                if let Some(both) = own_guard.and(guard) {
                    all.push((both, combine(own, value)?));
                }
            }
        }
        Cases(all).limited()
    }

    /// Its values for some requests.
    pub(crate) fn within<U>(&self, requests: &Cases<U>) -> Parsed<Self>
    where
        T: Clone,
    {
        requests.combine(self, |_, value| Ok(value.clone()))
    }

    /// With the cases of other requests.
    pub(super) fn or(mut self, other: Self) -> Parsed<Self> {
        self.0.extend(other.0);
        self.limited()
    }

    fn limited(self) -> Parsed<Self> {
        match self.0.len() > CASES_MAX || self.0.iter().any(|(guard, _)| guard.0.len() > TESTS_MAX)
        {
            true => Err("it depends on too many conditions; use fewer".into()),
            false => Ok(self),
        }
    }
}

impl Cases {
    /// `None` unless all requests have one value without variables.
    pub(crate) fn constant(&self) -> Option<&str> {
        self.only()?.constant()
    }

    pub(super) fn followed_by(&self, rest: &Self) -> Parsed<Self> {
        self.combine(rest, Text::followed_by)
    }
}
