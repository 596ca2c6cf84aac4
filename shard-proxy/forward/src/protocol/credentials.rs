//! Certificates and trusted authorities. The control side replaces them; handshakes read them.

mod authorities;
mod certificate;

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Weak};

use api::{CertificateKey, TrustBundleKey};
use api_snapshot::facts::{Certificate, TrustBundle};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls::sign::CertifiedKey;

pub(crate) use self::authorities::{Authorities, Issuer, Validity};
use self::certificate::ParsedCache;
pub(crate) use self::certificate::StoredCertificate;

/// Authorities of several objects together, while a verifier uses them.
#[derive(Debug)]
struct RootStore {
    store: Weak<RootCertStore>,
    /// Keeps their addresses, which are the key of this entry.
    _authorities: Vec<Weak<Authorities>>,
}

/// All certificates and authorities of this shard. A change replaces a map by a copy that shares nearly all of it.
#[derive(Debug)]
pub(crate) struct Credentials {
    pub(crate) provider: Arc<CryptoProvider>,
    certificates: ArcSwap<imbl::HashMap<CertificateKey, Arc<StoredCertificate>>>,
    pub(crate) parsed: ParsedCache,
    /// Number of changes.
    version: AtomicU64,
    root_stores: Mutex<HashMap<Vec<usize>, RootStore>>,
    authorities: ArcSwap<imbl::HashMap<TrustBundleKey, Arc<Authorities>>>,
}

/// The authorities of the operating system, or those of Mozilla if it has none: an image can lack them.
static SYSTEM: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    let (added, _) = roots.add_parsable_certificates(found.certs);
    if added == 0 {
        tracing::info!("the system has no certificate authorities; those of Mozilla are trusted");
        roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    }
    Arc::new(roots)
});

impl Credentials {
    pub(crate) fn new(provider: CryptoProvider) -> Arc<Self> {
        Arc::new(Self {
            provider: Arc::new(provider),
            certificates: ArcSwap::default(),
            version: AtomicU64::default(),
            parsed: ParsedCache::default(),
            root_stores: Mutex::default(),
            authorities: ArcSwap::default(),
        })
    }

    /// A certificate; `None` if its fact has not come yet, or is invalid.
    pub(crate) fn certificate(&self, key: &CertificateKey) -> Option<Arc<StoredCertificate>> {
        self.certificates.load().get(key).cloned()
    }

    /// A certificate in the form that a handshake needs.
    pub(crate) fn signing_key(
        &self,
        certificate: &Arc<StoredCertificate>,
    ) -> Result<Arc<CertifiedKey>, rustls::Error> {
        self.parsed.parsed(certificate, &self.provider)
    }

    /// Prepares a certificate for [`Credentials::change_certificates`]. One that replaces another is parsed now, so that an error keeps the old one.
    pub(crate) fn prepare(
        &self,
        key: &CertificateKey,
        certificate: &Certificate,
    ) -> Result<Arc<StoredCertificate>, String> {
        let stored = StoredCertificate::new(certificate)?;
        if self.certificate(key).is_some() {
            self.signing_key(&stored)
                .map_err(|error| error.to_string())?;
        }
        Ok(stored)
    }

    /// A number that is different after each change. What is read after it is at least as new.
    pub(crate) fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    /// Calls with all certificates.
    pub(crate) fn with_certificates<T>(
        &self,
        call: impl FnOnce(&imbl::HashMap<CertificateKey, Arc<StoredCertificate>>) -> T,
    ) -> T {
        call(&self.certificates.load())
    }

    /// The authorities in these objects. Missing objects are left out.
    pub(crate) fn authorities(&self, keys: &[TrustBundleKey]) -> Vec<Arc<Authorities>> {
        let all = self.authorities.load();
        keys.iter()
            .filter_map(|key| all.get(key).cloned())
            .collect()
    }

    /// The authorities of all objects together. All verifiers with the same ones share them: a tenant can refer to them from many backends.
    pub(crate) fn root_store(&self, authorities: &[Arc<Authorities>]) -> Arc<RootCertStore> {
        let key = authorities.iter().map(|of| Arc::as_ptr(of).addr());
        let key: Vec<usize> = key.collect();
        let mut stores = self.root_stores.lock();
        let known = stores.get(&key).and_then(|known| known.store.upgrade());
        if let Some(known) = known {
            return known;
        }
        let mut roots = RootCertStore::empty();
        for one in authorities {
            roots.extend(one.issuers.iter().map(|issuer| issuer.anchor.clone()));
        }
        let roots = Arc::new(roots);
        stores.retain(|_, known| known.store.strong_count() > 0);
        let entry = RootStore {
            store: Arc::downgrade(&roots),
            _authorities: authorities.iter().map(Arc::downgrade).collect(),
        };
        stores.insert(key, entry);
        roots
    }

    /// Replaces or removes (`None`) certificates.
    pub(crate) fn change_certificates(
        &self,
        changes: &[(&CertificateKey, Option<Arc<StoredCertificate>>)],
    ) {
        change(&self.certificates, changes);
        self.version.fetch_add(1, Ordering::Release);
    }

    /// Replaces or removes (`None`) authorities for all later handshakes.
    pub(crate) fn change_authorities(&self, changes: &[(&TrustBundleKey, Option<&TrustBundle>)]) {
        let parsed = changes.iter().map(|(key, bundle)| {
            let authorities = bundle.map(|bundle| Arc::new(Authorities::parse(bundle)));
            (*key, authorities)
        });
        change(&self.authorities, &parsed.collect::<Vec<_>>());
        self.version.fetch_add(1, Ordering::Release);
    }
}

fn change<K: Hash + Eq + Clone, V>(
    all: &ArcSwap<imbl::HashMap<K, Arc<V>>>,
    changes: &[(&K, Option<Arc<V>>)],
) {
    if changes.is_empty() {
        return;
    }
    all.rcu(|all| {
        let mut all = imbl::HashMap::clone(all);
        for (key, value) in changes {
            match value {
                Some(value) => {
                    all.insert((*key).clone(), Arc::clone(value));
                }
                None => {
                    all.remove(*key);
                }
            }
        }
        all
    });
}

/// The authorities of the operating system.
pub(crate) fn system_roots() -> Arc<RootCertStore> {
    Arc::clone(&SYSTEM)
}

/// Whether two lists contain the same objects in the same versions.
pub(crate) fn are_same<T>(a: &[Arc<T>], b: &[Arc<T>]) -> bool {
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| Arc::ptr_eq(a, b))
}
