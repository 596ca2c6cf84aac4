//! The entry shard's side of a hop: the connection to a shard that serves a member of a sharded
//! front.
//!
//! ```text
//!   client --> entry shard: open (choose a shard, handshake) --> hop_listener of the serving shard
//!                           relay (copy bytes) <---------------> an ordinary client connection
//!                           exchange (notice of a drain) ------> GOAWAY, Connection: close
//! ```
//! A serving shard never passes a hop on. It passes on single requests of a TLS connection whose
//! host has another member than its server name. A hop with requests ends where it arrives, so
//! there is no loop.

pub(crate) mod encryption;
mod exchange;
pub(crate) mod handshake;
mod open;
mod relay;
mod request;
mod serving;

pub(crate) use self::exchange::receive;
pub(crate) use self::open::{
    ATTEMPTS_MAX, CATCH_UP_MAX, NEXT_AFTER, NoHop, Opened, entry_port, open,
};
pub(crate) use self::relay::relay;
pub(crate) use self::request::{
    SENDS_MAX, accept, find_hop, give_up, mark, unmark, widen_head_limits,
};
pub(crate) use self::serving::{front_without_table, passed_member};
