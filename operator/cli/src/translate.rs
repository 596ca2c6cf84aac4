//! `translate`: from manifests to a snapshot, without an operator.

use std::path::PathBuf;

use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::Dirty;
use operator_translate::Translation;
use serde_json::{Value, json};

use crate::offline::{Loaded, add_shared_address};

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum Output {
    // Commit 13d6f88 printed YAML for `wide`.
    #[value(alias = "wide")]
    Yaml,
    Json,
}

/// Prints problems, snapshot and statuses for manifests. Exits with 1 if a file has an error, or if an object would not be
/// served as its manifest says.
pub(crate) fn run(paths: &[PathBuf], output: Output) -> anyhow::Result<()> {
    let mut manifests = crate::check::read(paths)?;
    let documents = Vec::from_iter(manifests.documents().map(|(_, document)| document));
    add_shared_address(&mut manifests, &documents);
    let loaded = Loaded::new(manifests);
    let index = &loaded.index;
    let mut translation = Translation::new();
    translation.update(index, Dirty::all(index));
    let gateways: Vec<Value> = translation
        .gateways()
        .map(|key| {
            let entries: Vec<(GatewayEntryKey, GatewayEntry)> =
                translation.entries(key).into_iter().collect();
            json!({"gateway": key, "entries": entries})
        })
        .collect();
    let backends: Vec<Value> = translation
        .backends()
        .map(|(key, backend)| json!({"backend": key, "fact": backend}))
        .collect();
    let certificates: Vec<Value> = translation
        .certificates()
        .map(|(key, certificate)| json!({"certificate": key, "fact": certificate}))
        .collect();
    // Only the keys, because the facts have the content of Secrets.
    let policy_data = Vec::from_iter(translation.policy_data().map(|(key, _)| key));
    let statuses: Vec<Value> = translation
        .statuses()
        .map(|(key, status)| json!({"kind": key.kind, "namespace": key.namespace, "name": key.name, "status": status}))
        .collect();
    let defects = translation.statuses().filter_map(|(key, status)| {
        let defect = operator_status::defect(&json!(status))?;
        // The problems of the files contain rejected objects already.
        (index.rejected(&key).is_none() && !index.is_derived(&key))
            .then(|| format!("{key}: {defect}"))
    });
    let mut problems: Vec<String> = defects.collect();
    for ingress in index.ingresses(None) {
        problems.extend(
            loaded
                .defects(ingress, &translation)
                .iter()
                .map(|defect| format!("{ingress}: {}", defect.message)),
        );
    }
    let has_errors = !problems.is_empty() || loaded.problems.iter().any(|problem| problem.is_error);
    problems.extend(loaded.problems.iter().map(ToString::to_string));
    let view = json!({
        "problems": problems,
        "notes": crate::notes::notes(&documents),
        "snapshot": {"gateways": gateways, "backends": backends, "certificates": certificates, "policyData": policy_data},
        "statuses": statuses,
    });
    let text = match output {
        Output::Json => format!("{}\n", serde_json::to_string_pretty(&view)?),
        Output::Yaml => crate::output::yaml(&view)?,
    };
    crate::terminal::print(&text);
    anyhow::ensure!(
        !has_errors,
        "the manifests have problems; `shardway check` lists only them"
    );
    Ok(())
}
