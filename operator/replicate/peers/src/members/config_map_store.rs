//! The member table as a ConfigMap.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use kube::{Api, Client};
use serde_json::json;

use super::store::{MemberStore, StoreError, VersionedTable, decode, encode};
use super::table::MemberTable;

/// Names the replicas that own the member table. A replica refuses a ConfigMap of another StatefulSet, so that two installations do not
/// replace each other's members.
///
/// - Label on: ConfigMap with the operator's member table
/// - Set by: Shardway
/// - Value: the name of the operator's StatefulSet
const OWNER: &str = "shardway.dev/operator";
/// The key in the ConfigMap's data.
const KEY: &str = "members.json";

/// Stores the member table in a ConfigMap. The resource version detects conflicts.
#[derive(Clone)]
pub struct ConfigMapStore {
    api: Api<ConfigMap>,
    name: String,
    labels: BTreeMap<String, String>,
}

impl ConfigMapStore {
    /// Uses the ConfigMap with this name. Sets `labels` only when it creates the ConfigMap, and never changes other metadata.
    pub fn new(
        client: Client,
        namespace: &str,
        name: &str,
        labels: BTreeMap<String, String>,
    ) -> Self {
        Self {
            api: Api::namespaced(client, namespace),
            name: name.to_owned(),
            labels,
        }
    }

    /// Labels the ConfigMap with the StatefulSet of this replica, and refuses one that belongs to another StatefulSet: its replicas
    /// have the same ordinals, so each group would replace the members of the other one.
    #[must_use]
    pub fn owned_by(mut self, stateful_set: &str) -> Self {
        self.labels
            .insert(OWNER.to_owned(), stateful_set.to_owned());
        self
    }

    async fn read(&self) -> Result<Option<VersionedTable>, StoreError> {
        let found = self.api.get_opt(&self.name).await;
        let Some(found) = found.map_err(|error| self.failed("read", error))? else {
            return Ok(None);
        };
        let owner = |labels: &BTreeMap<String, String>| labels.get(OWNER).cloned();
        if let (Some(own), Some(owner)) = (
            owner(&self.labels),
            found.metadata.labels.as_ref().and_then(owner),
        ) && own != owner
        {
            return Err(StoreError::OtherInstallation {
                name: self.name.clone(),
                owner,
            });
        }
        let text = found.data.as_ref().and_then(|data| data.get(KEY));
        Ok(Some(VersionedTable {
            table: decode(&self.location(), text.map_or("", String::as_str))?,
            version: found.metadata.resource_version.unwrap_or_default(),
        }))
    }

    async fn write(&self, table: &MemberTable, version: Option<&str>) -> Result<(), StoreError> {
        let text = encode(&self.location(), table)?;
        let written = match version {
            None => {
                let object = ConfigMap {
                    metadata: ObjectMeta {
                        name: Some(self.name.clone()),
                        labels: Some(self.labels.clone()),
                        ..ObjectMeta::default()
                    },
                    data: Some(BTreeMap::from([(KEY.to_owned(), text)])),
                    ..ConfigMap::default()
                };
                self.api.create(&PostParams::default(), &object).await
            }
            // Patches only the data, because another controller sets the owner references.
            Some(version) => {
                let patch = Patch::Merge(json!({
                    "metadata": {"resourceVersion": version},
                    "data": {KEY: text},
                }));
                let params = PatchParams::default();
                self.api.patch(&self.name, &params, &patch).await
            }
        };
        match written {
            Ok(_) => Ok(()),
            // 404: the ConfigMap was deleted after it was read.
            Err(kube::Error::Api(status)) if status.code == 409 || status.code == 404 => {
                Err(StoreError::Conflict)
            }
            Err(error) => Err(self.failed("write", error)),
        }
    }

    fn location(&self) -> String {
        format!("ConfigMap {}", self.name)
    }

    fn failed(&self, action: &'static str, source: kube::Error) -> StoreError {
        StoreError::Api {
            action,
            name: self.name.clone(),
            source: Box::new(source),
        }
    }
}

impl MemberStore for ConfigMapStore {
    fn get(&self) -> BoxFuture<'_, Result<Option<VersionedTable>, StoreError>> {
        Box::pin(self.read())
    }

    fn put<'a>(
        &'a self,
        table: &'a MemberTable,
        version: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(self.write(table, version))
    }
}

#[cfg(test)]
mod tests;
