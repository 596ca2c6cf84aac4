//! The certificates that listeners serve, with the objects that use them, and those that expire soon.

use std::collections::{BTreeMap, BTreeSet};

use api::{CertificateKey, Kind, ObjectKey, Timestamp};
use api_admin::{
    Certificate, CertificateRow, ListQuery, ObjectProblem, ObjectRef, Page, Scope, SortKey,
};
use operator_index::Parent;

use crate::inspector::{Busy, Inspector, Objects};
use crate::search::Search;

const DNS_NAMES_MAX: usize = 16;
/// An issuer that renews by itself does so 30 days before the end, so a certificate with this little left needs a person.
const EXPIRES_SOON_SECS: i64 = 14 * 24 * 3600;

/// A certificate with the objects whose listeners serve it.
struct CertificateUse {
    not_after: i64,
    users: Vec<ObjectKey>,
}

impl Inspector {
    /// The certificates of the reader's listeners, the first to expire first. Cost: O(listeners).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn certificates(
        &self,
        scope: &Scope,
        query: &ListQuery,
        now: Timestamp,
    ) -> Result<Page<CertificateRow>, Busy> {
        let all = self.served_certificates(query.narrow(scope), Search::new(query.q.as_deref()))?;
        let mut all = Vec::from_iter(all);
        all.retain(|(_, of)| {
            of.not_after < now.0 + EXPIRES_SOON_SECS || query.failing != Some(true)
        });
        all.sort_by_key(|(_, of)| of.not_after);
        let page = query.sorted_page(all, |key, a, b| match key {
            SortKey::Expiry => a.1.not_after.cmp(&b.1.not_after),
            _ => a.0.name.cmp(&b.0.name),
        });
        self.page(page, |objects, (key, served)| {
            let names = objects.translation().certificate(&key)?.dns_names.iter();
            Some(CertificateRow {
                certificate: Certificate {
                    secret: secret(&key),
                    not_after: served.not_after,
                },
                dns_names: names.take(DNS_NAMES_MAX).cloned().collect(),
                used_by: served.users.iter().map(ObjectRef::from).collect(),
            })
        })
    }

    /// A note for each certificate that expires soon. The status of its Gateway reports one that has expired.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn expiring_certificates(
        &self,
        scope: &Scope,
        now: Timestamp,
    ) -> Result<Vec<ObjectProblem>, Busy> {
        let all = self.served_certificates(scope.clone(), Search::new(None))?;
        let notes = all.iter().filter_map(|(key, served)| {
            let left = served.not_after - now.0;
            let time = match left / 3600 {
                hours @ ..48 => format!("{} h", hours + 1),
                hours => format!("{} days", hours / 24 + 1),
            };
            (1..EXPIRES_SOON_SECS)
                .contains(&left)
                .then(|| ObjectProblem {
                    object: Some(secret(key)),
                    message: format!("its certificate expires within {time}; renew or replace it"),
                    ..ObjectProblem::default()
                })
        });
        Ok(notes.collect())
    }

    fn served_certificates(
        &self,
        scope: Scope,
        search: Search,
    ) -> Result<BTreeMap<CertificateKey, CertificateUse>, Busy> {
        let uses = self.scan(move |objects: &Objects<'_>, part| {
            let translation = objects.translation();
            let gateways = translation.gateways().take(part.end).skip(part.start);
            let uses = gateways.map(|gateway| {
                let mut uses = BTreeSet::new();
                for (listener, spec) in translation.listeners(gateway) {
                    for key in &spec.certificates {
                        let user = Parent::of_owner(gateway, &listener.owner).object();
                        let certificate = translation.certificate(key).filter(|of| {
                            let names = of.dns_names.iter().map(String::as_str);
                            let texts = names.chain([&*key.namespace, &key.name]);
                            scope.contains(&user.namespace) && search.matches(|| texts.clone())
                        });
                        uses.extend(certificate.map(|of| (key.clone(), of.not_after, user)));
                    }
                }
                Some(uses).filter(|uses| !uses.is_empty())
            });
            uses.collect()
        })?;
        let mut all = BTreeMap::new();
        for (key, not_after, user) in uses.into_iter().flatten() {
            let served = all.entry(key).or_insert(CertificateUse {
                not_after,
                users: Vec::new(),
            });
            served.users.push(user);
        }
        Ok(all)
    }
}

fn secret(key: &CertificateKey) -> ObjectRef {
    (&Kind::Secret.object(&key.namespace, &key.name)).into()
}
