//! The credentials of a Gateway that has moved to other shards. The operator removes them while its connections drain.

use std::collections::HashMap;
use std::sync::Arc;

use api::{CertificateKey, TrustBundleKey};
use shard_proxy_table::Listener;

use super::{Authorities, Credentials, StoredCertificate};

/// What the listeners of a Gateway used when it left. It ends with the last connection of that Gateway.
#[derive(Debug, Default)]
pub(crate) struct KeptCredentials {
    pub(crate) certificates: HashMap<CertificateKey, Arc<StoredCertificate>>,
    pub(crate) authorities: HashMap<TrustBundleKey, Arc<Authorities>>,
}

impl Credentials {
    /// The current certificates and authorities of these listeners.
    pub(crate) fn keep_for<'l>(
        &self,
        listeners: impl Iterator<Item = &'l Arc<Listener>>,
    ) -> KeptCredentials {
        let mut kept = KeptCredentials::default();
        for listener in listeners {
            for key in listener.certificates() {
                kept.certificates
                    .extend(self.certificate(key).map(|found| (key.clone(), found)));
            }
            for key in listener
                .spec
                .client_validation
                .iter()
                .flat_map(|of| &of.trust)
            {
                kept.authorities
                    .extend(self.authority(key).map(|found| (key.clone(), found)));
            }
        }
        kept
    }
}
