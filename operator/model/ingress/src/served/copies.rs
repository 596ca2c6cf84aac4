//! Converts some Ingresses apart from the others, to try other versions of them.

use api::{GatewayKey, Kind, ObjectKey};
use operator_index::Index;
use operator_index::host_names::host_id;

use super::Served;
use super::settings::Site;
use super::stored::Input;

impl Served {
    /// The same settings and ConfigMap, for another index.
    #[must_use]
    pub fn without_ingresses(&self) -> Self {
        Self {
            addresses: self.addresses.copy(),
            wanted_level: self.wanted_level,
            is_level_too_low: self.is_level_too_low,
            ..Self::default()
        }
    }

    /// Whether an object is a ConfigMap of ingress-nginx or has its headers, so that all Ingresses of an address depend on it.
    pub fn is_config(&self, key: &ObjectKey) -> bool {
        self.addresses.iter().any(|address| address.is_config(key))
    }

    /// The Gateway that serves a host for the Ingresses of a namespace that name a class.
    pub fn gateway_of(
        &self,
        index: &Index,
        namespace: &str,
        class: Option<&str>,
        host: &str,
    ) -> Option<&GatewayKey> {
        let site = self.site(index, namespace, class, host);
        self.derived.get(&site)?.gateway.as_ref()
    }

    /// Whether an Ingress in `namespace` with this class and host would use the Gateway. The Gateway
    /// can be in another namespace.
    pub fn is_gateway_of(
        &self,
        index: &Index,
        gateway: &ObjectKey,
        namespace: &str,
        class: Option<&str>,
        host: &str,
    ) -> bool {
        let site = self.site(index, namespace, class, host);
        let name = self.addresses.of(site.address).gateway_name(host);
        Kind::of(gateway) == Some(Kind::Gateway)
            && (gateway.name == name.as_str() || gateway.name == host_id(&name).as_str())
            && Site::of(index, &gateway.namespace, host, site.address) == site
    }

    fn site(&self, index: &Index, namespace: &str, class: Option<&str>, host: &str) -> Site {
        let role = self.addresses.settings().role(index, class);
        Site::of(index, namespace, host, role.and_then(|(_, number)| number))
    }

    /// The Ingresses of the hosts for which an object can be the successor. It can be in another namespace than the derived Gateway.
    pub fn replaceable_by(&self, key: &ObjectKey) -> Vec<ObjectKey> {
        if Kind::of(key) != Some(Kind::Gateway) {
            return Vec::new();
        }
        let sites = self.sites_by_input.of(&Input::Gateway(key.name.clone()));
        let ingresses = sites.flat_map(|site| self.ingresses_by_site.of(&**site));
        ingresses.cloned().collect()
    }

    /// All objects that it has added to its index.
    pub fn derived_objects(&self) -> impl Iterator<Item = &ObjectKey> {
        self.hashes.keys()
    }

    /// The objects of the complete installation that its conversions would read there.
    pub fn inputs_in(&self, complete: &Self, index: &Index) -> Vec<ObjectKey> {
        let mut inputs = Vec::new();
        for (site, derived) in &self.derived {
            inputs.extend(complete.ingresses_by_site.of(&**site).cloned());
            for input in &derived.inputs {
                match input {
                    Input::Object(object) => inputs.push(object.clone()),
                    Input::Gateway(name) => {
                        let successors = complete.successors.of(name);
                        inputs.extend(
                            successors.map(|key| Kind::Gateway.object(&key.namespace, &key.name)),
                        );
                    }
                    Input::Host(host) => {
                        let authorizers = self.addresses.settings().authorizers.iter();
                        let of_platform = authorizers
                            .map(|service| Site::of(index, &service.namespace, host, site.address));
                        let own = [site.tenant.clone(), None].map(|tenant| Site {
                            host: host.clone(),
                            tenant,
                            address: site.address,
                        });
                        for other in of_platform.chain(own) {
                            inputs.extend(complete.ingresses_by_site.of(&other).cloned());
                        }
                    }
                }
            }
        }
        inputs
    }
}
