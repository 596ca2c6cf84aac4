//! Builds a [`Tree`] from the events of the parser, within the limits.

use std::collections::BTreeMap;

use granit_parser::{Event, ScalarStyle, ScanError, Span, StructureStyle};

use crate::budget::{Budget, DEPTH_MAX, Size};
use crate::explain::{ignored_rest, syntax_error, too_deep};
use crate::report::{Error, Remark};
use crate::scalar::{Scalar, Scalars};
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
        let mut text = prepare(part);
        budget.next_document();
        let before = budget.clone();
        loop {
            let builder = Builder {
                part,
                text: &text,
                scalars,
                budget,
                tree: Self::default(),
                open: Vec::new(),
                anchors: BTreeMap::new(),
            };
            let error = match builder.run()? {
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
    text: &'a str,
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

impl Builder<'_> {
    /// The inner error is one of syntax.
    fn run(mut self) -> Result<Result<Tree, ScanError>, Error> {
        let mut rest = None;
        for parsed in parser(self.text) {
            let is_complete = self.open.is_empty() && !self.tree.nodes.is_empty();
            match parsed {
                Ok((event, span)) if is_complete && event.is_node() => {
                    // `...` or `---` without content gives a null that has no text.
                    rest =
                        (!span.is_empty() || event.scalar().is_none()).then(|| span.start.line());
                }
                Ok((event, span)) => self.add(&event, span)?,
                // A scalar as the root is itself the mistake, such as a key without a space after its colon.
                Err(error)
                    if is_complete
                        && self.tree.nodes.len() > 1
                        && rephrase(self.text, &error).is_none() =>
                {
                    rest = Some(error.marker().line());
                }
                Err(error) => return Ok(Err(error)),
            }
            if rest.is_some() {
                break;
            }
        }
        let (mut tree, part) = (self.tree, self.part);
        tree.rest = rest.map(|line| in_file(part, ignored_rest(self.text, line.max(1))));
        if !part.is_json {
            tree.remarks.extend(line_remark(part));
        }
        let items = tree.nodes.first().and_then(|_| tree.child(0, "items"));
        if let Some(list) = items.map(|(_, value)| tree.resolve(value)) {
            tree.items = tree.children(list).collect();
        }
        Ok(Ok(tree))
    }

    fn add(&mut self, event: &Event<'_>, span: Span) -> Result<(), Error> {
        let line = self.part.line + span.start.line().max(1) - 1;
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
                self.check_scalar(text, *style, span, line);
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

    fn check_scalar(&mut self, text: &str, style: ScalarStyle, span: Span, line: usize) {
        let source = span.slice(self.text).unwrap_or(text);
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
