//! Tests of replicas that are connected by real sockets.
//!
//! All files are modules of one program, because each further program costs seconds to compile and link.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod group;
mod relay;
mod support;
mod transport;
