//! Reads objects with their statuses: from the API server, or from the operator's folder and its admin endpoint.

mod folder;
mod follow;
mod ingresses;

use futures::{StreamExt, stream};
use operator_objects::Document;
use tokio::sync::OnceCell;

pub(crate) use self::folder::{documents, records, rollback_documents, seen};
pub(crate) use self::follow::Follower;
pub(crate) use self::ingresses::{
    add_ingress_statuses, serves_ingresses, try_add_ingress_statuses,
};
use crate::client::Client;
use crate::cluster::{Listing, Position, Unreadable};
use crate::query::{Objects, Query};

/// Requests to the API server at the same time.
const REQUESTS_MAX: usize = 16;

/// The objects for one run of a command. It parses a folder only once.
pub(crate) struct Store<'c> {
    pub(crate) client: &'c Client,
    content: OnceCell<folder::Content>,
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
    pub(crate) fn new(client: &'c Client) -> Self {
        Self {
            client,
            content: OnceCell::new(),
        }
    }

    /// Says why the results so far can lack objects.
    pub(crate) fn damage(&self) -> Option<String> {
        let file = self.content.get()?.damaged.as_ref()?.display();
        Some(format!(
            "{file} cannot be read completely, so objects may be missing here although their last valid version is served; see `shardway status`"
        ))
    }

    /// The documents in the operator's folder. Empty in a cluster.
    pub(crate) async fn documents(&self) -> anyhow::Result<&[Document]> {
        let content = self.content.get_or_try_init(|| folder::read(self.client));
        Ok(&content.await?.documents)
    }

    /// The objects of all queries.
    pub(crate) async fn find(&self, queries: Vec<Query>) -> anyhow::Result<Found> {
        let mut found = Found::default();
        if queries.is_empty() {
            return Ok(found);
        }
        let Some(cluster) = self.client.cluster() else {
            found.objects = folder::objects(self.client, self.documents().await?, &queries).await?;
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
}
