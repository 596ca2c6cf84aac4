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
use self::expression::{Fold, Predicate};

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

    fn as_object(&self) -> Option<&'a Map<String, Value>> {
        match self {
            Self::Object(fields) => Some(fields),
            _ => None,
        }
    }

    fn equals(&self, other: &Self) -> Option<bool> {
        match (self, other) {
            // Most texts differ in their length.
            (Self::Text(one), Self::Text(other)) => Some(one == other),
            _ => Some(self.compare(other)?.is_eq()),
        }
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
    /// Most parts of a rule are conditions, and a `bool` is much cheaper to return than a [`Term`].
    fn condition(&self, expression: &'a Expression) -> Option<bool> {
        match expression {
            Expression::Has(object, name) => match self.object(object)?.get(name) {
                // Only the schema says whether this is a property, which then counts as absent.
                Some(Value::Null) => None,
                value => Some(value.is_some()),
            },
            Expression::Not(operand) => Some(!self.condition(operand)?),
            Expression::IsIp(text) => Some(is_ip(self.text(text)?)),
            Expression::Matches(text, pattern) => Some(pattern.is_match(self.text(text)?)),
            Expression::And(both) => Some(self.condition(&both[0])? && self.condition(&both[1])?),
            Expression::Or(both) => Some(self.condition(&both[0])? || self.condition(&both[1])?),
            Expression::Predicate(predicate, both) => {
                holds(*predicate, &self.term(&both[0])?, &self.term(&both[1])?)
            }
            Expression::Conditional(operands) => self.condition(self.branch(operands)?),
            Expression::Constant(_)
            | Expression::List(_)
            | Expression::Variable(_)
            | Expression::Select(..)
            | Expression::Size(_)
            | Expression::Index(_)
            | Expression::Add(_)
            | Expression::Fold(_)
            | Expression::Unsupported => match self.term(expression)? {
                Term::Bool(holds) => Some(holds),
                _ => None,
            },
        }
    }

    fn branch(&self, [condition, yes, no]: &'a [Expression; 3]) -> Option<&'a Expression> {
        Some(if self.condition(condition)? { yes } else { no })
    }

    fn variable(&self, later: usize) -> Option<&Term<'a>> {
        let scope = (0..later).try_fold(self, |scope, _| scope.outer)?;
        Some(&scope.term)
    }

    #[inline]
    fn object(&self, expression: &'a Expression) -> Option<&'a Map<String, Value>> {
        match expression {
            Expression::Variable(later) => self.variable(*later)?.as_object(),
            _ => self.computed(expression)?.as_object(),
        }
    }

    fn text(&self, expression: &'a Expression) -> Option<&'a str> {
        match self.term(expression)? {
            Term::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Most operands are constants or fields, which then need no call.
    #[inline(always)]
    fn term(&self, expression: &'a Expression) -> Option<Term<'a>> {
        match expression {
            Expression::Constant(value) => Term::of(value),
            Expression::Variable(later) => self.variable(*later).cloned(),
            Expression::Select(object, name) => Term::of(self.object(object)?.get(name)?),
            _ => self.computed(expression),
        }
    }

    /// The part of [`Scope::term`] that is not inlined.
    fn computed(&self, expression: &'a Expression) -> Option<Term<'a>> {
        match expression {
            Expression::Constant(_) | Expression::Variable(_) | Expression::Select(..) => {
                self.term(expression)
            }
            Expression::List(items) => {
                let items = items.iter().map(|item| self.term(item));
                items.collect::<Option<_>>().map(Term::BuiltList)
            }
            Expression::Size(operand) => {
                Some(Term::Int(self.term(operand)?.size()?.try_into().ok()?))
            }
            Expression::Index(both) => match self.term(&both[1])? {
                Term::Int(position) => self.term(&both[0])?.item(position.try_into().ok()?),
                _ => None,
            },
            Expression::Add(both) => add(&self.term(&both[0])?, &self.term(&both[1])?),
            Expression::Conditional(operands) => self.term(self.branch(operands)?),
            Expression::Fold(fold) => self.fold(fold),
            Expression::Has(..)
            | Expression::Not(_)
            | Expression::IsIp(_)
            | Expression::Matches(..)
            | Expression::And(_)
            | Expression::Or(_)
            | Expression::Predicate(..) => self.condition(expression).map(Term::Bool),
            Expression::Unsupported => None,
        }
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

fn holds<'a>(predicate: Predicate, one: &Term<'a>, other: &Term<'a>) -> Option<bool> {
    let order = || one.compare(other);
    Some(match (predicate, one, other) {
        (Predicate::Equal, ..) => one.equals(other)?,
        (Predicate::NotEqual, ..) => !one.equals(other)?,
        (Predicate::Less, ..) => order()?.is_lt(),
        (Predicate::LessOrEqual, ..) => order()?.is_le(),
        (Predicate::Greater, ..) => order()?.is_gt(),
        (Predicate::GreaterOrEqual, ..) => order()?.is_ge(),
        (Predicate::In, ..) => other.items()?.try_fold(false, |is_found, item| {
            Some(is_found || one.equals(&item?)?)
        })?,
        (Predicate::StartsWith, Term::Text(text), Term::Text(part)) => text.starts_with(part),
        (Predicate::EndsWith, Term::Text(text), Term::Text(part)) => text.ends_with(part),
        (Predicate::Contains, Term::Text(text), Term::Text(part)) => text.contains(part),
        (Predicate::StartsWith | Predicate::EndsWith | Predicate::Contains, ..) => return None,
    })
}

fn add<'a>(one: &Term<'a>, other: &Term<'a>) -> Option<Term<'a>> {
    if let (Term::Int(one), Term::Int(other)) = (one, other) {
        return one.checked_add(*other).map(Term::Int);
    }
    let items = one.items()?.chain(other.items()?);
    items.collect::<Option<_>>().map(Term::BuiltList)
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
