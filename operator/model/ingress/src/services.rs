//! The ports of Services. An Ingress can name a port, a route needs its number, and a BackendPolicy needs its name.

use std::collections::BTreeMap;

use operator_objects::Document;
use serde_json::{Value, json};

use crate::values::{Parsed, object_name};

/// Returns `spec.ports` for a namespace and a name.
type PortsOf<'a> = dyn Fn(&str, &str) -> Vec<Value> + 'a;

pub(crate) struct Services<'a>(pub(crate) Box<PortsOf<'a>>);

/// A port of a Service in the namespace of its Ingress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Backend {
    pub(crate) service: String,
    pub(crate) port: u64,
    /// Whether the input has this port. Without it, the next two fields are `None`.
    pub(crate) is_known: bool,
    pub(crate) port_name: Option<String>,
    pub(crate) app_protocol: Option<String>,
}

impl Backend {
    pub(crate) fn reference(&self) -> Value {
        json!({"name": self.service, "port": self.port})
    }
}

impl<'a> Services<'a> {
    pub(crate) fn of_documents(documents: &'a [Document]) -> Self {
        let services = documents
            .iter()
            .filter(|document| document.group.is_empty() && document.kind == "Service");
        let all =
            BTreeMap::from_iter(services.map(|service| (service.key(), &service.object["spec"])));
        Self(Box::new(move |namespace, name| {
            let spec = all.get(&api::Kind::Service.object(namespace, name));
            let spec = spec.copied().unwrap_or(&Value::Null);
            Self::ports(
                items(&spec["ports"]).to_vec(),
                spec["type"] == "ExternalName",
            )
        }))
    }

    /// An external name without ports has all of them. The item `null` stands for those.
    pub(crate) fn ports(listed: Vec<Value>, is_external_name: bool) -> Vec<Value> {
        match listed.is_empty() && is_external_name {
            true => vec![Value::Null],
            false => listed,
        }
    }

    /// The first port of a Service.
    pub(crate) fn first_port(&self, namespace: &str, name: &str) -> Parsed<Backend> {
        let ports = self.0(namespace, &object_name(name)?);
        let first = ports
            .first()
            .filter(|port| !port.is_null())
            .ok_or_else(|| format!("there is no Service {name} with a port; add it"))?;
        self.resolve(
            namespace,
            &json!({"service": {"name": name, "port": {"number": first["port"]}}}),
        )
    }

    /// Resolves an `IngressBackend`.
    pub(crate) fn resolve(&self, namespace: &str, backend: &Value) -> Parsed<Backend> {
        let (name, wanted) = (&backend["service"]["name"], &backend["service"]["port"]);
        let name = name
            .as_str()
            .ok_or("set service.name and service.port; other backends are not supported")?;
        let ports = self.0(namespace, name);
        let wanted_name = wanted["name"].as_str().filter(|name| !name.is_empty());
        let known = ports.iter().find(|port| match wanted_name {
            Some(name) => port["name"] == name,
            None => {
                wanted["number"].is_number()
                    && port["port"] == wanted["number"]
                    && port["protocol"] != "UDP"
            }
        });
        // ingress-nginx also accepts a targetPort (`serviceEndpoints` in `controller.go`).
        let target = &wanted[if wanted_name.is_some() {
            "name"
        } else {
            "number"
        }];
        let has_target = |port: &&Value| {
            !target.is_null() && port["targetPort"] == *target && port["protocol"] != "UDP"
        };
        let known = known.or_else(|| ports.iter().find(has_target));
        let number = known.map_or(&wanted["number"], |port| &port["port"]);
        let number = number.as_u64().filter(|port| (1..=65535).contains(port));
        let port = number.ok_or_else(|| match wanted_name {
            Some(port) => format!("there is no Service {name} with the port {port:?}; add the Service, or write the port's number"),
            None => "set service.port.number or service.port.name".to_owned(),
        })?;
        let text = |field: &str| {
            Some(
                known?[field]
                    .as_str()
                    .filter(|text| !text.is_empty())?
                    .to_owned(),
            )
        };
        Ok(Backend {
            service: object_name(name)?,
            port,
            is_known: known.is_some() || ports == [Value::Null],
            port_name: text("name"),
            app_protocol: text("appProtocol"),
        })
    }
}

/// The items of a list; none for another value.
pub(crate) fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}
