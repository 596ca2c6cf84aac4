//! Processor time of Shardway and other proxies for the same work, measured in turns and printed as a table.

mod fleet;
mod grpc;
mod http3;
mod l4;
mod pool;
mod proxy;
mod requests;
mod schedule;
mod tls;

pub(crate) use self::fleet::Options;
pub(crate) use self::grpc::grpc;
pub(crate) use self::http3::{Http3Options, http3};
pub(crate) use self::l4::l4;
pub(crate) use self::pool::{PoolOptions, pool};
pub(crate) use self::proxy::proxy;
pub(crate) use self::schedule::Schedule;
pub(crate) use self::tls::tls;
