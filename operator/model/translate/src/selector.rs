//! Checks from which namespaces routes can attach to a listener.

use operator_index::Index;
use operator_objects::spec::AllowedNamespaces;

/// Whether routes from `namespace` can attach to a listener of a Gateway in namespace `own`.
pub(crate) fn allows_namespace(
    allowed: &AllowedNamespaces,
    own: &str,
    namespace: &str,
    view: &Index,
) -> bool {
    match allowed {
        AllowedNamespaces::All => true,
        AllowedNamespaces::Same => own == namespace,
        AllowedNamespaces::None => false,
        AllowedNamespaces::Selector(selector) => view.selects_namespace(selector, namespace),
    }
}
