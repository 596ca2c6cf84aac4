//! Ingress and IngressClass.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::meta::Meta;

/// An Ingress. `operator-ingress` gives its fields their meaning.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ingress {
    /// Metadata.
    pub meta: Meta,
    /// See [`Ingress::class_of`].
    pub class: Option<String>,
    /// The hosts of its rules. The empty name stands for rules without a host, and for an Ingress without rules.
    pub hosts: BTreeSet<String>,
    /// See [`Ingress::content_of`]. As a [`Value`], it would need twenty times as much memory.
    pub content: Box<str>,
}

/// An IngressClass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IngressClass {
    /// Metadata.
    pub meta: Meta,
    /// `spec.controller`.
    pub controller: String,
    /// Whether it is the class of Ingresses that name none.
    pub is_default: bool,
}

impl Ingress {
    /// The class in a manifest. As in ingress-nginx, the field precedes the old annotation.
    pub fn class_of(object: &Value) -> Option<&str> {
        let annotation = &object["metadata"]["annotations"]["kubernetes.io/ingress.class"];
        let places = [&object["spec"]["ingressClassName"], annotation];
        let mut classes = places.into_iter().filter_map(Value::as_str);
        classes.find(|class| !class.is_empty())
    }

    /// Whether the key of an annotation names a restriction of access, with any prefix.
    pub fn restricts_access(key: &str) -> bool {
        let name = key.rsplit('/').next().unwrap_or_default();
        name.ends_with("list-source-range")
            || [
                "auth-type",
                "auth-url",
                "auth-tls-secret",
                "server-snippet",
                "configuration-snippet",
            ]
            .contains(&name)
    }

    /// The JSON of the parts of a manifest that affect requests: the spec, and the annotations for the controller.
    pub fn content_of(object: &Value) -> String {
        let starts = [
            api::ingress::ANNOTATION_PREFIX,
            "ingress.kubernetes.io/",
            "kubernetes.io/ingress.class",
            api::POOL_GROUP,
        ];
        let all = object["metadata"]["annotations"]
            .as_object()
            .into_iter()
            .flatten();
        let own = all.filter(|(name, _)| {
            Self::restricts_access(name) || starts.iter().any(|start| name.starts_with(start))
        });
        let annotations = Value::from_iter(own.map(|(name, value)| (name, value.clone())));
        json!({"metadata": {"annotations": annotations}, "spec": object["spec"]}).to_string()
    }
}
