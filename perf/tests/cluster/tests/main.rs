//! Tests of the chart, and tests in a real Kubernetes.
//!
//! All files are modules of one program, because each further program costs seconds to compile and link.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod chart;
mod infrastructure;
mod installed;
mod kube_source;
mod leaves_nothing;
mod support;
