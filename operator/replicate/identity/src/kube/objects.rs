//! The Secret with the CA and the ConfigMap with the trust bundle.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use kube::{Api, Client};

use super::settings::Settings;
use crate::{Authority, IdentityError};

/// Key of the trust bundle in both objects.
const CERTIFICATES: &str = "ca.pem";
/// Key of the CA's private key in the Secret.
const KEY: &str = "ca.key";
const FIELD_MANAGER: &str = "shardway-operator";
const CONFLICT: u16 = 409;

#[derive(Debug, thiserror::Error)]
pub(super) enum ObjectError {
    #[error("{action} {kind} {name}")]
    Api {
        action: &'static str,
        kind: &'static str,
        name: String,
        #[source]
        source: Box<kube::Error>,
    },
    #[error("use Secret {name}; correct it, or delete it to restore the current CA")]
    Invalid {
        name: String,
        #[source]
        source: IdentityError,
    },
    #[error("Secret {0} was deleted after it was created")]
    Deleted(String),
    #[error("generate a CA")]
    Generate(#[source] IdentityError),
}

pub(super) struct Objects {
    secrets: Api<Secret>,
    config_maps: Api<ConfigMap>,
    secret: String,
    trust: String,
}

impl Objects {
    pub(super) fn new(client: Client, settings: &Settings) -> Self {
        Self {
            secrets: Api::namespaced(client.clone(), &settings.namespace),
            config_maps: Api::namespaced(client, &settings.namespace),
            secret: settings.secret.clone(),
            trust: settings.trust.clone(),
        }
    }

    /// Loads the CA from the Secret.
    ///
    /// Creates the Secret if it is missing: from `current`, so that existing certificates stay valid, or with a new CA. If
    /// several replicas create it at the same time, all of them load the first one.
    pub(super) async fn load_or_create(
        &self,
        current: Option<&Authority>,
    ) -> Result<Authority, ObjectError> {
        if let Some(authority) = self.load().await? {
            return Ok(authority);
        }
        match current {
            Some(current) => self.create(current).await?,
            None => {
                let generated = Authority::generate().map_err(ObjectError::Generate)?;
                self.create(&generated).await?;
            }
        }
        let created = self.load().await?;
        created.ok_or_else(|| ObjectError::Deleted(self.secret.clone()))
    }

    async fn load(&self) -> Result<Option<Authority>, ObjectError> {
        let secret = self.secrets.get_opt(&self.secret).await;
        let Some(secret) = secret.map_err(failed("read", "Secret", &self.secret))? else {
            return Ok(None);
        };
        let data = secret.data.unwrap_or_default();
        let text = |name: &'static str| {
            let bytes = data.get(name).ok_or(IdentityError::Pem(name))?;
            std::str::from_utf8(&bytes.0).map_err(|_| IdentityError::Pem(name))
        };
        let authority = text(CERTIFICATES)
            .and_then(|certificates| Authority::from_pem(certificates, text(KEY)?));
        authority.map(Some).map_err(|source| ObjectError::Invalid {
            name: self.secret.clone(),
            source,
        })
    }

    /// Creates the Secret. Does nothing if another replica has created it.
    async fn create(&self, authority: &Authority) -> Result<(), ObjectError> {
        let certificates = ByteString(authority.trust_bundle_pem().into());
        let key = ByteString(authority.key_pem().into());
        let secret = Secret {
            metadata: metadata(&self.secret),
            data: Some([(CERTIFICATES.into(), certificates), (KEY.into(), key)].into()),
            type_: Some("Opaque".into()),
            ..Secret::default()
        };
        let params = PostParams {
            field_manager: Some(FIELD_MANAGER.into()),
            ..PostParams::default()
        };
        match self.secrets.create(&params, &secret).await {
            Ok(_) => {
                tracing::info!(secret = self.secret, "secret of the CA created");
                Ok(())
            }
            Err(kube::Error::Api(status)) if status.code == CONFLICT => Ok(()),
            Err(error) => Err(failed("create", "Secret", &self.secret)(error)),
        }
    }

    /// Writes the trust bundle to the ConfigMap that shards mount, if it has changed.
    pub(super) async fn publish(&self, trust_bundle: &str) -> Result<(), ObjectError> {
        let found = self.config_maps.get_opt(&self.trust).await;
        let found = found.map_err(failed("read", "ConfigMap", &self.trust))?;
        let data = found.and_then(|found| found.data).unwrap_or_default();
        if data.get(CERTIFICATES).map(String::as_str) == Some(trust_bundle) {
            return Ok(());
        }
        let data = BTreeMap::from([(CERTIFICATES.to_owned(), trust_bundle.to_owned())]);
        let config_map = ConfigMap {
            metadata: metadata(&self.trust),
            data: Some(data),
            ..ConfigMap::default()
        };
        let params = PatchParams::apply(FIELD_MANAGER).force();
        self.config_maps
            .patch(&self.trust, &params, &Patch::Apply(&config_map))
            .await
            .map_err(failed("write", "ConfigMap", &self.trust))?;
        tracing::info!(configmap = self.trust, "trust bundle published");
        Ok(())
    }
}

/// For `map_err`.
fn failed(
    action: &'static str,
    kind: &'static str,
    name: &str,
) -> impl FnOnce(kube::Error) -> ObjectError {
    let name = name.to_owned();
    move |source| ObjectError::Api {
        action,
        kind,
        name,
        source: Box::new(source),
    }
}

fn metadata(name: &str) -> ObjectMeta {
    let labels = [
        ("app.kubernetes.io/name", "shardway-operator"),
        ("app.kubernetes.io/managed-by", "shardway"),
    ];
    ObjectMeta {
        name: Some(name.to_owned()),
        labels: Some(labels.map(|(key, value)| (key.into(), value.into())).into()),
        ..ObjectMeta::default()
    }
}
