//! What `helm uninstall` deletes together with a controller, and its Ingresses still need. [pure]
//!
//! The guide copies only the ConfigMap of the controller itself.

use operator_ingress::header_maps;
use operator_objects::Document;

use super::Decisions;
use super::classes::{Class, is_default_class};

pub(super) fn examine(
    class: &Class<'_>,
    config_map: Option<&Document>,
    documents: &[Document],
    decisions: &mut Decisions,
) {
    let controller = class.controller;
    let headers = config_map.map(header_maps).unwrap_or_default();
    for object in documents
        .iter()
        .filter(|object| controller.has_made(object))
    {
        let (key, workload) = (object.key(), controller.workload.key());
        let fix = if headers.contains(&key) {
            "has headers for all hosts; before that, copy it, and name the copy in the ConfigMap of the class"
        } else if is_default_class(object) {
            "gives new Ingresses their class; create it again after that, or they are not served"
        } else {
            continue;
        };
        decisions.ask(format!(
            "{key} is deleted together with {workload}, but {fix}"
        ));
    }
}
