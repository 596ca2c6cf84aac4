//! Provisioner of the StorageClass `local`. It creates a folder on this machine for each claim, and removes the folder after the claim
//! is deleted.
//!
//! Two threads watch claims and volumes. Each lists all objects, watches them until the watch ends, and starts again.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use serde_json::{Value, json};

use crate::api::Api;

/// Name of the StorageClass in addons/storage.yaml.
const CLASS: &str = "local";
/// Provisioner of the StorageClass.
const PROVISIONER: &str = "shardway.dev/local";
/// Pause after an error.
const RETRY_AFTER: Duration = Duration::from_secs(1);

const CLAIMS: &str = "/api/v1/persistentvolumeclaims";
const VOLUMES: &str = "/api/v1/persistentvolumes";

/// Runs until the process is killed. It creates folders in `root`.
pub fn run(api: &Api, root: &Path, log: impl Fn(&str) + Sync) {
    std::thread::scope(|scope| {
        scope.spawn(|| watch(api, CLAIMS, &log, |claim| provision(api, root, claim, &log)));
        scope.spawn(|| {
            watch(api, VOLUMES, &log, |volume| {
                reclaim(api, root, volume, &log)
            });
        });
    });
}

/// Calls `reconcile` for each object in a collection, and again after each change.
fn watch(
    api: &Api,
    path: &str,
    log: &impl Fn(&str),
    reconcile: impl Fn(&Value) -> anyhow::Result<()>,
) {
    let watch_once = || {
        let list = api.get(path)?;
        for object in list["items"].as_array().into_iter().flatten() {
            reconcile(object)?;
        }
        let version = list["metadata"]["resourceVersion"]
            .as_str()
            .unwrap_or_default();
        api.watch(path, version, |event, object| match event {
            "DELETED" => Ok(()),
            _ => reconcile(object),
        })
    };
    loop {
        if let Err(error) = watch_once() {
            log(&format!("{error:#}; retrying"));
            std::thread::sleep(RETRY_AFTER);
        }
    }
}

/// Creates the volume of a claim, if it has none.
fn provision(api: &Api, root: &Path, claim: &Value, log: &impl Fn(&str)) -> anyhow::Result<()> {
    let Some(volume) = volume(root, claim) else {
        return Ok(());
    };
    let folder = PathBuf::from(
        volume["spec"]["hostPath"]["path"]
            .as_str()
            .unwrap_or_default(),
    );
    fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
    // Kubernetes does not apply a pod's fsGroup to hostPath volumes, so all users must be able to write.
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o777))?;
    let response = api.create(VOLUMES, &volume)?;
    match response.status {
        201 => {
            log(&format!(
                "created {} for {}",
                folder.display(),
                volume["spec"]["claimRef"]["name"]
            ));
            Ok(())
        }
        // An earlier event has created it.
        409 => Ok(()),
        status => bail!("create a volume: {status} {}", response.body["message"]),
    }
}

/// The new volume for a claim, or `None` if the claim has a volume or another StorageClass.
fn volume(root: &Path, claim: &Value) -> Option<Value> {
    let (metadata, spec) = (&claim["metadata"], &claim["spec"]);
    let is_pending = spec["storageClassName"] == CLASS
        && spec["volumeName"].as_str().unwrap_or_default().is_empty()
        && metadata["deletionTimestamp"].is_null();
    if !is_pending {
        return None;
    }
    // The scheduler chooses the node. The volume then belongs to it, as a disk in a cloud belongs to its zone.
    let node = metadata["annotations"]["volume.kubernetes.io/selected-node"].as_str()?;
    let is_on_node = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": [node]});
    let name = format!("pvc-{}", metadata["uid"].as_str()?);
    Some(json!({
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {
            "name": name,
            "annotations": {"pv.kubernetes.io/provisioned-by": PROVISIONER},
        },
        "spec": {
            "accessModes": spec["accessModes"],
            "capacity": {"storage": spec["resources"]["requests"]["storage"]},
            "claimRef": {
                "apiVersion": "v1",
                "kind": "PersistentVolumeClaim",
                "namespace": metadata["namespace"],
                "name": metadata["name"],
                "uid": metadata["uid"],
            },
            "hostPath": {"path": root.join(&name), "type": "DirectoryOrCreate"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [is_on_node]}]}},
            "persistentVolumeReclaimPolicy": "Delete",
            "storageClassName": CLASS,
            "volumeMode": "Filesystem",
        },
    }))
}

/// Removes the folder and then the volume of a deleted claim.
fn reclaim(api: &Api, root: &Path, volume: &Value, log: &impl Fn(&str)) -> anyhow::Result<()> {
    let Some(folder) = folder_to_remove(root, volume) else {
        return Ok(());
    };
    match fs::remove_dir_all(&folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("remove {}", folder.display()));
        }
        _ => log(&format!("removed {}", folder.display())),
    }
    let name = volume["metadata"]["name"].as_str().unwrap_or_default();
    let response = api.delete(&format!("{VOLUMES}/{name}"))?;
    match response.status {
        200 | 202 | 404 => Ok(()),
        status => bail!(
            "delete the volume {name}: {status} {}",
            response.body["message"]
        ),
    }
}

/// The folder of a released volume that this program created. It is always in `root`, also if the volume was modified.
fn folder_to_remove(root: &Path, volume: &Value) -> Option<PathBuf> {
    let metadata = &volume["metadata"];
    let is_released = metadata["annotations"]["pv.kubernetes.io/provisioned-by"] == PROVISIONER
        && metadata["deletionTimestamp"].is_null()
        && volume["status"]["phase"] == "Released"
        && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete";
    let name = metadata["name"].as_str()?;
    let folder = root.join(name);
    let is_safe = name.starts_with("pvc-") && !name.contains(['/', '.']);
    let path = Path::new(volume["spec"]["hostPath"]["path"].as_str()?);
    (is_released && is_safe && path == folder).then_some(folder)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    fn claim() -> Value {
        json!({
            "metadata": {"name": "data", "namespace": "a", "uid": "1-2", "annotations": {"volume.kubernetes.io/selected-node": "node-1"}},
            "spec": {
                "accessModes": ["ReadWriteOnce"],
                "resources": {"requests": {"storage": "1Gi"}},
                "storageClassName": "local",
            },
        })
    }

    #[test]
    fn each_claim_gets_a_folder() {
        let volume = volume(Path::new("/v"), &claim()).unwrap();
        assert_eq!(volume["spec"]["hostPath"]["path"], "/v/pvc-1-2");
        assert_eq!(volume["spec"]["claimRef"]["uid"], "1-2");
        assert!(
            volume["spec"]["nodeAffinity"]
                .to_string()
                .contains("node-1")
        );
        assert_eq!(volume["spec"]["capacity"]["storage"], "1Gi");
    }

    #[test]
    fn bound_deleted_and_other_claims_get_no_volume() {
        let mut bound = claim();
        bound["spec"]["volumeName"] = "pvc-1-2".into();
        let mut other = claim();
        other["spec"]["storageClassName"] = "fast".into();
        let mut deleted = claim();
        deleted["metadata"]["deletionTimestamp"] = "x".into();
        for claim in [bound, other, deleted] {
            assert_eq!(volume(Path::new("/v"), &claim), None);
        }
    }

    #[test]
    fn only_our_released_folders_are_removed() {
        let root = Path::new("/v");
        let mut released = volume(root, &claim()).unwrap();
        assert_eq!(folder_to_remove(root, &released), None);
        released["status"]["phase"] = "Released".into();
        assert_eq!(folder_to_remove(root, &released), Some("/v/pvc-1-2".into()));
        let mut elsewhere = released.clone();
        elsewhere["spec"]["hostPath"]["path"] = "/etc".into();
        assert_eq!(folder_to_remove(root, &elsewhere), None);
        let mut foreign = released;
        foreign["metadata"]["annotations"] = json!({});
        assert_eq!(folder_to_remove(root, &foreign), None);
    }
}
