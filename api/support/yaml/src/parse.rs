//! Builds a [`Tree`] from the events of the parser, within the limits.

use std::collections::BTreeMap;

use granit_parser::{Event, ScalarStyle, ScanError, StructureStyle};

use crate::budget::{Budget, DEPTH_MAX, Size};
use crate::explain::{ignored_rest, syntax_error, too_deep};
use crate::report::{Error, Remark};
use crate::scalar::{Scalar, Scalars};
use crate::shortcut;
use crate::split::Part;
use crate::syntax::{line_remark, parser, prepare, rephrase, scalar_remark};
use crate::tree::{Node, Shape, Tree};

/// Memory of a value without its content, and of the first block of a mapping's entries, bytes.
const VALUE_BYTES: usize = 32;
const MAPPING_BYTES: usize = 640;

impl Tree {
    /// Parses a document. Cost: O(its text).
    ///
    /// # Errors
    /// A syntax error, or a limit that the document or the file exceeds.
    pub fn parse(part: &Part<'_>, scalars: Scalars, budget: &mut Budget) -> Result<Self, Error> {
        budget.next_document();
        if let Some(events) = shortcut::events(part.text) {
            let mut builder = Builder::new(part, scalars, budget);
            builder.tree.nodes.reserve(events.len());
            for (event, line) in &events {
                builder.add(event, *line, None)?;
            }
            return Ok(builder.finish());
        }
        let mut text = prepare(part);
        let before = budget.clone();
        loop {
            let error = match Builder::new(part, scalars, budget).run(&text)? {
                Ok(tree) => return Ok(tree),
                Err(error) => error,
            };
            match rephrase(&text, &error) {
                Some(other) if budget.rewind(&before, text.len()) => text = other.into(),
                _ => return Err(in_file(part, syntax_error(&text, &error))),
            }
        }
    }
}

fn in_file(part: &Part<'_>, error: Error) -> Error {
    Error {
        line: part.line + error.line - 1,
        ..error
    }
}

struct Builder<'a> {
    part: &'a Part<'a>,
    scalars: Scalars,
    budget: &'a mut Budget,
    tree: Tree,
    /// The mappings and lists that have not ended yet.
    open: Vec<Extent>,
    /// The complete nodes with an anchor, by the parser's id.
    anchors: BTreeMap<usize, Extent>,
}

/// A node with all nodes below it, as if its aliases were expanded.
#[derive(Clone, Copy)]
struct Extent {
    at: usize,
    /// 0 without an anchor.
    anchor: usize,
    size: Size,
    levels: usize,
    has_brackets: bool,
}

impl<'a> Builder<'a> {
    fn new(part: &'a Part<'a>, scalars: Scalars, budget: &'a mut Budget) -> Self {
        Self {
            part,
            scalars,
            budget,
            tree: Tree::default(),
            open: Vec::new(),
            anchors: BTreeMap::new(),
        }
    }

    /// The inner error is one of syntax.
    fn run(mut self, text: &str) -> Result<Result<Tree, ScanError>, Error> {
        let mut rest = None;
        for parsed in parser(text) {
            let is_complete = self.open.is_empty() && !self.tree.nodes.is_empty();
            match parsed {
                Ok((event, span)) if is_complete && event.is_node() => {
                    // `...` or `---` without content gives a null that has no text.
                    rest =
                        (!span.is_empty() || event.scalar().is_none()).then(|| span.start.line());
                }
                Ok((event, span)) => self.add(&event, span.start.line(), span.slice(text))?,
                // A scalar as the root is itself the mistake, such as a key without a space after its colon.
                Err(error)
                    if is_complete
                        && self.tree.nodes.len() > 1
                        && rephrase(text, &error).is_none() =>
                {
                    rest = Some(error.marker().line());
                }
                Err(error) => return Ok(Err(error)),
            }
            if rest.is_some() {
                break;
            }
        }
        self.tree.rest = rest.map(|line| in_file(self.part, ignored_rest(text, line.max(1))));
        Ok(Ok(self.finish()))
    }

    fn finish(self) -> Tree {
        let (mut tree, part) = (self.tree, self.part);
        if !part.is_json {
            tree.remarks.extend(line_remark(part));
        }
        let items = tree.nodes.first().and_then(|_| tree.child(0, "items"));
        if let Some(list) = items.map(|(_, value)| tree.resolve(value)) {
            tree.items = tree.children(list).collect();
        }
        tree
    }

    /// `line` counts from the start of the document. `source` is a scalar as it is written, if it can
    /// have escapes.
    fn add(&mut self, event: &Event<'_>, line: usize, source: Option<&str>) -> Result<(), Error> {
        let line = self.part.line + line.max(1) - 1;
        let mut extent = Extent {
            at: self.tree.nodes.len(),
            anchor: event.anchor_id().unwrap_or_default(),
            size: Size {
                nodes: 1,
                bytes: VALUE_BYTES,
            },
            levels: 0,
            has_brackets: false,
        };
        let shape = match event {
            Event::Scalar(text, style, _, tag) => {
                self.check_scalar(text, *style, source.unwrap_or(text), line);
                extent.size.bytes += text.len();
                let is_plain = *style == ScalarStyle::Plain;
                Shape::Scalar(Scalar::new(text, is_plain, tag.as_deref(), self.scalars))
            }
            Event::Alias(id) => {
                let Some(anchored) = self.anchors.get(id) else {
                    let message = "an alias is inside its own anchor; remove it";
                    return Err(Error::new(line, message));
                };
                self.budget.add_alias(anchored.size, line)?;
                (extent.anchor, extent.size, extent.levels) = (0, anchored.size, anchored.levels);
                Shape::Alias(anchored.at)
            }
            Event::SequenceStart(style, ..) | Event::MappingStart(style, ..) => {
                extent.levels = 1;
                extent.has_brackets = *style == StructureStyle::Flow;
                if let Event::SequenceStart(..) = event {
                    Shape::List(0)
                } else {
                    extent.size.bytes += MAPPING_BYTES;
                    Shape::Mapping(0)
                }
            }
            Event::SequenceEnd | Event::MappingEnd => {
                self.close();
                return Ok(());
            }
            _ => return Ok(()),
        };
        if !matches!(shape, Shape::Alias(_)) {
            self.budget.add(extent.size, line)?;
        }
        if self.open.len() + extent.levels > DEPTH_MAX {
            return Err(Error::new(line, too_deep()));
        }
        match shape {
            Shape::List(_) | Shape::Mapping(_) => self.open.push(extent),
            _ => self.complete(extent),
        }
        self.tree.nodes.push(Node { line, shape });
        Ok(())
    }

    fn check_scalar(&mut self, text: &str, style: ScalarStyle, source: &str, line: usize) {
        // JSON has its own rules for escapes.
        let style = match self.part.is_json {
            true => ScalarStyle::SingleQuoted,
            false => style,
        };
        let is_in_brackets = self.open.last().is_some_and(|parent| parent.has_brackets);
        let remarks = &mut self.tree.remarks;
        if let Some(message) = scalar_remark(text, source, style, is_in_brackets)
            && remarks.iter().all(|remark| remark.message != message)
        {
            remarks.push(Remark::about_text(line, message));
        }
    }

    fn close(&mut self) {
        let Some(extent) = self.open.pop() else {
            return;
        };
        let count = self.tree.nodes.len();
        if let Shape::List(end) | Shape::Mapping(end) = &mut self.tree.nodes[extent.at].shape {
            *end = count;
        }
        self.complete(extent);
    }

    fn complete(&mut self, extent: Extent) {
        if extent.anchor != 0 {
            self.anchors.insert(extent.anchor, extent);
        }
        if let Some(parent) = self.open.last_mut() {
            parent.size.add(extent.size);
            parent.levels = parent.levels.max(extent.levels + 1);
        }
    }
}
