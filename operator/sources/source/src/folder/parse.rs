//! Turns the text of a file into documents.

use operator_objects::manifest::{Budget, Manifest};
use operator_objects::{Document, endpoints};

/// The objects that a cluster would have after `kubectl apply` of a text.
pub(crate) fn parse(text: &str, budget: &mut Budget) -> Manifest {
    parse_with(text, budget, &mut |_| {})
}

/// As [`parse`], with the visitor of [`Manifest::read_with`].
pub(super) fn parse_with(
    text: &str,
    budget: &mut Budget,
    visit: &mut dyn FnMut(&mut Document),
) -> Manifest {
    let mut manifest = Manifest::read_with(text, budget, visit);
    manifest.documents = endpoints::mirror(manifest.documents);
    manifest
}
