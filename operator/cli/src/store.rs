//! Reads objects with their statuses: from the API server, or from the operator's folder and its admin endpoint.

mod folder;
mod follow;
mod index;
mod ingresses;

use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::OnceLock;

use anyhow::Context;
use futures::{StreamExt, stream};
use operator_objects::{Document, Unused};
use operator_source::Manifests;
use serde_json::Value;
use tokio::sync::OnceCell;

pub(crate) use self::folder::{documents, records, rollback_documents, seen};
pub(crate) use self::follow::Follower;
pub(crate) use self::ingresses::{
    add_ingress_statuses, serves_ingresses, try_add_ingress_statuses,
};
use crate::client::Client;
use crate::cluster::{Listing, Position, Unreadable};
use crate::query::{Id, Objects, Query};

/// Requests to the API server at the same time.
const REQUESTS_MAX: usize = 16;
/// Gateways and routes up to which a folder is read completely. That also shows the files that the operator has not read yet.
const SMALL_FOLDER_MAX: u64 = 1000;

/// The objects for one run of a command.
pub(crate) struct Store<'c> {
    pub(crate) client: &'c Client,
    reads_large_folder: bool,
    folder: OnceCell<Folder>,
    /// The first file with a document that cannot be read.
    damaged: OnceLock<PathBuf>,
}

enum Folder {
    /// All its documents, which are parsed once.
    Read(Vec<Document>),
    /// Each query reads only its own objects. With the operator's `/api/v1/info`.
    Large(Value),
}

#[derive(Debug, Default)]
pub(crate) struct Found {
    pub(crate) objects: Objects,
    /// The queries that were answered, for a [`Follower`].
    pub(crate) lists: Vec<(Query, Option<Position>)>,
    /// The messages of the API server about optional queries that the user must not send.
    pub(crate) refusals: Vec<String>,
}

impl<'c> Store<'c> {
    /// Of a large folder, it finds the objects that the operator has read.
    pub(crate) fn new(client: &'c Client) -> Self {
        Self {
            client,
            reads_large_folder: false,
            folder: OnceCell::new(),
            damaged: OnceLock::new(),
        }
    }

    /// Reads each folder completely, for a command that must not miss a file that was just written.
    pub(crate) fn current(client: &'c Client) -> Self {
        Self {
            reads_large_folder: true,
            ..Self::new(client)
        }
    }

    /// Says why the results so far can lack objects.
    pub(crate) fn damage(&self) -> Option<String> {
        let file = self.damaged.get()?.display();
        Some(format!(
            "{file} cannot be read completely, so objects may be missing here although their last valid version is served; see `shardway status`"
        ))
    }

    /// All documents in the operator's folder. Empty in a cluster, and `None` for a large folder.
    pub(crate) async fn documents(&self) -> anyhow::Result<Option<&[Document]>> {
        Ok(match self.folder().await? {
            Folder::Read(documents) => Some(documents),
            Folder::Large(_) => None,
        })
    }

    /// The documents with these groups and kinds, which Shardway need not know, and perhaps others. Empty in a cluster.
    pub(crate) async fn documents_of(
        &self,
        kinds: &[(&str, &str)],
    ) -> anyhow::Result<Cow<'_, [Document]>> {
        self.selected(async {
            let mut records =
                index::records(self.client, kinds.iter().map(|(_, kind)| ("kind", *kind))).await?;
            records.retain(|of| kinds.contains(&(&*of.object.group, &*of.object.kind)));
            Ok(records)
        })
        .await
    }

    /// The documents with the kinds of other projects, and perhaps others. Empty in a cluster.
    ///
    /// For a large folder, it needs the records of all objects, so it asks only if one `may_exist`.
    pub(crate) async fn foreign_documents(
        &self,
        namespace: Option<&str>,
        may_exist: bool,
    ) -> anyhow::Result<Cow<'_, [Document]>> {
        self.selected(async {
            if !may_exist {
                return Ok(Vec::new());
            }
            let scope = namespace.map(|name| ("namespace", name));
            let mut records = index::records(self.client, scope.into_iter()).await?;
            records.retain(|record| {
                Unused::of(&record.object.group, &record.object.kind) == Some(Unused::Foreign)
            });
            Ok(records)
        })
        .await
    }

    /// The objects of all queries.
    pub(crate) async fn find(&self, queries: Vec<Query>) -> anyhow::Result<Found> {
        let mut found = Found::default();
        if queries.is_empty() {
            return Ok(found);
        }
        let Some(cluster) = self.client.cluster() else {
            let documents = self
                .selected(index::of_queries(self.client, &queries))
                .await?;
            found.objects = folder::objects(self.client, &documents, &queries).await?;
            found.lists = queries.into_iter().map(|query| (query, None)).collect();
            return Ok(found);
        };
        let lists = &cluster.lists();
        let list = |query: Query| async move { (lists.list(&query).await, query) };
        let mut answers = stream::iter(queries).map(list).buffered(REQUESTS_MAX);
        while let Some((answer, query)) = answers.next().await {
            match answer {
                Ok(Listing { objects, position }) => {
                    found.objects.extend(objects);
                    found.lists.push((query, position));
                }
                Err(error) => match error.downcast_ref().filter(|_| query.is_optional) {
                    Some(Unreadable::NotInstalled) => {}
                    Some(Unreadable::Forbidden(message)) => found.refusals.push(message.clone()),
                    None => return Err(error),
                },
            }
        }
        Ok(found)
    }

    /// Asks for the records only if the folder is large.
    async fn selected(
        &self,
        records: impl Future<Output = anyhow::Result<Vec<index::Record>>>,
    ) -> anyhow::Result<Cow<'_, [Document]>> {
        Ok(match self.folder().await? {
            Folder::Read(documents) => documents.into(),
            Folder::Large(info) => {
                let placeholders = folder::placeholders(info).unwrap_or_default();
                let records = Box::pin(records).await?;
                self.take(index::read(folder::root(info)?, records, placeholders))
                    .into()
            }
        })
    }

    async fn folder(&self) -> anyhow::Result<&Folder> {
        let open = async || {
            if self.client.cluster().is_some() {
                return Ok(Folder::Read(Vec::new()));
            }
            let info: Value = self.client.json("/api/v1/info").await?;
            let size: u64 = ["gateways", "routes"]
                .iter()
                .filter_map(|of| info[of].as_u64())
                .sum();
            if size > SMALL_FOLDER_MAX && !self.reads_large_folder {
                // An operator on another machine must not look like one without objects.
                let root = folder::root(&info)?;
                std::fs::metadata(root)
                    .with_context(|| format!("read the manifests in {}", root.display()))?;
                return Ok(Folder::Large(info));
            }
            Ok(Folder::Read(
                self.take(folder::read(Manifests::default(), &info)?),
            ))
        };
        Box::pin(self.folder.get_or_try_init(open)).await
    }

    fn take(&self, content: folder::Content) -> Vec<Document> {
        if let Some(file) = content.damaged {
            self.damaged.get_or_init(|| file);
        }
        content.documents
    }
}

/// The objects that the queries name, without reading a file. Selectors apply only in a cluster.
pub(crate) async fn ids(client: &Client, queries: Vec<Query>) -> anyhow::Result<Vec<Id>> {
    if client.cluster().is_some() {
        return Ok(Store::new(client)
            .find(queries)
            .await?
            .objects
            .into_keys()
            .collect());
    }
    let records = index::of_queries(client, &queries).await?;
    Ok(Vec::from_iter(
        records.iter().filter_map(|of| Id::of_object(&of.object)),
    ))
}
