//! Expands a [`Tree`] to a JSON value: aliases, merge keys and repeated keys.
//!
//! Source: go.yaml.in/yaml/v2, `decoder.mapping` and `decoder.merge`.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::explain::RENDER;
use crate::report::{Cause, Error, Remark};
use crate::scalar::Scalar;
use crate::tree::{Shape, Tree};

/// Largest number of remarks about the fields of one document. A List can have one for each object.
const REMARKS_MAX: usize = 100_000;
/// Largest length of the path in a remark, characters.
const FIELD_LETTERS_MAX: usize = 256;

impl Tree {
    /// The value of the document, and the remarks about it. Null if it has no content.
    ///
    /// # Errors
    /// If there are more than 100,000 remarks.
    pub fn value(&self) -> Result<(Value, Vec<Remark>), Error> {
        let mut expansion = Expansion {
            tree: self,
            path: Vec::new(),
            aliases: 0,
            remarks: self.remarks.clone(),
        };
        let value = self.line().map_or(Value::Null, |_| expansion.value(0));
        match expansion.remarks.get(REMARKS_MAX) {
            Some(remark) => Err(Error::new(
                remark.line,
                format!(
                    "{}: {}; the document has too many such mistakes",
                    remark.field, remark.message
                ),
            )),
            None => Ok((value, expansion.remarks)),
        }
    }
}

enum Step {
    /// The node of a key.
    Key(usize),
    Position(usize),
}

struct Expansion<'t> {
    tree: &'t Tree,
    path: Vec<Step>,
    /// The number of aliases that are being expanded. Their content has got its remarks at the anchor.
    aliases: usize,
    remarks: Vec<Remark>,
}

impl Expansion<'_> {
    fn value(&mut self, at: usize) -> Value {
        let tree = self.tree;
        match &tree.nodes[at].shape {
            Shape::Scalar(scalar) => scalar.value().unwrap_or_else(|message| {
                self.remark(at, None, Cause::Invalid, message);
                Value::Null
            }),
            Shape::Alias(anchored) => {
                self.aliases += 1;
                let value = self.value(*anchored);
                self.aliases -= 1;
                value
            }
            Shape::List(_) => {
                let items = tree.children(at).enumerate();
                let items =
                    items.map(|(position, item)| self.below(Step::Position(position), item));
                Value::Array(items.collect())
            }
            Shape::Mapping(_) => Value::Object(self.mapping(at)),
        }
    }

    fn below(&mut self, step: Step, at: usize) -> Value {
        self.path.push(step);
        let value = self.value(at);
        self.path.pop();
        value
    }

    /// The last entry wins, also if it comes from a merge key. In the definition of merge keys, the mapping's own entry always wins.
    fn mapping(&mut self, at: usize) -> Map<String, Value> {
        let tree = self.tree;
        let (mut fields, mut merged) = (Map::new(), BTreeSet::new());
        for (key, value) in tree.entries(at) {
            if let Shape::Scalar(Scalar::Merge) = tree.nodes[key].shape {
                for (name, value) in self.merged(value) {
                    let is_own = merged.insert(name.clone());
                    if is_own && fields.get(&name).is_some_and(|own| *own != value) {
                        let message = "the merge key << replaces this field, as it does in kubectl; to keep the field, put << first";
                        self.remark(key, Some(&name), Cause::Doubtful, message);
                    }
                    fields.insert(name, value);
                }
                continue;
            }
            let Some(name) = self.name(key) else {
                let message = format!("a key must be a string; {RENDER}");
                self.remark(key, None, Cause::Invalid, &message);
                continue;
            };
            let value = self.below(Step::Key(key), value);
            if !merged.remove(&name)
                && let Some(earlier) = fields.get(&name)
            {
                let cause = Cause::Repeated(earlier.as_str().map(str::to_owned));
                let message = "duplicate key, of which kubectl uses the last; remove one of them";
                self.remark(key, Some(&name), cause, message);
            }
            fields.insert(name, value);
        }
        fields
    }

    /// The entries that a merge key adds. Of several mappings, the first wins.
    fn merged(&mut self, at: usize) -> Map<String, Value> {
        let tree = self.tree;
        let sources = match tree.nodes[at].shape {
            Shape::List(_) => tree.children(at).collect(),
            _ => vec![at],
        };
        let mut fields = Map::new();
        for source in sources.into_iter().rev() {
            match self.value(source) {
                Value::Object(more) => fields.extend(more),
                _ => {
                    let message = "must be a mapping, the alias of one, or a list of those";
                    self.remark(source, Some("<<"), Cause::Invalid, message);
                }
            }
        }
        fields
    }

    fn name(&self, key: usize) -> Option<String> {
        match &self.tree.nodes[self.tree.resolve(key)].shape {
            Shape::Scalar(scalar) => scalar.key(),
            _ => None,
        }
    }

    /// `name` is the last step of the field's path, if the current path lacks it.
    fn remark(&mut self, at: usize, name: Option<&str>, cause: Cause, message: &str) {
        if self.aliases > 0 && cause != Cause::Invalid || self.remarks.len() > REMARKS_MAX {
            return;
        }
        let mut field = String::new();
        for step in &self.path {
            if field.len() >= FIELD_LETTERS_MAX {
                break;
            }
            match step {
                Step::Position(position) => field += &format!("[{position}]"),
                Step::Key(key) => match &self.tree.nodes[self.tree.resolve(*key)].shape {
                    // Without a copy of the name, which can be long.
                    Shape::Scalar(Scalar::Text(name)) => push_name(&mut field, name),
                    _ => push_name(&mut field, &self.name(*key).unwrap_or_default()),
                },
            }
        }
        if let Some(name) = name {
            push_name(&mut field, name);
        }
        self.remarks.push(Remark {
            line: self.tree.nodes[at].line,
            field,
            cause,
            message: message.to_owned(),
        });
    }
}

fn push_name(field: &mut String, name: &str) {
    if !field.is_empty() {
        field.push('.');
    }
    let free = FIELD_LETTERS_MAX.saturating_sub(field.len());
    field.extend(name.chars().take(free));
}
