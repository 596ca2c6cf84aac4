//! Session tickets that every shard of a Gateway accepts, so that clients resume TLS sessions on any of them.
//!
//! The shards agree on the keys without a message: they derive them from the private keys of the listener's certificates. So the renewal of
//! another listener's certificate leaves its tickets valid, and another tenant on the port cannot know the keys. The Gateway, the port and the
//! time are part of the derivation, so that Gateways with the same certificate have different keys, and the keys change every 12 hours.
//!
//! This applies to TLS 1.3, where a resumed session has a new key exchange (`psk_dhe_ke`, RFC 8446 section 2.2). So a private key that becomes
//! known later does not reveal recorded sessions. In TLS 1.2 it would, so those tickets have random keys and are only valid on the shard that
//! issued them.

use std::fmt;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};
use rustls::server::ProducesTickets;
use shard_proxy_table::Listener;

use super::PortCertificates;
use crate::protocol::ticket_secret::{TicketSecret, derive};

/// Time for which new tickets use one key, and for which clients keep a ticket, seconds. Shards accept it until the end of the next period.
const PERIOD_SECS: u64 = 12 * 60 * 60;
/// Bytes before the nonce: the number of the period.
const PERIOD_LEN: usize = size_of::<u64>();

/// Issues and accepts the tickets of one handshake.
pub(super) struct SharedTickets {
    certificates: Arc<PortCertificates>,
    /// `None` if the listener has no certificate.
    secret: Option<TicketSecret>,
    /// For TLS 1.2. Only this shard accepts them, because their keys are random.
    tls12: Arc<dyn ProducesTickets>,
}

impl SharedTickets {
    pub(super) fn new(
        certificates: &Arc<PortCertificates>,
        listener: &Listener,
        tls12: &Arc<dyn ProducesTickets>,
    ) -> Arc<Self> {
        let secrets = certificates.credentials.with_certificates(|all| {
            listener
                .certificates()
                .iter()
                .filter_map(|key| Some(all.get(key)?.ticket_secret))
                .collect()
        });
        Arc::new(Self {
            certificates: Arc::clone(certificates),
            secret: TicketSecret::of_all(secrets),
            tls12: Arc::clone(tls12),
        })
    }

    fn key(&self, period: &[u8; PERIOD_LEN]) -> Option<RandomizedNonceKey> {
        let PortCertificates { gateway, port, .. } = &*self.certificates;
        // Names of objects contain no slash.
        let info = [
            gateway.key.namespace.as_bytes(),
            b"/",
            gateway.key.name.as_bytes(),
            b"/",
            &port.to_be_bytes(),
            period,
        ];
        RandomizedNonceKey::new(&AES_256_GCM, &derive(self.secret?.as_bytes(), &info)?).ok()
    }
}

fn current_period() -> Option<u64> {
    Some(SystemTime::now().duration_since(UNIX_EPOCH).ok()?.as_secs() / PERIOD_SECS)
}

impl ProducesTickets for SharedTickets {
    fn enabled(&self) -> bool {
        true
    }

    fn lifetime(&self) -> u32 {
        PERIOD_SECS as u32
    }

    fn encrypt(&self, session: &[u8]) -> Option<Vec<u8>> {
        if !is_tls13(session) {
            return self.tls12.encrypt(session);
        }
        let period = current_period()?.to_be_bytes();
        let (key, mut sealed) = (self.key(&period)?, session.to_vec());
        let nonce = key.seal_in_place_append_tag(Aad::from(period), &mut sealed);
        Some([&period[..], nonce.ok()?.as_ref(), &sealed].concat())
    }

    fn decrypt(&self, ticket: &[u8]) -> Option<Vec<u8>> {
        self.decrypt_shared(ticket)
            .or_else(|| self.tls12.decrypt(ticket))
    }
}

impl SharedTickets {
    fn decrypt_shared(&self, ticket: &[u8]) -> Option<Vec<u8>> {
        let (period, rest) = ticket.split_first_chunk::<PERIOD_LEN>()?;
        let (nonce, sealed) = rest.split_first_chunk::<NONCE_LEN>()?;
        // The clocks of shards can differ, so the next period counts too.
        (current_period()?.abs_diff(u64::from_be_bytes(*period)) <= 1).then_some(())?;
        let key = self.key(period)?;
        let mut session = sealed.to_vec();
        let nonce = Nonce::from(nonce);
        let length = key
            .open_in_place(nonce, Aad::from(*period), &mut session)
            .ok()?
            .len();
        session.truncate(length);
        Some(session)
    }
}

/// Whether an encoded session of rustls is one of TLS 1.3. It begins with the server name, if the client sent one, and the version.
///
/// rustls does not document this encoding (`ServerSessionValue`); a test fails if it changes.
fn is_tls13(session: &[u8]) -> bool {
    let version = match session {
        [0, rest @ ..] => Some(rest),
        [1, length, rest @ ..] => rest.get(usize::from(*length)..),
        _ => None,
    };
    version.is_some_and(|version| version.starts_with(&[3, 4]))
}

impl fmt::Debug for SharedTickets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedTickets").finish_non_exhaustive()
    }
}
