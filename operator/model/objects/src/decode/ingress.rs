//! Ingress and IngressClass.

use std::collections::BTreeSet;

use api::{Problem, problem};
use k8s_openapi::api::networking::v1 as networking;
use serde_json::{Value, json};

use crate::manifest::Document;
use crate::spec::{Ingress, IngressClass, Meta, Object};
use crate::typed::{UnknownFields, read};

/// Paths of one Ingress. A rule without paths counts as one.
const INGRESS_PATHS_MAX: usize = 1024;
/// Bytes of its annotations, multiplied by its paths, each of which gets a copy of the settings.
const COPIED_BYTES_MAX: usize = 8 * 1024 * 1024;

pub(super) fn ingress(
    document: &Document,
    meta: Meta,
    unknown: UnknownFields,
) -> Result<Object, Problem> {
    let ingress: networking::Ingress = read(document, unknown)?;
    let rules = ingress.spec.and_then(|spec| spec.rules).unwrap_or_default();
    let paths: usize = rules
        .iter()
        .map(|rule| rule.http.as_ref().map_or(1, |http| http.paths.len().max(1)))
        .sum();
    let annotations = ingress.metadata.annotations.iter().flatten();
    let own = annotations.filter(|(name, _)| name.starts_with(api::ingress::ANNOTATION_PREFIX));
    let annotation_bytes: usize = own.map(|(name, value)| name.len() + value.len()).sum();
    let paths_max = INGRESS_PATHS_MAX.min(COPIED_BYTES_MAX / annotation_bytes.max(1));
    if paths > paths_max {
        return Err(problem!(
            "spec.rules",
            "has {paths} paths; with its annotations, the maximum is {paths_max}: split the Ingress"
        ));
    }
    let mut hosts =
        BTreeSet::from_iter(rules.into_iter().map(|rule| rule.host.unwrap_or_default()));
    if hosts.is_empty() {
        hosts.insert(String::new());
    }
    Ok(Object::Ingress(Ingress {
        meta,
        class: Ingress::class_of(&document.object).map(str::to_owned),
        hosts,
        content: Ingress::content_of(&document.object).into(),
    }))
}

/// The hosts and paths of an invalid Ingress. Of its annotations, only the effect on the syntax of paths remains.
///
/// Above the limit, it has one rule without paths for each host, if it restricts access. The conversion then refuses these hosts.
pub(super) fn readable_parts(document: &Document, meta: Meta) -> Ingress {
    fn items(list: &Value) -> &[Value] {
        list.as_array().map(Vec::as_slice).unwrap_or_default()
    }
    let annotations = &document.object["metadata"]["annotations"];
    let host_of = |rule: &Value| rule["host"].as_str().unwrap_or_default().to_owned();
    let count = |rule: &Value| items(&rule["http"]["paths"]).len();
    let mut rules = items(&document.object["spec"]["rules"]).to_vec();
    rules.retain(|rule| count(rule) > 0);
    if rules.iter().map(count).sum::<usize>() > INGRESS_PATHS_MAX {
        let restricts = annotations
            .as_object()
            .is_some_and(|all| all.keys().any(|key| Ingress::restricts_access(key)));
        let hosts = BTreeSet::from_iter(rules.iter().filter(|_| restricts).map(host_of));
        rules = hosts
            .iter()
            .take(INGRESS_PATHS_MAX)
            .map(|host| json!({"host": host}))
            .collect();
    }
    let [use_regex, rewrite] = ["use-regex", "rewrite-target"]
        .map(|name| format!("{}{name}", api::ingress::ANNOTATION_PREFIX));
    let has_regex = annotations[&use_regex] == true
        || annotations[&use_regex] == "true"
        || annotations.get(rewrite).is_some();
    Ingress {
        meta,
        class: Ingress::class_of(&document.object).map(str::to_owned),
        hosts: rules.iter().map(host_of).collect(),
        content: json!({"metadata": {"annotations": {use_regex: has_regex.to_string()}}, "spec": {"rules": rules}}).to_string().into(),
    }
}

pub(super) fn class(
    document: &Document,
    meta: Meta,
    unknown: UnknownFields,
) -> Result<Object, Problem> {
    let class: networking::IngressClass = read(document, unknown)?;
    let annotations = &document.object["metadata"]["annotations"];
    Ok(Object::IngressClass(IngressClass {
        meta,
        controller: class
            .spec
            .and_then(|spec| spec.controller)
            .unwrap_or_default(),
        is_default: annotations["ingressclass.kubernetes.io/is-default-class"] == "true",
    }))
}
