//! Backends that scale to zero: the annotations of their Services and workloads.

use std::fmt;
use std::time::Duration;

/// On a Service: `deployment/NAME` or `statefulset/NAME` in its namespace. Shardway scales it up when a request arrives.
pub const WORKLOAD_ANNOTATION: &str = "shardway.dev/wake";
/// On a Service: how long a request waits for an endpoint, 1s to 10m; default: 30s.
pub const TIMEOUT_ANNOTATION: &str = "shardway.dev/wake-timeout";
/// On a Service: the time without a request after which Shardway scales the workload to zero, at least 10s; default: never.
pub const IDLE_ANNOTATION: &str = "shardway.dev/wake-idle";
/// On a workload, with the value `true`. Without it, the permission to edit a Service would be sufficient to scale any workload.
pub const CONSENT_ANNOTATION: &str = "shardway.dev/may-sleep";

/// The annotations of a Service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wake {
    /// See [`WORKLOAD_ANNOTATION`].
    pub workload: Workload,
    /// See [`TIMEOUT_ANNOTATION`].
    pub timeout: Duration,
    /// See [`IDLE_ANNOTATION`].
    pub idle: Option<Duration>,
}

/// An object with pods and a `scale` subresource.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Workload {
    /// Its namespace.
    pub namespace: String,
    /// `Deployment` or `StatefulSet`, of the API group `apps`.
    pub kind: &'static str,
    /// Its name, a DNS subdomain.
    pub name: String,
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}/{}", self.kind, self.namespace, self.name)
    }
}

/// What the operator does with a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WakeAction {
    /// Scale it from 0 to 1.
    Wake,
    /// Scale it to 0.
    Sleep,
    /// Report that requests have waited for the whole timeout.
    ReportTimeout,
}
