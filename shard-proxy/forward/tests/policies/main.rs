//! Tests of SecurityPolicies, TrafficPolicies and BackendPolicies through the sockets of the data plane.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod access_tokens;
mod additive;
mod addresses;
mod api_keys;
mod authorization;
mod authorizers;
mod balancing;
mod browsers;
mod compression;
mod issuer;
mod issuer_options;
mod logins;
mod passwords;
mod processor;
mod processors;
mod rate_limits;
mod session_claims;
mod site;
#[path = "../support/mod.rs"]
mod support;
mod tokens;
mod traffic;
