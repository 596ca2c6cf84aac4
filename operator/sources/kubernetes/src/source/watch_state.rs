//! The state of one watch: its objects, and why it cannot be read.

use api::kind::Presence;
use api::{Kind, ObjectKey};
use operator_objects::spec::{Crd, Event, Object};
use operator_objects::{Problem, Unread};
use tokio::task::AbortHandle;

use crate::api_server::Outcome;
use crate::reflector::{Changes, Reflector, WatchEvent};
use crate::watch::{Report, Target};

/// A running watch. It stops when this is dropped.
pub(super) struct WatchState {
    pub(super) kind: Kind,
    pub(super) namespace: Option<String>,
    /// If only one object is watched.
    name: Option<String>,
    reflector: Reflector,
    is_missing: bool,
    is_forbidden: bool,
    /// The last error since the last quorum read.
    error: Option<String>,
    task: AbortHandle,
}

impl Drop for WatchState {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl WatchState {
    pub(super) fn new(target: Target, task: AbortHandle) -> Self {
        Self {
            kind: target.kind,
            namespace: target.namespace,
            name: target.name,
            reflector: Reflector::default(),
            is_missing: false,
            is_forbidden: false,
            error: None,
            task,
        }
    }

    /// Whether the objects were listed, or cannot be listed because the kind or the permission is missing.
    pub(super) fn is_settled(&self) -> bool {
        self.reflector.is_complete() || self.is_missing || self.is_forbidden
    }

    /// The version of an object that it has; empty before its first event. `None` for an object that
    /// it does not watch.
    pub(super) fn version_of(&self, key: &ObjectKey) -> Option<&str> {
        let is_watched = Kind::of(key) == Some(self.kind)
            && self
                .namespace
                .as_ref()
                .is_none_or(|own| *own == key.namespace)
            && self.name.as_ref().is_none_or(|own| *own == key.name);
        is_watched.then(|| self.reflector.resource_version(key).unwrap_or_default())
    }

    /// Whether the objects were listed once.
    pub(super) fn is_listed(&self) -> bool {
        self.reflector.is_complete()
    }

    /// Whether objects may exist that were never listed. `has_crd` is whether the API server has the CRD of the kind.
    fn is_unread(&self, has_crd: bool) -> bool {
        // An API server that has just started does not serve all CRDs yet.
        let may_exist = self.kind.info().presence == Presence::Required || has_crd;
        !self.is_listed() && (!self.is_missing || may_exist)
    }

    /// Adds the objects that may exist although they were never listed.
    pub(super) fn add_unread(&self, has_crd: bool, unread: &mut Unread) {
        // Nothing is committed for a CRD.
        if !self.is_unread(has_crd) || self.kind == Kind::CustomResourceDefinition {
            return;
        }
        let namespace = self.namespace.clone();
        match &self.name {
            Some(name) => {
                let namespace = namespace.unwrap_or_default();
                unread.objects.insert(self.kind.object(&namespace, name));
            }
            None => {
                unread.kinds.insert((self.kind, namespace));
            }
        }
    }

    /// Applies a report and adds changes of objects to `changes`.
    pub(super) fn apply(&mut self, report: Report, changes: &mut Changes) {
        match report {
            Report::Event(event) => {
                if event == WatchEvent::ListCompleted {
                    self.recovered();
                    // The index learns from CRDs which kinds exist.
                    if self.kind.info().presence == Presence::Gated {
                        changes
                            .events
                            .push(Event::Apply(Object::Crd(Crd::of_gated(self.kind))));
                    }
                }
                self.reflector.apply(event, changes);
            }
            Report::Metadata(_) => {}
            Report::CaughtUp(mark) if mark.outcome != Outcome::Passed => {}
            Report::CaughtUp(_) => self.recovered(),
            // Not reports of a watch.
            Report::Read(..) | Report::Retry(_) => {}
            Report::Missing => {
                if !self.is_missing && self.kind.info().presence != Presence::Gated {
                    tracing::warn!(
                        kind = %self.kind,
                        "kind is missing in the API server; watching starts when its CRD is installed"
                    );
                }
                self.is_missing = true;
            }
            Report::Forbidden(error) => {
                if !self.is_forbidden {
                    tracing::error!(
                        kind = %self.kind,
                        namespace = self.namespace,
                        error,
                        "permission to read objects is missing; what refers to them stays as it is"
                    );
                }
                self.is_forbidden = true;
                self.error = Some(error);
            }
            Report::Failed(error) => {
                if self.error.is_none() {
                    tracing::warn!(
                        kind = %self.kind,
                        namespace = self.namespace,
                        error,
                        "watch failed; retrying, and using the last state meanwhile"
                    );
                }
                self.error = Some(error);
            }
        }
    }

    fn recovered(&mut self) {
        self.is_missing = false;
        self.is_forbidden = false;
        self.error = None;
    }

    /// Why the objects cannot be read, if so. `has_crd` is whether the API server has the CRD of the kind.
    ///
    /// An error means that committed objects stay as they are, because newer versions may exist.
    pub(super) fn problem(&self, has_crd: bool) -> Option<Problem> {
        let kind = self.kind;
        let info = kind.info();
        if self.is_missing && info.presence == Presence::Gated {
            return None;
        }
        let message = if self.is_missing {
            let versions = info.versions.join(" or ");
            format!(
                "kind {kind} ({}) is not in this cluster in version {versions}; install its CRD",
                info.group
            )
        } else {
            let error = self.error.as_ref()?;
            let namespace = self.namespace.as_ref();
            let place = namespace.map_or(String::new(), |name| format!(" in namespace {name}"));
            format!("kind {kind} cannot be watched{place}: {error}")
        };
        let is_error = self.is_unread(has_crd) && kind != Kind::CustomResourceDefinition;
        Some(Problem {
            origin: None,
            object: None,
            message,
            is_error,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_unreadable_kind_is_an_error_if_committed_objects_may_exist() {
        let is_error = |kind, report, has_crd| {
            let task = api_telemetry::task::spawn("test", async {}).abort_handle();
            let target = Target {
                kind,
                namespace: None,
                name: None,
                is_metadata: false,
            };
            let mut watch = WatchState::new(target, task);
            watch.apply(report, &mut Changes::default());
            watch.problem(has_crd).map(|problem| problem.is_error)
        };
        let forbidden = || Report::Forbidden("no".into());
        for (kind, report, has_crd, expected) in [
            (Kind::HttpRoute, Report::Missing, false, true),
            (Kind::GrpcRoute, Report::Missing, false, false),
            (Kind::GrpcRoute, Report::Missing, true, true),
            (Kind::GrpcRoute, forbidden(), true, true),
            (Kind::ShardPool, Report::Missing, false, false),
            (Kind::Service, forbidden(), false, true),
            (Kind::CustomResourceDefinition, forbidden(), false, false),
        ] {
            assert_eq!(is_error(kind, report, has_crd), Some(expected), "{kind}");
        }
    }
}
