//! The current status of each object. [pure]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use api::{GatewayKey, Kind, ObjectKey};
use api_compact::{RecentValues, SortedMap, SortedSet};
use serde_json::Value;

use crate::defect::{Defect, defects, replaced_restrictions};
use crate::kept::{keep_programmed, keep_unread_listeners};
use crate::outline::{self, RouteParent};
use crate::times::keep_transition_times;

/// A changed status that must be written.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// The object.
    pub object: ObjectKey,
    /// Its complete status; `None` removes the status.
    pub status: Option<Value>,
}

/// The current status of each object. There is one writer.
///
/// [`Statuses::take_unsaved`] returns the changed statuses. Several changes of an object between two calls are written as one.
#[derive(Debug, Default)]
pub struct Statuses {
    /// Compressed JSON. A [`Value`] needs fifty times as much memory.
    current: SortedMap<ObjectKey, Arc<Box<[u8]>>>,
    /// The routes of a Gateway that were served together have equal statuses.
    recent: RecentValues<Box<[u8]>>,
    /// The defects in `current`, so that a scrape does not read all statuses.
    failing: BTreeMap<ObjectKey, Vec<Defect>>,
    /// The same for [`replaced_restrictions`].
    replaced: BTreeMap<ObjectKey, Vec<String>>,
    unsaved: BTreeSet<ObjectKey>,
    /// Unsaved statuses that [`Statuses::take_shortlist`] has left. Later changes overtake them.
    backlog: BTreeSet<ObjectKey>,
    /// Gateways and ListenerSets whose status was set since the start. An older `Programmed` may no longer be true.
    set_gateways: SortedSet<ObjectKey>,
    /// What is written in place of a removal. Bound: the objects that exist.
    withdrawals: BTreeMap<ObjectKey, Value>,
    /// The task that waits in [`Statuses::poll_unsaved`].
    saver: Option<Waker>,
}

impl Statuses {
    /// Statuses that were written before the start.
    pub fn restored(written: impl IntoIterator<Item = (ObjectKey, Value)>) -> Self {
        let mut statuses = Self::default();
        for (key, status) in written {
            statuses.store(&key, &status);
        }
        statuses
    }

    /// Merges restored statuses, which have no unsaved changes.
    pub(crate) fn append(&mut self, mut other: Self) {
        self.current.extend(other.current);
        self.failing.append(&mut other.failing);
        self.replaced.append(&mut other.replaced);
    }

    /// Stores a status that another replica has written. It is not written again.
    pub fn note(&mut self, key: &ObjectKey, status: Option<Value>) {
        match status {
            Some(status) => {
                self.store(key, &status);
            }
            None => {
                self.current.remove(key);
                self.set_gateways.remove(key);
                self.failing.remove(key);
                self.replaced.remove(key);
            }
        }
        self.unsaved.remove(key);
        self.backlog.remove(key);
    }

    /// The status of an object. Cost: parses it.
    pub fn get(&self, key: &ObjectKey) -> Option<Value> {
        self.current.get(key).map(|status| value(status))
    }

    /// All statuses, by object. Cost: parses each of them.
    pub fn iter(&self) -> impl Iterator<Item = (&ObjectKey, Value)> {
        let statuses = self.current.iter();
        statuses.map(|(key, status)| (key, value(status)))
    }

    /// The objects that have [`defects`], with all of them. Cost: O(these objects).
    pub fn failing(&self) -> impl Iterator<Item = (&ObjectKey, &[Defect])> {
        self.failing.iter().map(|(key, all)| (key, all.as_slice()))
    }

    /// The policies with [`replaced_restrictions`], with each message.
    pub fn replaced(&self) -> impl Iterator<Item = (&ObjectKey, &String)> {
        self.replaced
            .iter()
            .flat_map(|(key, all)| all.iter().map(move |message| (key, message)))
    }

    /// The [`defects`] of an object.
    pub fn defects_of(&self, key: &ObjectKey) -> &[Defect] {
        self.failing.get(key).map_or(&[], Vec::as_slice)
    }

    /// The parents in the status of a route. Cost: scans the status.
    pub fn parents(&self, route: &ObjectKey) -> Vec<RouteParent> {
        let status = self.current.get(route);
        status.map_or_else(Vec::new, |status| outline::parents(route, &text(status)))
    }

    /// Each Gateway with the addresses in its status. Cost: scans the statuses of the Gateways.
    pub fn addresses(&self) -> Vec<(GatewayKey, Vec<String>)> {
        let statuses = self.current.range(Kind::Gateway.object("", "")..);
        let gateways = statuses.take_while(|(key, _)| Kind::Gateway.is(&key.group, &key.kind));
        let addresses = gateways.map(|(key, status)| {
            let gateway = GatewayKey::new(&key.namespace, &key.name);
            (gateway, outline::addresses(&text(status)))
        });
        addresses.collect()
    }

    /// All objects with a status.
    pub fn objects(&self) -> impl Iterator<Item = &ObjectKey> {
        self.current.keys()
    }

    /// Returns the statuses that have changed since the last call.
    pub fn take_unsaved(&mut self) -> Vec<Change> {
        self.take_shortlist(std::mem::take)
    }

    /// As [`Statuses::take_unsaved`], but only for the objects that `shortlist` takes out of all, so that memory stays bounded.
    pub fn take_shortlist(
        &mut self,
        shortlist: impl FnOnce(&mut Vec<ObjectKey>) -> Vec<ObjectKey>,
    ) -> Vec<Change> {
        self.backlog.retain(|object| !self.unsaved.contains(object));
        let sets = [&mut self.unsaved, &mut self.backlog].map(std::mem::take);
        let mut all = Vec::from_iter(sets.into_iter().flatten());
        let taken = shortlist(&mut all).into_iter();
        self.backlog = all.into_iter().collect();
        let change = |object| Change {
            status: self.to_write(&object),
            object,
        };
        taken.map(change).collect()
    }

    /// As [`Statuses::take_unsaved`], but at most `count`, the newest changes first. Cost: O(`count`).
    pub fn take_some(&mut self, count: usize) -> Vec<Change> {
        let mut changes = Vec::new();
        while changes.len() < count
            && let Some(object) = self
                .unsaved
                .pop_first()
                .or_else(|| self.backlog.pop_first())
        {
            self.backlog.remove(&object);
            let status = self.to_write(&object);
            changes.push(Change { object, status });
        }
        self.backlog.extend(std::mem::take(&mut self.unsaved));
        changes
    }

    /// Forgets which statuses have changed.
    pub fn discard_unsaved(&mut self) {
        self.unsaved.clear();
        self.backlog.clear();
        self.withdrawals.clear();
    }

    /// Whether the last [`Statuses::take_some`] or [`Statuses::take_shortlist`] has left statuses.
    pub fn has_backlog(&self) -> bool {
        !self.backlog.is_empty()
    }

    /// Marks statuses for the next [`Statuses::take_unsaved`], because they have changed or could not be written.
    pub fn mark_unsaved(&mut self, objects: impl IntoIterator<Item = ObjectKey>) {
        self.unsaved.extend(objects);
        if let Some(saver) = self.saver.take_if(|_| !self.unsaved.is_empty()) {
            saver.wake();
        }
    }

    /// Whether a status must be written.
    pub fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty() || self.has_backlog()
    }

    /// Ready while [`Statuses::has_unsaved`]. Only one task can wait.
    pub fn poll_unsaved(&mut self, context: &Context<'_>) -> Poll<()> {
        if self.has_unsaved() {
            return Poll::Ready(());
        }
        self.saver = Some(context.waker().clone());
        Poll::Pending
    }

    /// Sets the status of an object. Returns whether it has changed.
    ///
    /// Keeps the transition times of conditions whose status is unchanged. A programmed Gateway stays programmed while changes of
    /// its routes are rolled out.
    pub fn set(&mut self, key: &ObjectKey, mut status: Value, now: &str) -> bool {
        let old = self.get(key);
        let is_gateway = matches!(Kind::of(key), Some(Kind::Gateway | Kind::ListenerSet));
        if let Some(old) = old.as_ref().filter(|_| is_gateway) {
            keep_unread_listeners(old, &mut status);
        }
        let was_set = is_gateway && !self.set_gateways.insert(key.clone());
        if let Some(old) = old.as_ref().filter(|_| was_set) {
            keep_programmed(old, &mut status);
        }
        keep_transition_times(old.as_ref(), &mut status, now);
        if old.as_ref() == Some(&status) {
            return false;
        }
        self.store(key, &status);
        self.mark_unsaved([key.clone()]);
        true
    }

    /// As [`Statuses::set`], for a derived Gateway. Only views read its status, and its Ingresses report its problems.
    pub fn set_derived(&mut self, key: &ObjectKey, status: Value, now: &str) {
        self.set(key, status, now);
        self.failing.remove(key);
        self.replaced.remove(key);
        self.unsaved.remove(key);
    }

    /// Removes the status of an object.
    pub fn remove(&mut self, key: &ObjectKey) {
        self.set_gateways.remove(key);
        self.failing.remove(key);
        self.replaced.remove(key);
        if self.current.remove(key).is_some() {
            self.mark_unsaved([key.clone()]);
        }
    }

    /// Removes the status of an object that still exists, and has `last` written once. Unlike a
    /// status, that is not restored after another controller has changed it.
    pub fn withdraw(&mut self, key: &ObjectKey, last: Value) {
        self.remove(key);
        self.withdrawals.insert(key.clone(), last);
    }

    /// Forgets what [`Statuses::withdraw`] has left of a deleted object.
    pub fn forget_withdrawal(&mut self, key: &ObjectKey) {
        self.withdrawals.remove(key);
    }

    /// Whether this process has set the status of a Gateway or ListenerSet, and not only read it.
    pub fn has_set(&self, key: &ObjectKey) -> bool {
        self.set_gateways.contains(key)
    }

    /// Removes the statuses of all objects for which `keep` returns false.
    pub fn retain(&mut self, keep: impl Fn(&ObjectKey) -> bool) {
        let removed = self.current.keys().filter(|key| !keep(key));
        let removed: Vec<ObjectKey> = removed.cloned().collect();
        for key in removed {
            self.remove(&key);
        }
    }

    fn to_write(&self, key: &ObjectKey) -> Option<Value> {
        self.get(key).or_else(|| self.withdrawals.get(key).cloned())
    }

    fn store(&mut self, key: &ObjectKey, status: &Value) {
        self.withdrawals.remove(key);
        let packed = self.recent.share(pack(status), Clone::clone);
        self.current.insert(key.clone(), packed);
        match defects(status) {
            none if none.is_empty() => self.failing.remove(key),
            some => self.failing.insert(key.clone(), some),
        };
        match replaced_restrictions(status) {
            none if none.is_empty() => self.replaced.remove(key),
            some => self.replaced.insert(key.clone(), some),
        };
    }
}

fn pack(status: &Value) -> Box<[u8]> {
    // A value has only strings as keys, so this cannot fail.
    api_packed::pack(&serde_json::to_vec(status).unwrap_or_default())
}

/// Cannot fail, and neither can [`value`]: [`pack`] has written the JSON.
fn text(packed: &[u8]) -> String {
    String::from_utf8(api_packed::unpack(packed)).unwrap_or_default()
}

fn value(packed: &[u8]) -> Value {
    serde_json::from_str(&text(packed)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;
    use std::sync::atomic::Ordering::Relaxed;
    use std::task::Wake;

    use serde_json::json;

    use super::*;

    fn programmed(status: &str, reason: &str) -> Value {
        json!({"conditions": [{"type": "Programmed", "status": status, "reason": reason, "observedGeneration": 1}]})
    }

    #[test]
    fn each_change_wakes_the_task_that_saves() {
        struct Saver(AtomicBool);
        impl Wake for Saver {
            fn wake(self: Arc<Self>) {
                self.0.store(true, Relaxed);
            }
        }
        let changes: [fn(&mut Statuses, &ObjectKey); 3] = [
            |statuses, key| assert!(statuses.set(key, programmed("True", "Programmed"), "t1")),
            |statuses, key| statuses.mark_unsaved([key.clone()]),
            Statuses::remove,
        ];
        let (mut statuses, saver) = (Statuses::default(), Arc::new(Saver(false.into())));
        let waker = Waker::from(Arc::clone(&saver));
        let context = Context::from_waker(&waker);
        for change in changes {
            assert!(statuses.poll_unsaved(&context).is_pending());
            change(&mut statuses, &Kind::Gateway.object("a", "web"));
            assert!(saver.0.swap(false, Relaxed));
            assert!(statuses.poll_unsaved(&context).is_ready());
            assert_eq!(statuses.take_unsaved().len(), 1);
        }
    }

    #[test]
    fn a_gateway_stays_programmed_until_the_process_restarts() {
        let key = Kind::Gateway.object("a", "web");
        let of = |statuses: &Statuses| statuses.get(&key).map(|of| of["conditions"][0].clone());
        let mut statuses = Statuses::restored([(key.clone(), programmed("True", "Programmed"))]);
        statuses.set(&key, programmed("False", "Pending"), "t1");
        assert_eq!(of(&statuses).map(|of| of["status"] == "False"), Some(true));
        statuses.set(&key, programmed("True", "Programmed"), "t2");
        assert!(!statuses.set(&key, programmed("False", "Pending"), "t3"));
        assert_eq!(
            of(&statuses).map(|of| of["lastTransitionTime"].clone()),
            Some(json!("t2"))
        );
        statuses.remove(&key);
        statuses.set(&key, programmed("False", "Pending"), "t4");
        assert_eq!(of(&statuses).map(|of| of["status"] == "False"), Some(true));
    }
}
