//! Tests that compare with other projects: the examples of the Gateway API, and kubectl.
//!
//! All files are modules of one program, because each further program costs seconds to compile and link.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod gateway_api_module;
mod kubectl;
