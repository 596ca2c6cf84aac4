//! Certificates are stored as DER, and parsed at their first use. Most of a shard's certificates are rarely used.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock, Weak};

use api_certificate::has_public_key;
use api_snapshot::facts::Certificate;
use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use rustls::InconsistentKeys;
use rustls::crypto::CryptoProvider;
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use crate::protocol::ticket_secret::TicketSecret;

/// Parsed certificates of a shard. Each needs 2 to 10 KiB. Beyond this number, one that was not used recently is discarded.
const PARSED_MAX: usize = 4096;

/// A certificate with its key.
#[derive(Debug)]
pub(crate) struct StoredCertificate {
    dns_names: Vec<String>,
    not_after: i64,
    /// Read when a listener first chooses between this certificate and others.
    details: OnceLock<Box<Details>>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    /// For the keys of session tickets.
    pub(crate) ticket_secret: TicketSecret,
    parsed: ArcSwapOption<CertifiedKey>,
    /// Whether it was used since the cache has last examined it.
    is_used: AtomicBool,
}

/// The fields of a leaf that its fact does not contain.
#[derive(Debug, Default)]
struct Details {
    not_before: i64,
    /// Lower-case.
    common_name: Option<String>,
}

/// How a certificate covers a server name. The best comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Coverage {
    Exact,
    Wildcard,
    /// It has no DNS name. Some clients compare its common name then.
    CommonName,
}

impl StoredCertificate {
    pub(crate) fn new(certificate: &Certificate) -> Result<Arc<Self>, String> {
        let key = PrivateKeyDer::try_from(certificate.key.clone()).map_err(str::to_owned)?;
        Ok(Arc::new(Self {
            dns_names: certificate.dns_names.clone(),
            not_after: certificate.not_after,
            details: OnceLock::new(),
            chain: certificate
                .chain
                .iter()
                .cloned()
                .map(CertificateDer::from)
                .collect(),
            ticket_secret: TicketSecret::of(key.secret_der())
                .ok_or("no key can be derived from its private key")?,
            key,
            parsed: ArcSwapOption::empty(),
            is_used: AtomicBool::new(false),
        }))
    }

    /// `None` if it does not cover the name, which is lower-case.
    pub(crate) fn coverage(&self, server_name: &str) -> Option<Coverage> {
        let of = |name: &String| match name.strip_prefix("*.") {
            // A wildcard matches one label (RFC 6125 section 6.4.3).
            Some(suffix) => {
                (server_name.split_once('.')?.1 == suffix).then_some(Coverage::Wildcard)
            }
            None => (name == server_name).then_some(Coverage::Exact),
        };
        if self.dns_names.is_empty() {
            return of(self.details().common_name.as_ref()?).and(Some(Coverage::CommonName));
        }
        self.dns_names.iter().filter_map(of).min()
    }

    /// Whether it is valid at a time, in seconds since the Unix epoch.
    pub(crate) fn is_valid_at(&self, now: i64) -> bool {
        (self.details().not_before..=self.not_after).contains(&now)
    }

    fn details(&self) -> &Details {
        let read = || {
            let (_, leaf) = x509_parser::parse_x509_certificate(self.chain.first()?).ok()?;
            let name = leaf.subject().iter_common_name().last();
            let name = name.and_then(|name| name.as_str().ok());
            Some(Box::new(Details {
                not_before: leaf.validity().not_before.timestamp(),
                common_name: name.map(str::to_ascii_lowercase),
            }))
        };
        self.details.get_or_init(|| read().unwrap_or_default())
    }

    fn parse(&self, provider: &CryptoProvider) -> Result<CertifiedKey, rustls::Error> {
        let key = provider
            .key_provider
            .load_private_key(self.key.clone_key())?;
        let pair = self.chain.first().zip(key.public_key());
        if !pair.is_some_and(|(leaf, key)| has_public_key(leaf, &key)) {
            return Err(InconsistentKeys::KeyMismatch.into());
        }
        Ok(CertifiedKey::new(self.chain.clone(), key))
    }
}

/// The parsed certificates, with second-chance replacement. Only a miss takes the lock.
#[derive(Debug, Default)]
pub(crate) struct ParsedCache<const MAX: usize = PARSED_MAX> {
    queue: Mutex<VecDeque<Weak<StoredCertificate>>>,
    pub(crate) misses: AtomicU64,
}

impl<const MAX: usize> ParsedCache<MAX> {
    /// # Errors
    /// If the provider does not support the key, or it does not match the leaf certificate. The operator has checked both.
    pub(super) fn parsed(
        &self,
        certificate: &Arc<StoredCertificate>,
        provider: &CryptoProvider,
    ) -> Result<Arc<CertifiedKey>, rustls::Error> {
        if let Some(parsed) = certificate.parsed.load_full() {
            certificate.is_used.store(true, Relaxed);
            return Ok(parsed);
        }
        self.misses.fetch_add(1, Relaxed);
        let parsed = Arc::new(certificate.parse(provider)?);
        let mut queue = self.queue.lock();
        if queue.len() == queue.capacity() {
            // The entry of a replaced certificate keeps a part of its memory. The new room makes this scan rare.
            queue.retain(|entry| entry.strong_count() > 0);
            let kept = queue.len();
            queue.reserve(kept);
        }
        while queue.len() >= MAX {
            match queue.pop_front().and_then(|oldest| oldest.upgrade()) {
                Some(oldest) if oldest.is_used.swap(false, Relaxed) => {
                    queue.push_back(Arc::downgrade(&oldest));
                }
                Some(oldest) => oldest.parsed.store(None),
                None => {}
            }
        }
        if certificate.parsed.swap(Some(Arc::clone(&parsed))).is_none() {
            queue.push_back(Arc::downgrade(certificate));
        }
        Ok(parsed)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use rustls::crypto::aws_lc_rs::default_provider;

    use super::*;

    fn certificate() -> Arc<StoredCertificate> {
        let made = rcgen::generate_simple_self_signed(["a.test".to_owned()]).unwrap();
        StoredCertificate::new(&Certificate {
            chain: vec![made.cert.der().to_vec()],
            key: made.signing_key.serialize_der(),
            dns_names: Vec::new(),
            not_after: 0,
        })
        .unwrap()
    }

    #[test]
    fn replaced_certificates_do_not_fill_the_cache() {
        let (cache, provider) = (ParsedCache::<100>::default(), default_provider());
        let kept = certificate();
        cache.parsed(&kept, &provider).unwrap();
        for _ in 0..200 {
            cache.parsed(&certificate(), &provider).unwrap();
        }
        assert!(cache.queue.lock().len() <= 8);
        assert!(kept.parsed.load().is_some());
    }

    #[test]
    fn a_scan_does_not_discard_a_certificate_in_use() {
        let all = [(); 5].map(|()| certificate());
        let (cache, provider) = (ParsedCache::<2>::default(), default_provider());
        for number in [0, 1, 0, 2, 0, 3, 0] {
            cache.parsed(&all[number], &provider).unwrap();
        }
        assert_eq!(
            all.map(|one| one.parsed.load().is_some()),
            [true, false, false, true, false]
        );
        assert_eq!(cache.misses.load(Relaxed), 4);
    }
}
