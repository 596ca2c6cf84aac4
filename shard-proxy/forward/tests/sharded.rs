//! A sharded front: several data planes that pass clients on to each other.

mod clear_text;
mod clients;
mod distance;
mod drains;
mod host_routing;
mod http3;
mod networks;
mod policies;
mod pool;
mod rate_limits;
mod spans;
mod tenants;
mod tls;
