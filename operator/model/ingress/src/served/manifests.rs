//! Converts served Ingresses to manifests, as `shardway migrate` does, but with the settings and objects of the installation.

use std::cell::RefCell;
use std::collections::BTreeSet;

use api::ObjectKey;
use operator_index::Index;

use super::Served;
use super::stored::{Input, Stored, ingress_document};
use crate::Conversion;
use crate::settings::Surroundings;

impl Served {
    /// The Ingresses that must be converted together with one: those of its namespace that share hosts. `None` if there are more than `max`.
    pub fn sharing_hosts(&self, ingress: &ObjectKey, max: usize) -> Option<BTreeSet<ObjectKey>> {
        let (mut found, mut open) = (BTreeSet::from([ingress.clone()]), vec![ingress]);
        while let Some(next) = open.pop() {
            let sites = self.sites.get(next).into_iter().flatten();
            let others = sites.flat_map(|site| self.ingresses_by_site.of(site));
            for other in others.filter(|other| other.namespace == ingress.namespace) {
                if found.insert(other.clone()) {
                    open.push(other);
                }
                if found.len() > max {
                    return None;
                }
            }
        }
        Some(found)
    }

    /// Also returns the objects that the conversion has read. `None` while the ConfigMap of ingress-nginx is not read.
    pub fn manifests(
        &self,
        index: &Index,
        ingresses: &BTreeSet<ObjectKey>,
    ) -> Option<(Conversion, Vec<ObjectKey>)> {
        let stores = Stored {
            index,
            inputs: &RefCell::default(),
        };
        // Ingresses that share hosts have one address.
        let site = ingresses
            .iter()
            .find_map(|key| self.sites.get(key)?.first());
        let address = self.addresses.of(site.and_then(|site| site.address));
        let around = Surroundings {
            config: address.config.current.as_ref()?,
            options: &address.options(self.level),
            services: &stores.services(),
            stores: &stores,
        };
        let documents = ingresses.iter().map(|key| ingress_document(index, key));
        let documents = Vec::from_iter(documents.flatten());
        let conversion = crate::convert_in(&documents, None, around, BTreeSet::new());
        let read = stores
            .inputs
            .take()
            .into_iter()
            .filter_map(|input| match input {
                Input::Object(key) => Some(key),
                Input::Host(_) | Input::Gateway(_) => None,
            });
        Some((conversion, read.collect()))
    }
}
