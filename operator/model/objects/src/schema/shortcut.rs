//! Evaluates the common forms of rules on the JSON itself.
//!
//! The library first converts the value, and copies a part of it at each field, which is slow. Nearly all
//! values meet their rules, so only that result is used: the library decides about violations, errors and all other forms.

mod expression;

use std::cmp::Ordering;
use std::net::IpAddr;
use std::rc::Rc;

use serde_json::{Map, Value};

pub(super) use self::expression::Expression;
use self::expression::{Fold, Operator};

/// The result of a rule for a value. `None` if the rule has a form that only the library knows, or if its evaluation fails.
pub(super) fn evaluate(rule: &Expression, value: &Value) -> Option<bool> {
    let scope = Scope {
        term: Term::of(value)?,
        outer: None,
    };
    scope.condition(rule)
}

/// The value of an expression.
#[derive(Clone)]
enum Term<'a> {
    Bool(bool),
    Int(i64),
    Text(&'a str),
    JsonList(&'a [Value]),
    BuiltList(Rc<[Term<'a>]>),
    Object(&'a Map<String, Value>),
}

/// A variable, and those that were declared before it.
struct Scope<'a, 's> {
    term: Term<'a>,
    outer: Option<&'s Scope<'a, 's>>,
}

impl<'a> Term<'a> {
    fn of(value: &'a Value) -> Option<Self> {
        Some(match value {
            Value::Bool(is) => Self::Bool(*is),
            Value::Number(number) => Self::Int(number.as_i64()?),
            Value::String(text) => Self::Text(text),
            Value::Array(items) => Self::JsonList(items),
            Value::Object(fields) => Self::Object(fields),
            Value::Null => return None,
        })
    }

    fn size(&self) -> Option<usize> {
        match self {
            // The size of other texts depends on what counts as a character.
            Self::Text(text) => text.is_ascii().then_some(text.len()),
            Self::JsonList(items) => Some(items.len()),
            Self::BuiltList(items) => Some(items.len()),
            _ => None,
        }
    }

    fn item(&self, position: usize) -> Option<Self> {
        match self {
            Self::JsonList(items) => Self::of(items.get(position)?),
            Self::BuiltList(items) => items.get(position).cloned(),
            _ => None,
        }
    }

    /// The items of a list; each is `None` if it is no [`Term`].
    fn items(&self) -> Option<impl Iterator<Item = Option<Self>>> {
        let is_list = matches!(self, Self::JsonList(_) | Self::BuiltList(_));
        let size = self.size().filter(|_| is_list)?;
        Some((0..size).map(|position| self.item(position)))
    }

    fn compare(&self, other: &Self) -> Option<Ordering> {
        match (self, other) {
            (Self::Bool(one), Self::Bool(other)) => Some(one.cmp(other)),
            (Self::Int(one), Self::Int(other)) => Some(one.cmp(other)),
            (Self::Text(one), Self::Text(other)) => Some(one.cmp(other)),
            _ => None,
        }
    }
}

impl<'a> Scope<'a, '_> {
    fn condition(&self, expression: &'a Expression) -> Option<bool> {
        match self.term(expression)? {
            Term::Bool(holds) => Some(holds),
            _ => None,
        }
    }

    fn object(&self, expression: &'a Expression) -> Option<&'a Map<String, Value>> {
        match self.term(expression)? {
            Term::Object(fields) => Some(fields),
            _ => None,
        }
    }

    fn term(&self, expression: &'a Expression) -> Option<Term<'a>> {
        Some(match expression {
            Expression::Constant(value) => Term::of(value)?,
            Expression::List(items) => {
                let items = items.iter().map(|item| self.term(item));
                Term::BuiltList(items.collect::<Option<_>>()?)
            }
            Expression::Variable(later) => (0..*later)
                .try_fold(self, |scope, _| scope.outer)?
                .term
                .clone(),
            Expression::Select(object, name) => Term::of(self.object(object)?.get(name)?)?,
            Expression::Has(object, name) => match self.object(object)?.get(name) {
                // Only the schema says whether this is a property, which then counts as absent.
                Some(Value::Null) => return None,
                value => Term::Bool(value.is_some()),
            },
            Expression::Not(operand) => Term::Bool(!self.condition(operand)?),
            Expression::Size(operand) => Term::Int(self.term(operand)?.size()?.try_into().ok()?),
            Expression::IsIp(text) => match self.term(text)? {
                Term::Text(text) => Term::Bool(is_ip(text)),
                _ => return None,
            },
            Expression::Matches(text, pattern) => match self.term(text)? {
                Term::Text(text) => Term::Bool(pattern.is_match(text)),
                _ => return None,
            },
            Expression::And(both) => {
                Term::Bool(self.condition(&both[0])? && self.condition(&both[1])?)
            }
            Expression::Or(both) => {
                Term::Bool(self.condition(&both[0])? || self.condition(&both[1])?)
            }
            Expression::Binary(operator, both) => {
                binary(*operator, &self.term(&both[0])?, &self.term(&both[1])?)?
            }
            Expression::Conditional(operands) => {
                let [condition, yes, no] = &**operands;
                self.term(if self.condition(condition)? { yes } else { no })?
            }
            Expression::Fold(fold) => self.fold(fold)?,
            Expression::Unsupported => return None,
        })
    }

    fn fold(&self, fold: &'a Fold) -> Option<Term<'a>> {
        let range = self.term(&fold.range)?;
        let mut result = Scope {
            term: self.term(&fold.initial)?,
            outer: Some(self),
        };
        for item in range.items()? {
            let step = Scope {
                term: item?,
                outer: Some(&result),
            };
            if !step.condition(&fold.condition)? {
                break;
            }
            result.term = step.term(&fold.step)?;
        }
        result.term(&fold.result)
    }
}

fn binary<'a>(operator: Operator, one: &Term<'a>, other: &Term<'a>) -> Option<Term<'a>> {
    let order = || one.compare(other);
    Some(Term::Bool(match (operator, one, other) {
        (Operator::Equal, ..) => order()?.is_eq(),
        (Operator::NotEqual, ..) => order()?.is_ne(),
        (Operator::Less, ..) => order()?.is_lt(),
        (Operator::LessOrEqual, ..) => order()?.is_le(),
        (Operator::Greater, ..) => order()?.is_gt(),
        (Operator::GreaterOrEqual, ..) => order()?.is_ge(),
        (Operator::In, ..) => other.items()?.try_fold(false, |is_found, item| {
            Some(is_found || one.compare(&item?)?.is_eq())
        })?,
        (Operator::StartsWith, Term::Text(text), Term::Text(part)) => text.starts_with(part),
        (Operator::EndsWith, Term::Text(text), Term::Text(part)) => text.ends_with(part),
        (Operator::Contains, Term::Text(text), Term::Text(part)) => text.contains(part),
        (Operator::Index, _, Term::Int(position)) => {
            return one.item(usize::try_from(*position).ok()?);
        }
        (Operator::Add, Term::Int(one), Term::Int(other)) => {
            return one.checked_add(*other).map(Term::Int);
        }
        (Operator::Add, ..) => {
            let items = one.items()?.chain(other.items()?);
            return items.collect::<Option<_>>().map(Term::BuiltList);
        }
        _ => return None,
    }))
}

/// Whether a text is an IP address.
///
/// Source: Kubernetes, "Common Expression Language", IP address library: IPv4-mapped IPv6 addresses and zones are not accepted.
pub(super) fn is_ip(text: &str) -> bool {
    match text.parse() {
        Ok(IpAddr::V4(_)) => true,
        Ok(IpAddr::V6(ip)) => ip.to_ipv4_mapped().is_none(),
        Err(_) => false,
    }
}

#[cfg(test)]
mod tests;
