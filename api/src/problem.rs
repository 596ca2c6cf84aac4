//! A mistake in an object, as data. Code decides by its parts; only users read its text.

use std::fmt;

use crate::ObjectKey;
use crate::condition::Reason;

/// One mistake. It is displayed as `FIELD: TEXT`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// Its code.
    pub reason: Reason,
    /// Where it is.
    pub field: FieldPath,
    /// The object that the field refers to, if the mistake is that this object does not exist.
    pub referent: Option<Box<ObjectKey>>,
    /// The cause and the fix.
    pub text: String,
}

/// A path such as `spec.rules[0].filters[1]`, and the paths within that field. Empty for the whole object.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct FieldPath(Vec<String>);

/// A [`Problem`] with the reason `Invalid`. The field and the text are format strings.
#[macro_export]
macro_rules! problem {
    ($field:literal, $($text:tt)+) => {
        $crate::Problem::invalid(format!($($text)+)).at(format!($field))
    };
}

impl Problem {
    /// A problem of a whole object.
    pub fn new(reason: Reason, text: impl Into<String>) -> Self {
        Self {
            reason,
            field: FieldPath::default(),
            referent: None,
            text: text.into(),
        }
    }

    /// A problem with the reason `UnsupportedValue`.
    pub fn unsupported(text: impl Into<String>) -> Self {
        Self::new(Reason::UnsupportedValue, text)
    }

    /// A problem with the reason `Invalid`.
    pub fn invalid(text: impl Into<String>) -> Self {
        Self::new(Reason::Invalid, text)
    }

    /// Sets its field. A field that it has already is within this one.
    #[must_use]
    pub fn at(mut self, field: impl fmt::Display) -> Self {
        let field = field.to_string();
        self.field
            .0
            .splice(..0, (!field.is_empty()).then_some(field));
        self
    }

    /// Puts the path of its parent before its field.
    #[must_use]
    pub fn below(mut self, parent: impl fmt::Display) -> Self {
        match self.field.0.first_mut() {
            Some(field) => *field = format!("{parent}.{field}"),
            None => return self.at(parent),
        }
        self
    }

    /// Its outer field, and the rest of its message.
    pub fn split(&self) -> (&str, String) {
        let inner = self.field.0.iter().skip(1).chain([&self.text]);
        (
            self.field.outer(),
            Vec::from_iter(inner.map(String::as_str)).join(": "),
        )
    }

    /// Sets [`Problem::referent`].
    #[must_use]
    pub fn lacking(self, referent: impl Into<Option<ObjectKey>>) -> Self {
        Self {
            referent: referent.into().map(Box::new),
            ..self
        }
    }

    /// Names the other object in which the mistake is.
    #[must_use]
    pub fn within(self, subject: impl fmt::Display) -> Self {
        Self {
            text: format!("{subject}: {self}"),
            field: FieldPath::default(),
            ..self
        }
    }

    /// Whether it is the same mistake as another one, possibly at another position of a list.
    pub fn is_like(&self, other: &Self) -> bool {
        (self.reason, &self.referent, &self.text) == (other.reason, &other.referent, &other.text)
            && self.field.names().eq(other.field.names())
    }
}

/// An empty problem. Its reason is only a placeholder, because [`Reason`] has no empty value.
impl Default for Problem {
    fn default() -> Self {
        Self::invalid("")
    }
}

impl FieldPath {
    /// The path that begins at the root of the object.
    pub fn outer(&self) -> &str {
        self.0.first().map_or("", String::as_str)
    }

    /// The names of the fields from the outside in, without positions.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let parts = self.0.iter().flat_map(|path| path.split(['.', '[', ']']));
        parts.filter(|part| !part.bytes().all(|byte| byte.is_ascii_digit()))
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.field
            .0
            .iter()
            .try_for_each(|path| write!(f, "{path}: "))?;
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_that_moves_has_the_same_mistake() {
        let at = |field| {
            Problem::unsupported("too long")
                .at("timeouts.request")
                .at(field)
        };
        assert_eq!(
            at("spec.rules[0]").to_string(),
            "spec.rules[0]: timeouts.request: too long"
        );
        assert!(at("spec.rules[0]").is_like(&at("spec.rules[12]")));
        assert!(!at("spec.rules[0]").is_like(&at("spec.rules[0].backendRefs[0]")));
    }
}
