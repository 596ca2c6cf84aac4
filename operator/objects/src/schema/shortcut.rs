//! Evaluates the common forms of rules on the JSON itself.
//!
//! The library first converts the value, and copies a part of it at each field, which is slow. Nearly all
//! values meet their rules, so only that result is used: the library decides about violations, errors and all other forms.

use std::cmp::Ordering;
use std::rc::Rc;

use cel::IdedExpr;
use cel::common::ast::{CallExpr, ComprehensionExpr, Expr, LiteralValue, SelectExpr, operators};
use serde_json::{Map, Value};

use super::RESERVED;
use super::pattern::is_match;

/// The result of a rule for a value. `None` if the rule has a form that only the library knows, or if its evaluation fails.
pub(super) fn evaluate(rule: &IdedExpr, value: &Value) -> Option<bool> {
    let scope = Scope {
        name: "self",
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

/// A variable, and those that it can hide.
struct Scope<'a, 's> {
    name: &'a str,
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
    fn condition(&self, expression: &'a IdedExpr) -> Option<bool> {
        match self.term(expression)? {
            Term::Bool(holds) => Some(holds),
            _ => None,
        }
    }

    fn term(&self, expression: &'a IdedExpr) -> Option<Term<'a>> {
        match &expression.expr {
            Expr::Literal(LiteralValue::Boolean(is)) => Some(Term::Bool(*is.inner())),
            Expr::Literal(LiteralValue::Int(number)) => Some(Term::Int(*number.inner())),
            Expr::Literal(LiteralValue::String(text)) => Some(Term::Text(text.inner())),
            Expr::List(list) if list.optional_indices.is_empty() => {
                let items = list.elements.iter().map(|item| self.term(item));
                items.collect::<Option<_>>().map(Term::BuiltList)
            }
            Expr::Ident(name) => std::iter::successors(Some(self), |scope| scope.outer)
                .find(|scope| scope.name == name)
                .map(|scope| scope.term.clone()),
            Expr::Select(select) => self.select(select),
            Expr::Call(call) => self.call(call),
            Expr::Comprehension(comprehension) => self.fold(comprehension),
            _ => None,
        }
    }

    /// `a.b`, or `has(a.b)`.
    fn select(&self, select: &'a SelectExpr) -> Option<Term<'a>> {
        let Term::Object(fields) = self.term(&select.operand)? else {
            return None;
        };
        let value = fields.get(property(&select.field)?);
        match select.test {
            true => Some(Term::Bool(value.is_some())),
            false => Term::of(value?),
        }
    }

    fn call(&self, call: &'a CallExpr) -> Option<Term<'a>> {
        let mut operands = call.target.as_deref().into_iter().chain(&call.args);
        let name = call.func_name.as_str();
        let operands = (operands.next()?, operands.next(), operands.next());
        Some(match (name, operands) {
            (operators::CONDITIONAL, (condition, Some(yes), Some(no))) => {
                self.term(if self.condition(condition)? { yes } else { no })?
            }
            (operators::LOGICAL_AND, (one, Some(other), None)) => {
                Term::Bool(self.condition(one)? && self.condition(other)?)
            }
            (operators::LOGICAL_OR, (one, Some(other), None)) => {
                Term::Bool(self.condition(one)? || self.condition(other)?)
            }
            (operators::LOGICAL_NOT, (one, None, None)) => Term::Bool(!self.condition(one)?),
            (operators::NOT_STRICTLY_FALSE, (one, None, None)) => Term::Bool(self.condition(one)?),
            ("size", (one, None, None)) => Term::Int(self.term(one)?.size()?.try_into().ok()?),
            (_, (one, Some(other), None)) => binary(name, &self.term(one)?, &self.term(other)?)?,
            _ => return None,
        })
    }

    /// The loop to which the parser expands `all`, `exists`, `exists_one`, `filter` and `map`.
    fn fold(&self, comprehension: &'a ComprehensionExpr) -> Option<Term<'a>> {
        let range = self.term(&comprehension.iter_range)?;
        let mut result = Scope {
            name: &comprehension.accu_var,
            term: self.term(&comprehension.accu_init)?,
            outer: Some(self),
        };
        for item in range
            .items()
            .filter(|_| comprehension.iter_var2.is_none())?
        {
            let step = Scope {
                name: &comprehension.iter_var,
                term: item?,
                outer: Some(&result),
            };
            if !step.condition(&comprehension.loop_cond)? {
                break;
            }
            result.term = step.term(&comprehension.loop_step)?;
        }
        result.term(&comprehension.result)
    }
}

/// The property that a rule means by a name. `None` for the rare escapes.
fn property(name: &str) -> Option<&str> {
    let Some(escaped) = name.strip_prefix("__") else {
        return Some(name).filter(|name| !name.contains("__") && !RESERVED.contains(name));
    };
    let word = escaped.strip_suffix("__");
    word.filter(|word| RESERVED.contains(word))
}

fn binary<'a>(name: &str, one: &Term<'a>, other: &Term<'a>) -> Option<Term<'a>> {
    let order = || one.compare(other);
    Some(Term::Bool(match (name, one, other) {
        (operators::EQUALS, ..) => order()?.is_eq(),
        (operators::NOT_EQUALS, ..) => order()?.is_ne(),
        (operators::LESS, ..) => order()?.is_lt(),
        (operators::LESS_EQUALS, ..) => order()?.is_le(),
        (operators::GREATER, ..) => order()?.is_gt(),
        (operators::GREATER_EQUALS, ..) => order()?.is_ge(),
        (operators::IN, ..) => other.items()?.try_fold(false, |is_found, item| {
            Some(is_found || one.compare(&item?)?.is_eq())
        })?,
        ("startsWith", Term::Text(text), Term::Text(part)) => text.starts_with(part),
        ("endsWith", Term::Text(text), Term::Text(part)) => text.ends_with(part),
        ("contains", Term::Text(text), Term::Text(part)) => text.contains(part),
        ("matches", Term::Text(text), Term::Text(pattern)) => is_match(text, pattern)?,
        (operators::INDEX, _, Term::Int(position)) => {
            return one.item(usize::try_from(*position).ok()?);
        }
        (operators::ADD, Term::Int(one), Term::Int(other)) => {
            return one.checked_add(*other).map(Term::Int);
        }
        (operators::ADD, ..) => {
            let items = one.items()?.chain(other.items()?);
            return items.collect::<Option<_>>().map(Term::BuiltList);
        }
        _ => return None,
    }))
}

#[cfg(test)]
mod tests;
