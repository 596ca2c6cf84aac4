//! The Secrets that Ingresses use from other namespaces. [pure]
//!
//! A listed Secret is open to all namespaces, and each tenant can write an annotation that names
//! one. So the survey lists none that ingress-nginx refuses, and none without a decision.

use std::collections::{BTreeMap, BTreeSet};

use api::ingress::ANNOTATION_PREFIX;
use operator_objects::Document;

use super::Decisions;
use super::classes::Class;
use crate::objects::plain;

/// Its default is `false` since ingress-nginx 1.12.
const KEY: &str = "allow-cross-namespace-resources";

/// Each text is NAMESPACE/NAME.
#[derive(Default)]
pub(super) struct SharedSecrets {
    pub(super) passwords: BTreeSet<String>,
    pub(super) client_authorities: BTreeSet<String>,
}

impl SharedSecrets {
    pub(super) fn add(
        &mut self,
        class: &Class<'_>,
        config_map: Option<&Document>,
        decisions: &mut Decisions,
    ) {
        let setting = config_map.and_then(|map| map.object["data"].get(KEY));
        let is_allowed = match setting {
            Some(value) => crate::nginx::is_true(&plain(value)),
            None => class.controller.is_at_least(12) != Some(true),
        };
        for (annotation, value, listed) in [
            ("auth-secret", "passwordSecrets", &mut self.passwords),
            (
                "auth-tls-secret",
                "clientAuthorities",
                &mut self.client_authorities,
            ),
        ] {
            let mut users = BTreeMap::new();
            for ingress in &class.ingresses {
                if let Some(secret) = of_other_namespace(ingress, annotation) {
                    users.entry(secret).or_insert_with(|| ingress.key());
                }
            }
            for (secret, ingress) in users {
                let effect = if is_allowed {
                    listed.insert(secret.to_owned());
                    format!(
                        "so ingress.{value} opens it to all namespaces; remove it there if it has a private key, or if that use is not intended"
                    )
                } else {
                    format!(
                        "which ingress-nginx refuses without {KEY}, and so does Shardway; copy the Secret, or list it in ingress.{value}"
                    )
                };
                decisions.ask(format!("{ingress}: {annotation}: it uses the Secret {secret} of another namespace, {effect}"));
            }
        }
    }
}

fn of_other_namespace<'a>(ingress: &'a Document, annotation: &str) -> Option<&'a str> {
    let annotations = &ingress.object["metadata"]["annotations"];
    let text = annotations[format!("{ANNOTATION_PREFIX}{annotation}")]
        .as_str()?
        .trim();
    let (namespace, _) = text.split_once('/')?;
    (!namespace.is_empty() && namespace != ingress.namespace).then_some(text)
}
