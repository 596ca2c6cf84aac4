//! Finds the address, port and host at which a client reaches each route.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use api::condition::types;
use api::{Kind, ObjectKey};
use operator_objects::Document;
use operator_translate::hostname::intersect;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{conditions, is_true, list, parent_key};
use crate::store::documents;

/// Largest number of routes in a folder that is parsed again after each change.
const SMALL_FOLDER_ROUTES_MAX: u64 = 100;

/// The manifests, with what the operator knows about them.
pub(super) struct FolderState {
    documents: BTreeMap<ObjectKey, Document>,
    statuses: BTreeMap<ObjectKey, Value>,
    /// The items of `/api/v1/bindings`, by Gateway.
    bindings: BTreeMap<ObjectKey, Vec<Value>>,
}

/// A route on one listener of its parent.
pub(super) struct Target<'s> {
    pub(super) route: &'s Document,
    /// The Gateway or ListenerSet that has the listener.
    pub(super) parent: &'s Document,
    pub(super) gateway: &'s Document,
    pub(super) listener: &'s Value,
    /// A host that route and listener share. It can have a wildcard; `*` is any host.
    pub(super) hostname: &'s str,
    pub(super) address: SocketAddr,
}

impl Target<'_> {
    pub(super) fn is_tls(&self) -> bool {
        self.listener["protocol"] == "HTTPS" || self.listener["protocol"] == "TLS"
    }

    /// A host that matches [`Target::hostname`].
    pub(super) fn example_host(&self) -> String {
        match self.hostname.strip_prefix('*') {
            Some("") => "example.test".to_owned(),
            Some(suffix) => format!("example{suffix}"),
            None => self.hostname.to_owned(),
        }
    }
}

impl FolderState {
    /// Cost: parses the folder.
    pub(super) async fn read(client: &Client) -> anyhow::Result<Self> {
        Ok(Self::new(
            documents(client).await?,
            client.json("/api/v1/statuses").await?,
            client.json("/api/v1/bindings").await?,
        ))
    }

    /// Runs after each change, so it returns `None` for a folder with many routes.
    pub(super) async fn read_if_small(client: &Client) -> Option<Self> {
        let info: Value = client.json("/api/v1/info").await.ok()?;
        match info["routes"].as_u64()? <= SMALL_FOLDER_ROUTES_MAX {
            true => Self::read(client).await.ok(),
            false => None,
        }
    }

    pub(super) fn new(
        documents: Vec<Document>,
        statuses: Vec<Value>,
        bindings: Vec<Value>,
    ) -> Self {
        let key = |item: &Value, group: &str, kind: &str| {
            let part = |name: &str| item[name].as_str().unwrap_or_default();
            ObjectKey::new(group, kind, part("namespace"), part("name"))
        };
        let statuses = statuses.into_iter().filter_map(|mut item| {
            Some((
                key(&item, item["group"].as_str()?, item["kind"].as_str()?),
                item["status"].take(),
            ))
        });
        let mut by_gateway: BTreeMap<ObjectKey, Vec<Value>> = BTreeMap::new();
        for binding in bindings {
            by_gateway
                .entry(key(&binding, api::GATEWAY_GROUP, Kind::Gateway.name()))
                .or_default()
                .push(binding);
        }
        Self {
            // Of two definitions, the operator uses the first.
            documents: documents
                .into_iter()
                .rev()
                .map(|document| (document.key(), document))
                .collect(),
            statuses: statuses.collect(),
            bindings: by_gateway,
        }
    }

    pub(super) fn document(&self, key: &ObjectKey) -> Option<&Document> {
        self.documents.get(key)
    }

    pub(super) fn documents_of(&self, kind: Kind) -> impl Iterator<Item = &Document> {
        self.documents
            .values()
            .filter(move |document| kind.is(&document.group, &document.kind))
    }

    /// `Null` for an object without a status.
    pub(super) fn status(&self, key: &ObjectKey) -> &Value {
        self.statuses.get(key).unwrap_or(&Value::Null)
    }

    /// Where the port of a listener is bound.
    pub(super) fn binding(&self, gateway: &Document, listener: &Value) -> Option<&Value> {
        let transport = if listener["protocol"] == "UDP" {
            "UDP"
        } else {
            "TCP"
        };
        let has_port = |binding: &&Value| {
            binding["port"] == listener["port"] && binding["transport"] == transport
        };
        let key = gateway.key();
        match self.bindings.get(&key) {
            Some(own) => own.iter().find(has_port),
            // It shares the address of another Gateway.
            None => {
                let address = &self.status(&key)["addresses"][0]["value"];
                self.bindings
                    .values()
                    .flatten()
                    .filter(has_port)
                    .find(|binding| binding["addresses"][0] == *address)
            }
        }
    }

    /// The name that a Gateway has on a shared address.
    fn generated_name(&self, gateway: &Document) -> Option<&str> {
        let mut messages = conditions(self.status(&gateway.key()))
            .filter_map(|condition| condition["message"].as_str());
        messages.find_map(api::condition::messages::shared_name)
    }

    /// The accepted routes of a kind, on each listener that they select.
    pub(super) fn targets(&self, kind: Kind) -> impl Iterator<Item = Target<'_>> {
        self.documents_of(kind).flat_map(move |route| {
            let parents = list(&self.status(&route.key())["parents"])
                .filter(|parent| is_true(parent, types::ACCEPTED));
            parents
                .filter_map(move |parent| self.on_parent(kind, route, &parent["parentRef"]))
                .flatten()
        })
    }

    /// The hosts of the served Ingresses, on the listeners of the shared address. HTTP only redirects if the Ingress has TLS.
    pub(super) fn ingress_targets(&self) -> Vec<Target<'_>> {
        let mut targets = Vec::new();

        for ingress in self
            .documents_of(Kind::Ingress)
            .filter(|ingress| is_true(self.status(&ingress.key()), types::PROPAGATED))
        {
            let Some(front) = self.front_of(ingress) else {
                continue;
            };
            let spec = &ingress.object["spec"];
            let port = list(&spec["tls"]).next().map_or(80, |_| 443);
            let listener =
                list(&front.object["spec"]["listeners"]).find(|listener| listener["port"] == port);
            targets.extend(list(&spec["rules"]).filter_map(|rule| {
                Some(Target {
                    route: ingress,
                    parent: front,
                    gateway: front,
                    listener: listener?,
                    hostname: rule["host"].as_str().unwrap_or("*"),
                    address: self.address(front, listener?)?,
                })
            }));
        }
        targets
    }

    /// The Gateway whose address an Ingress has.
    fn front_of(&self, ingress: &Document) -> Option<&Document> {
        let own = self.status(&ingress.key())["addresses"][0]["value"].as_str()?;
        let classes = self.documents_of(Kind::GatewayClass);
        let mut fronts = classes
            .filter(|class| class.name.starts_with(api::ingress::GATEWAY_CLASS))
            .filter_map(|class| self.parent(class, &class.object["spec"]["parametersRef"]));
        fronts.find(|front| self.status(&front.key())["addresses"][0]["value"] == own)
    }

    fn address(&self, gateway: &Document, listener: &Value) -> Option<SocketAddr> {
        let binding = self.binding(gateway, listener)?;
        Some(SocketAddr::new(
            binding["addresses"][0].as_str()?.parse().ok()?,
            binding["publicPort"].as_u64()?.try_into().ok()?,
        ))
    }

    fn on_parent<'s>(
        &'s self,
        kind: Kind,
        route: &'s Document,
        reference: &'s Value,
    ) -> Option<impl Iterator<Item = Target<'s>>> {
        let parent = self.parent(route, reference)?;
        let gateway = match parent.object["spec"].get("parentRef") {
            Some(reference) => self.parent(parent, reference)?,
            None => parent,
        };
        let statuses = &self.status(&parent.key())["listeners"];
        let listeners = list(&parent.object["spec"]["listeners"]).filter(move |listener| {
            let selects = |field: &str, value: &Value| {
                reference[field].is_null() || reference[field] == *value
            };
            let is_served = list(statuses).any(|status| {
                status["name"] == listener["name"]
                    && is_true(status, types::PROGRAMMED)
                    && list(&status["supportedKinds"])
                        .any(|supported| supported["kind"] == kind.name())
            });
            is_served
                && selects("sectionName", &listener["name"])
                && selects("port", &listener["port"])
        });
        Some(
            listeners
                .filter_map(move |listener| {
                    let address = self.address(gateway, listener)?;
                    let own = listener["hostname"]
                        .as_str()
                        .or_else(|| self.generated_name(gateway));
                    let hostnames = shared_hostnames(&route.object, own).into_iter();
                    Some(hostnames.map(move |hostname| Target {
                        route,
                        parent,
                        gateway,
                        listener,
                        hostname,
                        address,
                    }))
                })
                .flatten(),
        )
    }

    fn parent(&self, child: &Document, reference: &Value) -> Option<&Document> {
        self.document(&parent_key(reference, &child.namespace)?)
    }
}

/// The hostnames that both the route and the listener match.
fn shared_hostnames<'v>(route: &'v Value, of_listener: Option<&'v str>) -> Vec<&'v str> {
    let own = of_listener.unwrap_or("*");
    let hostnames: Vec<&str> = list(&route["spec"]["hostnames"])
        .filter_map(Value::as_str)
        .collect();
    if hostnames.is_empty() {
        return vec![own];
    }
    let shared = |hostname: &'v str| {
        if own == "*" {
            Some(hostname)
        } else {
            intersect(own, hostname)
        }
    };
    hostnames.into_iter().filter_map(shared).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_hostname_matches_both_route_and_listener() {
        for (own, hostnames, expected) in [
            (json!(null), json!([]), &["*"][..]),
            (
                json!(null),
                json!(["a.test", "*.b.test"]),
                &["a.test", "*.b.test"],
            ),
            (json!("*.a.test"), json!([]), &["*.a.test"]),
            (
                json!("*.a.test"),
                json!(["b.test", "shop.a.test"]),
                &["shop.a.test"],
            ),
            (json!("shop.a.test"), json!(["*.a.test"]), &["shop.a.test"]),
            (json!("*.a.test"), json!(["*.b.a.test"]), &["*.b.a.test"]),
            (json!("*.a.test"), json!(["a.test"]), &[]),
        ] {
            let route = json!({"spec": {"hostnames": hostnames}});
            assert_eq!(
                shared_hostnames(&route, own.as_str()),
                expected,
                "{own} {hostnames}"
            );
        }
    }
}
