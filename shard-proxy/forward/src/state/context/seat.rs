//! Counts a connection for a tenant.

use std::net::IpAddr;
use std::sync::Arc;

use crate::base::cause::ConnectionCause;
use crate::tenancy::budget::Limit;
use crate::tenancy::shares::{Shares, Tenant};

/// A connection's place in the budget of a tenant, and in its share of the shard.
pub(super) struct Seat {
    pub(super) tenant: Arc<Tenant>,
    /// Set if the budget counts the connections of each client.
    client: Option<IpAddr>,
}

/// Why a tenant cannot have a connection.
pub(crate) struct NoSeat {
    pub(crate) cause: ConnectionCause,
    pub(super) limit: Limit,
}

impl From<Limit> for NoSeat {
    fn from(limit: Limit) -> Self {
        Self {
            cause: ConnectionCause::OverBudget,
            limit,
        }
    }
}

impl Seat {
    /// [`Seat::release`] must follow.
    pub(super) fn take(
        shares: &Shares,
        tenant: Arc<Tenant>,
        client: IpAddr,
    ) -> Result<Self, NoSeat> {
        let open = tenant.open();
        shares.admit(&tenant).map_err(|cause| NoSeat {
            cause,
            limit: Limit::FairShare,
        })?;
        match tenant.account.admit_connection(open, client) {
            Ok(is_counted) => Ok(Self {
                tenant,
                client: is_counted.then_some(client),
            }),
            Err(limit) => {
                shares.closed(&tenant);
                Err(limit.into())
            }
        }
    }

    pub(super) fn release(&self, shares: &Shares) {
        shares.closed(&self.tenant);
        if let Some(client) = self.client {
            self.tenant.account.end_connection(client);
        }
    }
}
