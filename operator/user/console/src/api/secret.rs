//! The manifests of Secrets whose content a browser cannot compute.

use std::collections::BTreeSet;

use api::Kind;
use api_admin::{Edit, NewSecret, Password, SecretContent};
use axum::extract::State;
use axum::{Extension, Json};
use operator_objects::manifest::is_dns_subdomain;
use serde_json::{Value, json};

use super::{CurrentUser, Shared, Work, key};
use crate::failure::{Failure, Result};
use crate::store::to_yaml;

const USERS_MAX: usize = 20;
const HOSTNAMES_MAX: usize = 16;
/// About 60 ms. A shard remembers a valid password, so it pays once for each user.
const BCRYPT_COST: u32 = 10;
/// bcrypt ignores further bytes.
const PASSWORD_BYTES_MAX: usize = 72;
const CERTIFICATE_DAYS: u32 = 365;

pub(super) async fn create(
    State(state): Shared,
    Extension(user): CurrentUser,
    Work(secret, turn): Work<NewSecret>,
) -> Result<Json<Edit>> {
    let named = key(Kind::Secret.name(), &secret.namespace, &secret.name);
    let (_, key) = named.map_err(|_| Failure::invalid("the name and the namespace of a Secret consist of lower-case letters, digits and dashes"))?;
    if let Some(api) = state.store.as_user(&user)
        && !api.may("create", Kind::Secret, &key.namespace).await?
    {
        return Err(Failure::forbidden("you may not create Secrets here"));
    }
    let content = turn.run(move || match &secret.content {
        SecretContent::Passwords(users) => Ok(("Opaque", json!({"auth": htpasswd(users)?}))),
        SecretContent::SelfSigned(hostnames) => {
            Ok::<_, Failure>(("kubernetes.io/tls", self_signed(hostnames)?))
        }
    });
    let (kind, data) = content.await??;
    let metadata = json!({"namespace": key.namespace, "name": key.name});
    Ok(Json(Edit {
        object: (&key).into(),
        yaml: Some(to_yaml(
            &json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": kind, "stringData": data}),
        )),
        version: None,
    }))
}

fn htpasswd(users: &[Password]) -> Result<String> {
    if !(1..=USERS_MAX).contains(&users.len()) {
        return Err(Failure::invalid(format!(
            "list 1 to {USERS_MAX} users; for more, create the Secret from a file of htpasswd"
        )));
    }
    let mut names = BTreeSet::new();
    for Password { user, password } in users {
        let is_name = (1..=255).contains(&user.len())
            && !user.contains(|c: char| c == ':' || c.is_control() || c.is_whitespace());
        let problem = match () {
            () if !is_name || user.starts_with('#') => {
                "a name has 1 to 255 bytes, no colon and no space, and does not begin with #"
            }
            () if !names.insert(user) => "this user is listed twice",
            () if !(1..=PASSWORD_BYTES_MAX).contains(&password.len())
                || password.contains('\0') =>
            {
                "a password has 1 to 72 bytes"
            }
            () => continue,
        };
        return Err(Failure::invalid(format!("user {user:?}: {problem}")));
    }
    let lines = users.iter().map(|Password { user, password }| {
        let mut salt = [0; 16];
        aws_lc_rs::rand::fill(&mut salt).ok()?;
        Some(format!(
            "{user}:{}\n",
            bcrypt::hash_with_salt(password, BCRYPT_COST, salt).ok()?
        ))
    });
    lines
        .collect::<Option<_>>()
        .ok_or_else(|| Failure::unavailable("a password cannot be hashed"))
}

fn self_signed(hostnames: &[String]) -> Result<Value> {
    let is_hostname = |name: &String| is_dns_subdomain(name.strip_prefix("*.").unwrap_or(name));
    if !(1..=HOSTNAMES_MAX).contains(&hostnames.len()) || !hostnames.iter().all(is_hostname) {
        return Err(Failure::invalid(format!(
            "list 1 to {HOSTNAMES_MAX} hostnames in lower case, such as shop.example.com"
        )));
    }
    let generate = || {
        let mut parameters = rcgen::CertificateParams::new(hostnames)?;
        parameters
            .distinguished_name
            .push(rcgen::DnType::CommonName, "self-signed, for trials");
        // A client whose clock is behind must accept it too.
        let day = std::time::Duration::from_secs(86_400);
        parameters.not_before = (std::time::SystemTime::now() - day).into();
        parameters.not_after = parameters.not_before + day * CERTIFICATE_DAYS;
        let key = rcgen::KeyPair::generate()?;
        Ok(json!({"tls.crt": parameters.self_signed(&key)?.pem(), "tls.key": key.serialize_pem()}))
    };
    generate()
        .map_err(|error: rcgen::Error| Failure::invalid(format!("create the certificate: {error}")))
}
