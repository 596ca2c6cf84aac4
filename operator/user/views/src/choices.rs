//! The namespaces, and what a form can offer in one of them.

use api_admin::{Choices, ListQuery, ParentChoice, Scope, ServiceChoice};

use crate::gateways;
use crate::inspector::{Busy, Inspector};

impl Inspector {
    /// All namespaces: first those with Gateways or routes, because the console asks about a limited number.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn namespaces(&self) -> Result<Vec<String>, Busy> {
        let all =
            self.inspect(|objects| Vec::from_iter(objects.index().namespace_names().cloned()))?;
        let mut ranked = Vec::new();
        for some in all.chunks(ListQuery::LIMIT_MAX).map(<[String]>::to_vec) {
            ranked.extend(self.inspect(move |objects| {
                let index = objects.index();
                let is_unused = |name: &str| {
                    index.gateways_with_listeners_in(name).next().is_none()
                        && index.routes_in(name).next().is_none()
                };
                Vec::from_iter(some.into_iter().map(|name| (is_unused(&name), name)))
            })?);
        }
        ranked.sort_by_key(|(is_unused, _)| *is_unused);
        Ok(ranked.into_iter().map(|(_, name)| name).collect())
    }

    /// Whether a namespace has a manifest or an object.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn has_namespace(&self, name: String) -> Result<bool, Busy> {
        self.inspect(move |objects| objects.index().namespace_names().any(|own| *own == name))
    }

    /// `None` outside the scope. The namespace need not exist yet.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn choices(&self, scope: &Scope, namespace: &str) -> Result<Option<Choices>, Busy> {
        if !scope.contains(namespace) {
            return Ok(None);
        }
        let (only, namespace) = (scope.only(namespace), namespace.to_owned());
        let (mut choices, keys) = self.inspect(move |objects| {
            let (index, max) = (objects.index(), ListQuery::LIMIT_MAX);
            let services = index
                .services_in(&namespace)
                .filter(|service| !service.is_managed());
            let services = services.take(max).map(|service| {
                let ports = service.ports.iter().filter(|port| port.protocol == "TCP");
                ServiceChoice {
                    name: service.meta.name.clone(),
                    ports: ports.map(|port| port.port).collect(),
                }
            });
            let secrets = index
                .secrets_in(&namespace)
                .filter(|secret| secret.kind == "kubernetes.io/tls");
            let classes: Vec<_> = index
                .classes()
                .filter(|(name, _)| objects.translation().class_status(name).is_some())
                .take(max)
                .collect();
            let shared = classes.iter().filter(|(_, class)| class.front().is_some());
            let choices = Choices {
                services: services.collect(),
                certificates: secrets
                    .take(max)
                    .map(|secret| secret.meta.name.clone())
                    .collect(),
                classes: classes.iter().map(|(name, _)| (*name).clone()).collect(),
                shared_classes: shared.map(|(name, _)| (*name).clone()).collect(),
                ..Choices::default()
            };
            let mut visible = gateways::visible(objects, &only);
            // The form selects the first one.
            visible.sort_by_key(|(key, _)| *key.namespace != *namespace);
            let keys = visible.into_iter().take(max);
            (choices, Vec::from_iter(keys.map(|(key, _)| key)))
        })?;
        let scope = scope.clone();
        choices.gateways = self.rows(keys, move |objects, key| {
            Some(ParentChoice {
                object: (&key).into(),
                listeners: gateways::listeners(objects, &scope, &key),
            })
        })?;
        Ok(Some(choices))
    }
}
