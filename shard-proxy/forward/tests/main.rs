//! Tests of the data plane through its sockets.
//!
//! All files are modules of one program, because each further program costs seconds to compile and link.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod backend_tls;
mod bodies;
mod client_certificates;
mod client_policy;
mod clients;
mod cluster;
mod cors;
mod datagrams;
mod destinations;
mod drain;
mod ejection;
mod endpoints;
mod expressions;
mod external_auth;
mod grpc;
mod headers;
mod http1;
mod http2;
mod http3;
mod keep_alive;
mod large;
mod limits;
mod link;
mod logins;
mod loops;
mod mirrors;
mod names;
mod oauth2_proxy;
mod paths;
mod pressure;
mod retries;
mod retries_bodies;
mod retries_http2;
mod sanitize;
mod session_tickets;
mod sessions;
mod sharded;
mod shared_connections;
mod shares;
mod sockets;
mod strict_peers;
mod support;
mod telemetry;
mod time_limits;
mod tolerance;
mod tunnels;
mod uploads;
mod upstream;
mod versions;
mod websockets;
mod while_asleep;
