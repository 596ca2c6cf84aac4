//! Finds one value in a JSON text without building a tree.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

/// The scalar at the segments of a JSON Pointer, as text. `None` if there is none.
///
/// # Errors
/// If the text is not one JSON value, or if a name on the way to the scalar is ambiguous.
pub(super) fn find(text: &[u8], pointer: &[String]) -> serde_json::Result<Option<String>> {
    let mut parser = serde_json::Deserializer::from_slice(text);
    let value = Search(pointer).deserialize(&mut parser)?;
    parser.end()?;
    Ok(value)
}

/// The remaining segments.
struct Search<'a>(&'a [String]);

impl Search<'_> {
    fn scalar<E>(self, value: impl ToString) -> Result<Option<String>, E> {
        Ok(self.0.is_empty().then(|| value.to_string()))
    }
}

impl<'de> DeserializeSeed<'de> for Search<'_> {
    type Value = Option<String>;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Self::Value, D::Error> {
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Search<'_> {
    type Value = Option<String>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Self::Value, A::Error> {
        let Some((name, rest)) = self.0.split_first() else {
            return IgnoredAny.visit_map(object).map(|_| None);
        };
        let mut found = None;
        while let Some(is_wanted) = object.next_key_seed(IsName(name))? {
            if !is_wanted {
                object.next_value::<IgnoredAny>()?;
            } else if found
                .replace(object.next_value_seed(Search(rest))?)
                .is_some()
            {
                return Err(Error::custom("duplicate name"));
            }
        }
        Ok(found.flatten())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        if let Some((segment, rest)) = self.0.split_first()
            && let Ok(index) = segment.parse::<usize>()
            && index.to_string() == *segment
        {
            for _ in 0..index {
                if array.next_element::<IgnoredAny>()?.is_none() {
                    return Ok(None);
                }
            }
            found = array.next_element_seed(Search(rest))?.flatten();
        }
        IgnoredAny.visit_seq(array).map(|_| found)
    }

    fn visit_str<E>(self, value: &str) -> Result<Self::Value, E> {
        self.scalar(value)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Self::Value, E> {
        self.scalar(value)
    }

    fn visit_u64<E>(self, value: u64) -> Result<Self::Value, E> {
        self.scalar(value)
    }

    fn visit_i64<E>(self, value: i64) -> Result<Self::Value, E> {
        self.scalar(value)
    }

    fn visit_f64<E>(self, value: f64) -> Result<Self::Value, E> {
        self.scalar(value)
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        self.scalar("null")
    }
}

/// Compares the name of a member. A name that differs only in case is an error: the parsers of Go and .NET would take it for this one.
struct IsName<'a>(&'a str);

impl<'de> DeserializeSeed<'de> for IsName<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<bool, D::Error> {
        parser.deserialize_str(self)
    }
}

impl Visitor<'_> for IsName<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<bool, E> {
        let fold = |letter: char| letter.to_uppercase().flat_map(char::to_lowercase);
        let is_similar = match name.is_ascii() && self.0.is_ascii() {
            true => name.eq_ignore_ascii_case(self.0),
            false => name
                .chars()
                .flat_map(fold)
                .eq(self.0.chars().flat_map(fold)),
        };
        if is_similar && name != self.0 {
            return Err(Error::custom("a name in another case"));
        }
        Ok(is_similar)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    fn values() -> impl Strategy<Value = Value> {
        let scalars = prop_oneof![
            Just(Value::Null),
            any::<i64>().prop_map(Value::from),
            ".{0,3}".prop_map(Value::from)
        ];
        scalars.prop_recursive(3, 30, 4, |inner| {
            prop::collection::vec(inner.clone(), 0..3)
                .prop_map(Value::from)
                .boxed()
                .prop_union(
                    prop::collection::vec(("[a01]", inner), 0..4)
                        .prop_map(Value::from_iter)
                        .boxed(),
                )
        })
    }

    proptest! {
        #[test]
        fn the_result_is_that_of_a_tree(value in values(), pointer in prop::collection::vec("[a01]", 1..3)) {
            let expected = match value.pointer(&format!("/{}", pointer.join("/"))) {
                None | Some(Value::Array(_) | Value::Object(_)) => None,
                Some(Value::String(text)) => Some(text.clone()),
                Some(other) => Some(other.to_string()),
            };
            prop_assert_eq!(super::find(value.to_string().as_bytes(), &pointer)?, expected);
        }
    }
}
