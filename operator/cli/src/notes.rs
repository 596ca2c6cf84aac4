//! Finds objects that Shardway does not serve because of their class or parent. The API defines no status for them.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use operator_objects::Document;
use serde_json::Value;

use crate::objects::{list, parent_key, text};

/// A reference to a GatewayClass, Gateway or ListenerSet that no document defines.
pub(crate) struct MissingParent<'a> {
    pub(crate) child: ObjectKey,
    pub(crate) parent: ObjectKey,
    pub(crate) reference: &'a Value,
}

/// One line for each missing parent, and for each class of another controller.
pub(crate) fn notes(documents: &[Document]) -> Vec<String> {
    let missing =
        missing_parents(documents)
            .into_iter()
            .map(
                |MissingParent { child, parent, .. }| match Kind::of(&parent) {
                    Some(Kind::GatewayClass) => {
                        format!("{child}: {parent} does not exist, so no controller serves it")
                    }
                    _ => format!("{child}: parent {parent} does not exist"),
                },
            );
    let foreign = foreign_classes(documents).map(|(class, message)| format!("{class}: {message}"));
    Vec::from_iter(BTreeSet::from_iter(missing.chain(foreign)))
}

/// The classes of other controllers, each with the fix.
pub(crate) fn foreign_classes(documents: &[Document]) -> impl Iterator<Item = (ObjectKey, String)> {
    let ours = api::CONTROLLER_NAME;
    let classes = documents
        .iter()
        .filter(|document| Kind::GatewayClass.is(&document.group, &document.kind));
    classes.filter_map(move |class| {
        let other = class.object["spec"]["controllerName"].as_str()?;
        let fix = format!("set controllerName: {ours}");
        let message = format!("belongs to {other}, so Shardway ignores its Gateways; {fix}");
        (other != ours).then(|| (class.key(), message))
    })
}

pub(crate) fn missing_parents(documents: &[Document]) -> Vec<MissingParent<'_>> {
    let keys: BTreeSet<ObjectKey> = documents.iter().map(Document::key).collect();
    let all = documents.iter().flat_map(|document| {
        parents(document)
            .into_iter()
            .map(|(parent, reference)| MissingParent {
                child: document.key(),
                parent,
                reference,
            })
    });
    all.filter(|missing| !missing.parent.name.is_empty() && !keys.contains(&missing.parent))
        .collect()
}

fn parents(document: &Document) -> Vec<(ObjectKey, &Value)> {
    let spec = &document.object["spec"];
    match Kind::named(&document.group, &document.kind) {
        Some(Kind::Gateway) => {
            let class = &spec["gatewayClassName"];
            vec![(Kind::GatewayClass.object("", &text(class)), class)]
        }
        Some(_) => list(&spec["parentRefs"])
            .chain(spec.get("parentRef"))
            .filter_map(|reference| Some((parent_key(reference, &document.namespace)?, reference)))
            .collect(),
        None => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_classes_and_parents_are_reported() {
        let gateway = "apiVersion: gateway.networking.k8s.io/v1";
        let text = format!(
            "{gateway}\nkind: GatewayClass\nmetadata: {{name: ours}}\nspec: {{controllerName: x.y/z}}\n---\n\
             {gateway}\nkind: Gateway\nmetadata: {{name: web, namespace: a}}\nspec: {{gatewayClassName: ours}}\n---\n\
             {gateway}\nkind: Gateway\nmetadata: {{name: lost, namespace: a}}\nspec: {{gatewayClassName: our}}\n---\n\
             {gateway}\nkind: HTTPRoute\nmetadata: {{name: r, namespace: b}}\n\
             spec: {{parentRefs: [{{name: web, namespace: a}}, {{name: web}}, {{kind: Service, group: '', name: s}}]}}\n"
        );
        let parsed = operator_objects::manifest::parse(&text);
        let documents: Vec<Document> = parsed.into_iter().filter_map(Result::ok).collect();
        assert_eq!(documents.len(), 4);
        assert_eq!(
            notes(&documents),
            [
                "Gateway a/lost: GatewayClass our does not exist, so no controller serves it",
                "GatewayClass ours: belongs to x.y/z, so Shardway ignores its Gateways; set controllerName: shardway.dev/gateway-controller",
                "HTTPRoute b/r: parent Gateway b/web does not exist",
            ]
        );
    }
}
