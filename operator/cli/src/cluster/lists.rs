//! Lists and watches objects. The API server applies namespace, name and selectors, and discovery runs only for a kind that it lacks
//! in the usual version.

use std::fmt;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, anyhow};
use api::Kind;
use futures::StreamExt;
use kube::core::WatchEvent;
use operator_write::SEGMENT;
use percent_encoding::utf8_percent_encode;
use serde_json::{Value, json};

use crate::query::{Detail, Id, Objects, Query};

/// Objects in one response to a list without selectors.
const PAGE: &str = "500";
/// The server ends a watch after this number of seconds, before a proxy or the client closes it as idle.
const WATCH_SECONDS: &str = "240";
/// A watch that is silent for longer has lost its connection, because the server would have ended it.
const SILENCE_MAX: Duration = Duration::from_secs(250);
/// Pause between two watches of one list.
const WATCH_PAUSE: Duration = Duration::from_millis(200);

#[derive(Clone)]
pub(crate) struct Lists(kube::Client);

#[derive(Debug, Default)]
pub(crate) struct Listing {
    pub(crate) objects: Objects,
    /// `None` if the objects were not read by a list.
    pub(crate) position: Option<Position>,
}

/// Where a watch continues a list.
#[derive(Debug, Clone)]
pub(crate) struct Position {
    api_version: String,
    resource_version: String,
}

/// The new state of an object; `None` if it is deleted or no longer selected.
pub(crate) type Change = (Id, Option<Value>);

/// The errors after which a command can continue with other kinds.
#[derive(Debug)]
pub(crate) enum Unreadable {
    NotInstalled,
    /// With the message of the API server.
    Forbidden(String),
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotInstalled => f.write_str("the kind is not in this cluster; install its CRD"),
            Self::Forbidden(message) => f.write_str(message),
        }
    }
}

impl std::error::Error for Unreadable {}

impl Lists {
    pub(super) fn new(client: kube::Client) -> Self {
        Self(client)
    }

    /// The objects of a query. One object with a known namespace needs only the verb `get`.
    pub(crate) async fn list(&self, query: &Query) -> anyhow::Result<Listing> {
        let has_namespace = query.namespace.is_some() || !query.resource.is_namespaced();
        let name = query.name.as_deref();
        self.read(
            query,
            name.filter(|_| has_namespace && query.fields.is_empty()),
        )
        .await
    }

    /// As [`Lists::list`], but with a position if the user may list the kind.
    pub(crate) async fn list_to_watch(&self, query: &Query) -> anyhow::Result<Listing> {
        match self.read(query, None).await {
            Err(error) if query.name.is_some() && error.is::<Unreadable>() => {
                self.list(query).await
            }
            listed => listed,
        }
    }

    /// Reports the changes after a list, until an error. Then the caller must list again.
    pub(crate) async fn watch<F: Future<Output = ()>>(
        &self,
        query: &Query,
        mut position: Position,
        mut report: impl FnMut(Change) -> F,
    ) -> anyhow::Result<()> {
        loop {
            let parameters = [
                ("watch", "true"),
                ("timeoutSeconds", WATCH_SECONDS),
                ("resourceVersion", &position.resource_version),
            ];
            let path = collection(query, &position.api_version, &parameters);
            let request = request(&path, query, "PartialObjectMetadata")?;
            let mut events = pin!(super::in_time(self.0.request_events::<Value>(request)).await??);
            while let Some(event) = tokio::time::timeout(SILENCE_MAX, events.next())
                .await
                .context("the connection to the API server was lost")?
            {
                let (object, exists) = match event? {
                    WatchEvent::Added(object) | WatchEvent::Modified(object) => (object, true),
                    WatchEvent::Deleted(object) => (object, false),
                    WatchEvent::Bookmark(_) => continue,
                    WatchEvent::Error(status) => return Err(anyhow!(status.message)),
                };
                position.resource_version = resource_version(&object);
                let (id, object) = shown(query, &position.api_version, object);
                report((id, exists.then_some(object))).await;
            }
            tokio::time::sleep(WATCH_PAUSE).await;
        }
    }

    /// Reads the object with the name, or else the list.
    async fn read(&self, query: &Query, name: Option<&str>) -> anyhow::Result<Listing> {
        let info = query.resource.info();
        let read = async {
            let usual = match info.group {
                "" => info.versions[0].to_owned(),
                group => format!("{group}/{}", info.versions[0]),
            };
            if let Some(listing) = self.read_version(query, name, &usual).await? {
                return Ok(listing);
            }
            let group = match self.get(&format!("/apis/{}", info.group), None).await {
                Err(kube::Error::Api(status)) if status.code == 404 => Value::Null,
                group => group.map_err(readable)?,
            };
            let versions = group["versions"].as_array().into_iter().flatten();
            let versions = Vec::from_iter(versions.filter_map(|of| of["groupVersion"].as_str()));
            for version in versions {
                if version != usual
                    && let Some(listing) = self.read_version(query, name, version).await?
                {
                    return Ok(listing);
                }
            }
            Err::<_, anyhow::Error>(Unreadable::NotInstalled.into())
        };
        let listing = Box::pin(read).await;
        listing.with_context(|| format!("read objects of kind {}", query.resource))
    }

    /// `None` if the server does not have the kind in this version.
    async fn read_version(
        &self,
        query: &Query,
        name: Option<&str>,
        api_version: &str,
    ) -> anyhow::Result<Option<Listing>> {
        let mut listing = Listing::default();
        if let Some(name) = name {
            let name = utf8_percent_encode(name, SEGMENT);
            let path = format!("{}/{name}", collection_path(query, api_version));
            match self
                .get(&path, Some((query, "PartialObjectMetadata")))
                .await
            {
                Ok(object) if !query.labels.selects_labels(&object) => {}
                Ok(object) => listing.objects.extend([shown(query, api_version, object)]),
                // Only the error for a missing object has its name.
                Err(kube::Error::Api(status)) if status.code == 404 => {
                    if status.details.is_none_or(|details| details.name.is_empty()) {
                        return Ok(None);
                    }
                }
                Err(error) => return Err(readable(error)),
            }
            return Ok(Some(listing));
        }
        // With a limit, many servers read all objects from etcd to apply a selector. Without one, they use their cache.
        let is_paged = query.name.is_none() && query.labels.is_empty() && query.fields.is_empty();
        let mut next = String::new();
        loop {
            let parameters = [
                ("limit", if is_paged { PAGE } else { "" }),
                ("continue", &next),
            ];
            let path = collection(query, api_version, &parameters);
            let mut page = match self
                .get(&path, Some((query, "PartialObjectMetadataList")))
                .await
            {
                Err(kube::Error::Api(status)) if status.code == 404 => return Ok(None),
                page => page.map_err(readable)?,
            };
            if let Some(Value::Array(items)) = page.get_mut("items").map(Value::take) {
                let items = items.into_iter().filter(Value::is_object);
                listing
                    .objects
                    .extend(items.map(|item| shown(query, api_version, item)));
            }
            next = page["metadata"]["continue"]
                .as_str()
                .unwrap_or_default()
                .to_owned();
            if next.is_empty() {
                listing.position = Some(Position {
                    api_version: api_version.to_owned(),
                    resource_version: resource_version(&page),
                });
                return Ok(Some(listing));
            }
        }
    }

    async fn get(&self, path: &str, of: Option<(&Query, &str)>) -> kube::Result<Value> {
        let request = match of {
            Some((query, partial)) => request(path, query, partial),
            None => http::Request::get(path).body(Vec::new()),
        };
        let answer = self.0.request(request.map_err(kube::Error::HttpError)?);
        let answer = super::in_time(answer).await;
        answer.map_err(|error| kube::Error::Service(error.into()))?
    }
}

/// An error with only the message of the API server, without its other fields.
pub(super) fn readable(error: kube::Error) -> anyhow::Error {
    match error {
        kube::Error::Api(status) if status.code == 403 => {
            Unreadable::Forbidden(status.message).into()
        }
        kube::Error::Api(status) => anyhow!(status.message),
        other => other.into(),
    }
}

/// `partial` is the kind of the response if the query needs only metadata.
fn request(path: &str, query: &Query, partial: &str) -> http::Result<http::Request<Vec<u8>>> {
    let accept = match query.detail {
        Detail::Metadata => {
            format!("application/json;as={partial};g=meta.k8s.io;v=v1,application/json")
        }
        Detail::Status | Detail::Everything => "application/json".to_owned(),
    };
    http::Request::get(path)
        .header(http::header::ACCEPT, accept)
        .body(Vec::new())
}

fn collection_path(query: &Query, api_version: &str) -> String {
    let info = query.resource.info();
    let root = if info.group.is_empty() { "api" } else { "apis" };
    let namespace = query.namespace.as_ref();
    let namespace =
        namespace.map(|name| format!("/namespaces/{}", utf8_percent_encode(name, SEGMENT)));
    format!(
        "/{root}/{api_version}{}/{}",
        namespace.unwrap_or_default(),
        info.plural
    )
}

/// The path with the selectors of the query, and with those parameters that have a value.
fn collection(query: &Query, api_version: &str, parameters: &[(&str, &str)]) -> String {
    let fields = match &query.name {
        Some(name) => query.fields.clone().with("metadata.name", &[name]),
        None => query.fields.clone(),
    };
    let (labels, fields) = (query.labels.to_string(), fields.to_string());
    let selectors = [("labelSelector", &*labels), ("fieldSelector", &*fields)];
    let pairs = selectors
        .iter()
        .chain(parameters)
        .filter(|(_, value)| !value.is_empty());
    let pairs = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish();
    format!("{}?{pairs}", collection_path(query, api_version))
}

fn resource_version(object: &Value) -> String {
    let version = object["metadata"]["resourceVersion"].as_str();
    version.unwrap_or_default().to_owned()
}

/// An object without managed fields and without the data of a Secret. It gets its kind, which the items of some lists lack.
fn shown(query: &Query, api_version: &str, mut object: Value) -> (Id, Value) {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("apiVersion".into(), json!(api_version));
        fields.insert("kind".into(), json!(query.resource.info().kind));
    }
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("managedFields");
    }
    if query.resource == Kind::Secret.into() {
        crate::secret::remove_data(&mut object, query.detail);
    }
    (Id::of(query.resource, &object), object)
}
