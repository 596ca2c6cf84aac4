//! The CA and the shards' certificates as files in one folder, for an installation without Kubernetes.
//!
//! Files: `ca.pem`, `ca.key`, `shard-N.pem`, `shard-N.key`. Only their owner can read them.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use api::ShardId;
use api_certificate::validity;
use rcgen::{KeyPair, PublicKeyData};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

use crate::files::{file_error, read, write_private};
use crate::{Authority, Identity, IdentityError};

/// Lifetime of a shard's certificate. It is longer than [`LIFETIME`](crate::LIFETIME) because only a restart of the operator
/// renews these files. For the same reason, they are valid as long into the past: the clock can
/// step back.
const FILE_LIFETIME: Duration = Duration::from_secs(365 * 86_400);

/// Opens the CA in `folder` and issues a certificate for each of `shards` shards.
///
/// Creates the folder and the CA if they are missing. Replaces a certificate if its key does not match, if another CA signed
/// it, if it is not valid yet, or if less than half of its lifetime is left. Replicas on one machine can share the folder: a lock file ensures that
/// only one of them writes at a time.
///
/// # Errors
/// [`IdentityError::File`] if a file cannot be written.
pub fn open(folder: &Path, shards: u32) -> Result<Authority, IdentityError> {
    fs::create_dir_all(folder).map_err(file_error("create", folder))?;
    let _lock = lock(folder)?;
    let authority = match read_ca(folder) {
        Ok(authority) => authority,
        // A crash between the two writes leaves a key that does not match. Nothing can use that CA.
        Err(_) => {
            let authority = Authority::generate()?;
            write_ca(&authority, folder)?;
            authority
        }
    };
    write_certificates(folder, &authority, (0..shards).map(ShardId))?;
    Ok(authority)
}

/// Gives these shards current certificates in a folder that [`open`] has prepared.
///
/// # Errors
/// [`IdentityError::File`] if a file cannot be written.
pub fn issue(
    folder: &Path,
    authority: &Authority,
    shards: impl Iterator<Item = ShardId>,
) -> Result<(), IdentityError> {
    let _lock = lock(folder)?;
    write_certificates(folder, authority, shards)
}

fn lock(folder: &Path) -> Result<File, IdentityError> {
    let path = folder.join(".lock");
    let lock = File::create(&path).map_err(file_error("create", &path))?;
    lock.lock().map_err(file_error("lock", &path))?;
    Ok(lock)
}

fn write_certificates(
    folder: &Path,
    authority: &Authority,
    shards: impl Iterator<Item = ShardId>,
) -> Result<(), IdentityError> {
    for shard in shards {
        let pem = folder.join(format!("{shard}.pem"));
        let key = folder.join(format!("{shard}.key"));
        if !is_current(authority, &pem, &key) {
            let now = SystemTime::now();
            let valid = now - FILE_LIFETIME..now + FILE_LIFETIME;
            let issued = authority.issue_for(Identity::Shard(shard), valid)?;
            write_private(&key, &issued.signing_key.serialize_pem())?;
            write_private(&pem, &issued.cert.pem())?;
        }
    }
    Ok(())
}

/// Reads a CA that [`write_ca`] wrote.
pub(crate) fn read_ca(folder: &Path) -> Result<Authority, IdentityError> {
    let certificates = read(&folder.join("ca.pem"))?;
    Authority::from_pem(&certificates, &read(&folder.join("ca.key"))?)
}

/// Writes the CA's key and the trusted certificates.
pub(crate) fn write_ca(authority: &Authority, folder: &Path) -> Result<(), IdentityError> {
    write_private(&folder.join("ca.key"), &authority.key_pem())?;
    write_private(&folder.join("ca.pem"), &authority.trust_bundle_pem())
}

/// Whether the certificate can stay: it matches its key, `authority` signed it, it is
/// valid already, and more than half of its lifetime is left.
fn is_current(authority: &Authority, pem: &Path, key: &Path) -> bool {
    let key = fs::read_to_string(key).map(|key| KeyPair::from_pem(&key));
    let certificate = fs::read(pem).map(|pem| CertificateDer::from_pem_slice(&pem));
    let (Ok(Ok(key)), Ok(Ok(certificate))) = (key, certificate) else {
        return false;
    };
    let Some((not_before, not_after)) = validity(&certificate) else {
        return false;
    };
    let matches = x509_parser::parse_x509_certificate(&certificate)
        .is_ok_and(|(_, parsed)| parsed.public_key().raw == key.subject_public_key_info());
    matches
        && authority.has_signed(&certificate)
        && not_before <= SystemTime::now()
        && SystemTime::now() + FILE_LIFETIME / 2 < not_after
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::sync::Arc;

    use super::*;
    use crate::Credentials;

    #[test]
    fn certificates_are_issued_once_and_name_their_shard() {
        let folder = tempfile::tempdir().unwrap();
        let pem = |shard: u32| fs::read(folder.path().join(format!("shard-{shard}.pem"))).unwrap();
        let first = open(folder.path(), 2).unwrap();
        let before = [pem(0), pem(1)];
        let second = open(folder.path(), 3).unwrap();
        assert_eq!(first.trust_bundle_pem(), second.trust_bundle_pem());
        assert_eq!(before, [pem(0), pem(1)]);
        let certificate = CertificateDer::from_pem_slice(&pem(2)).unwrap();
        assert_eq!(
            Identity::of(&certificate),
            Some(Identity::Shard(ShardId(2)))
        );
    }

    #[test]
    fn a_certificate_is_replaced_if_its_key_or_its_ca_does_not_match() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        open(folder.path(), 3).unwrap();
        // The state after a crash between the two writes.
        fs::copy(path("shard-1.key"), path("shard-0.key")).unwrap();
        fs::write(path("shard-2.pem"), "truncated").unwrap();
        let pem = fs::read(path("shard-1.pem")).unwrap();
        let authority = open(folder.path(), 3).unwrap();
        let are_current = |authority: &Authority| {
            (0..3).all(|shard| {
                let (pem, key) = (format!("shard-{shard}.pem"), format!("shard-{shard}.key"));
                is_current(authority, &path(&pem), &path(&key))
            })
        };
        assert!(are_current(&authority));
        assert_eq!(fs::read(path("shard-1.pem")).unwrap(), pem, "unchanged");
        // A new CA replaces every certificate.
        fs::copy(path("shard-1.key"), path("ca.key")).unwrap();
        let replaced = open(folder.path(), 3).unwrap();
        assert_ne!(replaced.trust_bundle_pem(), authority.trust_bundle_pem());
        assert!(are_current(&replaced));
        assert_ne!(fs::read(path("shard-1.pem")).unwrap(), pem);
    }

    #[test]
    fn a_certificate_from_the_future_is_replaced_by_one_that_survives_a_step_back() {
        let folder = tempfile::tempdir().unwrap();
        let (path, now) = (folder.path().join("shard-0.pem"), SystemTime::now());
        let future = now + Duration::from_hours(1)..now + FILE_LIFETIME;
        let authority = open(folder.path(), 1).unwrap();
        let issued = authority
            .issue_for(Identity::Shard(ShardId(0)), future)
            .unwrap();
        fs::write(
            path.with_extension("key"),
            issued.signing_key.serialize_pem(),
        )
        .unwrap();
        fs::write(&path, issued.cert.pem()).unwrap();
        open(folder.path(), 1).unwrap();
        let certificate = CertificateDer::from_pem_file(&path).unwrap();
        assert!(validity(&certificate).unwrap().0 < now - Duration::from_hours(24));
    }

    #[tokio::test]
    async fn a_replica_authenticates_a_shard_with_its_file() {
        let folder = tempfile::tempdir().unwrap();
        let authority = Arc::new(open(folder.path(), 1).unwrap());
        let credentials = Credentials::renewing(authority, Identity::Operator(0)).unwrap();
        let pem = fs::read(folder.path().join("shard-0.pem")).unwrap();
        let chain = [CertificateDer::from_pem_slice(&pem).unwrap()];
        let remote = credentials.current().shard_verifier.authenticate(&chain);
        let shard = Identity::Shard(ShardId(0));
        assert_eq!(remote.unwrap().identity(), Some(shard));
    }
}
