//! The spec of one policy. A converter takes its fields out, so those that remain have no translation.

use std::collections::BTreeSet;

use api::{GATEWAY_GROUP, Kind};
use operator_ingress::{Generated, Verdict, document, prune};
use operator_objects::Document;
use operator_objects::spec::Object;
use serde_json::{Value, json};

/// The verdict for the fields that remain at or below a path without indexes. The first entry that fits decides, and `""` fits all.
pub(crate) type Remainder = (&'static str, Verdict, &'static str);

/// A finding without its object.
pub(crate) struct Remark {
    pub(crate) field: String,
    pub(crate) verdict: Verdict,
    pub(crate) message: String,
}

/// A field of one of our policies.
pub(crate) struct Field {
    /// The path from which it comes.
    pub(crate) source: &'static str,
    pub(crate) kind: Kind,
    pub(crate) name: &'static str,
    pub(crate) value: Value,
}

impl Field {
    /// Whether requests could pass without it that it would refuse. Lists of addresses depend on the client IP.
    pub(crate) fn restricts(&self) -> bool {
        match self.kind {
            Kind::SecurityPolicy => self.name != "cors",
            _ => ["rateLimits", "clientIP", "proxyProtocol"].contains(&self.name),
        }
    }
}

#[derive(Default)]
pub(crate) struct Spec {
    /// Precedes the paths of an item of a list.
    prefix: String,
    rest: Value,
    /// The paths that have remained in the items of lists.
    unread: Vec<String>,
    pub(crate) remarks: Vec<Remark>,
    pub(crate) fields: Vec<Field>,
    /// ConfigMaps and XBackends that the fields name.
    pub(crate) objects: Vec<Document>,
}

impl Spec {
    pub(crate) fn new(rest: Value) -> Self {
        Self {
            rest,
            ..Self::default()
        }
    }

    /// The value at a path with dots, or null.
    pub(crate) fn peek(&self, path: &str) -> &Value {
        path.split('.').fold(&self.rest, |value, name| &value[name])
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        !self.peek(path).is_null()
    }

    /// Removes the value at a path. Null if there is none.
    pub(crate) fn take(&mut self, path: &str) -> Value {
        remove(&mut self.rest, path).unwrap_or_default()
    }

    /// Removes a text. A value of another type remains.
    pub(crate) fn text(&mut self, path: &str) -> Option<String> {
        let text = self.peek(path).as_str()?.to_owned();
        self.take(path);
        Some(text)
    }

    /// Removes a boolean. A value of another type remains.
    pub(crate) fn flag(&mut self, path: &str) -> Option<bool> {
        let flag = self.peek(path).as_bool()?;
        self.take(path);
        Some(flag)
    }

    /// Removes a list of texts. A value of another type remains.
    pub(crate) fn texts(&mut self, path: &str) -> Vec<String> {
        let texts = serde_json::from_value(self.peek(path).clone());
        texts.inspect(|_| drop(self.take(path))).unwrap_or_default()
    }

    /// Removes a list, and converts each item. A single object counts as a list.
    pub(crate) fn each<T>(
        &mut self,
        path: &str,
        mut convert: impl FnMut(&mut Self) -> T,
    ) -> Vec<T> {
        let items = match self.take(path) {
            Value::Null => Vec::new(),
            Value::Array(items) => {
                let items = items.into_iter().enumerate();
                items.map(|(at, item)| (format!("[{at}]"), item)).collect()
            }
            single => vec![(String::new(), single)],
        };
        let convert = |(index, rest): (String, Value)| {
            let mut item = Self {
                prefix: format!("{}{path}{index}.", self.prefix),
                ..Self::new(rest)
            };
            let converted = convert(&mut item);
            self.unread.append(&mut item.remaining_paths());
            self.remarks.append(&mut item.remarks);
            self.objects.append(&mut item.objects);
            converted
        };
        items.into_iter().map(convert).collect()
    }

    pub(crate) fn remark(&mut self, path: &str, verdict: Verdict, message: &str) {
        self.remarks.push(Remark {
            field: format!("{}{path}", self.prefix)
                .trim_end_matches('.')
                .to_owned(),
            verdict,
            message: message.to_owned(),
        });
    }

    /// Adds a field, unless it has no content.
    pub(crate) fn put(
        &mut self,
        source: &'static str,
        kind: Kind,
        name: &'static str,
        mut value: Value,
    ) {
        if prune(&mut value) {
            self.fields.push(Field {
                source,
                kind,
                name,
                value,
            });
        }
    }

    /// Adds a field whose defaults have an effect.
    pub(crate) fn put_also_if_empty(
        &mut self,
        source: &'static str,
        kind: Kind,
        name: &'static str,
        mut value: Value,
    ) {
        prune(&mut value);
        self.fields.push(Field {
            source,
            kind,
            name,
            value,
        });
    }

    pub(crate) fn report_remainder(&mut self, table: &[Remainder]) {
        let mut reported = BTreeSet::new();
        for path in self.remaining_paths() {
            let names = Vec::from_iter(path.split('.'));
            let fits = |start: &str| {
                let bare = names.iter().filter_map(|name| name.split('[').next());
                start.is_empty() || bare.take(start.split('.').count()).eq(start.split('.'))
            };
            let Some((start, verdict, message)) = table.iter().find(|(start, ..)| fits(start))
            else {
                continue;
            };
            let field = match start.is_empty() {
                true => path.clone(),
                false => names[..start.split('.').count()].join("."),
            };
            if reported.insert(field.clone()) {
                self.remark(&field, *verdict, message);
            }
        }
    }

    /// Keeps the fields that the operator accepts.
    pub(crate) fn drop_invalid_fields(&mut self) {
        for field in std::mem::take(&mut self.fields) {
            match validate(&field) {
                Ok(()) => self.fields.push(field),
                Err(error) if field.restricts() => {
                    self.remark(field.source, Verdict::Refused, &error);
                }
                Err(error) => self.remark(field.source, Verdict::Omitted, &error),
            }
        }
    }

    /// Gives up the fields that have remained, and returns whether there were any.
    pub(crate) fn discard_remainder(&mut self) -> bool {
        let has_any = !self.remaining_paths().is_empty();
        self.rest = Value::Null;
        has_any
    }

    fn remaining_paths(&mut self) -> Vec<String> {
        let mut paths = std::mem::take(&mut self.unread);
        // An item that a converter has emptied is no setting like `http3: {}`.
        if self.rest != json!({}) {
            collect_paths(self.prefix.trim_end_matches('.'), &self.rest, &mut paths);
        }
        paths
    }
}

/// Also removes the objects that become empty.
fn remove(value: &mut Value, path: &str) -> Option<Value> {
    let fields = value.as_object_mut()?;
    let Some((first, rest)) = path.split_once('.') else {
        return fields.remove(path);
    };
    let removed = remove(fields.get_mut(first)?, rest)?;
    if fields.get(first) == Some(&json!({})) {
        fields.remove(first);
    }
    Some(removed)
}

/// Leaves out the values that an API server adds as defaults.
fn collect_paths(path: &str, value: &Value, paths: &mut Vec<String>) {
    match value {
        Value::Null | Value::Bool(false) => {}
        Value::String(text) if text.is_empty() => {}
        Value::Array(items) if items.is_empty() => {}
        Value::Object(fields) if !fields.is_empty() => {
            for (name, field) in fields {
                collect_paths(
                    format!("{path}.{name}").trim_start_matches('.'),
                    field,
                    paths,
                );
            }
        }
        _ => paths.push(path.to_owned()),
    }
}

/// Uses a name and a target of its own, because those of the policy can be placeholders of Flux or Kustomize.
fn validate(field: &Field) -> Result<(), String> {
    let (group, kind) = match field.kind {
        Kind::BackendPolicy => ("", "Service"),
        _ => (GATEWAY_GROUP, "Gateway"),
    };
    let key = field.kind.object("default", "policy");
    let spec = json!({"targetRefs": [{"group": group, "kind": kind, "name": "target"}], field.name: field.value});
    let document = document(&key, "v1alpha1", json!({"spec": spec}));
    match (Generated {
        ingress: key,
        document,
    })
    .decode()?
    {
        // It would be served without this field.
        Object::ClientPolicy(policy) => policy
            .mistakes
            .first()
            .map_or(Ok(()), |mistake| Err(mistake.to_string())),
        _ => Ok(()),
    }
}
