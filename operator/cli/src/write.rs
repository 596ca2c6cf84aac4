//! Writes objects to the API server, or to the operator's folder.

mod cluster;
mod folder;
mod leftovers;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use api::{Kind, ObjectKey};
use api_admin::installation::Info;
use operator_objects::Document;

use self::cluster::ApiServer;
use self::folder::Folder;
use crate::client::Client;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Verb {
    Create,
    Apply {
        forces_conflicts: bool,
    },
    /// Of objects of one kind.
    Delete(Kind),
}

pub(crate) struct Writer(Target);

enum Target {
    Cluster(ApiServer),
    Folder(Folder),
}

impl Writer {
    /// In a folder, `file` gets the new objects.
    pub(crate) async fn open(client: &Client, verb: Verb, file: &str) -> anyhow::Result<Self> {
        if let Some(cluster) = client.cluster() {
            return Ok(Self(Target::Cluster(ApiServer::new(cluster.clone(), verb))));
        }
        let info: Info = client.json("/api/v1/info").await?;
        let root = info.folder().context(
            "this operator reads a cluster, not a folder; use --cluster instead of its address",
        )?;
        Ok(Self(Target::Folder(Folder::open(
            Path::new(root),
            verb,
            file,
        )?)))
    }

    /// Whether a path is in the operator's folder.
    pub(crate) fn serves(&self, path: &Path) -> bool {
        matches!(&self.0, Target::Folder(folder) if folder.contains(path))
    }

    /// Whether the operator would see all of these objects change at once.
    pub(crate) fn is_atomic(&self, documents: &[Document]) -> bool {
        matches!(&self.0, Target::Folder(folder) if folder.changed_files(documents) <= 1)
    }

    /// A dry run of [`Writer::write`].
    pub(crate) async fn check(&mut self, documents: &[Document]) -> anyhow::Result<()> {
        let checked = match &mut self.0 {
            Target::Cluster(server) => Box::pin(server.check(documents)).await,
            Target::Folder(folder) => folder.edited(documents).map(drop),
        };
        checked.context("nothing was changed")
    }

    /// The versions by which the operator knows the written objects, and perhaps others.
    pub(crate) async fn versions(
        &self,
        client: &Client,
    ) -> anyhow::Result<BTreeMap<ObjectKey, String>> {
        Ok(match &self.0 {
            Target::Cluster(server) => server.written_versions(),
            Target::Folder(_) => {
                // Of two definitions, the operator uses the first.
                let documents = crate::store::documents(client).await?.into_iter().rev();
                let hash = operator_source::content_hash;
                documents
                    .map(|document| (document.key(), hash(&document.object)))
                    .collect()
            }
        })
    }

    /// After an error, some of the objects may have been written.
    pub(crate) async fn write(&mut self, documents: &[Document]) -> anyhow::Result<()> {
        match &mut self.0 {
            Target::Cluster(server) => Box::pin(server.write(documents)).await,
            Target::Folder(folder) => folder.write(documents),
        }
    }
}
