//! Turns the text of a file into documents.

use operator_objects::endpoints;
use operator_objects::manifest::{Budget, Manifest};

/// The objects that a cluster would have after `kubectl apply` of a text.
pub(crate) fn parse(text: &str, budget: &mut Budget) -> Manifest {
    let mut manifest = Manifest::read(text, budget);
    manifest.documents = endpoints::mirror(manifest.documents);
    manifest
}
