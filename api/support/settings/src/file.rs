//! Converts the text of a config file to flags. [pure]

use std::any::TypeId;

use api_yaml::{Budget, Cause, Scalars, Tree};
use clap::Arg;
use serde_json::{Map, Value};

/// The settings by name. Their scalars are strings or null. The error has the line.
pub(crate) fn settings(text: &str) -> Result<Map<String, Value>, String> {
    let mut parts = api_yaml::split(text);
    let Some(part) = parts.next() else {
        return Ok(Map::new());
    };
    let tree = Tree::parse(&part, Scalars::Verbatim, &mut Budget::default());
    let tree = tree.map_err(|error| error.to_string())?;
    let (value, remarks) = tree.value().map_err(|error| error.to_string())?;
    if let Some(error) = &tree.rest {
        return Err(error.to_string());
    }
    if let Some(second) = parts.next() {
        return Err(format!(
            "line {}: a second document begins here; remove the --- before it",
            second.line
        ));
    }
    if let Some(remark) = remarks.iter().find(|of| of.cause != Cause::Doubtful) {
        return Err(format!(
            "line {}: {}: {}",
            remark.line, remark.field, remark.message
        ));
    }
    match (value, remarks.first()) {
        (Value::Object(settings), _) => Ok(settings),
        (Value::Null, _) => Ok(Map::new()),
        (_, Some(remark)) => Err(format!("line {}: {}", remark.line, remark.message)),
        (_, None) => Err(format!(
            "line {}: the file must have lines of the form NAME: VALUE",
            part.line
        )),
    }
}

/// The arguments for one setting.
pub(crate) fn flags(argument: &Arg, flag: &str, value: Value) -> Result<Vec<String>, &'static str> {
    let values = match value {
        Value::Array(values) => values,
        one => vec![one],
    };
    let mut flags = Vec::new();
    for value in values.iter().filter(|value| !value.is_null()) {
        let text = value
            .as_str()
            .ok_or("must be a value or a list of values")?;
        match (
            argument.get_action().takes_values(),
            api_yaml::unquoted(text),
        ) {
            (false, Value::Bool(is_set)) => flags.extend(is_set.then(|| flag.to_owned())),
            (false, _) => return Err("must be true or false"),
            (true, typed @ (Value::Bool(_) | Value::Number(_))) if is_typed(argument) => {
                flags.push(format!("{flag}={typed}"));
            }
            (true, _) => flags.push(format!("{flag}={text}")),
        }
    }
    Ok(flags)
}

/// Whether a flag takes a number or a boolean. For all others, `off` and `1.10` must stay as they are.
fn is_typed(argument: &Arg) -> bool {
    let types = [
        TypeId::of::<bool>(),
        TypeId::of::<u8>(),
        TypeId::of::<u16>(),
        TypeId::of::<u32>(),
        TypeId::of::<u64>(),
        TypeId::of::<usize>(),
        TypeId::of::<i32>(),
        TypeId::of::<i64>(),
        TypeId::of::<f64>(),
    ];
    let own = argument.get_value_parser().type_id();
    types.into_iter().any(|of| own == of)
}
