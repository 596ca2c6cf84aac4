//! A rule with its operators, properties and variables resolved, so that an evaluation compares no names.

use cel::IdedExpr;
use cel::common::ast::{CallExpr, ComprehensionExpr, Expr, LiteralValue, operators};
use regex::Regex;
use serde_json::Value;

use crate::schema::RESERVED;

pub(in crate::schema) enum Expression {
    Constant(Value),
    List(Vec<Self>),
    /// The number of variables that were declared after this one.
    Variable(usize),
    Select(Box<Self>, String),
    Has(Box<Self>, String),
    Not(Box<Self>),
    Size(Box<Self>),
    IsIp(Box<Self>),
    Matches(Box<Self>, Regex),
    And(Box<[Self; 2]>),
    Or(Box<[Self; 2]>),
    Predicate(Predicate, Box<[Self; 2]>),
    Index(Box<[Self; 2]>),
    Add(Box<[Self; 2]>),
    Conditional(Box<[Self; 3]>),
    Fold(Box<Fold>),
    /// Only the library can evaluate it. The rule still has a shortcut for the values that do not reach this part.
    Unsupported,
}

/// A condition that needs both of its operands.
#[derive(Clone, Copy)]
pub(in crate::schema) enum Predicate {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    In,
    StartsWith,
    EndsWith,
    Contains,
}

/// The loop to which the parser expands `all`, `exists`, `exists_one`, `filter` and `map`.
pub(in crate::schema) struct Fold {
    pub(super) range: Expression,
    pub(super) initial: Expression,
    pub(super) condition: Expression,
    pub(super) step: Expression,
    pub(super) result: Expression,
}

impl Expression {
    pub(in crate::schema) fn of_rule(rule: &IdedExpr) -> Self {
        compile(rule, &["self"])
    }
}

/// `variables` are in the order of their declaration.
fn compile(parsed: &IdedExpr, variables: &[&str]) -> Expression {
    let compiled = match &parsed.expr {
        Expr::Ident(name) => {
            let position = variables.iter().rev().position(|known| known == name);
            position.map(Expression::Variable)
        }
        Expr::Select(select) => property(&select.field).map(|name| {
            let operand = Box::new(compile(&select.operand, variables));
            match select.test {
                true => Expression::Has(operand, name.into()),
                false => Expression::Select(operand, name.into()),
            }
        }),
        Expr::Call(call) => compile_call(call, variables),
        Expr::Comprehension(fold) if fold.iter_var2.is_none() => {
            Some(compile_fold(fold, variables))
        }
        Expr::List(list) if list.optional_indices.is_empty() => {
            let items = || list.elements.iter();
            Some(match items().map(literal).collect() {
                Some(constants) => Expression::Constant(constants),
                None => Expression::List(items().map(|item| compile(item, variables)).collect()),
            })
        }
        _ => literal(parsed).map(Expression::Constant),
    };
    compiled.unwrap_or(Expression::Unsupported)
}

fn literal(parsed: &IdedExpr) -> Option<Value> {
    match &parsed.expr {
        Expr::Literal(LiteralValue::Boolean(is)) => Some(Value::from(*is.inner())),
        Expr::Literal(LiteralValue::Int(number)) => Some(Value::from(*number.inner())),
        Expr::Literal(LiteralValue::String(text)) => Some(Value::from(text.inner())),
        _ => None,
    }
}

fn compile_call(call: &CallExpr, variables: &[&str]) -> Option<Expression> {
    let operands = Vec::from_iter(call.target.as_deref().into_iter().chain(&call.args));
    let operand = |parsed| compile(parsed, variables);
    Some(match (call.func_name.as_str(), operands.as_slice()) {
        (operators::CONDITIONAL, &[condition, yes, no]) => {
            Expression::Conditional([condition, yes, no].map(operand).into())
        }
        (operators::LOGICAL_AND, &[one, other]) => {
            Expression::And([one, other].map(operand).into())
        }
        (operators::LOGICAL_OR, &[one, other]) => Expression::Or([one, other].map(operand).into()),
        (operators::LOGICAL_NOT, &[one]) => Expression::Not(operand(one).into()),
        // It differs from its operand only for errors, about which the library decides.
        (operators::NOT_STRICTLY_FALSE, &[one]) => operand(one),
        ("size", &[one]) => Expression::Size(operand(one).into()),
        ("isIP", &[one]) => Expression::IsIp(operand(one).into()),
        ("matches", &[text, pattern]) => {
            let pattern = Regex::new(literal(pattern)?.as_str()?).ok()?;
            Expression::Matches(operand(text).into(), pattern)
        }
        (operators::INDEX, &[one, other]) => Expression::Index([one, other].map(operand).into()),
        (operators::ADD, &[one, other]) => Expression::Add([one, other].map(operand).into()),
        (name, &[one, other]) => {
            Expression::Predicate(predicate(name)?, [one, other].map(operand).into())
        }
        _ => return None,
    })
}

fn compile_fold(fold: &ComprehensionExpr, variables: &[&str]) -> Expression {
    let in_result = [variables, &[&fold.accu_var]].concat();
    let in_step = [variables, &[&fold.accu_var, &fold.iter_var]].concat();
    Expression::Fold(Box::new(Fold {
        range: compile(&fold.iter_range, variables),
        initial: compile(&fold.accu_init, variables),
        condition: compile(&fold.loop_cond, &in_step),
        step: compile(&fold.loop_step, &in_step),
        result: compile(&fold.result, &in_result),
    }))
}

fn predicate(name: &str) -> Option<Predicate> {
    Some(match name {
        operators::EQUALS => Predicate::Equal,
        operators::NOT_EQUALS => Predicate::NotEqual,
        operators::LESS => Predicate::Less,
        operators::LESS_EQUALS => Predicate::LessOrEqual,
        operators::GREATER => Predicate::Greater,
        operators::GREATER_EQUALS => Predicate::GreaterOrEqual,
        operators::IN => Predicate::In,
        "startsWith" => Predicate::StartsWith,
        "endsWith" => Predicate::EndsWith,
        "contains" => Predicate::Contains,
        _ => return None,
    })
}

/// The property that a rule means by a name. `None` for the rare escapes.
fn property(name: &str) -> Option<&str> {
    let Some(escaped) = name.strip_prefix("__") else {
        return Some(name).filter(|name| !name.contains("__") && !RESERVED.contains(name));
    };
    let word = escaped.strip_suffix("__");
    word.filter(|word| RESERVED.contains(word))
}
