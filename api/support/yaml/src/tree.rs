//! The nodes of one document with their lines. Aliases are not expanded, so its memory is proportional to the text.

use crate::report::{Error, Remark};
use crate::scalar::Scalar;

/// A parsed document.
#[derive(Debug, Default)]
pub struct Tree {
    /// In the order of the text, so the root is first. Keys and values of a mapping alternate.
    pub(crate) nodes: Vec<Node>,
    /// Remarks about the text; each message once.
    pub(crate) remarks: Vec<Remark>,
    /// The nodes of the items of the root's field `items`.
    pub(crate) items: Vec<usize>,
    /// Text after the end of the document. kubectl would drop it without a message.
    pub rest: Option<Error>,
}

#[derive(Debug)]
pub(crate) struct Node {
    /// Line in the file.
    pub(crate) line: usize,
    pub(crate) shape: Shape,
}

#[derive(Debug)]
pub(crate) enum Shape {
    Scalar(Scalar),
    /// With the position after its last node.
    List(usize),
    /// With the position after its last node.
    Mapping(usize),
    /// With the position of the anchored node.
    Alias(usize),
}

impl Tree {
    /// The line of the document's first node. `None` if it has none.
    pub fn line(&self) -> Option<usize> {
        Some(self.nodes.first()?.line)
    }

    /// The first line of an item of the field `items`, which a List of Kubernetes has.
    pub fn line_of_item(&self, position: usize) -> Option<usize> {
        Some(self.nodes[*self.items.get(position)?].line)
    }

    /// The line of a field such as `spec.rules[0]` or `metadata.labels[app]`, or of its closest parent that exists. In a document with
    /// `items`, the path begins at the item that contains the line `near`. `None` if not even the first name exists.
    ///
    /// Cost: O(log items + the siblings of each step).
    pub fn line_of_field(&self, near: usize, path: &str) -> Option<usize> {
        self.nodes.first()?;
        let count = self
            .items
            .partition_point(|item| self.nodes[*item].line <= near);
        let mut at = self.items[..count].last().copied().unwrap_or(0);
        let mut line = None;
        for step in steps(path) {
            let Some((named_at, child)) = self.child(at, step) else {
                break;
            };
            (line, at) = (Some(self.nodes[named_at].line), child);
        }
        line
    }

    /// The key and the value of a field, or twice an item of a list.
    pub(crate) fn child(&self, parent: usize, step: &str) -> Option<(usize, usize)> {
        let parent = self.resolve(parent);
        if let Shape::List(_) = self.nodes[parent].shape {
            let item = self.children(parent).nth(step.parse().ok()?)?;
            return Some((item, item));
        }
        let is_named = |key: usize| matches!(&self.nodes[key].shape, Shape::Scalar(Scalar::Text(name)) if **name == *step);
        self.entries(parent)
            .filter(|(key, _)| is_named(*key))
            .last()
    }

    /// The anchored node of an alias, otherwise the node itself.
    pub(crate) fn resolve(&self, at: usize) -> usize {
        match self.nodes[at].shape {
            Shape::Alias(anchored) => anchored,
            _ => at,
        }
    }

    pub(crate) fn children(&self, parent: usize) -> impl Iterator<Item = usize> {
        let end = self.after(parent);
        let inside = move |at: usize| (at < end).then_some(at);
        std::iter::successors(inside(parent + 1), move |at| inside(self.after(*at)))
    }

    /// The keys and values of a mapping.
    pub(crate) fn entries(&self, mapping: usize) -> impl Iterator<Item = (usize, usize)> {
        let mut children = self.children(mapping);
        std::iter::from_fn(move || Some((children.next()?, children.next()?)))
    }

    fn after(&self, at: usize) -> usize {
        match self.nodes[at].shape {
            Shape::List(end) | Shape::Mapping(end) => end,
            _ => at + 1,
        }
    }
}

/// The names and positions in a path. A name in brackets can contain dots.
fn steps(path: &str) -> impl Iterator<Item = &str> {
    let parts = path.split_inclusive(['[', ']']);
    let steps = parts.flat_map(|part| {
        let is_in_brackets = part.ends_with(']');
        let part = part.trim_end_matches(['[', ']']);
        part.split(move |letter| letter == '.' && !is_in_brackets)
    });
    steps.filter(|step| !step.is_empty())
}
