//! Tests of the translation, from manifests to entries and statuses.
//!
//! All files are modules of one program, because each further program costs seconds to compile and link.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod authorizer_headers;
mod behaviour;
mod classes;
mod client_policies;
mod common;
mod conformance;
mod controller;
mod destinations;
mod fallback;
mod gateway_api_examples;
mod goldens;
mod incremental;
mod infrastructure;
mod last_good;
mod limits;
mod listener_sets;
mod parallel;
mod related;
mod request_policies;
mod shadowed;
mod unread;
mod while_asleep;
