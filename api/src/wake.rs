//! Backends that scale to zero: the annotations of their Services and workloads.

use std::fmt;
use std::time::Duration;

/// Names the workload behind a Service that scales to zero. When a request arrives and the Service has no ready endpoint, the request
/// waits, and the operator scales the workload from 0 to 1. The workload needs `shardway.dev/may-sleep`, and the operator needs `--wake`
/// (chart value `wake.enabled`). If one of the `wake` annotations is invalid, the Service is served but not woken, and its routes report
/// the mistake in `ResolvedRefs`.
///
/// - Annotation on: Service
/// - Set by: user
/// - Value: `deployment/NAME` or `statefulset/NAME`, in the namespace of the Service
pub const WORKLOAD_ANNOTATION: &str = "shardway.dev/wake";
/// How long a request waits for an endpoint before it gets status 504. Has no effect without `shardway.dev/wake`.
///
/// - Annotation on: Service
/// - Set by: user
/// - Value: a duration from `1s` to `10m`; default: `30s`
pub const TIMEOUT_ANNOTATION: &str = "shardway.dev/wake-timeout";
/// The time without a request after which the operator scales the workload to zero. Has no effect without `shardway.dev/wake`.
///
/// - Annotation on: Service
/// - Set by: user
/// - Value: a duration from `10s` to `720h`; default: never
pub const IDLE_ANNOTATION: &str = "shardway.dev/wake-idle";
/// Permits the operator to scale this workload from and to zero. Without this annotation, the permission to edit a Service would be
/// sufficient to scale any workload.
///
/// - Annotation on: Deployment, StatefulSet
/// - Set by: user
/// - Value: `"true"`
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
