//! Selects the member of a shared address by the host of each request.
//!
//! In clear text, a connection belongs to the front, so this is the only way. Within TLS, the
//! server name has selected a member. If its listener routes by host, the first request for another
//! member gives the connection a view of the front, and it continues as one in clear text does.

use std::rc::Rc;
use std::sync::Arc;

use shard_proxy_table::head::AsValue;
use shard_proxy_table::head::request::Parts;

use super::{Client, Connection, Owner};
use crate::host;

impl Connection {
    /// Whether it is a hop on which each request names its member.
    #[inline]
    pub(crate) fn is_hop_with_requests(&self) -> bool {
        self.socket.is_hop_with_requests()
    }

    /// The view that has the hops and the views of members.
    pub(crate) fn front_view(self: &Rc<Self>) -> Rc<Self> {
        Rc::clone(self.front_view_within_tls().unwrap_or(self))
    }

    /// See [`Connection::for_request`].
    pub(super) fn for_host(self: &Rc<Self>, parts: &Parts) -> Option<Rc<Self>> {
        if self.is_hop_with_requests() {
            return None;
        }
        let Some(owner) = self.owner_of_request(parts) else {
            self.state.sni_member_had_request.set(true);
            return Some(Rc::clone(self));
        };
        let front = if self.tls {
            self.front_view_or_init()
        } else {
            self
        };
        match owner {
            Owner::Local(member) => Some(front.for_member(member)),
            Owner::Remote(_) => None,
        }
    }

    /// `None` if the Gateway of the connection answers the request without a further view.
    fn owner_of_request(&self, parts: &Parts) -> Option<Owner> {
        let authority = host::authority(parts)?;
        let host = host::matched(authority.as_value())?;
        let is_with_sni_member = self.tls && self.front_view_within_tls().is_none();
        if is_with_sni_member && self.server_name.as_deref() == Some(&*host) {
            return None;
        }
        let owner = self.worker.members.find(self.state.socket(), &host)?;
        let is_own = is_with_sni_member && *owner.key() == self.gateway.key;
        (!is_own).then_some(owner)
    }

    fn front_view_within_tls(&self) -> Option<&Rc<Self>> {
        self.views.get()?.front.get()
    }

    /// Returns the view of the front for a request of a TLS connection.
    fn front_view_or_init(&self) -> &Rc<Self> {
        // The connection still drains with the member of its server name, which no view knows.
        if self.is_ending() {
            self.retire();
        }
        let views = self.views.get_or_init(Box::default);
        views.front.get_or_init(|| {
            let client = Client {
                socket: Rc::clone(self.state.socket()),
                ..self.client()
            };
            let front = self.view_by_host(&client, Arc::clone(client.port_config()));
            // The view must know the first tenant, to notice a second one.
            let server_name = self.server_name.as_deref().unwrap_or_default();
            if self.state.sni_member_had_request.get() {
                match self.worker.members.find(&client.socket, server_name) {
                    Some(Owner::Local(first)) => drop(front.for_member(first)),
                    Some(Owner::Remote(_)) | None => {
                        front.passing().tenant.replace(Some(self.state.tenant()));
                    }
                }
            }
            front
        })
    }
}
