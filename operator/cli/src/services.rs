//! The ports and endpoints of Services.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use api::{BackendKey, ENDPOINTS_ANNOTATION, Kind, Transport};
use serde_json::Value;

use crate::objects::{list, plain, text};
use crate::query::{Id, Objects, Query, SEPARATE_MAX, Selector};
use crate::store::Store;

/// The endpoints of Services, for each of their ports in order.
#[derive(Debug, Default)]
pub(crate) struct Endpoints {
    by_service: BTreeMap<Id, Vec<BTreeSet<Endpoint>>>,
    /// The messages of the API server, if the user must not list EndpointSlices.
    pub(crate) refusals: Vec<String>,
}

/// Ready ones come first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Endpoint {
    is_unready: bool,
    address: String,
}

impl Endpoints {
    /// Reads the EndpointSlices of the Services among the objects.
    pub(crate) async fn read(store: &Store<'_>, objects: &Objects) -> anyhow::Result<Self> {
        let services = Vec::from_iter(objects.iter().filter(|(id, _)| id.is(Kind::Service)));
        let names = BTreeSet::from_iter(services.iter().map(|(id, _)| id.name.as_str()));
        // Without names, the selector takes the slices of all Services.
        let names = match names.len() <= SEPARATE_MAX {
            true => Vec::from_iter(names),
            false => Vec::new(),
        };
        let queries = services.iter().map(|(id, _)| Query {
            labels: Selector::default().with(api::SERVICE_NAME_LABEL, &names),
            ..Query::new(Kind::EndpointSlice, Some(&id.namespace)).optional()
        });
        let found = store.find(Query::merged(queries)).await?;
        let mut slices: BTreeMap<Id, Vec<&Value>> = BTreeMap::new();
        for (id, slice) in &found.objects {
            let name = text(&slice["metadata"]["labels"][api::SERVICE_NAME_LABEL]);
            let service = Id::new(Kind::Service.into(), &id.namespace, &name);
            slices.entry(service).or_default().push(slice);
        }
        let mut by_service = BTreeMap::new();
        for (id, service) in services {
            let mut ports = Vec::new();
            for port in list(&service["spec"]["ports"]) {
                ports.push(
                    match (service["spec"]["externalName"].as_str(), slices.get(id)) {
                        (Some(name), _) => [Endpoint::new(name, &port["port"], true)].into(),
                        (None, Some(slices)) => slices
                            .iter()
                            .flat_map(|slice| of_slice(slice, port))
                            .collect(),
                        (None, None) if store.client.cluster().is_some() => BTreeSet::new(),
                        (None, None) => of_folder(store, id, service, port).await?,
                    },
                );
            }
            by_service.insert(id.clone(), ports);
        }
        Ok(Self {
            by_service,
            refusals: found.refusals,
        })
    }

    /// The endpoints of each port. `None` for another kind, and if the user must not list them.
    pub(crate) fn json(&self, service: &Id) -> Option<Vec<Vec<Value>>> {
        let ports = self
            .by_service
            .get(service)
            .filter(|_| self.refusals.is_empty())?;
        let fields = |endpoint: &Endpoint| serde_json::json!({"address": endpoint.address, "ready": !endpoint.is_unready});
        Some(
            ports
                .iter()
                .map(|port| port.iter().map(fields).collect())
                .collect(),
        )
    }

    /// The first `max` endpoints of a port, or of all ports, as a cell of a table.
    pub(crate) fn text(&self, service: &Id, port: Option<usize>, max: usize) -> String {
        let ports = self
            .by_service
            .get(service)
            .into_iter()
            .flatten()
            .enumerate();
        let ports = ports.filter(|(at, _)| port.is_none_or(|port| port == *at));
        let all = BTreeSet::from_iter(ports.flat_map(|(_, endpoints)| endpoints));
        let shown = all
            .iter()
            .take(max)
            .map(|endpoint| match endpoint.is_unready {
                true => format!("{} (not ready)", endpoint.address),
                false => endpoint.address.clone(),
            });
        let shown = Vec::from_iter(shown).join(",");
        match all.len() {
            0 if self.refusals.is_empty() => "<none>".into(),
            0 => "<unknown>".into(),
            count if count > max => format!("{shown} and {} more", count - max),
            _ => shown,
        }
    }
}

impl Endpoint {
    fn new(host: &str, port: &Value, is_ready: bool) -> Self {
        let ip = host.parse::<IpAddr>().ok();
        let number = port.as_u64().and_then(|port| u16::try_from(port).ok());
        Self {
            is_unready: !is_ready,
            address: match ip.zip(number) {
                Some(address) => SocketAddr::from(address).to_string(),
                None => format!("{host}:{}", plain(port)),
            },
        }
    }
}

/// `80/TCP`, or `80:30080/TCP` with a port on the nodes, as in kubectl.
pub(crate) fn port_text(port: &Value) -> String {
    let on_nodes = port["nodePort"].as_u64().map(|number| format!(":{number}"));
    let protocol = port["protocol"].as_str().unwrap_or("TCP");
    format!(
        "{}{}/{protocol}",
        plain(&port["port"]),
        on_nodes.unwrap_or_default()
    )
}

/// The ports of a slice have the names of the Service's ports. An endpoint without the condition is ready.
fn of_slice<'v>(slice: &'v Value, port: &Value) -> impl Iterator<Item = Endpoint> + use<'v> {
    let own = list(&slice["ports"]).find(|own| text(&own["name"]) == text(&port["name"]));
    list(&slice["endpoints"]).filter_map(move |endpoint| {
        let (host, is_ready) = (
            endpoint["addresses"][0].as_str()?,
            endpoint["conditions"]["ready"] != false,
        );
        Some(Endpoint::new(host, &own?["port"], is_ready))
    })
}

/// The endpoints in the annotation. Without it, only the operator knows the echo backend that `up` gives a Service.
async fn of_folder(
    store: &Store<'_>,
    id: &Id,
    service: &Value,
    port: &Value,
) -> anyhow::Result<BTreeSet<Endpoint>> {
    let ready = |address: String| Endpoint {
        is_unready: false,
        address,
    };
    if let Some(addresses) = service["metadata"]["annotations"][ENDPOINTS_ANNOTATION].as_str() {
        return Ok(addresses
            .split(',')
            .map(|of| ready(of.trim().to_owned()))
            .collect());
    }
    let number = port["port"]
        .as_u64()
        .and_then(|port| u16::try_from(port).ok());
    let transport = if port["protocol"] == "UDP" {
        Transport::Udp
    } else {
        Transport::Tcp
    };
    let key = BackendKey::new(&id.namespace, &id.name, number.unwrap_or_default()).with(transport);
    let fact = operator_explain::Lookup::all(store.client)
        .backend(&key)
        .await?
        .into_iter();
    Ok(fact
        .flat_map(|fact| fact.endpoints)
        .map(|of| ready(operator_explain::address(&of)))
        .collect())
}
