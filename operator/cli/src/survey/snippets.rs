//! Snippets that ingress-nginx refuses by a default of its version. [pure]
//!
//! The conversion knows only the ConfigMap, not the version. So it applies such a snippet, and
//! serves an Ingress that is not served today.

use api::ingress::ANNOTATION_PREFIX;
use operator_objects::Document;

use super::Decisions;
use super::classes::Class;
use crate::objects::plain;

pub(super) fn examine(class: &Class<'_>, config_map: Option<&Document>, decisions: &mut Decisions) {
    let setting = |key: &str| config_map?.object["data"].get(key).map(plain);
    let may_be_at_least = |minor| class.controller.is_at_least(minor) != Some(false);
    let accepts_risk = setting("annotations-risk-level")
        .is_some_and(|level| level.eq_ignore_ascii_case("critical"));
    let refusal = match setting("allow-snippet-annotations") {
        None if may_be_at_least(9) => "1.9 refuses them without allow-snippet-annotations",
        Some(text) if crate::nginx::is_true(&text) && !accepts_risk && may_be_at_least(12) => {
            "1.12 refuses them without annotations-risk-level: Critical"
        }
        _ => return,
    };
    let mut users = class
        .ingresses
        .iter()
        .filter(|ingress| has_snippet(ingress));
    if let Some(first) = users.next() {
        decisions.ask(format!(
            "Ingresses with snippets: {}, such as {}. ingress-nginx since {refusal}, but Shardway applies them; check that they are meant to be served, or set allow-snippet-annotations to \"false\"",
            1 + users.count(),
            first.key()
        ));
    }
}

fn has_snippet(ingress: &Document) -> bool {
    let annotations = ingress.object["metadata"]["annotations"].as_object();
    let mut keys = annotations.into_iter().flat_map(|map| map.keys());
    keys.any(|key| key.starts_with(ANNOTATION_PREFIX) && key.ends_with("-snippet"))
}
