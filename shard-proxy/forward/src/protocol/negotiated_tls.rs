//! The result of a TLS handshake, as far as a ClientPolicy can restrict it.

use api_snapshot::config::TlsParameters;
use minicbor::{Decode, Encode};
use rustls::crypto::aws_lc_rs::ALL_KX_GROUPS;
use rustls::{CommonState, ProtocolVersion};

/// The version, the cipher suite and the group of a connection. Shards send it to each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct NegotiatedTls {
    #[n(0)]
    is_tls13: bool,
    /// Its number at IANA.
    #[n(1)]
    cipher_suite: u16,
    /// Its number at IANA. A resumed session of TLS 1.2 has none.
    #[n(2)]
    group: Option<u16>,
}

impl NegotiatedTls {
    /// Returns `None` before the end of the handshake.
    pub(crate) fn of(session: &CommonState) -> Option<Self> {
        let group = session.negotiated_key_exchange_group();
        Some(Self {
            is_tls13: session.protocol_version()? == ProtocolVersion::TLSv1_3,
            cipher_suite: session.negotiated_cipher_suite()?.suite().into(),
            group: group.map(|group| group.name().into()),
        })
    }

    /// Whether a listener with these restrictions could have made this handshake.
    pub(crate) fn satisfies(self, allowed: &TlsParameters) -> bool {
        let allows_version = if self.is_tls13 {
            allowed.allows_tls13
        } else {
            allowed.allows_tls12
        };
        let allows_group = match self.group {
            Some(group) => allowed.groups.contains(&group),
            // The first connection of the session can have used any group.
            None => ALL_KX_GROUPS
                .iter()
                .filter(|group| group.usable_for_version(ProtocolVersion::TLSv1_2))
                .all(|group| allowed.groups.contains(&group.name().into())),
        };
        allows_version && allows_group && allowed.cipher_suites.contains(&self.cipher_suite)
    }
}
