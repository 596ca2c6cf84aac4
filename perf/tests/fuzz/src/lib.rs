//! Decoders of input that a tenant, a client or a damaged disk controls, as functions of bytes. They must not panic.
//!
//! `cargo xtask fuzz TARGET` searches for new inputs with libFuzzer. The tests replay those in `inputs`: one in each line, in hexadecimal.
//!
//! | target | input |
//! |---|---|
//! | `hello` | the first bytes of a TLS connection |
//! | `hop` | the handshake between two shards of a sharded address |
//! | `http3` | a stream or the first packet of an HTTP/3 client |
//! | `log` | records of the Raft log |
//! | `manifests` | YAML, from the file to the translated entries |
//! | `processor` | the answers of an external processor |
//! | `snapshot` | keys, entries, facts and commands of the routing snapshot |

mod manifests;
mod snapshot;

/// Decodes one input. Panics if it finds a defect.
pub type Target = fn(&[u8]);

/// All targets, by name.
pub const TARGETS: &[(&str, Target)] = &[
    ("hello", shard_proxy_forward::fuzz::hello),
    ("hop", shard_proxy_forward::fuzz::hop),
    ("http3", shard_proxy_forward::fuzz::http3),
    ("log", operator_consensus::fuzz::log),
    ("manifests", manifests::manifests),
    ("processor", shard_proxy_forward::fuzz::processor),
    ("snapshot", snapshot::snapshot),
];
