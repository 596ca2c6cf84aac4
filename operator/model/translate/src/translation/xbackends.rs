//! Updates what the XBackends in use need: their Services and their client certificates.

use std::collections::BTreeSet;

use api::ObjectKey;
use operator_index::Index;
use operator_objects::spec::XBackend;

use super::Translation;
use crate::xbackend;

impl Translation {
    /// XBackends in use whose Service must be created or changed.
    pub fn xbackends_without_service(&self) -> &BTreeSet<ObjectKey> {
        &self.xbackends_without_service
    }

    /// `backend` is `None` if no Gateway uses it.
    pub(super) fn update_xbackend(
        &mut self,
        view: &Index,
        key: &ObjectKey,
        backend: Option<&XBackend>,
    ) {
        match backend.is_some_and(|backend| xbackend::lacks_service(view, &self.settings, backend))
        {
            true => self.xbackends_without_service.insert(key.clone()),
            false => self.xbackends_without_service.remove(key),
        };
        let secret = backend.and_then(|backend| xbackend::client_secret(view, backend)?.ok());
        let certificate = secret
            .as_ref()
            .and_then(|secret| self.cache.of(view, secret).ok());
        let (old_secret, was_valid) = self.xbackend_secrets.remove(key).unzip();
        self.named_objects_changed |= old_secret != secret;
        self.certificates.replace(
            old_secret.iter().filter(|_| was_valid == Some(true)),
            secret.iter().filter(|_| certificate.is_some()),
        );
        if let Some(secret) = secret {
            if let Some(certificate) = &certificate {
                self.certificates.set(&secret, certificate);
            }
            self.xbackend_secrets
                .insert(key.clone(), (secret, certificate.is_some()));
        }
    }
}
