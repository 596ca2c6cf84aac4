//! Admits the listeners and certificates of one Gateway or ListenerSet.

use std::collections::BTreeSet;

use api::{ListenerKey, TenantId};
use api_pool::Counts;
use operator_index::Index;

use super::{AdmittedListeners, QuotaKind, QuotaObject, Quotas};
use crate::problem::Problem;
use crate::tenant::TenantSettings;

/// The room of a tenant while one of its objects is translated.
pub(crate) struct ListenerQuota<'v> {
    view: &'v Index,
    tenant: TenantId,
    used: Counts,
    /// The quota, or the previous use if that is higher: a tenant above its quota can still replace a listener.
    max: Counts,
    pub(crate) admitted: AdmittedListeners,
    pub(crate) wanted: BTreeSet<QuotaKind>,
}

impl<'v> ListenerQuota<'v> {
    /// `requested` contains all listeners that the object has now. Those that were admitted before keep their room.
    pub(crate) fn new(
        view: &'v Index,
        quotas: &Quotas,
        object: &QuotaObject,
        requested: &AdmittedListeners,
    ) -> Self {
        let tenant = view.tenant_of(object.namespace());
        let mut used = quotas.used(&tenant);
        let mut max = TenantSettings::of(view, &tenant).quota();
        max.listeners = max.listeners.max(used.listeners);
        max.certificates = max.certificates.max(used.certificates);
        if object.kind(view) == QuotaKind::Route {
            // Half of the largest number, so that the room cannot overflow.
            (max.listeners, max.certificates) = (i32::MAX / 2, i32::MAX / 2);
        }
        let before = quotas.admitted.get(object);
        let mut admitted = AdmittedListeners::new();
        for (key, before) in before.into_iter().flat_map(|room| &room.listeners) {
            let kept = requested.get(key).map(|now| *now.min(before));
            used.listeners -= i32::from(kept.is_none());
            used.certificates -= before - kept.unwrap_or(0);
            admitted.extend(kept.map(|kept| (key.clone(), kept)));
        }
        Self {
            view,
            tenant,
            used,
            max,
            admitted,
            wanted: BTreeSet::new(),
        }
    }

    /// Admits a listener with as many of its certificates as fit.
    ///
    /// # Errors
    /// If not all fit, with the number of those that do. With 0, the listener cannot be served.
    pub(crate) fn admit(
        &mut self,
        key: &ListenerKey,
        certificates: i32,
    ) -> Result<(), (Problem, usize)> {
        let room = |max: i32, used: i32| (max - used).max(0);
        if !self.admitted.contains_key(key) {
            if room(self.max.listeners, self.used.listeners) == 0 {
                return Err((self.refuse(QuotaKind::Listener), 0));
            }
            self.used.listeners += 1;
        }
        let admitted = self.admitted.entry(key.clone()).or_default();
        let more =
            (certificates - *admitted).min(room(self.max.certificates, self.used.certificates));
        self.used.certificates += more;
        *admitted += more;
        match *admitted {
            all if all == certificates => Ok(()),
            some => Err((
                self.refuse(QuotaKind::Certificate),
                some.unsigned_abs() as usize,
            )),
        }
    }

    fn refuse(&mut self, wanted: QuotaKind) -> Problem {
        self.wanted.insert(wanted);
        wanted.refusal(self.view, &self.tenant, self.used)
    }
}
