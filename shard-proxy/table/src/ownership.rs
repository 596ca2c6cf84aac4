//! Keeps the requests for a Tenant's hostnames from the routes of other tenants.

use api_snapshot::config::HostOwners;

/// The owners of hostnames, for the routes of one listener.
#[derive(Clone, Copy)]
pub(crate) struct Ownership<'t> {
    pub(crate) owners: &'t HostOwners,
    pub(crate) listener_namespace: &'t str,
}

impl Ownership<'_> {
    #[cold]
    pub(crate) fn permits(self, host: &str, route_namespace: &str) -> bool {
        self.owners
            .permits(host, route_namespace, self.listener_namespace)
    }
}
