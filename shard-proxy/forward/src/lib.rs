//! The request path: sockets, TLS, HTTP, matching, filters, endpoints.
//!
//! ```text
//!   DataPlane (control)  --prepare/activate/set_backend-->  shared cells (ArcSwap)
//!                                                               |  read once for each request
//!   worker thread (one for each core): accept -> tls -> http -> host, path -> table -> steps -> pick -> send
//!                                             \-> tunnel                                              -> respond -> log
//! ```
//!
//! The modules are in eight *rooms*. A room uses only rooms below it. Its file lists them after its
//! purpose, and a test in `xtask` checks that list.
//!
//! ```text
//!   control      DataPlane, worker threads
//!   downstream   sockets and connections of clients, tunnels, datagrams
//!   request      the phases of one request, its response and its record
//!   state        Gateways, policies, the context of workers and connections, metrics
//!   upstream     backends, endpoints, pools
//!   protocol     TCP, certificates, HTTP/1.1, HTTP/2, HTTP/3, gRPC
//!   tenancy      budgets, shares, the scheduler, quotas
//!   base         settings, causes, counters, timers, reused memory
//! ```
//!
//! **Invariants**
//! - The socket of a connection determines its Gateway and listener port. Only on a shared address, the server name or the Host
//!   header selects one of its members.
//! - A connection is passed on at most once, and so is a request: to a shard that has confirmed
//!   the name and its member (`downstream/hop.rs`).
//! - An address accepts connections for one Gateway at a time. Connections that wait in a socket are accepted before it closes.
//! - A request reads its Gateway's table once and uses it until it ends.
//! - The path that is forwarded selects the rule that was matched, however a backend reads it.
//! - A connection to an endpoint that carries a login serves only the client that has logged in.
//! - HTTP messages are parsed, validated and written again; none is forwarded verbatim. `http1`, `http2` and `http3` have our own codecs.
//! - Workers share no lock: each has its own connections, pools and timers. Shared cells are swapped; counters and the health
//!   of endpoints are relaxed atomics. Short locks exist only for quotas, retry budgets, rate limits, `connectionsPerClient`, requests that wait for a
//!   backend at zero, QUIC packets that reach another worker, and the first use of a certificate.
//! - Each wait for a client has a limit, so that no client can hold a connection, a stream or an endpoint forever.
//! - A tenant cannot take the connections (`tenancy/shares.rs`) or the CPU (`tenancy/scheduler.rs`) of
//!   another tenant, or exceed its budget (`tenancy/budget.rs`).
//! - A request is sent to a second endpoint only if the first did not process it, or if it may be repeated.
//! - A mirror never delays a request or changes its result. Each limit for copies drops copies.
//! - An ejected endpoint is tried again in bounded time. Ejection never leaves a backend without an endpoint.
//! - The address of an endpoint is checked after name resolution, immediately before the connection is opened.
//! - A failed request has one cause, in the log and in a metric.
//!
//! It deliberately does not know: the operator, the delta stream, files.

mod base;
mod control;
mod downstream;
mod protocol;
mod request;
mod state;
mod tenancy;
mod upstream;

use shard_proxy_table::message::{filters, header_change, headers, host, list_header, upgrade};

pub use base::config::{ForwardConfig, MemoryLimit};
pub use base::destination::{Destinations, ProtectedAddress};
pub use control::plane::{CertificateError, DataPlane, PrepareError, PreparedGateway};
#[doc(hidden)]
pub use downstream::fuzz;
pub use state::metrics::Load;
pub use upstream::BackendHandle;

/// A Gateway's table with the backends of this proxy.
pub type GatewayTable = shard_proxy_table::SubTable<BackendHandle>;
