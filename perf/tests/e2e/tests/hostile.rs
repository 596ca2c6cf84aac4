//! A hostile tenant, client or backend attacks the shards that it shares with another tenant. Each test checks the defence, and
//! that the other tenant has no errors meanwhile. One module for each way to attack.

mod backends;
mod connections;
mod manifests;
mod paths;
mod references;
mod tenant;
