//! Divides a shard among its tenants: budgets, shares of connections and of the CPU, quotas, and the
//! counters of each tenant's traffic. It knows no protocol.
//!
//! May use: `base`.

pub(crate) mod budget;
mod deprecated;
pub(crate) mod guests;
pub(crate) mod quota;
pub(crate) mod route_series;
pub(crate) mod scheduler;
pub(crate) mod shares;
pub(crate) mod sli;
pub(crate) mod throttle;
pub(crate) mod traffic;
