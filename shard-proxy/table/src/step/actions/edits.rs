//! The changes of headers that actions make. Those of a response are expanded while the request is still there.

use std::sync::Arc;

use api::expression::Groups;
use api::template::{Part, Template};
use api_snapshot::config::{HeaderChanges, HeaderReplacement};
use http::HeaderName;

use super::condition::compile_groups;
use crate::filter::{HeaderOps, header_name};
use crate::invalid::InvalidValue;
use crate::message::Cause;
use crate::message::headers::is_framing;
use crate::step::head::ResponseHead;
use crate::step::variables::{Values, Work, header_templates, header_value, template};

#[derive(Debug)]
pub(super) struct HeaderTemplates {
    set: Box<[(HeaderName, Template)]>,
    add: Box<[(HeaderName, Template)]>,
    remove: Box<[HeaderName]>,
}

#[derive(Debug)]
pub(super) struct Replacement {
    name: HeaderName,
    pattern: Arc<Groups>,
    value: Template,
}

#[derive(Debug)]
pub(in crate::step) enum ResponseEdit {
    Always(HeaderOps),
    OnSuccess(HeaderOps),
    Replace(HeaderName, Arc<Groups>, Vec<Piece>),
}

/// A part of a new line.
#[derive(Debug)]
pub(in crate::step) enum Piece {
    Known(Vec<u8>),
    Group(usize),
}

impl HeaderTemplates {
    pub(super) fn compile(spec: HeaderChanges) -> Result<Self, InvalidValue> {
        Ok(Self {
            set: header_templates(spec.set)?,
            add: header_templates(spec.add)?,
            remove: spec
                .remove
                .into_iter()
                .map(header_name)
                .collect::<Result<_, _>>()?,
        })
    }

    /// As in nginx, no header gets an empty value. `None` without changes.
    pub(super) fn expand(
        &self,
        values: Values<'_>,
        work: &mut Work,
    ) -> Result<Option<HeaderOps>, Cause> {
        if self.set.is_empty() && self.add.is_empty() && self.remove.is_empty() {
            return Ok(None);
        }
        let mut expand = |lines: &[(HeaderName, Template)]| {
            let lines = lines
                .iter()
                .map(|(name, value)| Ok((name.clone(), values.header_value(value, work)?)));
            lines.collect::<Result<Vec<_>, Cause>>()
        };
        let (mut set, mut add) = (expand(&self.set)?, expand(&self.add)?);
        add.retain(|(_, value)| !value.is_empty());
        let emptied = set
            .extract_if(.., |(_, value)| value.is_empty())
            .map(|(name, _)| name);
        let remove = emptied.chain(self.remove.iter().cloned()).collect();
        Ok(Some(HeaderOps {
            set: set.into(),
            add: add.into(),
            remove,
        }))
    }
}

impl Replacement {
    pub(super) fn compile(spec: HeaderReplacement) -> Result<Self, InvalidValue> {
        Ok(Self {
            name: header_name(spec.name)?,
            pattern: compile_groups(&spec.pattern)?,
            value: template(&spec.value)?,
        })
    }

    pub(super) fn expand(
        &self,
        values: Values<'_>,
        work: &mut Work,
    ) -> Result<ResponseEdit, Cause> {
        let pieces = self.value.0.iter().map(|part| match part {
            Part::Group(number) => Ok(Piece::Group(number - 1)),
            _ => values
                .expand(std::slice::from_ref(part), work)
                .map(Piece::Known),
        });
        let pieces = pieces.collect::<Result<_, _>>()?;
        Ok(ResponseEdit::Replace(
            self.name.clone(),
            Arc::clone(&self.pattern),
            pieces,
        ))
    }
}

impl ResponseEdit {
    pub(in crate::step) fn apply_all(edits: &[Self], head: &mut ResponseHead<'_>) {
        let mut work = Work::new();
        for edit in edits {
            match edit {
                Self::Always(changes) => head.change(changes),
                // Source: `add_header` of nginx.
                Self::OnSuccess(changes)
                    if matches!(
                        head.status.as_u16(),
                        200 | 201 | 204 | 206 | 301..=304 | 307 | 308
                    ) =>
                {
                    head.change(changes);
                }
                Self::Replace(name, pattern, pieces) if !is_framing(name) => {
                    replace(head, name, pattern, pieces, &mut work);
                }
                Self::OnSuccess(_) | Self::Replace(..) => {}
            }
        }
    }
}

/// A line that is too long to be searched stays as it is.
fn replace(
    head: &mut ResponseHead<'_>,
    name: &HeaderName,
    pattern: &Groups,
    pieces: &[Piece],
    work: &mut Work,
) {
    let mut replaced = |line: &[u8]| {
        work.spend(pattern.steps(line) + pieces.len() * line.len())
            .ok()?;
        let groups = pattern.find(line)?;
        let parts = pieces.iter().map(|piece| match piece {
            Piece::Known(text) => &text[..],
            Piece::Group(at) => groups.get(*at).copied().unwrap_or_default(),
        });
        header_value(&Vec::from_iter(parts).concat()).ok()
    };
    let lines = Vec::from_iter(
        head.values(name)
            .map(|line| replaced(line.as_bytes()).unwrap_or_else(|| line.to_owned())),
    );
    head.remove(name);
    for line in lines {
        head.append(name.clone(), line);
    }
}
